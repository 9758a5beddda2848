//! Invariants that must hold under any faults:
//!
//! - each epoch has one leader, which like every ISR member has each record that was acknowledged or shown to
//!   a consumer, at its offset
//! - an acknowledged record is on at least `min.insync.replicas` disks
//! - a high watermark never decreases while its process lives
//! - all replicas are identical below their high watermarks
//! - every producer batch appears exactly once, in order

use std::collections::{BTreeMap, BTreeSet};

use metadata::{MetadataImage, PartitionImage};
use model::{BrokerId, LeaderEpoch, Offset, TopicPartition};

use super::World;
use super::process::{Batch, Process};
use super::rng::clock;
use super::wire::PartitionKey;

/// All logs are flushed within this time after a start.
const SETTLED_MS: i64 = 1_000;

pub(super) struct Oracle {
    /// Everything that the controllers have committed.
    image: MetadataImage,
    leaders: BTreeMap<(PartitionKey, LeaderEpoch), BrokerId>,
    /// The committed batches of each partition, by base offset.
    committed: BTreeMap<PartitionKey, BTreeMap<Offset, Batch>>,
    /// High watermarks by node, incarnation and partition.
    high_watermarks: BTreeMap<(usize, u64, PartitionKey), Offset>,
    /// Replicas that moved away during a node's incarnation. If one comes back, it starts empty.
    moved_away: BTreeSet<(usize, u64, PartitionKey)>,
    pub(super) acknowledged: usize,
    pub(super) elections: usize,
    looks: u64,
}

impl Oracle {
    pub(super) fn new() -> Self {
        Self {
            image: MetadataImage::new("simulated"),
            leaders: BTreeMap::new(),
            committed: BTreeMap::new(),
            high_watermarks: BTreeMap::new(),
            moved_away: BTreeSet::new(),
            acknowledged: 0,
            elections: 0,
            looks: 0,
        }
    }

    pub(super) fn image(&self) -> &MetadataImage {
        &self.image
    }

    pub(super) fn partition(&self, key: PartitionKey) -> Option<&PartitionImage> {
        Some(self.image.topic_by_id(key.0)?.partition(key.1)?)
    }

    pub(super) fn exists(&self, key: PartitionKey) -> bool {
        self.partition(key).is_some()
    }

    /// Returns whether `id` is the current leader, in `epoch`.
    pub(super) fn leads(&self, id: BrokerId, key: PartitionKey, epoch: LeaderEpoch) -> bool {
        self.partition(key).is_some_and(|known| known.leader == Some(id) && known.leader_epoch == epoch)
    }

    pub(super) fn keys(&self) -> Vec<PartitionKey> {
        let topics = self.image.topics();
        topics.flat_map(|topic| (0..).take(topic.partitions.len()).map(|index| (topic.id, index))).collect()
    }

    fn name(&self, key: PartitionKey) -> Option<TopicPartition> {
        let topic = self.image.topic_by_id(key.0)?;
        Some(TopicPartition { topic: topic.name.clone(), partition: key.1 })
    }

    /// Checks that every committed batch is in the log.
    fn check_has_all(&self, process: &Process, key: PartitionKey, who: &str) {
        let (Some(name), Some(committed)) = (self.name(key), self.committed.get(&key)) else { return };
        let Some(log) = process.batches(&name, Offset(0)) else { return };
        let found: BTreeMap<Offset, Batch> =
            log.into_iter().map(|batch| (batch.base_offset, batch)).collect();
        for (offset, batch) in committed {
            let there = found.get(offset);
            assert!(
                there.is_some_and(|there| there.is(batch)),
                "{who} of {name} has {there:?} and not {batch:?}"
            );
        }
    }
}

impl World {
    /// Runs the checks that follow every event.
    pub(super) fn observe(&mut self) {
        self.follow_metadata();
        self.oracle.looks += 1;
        if self.oracle.looks.is_multiple_of(8) {
            self.check_high_watermarks();
        }
    }

    fn follow_metadata(&mut self) {
        let next = Offset(self.oracle.image.offset().0 + 1);
        let entries = self.quorum.committed_from(next);
        for (offset, records) in (next.0..).zip(entries) {
            let delta = self.oracle.image.apply(&records, Offset(offset)).unwrap();
            self.oracle.image.check();
            let changed = delta.topics_changed.iter().map(|change| &change.topic);
            for topic in changed.chain(&delta.topics_created) {
                for index in (0..).take(topic.partitions.len()) {
                    self.partition_changed((topic.id, index));
                }
            }
        }
    }

    fn partition_changed(&mut self, key: PartitionKey) {
        let Some(partition) = self.oracle.partition(key).cloned() else { return };
        self.trace.note(
            self.now,
            format_args!(
                "{}: leader {:?} of {} isr {:?} replicas {:?} epoch {}",
                self.oracle.name(key).unwrap(),
                partition.leader,
                partition.leader_epoch,
                partition.isr,
                partition.replicas,
                partition.partition_epoch
            ),
        );
        let elsewhere =
            self.nodes.iter().enumerate().filter(|(_, node)| !partition.replicas.contains(&node.id));
        self.oracle.moved_away.extend(elsewhere.map(|(index, node)| (index, node.incarnation, key)));
        let Some(leader) = partition.leader else { return };
        let known = self.oracle.leaders.insert((key, partition.leader_epoch), leader);
        assert!(known.is_none_or(|known| known == leader), "{known:?} and {leader} lead in one epoch");
        if known.is_none() {
            self.oracle.elections += 1;
            if let Some(process) = &self.nodes[leader.0 as usize].process {
                self.oracle.check_has_all(process, key, "the new leader");
            }
        }
    }

