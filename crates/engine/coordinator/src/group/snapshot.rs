//! Copies group data out of a shard. Metrics are copied in chunks, because members wait while the shard is locked.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use bytes::Bytes;
use metadata::MetadataImage;
use model::{Millis, Offset, Uuid};
use protocol::records::data::consumer_protocol_assignment::ConsumerProtocolAssignment;

use super::consumer::classic_members::embedded;
use super::group_shard::GroupShard;
use super::kind::Group;
use super::request::{GroupSnapshot, Owner, Snapshot};

/// Number of offsets copied per call. A group with more is still copied whole.
const OFFSETS_MAX: usize = 1_000;
/// Maximum number of groups examined per call.
const GROUPS_MAX: usize = 1_000;

impl GroupShard {
    /// Copies a prefix of `group_ids`, stopping once the offset limit is reached.
    pub(super) fn snapshot(&self, now: timebase::Now, group_ids: &[Arc<str>]) -> Snapshot {
        let mut snapshot = Snapshot { groups: Vec::new(), answered: 0 };
        let mut offsets = 0;
        for group_id in group_ids.iter().take(GROUPS_MAX) {
            if offsets >= OFFSETS_MAX {
                break;
            }
            snapshot.answered += 1;
            let Some(group) = self.groups.get(group_id) else { continue };
            let (state, members) = match (group, group.modern()) {
                (Group::Classic(group), _) => (group.state.name(), group.members.len()),
                (_, Some(group)) => (group.state(), group.member_count()),
                (_, None) => continue,
            };
            let committed_at = self.latest_commit(group_id);
            let group = GroupSnapshot {
                group_id: Arc::clone(group_id),
                group_type: group.type_name(),
                state,
                members,
                is_attended: matches!(group, Group::Share(group) if group.is_attended(now)),
                offsets: self.offsets_of(group_id),
                own_commits: self.own_commits(group_id),
                committed_at,
                is_dormant: self.is_dormant(now, group, committed_at),
                subscribed: subscribed(group),
                owners: self.owners(group),
            };
            offsets +=
                group.offsets.len().max(group.owners.iter().map(|owner| 1 + owner.partitions.len()).sum());
            snapshot.groups.push(group);
        }
        snapshot
    }

    /// Returns the topics of all offsets and share states.
    pub(super) fn topics(&self) -> BTreeSet<(Arc<str>, Uuid)> {
        let mut topics = self.offsets.topics();
        for group in self.groups.values() {
            if let Group::Share(group) = group {
                topics.extend(group.hard.topics_with_state().into_iter().map(|id| (Arc::default(), id)));
            }
        }
        topics
    }

    fn latest_commit(&self, group_id: &str) -> Option<Millis> {
        self.offsets.of_group(group_id)?.latest_commit()
    }

    fn owners(&self, group: &Group) -> Vec<Owner> {
        let image = &self.cluster.image;
        match group {
            Group::Classic(group) => {
                let members = group.members.iter().map(|(member_id, member)| {
                    let assigned = group
                        .uses_consumer_protocol()
                        .then(|| assigned_partitions(&member.assignment, image));
                    Owner {
                        client_id: Arc::from(&*member.client_id),
                        client_host: Arc::clone(&member.client_host),
                        partitions: assigned.flatten().unwrap_or_default(),
                        rebalance_timeout_ms: member.rebalance_timeout_ms,
                        is_awaited: group.awaits(member_id, member),
                    }
                });
                members.collect()
            }
            Group::Consumer(group) => {
                let named = |(id, index, _)| Some((Arc::clone(&image.topic_by_id(id)?.name), index));
                let members = group.hard.members().map(|(_, member)| {
                    let partitions = member.current.assigned.iter().filter_map(named).collect();
                    Owner {
                        client_id: Arc::clone(&member.info.client_id),
                        client_host: Arc::clone(&member.info.client_host),
                        partitions,
                        rebalance_timeout_ms: member.info.rebalance_timeout_ms,
                        is_awaited: member.current.revoking.iter().next().is_some(),
                    }
                });
                members.collect()
            }
            Group::Streams(group) => {
                let count = |name: &str| image.topic(name).map_or(0, |topic| topic.partition_count());
                let sources: HashMap<_, _> = group
                    .hard
                    .sources()
                    .into_iter()
                    .map(|(id, topics)| (id, SourceTopics::new(topics, count)))
                    .collect();
                let members = group.hard.members().map(|(_, member)| {
                    let partitions = member.current.assigned.active.keys().flat_map(|task| {
                        let (topics, index) = (sources.get(&*task.subtopology), task.partition);
                        topics.into_iter().flat_map(move |topics| topics.partitions(index))
                    });
                    Owner {
                        client_id: Arc::clone(&member.info.client_id),
                        client_host: Arc::clone(&member.info.client_host),
                        partitions: partitions.collect(),
                        rebalance_timeout_ms: member.info.rebalance_timeout_ms,
                        is_awaited: !member.current.revoking.active.is_empty(),
                    }
                });
                members.collect()
            }
            Group::Share(_) => Vec::new(),
        }
    }

