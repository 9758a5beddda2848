//! Lowers the committed offsets that lie beyond the ends of this broker's restored logs, before those take writes.
//!
//! For example, a backup has 100 records of a partition, and a group has committed 150. It would skip the next 50 records.
//!
//! ```text
//! the broker starts on restored data ─▶ closed ─┬─ it has caught up with another leader ─────────────▶ open
//!                                               └─ it leads ─▶ every coordinator lowers its offsets ─▶ open
//! ```
//!
//! A cluster that is not confirmed yet repeats this at each start, in case the first was interrupted. That changes nothing otherwise.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use metadata::{MetadataImage, is_restored_incarnation};
use model::{ApiError, BrokerId, LeaderEpoch};
use network::file_work;
use network::peer::PeerPool;
use node::restored_logs::PartitionKey;
use node::topics::{CONSUMER_OFFSETS, is_internal};
use node::{Node, clock, json_calls};
use protocol::lower_offsets::{LowerOffsetsRequest, operation};
use protocol::{FeatureLevel, JsonRequest as _};
use tokio::time::Instant;

use crate::Admin;
use crate::handlers::lower_offsets::{self, Call, LogEnd, Shard, Unfinished};

const WORK: &str = "lower the groups' offsets to the ends of restored logs";
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The polls while all closed partitions wait for an election or a leader, which can take days.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
const CALL_TIMEOUT: Duration = Duration::from_secs(15);
/// After this long, partitions take writes although a coordinator is unavailable. Its groups cannot read meanwhile, and their offsets are
/// lowered when it returns.
const CLOSED_MAX: Duration = Duration::from_secs(30);
const PARTITIONS_PER_CALL: usize = 10_000;
/// The time for opening logs before the ends that are known so far are sent.
const OPENING_MS: i64 = 1_000;

/// Closes the partitions of a restored broker. `image` must have this process's registration.
pub(crate) fn close_partitions(node: &Node, image: &MetadataImage) {
    let Some(registration) = &node.registration else { return };
    if !is_restored_incarnation(registration.incarnation_id)
        && !image.restored_brokers().contains_key(&node.node_id)
    {
        return;
    }
    let topics = image.topics().filter(|topic| !is_internal(&topic.name));
    node.restored_logs.close(topics.flat_map(|topic| {
        let local = (0..).zip(&topic.partitions).filter(|(_, it)| it.replicas.contains(&node.node_id));
        local.map(|(index, _)| (topic.id, index))
    }));
}

/// Returns when all partitions are open and all coordinators have answered.
pub(crate) async fn run(admin: Arc<Admin>) {
    let node = &admin.node;
    while !admin.has_checked_restore.is_completed() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    if !node.restored_logs.has_closed() {
        return;
    }
    let peers = node.live.broker_pool("restored-offsets", CALL_TIMEOUT);
    let mut begun = BTreeSet::new();
    let mut running = FuturesUnordered::new();
    while node.restored_logs.has_closed() || !running.is_empty() {
        let mut waiting = node.restored_logs.closed();
        waiting.retain(|key| !begun.contains(key));
        let owned = Arc::clone(node);
        let ends = file_work::run(move || ends_of_led(&owned, waiting)).await;
        let interval = if ends.is_empty() { IDLE_INTERVAL } else { POLL_INTERVAL };
        if !ends.is_empty() {
            begun.extend(ends.iter().map(key_of));
            running.push(Box::pin(lower_everywhere(&admin, &peers, ends)));
        }
        let pause = tokio::time::sleep(interval);
        tokio::pin!(pause);
        loop {
            tokio::select! {
                () = &mut pause => break,
                () = admin.metadata_changed.notified() => break,
                Some(()) = running.next() => {}
            }
        }
    }
}

fn key_of(end: &LogEnd) -> PartitionKey {
    (model::Uuid::from_u128(end.topic_id), end.partition)
}

