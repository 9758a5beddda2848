//! Authorization on controller listeners, which accept connections before the node has loaded its ACLs.
//!
//! The ACLs arrive with the metadata log. Until the controller has caught up, its list may be empty, and
//! `allow.everyone.if.no.acl.found` would then admit everyone. So it serves only super users, as in Kafka.
//!
//! Quorum requests deliver that log, so refusing them could keep a cluster from starting. They are restricted to
//! super users only on a controller that started without metadata and whose own principal is one. Any other
//! controller decides by the ACLs that it has.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use controller::Controller;
use metadata::METADATA_VERSION;
use node::authorization::Authorization;
use node::clock;
use node::context::java_host;
use node::live_configs::LiveConfigs;
use security::Principal;
use security::acl::{AccessRequest, CLUSTER_NAME, Operation, ResourceType};

pub(super) struct ControllerAccess {
    controller: Arc<Controller>,
    authorization: Option<Arc<Authorization>>,
    /// Whether quorum requests need a super user until the ACLs are loaded.
    restricts_quorum: bool,
    /// Stays set, because a controller that loses its quorum still has its ACLs.
    has_loaded_acls: AtomicBool,
}

impl ControllerAccess {
    /// Call it after the controller has replayed its own log, and before its listeners accept connections.
    pub(super) fn new(
        live: &LiveConfigs,
        controller: &Arc<Controller>,
        authorization: Option<Arc<Authorization>>,
    ) -> Self {
        let is_super_user = |authorization: &Arc<Authorization>| {
            let own = live.peers.principal_on_controllers(&live.config);
            own.is_some_and(|own| authorization.authorizer.is_super_user(&own))
        };
        let is_empty = controller.image().feature_level(METADATA_VERSION) == 0;
        Self {
            controller: Arc::clone(controller),
            restricts_quorum: is_empty && authorization.as_ref().is_some_and(is_super_user),
            authorization,
            has_loaded_acls: AtomicBool::new(false),
        }
    }

    /// Returns whether this node knows enough to authorize the principal's requests.
    pub(super) fn can_authorize(&self, principal: &Principal) -> bool {
        let Some(authorization) = &self.authorization else { return true };
        if !self.has_loaded_acls.load(Ordering::Acquire) && self.controller.has_caught_up() {
            self.has_loaded_acls.store(true, Ordering::Release);
        }
        self.has_loaded_acls.load(Ordering::Acquire) || authorization.authorizer.is_super_user(principal)
    }

    /// Checks that the client may send quorum requests, and logs a denial.
    ///
    /// # Errors
    /// The reason for closing the connection.
    pub(super) fn check_controller(&self, principal: &Principal, peer: SocketAddr) -> Result<(), String> {
        let Some(authorization) = &self.authorization else { return Ok(()) };
        if self.restricts_quorum && !self.can_authorize(principal) {
            return Err(format!(
                "this controller has not loaded its ACLs yet; if {principal} is a controller, add it to super.users"
            ));
        }
        let (image, host) = (self.controller.image(), java_host(peer));
        let question = cluster_action(principal, &host);
        if authorization.decide(image.acls(), &question, "quorum requests", clock::now()).is_allowed {
            return Ok(());
        }
        Err("a controller needs ClusterAction on the cluster".to_owned())
    }

    /// Returns whether the client may act as a broker. Does not log a denial.
    pub(super) fn is_broker(&self, principal: &Principal, peer: SocketAddr) -> bool {
        self.authorization.as_ref().is_none_or(|authorization| {
            authorization.allows(self.controller.image().acls(), &cluster_action(principal, &java_host(peer)))
        })
    }
}

fn cluster_action<'a>(principal: &'a Principal, host: &'a str) -> AccessRequest<'a> {
    AccessRequest {
        principal,
        host: host.trim_start_matches('/'),
        operation: Operation::ClusterAction,
        resource_type: ResourceType::Cluster,
        resource_name: CLUSTER_NAME,
    }
}
