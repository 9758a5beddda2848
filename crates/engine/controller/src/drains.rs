//! Tracks the partitions that their leaders must *drain* before a voluntary handover.
//!
//! A leader acknowledges records with `acks=0` or `acks=1` before its followers have them. To drain a partition, it pauses those writes for a
//! few seconds, and reports when every possible successor has their records.
//!
//! ```text
//! a command would replace the leader ─▶ heartbeat response: "drain these" ─▶ heartbeat: "these are drained" ─▶ the command commits
//! ```
//!
//! A broker that has never acknowledged a record early sends no reports, and nothing waits for it.
//!
//! Pure: time is an argument. The state is not replicated; a new active controller learns it from the next heartbeats.

use std::collections::BTreeMap;

use metadata::{MetadataImage, MetadataRecord};
use model::{BrokerId, Uuid};
use timebase::Monotonic;

/// A request for a drain ends after this time, unless a command repeats it.
const REQUEST_MS: i64 = 500;
/// A report is trusted for this long. The leader's pause is longer.
const REPORT_MS: i64 = 1_500;

/// A topic id and a partition index.
pub type PartitionId = (Uuid, i32);

/// The brokers that report drains, each with its partitions that a command has asked about.
#[derive(Debug, Default)]
pub(crate) struct Drains(BTreeMap<BrokerId, BTreeMap<PartitionId, Drain>>);

#[derive(Debug)]
struct Drain {
    requested_at: Monotonic,
    reported_at: Option<Monotonic>,
}

impl Drain {
    fn is_done(&self, now: Monotonic) -> bool {
        self.reported_at.is_some_and(|at| now.ms_since(at) < REPORT_MS)
    }
}

impl Drains {
    /// Records the report in a broker's heartbeat.
    pub(crate) fn report(&mut self, id: BrokerId, drained: Option<&[PartitionId]>, now: Monotonic) {
        let Some(drained) = drained else {
            self.0.remove(&id);
            return;
        };
        let drains = self.0.entry(id).or_default();
        for partition in drained {
            drains.entry(*partition).and_modify(|drain| drain.reported_at = Some(now));
        }
    }

    /// Returns the partitions that the broker must drain.
    pub(crate) fn pending(&mut self, id: BrokerId, now: Monotonic) -> Vec<PartitionId> {
        let Some(drains) = self.0.get_mut(&id) else { return Vec::new() };
        drains.retain(|_, drain| now.ms_since(drain.requested_at) < REQUEST_MS);
        drains.iter().filter(|(_, drain)| !drain.is_done(now)).map(|(partition, _)| *partition).collect()
    }

    /// Returns whether another replica may replace the partition's leader. If not, asks the leader to drain it.
    pub(crate) fn request(&mut self, image: &MetadataImage, partition: PartitionId, now: Monotonic) -> bool {
        let Some(drains) = leader(image, partition).and_then(|id| self.0.get_mut(&id)) else { return true };
        let drain = drains.entry(partition).or_insert(Drain { requested_at: now, reported_at: None });
        drain.requested_at = now;
        drain.is_done(now)
    }

    /// Removes the records that would replace a leader before it has drained its partition, and returns those partitions.
    pub(crate) fn withhold(
        &mut self,
        image: &MetadataImage,
        records: &mut Vec<MetadataRecord>,
        now: Monotonic,
    ) -> Vec<PartitionId> {
        let mut undrained = Vec::new();
        records.retain(|record| {
            let waiting =
                handed_over(image, record).filter(|partition| !self.request(image, *partition, now));
            undrained.extend(waiting);
            waiting.is_none()
        });
        undrained
    }
}

fn leader(image: &MetadataImage, (topic_id, index): PartitionId) -> Option<BrokerId> {
    image.topic_by_id(topic_id)?.partition(index)?.leader
}

/// Returns the partition in which the record elects a successor.
fn handed_over(image: &MetadataImage, record: &MetadataRecord) -> Option<PartitionId> {
    let MetadataRecord::PartitionChange(change) = record else { return None };
    let partition = (change.topic_id, change.partition_id);
    (change.leader >= 0 && leader(image, partition)? != BrokerId(change.leader)).then_some(partition)
}

#[cfg(test)]
mod tests {
    use model::Offset;
    use protocol::records::metadata::partition_change_record::PartitionChangeRecord;
    use protocol::records::metadata::partition_record::PartitionRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    const PARTITION: PartitionId = (Uuid::from_u128(77), 0);
    const LEADER: BrokerId = BrokerId(1);

    /// Returns whether a record with this value in its leader field is withheld at this time.
    fn is_withheld(drains: &mut Drains, leader: i32, now: i64) -> bool {
        let topic_id = PARTITION.0;
        let topic = TopicRecord { name: "t".into(), topic_id, ..Default::default() };
        let partition = PartitionRecord {
            topic_id,
            partition_id: 0,
            replicas: vec![1, 2],
            isr: vec![1, 2],
            directories: vec![Uuid::UNASSIGNED_DIR; 2],
            leader: LEADER.0,
            ..Default::default()
        };
        let mut image = MetadataImage::default();
        image.apply(&[topic.into(), partition.into()], Offset(1)).unwrap();
        let mut records =
            vec![PartitionChangeRecord { topic_id, partition_id: 0, leader, ..Default::default() }.into()];
        let undrained = drains.withhold(&image, &mut records, Monotonic(now));
        assert_eq!(undrained.len() + records.len(), 1);
        records.is_empty()
    }

    #[test]
    fn an_election_waits_for_a_recent_report_of_its_leader() {
        let mut drains = Drains::default();
        drains.report(LEADER, Some(&[]), Monotonic(0));
        assert!(is_withheld(&mut drains, 2, 0));
        assert_eq!(drains.pending(LEADER, Monotonic(10)), [PARTITION]);
        drains.report(LEADER, Some(&[PARTITION]), Monotonic(20));
        assert_eq!(drains.pending(LEADER, Monotonic(20)), []);
        assert!(!is_withheld(&mut drains, 2, 30));
        assert!(is_withheld(&mut drains, 2, 20 + REPORT_MS), "the leader's pause may have ended");
        assert_eq!(
            drains.pending(LEADER, Monotonic(20 + REPORT_MS + REQUEST_MS)),
            [],
            "the command has given up"
        );
    }

    #[test]
    fn nothing_waits_for_a_broker_without_reports_or_a_change_without_a_successor() {
        let mut drains = Drains::default();
        drains.report(LEADER, Some(&[]), Monotonic(0));
        assert_eq!([-2, -1, LEADER.0].map(|leader| is_withheld(&mut drains, leader, 0)), [false; 3]);
        drains.report(LEADER, None, Monotonic(0));
        assert!(!is_withheld(&mut drains, 2, 0));
    }
}
