//! Decides when the copy has reached the source's end offsets of one moment, and which group offsets that allows. Pure.
//!
//! Open transactions need care, because a commit writes its markers one partition at a time. For example, `out` ends at offset 10, and has
//! a transaction that is open since offset 3. Its marker may have reached `__consumer_offsets` already, so that the group offsets which were
//! read include it. A failover would abort its records here, and the group would not produce them again. So the point waits for one of these:
//!
//! - The transaction's marker is copied.
//! - The source's coordinator reports that the producer is not committing. A commit that was in progress has then written all of its
//!   markers. The end of `out` is read again, say as 15, and the copy must reach that offset.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::ClientError;
use client::admin::groups::GroupOffset;
use client::admin::mirrors::MirrorReport;
use client::copy::Key;
use coordinator::group::OffsetToCommit;
use metadata::{MetadataImage, MirrorTopic, TopicImage};
use model::{LeaderEpoch, Offset, Uuid};

use super::listing::Group;
use crate::checkpoint::Extent;
use crate::ownership::follows;
use crate::source;
use crate::status::{PartitionStatus, Statuses};
use crate::update::{Coverage, Reader};

/// The partitions that have reached the recovery point. The others are paused, failed or in their first copy.
pub(super) type Covered = BTreeSet<(Uuid, i32)>;
pub(super) type Ends = BTreeMap<Key, Result<i64, ClientError>>;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Reached(Covered),
    Copying,
    /// Only transactions are missing. The producer ids are the source's.
    AwaitsTransactions {
        producers: BTreeSet<i64>,
        first: String,
    },
    /// Copying will not help, for this reason.
    Stalled(String),
}

#[derive(Default)]
pub(super) struct RecoveryPoint {
    /// By their names in the source.
    topics: BTreeMap<Arc<str>, (Arc<TopicImage>, Arc<MirrorTopic>)>,
    ends: Ends,
    /// The source's producers that were committing nothing at some time after the group offsets were read.
    undecided: BTreeSet<i64>,
    /// The source's end offsets, read again after `undecided`.
    later_ends: Ends,
    /// Topics that are copies in the source, which has waited for their transactions before it accepted group offsets.
    upstream: BTreeSet<String>,
    /// For partitions that wait for no more transactions: the leader epoch, and the offset that the high watermark must reach. The offset is
    /// fixed once per epoch, because the high watermark of a busy partition may never catch up with the log end.
    settling: BTreeMap<Key, (i32, i64)>,
}

impl RecoveryPoint {
    pub(super) fn new(image: &MetadataImage, mirror: &str) -> Self {
        let topics = image.topics_of_mirror(mirror).filter(|(_, state)| follows(state));
        let topics = topics.map(|(topic, state)| {
            (state.source_name.as_str().into(), (Arc::clone(topic), Arc::clone(state)))
        });
        Self { topics: topics.collect(), ..Self::default() }
    }

    pub(super) fn has(&self, source_name: &str) -> bool {
        self.topics.contains_key(source_name)
    }

    pub(super) fn states(&self) -> impl Iterator<Item = &MirrorTopic> {
        self.topics.values().map(|(_, state)| &**state)
    }

    /// `ends` were read after the group offsets.
    pub(super) fn set_ends(&mut self, ends: Ends) {
        self.ends = ends;
    }

    /// Takes the source's own mirrors. Returns the age of their oldest recovery point that matters here, if it is known, and the problems.
    pub(super) fn set_upstream(&mut self, reports: &[MirrorReport]) -> (Option<u64>, Vec<String>) {
        let (mut age_ms, mut problems) = (Some(0), Vec::new());
        for report in reports {
            for topic in &report.topics {
                if topic.is_writable || topic.state == "read-only" || !self.has(&topic.name) {
                    continue;
                }
                self.upstream.insert(topic.name.clone());
                age_ms = age_ms.zip(report.recovery_point_age_ms).map(|(a, b)| a.max(b));
                if ["paused", "failed", "excluded", "aligning", "first-copy"].contains(&&*topic.state) {
                    // It is as stale as the source's copy, which has no recovery point of its own.
                    age_ms = age_ms.filter(|_| report.state == "paused");
                    problems.push(format!(
                        "topic {} is a copy in the source too, where its state is {}, so the recovery point does not advance",
                        topic.name, topic.state
                    ));
                }
            }
        }
        (age_ms, problems)
    }

