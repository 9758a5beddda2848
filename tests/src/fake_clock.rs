//! Wall clocks that a test can step, one per node, by libfaketime. The monotonic clock is not affected.
//!
//! libfaketime leaves two small files in `/dev/shm` for each node that is killed instead of stopped. They do not disturb later runs.

use std::path::PathBuf;

use tempfile::TempDir;

/// The wall clocks of nodes that are numbered from 1. Keep it alive as long as the nodes run.
#[derive(Debug)]
pub struct FakeClocks {
    dir: TempDir,
}

impl FakeClocks {
    /// Creates clocks for nodes `1..=nodes` that show the true time.
    #[must_use]
    pub fn new(nodes: i32) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-clocks-").tempdir().expect("a temporary directory");
        let clocks = Self { dir };
        (1..=nodes).for_each(|id| clocks.set_offset(id, 0));
        clocks
    }

    /// Returns the environment variables for a node. `{id}` in a value stands for its id, which `Cluster` fills in.
    ///
    /// # Panics
    /// If libfaketime is not installed.
    #[must_use]
    pub fn environment(&self) -> Vec<(String, String)> {
        let variables = [
            ("LD_PRELOAD", library().display().to_string()),
            ("FAKETIME_TIMESTAMP_FILE", self.dir.path().join("{id}").display().to_string()),
            // Reads the file on every call, so that a step takes effect at once.
            ("FAKETIME_NO_CACHE", "1".to_owned()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
            // File times stay as the kernel wrote them.
            ("NO_FAKE_STAT", "1".to_owned()),
        ];
        variables.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }

    /// Steps the clock of node `id` to `seconds` ahead of the true time, or behind it if negative. The offset survives a restart.
    pub fn set_offset(&self, id: i32, seconds: i64) {
        // Renamed into place, so that the node never reads a partial file.
        let next = self.dir.path().join(format!("{id}.next"));
        std::fs::write(&next, format!("{seconds:+}\n")).expect("write the clock file");
        std::fs::rename(next, self.dir.path().join(id.to_string())).expect("replace the clock file");
    }
}

fn library() -> PathBuf {
    let multiarch = format!("/usr/lib/{}-linux-gnu", std::env::consts::ARCH);
    let dirs = [&multiarch, "/usr/lib64", "/usr/lib"];
    let mut paths = dirs.into_iter().map(|dir| PathBuf::from(dir).join("faketime/libfaketimeMT.so.1"));
    paths.find(|path| path.exists()).expect("libfaketime is not installed; run tests/install.sh")
}
