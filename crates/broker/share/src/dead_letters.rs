//! Dead-letter queues of share groups (KIP-1191): a topic for records that a group rejects or that reach its delivery limit.
//!
//! Each offset gets one letter, even if retention or compaction has removed its record; the headers identify it (`letter.rs`). If the
//! group asks for it, the key, value and headers are copied from the log (`source.rs`). A letter that cannot be written is dropped, as in
//! Kafka: at once if the topic is misconfigured (`queue.rs`), after retries if it is unavailable (`destination.rs`). But while the
//! automatic creation of the topic fails, letters wait (`creation.rs`).

mod creation;
mod destination;
mod group;
mod letter;
mod queue;
mod source;

use std::collections::HashMap;
use std::sync::Arc;

use metadata::{ConfigResourceKind, MetadataImage, TopicImage};
use model::{ApiError, Offset, TopicPartition, clamp};
use node::clock;
use node::controller_channel::ControllerChannel;
use node::live_configs::LiveConfigs;
use node::topic_writer::TopicWriter;
use parking_lot::Mutex;
use replication::{ReplicaManager, TopicConfigs as _};
use tokio::sync::Semaphore;

use creation::TopicCreator;
pub(crate) use group::DeadLetterStatus;
use group::GroupState;
pub(crate) use letter::Letters;
use queue::QueueRules;
use source::Contents;

/// Number of attempts that run at a time. Each holds a batch and the records that it read in memory.
const ATTEMPTS_MAX: usize = 32;

/// Writes dead letters to the topics of their groups.
#[derive(Debug)]
pub(crate) struct DeadLetters {
    live: Arc<LiveConfigs>,
    replicas: Arc<ReplicaManager>,
    creator: TopicCreator,
    writer: TopicWriter,
    attempts: Semaphore,
    /// Groups without a dead-letter topic are removed whenever the map would have to grow.
    groups: Mutex<HashMap<Box<str>, Arc<GroupState>>>,
}

impl DeadLetters {
    #[must_use]
    pub(crate) fn new(
        live: Arc<LiveConfigs>,
        replicas: Arc<ReplicaManager>,
        controller: Arc<ControllerChannel>,
    ) -> Self {
        let creator = TopicCreator { live: Arc::clone(&live), controller: Arc::clone(&controller) };
        let writer = TopicWriter::new("dead-letters", Arc::clone(&live), Arc::clone(&replicas), controller);
        Self {
            live,
            replicas,
            creator,
            writer,
            attempts: Semaphore::new(ATTEMPTS_MAX),
            groups: Mutex::default(),
        }
    }

    /// Returns whether the group has a dead-letter topic and the cluster supports it. Otherwise records are archived directly.
    #[must_use]
    pub(crate) fn is_enabled(&self, group_id: &str) -> bool {
        let image = self.live.image();
        queue::is_supported(&image) && queue::topic_of(&image, group_id).is_some()
    }

    /// Returns whether the group's failed jobs may have letters. A group that pauses its letters still asks for copies.
    #[must_use]
    pub(crate) fn may_exist(&self, group_id: &str) -> bool {
        self.is_enabled(group_id) || queue::copies_records(&self.live.image(), group_id)
    }

    /// Logs a warning, once per problem, if the group names a dead-letter topic that cannot be used.
    pub(crate) fn warn_if_misconfigured(&self, group_id: &str) {
        let image = self.live.image();
        if queue::topic_of(&image, group_id).is_some() {
            let problem = QueueRules::new(&self.live, &image).queue_of(group_id).err();
            self.group(group_id).set_problem(problem.as_ref());
        }
    }

    /// Returns the status of every group that names a dead-letter topic, whether or not it has members.
    #[must_use]
    pub(crate) fn status(&self) -> Vec<DeadLetterStatus> {
        let image = self.live.image();
        let rules = QueueRules::new(&self.live, &image);
        let resources = image.config_resources().map(|(resource, _)| resource);
        let groups = resources.filter(|resource| {
            resource.kind == ConfigResourceKind::Group && queue::topic_of(&image, &resource.name).is_some()
        });
        let statuses = groups.map(|group| {
            let state = self.groups.lock().get(&*group.name).cloned();
            let problem = match rules.queue_of(&group.name) {
                Ok(queue) if image.topic(queue.topic).is_none() => {
                    state.as_ref().and_then(|state| state.creation_failure())
                }
                queue => queue.err(),
            };
            let counters = state.map_or_default(|state| state.status());
            DeadLetterStatus { group_id: Arc::clone(&group.name), problem, ..counters }
        });
        statuses.collect()
    }

