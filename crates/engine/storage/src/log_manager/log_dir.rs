//! One log directory: its lock, identity, checkpoints and health.

mod case_guard;
mod checkpoints;
mod hidden_files;
mod last_writer;
mod lock;
mod meta_copy;
mod modes;
mod opening;
mod provenance;
mod room;
mod state_files;
mod suspects;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use model::{Offset, TopicPartition, Uuid};
use parking_lot::Mutex;

use super::{LogManagerError, parse_dir_name};
use crate::boot_marker::{self, BOOT_ID};
use crate::checkpoint::{TextFileError, load_text, store_text};
use crate::error::StorageError;
use crate::flush::Flusher;
use crate::fs::{Device, File, Fs, WatchedFs};
use crate::journal::{self, JournaledTail, LastUse, Location, RecoveredTails};
use crate::recovery::Origin;
use case_guard::CaseGuard;
use checkpoints::Checkpoints;
pub(super) use checkpoints::{CheckpointedLog, LogOffsets};
pub use hidden_files::QUORUM_MEMBER;
pub(crate) use last_writer::IDENTITY;
pub use last_writer::RESTORED;
use lock::Locked;
pub use lock::is_of_kafka;
pub(super) use opening::{Opened, open_all};
use provenance::Provenance;
use room::Room;
pub use suspects::FoundDamage;
use suspects::Suspects;
pub(crate) use suspects::Suspicion;

/// Locked for as long as a process uses the directory.
pub const LOCK_FILE: &str = ".lock";
/// Marker file that exists between a clean shutdown and the next startup.
pub const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";

/// A log directory of the broker.
#[derive(Debug)]
pub struct LogDir {
    path: PathBuf,
    /// Zero if the directory was offline from the start.
    id: Uuid,
    flusher: Flusher,
    device: Arc<Device>,
    journal_location: Location,
    suspects: Mutex<Suspects>,
    found_damage: Mutex<FoundDamage>,
    /// The tiered logs that need the producer snapshot at their first segment: their topic ids, and that segment's base offset.
    pub(super) lost_beginnings: Mutex<BTreeMap<TopicPartition, (Uuid, Offset)>>,
    /// Serializes calls to `LogManager::note_in_checkpoints`.
    pub(super) noting: Mutex<()>,
    /// The broker epoch in the clean shutdown marker.
    clean: Option<i64>,
    /// The machine has not rebooted since the previous process ran, so all of its writes are present.
    is_same_boot: bool,
    /// The previous process was Apache Kafka, or a release that kept no digests.
    is_foreign: bool,
    names: Vec<String>,
    logs: AtomicUsize,
    case_guard: CaseGuard,
    is_cordoned: AtomicBool,
    /// Locked only briefly, to read or update the in-memory values.
    checkpoints: Mutex<Checkpoints>,
    /// Held while `checkpoints` is changed and written, including the syncs. Taken before a log's lock.
    writing: Mutex<()>,
    /// Journal entries from the previous process, for logs that have not been opened since.
    journaled: Mutex<RecoveredTails>,
    room: Room,
    provenance: Provenance,
    /// Holds the lock.
    _lock: Option<Arc<dyn File>>,
}

impl LogDir {
    /// Reads the checkpoints and the journal, removes the clean shutdown marker, and lists the directory.
    fn read(
        watched: &Arc<WatchedFs>,
        dir: Locked,
        id: Uuid,
        journal_dir: Option<&Path>,
    ) -> Result<Self, (PathBuf, io::Error)> {
        let Locked { path, lock, .. } = dir;
        let mut opened = Self::new(watched, path, id);
        opened.flusher.use_file_system_of(&lock);
        opened._lock = Some(lock);
        let journal_dir = journal_dir.map(|dir| dir.join(id.to_string()));
        journal_dir.iter().for_each(|dir| watched.extend(&opened.device, dir.clone()));
        match opened.load(&(Arc::clone(watched) as _), journal_dir) {
            Ok(()) => Ok(opened),
            Err(error) => Err((opened.path.clone(), error)),
        }
    }

