//! Recovers logs on a copy of a node's disk, without disturbing the node.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, Millis, Offset, TopicPartition, Uuid};
use storage::log_manager::{LogManagerOptions, Random};
use storage::partition_metadata::{PARTITION_METADATA, load_topic_id};
use storage::{LogConfig, LogManager};
use tracing::subscriber::{NoSubscriber, with_default};

use crate::disk::Disk;
use crate::nodes::Node;
use crate::plan::JOURNAL_DIR;

/// Returns the offsets at which these logs would end on the disk that `derive` makes of the node's.
pub(crate) fn recover<'a>(
    node: &Node,
    dirs: impl Iterator<Item = &'a Path>,
    derive: fn(&Disk) -> Disk,
) -> BTreeMap<&'a Path, Result<Offset, String>> {
    let disk = node.disk.borrow();
    let logs: Vec<_> = dirs.filter_map(|dir| Some((dir, identify(&disk, dir)?))).collect();
    if logs.is_empty() {
        return BTreeMap::new();
    }
    let copy = derive(&disk);
    copy.set_sync_time(Duration::ZERO);
    copy.fs.set_flushes_manually(true);
    let options = LogManagerOptions {
        log_dirs: log_dirs(node),
        metadata_log_dir: None,
        node_id: BrokerId(node.id),
        cluster_id: None,
        random: &mut Seeded,
    };
    let journal_dir = node.settings.borrow().get(JOURNAL_DIR).map(PathBuf::from);
    with_default(NoSubscriber::new(), || {
        let manager =
            LogManager::open_and_take_over(Arc::new(copy), options, journal_dir.as_deref(), &mut |_| Ok(()));
        let end_of = |(partition, topic_id)| {
            let manager = manager.as_ref().map_err(ToString::to_string)?;
            let log =
                manager.get_or_create(&partition, topic_id, LogConfig::default(), Millis(client::now_ms()));
            Ok(log.map_err(|error| error.to_string())?.lock().unwrap().log_end_offset())
        };
        logs.into_iter().map(|(dir, id)| (dir, end_of(id))).collect()
    })
}

/// Returns `None` for the metadata log.
fn identify(disk: &Disk, dir: &Path) -> Option<(TopicPartition, Uuid)> {
    let (topic, index) = dir.file_name()?.to_str()?.rsplit_once('-')?;
    if topic == "__cluster_metadata" {
        return None;
    }
    let partition = TopicPartition { topic: topic.into(), partition: index.parse().ok()? };
    Some((partition, load_topic_id(&disk.fs, &dir.join(PARTITION_METADATA)).ok()??))
}

pub(crate) fn log_dirs(node: &Node) -> Vec<PathBuf> {
    node.settings.borrow()["log.dirs"].split(',').map(PathBuf::from).collect()
}

#[derive(Debug)]
struct Seeded;

impl Random for Seeded {
    fn next_u128(&mut self) -> u128 {
        rand::random()
    }
}
