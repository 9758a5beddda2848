//! The paths of Kafka's metadata log and its replacement, and the order of the steps that exchange them.
//!
//! ```text
//!            __cluster_metadata-0   ….ottla-stray/__cluster_metadata-0   ….kafka-stray
//! at first   Kafka's                —                                    —
//! write      Kafka's                ours, growing                        —
//! rename     Kafka's                —                                    ours, complete
//! exchange   ours                   —                                    Kafka's
//! ```
//!
//! After a crash before the exchange, the directory is still Kafka's and the next start begins again. A
//! metadata log thus exists at every moment. Without one, Kafka would start a new cluster and treat all
//! partitions as stray.
//!
//! Some file systems, such as NFS, cannot exchange two names atomically. There, Kafka's log is renamed first
//! and then ours; after a crash in between, the next start completes the step.
//!
//! Apache Kafka skips directories with these names: it takes them for metadata log directories, which are not
//! the broker's concern.

use std::io;
use std::path::{Path, PathBuf};

use storage::fs::{Fs, Open};

use crate::raft::{METADATA_LOG_DIR, QUORUM_STATE};

#[derive(Debug)]
pub(super) struct AdoptionPaths {
    log_dir: PathBuf,
    pub(super) current: PathBuf,
    /// Contains the new log while it is being written, in a subdirectory with the log's usual name.
    pub(super) staging: PathBuf,
}

impl AdoptionPaths {
    pub(super) fn new(log_dir: &Path) -> Self {
        let staging = log_dir.join(format!("{METADATA_LOG_DIR}.ottla-stray"));
        Self { log_dir: log_dir.to_owned(), current: log_dir.join(METADATA_LOG_DIR), staging }
    }

    fn made(&self) -> PathBuf {
        self.staging.join(METADATA_LOG_DIR)
    }

    /// Returns the paths at which Kafka's logs are kept, one for each successive adoption.
    fn archive_paths(&self) -> impl Iterator<Item = PathBuf> {
        let name = |number: u32| match number {
            1 => format!("{METADATA_LOG_DIR}.kafka-stray"),
            number => format!("{METADATA_LOG_DIR}.kafka{number}-stray"),
        };
        (1..).map(move |number| self.log_dir.join(name(number)))
    }

    /// Returns the first unused path at which to keep Kafka's log.
    fn kept(&self, fs: &dyn Fs) -> PathBuf {
        self.archive_paths().find(|path| !fs.exists(path)).unwrap_or_default()
    }

    /// Removes a new log that was not completed or not exchanged.
    pub(super) fn clear(&self, fs: &dyn Fs) -> io::Result<()> {
        if !fs.exists(&self.staging) {
            return Ok(());
        }
        let last = self.archive_paths().take_while(|path| fs.exists(path)).last();
        if let Some(ours) = last.filter(|last| !fs.exists(&self.made()) && is_ours(fs, last)) {
            fs.rename(&ours, &self.made())?;
            fs.sync_dir(&self.log_dir)?;
        }
        fs.remove_dir_all(&self.staging)
    }

    /// Replaces Kafka's log with the completed new log. Returns the path at which Kafka's is kept.
    pub(super) fn exchange(&self, fs: &dyn Fs) -> io::Result<PathBuf> {
        fs.sync_dir(&self.made())?;
        fs.sync_dir(&self.staging)?;
        fs.sync_dir(&self.log_dir)?;
        let kept = self.kept(fs);
        fs.rename(&self.made(), &kept)?;
        fs.sync_dir(&self.log_dir)?;
        match fs.exchange(&self.current, &kept) {
            Ok(()) => {
                fs.sync_dir(&self.log_dir)?;
                self.clear(fs)?;
                Ok(kept)
            }
            Err(error)
                if matches!(error.kind(), io::ErrorKind::Unsupported | io::ErrorKind::InvalidInput) =>
            {
                fs.rename(&kept, &self.made())?;
                fs.sync_dir(&self.log_dir)?;
                let kept = self.archive_kafka_log(fs)?;
                self.finish(fs)?;
                Ok(kept)
            }
            Err(error) => Err(error),
        }
    }

    pub(super) fn archive_kafka_log(&self, fs: &dyn Fs) -> io::Result<PathBuf> {
        let kept = self.kept(fs);
        fs.rename(&self.current, &kept)?;
        fs.sync_dir(&self.log_dir)?;
        Ok(kept)
    }

    /// Completes an exchange that was interrupted between the two renames.
    pub(super) fn finish(&self, fs: &dyn Fs) -> io::Result<()> {
        if fs.exists(&self.current) || !fs.exists(&self.made()) {
            return Ok(());
        }
        fs.rename(&self.made(), &self.current)?;
        fs.sync_dir(&self.log_dir)?;
        self.clear(fs)
    }
}

/// Returns whether the directory holds an Ottla log. Kafka's `quorum-state` is JSON; ours is not.
fn is_ours(fs: &dyn Fs, log: &Path) -> bool {
    let mut first = [0];
    let read = fs.open(&log.join(QUORUM_STATE), Open::Read).and_then(|file| file.read_at(&mut first, 0));
    read.is_ok_and(|read| read == 1 && first != *b"{")
}
