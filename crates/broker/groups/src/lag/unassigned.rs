//! Finds the partitions that a group subscribes to, but that none of its members owns.
//!
//! A classic group has them if its leader has not noticed that a topic has grown, or if its assignor leaves some out.

use std::collections::HashSet;
use std::sync::Arc;

use coordinator::group::GroupSnapshot;
use metadata::MetadataImage;
use model::Offset;

use super::shares;

/// Returns none during a rebalance, in which any partition may lack an owner.
pub(crate) fn unassigned<'a>(group: &'a GroupSnapshot, image: &MetadataImage) -> Vec<(&'a Arc<str>, i32)> {
    let is_settled = group.state == "Stable" && !shares::is_share(group);
    let Some(topics) = group.subscribed.as_ref().filter(|_| is_settled) else { return Vec::new() };
    let owned: HashSet<_> = group
        .owners
        .iter()
        .flat_map(|owner| &owner.partitions)
        .map(|(topic, index)| (topic, *index))
        .collect();
    let subscribed = topics.iter().flat_map(|name| {
        let count = image.topic(name).map_or(0, |topic| topic.partition_count());
        (0..count).map(move |index| (name, index))
    });
    subscribed.filter(|partition| !owned.contains(partition)).collect()
}

/// Returns the partitions in which a group has a lag, sorted, with their committed offsets. An unassigned partition may have none, and
/// then all its records count.
pub(crate) fn measured_partitions<'a>(
    group: &'a GroupSnapshot,
    image: &MetadataImage,
) -> Vec<(&'a Arc<str>, i32, Option<Offset>)> {
    let committed = group.offsets.iter().map(|(topic, index, offset)| (topic, *index, Some(*offset)));
    let unassigned = unassigned(group, image).into_iter().map(|(topic, index)| (topic, index, None));
    let mut partitions: Vec<_> = committed.chain(unassigned).collect();
    // The sort is stable, so a committed offset is kept.
    partitions.sort_by_key(|(topic, index, _)| (*topic, *index));
    partitions.dedup_by_key(|(topic, index, _)| (*topic, *index));
    partitions
}