/// Returns the ends of those logs that this broker leads, and opens the partitions whose records do not come from this broker.
fn ends_of_led(node: &Node, waiting: Vec<PartitionKey>) -> Vec<LogEnd> {
    let image = node.live.applied_image();
    let me = node.node_id;
    let started = clock::monotonic();
    let mut ends = Vec::new();
    let mut needless = Vec::new();
    for (topic_id, index) in waiting {
        let state = image.topic_by_id(topic_id).and_then(|topic| topic.partition(index));
        let Some(state) = state.filter(|state| state.replicas.contains(&me)) else {
            needless.push((topic_id, index));
            continue;
        };
        if state.leader.is_some_and(|leader| leader != me) && state.isr.contains(&me) {
            needless.push((topic_id, index));
        } else if state.leader == Some(me)
            && ends.len() < PARTITIONS_PER_CALL
            && let Some(partition) =
                node.replicas.topic_by_id(topic_id).and_then(|topic| topic.partition(index))
        {
            let known =
                partition.status().filter(|status| status.is_end_known).map(|status| status.log_end_offset);
            let may_open = clock::monotonic().ms_since(started) < OPENING_MS;
            let open = || Some(partition.offsets(LeaderEpoch::NONE, clock::now()).ok()?.log_end_offset);
            let end = known.or_else(|| may_open.then(open)?);
            ends.extend(end.map(|end| LogEnd {
                topic_id: topic_id.as_u128(),
                partition: index,
                offset: end.0,
            }));
        }
    }
    node.restored_logs.open(needless.into_iter());
    ends
}

/// Checks each group until that has succeeded once. A later call could take back what the group has read of the new records.
async fn lower_everywhere(admin: &Admin, peers: &PeerPool, mut ends: Vec<LogEnd>) {
    let node = &admin.node;
    let keys: Vec<_> = ends.iter().map(key_of).collect();
    let deadline = Instant::now() + CLOSED_MAX;
    let shard_count = node.image().topic(CONSUMER_OFFSETS).map_or(0, |topic| topic.partition_count());
    let mut left: Vec<_> = (0..shard_count).map(|index| Shard { index, only: None }).collect();
    while !left.is_empty() {
        let image = node.image();
        ends.retain(|end| image.topic_by_id(key_of(end).0).is_some());
        let Some(failure) = call_leaders(admin, peers, &ends, &mut left).await else { break };
        let is_late = Instant::now() >= deadline;
        if is_late {
            node.restored_logs.open(keys.iter().copied());
            if node.failures.failed(WORK, &failure) {
                tracing::warn!(%failure, "failed to {WORK}; the partitions take writes, and the attempts continue");
            }
        }
        tokio::time::sleep(if is_late { IDLE_INTERVAL } else { POLL_INTERVAL }).await;
    }
    node.failures.clear(WORK);
    node.restored_logs.open(keys.into_iter());
}

/// Removes the shards that succeed from `left`. Returns the failure of another, if there is one.
async fn call_leaders(
    admin: &Admin,
    peers: &PeerPool,
    ends: &[LogEnd],
    left: &mut Vec<Shard>,
) -> Option<String> {
    let image = admin.node.image();
    let topic = image.topic(CONSUMER_OFFSETS)?;
    let mut by_leader = BTreeMap::<Option<BrokerId>, Vec<Shard>>::new();
    for shard in left.drain(..) {
        by_leader.entry(topic.partition(shard.index).and_then(|it| it.leader)).or_default().push(shard);
    }
    let mut failure = None;
    for (leader, shards) in by_leader {
        let call = Call { shards, ends: ends.to_vec() };
        let outcomes = match leader {
            Some(leader) => call_broker(admin, peers, leader, &call).await.map_err(|error| error.to_string()),
            None => Err("it has no leader".to_owned()),
        };
        let unfinished = outcomes.unwrap_or_else(|cause| {
            call.shards.into_iter().map(|rest| Unfinished { rest, cause: cause.clone() }).collect()
        });
        for Unfinished { rest, cause } in unfinished {
            failure = Some(format!("{CONSUMER_OFFSETS}-{}: {cause}", rest.index));
            left.push(rest);
        }
    }
    failure
}

async fn call_broker(
    admin: &Admin,
    peers: &PeerPool,
    id: BrokerId,
    call: &Call,
) -> Result<Vec<Unfinished>, ApiError> {
    let image = admin.node.image();
    if id == admin.node.node_id {
        return lower_offsets::lower(admin, call).await;
    }
    // Release 0.5 cannot do it. Nor may it get the call after its upgrade, when its groups have read on.
    if image.broker(id).is_some_and(|broker| !broker.has_level(FeatureLevel::SAFE_DEFAULTS)) {
        return Ok(Vec::new());
    }
    let request = LowerOffsetsRequest::new(operation::NODE, json_calls::encode(call)?);
    json_calls::to_broker(peers, &image, id, &request).await
}
