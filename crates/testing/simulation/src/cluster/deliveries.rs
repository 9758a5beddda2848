//! Invariants for the records that a share group reads, regardless of leader changes:
//!
//! - a record whose final state is persisted is not delivered again, by that leader or a later one
//! - a leader never delivers a record while another member holds it from that leader
//! - in the end, every record of a committed transaction was accepted or dead-lettered, and no record of an
//!   aborted one was ever delivered

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use coordinator::share::{DeliveryState, StateBatch};
use coordinator::share_partition::{AcknowledgeBatch, AcknowledgeType, AcquiredRecords, DeadLetter};
use model::{LeaderEpoch, Offset, TopicPartition};

use super::World;
use super::transactors::{PARTITIONS, TRANSACTED, committed_in};

/// The delivery history of each record, by partition and offset.
#[derive(Default)]
pub(super) struct Deliveries {
    records: BTreeMap<(i32, i64), Delivery>,
    pub(super) accepted: usize,
}

#[derive(Debug, Default)]
struct Delivery {
    /// The members that hold the record, per leader. A deposed leader keeps delivering until it learns of the
    /// change.
    held: Vec<Held>,
    /// The latest leader epoch in which the record was delivered.
    delivered_in: Option<LeaderEpoch>,
    /// The first leader epoch in which its final state was persisted.
    done_in: Option<LeaderEpoch>,
    is_accepted: bool,
    is_dead_letter: bool,
}

#[derive(Debug)]
struct Held {
    by: ServingPeriod,
    client: usize,
    delivery_count: i16,
    until: i64,
}

/// One period during which a leader serves a partition to the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ServingPeriod {
    pub(super) partition: i32,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) number: u64,
}

impl Deliveries {
    pub(super) fn delivered(
        &mut self,
        by: ServingPeriod,
        client: usize,
        (now, until): (i64, i64),
        records: &[AcquiredRecords],
    ) {
        for of in records {
            for offset in offsets(of.first_offset, of.last_offset) {
                let delivery = self.records.entry((by.partition, offset)).or_default();
                let is_wanted = delivery.done_in.is_none_or(|done| by.leader_epoch < done);
                assert!(is_wanted, "{offset} is complete, but was delivered by {by:?}: {delivery:?}");
                let is_free = delivery.held.iter().all(|held| held.by != by || held.until <= now);
                assert!(is_free, "{offset} goes to {client} at {now} by {by:?}: {delivery:?}");
                delivery.held.retain(|held| held.by != by);
                delivery.held.push(Held { by, client, delivery_count: of.delivery_count, until });
                delivery.delivered_in = delivery.delivered_in.max(Some(by.leader_epoch));
            }
        }
    }

    /// Records that the leader accepted a member's acknowledgement, which may be persisted from now on.
    /// Offsets below `start` are already finished.
    pub(super) fn acknowledged(
        &mut self,
        by: ServingPeriod,
        client: usize,
        start: Offset,
        batches: &[AcknowledgeBatch],
    ) {
        for batch in batches {
            let each = offsets(batch.first_offset, batch.last_offset).zip(batch.types.iter().cycle());
            for (offset, kind) in each.filter(|(offset, _)| *offset >= start.0) {
                let delivery = self.records.entry((by.partition, offset)).or_default();
                let is_held = delivery.held.iter().any(|held| (held.by, held.client) == (by, client));
                assert!(is_held, "{client} does not have {offset} of {by:?}: {delivery:?}");
                delivery.is_accepted |= *kind == AcknowledgeType::Accept;
            }
        }
    }

    /// Records that the share coordinator has persisted these states.
    pub(super) fn written(&mut self, by: ServingPeriod, batches: &[StateBatch]) {
        for batch in batches {
            for offset in offsets(batch.first_offset, batch.last_offset) {
                let delivery = self.records.entry((by.partition, offset)).or_default();
                delivery.held.retain(|held| (held.by, held.delivery_count) != (by, batch.delivery_count));
                if batch.state == DeliveryState::Available || delivery.done_in.is_some() {
                    continue;
                }
                assert!(
                    delivery.delivered_in <= Some(by.leader_epoch),
                    "{offset} was completed in {by:?}, but was delivered later: {delivery:?}"
                );
                delivery.done_in = Some(by.leader_epoch);
                self.accepted += usize::from(batch.state == DeliveryState::Acknowledged);
            }
        }
    }

    pub(super) fn dead_lettered(&mut self, by: ServingPeriod, letter: &DeadLetter) {
        for offset in offsets(letter.first_offset, letter.last_offset) {
            self.records.entry((by.partition, offset)).or_default().is_dead_letter = true;
        }
    }
}

/// `last` is inclusive.
fn offsets(first: Offset, last: Offset) -> Range<i64> {
    first.0..last.0 + 1
}

impl World {
    /// Checks the deliveries at the end of the run.
    pub(super) fn check_deliveries(&self) {
        let Some(topic) = self.oracle.image().topic(TRANSACTED) else { return };
        let none = Delivery::default();
        for index in 0..PARTITIONS {
            let leader = topic.partitions[index as usize].leader.unwrap();
            let process = self.nodes[leader.0 as usize].process.as_ref().unwrap();
            let id = TopicPartition { topic: topic.name.clone(), partition: index };
            let committed: BTreeSet<u32> = committed_in(process, &id).into_iter().collect();
            let headers = process.headers(&id, Offset(0)).unwrap();
            for (header, _) in headers.iter().filter(|(_, marker)| marker.is_none()) {
                for offset in offsets(header.base_offset, header.last_offset()) {
                    let delivery = self.deliveries.records.get(&(index, offset)).unwrap_or(&none);
                    let is_right = if committed.contains(&header.crc) {
                        delivery.is_accepted || delivery.is_dead_letter
                    } else {
                        delivery.delivered_in.is_none()
                    };
                    assert!(is_right, "{id} {offset} of {header:?}: {delivery:?}");
                }
            }
        }
    }
}