    fn load(&mut self, fs: &Arc<dyn Fs>, journal_dir: Option<PathBuf>) -> io::Result<()> {
        let path = &self.path;
        modes::restrict(&**fs, path);
        self.provenance = Provenance::detect(&**fs, path)?;
        self.room = Room::of(fs, path)?;
        // Before the marker is consumed, so that a refusal changes nothing.
        let was_clean = fs.exists(&path.join(CLEAN_SHUTDOWN));
        let loaded = state_files::load(&**fs, path, was_clean)?;
        let last_use = match (self.provenance.is_restored(), was_clean) {
            (true, _) => LastUse::Copied,
            (false, true) => LastUse::Stopped,
            (false, false) => LastUse::Crashed,
        };
        let needs_journal = last_use == LastUse::Crashed;
        self.journal_location =
            Location::load(&**fs, path, journal_dir.unwrap_or_else(|| path.clone()), last_use)?;
        let is_journal_whole =
            !needs_journal || loaded.is_foreign || self.journal_location.is_whole(&**fs, path)?;
        self.is_foreign = loaded.is_foreign;
        self.clean = take_marker(&**fs, path)?;
        self.names = fs.read_dir(path)?;
        loaded
            .damage
            .iter()
            .for_each(|error| self.note_damage(error, "using the other copy of the logs' state"));
        self.checkpoints = Mutex::new(Checkpoints::new(loaded.states, loaded.needs_rewrite));
        if self.clean.is_none() {
            let logs: BTreeSet<TopicPartition> =
                self.names.iter().filter_map(|name| parse_dir_name(name)).collect();
            let (mut journaled, damaged_frames) = journal::load(&**fs, &self.journal_location.previous)?;
            journaled.retain(|partition, _| logs.contains(partition));
            *self.journaled.get_mut() = journaled;
            // Without a reboot the logs have all their records, and a copy of a running node has frames of different times anyway.
            if needs_journal
                && (damaged_frames > 0 || !is_journal_whole)
                && !boot_marker::is_current(&**fs, path)
            {
                self.note_damage(
                    &"the flush journal is damaged, so logs may lack acknowledged records",
                    "treating the directory like a restored backup",
                );
                self.provenance = Provenance::declare_restored(&**fs, path)?;
                let loaded = state_files::load(&**fs, path, false)?;
                self.checkpoints = Mutex::new(Checkpoints::new(loaded.states, true));
            }
        }
        if self.journaled.get_mut().is_empty() {
            self.begin_journal(self.fs())?;
        }
        self.is_same_boot = boot_marker::is_current(&**fs, path);
        self.case_guard = CaseGuard::of(&**fs, path);
        Ok(())
    }

    pub(super) fn is_foreign(&self) -> bool {
        self.is_foreign
    }

    /// Replaces the journal of the previous process, which must hold nothing that the logs lack.
    fn begin_journal(&self, fs: &dyn Fs) -> io::Result<()> {
        if self.journal_location.switch(fs, &self.path)? {
            self.flusher.begin_journal(&self.journal_location.current);
        }
        Ok(())
    }

    /// Removes the journal. Every log must be durable in its own files.
    pub(super) fn remove_journal(&self, fs: &dyn Fs) -> io::Result<()> {
        self.flusher.end_journal();
        self.journal_location.release(fs, &self.path)
    }

    fn new(watched: &Arc<WatchedFs>, path: PathBuf, id: Uuid) -> Self {
        let fs = &(Arc::clone(watched) as Arc<dyn Fs>);
        let device = watched.device_of(&path).unwrap_or_default();
        Self {
            lost_beginnings: Mutex::default(),
            is_foreign: false,
            flusher: Flusher::new(Arc::clone(fs), path.clone(), Arc::clone(&device)),
            device,
            journal_location: Location::within(&path),
            suspects: Mutex::default(),
            found_damage: Mutex::default(),
            noting: Mutex::default(),
            path,
            id,
            clean: None,
            is_same_boot: false,
            names: Vec::new(),
            logs: AtomicUsize::new(0),
            case_guard: CaseGuard::default(),
            is_cordoned: AtomicBool::new(false),
            checkpoints: Mutex::default(),
            writing: Mutex::default(),
            journaled: Mutex::default(),
            room: Room::without_reserve(fs),
            provenance: Provenance::default(),
            _lock: None,
        }
    }

