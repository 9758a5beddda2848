//! Decides when the copy has reached the source's end offsets of one moment, and which group offsets that allows. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::ClientError;
use client::admin::groups::GroupOffset;
use client::copy::Key;
use coordinator::group::OffsetToCommit;
use metadata::{MetadataImage, MirrorTopic, TopicImage};
use model::{LeaderEpoch, Offset, Uuid};

use crate::source;
use crate::status::Statuses;

/// The partitions that have reached the recovery point. The others are paused, failed or in their first copy.
pub(super) type Covered = BTreeSet<(Uuid, i32)>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Reached(Covered),
    Copying,
    /// Copying will not help, for this reason.
    Stalled(String),
}

pub(super) struct RecoveryPoint {
    /// By their names in the source.
    topics: BTreeMap<Arc<str>, (Arc<TopicImage>, Arc<MirrorTopic>)>,
    ends: BTreeMap<Key, Result<i64, ClientError>>,
}

impl RecoveryPoint {
    /// `ends` were read after the group offsets.
    pub(super) fn new(
        topics: Vec<(Arc<TopicImage>, Arc<MirrorTopic>)>,
        ends: BTreeMap<Key, Result<i64, ClientError>>,
    ) -> Self {
        Self { topics: topics.into_iter().map(|it| (it.1.source_name.as_str().into(), it)).collect(), ends }
    }

    /// # Errors
    /// The point cannot be reached, so a new one is needed.
    pub(super) fn check(&self, image: &MetadataImage, statuses: &Statuses) -> Result<Outcome, String> {
        let (mut covered, mut is_copying, mut stall) = (Covered::new(), false, None);
        for (source_name, (topic, before)) in &self.topics {
            let name = &topic.name;
            let state = image
                .mirror_topic(topic.id)
                .filter(|it| it.generation == before.generation && it.is_copying());
            // Leaving it out instead would commit the input of an application whose output a failover has cut short.
            let state = state
                .filter(|_| image.topic_by_id(topic.id).is_some())
                .ok_or_else(|| format!("topic {name} is no longer mirrored"))?;
            if state.is_paused || state.is_first_copy {
                continue;
            }
            let listed = self.ends.range((Arc::clone(source_name), 0)..=(Arc::clone(source_name), i32::MAX));
            for index in 0..listed.last().map_or(0, |((_, last), _)| last + 1).max(topic.partition_count()) {
                let status = statuses.get(name, state, index);
                if status.is_some_and(|status| status.failure.is_some()) {
                    continue;
                }
                let end = self.ends.get(&(Arc::clone(source_name), index));
                let end = end
                    .ok_or_else(|| format!("the source does not list {source_name}-{index}"))?
                    .as_ref()
                    .map_err(|error| source::failed(error))?;
                match status {
                    Some(status) if status.stable_offset >= *end => drop(covered.insert((topic.id, index))),
                    Some(status)
                        if status.lag().is_some_and(|lag| lag > 0) && status.high_watermark < *end =>
                    {
                        is_copying = true;
                    }
                    Some(status) if status.high_watermark >= *end => {
                        stall = Some(format!(
                            "a transaction in {name}-{index} has been open since offset {}",
                            status.stable_offset
                        ));
                    }
                    _ => stall = Some(format!("{name}-{index} has not reached offset {end}")),
                }
            }
        }
        Ok(if is_copying {
            Outcome::Copying
        } else {
            stall.map_or(Outcome::Reached(covered), Outcome::Stalled)
        })
    }

    /// Returns a group's offsets in the covered partitions, and whether those are all that it has in mirror topics. Adds to `obstacles`
    /// the topics that must not be promoted because of the group.
    pub(super) fn select(
        &self,
        covered: &Covered,
        (group, has_members): (&str, bool),
        offsets: &[GroupOffset],
        obstacles: &mut BTreeMap<String, String>,
    ) -> (Vec<OffsetToCommit>, bool) {
        let (mut selected, mut is_complete) = (Vec::new(), true);
        for offset in offsets {
            let Some((source_name, (topic, _))) = self.topics.get_key_value(&*offset.topic) else { continue };
            let (name, index) = (&topic.name, offset.partition);
            let end = self
                .ends
                .get(&(Arc::clone(source_name), index))
                .filter(|_| covered.contains(&(topic.id, index)));
            let Some(Ok(end)) = end else {
                is_complete = false;
                obstacles.insert(
                    name.to_string(),
                    format!("the offsets of group {group} in {name}-{index} are not copied yet"),
                );
                continue;
            };
            if has_members && offset.offset < *end {
                let obstacle = format!(
                    "group {group} has members in the source that have not committed the end of {name}-{index}"
                );
                obstacles.insert(name.to_string(), obstacle);
            }
            selected.push(to_commit(topic, offset, offset.offset.min(*end)));
        }
        (selected, is_complete)
    }
}

