//! Reads the positions of share groups, which commit no offsets, from the share coordinators.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;

use coordinator::group::GroupSnapshot;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt as _, stream};
use model::{ErrorCode, Offset};

/// Share groups whose positions are read concurrently.
const GROUPS_AT_ONCE: usize = 64;

/// A share group's progress in one partition.
#[derive(Clone, Debug)]
pub struct SharePosition {
    pub topic: Arc<str>,
    pub partition: i32,
    /// The offset of the oldest unfinished record.
    pub start: Offset,
    /// The start offset plus the number of later records that are finished, which is comparable to a committed offset.
    pub offset: Offset,
}

/// The source of [`SharePosition`]s.
pub trait SharePositions: fmt::Debug + Send + Sync {
    /// Yields the group's positions as they arrive, and an error for those that are unavailable.
    fn positions<'a>(&'a self, group_id: &'a str) -> BoxStream<'a, Result<SharePosition, ErrorCode>>;
}

/// The progress of share groups that their offsets do not show.
#[derive(Debug, Default)]
pub(crate) struct ShareProgress {
    /// Start offsets by group, topic and partition.
    pub(crate) starts: HashMap<(Arc<str>, Arc<str>, i32), Offset>,
    /// The groups of which all positions were read.
    complete: HashSet<Arc<str>>,
}

impl ShareProgress {
    /// Returns whether the group's offsets may lack a partition.
    pub(crate) fn is_partial(&self, group: &GroupSnapshot) -> bool {
        is_share(group) && !self.complete.contains(&group.group_id)
    }
}

pub(super) fn is_share(group: &GroupSnapshot) -> bool {
    group.group_type == "share"
}

/// Fills in the offsets of the share groups. If it is cancelled, those that have arrived remain.
pub(super) async fn read(
    source: &dyn SharePositions,
    groups: &mut [GroupSnapshot],
    progress: &RefCell<ShareProgress>,
) {
    let shares = groups.iter_mut().filter(|group| is_share(group));
    let read_group = async |group: &mut GroupSnapshot| {
        let GroupSnapshot { group_id, offsets, .. } = group;
        let (mut positions, mut is_complete) = (source.positions(group_id), true);
        while let Some(position) = positions.next().await {
            let Ok(SharePosition { topic, partition, start, offset }) = position else {
                is_complete = false;
                continue;
            };
            progress.borrow_mut().starts.insert((Arc::clone(group_id), Arc::clone(&topic), partition), start);
            offsets.push((topic, partition, offset));
        }
        progress.borrow_mut().complete.extend(is_complete.then(|| Arc::clone(group_id)));
    };
    stream::iter(shares).for_each_concurrent(GROUPS_AT_ONCE, &read_group).await;
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    /// Gives each group two positions. Before them, `failed` gets an error. After them, `slow` waits forever.
    #[derive(Debug)]
    struct Source;

    impl SharePositions for Source {
        fn positions<'a>(&'a self, group_id: &'a str) -> BoxStream<'a, Result<SharePosition, ErrorCode>> {
            let position = |partition| {
                Ok(SharePosition { topic: "t".into(), partition, start: Offset(1), offset: Offset(5) })
            };
            let failed = (group_id == "failed").then_some(Err(ErrorCode::CoordinatorNotAvailable));
            let known = stream::iter(failed.into_iter().chain([0, 1].map(position)));
            if group_id == "slow" { known.chain(stream::pending()).boxed() } else { known.boxed() }
        }
    }

    /// Returns each group's number of offsets, and whether they are partial.
    fn measure(names: [&str; 3]) -> [(usize, bool); 3] {
        let mut groups = names.map(|name| GroupSnapshot {
            group_id: name.into(),
            group_type: "share",
            state: "Empty",
            members: 0,
            offsets: Vec::new(),
            ..GroupSnapshot::default()
        });
        let progress = RefCell::default();
        read(&Source, &mut groups, &progress).now_or_never();
        groups.map(|group| (group.offsets.len(), progress.borrow().is_partial(&group)))
    }

    #[test]
    fn an_unavailable_partition_does_not_hide_the_others() {
        assert_eq!(measure(["good", "failed", "slow"]), [(2, false), (2, true), (2, true)]);
    }
}