    /// Stops waiting for the open transactions of these producers. `ends` were read after the source had listed them.
    pub(super) fn pass_over(&mut self, undecided: BTreeSet<i64>, ends: Ends) {
        self.undecided.extend(undecided);
        self.later_ends = ends;
    }

    /// # Errors
    /// The point cannot be reached, so a new one is needed.
    pub(super) fn check(&mut self, image: &MetadataImage, statuses: &Statuses) -> Result<Outcome, String> {
        let (mut covered, mut is_copying, mut stall) = (Covered::new(), false, None);
        let (mut producers, mut first) = (BTreeSet::new(), None);
        for (source_name, (topic, before)) in &self.topics {
            let name = &topic.name;
            let state =
                image.mirror_topic(topic.id).filter(|it| it.generation == before.generation && follows(it));
            // The topic cannot just be skipped. If `out` has failed over at offset 7 of 10, the offsets for `in` would claim three lost results.
            let state = state
                .filter(|_| image.topic_by_id(topic.id).is_some())
                .ok_or_else(|| format!("topic {name} is no longer mirrored"))?;
            if state.is_paused || state.is_first_copy {
                continue;
            }
            let listed = self.ends.range((Arc::clone(source_name), 0)..=(Arc::clone(source_name), i32::MAX));
            for index in 0..listed.last().map_or(0, |((_, last), _)| last + 1).max(topic.partition_count()) {
                let (key, status) = ((Arc::clone(source_name), index), statuses.get(name, state, index));
                if status.is_some_and(|status| status.failure.is_some()) {
                    continue;
                }
                let end = end_of(&self.ends, &key)?;
                let mut wanted = end;
                if let Some(status) = status.filter(|it| it.high_watermark >= end && it.stable_offset < end)
                    && !self.upstream.contains(&**source_name)
                {
                    if self.settling.get(&key).is_none_or(|(epoch, _)| *epoch != status.leader_epoch) {
                        let (awaited, settles_at) = self.awaited(&key, state, status, end)?;
                        let Some(offset) = settles_at else {
                            producers.extend(awaited);
                            first = Some(format!(
                                "the transaction at offset {} of {name}-{index}",
                                status.stable_offset
                            ));
                            continue;
                        };
                        self.settling.insert(key.clone(), (status.leader_epoch, offset));
                    }
                    wanted = self.settling[&key].1.max(end);
                }
                match status {
                    Some(status) if status.high_watermark >= wanted => {
                        covered.insert((topic.id, index));
                    }
                    Some(status) if status.lag().is_some_and(|lag| lag > 0) => is_copying = true,
                    _ => stall = Some(format!("{name}-{index} has not reached offset {wanted}")),
                }
            }
        }
        Ok(match (stall, first) {
            _ if is_copying => Outcome::Copying,
            (Some(reason), _) => Outcome::Stalled(reason),
            (None, Some(first)) => Outcome::AwaitsTransactions { producers, first },
            (None, None) => Outcome::Reached(covered),
        })
    }

    /// Returns the producers to wait for: those with an open transaction that began before `end`, and that the source may be committing.
    /// If there is none, also returns the offset that the high watermark must reach, so that the markers of finished transactions are replicated.
    fn awaited(
        &self,
        key: &Key,
        state: &MirrorTopic,
        status: &PartitionStatus,
        end: i64,
    ) -> Result<(Vec<i64>, Option<i64>), String> {
        let Some(open) = &status.open else { return Ok((Vec::new(), None)) };
        let early = open.starts.iter().filter(|(_, first)| *first < end);
        let (passed, awaited): (Vec<i64>, Vec<i64>) =
            early.map(|(id, _)| state.producer_ids.apply(*id)).partition(|id| self.undecided.contains(id));
        let later_end = if passed.is_empty() { end } else { end_of(&self.later_ends, key)? };
        let settles_at = awaited.is_empty().then_some(later_end.max(open.log_end));
        Ok((awaited, settles_at))
    }