    fn check_high_watermarks(&mut self) {
        for node in 0..self.nodes.len() {
            let Some(process) = self.nodes[node].process.as_ref().filter(|process| process.is_live) else {
                continue;
            };
            for partition in process.partitions() {
                let key = (partition.topic_id(), partition.id().partition);
                let Some(status) = partition.status().filter(|status| status.segment_count > 0) else {
                    continue;
                };
                let incarnation = self.nodes[node].incarnation;
                let process_id = (node, incarnation, key);
                if self.oracle.moved_away.contains(&process_id) {
                    continue;
                }
                let known = self.oracle.high_watermarks.insert(process_id, status.high_watermark);
                assert!(
                    known.is_none_or(|known| known <= status.high_watermark),
                    "the high watermark of {partition:?} at {node} goes back from {known:?} to {}",
                    status.high_watermark
                );
            }
        }
    }

    pub(super) fn acknowledged(&mut self, key: PartitionKey, batch: Batch) {
        if !self.oracle.exists(key) {
            return;
        }
        self.oracle.acknowledged += 1;
        self.committed(key, batch);
    }

    /// Records that a batch was acknowledged to a client, and checks its replicas.
    pub(super) fn committed(&mut self, key: PartitionKey, batch: Batch) {
        let (Some(partition), Some(name)) = (self.oracle.partition(key).cloned(), self.oracle.name(key))
        else {
            return;
        };
        let committed = self.oracle.committed.entry(key).or_default();
        if let Some(known) = committed.insert(batch.base_offset, batch) {
            assert!(known.is(&batch), "{name}: {known:?} was committed where {batch:?} is now");
            return;
        }
        let twice = committed.values().filter(|other| other.crc == batch.crc).count();
        assert_eq!(twice, 1, "{name}: {batch:?} was committed twice");
        let mut holders = 0;
        for id in &partition.replicas {
            let node = id.0 as usize;
            self.set_clock_of(node);
            // Data that a failed sync dropped from the page cache may be in the journal.
            let can_tell = |process: &&Process| process.is_live && !process.is_disk_broken();
            let Some(process) = self.nodes[node].process.as_ref().filter(can_tell) else {
                // This replica is checked when the node returns.
                holders += 1;
                continue;
            };
            let Some(log) = process.log_manager.get(&name) else { continue };
            // A reopened log underestimates its durable end until its first flush.
            let knows = self.settings.flush_messages == 1 && self.now - process.live_since > SETTLED_MS;
            let (start, end) = log.lock().map_or((Offset(0), Offset(0)), |log| {
                let durable = log.durable_end();
                (log.log_start_offset(), if knows { durable } else { log.log_end_offset() })
            });
            let has_it = batch.base_offset < start
                || batch.last_offset < end
                    && process.batches(&name, batch.base_offset).is_some_and(|found| found[0].is(&batch));
            holders += i32::from(has_it);
            assert!(
                has_it || !partition.isr.contains(id),
                "{node} is in the ISR of {name} without {batch:?}"
            );
        }
        let needed = self.settings.min_insync_replicas.min(partition.replicas.len() as i32);
        assert!(holders >= needed, "{name}: {batch:?} is committed on {holders} disks");
    }

    /// Checks a restarted node. It may have lost records, but not in partitions where it is in the ISR.
    pub(super) fn check_returned(&mut self, node: usize) {
        self.set_clock_of(node);
        self.replaced.take_if(|replaced| *replaced == node);
        let (id, process) = (self.nodes[node].id, self.nodes[node].process.as_ref().unwrap());
        for key in self.oracle.keys() {
            if self.oracle.partition(key).is_some_and(|partition| partition.isr.contains(&id))
                && let Some(partition) = process.partition(key)
            {
                // Opens its log.
                let _bytes = partition.size_bytes(clock());
                self.oracle.check_has_all(process, key, "a returned member of the ISR");
            }
        }
    }

    /// Checks that all replicas are identical below their high watermarks, and at the end that they are
    /// complete.
    pub(super) fn check_replicas(&mut self, faults_stopped: bool) {
        for key in self.oracle.keys() {
            let (partition, name) = (self.oracle.partition(key).unwrap(), self.oracle.name(key).unwrap());
            let mut first: Option<Vec<Batch>> = None;
            for id in &partition.replicas {
                let process = self.nodes[id.0 as usize].process.as_ref();
                let Some(process) = process.filter(|process| !process.is_disk_broken()) else { continue };
                let Some(replica) = process.partition(key) else { continue };
                let Some(status) = replica.status() else { continue };
                let mut log = process.batches(&name, Offset(0)).unwrap_or_default();
                log.retain(|batch| batch.last_offset < status.high_watermark);
                if faults_stopped {
                    self.oracle.check_has_all(process, key, "a replica in the end");
                }
                let known = first.get_or_insert_with(|| log.clone());
                let shared = known.len().min(log.len());
                assert_eq!(known[..shared], log[..shared], "{name}: {id} has other committed records");
                assert!(!faults_stopped || known.len() == log.len(), "{name}: {id} is missing records");
            }
        }
    }
}
