//! Gathers what a measurement of this broker's groups needs from other brokers, so that the groups can then be visited one at a time.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use coordinator::group::GroupSnapshot;
use metadata::MetadataImage;
use model::{Offset, TopicPartition};
use node::Node;

use super::shares::{self, ShareProgress};
use super::{local_replica, readable_offsets, unassigned, wait_for};
use crate::Groups;

/// Topic, partition and offset.
type Offsets = Vec<(Arc<str>, i32, Offset)>;

#[derive(Debug, Default)]
pub(crate) struct Survey {
    pub(crate) shares: ShareProgress,
    /// The positions of share groups, which take the place of committed offsets.
    share_offsets: HashMap<Arc<str>, Offsets>,
    /// The offsets of the partitions that groups read and that have no replica here. `None` if the leader did not respond.
    pub(super) remote_logs: HashMap<TopicPartition, Option<Range<Offset>>>,
}

impl Survey {
    /// Blocks while it asks the share coordinators and the leaders.
    pub(crate) fn take(groups: &Groups) -> Self {
        let node = &*groups.node;
        let image = node.image();
        let mut remote = BTreeSet::new();
        let mut add_remote = |group: &GroupSnapshot| {
            let committed = group.offsets.iter().map(|(topic, index, _)| (topic, *index));
            let assigned =
                group.owners.iter().flat_map(|owner| &owner.partitions).map(|(topic, index)| (topic, *index));
            for (topic, index) in committed.chain(assigned).chain(unassigned(group, &image)) {
                let replicas = image.topic(topic).and_then(|it| it.partition(index)).map(|it| &it.replicas);
                if replicas.is_some_and(|replicas| !replicas.contains(&node.node_id)) {
                    remote.insert(TopicPartition { topic: Arc::clone(topic), partition: index });
                }
            }
        };
        let mut share_groups = Vec::new();
        groups.coordinator.visit_groups(|group| {
            if shares::is_share(&group) { share_groups.push(group) } else { add_remote(&group) }
        });
        let progress = RefCell::default();
        if let Some(source) = groups.share_positions.get().filter(|_| !share_groups.is_empty()) {
            wait_for(node, shares::read(&**source, &mut share_groups, &progress));
        }
        for group in &mut share_groups {
            group.offsets.sort();
            add_remote(group);
        }
        Self {
            shares: progress.into_inner(),
            share_offsets: share_groups.into_iter().map(|group| (group.group_id, group.offsets)).collect(),
            remote_logs: remote_logs(node, remote),
        }
    }

    /// Fills in the offsets of a share group.
    pub(crate) fn complete(&self, mut group: GroupSnapshot) -> GroupSnapshot {
        if let Some(offsets) = self.share_offsets.get(&group.group_id).filter(|_| shares::is_share(&group)) {
            group.offsets.clone_from(offsets);
        }
        group
    }

    /// Returns a partition's offsets from its start to its high watermark.
    pub(crate) fn log(
        &self,
        node: &Node,
        image: &MetadataImage,
        id: &TopicPartition,
    ) -> Option<Range<Offset>> {
        let Some(partition) = local_replica(node, image, &id.topic, id.partition) else {
            return self.remote_logs.get(id)?.clone();
        };
        readable_offsets(&partition)
    }
}

fn remote_logs(
    node: &Node,
    wanted: BTreeSet<TopicPartition>,
) -> HashMap<TopicPartition, Option<Range<Offset>>> {
    if wanted.is_empty() {
        return HashMap::new();
    }
    let mut ranges =
        wait_for(node, node.end_offsets.ranges(wanted.iter().cloned().collect())).unwrap_or_default();
    let with_range = |id: TopicPartition| {
        let range = ranges.remove(&id).and_then(Result::ok);
        (id, range)
    };
    wanted.into_iter().map(with_range).collect()
}
