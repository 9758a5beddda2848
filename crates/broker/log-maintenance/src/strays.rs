//! Reports the disk space of stray logs, and deletes them at an operator's request.
//!
//! A stray may be deleted only if the metadata records the deletion of its topic, or the cluster has its records.
//! For the latter, the broker checks that its partition exists and is fully in sync.
//! `ottla broker strays` then checks that the leader's log contains the stray's last batch, and sends the entry back. The broker deletes
//! the log if that entry is still current, so no election can have come in between.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use findings::{Finding, checks};
use model::clamp;
use node::Node;
use parking_lot::Mutex;
use protocol::stray_logs::{LOGS_MAX, StrayLog, StrayLogs};
use storage::log_manager::{LogDir, StrayContents};

/// The stray logs of a broker. Scanning, listing and deleting block on disk I/O.
#[derive(Debug)]
pub(crate) struct Strays {
    node: Arc<Node>,
    /// The size of each in bytes. A stray does not change, so it is measured once.
    sizes: Mutex<BTreeMap<PathBuf, u64>>,
}

impl Strays {
    pub(crate) fn new(node: &Arc<Node>) -> Self {
        Self { node: Arc::clone(node), sizes: Mutex::default() }
    }

    /// Notices the strays that have appeared in a directory, or were removed by hand.
    pub(crate) fn scan(&self, dir: &LogDir) {
        let logs = &self.node.log_manager;
        if dir.is_offline() || dir.device().is_stalled() {
            return;
        }
        let Ok(paths) = logs.strays_in(dir) else { return };
        let measure = |path: PathBuf| {
            let known = self.sizes.lock().get(&path).copied();
            known.or_else(|| logs.stray_bytes(&path).ok()).map(|bytes| (path, bytes))
        };
        let found: Vec<_> = paths.into_iter().filter_map(measure).collect();
        let mut sizes = self.sizes.lock();
        sizes.retain(|path, _| path.parent() != Some(dir.path()));
        sizes.extend(found);
    }

    pub(crate) fn scan_all(&self) {
        self.node.log_manager.dirs().iter().for_each(|dir| self.scan(dir));
    }

    pub(crate) fn bytes_in(&self, dir: &LogDir) -> u64 {
        self.sizes
            .lock()
            .iter()
            .filter(|(path, _)| path.parent() == Some(dir.path()))
            .map(|(_, bytes)| bytes)
            .sum()
    }

    pub(crate) fn finding(&self) -> Option<Finding> {
        let (id, sizes) = (self.node.node_id, self.sizes.lock());
        let mebibytes = sizes.values().sum::<u64>().div_ceil(1 << 20);
        let message =
            format!("Broker {id} keeps {mebibytes} MiB in logs that it does not serve ({})", sizes.len());
        (!sizes.is_empty())
            .then(|| checks::STRAY_LOGS.finding(format!("broker {id}"), message).with("ID", id))
    }

    /// Returns the page that follows the path `after`, which is empty for the first.
    pub(crate) fn list(&self, after: &str) -> StrayLogs {
        if after.is_empty() {
            self.scan_all();
        }
        let rest = (Bound::Excluded(Path::new(after)), Bound::Unbounded);
        let page: Vec<_> = self
            .sizes
            .lock()
            .range::<Path, _>(rest)
            .take(LOGS_MAX)
            .map(|(path, bytes)| (path.clone(), *bytes))
            .collect();
        StrayLogs {
            logs: page.iter().map(|(path, bytes)| self.describe(path, *bytes)).collect(),
            ..StrayLogs::default()
        }
    }

    /// Deletes a listed stray, or returns the reason for keeping it.
    pub(crate) fn delete(&self, listed: &StrayLog) -> Result<(), String> {
        let known = self
            .sizes
            .lock()
            .get_key_value(Path::new(&*listed.path))
            .map(|(path, bytes)| (path.clone(), *bytes));
        let (path, bytes) = known.ok_or("the broker has no such stray log")?;
        let current = self.describe(&path, bytes);
        if !current.obstacle.is_empty() {
            return Err(current.obstacle.to_string());
        }
        if current != *listed {
            return Err("its partition has changed since it was compared; run the command again".to_owned());
        }
        self.node.log_manager.delete_stray(&path).map_err(|error| format!("failed to delete it: {error}"))?;
        self.sizes.lock().remove(&path);
        tracing::info!(path = %path.display(), bytes, "deleted a stray log at an operator's request");
        Ok(())
    }

    fn describe(&self, path: &Path, bytes: u64) -> StrayLog {
        let log = self
            .compare_with_metadata(path)
            .unwrap_or_else(|obstacle| StrayLog { obstacle: obstacle.into(), ..StrayLog::default() });
        StrayLog { path: path.to_string_lossy().into_owned().into(), bytes: clamp::size_i64(bytes), ..log }
    }

    fn compare_with_metadata(&self, path: &Path) -> Result<StrayLog, String> {
        let contents = self.node.log_manager.examine_stray(path);
        let StrayContents { partition: id, topic_id, end } =
            contents.map_err(|error| format!("failed to read it: {error}"))?;
        let image = self.node.image();
        if image.purged_topics().contains(&id.topic, topic_id) {
            // Without an end offset, the command compares nothing.
            return Ok(StrayLog {
                topic: (&*id.topic).into(),
                partition: id.partition,
                end_offset: 0,
                ..StrayLog::default()
            });
        }
        let topic = image.topic_by_id(topic_id).filter(|topic| topic.name == id.topic);
        let partition = topic.and_then(|topic| topic.partition(id.partition));
        let partition =
            partition.ok_or("its topic was deleted, or the cluster's metadata is older than this log")?;
        let leader = partition.leader.filter(|_| partition.isr.len() == partition.replicas.len());
        Ok(StrayLog {
            topic: (&*id.topic).into(),
            partition: id.partition,
            leader_id: leader.ok_or("its partition is offline or not fully in sync")?.0,
            leader_epoch: partition.leader_epoch.0,
            last_epoch: end.map_or(-1, |(epoch, _)| epoch.0),
            end_offset: end.map_or(0, |(_, offset)| offset.0),
            ..StrayLog::default()
        })
    }
}
