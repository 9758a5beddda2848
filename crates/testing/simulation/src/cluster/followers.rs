//! Replication between nodes: an event-driven version of the `replication::Fetcher` loop, and the leader's
//! responses as the server builds them.

use std::sync::Arc;

use bytes::Bytes;
use model::{BrokerEpoch, BrokerId, LeaderEpoch};
use replication::fetcher::Answer;
use replication::follower::FetchPosition;
use replication::{FetchIsolation, LeaderOffsets, Partition, PartitionError, ReadRequest, ReplicaState};

use super::process::Followed;
use super::rng::{clock, clocks};
use super::wire::{Message, PartitionKey};
use super::{ProcessId, World};

const FETCH_TIMEOUT_MS: i64 = 400;
/// One or a few batches, so that followers sometimes lag.
const FETCH_BYTES_MAX: usize = 700;

impl World {
    /// Fetches every partition that this node follows.
    pub(super) fn fetch_all(&mut self, process_id: ProcessId) -> Option<i64> {
        let node = process_id.0;
        let partitions = self.process(node).partitions();
        for partition in &partitions {
            self.fetch(process_id, partition);
        }
        Some(self.rng.between(4, 12))
    }

    fn fetch(&mut self, process_id: ProcessId, partition: &Arc<Partition>) {
        let node = process_id.0;
        let key = (partition.topic_id(), partition.id().partition);
        let (now, number, counts_durable) = (self.now, self.next_number(), self.settings.flush_messages == 1);
        let (id, is_hasty) = (self.nodes[node].id, self.rng.one_in(8));
        let process = self.nodes[node].process.as_mut().unwrap();
        let Some((leader, leader_epoch)) = partition.followed_leader() else {
            process.followed.remove(&key);
            return;
        };
        let followed = process.followed.entry(key).or_default();
        if followed.leader_epoch != leader_epoch {
            *followed = Followed { leader_epoch, ..Followed::default() };
            // `fetch_position` below reports any error.
            drop(partition.flush_as_follower(leader_epoch, clock()));
        }
        let is_waiting = followed.asked.is_some_and(|(_, since)| now - since < FETCH_TIMEOUT_MS);
        if is_waiting || followed.delayed_until > now {
            return;
        }
        let position = match partition.fetch_position(leader_epoch, clock()) {
            Ok(position) => position,
            Err(error) => {
                let what = format_args!("{node} cannot follow {partition:?}: {error}");
                self.trace.note(now, what);
                followed.delayed_until = now + 100;
                return;
            }
        };
        if counts_durable && position.durable_end < position.offset && !is_hasty {
            return;
        }
        followed.asked = Some((number, now));
        let broker = (id, process.epoch.unwrap_or(BrokerEpoch(-1)));
        let to = self.process_id(leader.0 as usize);
        self.send(process_id, to, Message::Fetch { number, key, broker, position });
    }

    pub(super) fn answer_fetch(
        &mut self,
        node: usize,
        key: PartitionKey,
        (id, broker_epoch): (BrokerId, BrokerEpoch),
        position: FetchPosition,
    ) -> Answer {
        let process = self.process(node);
        process.replicas.host().follower_contacts.heard_from(id, clocks().monotonic);
        let Some(partition) = process.partition(key).filter(|_| process.is_live) else {
            return Answer::Refused("no such partition".to_owned());
        };
        let replica = ReplicaState {
            id,
            broker_epoch,
            log_start_offset: position.log_start_offset,
            durable_end: position.durable_end,
        };
        let request = ReadRequest {
            offset: position.offset,
            max_bytes: FETCH_BYTES_MAX,
            min_one_batch: true,
            isolation: FetchIsolation::LogEnd,
            current_leader_epoch: position.leader_epoch,
            last_fetched_epoch: position.last_fetched_epoch,
        };
        let read = match partition.read_for_replica(replica, request, clock()) {
            Ok(read) => read,
            Err(PartitionError::OffsetOutOfRange { log_start_offset, .. }) => {
                return Answer::OutOfRange { log_start_offset };
            }
            Err(error) => return Answer::Refused(error.to_string()),
        };
        if let Some((epoch, end_offset)) = read.diverging_epoch {
            return Answer::Diverging { epoch, end_offset };
        }
        let mut records = Vec::new();
        if let Some(slice) = read.slice
            && let Err(error) = slice.read_to(&mut records)
        {
            return Answer::Refused(error.to_string());
        }
        let offsets =
            LeaderOffsets { high_watermark: read.high_watermark, log_start_offset: read.log_start_offset };
        Answer::Records { records: Bytes::from(records), offsets }
    }

    pub(super) fn take_fetched(
        &mut self,
        node: usize,
        number: u64,
        key: PartitionKey,
        (epoch, answer): (LeaderEpoch, Answer),
    ) {
        let now = self.now;
        let process = self.process(node);
        let Some(partition) = process.partition(key) else { return };
        let Some(followed) = process.followed.get_mut(&key) else { return };
        if followed.asked.take_if(|(asked, _)| *asked == number).is_none() {
            return;
        }
        let done = match answer {
            Answer::Records { records, offsets } => {
                if records.is_empty() {
                    followed.delayed_until = now + 15;
                }
                partition.append_as_follower(epoch, records, offsets, clock()).map(drop)
            }
            Answer::Diverging { epoch: shared, end_offset } => {
                let what = format_args!(
                    "{node} truncates {partition:?} for {epoch:?}: {shared:?} ends at {end_offset}"
                );
                self.trace.note(now, what);
                partition.truncate_as_follower(epoch, (shared, end_offset), clock())
            }
            Answer::OutOfRange { log_start_offset } => partition.restart_at(epoch, log_start_offset, clock()),
            Answer::MovedToTieredStorage | Answer::Refused(_) => {
                followed.delayed_until = now + 40;
                return;
            }
        };
        if let Err(error) = done {
            self.trace
                .note(now, format_args!("{node} failed to append fetched batches to {partition:?}: {error}"));
            let process = self.process(node);
            if let Some(followed) = process.followed.get_mut(&key) {
                followed.delayed_until = now + 50;
            }
        }
    }
}
