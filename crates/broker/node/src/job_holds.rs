//! The offsets from which retention keeps a partition, because a share group has failed jobs there.
//!
//! The share coordinators store the failed jobs, and the `share` service surveys them. A survey covers the leaderships that this broker
//! had when it began. Later failures in those partitions are this broker's own, and are noted at once. Retention waits in a partition
//! that no survey covers yet.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use model::{Offset, TopicPartition, Uuid};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::topics::{SHARE_GROUP_STATE, may_be_tiered};

/// How long retention waits for a survey, so that an offline share coordinator does not fill every disk.
const SURVEY_WAIT_MAX: Duration = Duration::from_hours(1);

#[derive(Debug, Default)]
pub struct JobHolds(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The metadata at the start of the last complete survey.
    surveyed: Option<Arc<MetadataImage>>,
    /// The first held offset, by topic id and partition.
    offsets: HashMap<(Uuid, i32), Offset>,
    /// The same for failures that the last survey may have missed, with the time of the latest.
    noted: HashMap<(Uuid, i32), (Offset, Instant)>,
    /// The start of the first survey that has failed since the last complete one.
    failing_since: Option<Instant>,
}

impl JobHolds {
    /// Returns the offset from which retention must keep the records of a partition that this broker leads, if there is one.
    #[must_use]
    pub fn held_from(&self, image: &MetadataImage, id: &TopicPartition) -> Option<Offset> {
        image.topic(SHARE_GROUP_STATE)?;
        let key = (image.topic(&id.topic)?.id, id.partition);
        let state = self.0.lock();
        let may_wait = state.failing_since.is_none_or(|since| since.elapsed() < SURVEY_WAIT_MAX);
        // The brokers' own topics are not queues, and the coordinators may depend on them.
        if may_wait && may_be_tiered(&id.topic) && !state.covers(image, key) {
            return Some(Offset::ZERO);
        }
        let noted = state.noted.get(&key).map(|(offset, _)| *offset);
        state.offsets.get(&key).copied().into_iter().chain(noted).min()
    }

    /// Returns whether the last survey covers the partition's leadership in `image`.
    #[must_use]
    pub fn covers(&self, image: &MetadataImage, partition: (Uuid, i32)) -> bool {
        self.0.lock().covers(image, partition)
    }

    /// Holds a partition from `offset` on, until a survey that begins later has completed.
    pub fn note(&self, partition: (Uuid, i32), offset: Offset) {
        let now = Instant::now();
        let mut state = self.0.lock();
        let noted = state.noted.entry(partition).or_insert((offset, now));
        *noted = (noted.0.min(offset), now);
    }

    /// Replaces the holds with the result of a survey that began at `began`, when the metadata was `image`.
    pub fn surveyed(&self, image: Arc<MetadataImage>, began: Instant, offsets: HashMap<(Uuid, i32), Offset>) {
        let mut state = self.0.lock();
        state.surveyed = Some(image);
        state.offsets = offsets;
        state.noted.retain(|_, (_, time)| *time >= began);
        state.failing_since = None;
    }

    pub fn survey_failed(&self, began: Instant) {
        self.0.lock().failing_since.get_or_insert(began);
    }
}

impl State {
    fn covers(&self, image: &MetadataImage, (topic_id, index): (Uuid, i32)) -> bool {
        let epoch = |image: &MetadataImage| Some(image.topic_by_id(topic_id)?.partition(index)?.leader_epoch);
        self.surveyed.as_deref().is_some_and(|surveyed| epoch(surveyed) == epoch(image))
    }
}

#[cfg(test)]
mod tests {
    use metadata::MetadataRecord;
    use protocol::records::metadata::partition_record::PartitionRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    const JOBS: Uuid = Uuid::from_u128(7);

    fn image(topics: &[&str], leader_epoch: i32) -> Arc<MetadataImage> {
        let records = topics.iter().zip(7..).flat_map(|(name, id)| {
            let topic_id = Uuid::from_u128(id);
            let topic = TopicRecord { name: (*name).into(), topic_id, ..TopicRecord::default() };
            let partition = PartitionRecord {
                partition_id: 0,
                topic_id,
                replicas: vec![1],
                isr: vec![1],
                directories: vec![Uuid::UNASSIGNED_DIR],
                leader: 1,
                leader_epoch,
                ..PartitionRecord::default()
            };
            [MetadataRecord::from(topic), partition.into()]
        });
        let mut image = MetadataImage::default();
        image.apply(&records.collect::<Vec<_>>(), Offset(1)).unwrap();
        Arc::new(image)
    }

    #[tokio::test(start_paused = true)]
    async fn retention_waits_for_a_survey_of_each_leadership_but_not_for_ever() {
        let holds = JobHolds::default();
        let id = TopicPartition { topic: "jobs".into(), partition: 0 };
        let held = |image: &MetadataImage| holds.held_from(image, &id).map(|offset| offset.0);
        assert_eq!(held(&image(&["jobs"], 1)), None, "the cluster has no share groups");

        let first = image(&["jobs", SHARE_GROUP_STATE], 1);
        assert_eq!(held(&first), Some(0));
        let began = Instant::now();
        holds.note((JOBS, 0), Offset(5));
        holds.surveyed(Arc::clone(&first), began, [((JOBS, 0), Offset(9))].into());
        assert_eq!(held(&first), Some(5), "the survey may have missed the failure");
        tokio::time::advance(Duration::from_secs(1)).await;
        holds.surveyed(Arc::clone(&first), Instant::now(), [((JOBS, 0), Offset(9))].into());
        assert_eq!(held(&first), Some(9));

        let second = image(&["jobs", SHARE_GROUP_STATE], 3);
        holds.survey_failed(Instant::now());
        assert_eq!(held(&second), Some(0));
        tokio::time::advance(SURVEY_WAIT_MAX).await;
        assert_eq!(held(&second), Some(9));
    }
}
