//! Remote storage in a local directory, and topics whose segments are uploaded quickly.

use std::fs;
use std::path::{Path, PathBuf};

use protocol::messages::create_topics::CreatableTopic;
use rustix::fs::{CWD, RenameFlags, renameat_with};
use tempfile::TempDir;
use testkit::requests::{self, with_configs};

/// Settings that make a broker run its remote storage and local retention tasks constantly.
pub const FAST_TIERING: &[&str] = &[
    "remote.log.storage.system.enable=true",
    "remote.log.manager.task.interval.ms=50",
    "rlmm.config.remote.log.metadata.topic.num.partitions=1",
    "log.retention.check.interval.ms=50",
    "log.initial.task.delay.ms=50",
    "log.segment.delete.delay.ms=0",
];

/// A directory used as remote storage. Deleted on drop.
#[derive(Debug)]
pub struct RemoteStore {
    /// Contains the store, so that an [`Outage`] leaves nothing behind.
    _parent: TempDir,
    path: PathBuf,
    setting: String,
}

impl RemoteStore {
    /// # Panics
    /// When the directory cannot be created.
    #[must_use]
    #[expect(clippy::new_without_default, reason = "it creates a directory")]
    pub fn new() -> Self {
        let parent =
            tempfile::Builder::new().prefix("ottla-store-").tempdir().expect("a temporary directory");
        let path = parent.path().join("store");
        fs::create_dir(&path).expect("a directory");
        Self { setting: format!("ottla.remote.storage=file://{}", path.display()), path, _parent: parent }
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the `ottla.remote.storage` setting.
    #[must_use]
    pub fn setting(&self) -> &str {
        &self.setting
    }

    /// Returns [`FAST_TIERING`], [`Self::setting`] and `more`.
    #[must_use]
    pub fn settings<'a>(&'a self, more: &[&'a str]) -> Vec<&'a str> {
        [FAST_TIERING, &[&self.setting], more].concat()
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
pub struct Outage {
    dir: PathBuf,
    aside: PathBuf,
}

impl Outage {
    /// # Panics
    /// When there is no such directory.
    #[must_use]
    pub fn begin(dir: &Path) -> Self {
        let outage = Self { dir: dir.to_owned(), aside: dir.with_extension("aside") };
        fs::write(&outage.aside, "in the way").expect("a file");
        outage.exchange();
        outage
    }

    /// # Panics
    /// When the directory has been moved in the meantime.
    pub fn end(self) {
        self.exchange();
        fs::remove_file(&self.aside).expect("the file that was in the way");
    }

    fn exchange(&self) {
        let exchanged = renameat_with(CWD, &self.dir, CWD, &self.aside, RenameFlags::EXCHANGE);
        exchanged.expect("swap the directory and the file");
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
    tiered(requests::topic(name, 1, replicas), segment_bytes)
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
