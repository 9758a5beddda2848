//! Damage to a node's files. It counts as the loss of the one disk that the cluster must survive.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use client::admin::partitions;
use client::{ClientError, Cluster, Topics};
use model::batch::BATCH_HEADER_LEN;
use model::{Batches, BrokerId, Offset};
use storage::checkpoint::{RECOVERY_POINT_CHECKPOINT, REPLICATION_OFFSET_CHECKPOINT, load_offsets};
use storage::fs::{Fs as _, Open};
use tokio::time::timeout;
use tracing::info;

use crate::alarms::{self, Cause};
use crate::disk::{Disk, read_file};
use crate::focus::Focus;
use crate::nodes::Node;
use crate::plan::Quorum;
use crate::random::{one_in, pause, pick, shuffled};
use crate::world::World;

/// The position of a batch's length.
const LENGTH_AT: usize = 8;
const LEAD_WAIT_MAX: Duration = Duration::from_secs(25);

#[derive(Clone, Copy, Debug)]
enum Harm {
    FlippedBit,
    Cut,
    Emptied,
    Removed,
    /// With its indexes and producer snapshot.
    SegmentRemoved,
}

pub(super) async fn inflict(world: &World, node: &Node) {
    let mut damaged = if one_in(3) { damage_transaction_index(world, node) } else { None };
    if damaged.is_none() {
        damaged = if one_in(4) { damage_batch(world, node) } else { damage_any_file(world, node).await };
    }
    if damaged.is_some() {
        expose(world, node).await;
    }
}

/// Lets a damaged broker lead, in the runs that are about damage.
pub(super) async fn expose(world: &World, node: &Node) {
    if world.plan.focus == Focus::Damage {
        drop(timeout(LEAD_WAIT_MAX, make_leader(world, node)).await);
    }
}

/// Lets a broker lead all its partitions, so that the other replicas follow whatever it has.
async fn make_leader(world: &World, node: &Node) {
    let client = world.client();
    let leads_all = async |cluster: &Cluster| {
        let (mut moves, mut partitions) = (Vec::new(), Vec::new());
        for topic in &cluster.metadata(Topics::All).await?.topics {
            for partition in topic
                .partitions
                .iter()
                .filter(|it| it.replicas.len() == 3 && it.leader != Some(BrokerId(node.id)))
            {
                let mut replicas: Vec<i32> = partition.replicas.iter().map(|id| id.0).collect();
                replicas.sort_by_key(|id| *id != node.id);
                if replicas[0] == node.id {
                    moves.push((topic.name.to_string(), partition.index, Some(replicas)));
                    partitions.push((topic.name.to_string(), partition.index));
                }
            }
        }
        if moves.is_empty() {
            return Ok(());
        }
        partitions::reassign(cluster, &moves).await?;
        partitions::elect(cluster, Some(&partitions), false).await?;
        Err(ClientError::Invalid(format!("it does not lead {partitions:?} yet")))
    };
    client.retry(leads_all).await;
}

/// Returns the end of a path after its last digit, such as `.index`, or else its whole name.
pub(super) fn kind_of(path: &Path) -> String {
    let name = format!("/{}", path.file_name().unwrap_or_default().display());
    name.rsplit(|it: char| it.is_ascii_digit()).next().unwrap_or_default().to_owned()
}

pub(super) fn claim(world: &World, node: &Node, log: Option<String>) -> Option<()> {
    world.claim_disk_loss().then(|| {
        alarms::expect(node.machine, Cause::Damage(log));
        world.has_damaged_file.set(true);
    })
}

/// Flips a bit of a committed batch.
fn damage_batch(world: &World, node: &Node) -> Option<()> {
    let (disk, dir) = (node.disk.borrow(), Path::new(pick(&world.plan.log_dirs)));
    let [committed, flushed] = [REPLICATION_OFFSET_CHECKPOINT, RECOVERY_POINT_CHECKPOINT]
        .map(|name| load_offsets(&disk.fs, &dir.join(name)).unwrap_or_default());
    // An undeleted topic's files are out of the scrubber's reach for a while.
    let logs = committed.iter().filter(|_| !world.undeletes_topics.get());
    let (id, committed) = shuffled(logs.collect()).pop()?;
    let log_dir = dir.join(id.to_string());
    let name = shuffled(disk.fs.read_dir(&log_dir).ok()?).into_iter().find(|name| name.ends_with(".log"))?;
    let path = log_dir.join(name);
    let (start, len) = any_batch(&disk, &path, *committed.min(flushed.get(id)?))?;
    claim(world, node, Some(id.to_string()))?;
    alarms::note_flip(node.machine, id.to_string());
    // Compaction can leave a batch without records.
    let hits_length = one_in(3) || len == BATCH_HEADER_LEN;
    let at = start + if hits_length { LENGTH_AT } else { rand::random_range(BATCH_HEADER_LEN..len) };
    info!(at, "a bit flips in {}", path.display());
    disk.fs.flip_bits(&path, at, 1 << rand::random_range(0..7)).ok()
}

