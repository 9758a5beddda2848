//! Delays a request while a disk is far behind, or a partition is about to change its leader.

use std::sync::Arc;
use std::time::Duration;

use model::{ErrorCode, clamp};
use node::clock;
use protocol::Records;
use protocol::messages::produce::ProduceRequest;
use replication::Partition;

use super::{ACKS_ALL, ACKS_NONE, look_up_topic};
use crate::Context;

/// The clients' default `request.timeout.ms`. A shorter timeout in a request applies only to replication, as in Kafka.
const WAIT_MIN: Duration = Duration::from_secs(30);

/// Waits until the request may be appended.
///
/// # Errors
/// REQUEST_TIMED_OUT, when the client is about to send the records again.
pub(super) async fn wait(context: &Context, request: &ProduceRequest) -> Result<(), ErrorCode> {
    let mut partitions: Vec<Arc<Partition>> = Vec::new();
    let mut bytes = 0;
    for requested in &request.topic_data {
        // Stage 1 authorizes the topic. Doing it here too would audit the request twice.
        let Some(topic) = look_up_topic(context, &requested.name, requested.topic_id) else { continue };
        for data in &requested.partition_data {
            partitions.extend(topic.partition(data.index));
            bytes += if let Records::Bytes(records) = &data.records { records.len() } else { 0 };
        }
    }
    let host = context.node.replicas.host();
    let admitted = async {
        host.wait_for_room(&partitions, bytes, clock::now()).await;
        if request.acks != ACKS_ALL {
            host.wait_for_drains(&partitions).await;
        }
    };
    let waited = tokio::time::timeout(clamp::timeout(request.timeout_ms).max(WAIT_MIN), admitted).await;
    // A producer with acks=0 never retries.
    if waited.is_ok() || request.acks == ACKS_NONE { Ok(()) } else { Err(ErrorCode::RequestTimedOut) }
}