    /// Writes letters about records of a partition that this broker leads. Returns the offset up to which they are committed. The
    /// rest are dropped, which is counted and logged. A letter may be written twice.
    ///
    /// If the share partition closes while the letters wait for their topic, returns without writing them. The broker that next loads
    /// the share partition sends them.
    pub(crate) async fn send(&self, letters: Letters<'_>, is_closed: &(dyn Fn() -> bool + Sync)) -> Offset {
        let Letters { group_id, source, dead_letter, .. } = letters;
        let group = self.group(group_id);
        let mut next = dead_letter.first_offset;
        while next <= dead_letter.last_offset
            && self.creator.wait_for_topic(group_id, &group, is_closed).await
        {
            let destination = {
                let image = self.live.image();
                let topic = queue::topic_of(&image, group_id).and_then(|name| image.topic(name));
                group.destination(topic.map_or(0, |topic| partition_for(source, topic)))
            };
            match destination.write(|| self.attempt(&group, letters, next)).await {
                Ok(end) => next = end,
                // The topic was deleted or replaced meanwhile.
                Err(_) if self.creator.must_wait(group_id, &group) => {}
                Err(error) => {
                    group.record_drop(source, &(next..=dead_letter.last_offset), &error);
                    break;
                }
            }
        }
        next
    }

    /// Builds one batch of letters from `next` on and tries once to commit it. Returns the offset after its last record.
    async fn attempt(
        &self,
        group: &GroupState,
        letters: Letters<'_>,
        next: Offset,
    ) -> Result<Offset, ApiError> {
        let _group_permit = group.attempts.acquire().await;
        let _permit = self.attempts.acquire().await;
        let image = self.live.image();
        let queue = QueueRules::new(&self.live, &image).queue_of(letters.group_id)?;
        let bytes_max = clamp::limit(self.live.log_config(queue.topic).max_message_bytes);
        let last = letters.dead_letter.last_offset;
        let contents = if queue.copies_records {
            self.read(letters.source, (next, last), bytes_max).await
        } else {
            Contents::none(last)
        };
        let (batch, end) = letters.batch(next, &contents, bytes_max, clock::now());
        // Reading may have taken long enough for the settings to change.
        let topic_of = |image: &MetadataImage| {
            let queue = QueueRules::new(&self.live, image).queue_of(letters.group_id)?;
            Ok(self.creator.new_topic(image, queue.topic))
        };
        let index_of = |topic: &TopicImage| partition_for(letters.source, topic);
        group.produce_requests.add(1);
        let written = self.writer.attempt(&topic_of, &index_of, &batch).await;
        written.inspect_err(|_| group.failed_produce_requests.add(1))?;
        group.written.add(end.0.abs_diff(next.0));
        Ok(end)
    }

    /// Drops the counters of a group that was deleted.
    pub(crate) fn forget(&self, group_id: &str) {
        self.groups.lock().remove(group_id);
    }

    fn group(&self, group_id: &str) -> Arc<GroupState> {
        let mut groups = self.groups.lock();
        if let Some(group) = groups.get(group_id) {
            return Arc::clone(group);
        }
        if groups.len() == groups.capacity() {
            let image = self.live.image();
            groups.retain(|id, _| queue::topic_of(&image, id).is_some());
        }
        let group = Arc::new(GroupState::new(group_id));
        groups.insert(group_id.into(), Arc::clone(&group));
        group
    }

    /// Reads the contents of the records, or of the first of them. Unreadable records get letters with headers only.
    async fn read(
        &self,
        source: &TopicPartition,
        (from, last): (Offset, Offset),
        bytes_max: usize,
    ) -> Contents {
        let partition =
            self.replicas.topic(&source.topic).and_then(|topic| topic.partition(source.partition));
        let Some(partition) = partition else { return Contents::none(last) };
        source::read(partition, (from, last), bytes_max).await
    }
}

/// Returns the partition of the dead-letter topic that receives the letters of `source`.
fn partition_for(source: &TopicPartition, queue: &TopicImage) -> i32 {
    source.partition % queue.partition_count().max(1)
}