/// Returns the commit of `offset` in a mirror topic. The source's leader epochs do not apply here.
fn to_commit(topic: &TopicImage, source: &GroupOffset, offset: i64) -> OffsetToCommit {
    OffsetToCommit {
        topic: (&*topic.name).into(),
        topic_id: topic.id,
        partition: source.partition,
        offset: Offset(offset),
        leader_epoch: LeaderEpoch::NONE,
        metadata: Some(source.metadata.as_str().into()),
    }
}

#[cfg(test)]
mod tests {
    use metadata::{MirrorKey, MirrorPhase};
    use protocol::records::metadata::partition_record::PartitionRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;
    use crate::status::PartitionStatus;

    const IDS: [Uuid; 2] = [Uuid::from_u128(1 << 64), Uuid::from_u128(2 << 64)];

    /// Returns an image with the topics `in` and `out`, which both end at offset 10 in the source.
    fn cluster(output: &MirrorTopic) -> (MetadataImage, RecoveryPoint) {
        let mut image = MetadataImage::new("here");
        for ((name, topic_id), state) in
            ["in", "out"].into_iter().zip(IDS).zip([&MirrorTopic::default(), output])
        {
            let records = [
                TopicRecord { name: name.into(), topic_id, ..Default::default() }.into(),
                PartitionRecord { topic_id, partition_id: 0, ..Default::default() }.into(),
                MirrorKey::Topic(topic_id)
                    .set(&MirrorTopic { source_name: name.to_owned(), ..state.clone() }),
            ];
            image.apply(&records, Offset(0)).unwrap();
        }
        let topics =
            image.topics_of_mirror("").map(|(topic, state)| (Arc::clone(topic), Arc::clone(state))).collect();
        let point =
            RecoveryPoint::new(topics, [(("in".into(), 0), Ok(10)), (("out".into(), 0), Ok(10))].into());
        (image, point)
    }

    fn check(
        output: &MirrorTopic,
        stable_offset: i64,
        high_watermark: i64,
        failure: Option<&str>,
    ) -> Result<Outcome, String> {
        let ((image, point), mut statuses) = (cluster(output), Statuses::default());
        let reached = PartitionStatus {
            stable_offset: 10,
            high_watermark: 10,
            source_end: Some(12),
            ..Default::default()
        };
        statuses.add(PartitionStatus { topic: "in".to_owned(), ..reached.clone() });
        statuses.add(PartitionStatus {
            topic: "out".to_owned(),
            stable_offset,
            high_watermark,
            failure: failure.map(Into::into),
            ..reached
        });
        point.check(&image, &statuses)
    }

    #[test]
    fn input_offsets_wait_for_the_output_to_be_copied_and_decided() {
        let output = MirrorTopic::default();
        assert_eq!(check(&output, 9, 9, None), Ok(Outcome::Copying));
        assert!(
            matches!(check(&output, 9, 12, None), Ok(Outcome::Stalled(reason)) if reason.contains("transaction"))
        );
        assert_eq!(check(&output, 10, 12, None), Ok(Outcome::Reached([(IDS[0], 0), (IDS[1], 0)].into())));
        let failed_over = MirrorTopic { phase: MirrorPhase::Stopping { is_planned: false }, ..output };
        assert!(check(&failed_over, 9, 9, None).is_err());
    }

    #[test]
    fn paused_failed_and_new_partitions_are_left_out() {
        let (output, only_input) = (MirrorTopic::default(), Ok(Outcome::Reached([(IDS[0], 0)].into())));
        assert_eq!(check(&output, 0, 0, Some("diverged")), only_input);
        assert_eq!(check(&MirrorTopic { is_paused: true, ..output.clone() }, 0, 0, None), only_input);
        assert_eq!(check(&MirrorTopic { is_first_copy: true, ..output }, 0, 0, None), only_input);
    }

    #[test]
    fn group_offset_is_never_ahead_of_the_copy() {
        let ((_, point), mut obstacles) = (cluster(&MirrorTopic::default()), BTreeMap::new());
        let at = |topic: &str, offset| GroupOffset {
            topic: topic.to_owned(),
            partition: 0,
            offset,
            leader_epoch: 4,
            metadata: String::new(),
        };
        let offsets = [at("in", 99), at("out", 5), at("other", 5)];
        let (selected, is_complete) =
            point.select(&[(IDS[0], 0)].into(), ("g", false), &offsets, &mut obstacles);
        let selected: Vec<_> =
            selected.iter().map(|it| (&*it.topic, it.offset.0, it.leader_epoch.0)).collect();
        assert_eq!((selected, is_complete), (vec![("in", 10, -1)], false));
        assert_eq!(obstacles.keys().collect::<Vec<_>>(), ["out"]);
    }
}