    /// Returns the topics for which the point holds. `image` is the one that it was made from.
    pub(super) fn extent(&self, image: &MetadataImage, covered: &Covered) -> Extent {
        let is_covered = |topic: &TopicImage| {
            (0..topic.partition_count()).all(|index| covered.contains(&(topic.id, index)))
        };
        let left_out = self.topics.values().filter(|(topic, _)| !is_covered(topic));
        Extent {
            generation_max: image.offset().0 + 1,
            left_out: left_out.map(|(topic, _)| topic.id.to_string()).collect(),
        }
    }

    /// Returns a group's offsets in the covered partitions, and whether those are all that it has in mirror topics. Adds to `coverage`
    /// what a promotion must know about the group.
    pub(super) fn select(
        &self,
        covered: &Covered,
        group: &Group,
        offsets: &[GroupOffset],
        coverage: &mut Coverage,
    ) -> (Vec<OffsetToCommit>, bool) {
        let (mut selected, mut is_complete) = (Vec::new(), true);
        for offset in offsets {
            let Some((source_name, (topic, _))) = self.topics.get_key_value(&*offset.topic) else { continue };
            let (name, index) = (&topic.name, offset.partition);
            coverage.readers.extend(group.has_members.then(|| Reader {
                group: group.id.to_string(),
                topic: name.to_string(),
                partition: index,
                offset: offset.offset,
            }));
            let end = self
                .ends
                .get(&(Arc::clone(source_name), index))
                .filter(|_| covered.contains(&(topic.id, index)));
            let Some(Ok(end)) = end else {
                is_complete = false;
                coverage.obstacles.insert(
                    name.to_string(),
                    format!("the offsets of group {} in {name}-{index} are not copied yet", group.id),
                );
                continue;
            };
            selected.push(to_commit(topic, offset, offset.offset.min(*end)));
        }
        (selected, is_complete)
    }
}