/// Flips a bit of a transaction index while the node runs.
fn damage_transaction_index(world: &World, node: &Node) -> Option<()> {
    let disk = node.disk.borrow();
    let len = |path: &Path| disk.fs.file_len(path).unwrap_or(0);
    let path = shuffled(disk.paths()).into_iter().find(|it| kind_of(it) == ".txnindex" && len(it) > 0)?;
    claim(world, node, log_of(&path))?;
    let at = rand::random_range(0..len(&path));
    info!(at, "a bit flips in {}", path.display());
    disk.fs.flip_bits(&path, at as usize, 1 << rand::random_range(0..8)).ok()
}

/// Returns the position and the length of a segment's batch that ends by the offset `end`.
fn any_batch(disk: &Disk, path: &Path, end: Offset) -> Option<(usize, usize)> {
    let bytes = read_file(&disk.fs, path)?;
    let batches =
        Batches::new(&bytes).map_while(Result::ok).take_while(|(header, _)| header.next_offset() <= end);
    let places = batches.map(|(_, batch)| (batch.as_ptr().addr() - bytes.as_ptr().addr(), batch.len()));
    shuffled(places.collect()).pop()
}

/// Stops a node gracefully, kills it, or cuts its power.
pub(super) async fn stop(node: &Node) {
    if one_in(3) {
        node.request_stop();
        drop(
            timeout(Duration::from_secs(10), async {
                while node.process().is_some() {
                    pause(50..=50).await;
                    node.reap();
                }
            })
            .await,
        );
    }
    pick(&[Node::kill, Node::cut_power])(node);
}

/// Harms a file while the node is down. Each kind of file of each topic is equally likely.
async fn damage_any_file(world: &World, node: &Node) -> Option<()> {
    // Its metadata has no other copy.
    if world.plan.controllers == [node.id] || world.plan.quorum == Quorum::Changing {
        return None;
    }
    stop(node).await;
    let disk = node.disk.borrow();
    let is_file =
        |path: &PathBuf| disk.fs.read_dir(path).is_err() && disk.fs.file_len(path).is_ok_and(|len| len > 0);
    let files = shuffled(disk.paths()).into_iter().filter(is_file);
    // Its loss looks like a disk that is not mounted, for which the node waits.
    let files = files.filter(|path| !path.starts_with("/disk/journal"));
    let removes_segment = one_in(3);
    let files = files.filter(|path| !removes_segment || kind_of(path) == ".log");
    let topic_of = |path: &Path| Some(log_of(path)?.rsplit_once('-')?.0.to_owned());
    let by_kind: BTreeMap<_, _> = files.map(|path| ((topic_of(&path), kind_of(&path)), path)).collect();
    let path = shuffled(by_kind.into_values().collect()).pop()?;
    claim(world, node, log_of(&path).filter(|log| !log.starts_with("__cluster_metadata")))?;
    let harm = pick(&[Harm::FlippedBit, Harm::FlippedBit, Harm::Cut, Harm::Emptied, Harm::Removed]);
    let harm = if removes_segment { Harm::SegmentRemoved } else { harm };
    // A node refuses to start while it cannot tell whose a directory is, until an operator has repaired the file.
    let harm = if path.ends_with("meta.properties") { Harm::Removed } else { harm };
    let at = rand::random_range(0..disk.fs.file_len(&path).unwrap());
    info!(?harm, at, "{} is damaged", path.display());
    let cut = |len| disk.fs.open(&path, Open::Write)?.set_len(len);
    match harm {
        Harm::FlippedBit => disk.fs.flip_bits(&path, at as usize, 1 << rand::random_range(0..8)),
        Harm::Cut => cut(at),
        Harm::Emptied => cut(0),
        Harm::Removed => disk.fs.remove_file(&path),
        Harm::SegmentRemoved => {
            let is_of_segment = |other: &&PathBuf| other.with_extension("log") == path;
            disk.paths().iter().filter(is_of_segment).try_for_each(|file| disk.fs.remove_file(file))
        }
    }
    .ok()
}

/// Returns the name of the log that a file below `/disk/DIR` belongs to.
fn log_of(path: &Path) -> Option<String> {
    let name = path.parent()?.iter().nth(3)?.to_str()?;
    // The directory of a deleted topic can be undeleted.
    let restored = name.rsplit_once('.').filter(|(_, suffix)| suffix.ends_with("-delete"));
    Some(restored.map_or(name, |(log, _)| log).to_owned())
}
