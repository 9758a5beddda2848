//! Keeps offsets beyond their retention time while `offsets.retention.minutes` is not set, so that a job which runs once a month continues
//! where it stopped. Such an offset is *dormant*. It expires when its log has been deleted past it, after a year, or when its shard has too many.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use metadata::MetadataImage;
use model::{Millis, TopicPartition, Uuid};
use timebase::Now;

use super::group_shard::GroupShard;
use super::kind::Group;
use super::offsets::expire::{self, Due, Lapsed};
use super::request::LogStarts;
use crate::shard::CoordinatorRecord;

const AGE_MS_MAX: i64 = 365 * 24 * 60 * 60 * 1000;
/// The limits of one shard. Beyond either, the groups that have been dormant longest lose their dormant offsets.
const OFFSETS_MAX: usize = 10_000;
const GROUPS_MAX: usize = 1_000;

/// The dormant offsets of one group.
struct Dormant<'a> {
    group_id: &'a str,
    /// The latest time from which the retention of one of them counts.
    since: Millis,
    count: usize,
}

impl GroupShard {
    /// Returns the tombstones of all that has expired.
    pub(super) fn expired(&self, now: Now, log_starts: &LogStarts) -> Vec<CoordinatorRecord> {
        let due = self.due(now);
        let mut dormant: Vec<Dormant<'_>> = Vec::new();
        let tombstones = self.sweep(due, &mut |group_id, lapsed| {
            if !self.may_lie_dormant(due, &lapsed, log_starts) {
                return false;
            }
            match dormant.last_mut().filter(|last| last.group_id == group_id) {
                Some(last) => {
                    last.since = last.since.max(lapsed.since);
                    last.count += 1;
                }
                None => dormant.push(Dormant { group_id, since: lapsed.since, count: 1 }),
            }
            true
        });
        let surplus = surplus(dormant);
        let Some(example) = surplus.iter().min() else { return tombstones };
        tracing::warn!(
            groups = surplus.len(),
            example,
            groups_max = GROUPS_MAX,
            offsets_max = OFFSETS_MAX,
            "a partition of __consumer_offsets has too many unused offsets; the oldest expire although their records remain. \
             Delete groups that you no longer need, or set offsets.retention.minutes"
        );
        self.sweep(due, &mut |group_id, lapsed| {
            !surplus.contains(group_id) && self.may_lie_dormant(due, &lapsed, log_starts)
        })
    }

    /// Returns the partitions whose log start offsets decide whether an offset expires.
    pub(super) fn dormant_partitions(&self, now: Now) -> BTreeSet<TopicPartition> {
        let mut partitions = BTreeSet::new();
        self.sweep(self.due(now), &mut |_, Lapsed { topic, partition, .. }| {
            partitions.insert(TopicPartition { topic: Arc::clone(topic), partition });
            true
        });
        partitions
    }

    /// Returns whether a group has been unused for so long that it exists only for its dormant offsets.
    pub(super) fn is_dormant(&self, now: Now, group: &Group, committed_at: Option<Millis>) -> bool {
        let Some(committed_at) = committed_at.filter(|_| self.config.keeps_dormant_offsets) else {
            return false;
        };
        let (is_empty, left_at) = match group {
            Group::Classic(group) => (group.members.is_empty(), group.state_timestamp),
            group => (group.modern().is_none_or(|group| group.member_count() == 0), None),
        };
        let used_at = left_at.map_or(committed_at, |left_at| left_at.max(committed_at));
        is_empty && now.wall.0.saturating_sub(used_at.0) >= self.config.offsets_retention_ms
    }

    fn due(&self, now: Now) -> Due<'_> {
        let retention_ms = self.config.offsets_retention_ms;
        (self.clock_steps.expiry_time(now, retention_ms), retention_ms, &self.cluster.image)
    }

    /// Passes the lapsed offsets to `keeps`, group by group, and returns the tombstones of all that is not kept.
    fn sweep<'a>(
        &'a self,
        due: Due<'_>,
        keeps: &mut dyn FnMut(&'a str, Lapsed<'_>) -> bool,
    ) -> Vec<CoordinatorRecord> {
        let mut tombstones = Vec::new();
        for group in self.classic_groups() {
            let keeps = &mut |lapsed: Lapsed<'_>| keeps(&group.group_id, lapsed);
            expire::expire_group(&self.offsets, group, due, keeps, &mut tombstones);
        }
        for (group_id, group) in self.modern_groups() {
            let keeps = &mut |lapsed: Lapsed<'_>| keeps(group_id, lapsed);
            expire::expire_modern_group(&self.offsets, (group_id, group), due, keeps, &mut tombstones);
        }
        tombstones
    }

    fn may_lie_dormant(&self, (now, _, image): Due<'_>, lapsed: &Lapsed<'_>, log_starts: &LogStarts) -> bool {
        let Lapsed { topic, partition, offset, since } = *lapsed;
        // An old Kafka release stored offsets without the id of their topic.
        let is_of = |id: Uuid| offset.topic_id == id || offset.topic_id.is_zero();
        let start = log_starts.get(&TopicPartition { topic: Arc::clone(topic), partition });
        self.config.keeps_dormant_offsets
            && offset.expire_timestamp.is_none()
            && now.0.saturating_sub(since.0) < AGE_MS_MAX
            && may_have_records(image, topic, offset.topic_id)
            && !start.is_some_and(|(id, start)| is_of(*id) && offset.offset < *start)
    }
}

/// Returns whether the topic exists or can be undeleted.
fn may_have_records(image: &MetadataImage, name: &str, id: Uuid) -> bool {
    image.topic(name).is_some_and(|topic| topic.id == id || id.is_zero()) || image.deleted_topic(id).is_some()
}

/// Returns the groups that do not fit the limits. A group that is too large by itself displaces no other.
fn surplus(mut dormant: Vec<Dormant<'_>>) -> HashSet<&str> {
    dormant.sort_unstable_by_key(|group| (std::cmp::Reverse(group.since), group.group_id));
    let mut groups = 0;
    let mut offsets = 0;
    dormant.retain(|group| {
        if group.count > OFFSETS_MAX {
            return true;
        }
        groups += 1;
        offsets += group.count;
        groups > GROUPS_MAX || offsets > OFFSETS_MAX
    });
    dormant.into_iter().map(|group| group.group_id).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn surplus_of(counts: &[usize]) -> Vec<usize> {
        let names: Vec<String> = (0..counts.len()).map(|index| index.to_string()).collect();
        let group = |index: usize| Dormant {
            group_id: &names[index],
            since: Millis(index as i64),
            count: counts[index],
        };
        let surplus = surplus((0..counts.len()).map(group).collect());
        (0..counts.len()).filter(|index| surplus.contains(&*names[*index])).collect()
    }

    #[test]
    fn the_oldest_groups_go_first() {
        assert_eq!(surplus_of(&[1; GROUPS_MAX]), [0; 0]);
        assert_eq!(surplus_of(&[1; GROUPS_MAX + 2]), [0, 1]);
        assert_eq!(surplus_of(&[1, 2, OFFSETS_MAX - 2]), [0]);
        assert_eq!(surplus_of(&[1, OFFSETS_MAX + 1]), [1]);
    }
}
