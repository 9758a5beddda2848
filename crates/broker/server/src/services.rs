//! The list of a node's features. To add one, implement [`Service`] in a new crate and add it here.

use std::sync::Arc;

use admin::Admin;
use data_plane::Records;
use discovery::Discovery;
use groups::Groups;
use log_maintenance::LogMaintenance;
use membership::Membership;
use mirroring::Mirroring;
use monitoring::Monitoring;
use node::Node;
use node::service::{Service, ServiceRegistry};
use registry::{Registry, Validator};
use self_balancing::Balancing;
use share::Share;
use tables::Tables;
use tiering::Tiering;
use transactions::Transactions;

use crate::introduction::Tickets;
use crate::rest_api::RestApi;

pub(crate) struct Services {
    /// In the order in which they are called.
    pub(crate) all: Arc<[Arc<dyn Service>]>,
    /// Startup, shutdown and the controller listeners use this one directly.
    pub(crate) membership: Arc<Membership>,
    /// The HTTP listener uses this one directly.
    pub(crate) monitoring: Arc<Monitoring>,
    /// The Diagnostics API uses this one directly, for the lag history.
    pub(crate) groups: Arc<Groups>,
    /// The Diagnostics API uses this one directly, for the jobs of share groups.
    pub(crate) share: Arc<Share>,
    /// Startup gives this one the addresses of the listeners.
    pub(crate) rest: Arc<RestApi>,
    /// The HTTP API and the console issue them, and the Kafka listeners accept them.
    pub(crate) tickets: Arc<Tickets>,
}

impl Services {
    /// # Errors
    /// A service cannot work with this node's configuration. The message names the fix.
    pub(crate) fn new(node: &Arc<Node>, services: &Arc<ServiceRegistry>) -> Result<Self, String> {
        let membership = Membership::new(node);
        let monitoring = Monitoring::new(node, services);
        let groups = Groups::new(node);
        let transactions = Transactions::new(node, &groups);
        let share = Share::new(node, &groups);
        let registry = Registry::new(node, &(groups.clone() as _));
        let balancing = Balancing::new(node, &membership);
        let mirroring = Mirroring::new(node, &groups, &share);
        let tables = Tables::new(node, &registry);
        let tickets = Tickets::new(node);
        let rest = RestApi::new(node, &tickets);
        let mut all: Vec<Arc<dyn Service>> = vec![
            membership.clone(),
            Records::new(node, &transactions, Validator::new(node, &registry), mirroring.forwarder()),
            LogMaintenance::new(node, &membership, services),
            balancing,
            groups.clone(),
            transactions.clone(),
            share.clone(),
            Discovery::new(node, &groups, &transactions, &share),
            Admin::new(node, &groups, &share),
            registry,
            mirroring,
            tables,
            rest.clone(),
            monitoring.clone(),
        ];
        all.extend(Tiering::open(node)?.map(|tiering| tiering as _));
        Ok(Self { all: all.into(), membership, monitoring, groups, share, rest, tickets })
    }
}