    fn offline(fs: &Arc<WatchedFs>, path: PathBuf, error: &io::Error) -> Self {
        let dir = Self::new(fs, path, Uuid::ZERO);
        dir.take_offline(error);
        dir
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The directory's id, as registered with the controller.
    #[must_use]
    pub fn id(&self) -> Uuid {
        self.id
    }

    #[must_use]
    pub fn flusher(&self) -> &Flusher {
        &self.flusher
    }

    /// Returns whether the directory is offline. It then stays offline until the process restarts.
    #[must_use]
    pub fn is_offline(&self) -> bool {
        self.flusher.is_offline()
    }

    #[must_use]
    pub fn device(&self) -> &Device {
        &self.device
    }

    /// Returns whether the directory is neither offline nor hung.
    #[must_use]
    pub fn is_responsive(&self) -> bool {
        !self.is_offline() && !self.device.is_hung()
    }

    /// Gives the disk an operation, by which [`Self::device`] can judge it.
    pub fn probe(&self) {
        self.flusher.probe();
    }

    pub fn take_offline(&self, error: &io::Error) {
        self.flusher.take_offline(error);
    }

    /// Takes the directory offline if the error shows that its disk has failed.
    pub(super) fn check_disk(&self, error: &StorageError) {
        if error.is_disk_failure() {
            self.take_offline(&io::Error::other(error.to_string()));
        }
    }

    /// A cordoned directory gets no new logs.
    #[must_use]
    pub fn is_cordoned(&self) -> bool {
        self.is_cordoned.load(Ordering::Relaxed)
    }

    /// Sets the flag and returns whether it changed.
    pub fn set_cordoned(&self, is_cordoned: bool) -> bool {
        self.is_cordoned.swap(is_cordoned, Ordering::Relaxed) != is_cordoned
    }

    /// Returns whether the previous process closed every log in this directory.
    #[must_use]
    pub fn was_clean(&self) -> bool {
        self.clean.is_some()
    }

    /// Returns whether this directory is a copy, such as a restored backup. See [`super::LogManager::clear_restored`].
    #[must_use]
    pub fn is_restored(&self) -> bool {
        self.provenance.is_restored()
    }

    /// Returns whether the metadata log in this directory may be older than what this node has acknowledged.
    #[must_use]
    pub fn has_copied_metadata(&self) -> bool {
        self.provenance.is_copy && self.is_restored()
    }

    pub(super) fn clear_restored(&self, fs: &dyn Fs) -> io::Result<()> {
        self.provenance.clear_restored(fs, &self.path)
    }

    pub(super) fn origin(&self, partition: &TopicPartition) -> Origin {
        self.provenance.origin(partition)
    }

    pub(super) fn last_known_hole(&self, partition: &TopicPartition) -> Option<Offset> {
        self.provenance.last_known_hole(partition)
    }

    /// Returns whether the machine has not rebooted since the last run.
    pub(super) fn is_same_boot(&self) -> bool {
        self.is_same_boot
    }

    /// Records that every log here has been recovered, so the next startup need not verify them unless the
    /// machine reboots.
    pub(super) fn mark_recovered(&self, fs: &dyn Fs) {
        if self.is_same_boot || self.is_offline() {
            return;
        }
        if let Err(error) = boot_marker::store(fs, &self.path) {
            let path = self.path.join(BOOT_ID);
            tracing::warn!(path = %path.display(), %error, "failed to record the boot id; recovery after a crash will take longer");
        }
    }

    pub(super) fn previous_broker_epoch(&self) -> Option<i64> {
        self.provenance.copied_epoch.or(self.clean)
    }

    /// Returns the names that were in the directory at startup.
    pub(super) fn names(&self) -> &[String] {
        &self.names
    }

    #[must_use]
    pub fn log_count(&self) -> usize {
        self.logs.load(Ordering::Relaxed)
    }

    /// Counts a log and reserves its name. Call this before the log's directory is touched.
    pub(super) fn add_log(&self, partition: &TopicPartition) -> Result<(), LogManagerError> {
        self.case_guard.claim(partition).map_err(|other| LogManagerError::CaseConflict {
            dir: self.path.clone(),
            partition: partition.clone(),
            other,
        })?;
        self.logs.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// Reverts [`Self::add_log`].
    pub(super) fn release_log(&self, partition: &TopicPartition) {
        self.logs.fetch_sub(1, Ordering::Relaxed);
        self.case_guard.release(partition);
    }

    /// Returns the log's journal entries from the previous process.
    pub(super) fn journaled(&self, partition: &TopicPartition) -> Vec<JournaledTail> {
        self.journaled.lock().get(partition).cloned().unwrap_or_default()
    }

    /// Records that the log's journal entries from the previous process are durable in its own files, or that
    /// the log was deleted. After the last such log, the journal is enabled again.
    pub(super) fn settle(&self, fs: &dyn Fs, partition: &TopicPartition) {
        let mut journaled = self.journaled.lock();
        if journaled.remove(partition).is_none() || !journaled.is_empty() {
            return;
        }
        if let Err(error) = self.begin_journal(fs) {
            self.failed(&StorageError::io(&self.path, error));
        }
    }

    /// Forgets a log and its checkpoint entries, so that a new log with the same name starts afresh.
    pub(super) fn remove_log(&self, partition: &TopicPartition) {
        self.release_log(partition);
        self.provenance.forget(partition);
        self.forget_state(partition);
    }

    /// Writes the marker that tells the next startup that every log here is closed and durable.
    pub(super) fn mark_clean(&self, fs: &dyn Fs, broker_epoch: i64) -> Result<(), TextFileError> {
        let marker = format!("{{\"version\":0,\"brokerEpoch\":{broker_epoch}}}");
        store_text(fs, &self.path.join(CLEAN_SHUTDOWN), &marker)
    }
}

/// Returns the broker epoch in the clean shutdown marker, if there is one. Durably removes the marker, so
/// that a later crash is detected.
fn take_marker(fs: &dyn Fs, dir: &Path) -> io::Result<Option<i64>> {
    let path = dir.join(CLEAN_SHUTDOWN);
    let text = match load_text(fs, &path) {
        Ok(None) => return Ok(None),
        Ok(Some(text)) => text,
        Err(TextFileError::Io { source, .. }) => return Err(source),
        // Only the marker's presence matters.
        Err(TextFileError::Malformed { .. }) => String::new(),
    };
    fs.remove_file(&path)?;
    fs.sync_dir(dir)?;
    Ok(Some(parse_broker_epoch(&text).unwrap_or(-1)))
}

/// Parses `{"version":0,"brokerEpoch":17}`, with the fields in any order.
fn parse_broker_epoch(text: &str) -> Option<i64> {
    let (_, rest) = text.split_once("\"brokerEpoch\"")?;
    let number = rest.trim_start().strip_prefix(':')?.trim_start();
    let end = number.find(|c: char| c != '-' && !c.is_ascii_digit()).unwrap_or(number.len());
    number.get(..end)?.parse().ok()
}
