//! Reads and writes `__remote_log_metadata`, which records the contents of remote storage. A partition's
//! leader writes its records, and every broker with a replica reads them.
//!
//! The topic is read from its partitions' leaders, every second or on demand. Each read checks for
//! divergence: a partition that has lost records in an unclean election is replayed from the start, after a backoff.

mod catching_up;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use config::Config;
use metadata::TopicImage;
use model::{ApiError, BatchBuilder, BrokerId, ErrorCode, LeaderEpoch, Offset, TopicPartition};
use network::file_work;
use node::leader_offsets::earliest_offset;
use node::log_tail::{Chunk, Entry, FETCH_VERSION, Position, Tail, fetch_request};
use node::topics::REMOTE_LOG_METADATA;
use node::{Node, clock};
use protocol::messages::fetch::FetchPartition;
use remote_store::{RemoteEvent, RemoteMetadataRecord, TopicIdPartition};
use replication::{FetchIsolation, Watch, Watching};
use supervisor::RestartPause;
use tokio::time::Instant;

use crate::metadata_topic::new_topic;
use crate::{Tiering, tiered_partitions};

/// Longest interval between polls.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The partitions of the topic that this broker leads.
#[derive(Debug, Default)]
struct Led {
    watch: Arc<Watch>,
    watched: HashMap<i32, Watching>,
}

/// The result of reading some partitions. Of several results, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Read {
    Nothing,
    NewRecords,
    /// A replay starts over. The cause may persist, so the next read must wait.
    Restarted,
}

impl Tiering {
    /// Replays the partitions of the topic that this broker needs. Never returns.
    pub(super) async fn follow_metadata_log(self: Arc<Self>) {
        let mut topic_id = None;
        let (mut led, mut backoff) = (Led::default(), RestartPause::default());
        let (mut needed, mut needed_until) = (BTreeSet::new(), Instant::now());
        loop {
            let Some(node) = self.node.upgrade() else { return };
            let image = node.image();
            let Some(topic) = image.topic(REMOTE_LOG_METADATA) else {
                drop(node);
                tokio::time::sleep(WAIT_MAX).await;
                continue;
            };
            if topic_id.replace(topic.id) != Some(topic.id) {
                self.position.restart_all();
                self.remote_state.forget_all();
                led = Led::default();
                needed_until = Instant::now();
            }
            // Do not recompute this for every record: it scans all tiered partitions, and there may be
            // thousands.
            if needed_until <= Instant::now() {
                needed = needed_by(&node, topic);
                needed_until = Instant::now() + WAIT_MAX;
            }
            // A partition that was needed once continues to be replayed.
            needed.extend(self.position.followed());
            let is_led = |index: &i32| leader_of(topic, *index).0 == Some(node.node_id);
            let (led_locally, led_by_others): (Vec<i32>, Vec<i32>) = needed.iter().copied().partition(is_led);
            led.watched.retain(|index, _| led_locally.contains(index));
            let (this, shared_node, shared_topic) = (Arc::clone(&self), Arc::clone(&node), Arc::clone(topic));
            let read = move || {
                let replay = |index| this.replay_led(&shared_node, &shared_topic, &mut led, index);
                let read = led_locally.into_iter().map(replay).fold(Read::Nothing, Read::max);
                (led, read)
            };
            let local;
            (led, local) = file_work::run(read).await;
            let remote = self.replay_from_leaders(&node, topic, &led_by_others).await;
            drop(node);
            match local.max(remote) {
                Read::NewRecords => {}
                Read::Restarted => backoff.wait().await,
                Read::Nothing => tokio::select! {
                    () = led.watch.notified() => {}
                    () = self.position.wanted() => {}
                    () = tokio::time::sleep(WAIT_MAX) => {}
                },
            }
        }
    }

    /// Replays a partition that this broker leads.
    fn replay_led(&self, node: &Node, topic: &TopicImage, led: &mut Led, index: i32) -> Read {
        let local = node.replicas.topic(REMOTE_LOG_METADATA);
        let Some(partition) = local.and_then(|topic| topic.partition(index)) else { return Read::Nothing };
        let token = u32::try_from(index).unwrap_or(0);
        let watching = led.watched.remove(&index).filter(|watching| watching.is_of(&partition));
        let watching = watching.unwrap_or_else(|| Watching::new(&partition, &led.watch, token));
        let (_, epoch) = leader_of(topic, index);
        let mut read = Read::Nothing;
        loop {
            let position = self.position_of(index);
            watching.arm(position.next, FetchIsolation::HighWatermark);
            let request = position.read_request(epoch, FetchIsolation::HighWatermark);
            let chunk = match Tail::of_read(partition.read(request, clock::now())) {
                Ok(Tail::Batches(chunk)) => chunk,
                Ok(Tail::OutOfRange(Some(log_start_offset))) => {
                    read = self.recover_position(topic, index, log_start_offset);
                    break;
                }
                Ok(Tail::Diverged | Tail::OutOfRange(None)) => {
                    read = self.forget(topic, index);
                    break;
                }
                Err(error) => {
                    tracing::debug!(partition = index, %error, "failed to read remote segment metadata; will retry");
                    break;
                }
            };
            let has_more = self.replay(index, chunk);
            self.position.agrees(index, epoch);
            if !has_more {
                break;
            }
            read = Read::NewRecords;
        }
        led.watched.insert(index, watching);
        read
    }

    async fn replay_from_leaders(&self, node: &Node, topic: &TopicImage, indexes: &[i32]) -> Read {
        let mut by_leader: BTreeMap<BrokerId, Vec<FetchPartition>> = BTreeMap::new();
        for index in indexes {
            let (Some(leader), epoch) = leader_of(topic, *index) else { continue };
            by_leader
                .entry(leader)
                .or_default()
                .push(self.position_of(*index).fetch_partition(*index, epoch));
        }
        let mut read = Read::Nothing;
        for (leader, partitions) in by_leader {
            read = read.max(self.replay_from(node, leader, topic, partitions).await);
        }
        read
    }

