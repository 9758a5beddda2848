//! Faults of one node's disk.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use model::BatchHeader;
use model::batch::BATCH_HEADER_LEN;
use platform::Errno;
use storage::checkpoint::{RECOVERY_POINT_CHECKPOINT, REPLICATION_OFFSET_CHECKPOINT, load_offsets};
use storage::fs::{Fs as _, Open};
use tokio::time::sleep;
use tracing::info;

use crate::alarms;
use crate::disk::Disk;
use crate::ledger::Policy;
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
    /// A bit of a committed batch flips.
    Decay,
    Replaced,
    RestoredBackup,
}

use DiskFault::*;

impl DiskFault {
    pub(super) const ALL: [Self; 8] =
        [Slow, Hung, Full, Failing, Unreadable, Decay, Replaced, RestoredBackup];

    pub(super) async fn strike(self, world: &World, node: &Node, duration: Duration) {
        if self == Unreadable && !one_in(3) {
            pick(&[Node::kill, Node::cut_power])(node);
            node.start();
        }
        let (disk, mut loss) = (node.disk.borrow().clone(), None);
        let causes_errors = matches!(self, Full | Failing | Unreadable);
        if causes_errors {
            alarms::expect_damage();
        }
        match self {
            Slow => disk.set_sync_time(millis(50..=1_000)),
            Hung => disk.set_hung(Some(if one_in(3) { "/" } else { pick(&world.plan.log_dirs) })),
            Decay => flip_bit(world, &disk).unwrap_or_default(),
            Full => disk.fs.set_capacity(Some(disk.fs.used_bytes() + rand::random_range(0..20_000))),
            Failing if one_in(2) => disk.fs.fail_sync(rand::random_range(0..20), Errno::IO),
            Failing => disk.fs.fail_operation(rand::random_range(0..100), Errno::IO),
            Unreadable if one_in(4) => disk.fail_reads(String::new(), pick(&[10, 100])),
            Unreadable => disk.fail_reads(any_kind_of_file(&disk), pick(&[1, 2, 5])),
            Replaced | RestoredBackup => loss = Loss::prepare(world, node, self == RestoredBackup),
        }
        disk.fs.set_cold(self == Slow);
        node.may_fail.set(causes_errors);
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
            Slow | Hung | Decay => {}
        }
        node.reap();
        node.may_fail.set(self == Full && node.process().is_some());
    }
}

/// Returns the end of a path on the disk, after its last digit. Rare kinds of files are as likely as segments.
fn any_kind_of_file(disk: &Disk) -> String {
    let (mut kinds, mut dirs) = (BTreeSet::from([String::new()]), vec![PathBuf::from("/disk")]);
    while let Some(dir) = dirs.pop() {
        for name in disk.fs.read_dir(&dir).unwrap_or_default() {
            kinds.extend(format!("/{name}").rsplit(|it: char| it.is_ascii_digit()).next().map(str::to_owned));
            dirs.push(dir.join(name));
        }
    }
    shuffled(kinds.into_iter().collect()).remove(0)
}

/// Damages the first batch of a segment. It counts as the loss of the one disk that the cluster must survive.
fn flip_bit(world: &World, disk: &Disk) -> Option<()> {
    let dir = Path::new(pick(&world.plan.log_dirs));
    let [committed, flushed] = [REPLICATION_OFFSET_CHECKPOINT, RECOVERY_POINT_CHECKPOINT]
        .map(|name| load_offsets(&disk.fs, &dir.join(name)).unwrap_or_default());
    // Replicas compact differently, and a restored topic's files are out of the scrubber's reach for a while.
    let is_eligible =
        |topic: &str| world.ledgers.borrow().get(topic).is_some_and(|it| it.policy != Policy::Compaction);
    let logs = committed.iter().filter(|(id, _)| is_eligible(&id.topic) && !world.restores_topics.get());
    let (id, committed) = shuffled(logs.collect()).pop()?;
    let log_dir = dir.join(id.to_string());
    let name = shuffled(disk.fs.read_dir(&log_dir).ok()?).into_iter().find(|name| name.ends_with(".log"))?;
    let (path, mut header) = (log_dir.join(name), [0; BATCH_HEADER_LEN]);
    disk.fs.open(&path, Open::Read).ok()?.read_at(&mut header, 0).ok()?;
    let header = BatchHeader::parse(&header).ok()?;
    if header.next_offset() > *committed.min(flushed.get(id)?) || !world.claim_disk_loss() {
        return None;
    }
    alarms::expect_damage();
    world.has_flipped_bit.set(true);
    let at = if one_in(3) { 8 } else { rand::random_range(BATCH_HEADER_LEN..header.size()) };
    info!(at, "a bit flips in {}", path.display());
    disk.fs.flip_bits(&path, at, 1 << rand::random_range(0..7)).ok()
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
        alarms::expect_damage();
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