fn end_of(ends: &Ends, key: &Key) -> Result<i64, String> {
    let end = ends.get(key).ok_or_else(|| format!("the source does not list {}-{}", key.0, key.1))?;
    end.as_ref().copied().map_err(|error| source::failed(error))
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
    use client::admin::mirrors::TopicReport;
    use metadata::{MirrorKey, MirrorPhase};
    use protocol::records::metadata::partition_record::PartitionRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;
    use crate::status::OpenTransactions;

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
        let mut point = RecoveryPoint::new(&image, "");
        point.set_ends(ends(10));
        (image, point)
    }

    fn ends(end: i64) -> Ends {
        [(("in".into(), 0), Ok(end)), (("out".into(), 0), Ok(end))].into()
    }

    /// Returns the statuses of `in`, which has reached offset 10, and of `out`.
    fn statuses(output: PartitionStatus) -> Statuses {
        let (mut statuses, source_end) = (Statuses::default(), Some(30));
        let topic = "in".to_owned();
        statuses.add(PartitionStatus {
            topic,
            stable_offset: 10,
            high_watermark: 10,
            source_end,
            ..Default::default()
        });
        statuses.add(PartitionStatus { topic: "out".to_owned(), source_end, ..output });
        statuses
    }

    fn check(
        output: &MirrorTopic,
        stable_offset: i64,
        high_watermark: i64,
        failure: Option<&str>,
    ) -> Result<Outcome, String> {
        let ((image, mut point), failure) = (cluster(output), failure.map(Into::into));
        point.check(
            &image,
            &statuses(PartitionStatus { stable_offset, high_watermark, failure, ..Default::default() }),
        )
    }

    fn both() -> Outcome {
        Outcome::Reached([(IDS[0], 0), (IDS[1], 0)].into())
    }

    #[test]
    fn input_offsets_wait_for_the_output_to_be_copied_and_decided() {
        let output = MirrorTopic::default();
        assert_eq!(check(&output, 9, 9, None), Ok(Outcome::Copying));
        assert!(matches!(check(&output, 9, 12, None), Ok(Outcome::AwaitsTransactions { .. })));
        assert_eq!(check(&output, 10, 12, None), Ok(both()));
        let failed_over = MirrorTopic { phase: MirrorPhase::Stopping { is_planned: false }, ..output };
        let (later, mut point) = (cluster(&failed_over).0, cluster(&MirrorTopic::default()).1);
        assert!(point.check(&later, &statuses(PartitionStatus::default())).is_err());
    }

    #[test]
    fn an_undecided_transaction_is_passed_once_the_later_ends_are_committed() {
        let (image, mut point) = cluster(&MirrorTopic::default());
        // Producer 8 began after the point.
        let at = |high_watermark, log_end, leader_epoch| {
            let open = Some(OpenTransactions { starts: vec![(7, 3), (8, 11)], log_end });
            statuses(PartitionStatus {
                stable_offset: 3,
                high_watermark,
                leader_epoch,
                open,
                ..Default::default()
            })
        };
        let outcome = point.check(&image, &at(12, 12, 0));
        assert!(
            matches!(outcome, Ok(Outcome::AwaitsTransactions { producers, .. }) if producers == [7].into())
        );
        point.pass_over([7].into(), ends(15));
        assert_eq!(point.check(&image, &at(14, 14, 0)), Ok(Outcome::Copying));
        // A new leader may have other markers that are not committed.
        assert_eq!(point.check(&image, &at(15, 17, 1)), Ok(Outcome::Copying));
        assert_eq!(point.check(&image, &at(17, 25, 1)), Ok(both()));
    }

    #[test]
    fn a_chain_is_as_far_behind_as_its_links_together() {
        let age = |mirror: &str, name: &str, state: &str| {
            let topic = TopicReport { name: name.to_owned(), state: state.to_owned(), ..Default::default() };
            let (state, recovery_point_age_ms) = (mirror.to_owned(), Some(70));
            let report =
                MirrorReport { state, recovery_point_age_ms, topics: vec![topic], ..Default::default() };
            let (age_ms, problems) = cluster(&MirrorTopic::default()).1.set_upstream(&[report]);
            (age_ms, problems.len())
        };
        assert_eq!(age("mirroring", "in", "mirroring"), (Some(70), 0));
        assert_eq!(age("paused", "in", "paused"), (Some(70), 1));
        assert_eq!(age("mirroring", "in", "paused"), (None, 1));
        assert_eq!(age("paused", "other", "paused"), (Some(0), 0));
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
        let ((_, point), mut coverage) = (cluster(&MirrorTopic::default()), Coverage::default());
        let at = |topic: &str, offset| GroupOffset {
            topic: topic.to_owned(),
            partition: 0,
            offset,
            leader_epoch: 4,
            metadata: String::new(),
        };
        let group = Group { id: "g".into(), is_share: false, has_members: false, offsets: Ok(Vec::new()) };
        let offsets = [at("in", 99), at("out", 5), at("other", 5)];
        let (selected, is_complete) = point.select(&[(IDS[0], 0)].into(), &group, &offsets, &mut coverage);
        let selected: Vec<_> =
            selected.iter().map(|it| (&*it.topic, it.offset.0, it.leader_epoch.0)).collect();
        assert_eq!((selected, is_complete), (vec![("in", 10, -1)], false));
        assert_eq!(coverage.obstacles.keys().collect::<Vec<_>>(), ["out"]);
        assert_eq!(coverage.obstacles["out"], "the offsets of group g in out-0 are not copied yet");
    }
}