    async fn replay_from(
        &self,
        node: &Node,
        leader: BrokerId,
        topic: &TopicImage,
        partitions: Vec<FetchPartition>,
    ) -> Read {
        let Some(client) = self.position.leader(&node.image(), leader) else { return Read::Nothing };
        let request = fetch_request(topic, partitions);
        let Ok(response) = client.send(FETCH_VERSION, &request).await else { return Read::Nothing };
        let mut read = Read::Nothing;
        for data in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            let index = data.partition_index;
            match Tail::of_fetch(data) {
                Ok(Tail::Diverged) => read = self.forget(topic, index),
                Ok(Tail::Batches(chunk)) => {
                    if self.replay(index, chunk) {
                        read = read.max(Read::NewRecords);
                    }
                    self.position.agrees(index, leader_of(topic, index).1);
                }
                Ok(Tail::OutOfRange(_)) => {
                    let partition = TopicPartition { topic: REMOTE_LOG_METADATA.into(), partition: index };
                    let start = earliest_offset(&client, node.node_id, &partition).await;
                    if let Ok(start) = start {
                        read = read.max(self.recover_position(topic, index, start));
                    }
                }
                Err(error) => {
                    tracing::debug!(partition = index, %error, "failed to read remote segment metadata; will retry");
                }
            }
        }
        read
    }

    /// Handles a replay position that is outside the leader's log.
    fn recover_position(&self, topic: &TopicImage, index: i32, log_start_offset: Offset) -> Read {
        let progress = self.position.of(index);
        if progress.next >= log_start_offset {
            return self.forget(topic, index);
        }
        tracing::warn!(topic = REMOTE_LOG_METADATA, partition = index, from = %progress.next, to = %log_start_offset, "remote segment metadata was deleted; the segments that it described cannot be found");
        self.position.set(index, log_start_offset, LeaderEpoch::NONE);
        Read::NewRecords
    }

    /// Restarts a partition's replay from the beginning, after an unclean election changed its history.
    fn forget(&self, topic: &TopicImage, index: i32) -> Read {
        tracing::warn!(
            topic = REMOTE_LOG_METADATA,
            partition = index,
            "remote segment metadata was lost in an unclean election; replaying what remains"
        );
        // Reset the position first, so that concurrent readers do not mistake partial state for complete
        // state.
        self.position.restart(index);
        self.remote_state.forget(|id| id.metadata_partition(count_of(topic)) == index);
        Read::Restarted
    }

    fn position_of(&self, index: i32) -> Position {
        let progress = self.position.of(index);
        Position { next: progress.next, last_epoch: progress.last_epoch }
    }

    /// Replays whole batches of one partition. Returns false if there were none.
    fn replay(&self, index: i32, chunk: Chunk) -> bool {
        let replayed =
            chunk.replay(self.position.of(index).next, &mut |entry| self.replay_entry(index, entry));
        let Some(Position { next, last_epoch }) = replayed else { return false };
        self.position.set(index, next, last_epoch);
        true
    }

    /// Skips records that are not in Kafka's format, so that one stray record does not hide all the others.
    fn replay_entry(&self, index: i32, entry: Entry<'_>) {
        let (offset, error) = match entry {
            Entry::Record { offset, value, .. } => {
                match RemoteMetadataRecord::decode(bytes::Bytes::copy_from_slice(value.unwrap_or_default())) {
                    Ok(record) => return self.remote_state.replay(&record),
                    Err(error) => (offset, error.to_string()),
                }
            }
            Entry::Unreadable { base_offset } => (base_offset, "its batch cannot be decoded".to_owned()),
        };
        tracing::warn!(topic = REMOTE_LOG_METADATA, partition = index, %offset, %error, "skipped an unreadable remote segment metadata record");
    }

    /// Writes a record and waits until it is committed. It may be written twice, which is harmless.
    pub(super) async fn write(
        &self,
        config: &Config,
        id: &TopicIdPartition,
        event: RemoteEvent,
    ) -> Result<(), ApiError> {
        let record = RemoteMetadataRecord { partition: id.clone(), event };
        let value =
            record.encode().map_err(|error| ApiError::new(ErrorCode::InvalidRecord, error.to_string()))?;
        let mut batch = BatchBuilder::new();
        batch.push(clock::now().0, None, Some(&value), &[]);
        let index_of = |topic: &TopicImage| id.metadata_partition(count_of(topic));
        self.writer.write(|image| Ok(new_topic(config, image)), index_of, &batch.build()).await?;
        self.position.request_poll();
        Ok(())
    }
}

/// Returns the topic's partitions that describe this broker's replicas, plus those that it leads, for which
/// it cleans up after deleted topics.
fn needed_by(node: &Node, topic: &TopicImage) -> BTreeSet<i32> {
    let tiered_indexes = tiered_partitions(node);
    let tiered_indexes =
        tiered_indexes.iter().map(|partition| super::id_of(partition).metadata_partition(count_of(topic)));
    let led = (0..).zip(&topic.partitions).filter(|(_, it)| it.leader == Some(node.node_id));
    tiered_indexes.chain(led.map(|(index, _)| index)).collect()
}

fn count_of(topic: &TopicImage) -> i32 {
    topic.partition_count()
}

fn leader_of(topic: &TopicImage, index: i32) -> (Option<BrokerId>, LeaderEpoch) {
    let partition = topic.partition(index);
    partition.map_or((None, LeaderEpoch::NONE), |partition| (partition.leader, partition.leader_epoch))
}
