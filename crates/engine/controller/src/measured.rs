//! Metrics of the active controller: command queue and execution times, and leader elections.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metadata::{MetadataImage, MetadataRecord};
use model::BrokerId;
use parking_lot::Mutex;

/// Number of recent durations that are kept for each kind.
const KEPT: usize = 512;

/// Measurements since this process started. They cover only the time in which it was the active controller,
/// so they can be summed over all controllers.
#[derive(Debug, Default)]
pub struct ControllerStats {
    /// Time that commands waited for their turn.
    pub waits: RecentDurations,
    /// Time from the start of a command's turn to its response.
    pub works: RecentDurations,
    /// Time taken to commit and apply a command's records.
    pub commits: RecentDurations,
    pub elections: AtomicU64,
    /// The elections of a replica that may lack records, a subset of `elections`.
    pub unclean_elections: AtomicU64,
}

/// The most recent durations of one kind.
#[derive(Debug, Default)]
pub struct RecentDurations {
    last: Mutex<VecDeque<Duration>>,
    count: AtomicU64,
}

impl RecentDurations {
    pub(crate) fn add(&self, took: Duration) {
        let mut last = self.last.lock();
        if last.len() == KEPT {
            last.pop_front();
        }
        last.push_back(took);
        self.count.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the total number of durations recorded.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Returns the recent durations in ascending order.
    #[must_use]
    pub fn sorted(&self) -> Vec<Duration> {
        let mut last: Vec<Duration> = self.last.lock().iter().copied().collect();
        last.sort_unstable();
        last
    }
}

impl ControllerStats {
    /// Counts the elections in the committed `records`. `image` is the image from which they were decided.
    pub(crate) fn count_elections(&self, image: &MetadataImage, records: &[MetadataRecord]) {
        let elected = records.iter().filter_map(|record| is_clean_election(image, record));
        let (clean, unclean): (Vec<bool>, Vec<bool>) = elected.partition(|is_clean| *is_clean);
        let count = |elections: &[bool]| elections.len() as u64;
        self.elections.fetch_add(count(&clean) + count(&unclean), Ordering::Relaxed);
        self.unclean_elections.fetch_add(count(&unclean), Ordering::Relaxed);
    }
}

/// Returns whether a record's election is clean, or `None` if it elects no new leader.
fn is_clean_election(image: &MetadataImage, record: &MetadataRecord) -> Option<bool> {
    let MetadataRecord::PartitionChange(change) = record else { return None };
    let partition = image.topic_by_id(change.topic_id)?.partition(change.partition_id)?;
    let leader = Some(BrokerId(change.leader)).filter(|leader| leader.0 >= 0)?;
    let is_other = partition.leader != Some(leader);
    is_other.then(|| partition.is_electable(leader))
}

#[cfg(test)]
mod tests {
    use metadata::MetadataImage;
    use model::{Offset, Uuid};
    use protocol::records::metadata::partition_change_record::PartitionChangeRecord;
    use protocol::records::metadata::partition_record::PartitionRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    #[test]
    fn an_election_is_unclean_where_the_leader_was_not_in_sync() {
        let topic_id = Uuid::from_u128(1000);
        let topic = TopicRecord { name: "t".into(), topic_id, ..TopicRecord::default() };
        let partition = PartitionRecord {
            partition_id: 0,
            topic_id,
            replicas: vec![1, 2, 3],
            isr: vec![1, 2],
            leader: 1,
            ..PartitionRecord::default()
        };
        let mut image = MetadataImage::default();
        image.apply(&[topic.into(), partition.into()], Offset(1)).unwrap();
        let to = |leader| {
            PartitionChangeRecord { partition_id: 0, topic_id, leader, ..PartitionChangeRecord::default() }
                .into()
        };
        let measured = ControllerStats::default();
        measured.count_elections(&image, &[to(1), to(-1), to(-2), to(2), to(3)]);
        assert_eq!(measured.elections.load(Ordering::Relaxed), 2);
        assert_eq!(measured.unclean_elections.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn the_last_durations_are_kept_and_all_are_counted() {
        let recent = RecentDurations::default();
        (0..KEPT as u64 + 10).rev().for_each(|ms| recent.add(Duration::from_millis(ms)));
        let sorted = recent.sorted();
        assert_eq!((sorted.len(), recent.count()), (KEPT, KEPT as u64 + 10));
        assert_eq!((sorted[0].as_millis(), sorted[KEPT - 1].as_millis()), (0, KEPT as u128 - 1));
    }
}
