//! Remembers which of a member's partitions stopped first, and what its fetches showed then.
//!
//! A consumer that fails on one record soon stops in its other partitions too, and may stop fetching altogether. By then the current
//! evidence is the same for all of them, so the earlier one is kept until the offset moves or the member is gone.

use std::collections::BTreeMap;

use super::{Cause, ExpectedDelay, Group, Member, Partition, State};
use crate::clients::Repeats;

/// Further members of a group are judged by the current evidence alone.
const STOPS_MAX: usize = 16;

#[derive(Debug, Default)]
pub(super) struct FirstStops(Box<[FirstStop]>);

#[derive(Debug)]
struct FirstStop {
    client_id: String,
    address: String,
    topic: String,
    partition: i32,
    offset: i64,
    /// The most telling evidence so far.
    evidence: Evidence,
}

#[derive(Clone, Copy, Debug)]
struct Evidence {
    cause: Cause,
    is_note: bool,
    repeats: Option<Repeats>,
    time_ms: i64,
}

impl FirstStops {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.iter().map(|it| size_of_val(it) + it.client_id.len() + it.address.len() + it.topic.len()).sum()
    }

    /// Takes in the current verdicts.
    pub(super) fn observe(&mut self, group: &Group, time_ms: i64) {
        let mut stops = std::mem::take(&mut self.0).into_vec();
        let mut by_owner = BTreeMap::<usize, Vec<(&Partition, Evidence)>>::new();
        for partition in &group.partitions {
            if let Some((owner, evidence)) = partition.owner.zip(Evidence::of(partition, time_ms)) {
                by_owner.entry(owner).or_default().push((partition, evidence));
            }
        }
        stops.retain_mut(|stop| {
            let Some(partition) = stop.find(group).map(|index| &group.partitions[index]) else {
                return false;
            };
            if let Some(current) = Evidence::of(partition, time_ms).filter(|it| !stop.evidence.outweighs(*it))
            {
                stop.evidence = current;
            }
            if let Some(owner) = partition.owner {
                by_owner.remove(&owner);
            }
            true
        });
        let new = by_owner
            .iter()
            .filter_map(|(owner, standing)| FirstStop::of(group.members.get(*owner)?, standing));
        let room = STOPS_MAX - stops.len();
        stops.extend(new.take(room));
        self.0 = stops.into();
    }

    /// Marks the partitions that stopped first, and restores their evidence where the current one says less.
    pub(super) fn apply(&self, group: &mut Group, time_ms: i64) {
        for stop in &self.0 {
            let Some(index) = stop.find(group) else { continue };
            let partition = &mut group.partitions[index];
            let Some(current) = Evidence::of(partition, time_ms) else { continue };
            partition.has_stopped_first = true;
            if stop.evidence.outweighs(current) {
                partition.state =
                    if partition.state == State::Waiting { State::Stuck } else { partition.state };
                partition.is_note = false;
                partition.cause = Some(stop.evidence.cause);
                partition.repeats = stop.evidence.repeats;
                partition.evidence_ms_ago = Some(time_ms - stop.evidence.time_ms);
            }
        }
    }
}

impl FirstStop {
    /// Returns the one partition of `standing` whose evidence is more telling than that of all others, if it may point at a record.
    fn of(owner: &Member, standing: &[(&Partition, Evidence)]) -> Option<Self> {
        let (partition, evidence) = *standing.iter().min_by_key(|(_, it)| it.cause)?;
        let is_alone = standing.iter().filter(|(_, it)| it.cause == evidence.cause).count() == 1;
        let is_earliest = standing.iter().all(|(it, _)| it.waited_ms <= partition.waited_ms);
        (is_alone && is_earliest && evidence.cause <= Cause::Fetched).then(|| Self {
            client_id: owner.client_id.clone(),
            address: owner.address.clone(),
            topic: partition.topic.clone(),
            partition: partition.partition,
            offset: partition.next,
            evidence,
        })
    }

    /// Returns the index of the partition, unless its offset has moved, its member has lost it, or the group is muted.
    fn find(&self, group: &Group) -> Option<usize> {
        let index = group
            .partitions
            .iter()
            .position(|it| it.partition == self.partition && it.topic == self.topic)?;
        let partition = &group.partitions[index];
        let is_member = |it: &Member| it.client_id == self.client_id && it.address == self.address;
        let has_member = match partition.owner {
            Some(owner) => group.members.get(owner).is_some_and(is_member),
            // A rebalance is under way.
            None => group.members.iter().any(is_member),
        };
        (has_member && partition.next == self.offset && group.expected_delay != ExpectedDelay::Muted)
            .then_some(index)
    }
}

impl Evidence {
    /// Returns `None` unless the partition stands still although it has a consumer.
    fn of(partition: &Partition, time_ms: i64) -> Option<Self> {
        let cause = partition.cause.filter(|cause| *cause != Cause::NoOwner)?;
        Some(Self { cause, is_note: partition.is_note, repeats: partition.repeats, time_ms })
    }

    /// Returns whether this says more than `later`. A note never does, so kept evidence cannot turn one into a warning.
    fn outweighs(self, later: Self) -> bool {
        !self.is_note && self.cause < later.cause
    }
}
