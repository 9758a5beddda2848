//! The cluster's brokers and controllers.

use protocol::messages::describe_cluster::{DescribeClusterBroker, DescribeClusterRequest};
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use protocol::messages::unregister_controller::UnregisterControllerRequest;

use super::Admin;
use crate::throwable::{Throwable, check};

/// A broker or controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) id: i32,
    pub(crate) host: String,
    pub(crate) port: i32,
    pub(crate) rack: Option<String>,
    pub(crate) is_fenced: bool,
}

impl Admin {
    /// Returns the live brokers, or with `--bootstrap-controller` the controllers, sorted by ID.
    pub(crate) async fn nodes(&self) -> Result<Vec<Node>, Throwable> {
        Ok(self.describe_cluster(false).await?.1)
    }

    /// Returns the cluster's id, and its nodes sorted by ID.
    pub(crate) async fn describe_cluster(
        &self,
        include_fenced_brokers: bool,
    ) -> Result<(String, Vec<Node>), Throwable> {
        let endpoint_type = if self.cluster.is_of_controllers() { 2 } else { 1 };
        let request = DescribeClusterRequest { endpoint_type, include_fenced_brokers, ..Default::default() };
        let response = self.ask(&request).await?;
        check(response.error_code, response.error_message.as_deref())?;
        let node = |broker: &DescribeClusterBroker| Node {
            id: broker.broker_id,
            host: broker.host.to_string(),
            port: broker.port,
            rack: broker.rack.as_deref().map(ToOwned::to_owned),
            is_fenced: broker.is_fenced,
        };
        let mut nodes: Vec<Node> = response.brokers.iter().map(node).collect();
        nodes.sort_by_key(|node| node.id);
        Ok((response.cluster_id.to_string(), nodes))
    }

    pub(crate) async fn unregister_broker(&self, broker_id: i32) -> Result<(), Throwable> {
        let request = UnregisterBrokerRequest { broker_id, ..Default::default() };
        let response = self.cluster.send_to_controller(&request).await?;
        check(response.error_code, response.error_message.as_deref())
    }

    pub(crate) async fn unregister_controller(&self, controller_id: i32) -> Result<(), Throwable> {
        let request = UnregisterControllerRequest { controller_id, ..Default::default() };
        let response = self.cluster.send_to_controller(&request).await?;
        check(response.error_code, response.error_message.as_deref())
    }
}
