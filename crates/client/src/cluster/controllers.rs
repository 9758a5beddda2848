//! Connections to controller listeners (KIP-919), which serve DescribeCluster instead of Metadata.

use model::{BrokerId, ErrorCode};
use protocol::messages::describe_cluster::{DescribeClusterBroker, DescribeClusterRequest};

use super::erased_request::PendingRequest;
use super::{CallOptions, Cluster, Lane};
use crate::{Broker, ClientError, Metadata};

/// DescribeCluster's `endpoint_type` of controller listeners.
const CONTROLLERS: i8 = 2;

impl Cluster {
    /// Treats the bootstrap servers as controllers, like Java's `bootstrap.controllers`. Metadata then lists the controllers
    /// instead of the brokers. Requests that only brokers serve fail with `UNSUPPORTED_ENDPOINT_TYPE`.
    #[must_use]
    pub fn of_controllers(self) -> Self {
        Self { is_of_controllers: true, ..self }
    }

    #[must_use]
    pub fn is_of_controllers(&self) -> bool {
        self.is_of_controllers
    }

    /// Finds the controllers and the active one. Fails if a bootstrap server is a broker.
    pub(super) async fn discover_controllers(&self) -> Result<Metadata, ClientError> {
        let request =
            DescribeClusterRequest { endpoint_type: CONTROLLERS, ..DescribeClusterRequest::default() };
        let mut pending = PendingRequest::new(&request);
        let timeout = self.options.request_timeout;
        self.ask_any(CallOptions { version_max: i16::MAX, lane: Lane::Quick, timeout }, &mut pending).await?;
        let response = pending.response.ok_or_else(|| ClientError::Invalid("no response".to_owned()))?;
        ClientError::check(response.error_code, response.error_message.as_deref(), || {
            "controllers".to_owned()
        })?;
        let controller = |node: DescribeClusterBroker| {
            let port = u16::try_from(node.port).ok()?;
            Some(Broker { id: BrokerId(node.broker_id), host: node.host, port, rack: node.rack })
        };
        let mut brokers: Vec<Broker> = response.brokers.into_iter().filter_map(controller).collect();
        brokers.sort_by_key(|node| node.id);
        let metadata = Metadata {
            cluster_id: Some(response.cluster_id),
            controller: (response.controller_id >= 0).then_some(BrokerId(response.controller_id)),
            brokers,
            topics: Vec::new(),
        };
        self.learn(&metadata, false);
        Ok(metadata)
    }
}

/// Replaces the error about an API that a controller does not serve at all.
pub(super) fn explain_missing_api(error: ClientError) -> ClientError {
    match error {
        ClientError::UnsupportedVersion { api, address, theirs: None } => ClientError::Refused {
            code: ErrorCode::UnsupportedEndpointType,
            message: Some(format!("controllers do not serve {api}; connect to a broker instead")),
            what: address,
        },
        other => other,
    }
}
