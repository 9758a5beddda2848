//! Detects another registry server. Confluent's and Karapace elect their writer through a group, and would assign the
//! same ids as this broker.

use std::sync::Arc;
use std::time::Duration;

use config::keys;
use model::ErrorCode;
use network::peer::PeerPool;
use node::Node;
use node::local_groups::LocalGroups;
use node::topics::CONSUMER_OFFSETS;
use protocol::messages::describe_groups::DescribeGroupsRequest;

/// The protocol type with which both join their group. Consumers have another one.
const PROTOCOL_TYPE: &str = "sr";
const TIMEOUT_MS: u64 = 5_000;
/// The last version in which an unknown group is not an error.
const DESCRIBE_GROUPS_VERSION: i16 = 5;

#[derive(Debug)]
pub(crate) struct OtherWriter {
    node: Arc<Node>,
    groups: Arc<dyn LocalGroups>,
    coordinators: PeerPool,
}

impl OtherWriter {
    pub(crate) fn new(node: &Arc<Node>, groups: &Arc<dyn LocalGroups>) -> Self {
        let coordinators = node.live.broker_pool("schema-registry-groups", Duration::from_millis(TIMEOUT_MS));
        Self { node: Arc::clone(node), groups: Arc::clone(groups), coordinators }
    }

    pub(crate) fn group(&self) -> String {
        self.node.config.get_str(keys::OTTLA_REGISTRY_OTHER_GROUP_ID)
    }

    /// Returns whether the group has members that are registry servers.
    ///
    /// # Errors
    /// Its coordinator is unavailable.
    pub(crate) async fn is_active(&self) -> Result<bool, ErrorCode> {
        let image = self.node.image();
        let Some(offsets) = image.topic(CONSUMER_OFFSETS) else { return Ok(false) };
        let partition = offsets.partition(self.groups.partition_for(&self.group()));
        let coordinator = partition.and_then(|it| it.leader).ok_or(ErrorCode::CoordinatorNotAvailable)?;
        let group = if coordinator == self.node.node_id {
            self.groups.describe(&self.group(), TIMEOUT_MS).await?
        } else {
            let client =
                self.coordinators.broker(&image, coordinator).ok_or(ErrorCode::CoordinatorNotAvailable)?;
            let request = DescribeGroupsRequest {
                groups: vec![self.group().into()],
                ..DescribeGroupsRequest::default()
            };
            let response = client.send(DESCRIBE_GROUPS_VERSION, &request).await;
            response.ok().and_then(|mut it| it.groups.pop()).ok_or(ErrorCode::CoordinatorNotAvailable)?
        };
        match ErrorCode::from_code(group.error_code) {
            ErrorCode::None => Ok(&*group.protocol_type == PROTOCOL_TYPE && !group.members.is_empty()),
            error => Err(error),
        }
    }
}
