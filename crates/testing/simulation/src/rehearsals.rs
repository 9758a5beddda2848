//! Rehearses power cuts: recovers a copy of a running node's disk, and compares its logs with what the node has written.
//!
//! That is far cheaper than a real cut, after which the other replicas would also hide what one of them has lost.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::join_all;
use model::Offset;
use tokio::time::sleep;
use virtual_os::elapsed;

use crate::disk::Disk;
use crate::history::field;
use crate::nodes::Node;
use crate::random::{pause, pick};
use crate::recovery::{log_dirs, recover};
use crate::{alarms, availability, history};

/// Time in which a healthy node syncs a batch.
const SYNC_TIME: Duration = Duration::from_millis(250);
/// The same while it copies a compacted log. Batches after an offset gap are durable, and reported so, only after a checkpoint, which
/// queues behind those of the cleaner and of other logs. The slowest healthy disk took up to 512 ms.
const GAP_SYNC_TIME: Duration = Duration::from_secs(1);
/// Time in which a healthy node completes a change to a log.
const CHANGE_TIME: Duration = Duration::from_millis(400);
/// Topics that are written with `acks=1`, which promises no fsync.
const WITH_ACKS_1: [&str; 2] = [alarms::LOSSY_TOPIC, availability::UNAWAITED_TOPIC];
const TRUNCATED: &str = "truncated a log that diverged";
/// The one case in which a crash may undo a truncation.
const UNRECORDED: &str = "the flush journal cannot record a truncation";

/// Rehearses a cut after each truncation, and with `is_frequent` also every few seconds. Never returns.
pub(crate) async fn run(nodes: &[Node], is_frequent: bool) {
    let repeat = async |node| loop {
        check_appends(node).await;
        pause(0..=pick(&[0, 0, 3_000])).await;
    };
    let after_truncations = async {
        loop {
            let (machine, line) = history::after_message(TRUNCATED).await.unwrap();
            nodes
                .iter()
                .filter(|node| node.machine == machine)
                .for_each(|node| check_truncation(node, &line));
        }
    };
    tokio::join!(join_all(nodes.iter().filter(|_| is_frequent).map(repeat)), after_truncations);
}

/// Checks that a power cut would keep the batches that were appended at least [`SYNC_TIME`] or [`GAP_SYNC_TIME`] ago.
async fn check_appends(node: &Node) {
    let began = elapsed();
    let mut earlier = node.disk.borrow().appends();
    earlier.retain(|dir, _| !WITH_ACKS_1.iter().any(|topic| dir.to_string_lossy().contains(topic)));
    let has_new_gap = earlier.values().filter_map(|it| it.last_gap).any(|at| began < at + GAP_SYNC_TIME);
    sleep(if has_new_gap { GAP_SYNC_TIME } else { SYNC_TIME }).await;
    let recovered = rehearse(node, earlier.keys());
    // A log that is being cut or replaced may already lack its records after a crash.
    sleep(CHANGE_TIME).await;
    let later = node.disk.borrow().appends();
    for (dir, end) in recovered {
        let (written, name) = (&earlier[dir], format!("{} on node {}", dir.display(), node.id));
        if later.get(dir).is_some_and(|it| it.since == written.since) && !is_excused(node, dir, began) {
            let end = end.unwrap_or_else(|error| panic!("a power cut would have damaged {name}: {error}"));
            assert!(end >= written.end, "a power cut would have lost {end}..{} of {name}", written.end);
        }
    }
}

/// Checks that a power cut would not undo the truncation that the log line reports.
fn check_truncation(node: &Node, line: &str) {
    let (partition, to) = (field(line, "partition"), Offset(field(line, "to").parse().unwrap()));
    let is_about_it =
        |line: &String| line.contains(&node.machine.name()) && field(line, "partition") == partition;
    let is_unrecorded =
        history::lines_with(UNRECORDED).iter().any(|line| is_about_it(line) && history::has_recently(line));
    if field(line, "from") == field(line, "to") || is_unrecorded {
        return;
    }
    let mut dirs: Vec<_> = log_dirs(node).iter().map(|dir| dir.join(partition)).collect();
    dirs.retain(|dir| !is_excused(node, dir, elapsed()));
    for (dir, end) in rehearse(node, dirs.iter()) {
        let name = format!("{} on node {}", dir.display(), node.id);
        let end = end.unwrap_or_else(|error| panic!("a power cut would damage {name}: {error}"));
        let has_appended = node.disk.borrow().has_appended_to(dir);
        assert!(end <= to || has_appended, "a power cut would restore the truncated {to}..{end} of {name}");
    }
}

/// Returns the offsets at which these logs would end after a power cut. Omits tiered logs, whose recovery depends on their settings.
fn rehearse<'a>(
    node: &Node,
    dirs: impl Iterator<Item = &'a PathBuf>,
) -> BTreeMap<&'a Path, Result<Offset, String>> {
    let is_tiered = |dir: &Path| dir.file_name().is_some_and(|it| it.to_string_lossy().starts_with("tiered"));
    recover(node, dirs.map(PathBuf::as_path).filter(|dir| !is_tiered(dir)), Disk::after_power_cut)
}

/// Returns whether the disk has failed operations since that time, or the log in `dir` is damaged.
fn is_excused(node: &Node, dir: &Path, since: Duration) -> bool {
    let log = dir.file_name().unwrap_or_default().to_string_lossy();
    alarms::is_excused(node.machine, since, |cause| cause.fails_operations() || cause.damages(&log))
}
