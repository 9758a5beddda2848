//! Faults of one node's disk.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use platform::Errno;
use storage::fs::Fs as _;
use tokio::time::sleep;
use tracing::info;

use super::{damage, operator};
use crate::alarms::{self, Cause};
use crate::disk::Disk;
use crate::nodes::Node;
use crate::plan::Quorum;
use crate::random::{millis, one_in, pick, shuffled};
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskFault {
    Slow,
    Hung,
    Full,
    Failing,
    /// Some reads fail, often during a start.
    Unreadable,
    /// A file is damaged.
    Decay,
    /// An operator removes files.
    Removal,
    Replaced,
    RestoredBackup,
}

use DiskFault::*;

impl DiskFault {
    pub(super) const ALL: [Self; 9] =
        [Slow, Hung, Full, Failing, Unreadable, Decay, Removal, Replaced, RestoredBackup];

    pub(super) async fn strike(self, world: &World, node: &Node, duration: Duration) {
        if self == Unreadable && !one_in(3) {
            pick(&[Node::kill, Node::cut_power])(node);
            node.start();
        }
        let (disk, mut loss) = (node.disk.borrow().clone(), None);
        let cause = match self {
            Full => Some(Cause::Full),
            Failing | Unreadable => Some(Cause::Errors),
            _ => None,
        };
        cause.iter().for_each(|cause| alarms::expect(node.machine, cause.clone()));
        match self {
            Slow => disk.set_sync_time(millis(50..=1_000)),
            Hung => disk.set_hung(Some(if one_in(3) { "/" } else { pick(&world.plan.log_dirs) })),
            Decay => damage::inflict(world, node).await,
            Removal => _ = operator::act_on(world, node).await,
            Full => disk.fs.set_capacity(Some(disk.fs.used_bytes() + rand::random_range(0..20_000))),
            Failing if one_in(2) => disk.fs.fail_sync(rand::random_range(0..20), Errno::IO),
            Failing => disk.fs.fail_operation(rand::random_range(0..100), Errno::IO),
            Unreadable if one_in(4) => disk.fail_reads(String::new(), pick(&[10, 100])),
            Unreadable => disk.fail_reads(any_kind_of_file(&disk), pick(&[1, 2, 5])),
            Replaced | RestoredBackup => loss = Loss::prepare(world, node, self == RestoredBackup),
        }
        disk.fs.set_cold(self == Slow);
        // Long enough for the node to notice, at times.
        let is_long = self == Hung && !world.plan.checks_availability() && one_in(2);
        world.endure(duration + Duration::from_secs(if is_long { 10 } else { 0 })).await;
        // The node may have exited, which leaves it with another view of the disk.
        let disk = node.disk.borrow().clone();
        disk.set_sync_time(millis(1..=5));
        disk.set_hung(None);
        disk.fs.set_cold(false);
        disk.fs.set_capacity(None);
        disk.heal();
        match self {
            Replaced | RestoredBackup => loss.into_iter().for_each(|loss| loss.apply(node)),
            Failing | Unreadable if one_in(2) => node.cut_power(),
            Failing | Unreadable => node.kill(),
            // Time for a node that is about to exit.
            Full => sleep(Duration::from_secs(3)).await,
            Slow | Hung | Decay | Removal => {}
        }
        node.reap();
        cause.iter().for_each(|cause| alarms::end(node.machine, cause));
    }
}

/// Returns the end of a path on the disk. Rare kinds of files are as likely as segments.
fn any_kind_of_file(disk: &Disk) -> String {
    let kinds: BTreeSet<String> = disk.paths().iter().map(|path| damage::kind_of(path)).collect();
    shuffled(kinds.into_iter().collect()).remove(0)
}

/// The loss of a node's disk, or of one of its log directories.
pub(super) enum Loss {
    /// An empty disk or a backup replaces everything.
    Disk(Disk),
    /// An empty directory replaces one that does not hold the metadata log.
    LogDir(&'static str),
}

impl Loss {
    /// Returns `None` if the cluster is not promised to survive the loss.
    pub(super) fn prepare(world: &World, node: &Node, has_backup: bool) -> Option<Self> {
        let plan = &world.plan;
        // A quorum that is being changed may have only two voters.
        let is_allowed =
            plan.controllers != [node.id] && plan.quorum != Quorum::Changing && world.claim_disk_loss();
        is_allowed.then(|| match plan.log_dirs.get(1) {
            _ if has_backup => Self::Disk(node.disk.borrow().copy()),
            Some(dir) if one_in(2) => Self::LogDir(dir),
            _ => Self::Disk(Disk::new()),
        })
    }

    pub(super) fn apply(self, node: &Node) {
        alarms::expect(node.machine, Cause::Lost);
        node.cut_power();
        match self {
            Self::Disk(disk) => {
                node.disk.replace(disk);
                info!("node {} has another disk", node.id);
            }
            Self::LogDir(dir) => {
                let fs = &node.disk.borrow().fs;
                // The node may never have created it.
                if fs.exists(Path::new(dir)) {
                    fs.remove_dir_all(Path::new(dir)).and_then(|()| fs.sync_dir(Path::new("/disk"))).unwrap();
                }
                info!("node {} has another disk for {dir}", node.id);
            }
        }
    }
}
