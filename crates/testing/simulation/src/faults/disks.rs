//! Faults of one node's disk.

use std::time::Duration;

use platform::Errno;
use tokio::time::sleep;
use tracing::info;

use crate::alarms;
use crate::disk::Disk;
use crate::nodes::Node;
use crate::plan::Quorum;
use crate::random::{millis, one_in};
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskFault {
    Slow,
    Hung,
    Full,
    Failing,
    Replaced,
    RestoredBackup,
}

use DiskFault::*;

impl DiskFault {
    pub(super) const ALL: [Self; 6] = [Slow, Hung, Full, Failing, Replaced, RestoredBackup];

    pub(super) async fn strike(self, world: &World, node: &Node, duration: Duration) {
        let (disk, mut loss) = (node.disk.borrow().clone(), None);
        if matches!(self, Full | Failing) {
            alarms::expect_damage();
        }
        match self {
            Slow => disk.set_sync_time(millis(50..=1_000)),
            Hung => disk.set_hung(true),
            Full => disk.fs.set_capacity(Some(disk.fs.used_bytes() + rand::random_range(0..20_000))),
            Failing if one_in(2) => disk.fs.fail_sync(rand::random_range(0..20), Errno::IO),
            Failing => disk.fs.fail_operation(rand::random_range(0..100), Errno::IO),
            Replaced | RestoredBackup => loss = Loss::prepare(world, node, self == RestoredBackup),
        }
        disk.fs.set_cold(self == Slow);
        node.may_fail.set(matches!(self, Full | Failing));
        sleep(duration).await;
        // The node may have exited, which leaves it with another view of the disk.
        let disk = node.disk.borrow().clone();
        disk.set_sync_time(millis(1..=5));
        disk.set_hung(false);
        disk.fs.set_cold(false);
        disk.fs.set_capacity(None);
        disk.fs.heal();
        match self {
            Replaced | RestoredBackup => loss.into_iter().for_each(|loss| loss.apply(node)),
            Failing if one_in(2) => node.cut_power(),
            Failing => node.kill(),
            // Time for a node that is about to exit.
            Full => sleep(Duration::from_secs(3)).await,
            Slow | Hung => {}
        }
        node.reap();
        node.may_fail.set(self == Full && node.process().is_some());
    }
}

/// The disk that will replace a node's own: an empty one, or a backup.
pub(super) struct Loss(Disk);

impl Loss {
    /// Returns `None` if the cluster is not promised to survive the loss.
    pub(super) fn prepare(world: &World, node: &Node, has_backup: bool) -> Option<Self> {
        let plan = &world.plan;
        // A quorum that is being changed may have only two voters.
        let is_redundant =
            plan.replicas() == 3 && plan.controllers != [node.id] && plan.quorum != Quorum::Changing;
        let is_allowed = is_redundant && !world.has_lost_disk.replace(true);
        is_allowed.then(|| Self(if has_backup { node.disk.borrow().copy() } else { Disk::new() }))
    }

    pub(super) fn apply(self, node: &Node) {
        alarms::expect_damage();
        node.cut_power();
        node.disk.replace(self.0);
        info!("node {} has another disk", node.id);
    }
}
