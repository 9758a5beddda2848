//! A combined broker and controller that runs in the test's process.

use std::fs::File;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::mpsc;
use std::thread::JoinHandle;

use config::Config;
use server::start::{Embedding, StartError, run_embedded};
use storage::log_manager::LOCK_FILE;
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

use crate::client::{Client, eventually};

type Setting = (&'static str, &'static str);

/// Settings that avoid fixed ports and needless waiting. A test's own settings override them.
const SETTINGS: [Setting; 13] = [
    ("node.id", "1"),
    ("listeners", "PLAINTEXT://127.0.0.1:0"),
    ("ottla.metrics.listener", ""),
    ("ottla.console.listener", "none"),
    ("ottla.registry.listener", "none"),
    ("ottla.rest.listener", "none"),
    // The tests' records have a fixed timestamp.
    ("log.retention.ms", "-1"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.consumer.assignment.interval.ms", "0"),
    ("group.share.assignment.interval.ms", "0"),
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("share.coordinator.state.topic.num.partitions", "1"),
];

/// A node with a temporary directory and a free loopback port. Stops gracefully when dropped.
pub(crate) struct Node {
    // Declared first, so that the node stops before its directory is removed.
    running: Running,
    dir: TempDir,
    settings: Vec<Setting>,
}

struct Running {
    address: SocketAddr,
    stop: CancellationToken,
    thread: Option<JoinHandle<Result<(), StartError>>>,
}

impl Node {
    pub(crate) fn start() -> Self {
        Self::start_with(&[])
    }

    pub(crate) fn start_with(settings: &[Setting]) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-test-").tempdir().expect("a temporary directory");
        let settings = [&SETTINGS[..], settings].concat();
        Self { running: Running::start(dir.path(), &settings), dir, settings }
    }

    /// Stops gracefully, and starts again on the same directory and a new port.
    pub(crate) fn restart(self) -> Self {
        let Self { running, dir, settings } = self;
        drop(running);
        // The cleaner and flush threads end by themselves after the stop, and keep the directory locked until then.
        let lock = dir.path().join(LOCK_FILE);
        eventually(|| File::open(&lock).expect("the lock file").try_lock().is_ok(), &true);
        Self { running: Running::start(dir.path(), &settings), dir, settings }
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.running.address
    }

    pub(crate) fn log_dir(&self) -> &Path {
        self.dir.path()
    }

    /// Opens a new connection.
    pub(crate) fn client(&self) -> Client {
        Client::connect(self.address())
    }
}

impl Running {
    fn start(dir: &Path, settings: &[Setting]) -> Self {
        let mut pairs = vec![("log.dirs", dir.to_str().expect("a UTF-8 path"))];
        pairs.extend_from_slice(settings);
        let config = Config::from_pairs(&pairs).expect("valid settings");
        let (ready, addresses) = mpsc::channel();
        let stop = CancellationToken::new();
        let embedding = Embedding { ready, stop: stop.clone(), fs: None };
        let thread = std::thread::spawn(move || run_embedded(config, &embedding));
        let Ok(addresses) = addresses.recv() else { panic!("the node failed to start: {:?}", thread.join()) };
        Self { address: addresses[0].parse().expect("an address"), stop, thread: Some(thread) }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.stop.cancel();
        let stopped = self.thread.take().map(JoinHandle::join);
        if !std::thread::panicking() {
            assert!(matches!(stopped, Some(Ok(Ok(())))), "the node failed: {stopped:?}");
        }
    }
}
