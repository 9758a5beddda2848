//! An operator's `rm` and `cp`. On one node, they count as the loss of the one disk that the cluster must survive.

use std::path::{Path, PathBuf};

use model::TopicPartition;
use storage::checkpoint::{LOG_START_OFFSET_CHECKPOINT, RECOVERY_POINT_CHECKPOINT, load_offsets};
use storage::fs::Fs as _;
use tracing::info;

use super::damage::{claim, expose, stop};
use crate::alarms::{self, Cause};
use crate::convergence;
use crate::ledger::Policy;
use crate::nodes::Node;
use crate::plan::Quorum;
use crate::random::{one_in, pause, pick, shuffled};
use crate::world::{World, eventually};

/// The files to remove from one log.
#[derive(Clone, Copy, Debug)]
enum OfLog {
    OldestSegments,
    Indexes,
    Directory,
}

/// The files to remove from a log directory.
#[derive(Clone, Copy, Debug)]
enum OfDir {
    MetadataLog,
    /// `rm -rf dir/*`
    VisibleFiles,
    /// The result of `cp -a dir/* new`.
    HiddenFiles,
}

pub(super) async fn act_on(world: &World, node: &Node) -> Option<()> {
    // Its metadata has no other copy, or its vote cannot be spared.
    let is_indispensable = world.plan.controllers == [node.id] || world.plan.quorum == Quorum::Changing;
    let takes_dir = !is_indispensable && one_in(3);
    if takes_dir || one_in(2) {
        stop(node).await;
    }
    if takes_dir {
        claim(world, node, None)?;
        remove_from_dir(world, node, pick(&[OfDir::MetadataLog, OfDir::VisibleFiles, OfDir::HiddenFiles]));
    } else {
        let log = shuffled(checkpointed_logs(world, node)).pop().filter(|_| !world.undeletes_topics.get())?;
        claim(world, node, Some(log.id.to_string()))?;
        remove_from_log(node, &log, pick(&[OfLog::OldestSegments, OfLog::Indexes, OfLog::Directory]));
    }
    expose(world, node).await;
    Some(())
}

/// Removes the oldest segments, the indexes or the hidden files on all brokers of an idle cluster. Every other record must remain.
pub(crate) async fn act_on_all(world: &World) {
    // Time to sync and checkpoint the logs.
    pause(15_000..=15_000).await;
    let action =
        pick(&[Some(OfLog::OldestSegments), Some(OfLog::OldestSegments), Some(OfLog::Indexes), None]);
    world.nodes.iter().for_each(|node| node.is_held.set(true));
    if action.is_none() || !one_in(3) {
        futures_util::future::join_all(world.nodes.iter().map(stop)).await;
    }
    for node in &world.nodes {
        alarms::expect(node.machine, Cause::Damage(None));
        let Some(action) = action else {
            remove_from_dir(world, node, OfDir::HiddenFiles);
            continue;
        };
        for log in checkpointed_logs(world, node) {
            let ledgers = world.ledgers.borrow();
            // The records of a tiered log may be in remote storage, so they are given up only on request.
            let is_plain = |policy| policy == Policy::KeepAll && !world.plan.is_tiered;
            if let Some(ledger) = ledgers.get(&*log.id.topic).filter(|it| is_plain(it.policy)) {
                alarms::expect(node.machine, Cause::OldestSegmentsRemoved);
                ledger.begin_deletion(log.id.partition, remove_from_log(node, &log, action));
            }
        }
    }
    world.nodes.iter().for_each(|node| node.is_held.set(false));
    if action.is_none() {
        world.ledgers.borrow().values().for_each(|ledger| ledger.expect_unclean_election());
        eventually("leaders", async || convergence::elect_missing_leaders(world).await).await;
        crate::restore::confirm(world).await;
    }
    // Time for a running broker to notice.
    pause(15_000..=15_000).await;
    convergence::logs(world).await;
    convergence::cluster(world).await;
}

/// A log whose checkpoint shows that it has records. The loss of any other cannot be noticed.
struct CheckpointedLog {
    id: TopicPartition,
    path: PathBuf,
    recovery_point: i64,
}

fn checkpointed_logs(world: &World, node: &Node) -> Vec<CheckpointedLog> {
    let of_dir = |dir: &Path| {
        let [starts, points] = [LOG_START_OFFSET_CHECKPOINT, RECOVERY_POINT_CHECKPOINT]
            .map(|name| load_offsets(&node.disk.borrow().fs, &dir.join(name)).unwrap_or_default());
        let logs = points.into_iter().filter(|(id, point)| starts.get(id).is_some_and(|start| start < point));
        logs.map(|(id, point)| CheckpointedLog {
            path: dir.join(id.to_string()),
            id,
            recovery_point: point.0,
        })
        .collect::<Vec<_>>()
    };
    world.plan.log_dirs.iter().map(Path::new).flat_map(of_dir).collect()
}

/// Returns the offset below which the oldest segments were removed, or 0.
fn remove_from_log(node: &Node, log: &CheckpointedLog, action: OfLog) -> i64 {
    let names = node.disk.borrow().fs.read_dir(&log.path).unwrap_or_default();
    let offset = |name: &str| name.get(..20)?.parse::<i64>().ok();
    let bases = names.iter().filter(|name| name.ends_with(".log")).filter_map(|name| offset(name));
    let kept_from = shuffled(bases.filter(|base| *base <= log.recovery_point).collect()).pop().unwrap_or(0);
    info!(?action, kept_from, "an operator removes files of {} on node {}", log.path.display(), node.id);
    match action {
        OfLog::OldestSegments => {
            remove(node, &log.path, |name| offset(name).is_some_and(|it| it < kept_from));
        }
        OfLog::Indexes => remove(node, &log.path, |name| name.ends_with("index")),
        OfLog::Directory => remove(node, log.path.parent().unwrap(), |name| log.path.ends_with(name)),
    }
    if matches!(action, OfLog::OldestSegments) { kept_from } else { 0 }
}

fn remove_from_dir(world: &World, node: &Node, action: OfDir) {
    info!(?action, "an operator removes files of node {}", node.id);
    alarms::expect(node.machine, Cause::Lost);
    for dir in &world.plan.log_dirs {
        remove(node, Path::new(dir), |name| match action {
            OfDir::MetadataLog => name == "__cluster_metadata-0",
            OfDir::VisibleFiles => !name.starts_with('.'),
            OfDir::HiddenFiles => name.starts_with('.'),
        });
    }
}

/// Durably removes the matching entries of a directory. Another fault may make the disk refuse that.
fn remove(node: &Node, dir: &Path, matches: impl Fn(&str) -> bool) {
    let fs = &node.disk.borrow().fs;
    for name in fs.read_dir(dir).unwrap_or_default().iter().filter(|name| matches(name)) {
        let path = dir.join(name);
        drop(if fs.read_dir(&path).is_ok() { fs.remove_dir_all(&path) } else { fs.remove_file(&path) });
    }
    drop(fs.sync_dir(dir));
}
