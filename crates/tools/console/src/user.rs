//! One user's cluster connections and cached state.

use std::sync::Arc;
use std::time::Duration;

use client::{ClientOptions, Cluster};
use transport::peer::{PeerLogin, PeerSecurity};

use crate::command::Command;
use crate::identity::{Holder, Identity, Refusal};
use crate::lag_timestamps::LagTimestamps;
use crate::memory::{Allowance, Memory};
use crate::options::Options;
use crate::request_ids::RequestIds;

/// The client ID that brokers see.
const CLIENT_ID: &str = "ottla-console";
/// Timeout for slow requests. Pages stop waiting for a broker much sooner ([`crate::ask::BROKER_TIMEOUT`]).
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub(crate) struct User {
    /// `None` if no authentication is required.
    pub(crate) name: Option<String>,
    pub(crate) identity: Identity,
    pub(crate) cluster: Arc<Cluster>,
    /// Separate connections for requests to the active controller. While no controller is active these
    /// requests block, and on a shared connection they would hold up all later ones.
    pub(crate) controllers: Cluster,
    /// The same for the offsets of share groups, which block while a share coordinator is unavailable.
    pub(crate) shares: Cluster,
    pub(crate) lag_timestamps: LagTimestamps,
    pub(crate) request_ids: RequestIds,
    options: Arc<Options>,
    memory: Arc<Memory>,
    security: PeerSecurity,
}

impl User {
    /// Does not connect yet.
    pub(crate) fn new(
        options: &Arc<Options>,
        memory: &Arc<Memory>,
        identity: Identity,
        login: Option<PeerLogin>,
    ) -> Self {
        let introducer = options.access.introducer(&identity.principal(), identity.browser.address);
        let security = PeerSecurity { login: login.map(Arc::new), introducer, ..options.security.clone() };
        Self {
            name: identity.name().map(ToOwned::to_owned),
            identity,
            cluster: Arc::new(cluster(options, &security).preferring_forwarding()),
            controllers: cluster(options, &security),
            shares: cluster(options, &security),
            lag_timestamps: LagTimestamps::default(),
            request_ids: RequestIds::default(),
            options: Arc::clone(options),
            memory: Arc::clone(memory),
            security,
        }
    }

    /// Closes the connections, and drops the cached state. The next request connects again.
    pub(crate) fn disconnect(&mut self) {
        let unconnected = || cluster(&self.options, &self.security);
        self.cluster = Arc::new(unconnected().preferring_forwarding());
        self.controllers = unconnected();
        self.shares = unconnected();
        self.lag_timestamps = LagTimestamps::default();
    }

    /// Checks that the console may still act for this user. Work that outlasts a request must repeat this.
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        self.identity.check(&self.options)
    }

    /// Returns the holder of this user's share of memory, which all of the user's sessions have in common.
    pub(crate) fn holder(&self) -> Holder {
        self.name.clone().map_or(Holder::Address(self.identity.browser.address), Holder::User)
    }

    /// Returns the memory for the batches that a request of this user decompresses.
    pub(crate) fn allowance(&self) -> Allowance {
        Allowance::new(&self.memory, self.holder())
    }

    /// Clears the cached data if it was read with other permissions than the user has now.
    pub(crate) fn clear_stale_timestamps(&self) {
        self.lag_timestamps
            .clear_unless_read_with(self.options.access.acl_version(&self.identity.principal()));
    }

    /// Returns a client with its own connections. A broker answers a connection's requests in order, so a
    /// long poll on a shared one would delay the pages.
    pub(crate) fn dedicated_client(&self) -> Cluster {
        cluster(&self.options, &self.security)
    }

    /// Starts a command line for one of Kafka's tools against this cluster.
    pub(crate) fn command(&self, tool: &str) -> Command {
        Command::new(tool, &self.options.advertised, self.name.is_some())
    }

    /// Starts an `ottla` command line against this cluster.
    pub(crate) fn ottla_command(&self, verb: &str) -> Command {
        Command::ottla(verb, &self.options.advertised, self.name.is_some())
    }

    /// Returns whether lists may lack what this user may not describe.
    pub(crate) fn is_subject_to_acls(&self) -> bool {
        self.options.access.is_subject_to_acls(&self.identity.principal())
    }

    /// Returns whether the cluster itself depends on a topic. Brokers do not mark the registry's and the audit log's as internal.
    pub(crate) fn is_protected_topic(&self, name: &str) -> bool {
        name.starts_with("__") || name == "_schemas" || self.options.audit_topic.as_deref() == Some(name)
    }

    /// Returns the time in milliseconds since the epoch.
    pub(crate) fn now(&self) -> i64 {
        (self.options.now)().0
    }
}

fn cluster(options: &Options, security: &PeerSecurity) -> Cluster {
    Cluster::new(ClientOptions {
        bootstrap: vec![options.bootstrap.clone()],
        client_id: CLIENT_ID.to_owned(),
        request_timeout: REQUEST_TIMEOUT,
        security: security.clone(),
    })
    .with_bootstrap_advertised_as(&options.bootstrap_advertised.0, options.bootstrap_advertised.1)
}
