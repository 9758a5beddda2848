//! Remote storage in a local directory, and topics whose segments are uploaded quickly.

use std::fs;
use std::path::{Path, PathBuf};

use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use tempfile::TempDir;

use crate::cluster;

/// Settings that make a broker run its remote storage and local retention tasks constantly.
pub const BUSY: &[&str] = &[
    "remote.log.storage.system.enable=true",
    "remote.log.manager.task.interval.ms=50",
    "rlmm.config.remote.log.metadata.topic.num.partitions=1",
    "log.retention.check.interval.ms=50",
    "log.initial.task.delay.ms=50",
    "log.segment.delete.delay.ms=0",
];

/// A directory used as remote storage. Deleted on drop.
#[derive(Debug)]
pub struct Folder {
    dir: TempDir,
}

impl Folder {
    /// # Panics
    /// When the directory cannot be created.
    #[must_use]
    #[expect(clippy::new_without_default, reason = "it makes a folder")]
    pub fn new() -> Self {
        Self {
            dir: tempfile::Builder::new().prefix("ottla-store-").tempdir().expect("a temporary directory"),
        }
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the `ottla.remote.storage` setting.
    #[must_use]
    pub fn setting(&self) -> String {
        format!("ottla.remote.storage=file://{}", self.dir.path().display())
    }

    /// All files of the topics whose names begin with `topic`.
    #[must_use]
    pub fn files_of(&self, topic: &str) -> Vec<PathBuf> {
        let is_of_topic = |path: &PathBuf| {
            let below = path.strip_prefix(self.path()).unwrap_or(path);
            below.to_string_lossy().starts_with(topic)
        };
        files_below(self.path()).into_iter().filter(is_of_topic).collect()
    }
}

/// Makes a directory unavailable by atomically swapping a file into its place, so that an upload in progress
/// cannot recreate it.
#[derive(Debug)]
pub struct Away {
    folder: PathBuf,
    aside: PathBuf,
}

impl Away {
    /// # Panics
    /// When there is no such folder.
    #[must_use]
    pub fn take(folder: &Path) -> Self {
        let away = Self { folder: folder.to_owned(), aside: folder.with_extension("aside") };
        fs::write(&away.aside, "in the way").expect("a file");
        away.exchange();
        away
    }

    /// # Panics
    /// When the directory has been moved in the meantime.
    pub fn bring_back(self) {
        self.exchange();
        fs::remove_file(&self.aside).expect("the file that was in the way");
    }

    fn exchange(&self) {
        let exchanged = renameat_with(CWD, &self.folder, CWD, &self.aside, RenameFlags::EXCHANGE);
        exchanged.expect("one in the place of the other");
    }
}

/// Lists the files under a directory recursively. Files that are removed concurrently may be missing.
#[must_use]
pub fn files_below(dir: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(dir) else { return Vec::new() };
    let paths = entries.map_while(Result::ok).map(|entry| entry.path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

/// Like [`tiered`], for a new topic with one partition.
#[must_use]
pub fn topic(name: &str, replicas: i16, segment_bytes: u32) -> CreatableTopic {
    tiered(cluster::topic(name, 1, replicas), segment_bytes)
}

/// Configures a topic to delete local segments as soon as they are uploaded, and to retain old timestamps.
#[must_use]
pub fn tiered(topic: CreatableTopic, segment_bytes: u32) -> CreatableTopic {
    let segment_bytes = segment_bytes.to_string();
    let configs = [
        ("remote.storage.enable", "true"),
        ("internal.segment.bytes", &*segment_bytes),
        ("local.retention.bytes", "1"),
        ("retention.ms", "-1"),
    ];
    with_configs(topic, &configs)
}

/// Adds these settings to a topic, replacing existing values.
#[must_use]
pub fn with_configs(mut topic: CreatableTopic, configs: &[(&str, &str)]) -> CreatableTopic {
    topic.configs.retain(|it| !configs.iter().any(|(name, _)| it.name == *name));
    topic.configs.extend(configs.iter().map(|(name, value)| CreatableTopicConfig {
        name: (*name).into(),
        value: Some((*value).into()),
        ..CreatableTopicConfig::default()
    }));
    topic
}
