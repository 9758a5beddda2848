//! OffsetDelete, and the deletion of offsets along with a group or topic.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::Arc;

use model::{ErrorCode, Uuid};
use protocol::Str;

use super::Offsets;
use crate::group::classic::{ClassicGroup, State};
use crate::group::records;
use crate::shard::CoordinatorRecord;

/// The tombstones to write, and one error code per partition.
pub(in crate::group) type Deleted = (Vec<CoordinatorRecord>, Vec<ErrorCode>);

/// Deletes offsets of a classic group. If it has members, only offsets of unsubscribed topics can be deleted.
pub(in crate::group) fn delete_offsets_of_classic(
    offsets: &Offsets,
    group: &ClassicGroup,
    partitions: &[(Str, i32)],
) -> Result<Deleted, ErrorCode> {
    if group.state != State::Empty && !group.uses_consumer_protocol() {
        return Err(ErrorCode::NonEmptyGroup);
    }
    let subscribed = group.subscribed_topics();
    let is_subscribed = |topic: &str| {
        subscribed.as_ref().map_or_else(|| group.uses_consumer_protocol(), |topics| topics.contains(topic))
    };
    Ok(delete_offsets(offsets, &group.group_id, partitions, is_subscribed))
}

pub(in crate::group) fn delete_offsets(
    offsets: &Offsets,
    group_id: &str,
    partitions: &[(Str, i32)],
    is_subscribed: impl Fn(&str) -> bool,
) -> Deleted {
    let mut tombstones = Vec::new();
    let mut codes = Vec::with_capacity(partitions.len());
    let mut seen = BTreeSet::new();
    for (topic, partition) in partitions {
        if is_subscribed(topic) {
            codes.push(ErrorCode::GroupSubscribedToTopic);
            continue;
        }
        codes.push(ErrorCode::None);
        if !seen.insert((topic, partition)) {
            continue;
        }
        if offsets.get(group_id, topic, *partition).is_some()
            || offsets.is_pending(group_id, topic, *partition)
        {
            tombstones.push(records::offset_tombstone(group_id, topic, *partition));
        }
    }
    (tombstones, codes)
}

impl Offsets {
    /// Returns tombstones for all offsets of a group, including pending ones.
    pub(in crate::group) fn tombstones_of_group(&self, group_id: &str) -> Vec<CoordinatorRecord> {
        let committed = self.of_group(group_id).into_iter().flat_map(|offsets| offsets.sorted());
        let partitions: BTreeSet<(&Arc<str>, i32)> = committed
            .chain(self.pending_of_group(group_id))
            .map(|(topic, partition, _)| (topic, partition))
            .collect();
        partitions
            .into_iter()
            .map(|(topic, partition)| records::offset_tombstone(group_id, topic, partition))
            .collect()
    }

    /// Returns the names and ids of the topics that have committed or pending offsets.
    pub(in crate::group) fn topics(&self) -> BTreeSet<(Arc<str>, Uuid)> {
        let mut topics = BTreeSet::new();
        for (topic, partitions) in
            self.groups().chain(self.pending.values().flatten()).flat_map(|(_, it)| &it.topics)
        {
            let runs = partitions.chunk_by(|(_, a), (_, b)| a.topic_id == b.topic_id);
            topics.extend(runs.map(|run| (Arc::clone(topic), run[0].1.topic_id)));
        }
        topics
    }

    /// Returns tombstones for all offsets of the deleted topics.
    pub(in crate::group) fn tombstones_of_topics(
        &self,
        topics: &[(Arc<str>, Uuid)],
    ) -> Vec<CoordinatorRecord> {
        let all = self.groups().chain(self.pending.values().flatten());
        let mut partitions: BTreeSet<(&Arc<str>, &Arc<str>, i32)> = BTreeSet::new();
        let mut deleted: BTreeMap<&str, BTreeSet<Uuid>> = BTreeMap::new();
        for (topic, topic_id) in topics {
            deleted.entry(topic).or_default().insert(*topic_id);
        }
        for (group_id, offsets) in all {
            for (topic, committed) in &offsets.topics {
                let Some(topic_ids) = deleted.get(&**topic) else { continue };
                for (partition, offset) in committed {
                    // Old records have no topic id. A different id means that the topic was recreated under
                    // the same name.
                    if offset.topic_id.is_zero() || topic_ids.contains(&offset.topic_id) {
                        partitions.insert((group_id, topic, *partition));
                    }
                }
            }
        }
        partitions
            .into_iter()
            .map(|(group_id, topic, partition)| records::offset_tombstone(group_id, topic, partition))
            .collect()
    }
}
