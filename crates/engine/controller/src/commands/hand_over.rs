//! Moves leadership away from a leader that its in-sync followers cannot reach.
//!
//! Such a leader asks to remove them from the ISR. If too few members would remain for `acks=all` writes, the controller
//! keeps the followers and elects one of them instead.
//!
//! No acknowledged record is lost:
//!
//! - The successor is in the committed ISR, and the request's partition epoch is current. The old leader counts every member
//!   of that ISR for its high watermark until the controller accepts a smaller one, which it does not do here. So the
//!   successor has every record that was committed, or that the old leader commits before it learns of the election.
//! - Records written with `acks=0` or `acks=1` are acknowledged before they commit. A leader that has any above its high
//!   watermark does not offer a handover.
//!
//! Leadership does not move in circles: a broker that has just handed over is no successor ([`crate::handovers`]). Once no
//! successor is left, the ISR shrinks as requested.

use metadata::{MetadataImage, MetadataRecord, PartitionImage};
use model::{BrokerEpoch, BrokerId, Uuid};

use crate::handovers::Candidates;
use crate::partition_change::PartitionChange;
use crate::topic_rules::TopicRules;

/// The controller's reaction to a leader's offer.
pub(super) enum Handover {
    /// A handover is unnecessary or impossible, so the ISR changes as requested.
    Declined,
    /// The followers may be dead. They will soon either send a heartbeat or be fenced.
    Postponed,
    Elected(Box<MetadataRecord>),
}

/// Decides on the offer of a leader that asks for the ISR `proposed`.
pub(super) fn decide(
    image: &MetadataImage,
    rules: TopicRules,
    key: (Uuid, i32),
    partition: &PartitionImage,
    proposed: &[(BrokerId, BrokerEpoch)],
    candidates: &Candidates,
) -> Handover {
    let minimum = partition.effective_min_isr(rules.min_insync_replicas);
    let stops_writes = proposed.len() < minimum && partition.isr.len() >= minimum;
    let Some(leader) = partition.leader.filter(|_| stops_writes) else {
        return Handover::Declined;
    };
    let elect = |id: BrokerId| {
        let change = PartitionChange::of(image, rules, key, partition);
        // The old leader may be unable to reach its successor, who would then wait for it. Otherwise it rejoins at once.
        let change = if partition.isr.len() > minimum { change.leave_isr(leader) } else { change };
        let record = change.successor(id).build()?;
        matches!(&record, MetadataRecord::PartitionChange(it) if it.leader == id.0).then_some((id, record))
    };
    let is_candidate = |id: &BrokerId| *id != leader && !candidates.barred.contains(id);
    let mut successors: Vec<_> =
        partition.replicas.iter().copied().filter(is_candidate).filter_map(elect).collect();
    if successors.is_empty() {
        return Handover::Declined;
    }
    // A follower that still reaches the old leader is the most likely to be reached by all.
    successors.sort_by_key(|(id, _)| proposed.iter().all(|(member, _)| member != id));
    let is_alive = |id: &BrokerId| *id == leader || candidates.alive.contains(id);
    let can_write = partition.isr.iter().filter(|id| is_alive(id)).count() >= minimum;
    match successors.into_iter().find(|(id, _)| can_write && is_alive(id)) {
        Some((_, record)) => Handover::Elected(Box::new(record)),
        None => Handover::Postponed,
    }
}