    fn offsets_of(&self, group_id: &str) -> Vec<(Arc<str>, i32, Offset)> {
        let offsets = self.offsets.of_group(group_id).into_iter().flat_map(|offsets| offsets.sorted());
        offsets.map(|(topic, partition, offset)| (Arc::clone(topic), partition, offset.offset)).collect()
    }
}

/// The source topics of a subtopology with their partition counts, largest first.
struct SourceTopics(Vec<(i32, Arc<str>)>);

impl SourceTopics {
    fn new(topics: Vec<Arc<str>>, partition_count: impl Fn(&str) -> i32) -> Self {
        let mut counted: Vec<_> = topics.into_iter().map(|topic| (partition_count(&topic), topic)).collect();
        counted.sort_by_key(|(count, _)| Reverse(*count));
        Self(counted)
    }

    /// Returns partition `index` of each topic that has it.
    fn partitions(&self, index: i32) -> Vec<(Arc<str>, i32)> {
        let topics = self.0.iter().take_while(|(count, _)| index < *count);
        topics.map(|(_, topic)| (Arc::clone(topic), index)).collect()
    }
}

fn subscribed(group: &Group) -> Option<BTreeSet<Arc<str>>> {
    match group {
        Group::Classic(group) => Some(group.subscribed_topics()?.into_iter().map(Arc::from).collect()),
        group => Some(group.modern()?.topics()),
    }
}

/// Decodes a classic consumer's assignment. The client chooses its size, so each entry is limited to its topic's partition count.
fn assigned_partitions(assignment: &Bytes, image: &MetadataImage) -> Option<Vec<(Arc<str>, i32)>> {
    let mut partitions = Vec::new();
    for assigned in embedded::read::<ConsumerProtocolAssignment>(assignment)?.assigned_partitions {
        let Some(topic) = image.topic(&assigned.topic) else { continue };
        let indexes = assigned.partitions.into_iter().take(topic.partitions.len());
        partitions.extend(indexes.map(|index| (Arc::clone(&topic.name), index)));
    }
    Some(partitions)
}

#[cfg(test)]
mod tests {
    use model::{LeaderEpoch, Millis, Offset, Uuid};

    use super::*;
    use crate::group::GroupConfig;
    use crate::group::offsets::CommittedOffset;

    #[test]
    fn snapshot_is_paged_and_skips_deleted_groups() {
        let mut shard = GroupShard::new(GroupConfig::default(), || 0);
        let group_ids: Vec<Arc<str>> = ["a", "gone", "b", "c"].map(Arc::from).to_vec();
        for group_id in ["a", "b", "c"] {
            let group_id = shard.group_key(timebase::Now::default(), group_id);
            for partition in 0..i32::try_from(OFFSETS_MAX / 2).unwrap() {
                shard.offsets.put(&group_id, "t", partition, offset());
            }
        }
        let first = shard.snapshot(timebase::Now::default(), &group_ids);
        assert_eq!((first.answered, first.groups.len()), (3, 2));
        let second = shard.snapshot(timebase::Now::default(), &group_ids[first.answered..]);
        assert_eq!((second.answered, second.groups.len()), (1, 1));
        assert_eq!(second.groups[0].offsets.len(), OFFSETS_MAX / 2);
    }

    #[test]
    fn a_task_owns_only_partitions_that_exist() {
        let topics = vec!["small".into(), "large".into()];
        let sources = SourceTopics::new(topics, |name| if name == "large" { 3 } else { 1 });
        assert_eq!([0, 1, 2, 3].map(|index| sources.partitions(index).len()), [2, 1, 1, 0]);
    }

    fn offset() -> CommittedOffset {
        CommittedOffset {
            offset: Offset(1),
            leader_epoch: LeaderEpoch::NONE,
            metadata: "".into(),
            commit_timestamp: Millis(0),
            expire_timestamp: None,
            topic_id: Uuid::from_u128(0),
            local_generation: 0,
            record_offset: Offset(0),
        }
    }
}
