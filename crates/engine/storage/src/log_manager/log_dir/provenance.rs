//! Detects log directories whose checkpoints cannot be trusted: restored copies, and those of a killed Apache Kafka.
//!
//! ```text
//! .identity names another file than itself, or .restored exists ─▶ restored, until the broker has registered as such
//!     and no clean shutdown ─▶ every log is listed in .unverified-copied
//! the last writer is not Ottla, and no clean shutdown ─▶ every log is listed in .unverified-kafka
//! ```
//!
//! A log leaves its list once it has been recovered and the checkpoints describe it, so a crash in between repeats the recovery.

use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use model::{Offset, TopicPartition};
use parking_lot::Mutex;

use super::last_writer::{Facts, IDENTITY, LastWriter, RESTORED};
use super::state_files::{self, LOG_STATE};
use super::{CLEAN_SHUTDOWN, parse_broker_epoch};
use crate::checkpoint::{
    CLEANER_OFFSET_CHECKPOINT, Offsets, TextFileError, load_offsets, load_text, store_offsets, store_text,
    unless_malformed,
};
use crate::fs::{Fs, Open, remove_if_exists};
use crate::log_manager::parse_dir_name;
use crate::meta_properties::META_PROPERTIES;
use crate::recovery::Origin;

/// The flush journal was found damaged. That counts as a restore, except for the metadata log, which does not use the journal.
const JOURNAL_LOST: &str = ".flush-journal-lost";
/// The clean shutdown marker that a copy arrived with. The first start consumes the marker itself, but may end before it registers.
const COPIED_MARKER: &str = ".copied-cleanshutdown";
const UNVERIFIED_COPIED: &str = ".unverified-copied";
const UNVERIFIED_KAFKA: &str = ".unverified-kafka";

/// The origin of a log directory's files.
#[derive(Debug, Default)]
pub(super) struct Provenance {
    is_restored: AtomicBool,
    /// It was a copy at startup, and has not merely lost its journal.
    pub(super) is_copy: bool,
    /// For a copy of a cleanly stopped directory, the broker epoch of that shutdown.
    pub(super) copied_epoch: Option<i64>,
    unverified: Mutex<Unverified>,
}

/// Logs that need more than the usual recovery. Stored as offset checkpoints.
#[derive(Debug, Default)]
struct Unverified {
    /// Each with one more than the `segments_adjoin_from` of its discarded summary, or with 0 if it had none.
    copied: Offsets,
    /// Each with 0.
    of_kafka: Offsets,
    /// The files are out of date.
    is_dirty: bool,
}

impl Provenance {
    /// Inspects a locked directory. Must run before the clean shutdown marker is removed or any of Ottla's own files is created.
    pub(super) fn detect(fs: &dyn Fs, dir: &Path) -> io::Result<Self> {
        let has = |name| fs.exists(&dir.join(name));
        let load = |name| match has(name) {
            true => load_offsets(fs, &dir.join(name)).or_else(|_| all_logs(fs, dir)),
            false => Ok(Offsets::new()),
        };
        let mut unverified = Unverified {
            copied: load(UNVERIFIED_COPIED)?,
            of_kafka: load(UNVERIFIED_KAFKA)?,
            is_dirty: false,
        };
        let has_identities = !fs.file_identities(&dir.join(META_PROPERTIES)).is_empty();
        if has(RESTORED) || has(JOURNAL_LOST) {
            remove_if_exists(fs, &dir.join(CLEAN_SHUTDOWN))?;
            remove_if_exists(fs, &dir.join(COPIED_MARKER))?;
        }
        let is_copy = has(RESTORED) || has_identities && is_copy(fs, dir)?;
        let is_restored = is_copy || has(JOURNAL_LOST);
        let is_clean = has(CLEAN_SHUTDOWN);
        let copied_epoch = if is_restored { keep_marker(fs, dir) } else { None };
        if is_restored && !is_clean {
            tracing::warn!(
                log_dir = %dir.display(),
                "log directory is a copy or has lost its journal, and was not shut down cleanly; every log in it will be verified. See docs/backup.md"
            );
            (unverified.copied, unverified.is_dirty) = (copied_logs(fs, dir, &unverified.copied)?, true);
        } else if has_identities && !is_clean && LastWriter::of(&Facts::gather(fs, dir)?) != LastWriter::Ottla
        {
            unverified.of_kafka = all_logs(fs, dir)?;
            unverified.is_dirty = !unverified.of_kafka.is_empty();
        }
        // `store` runs again with every checkpoint.
        let stored = unverified.store(fs, dir).map_err(io::Error::other);
        if is_restored && !is_clean {
            // These may be newer than the segments. Trusting a cleaner offset could drop a tombstone and keep the value that it deletes.
            remove_if_exists(fs, &dir.join(LOG_STATE))?;
            remove_if_exists(fs, &dir.join(CLEANER_OFFSET_CHECKPOINT))?;
        }
        let needs_identity = has_identities && !is_restored;
        if let Err(error) =
            stored.and_then(|()| if needs_identity { write_identity(fs, dir) } else { Ok(()) })
        {
            tracing::warn!(log_dir = %dir.display(), %error, "failed to record the identity of a log directory");
        }
        Ok(Self {
            is_restored: AtomicBool::new(is_restored),
            is_copy,
            copied_epoch,
            unverified: Mutex::new(unverified),
        })
    }

    /// Durably marks a directory that has lost records as restored, so that its replicas leave the ISR.
    pub(super) fn declare_restored(fs: &dyn Fs, dir: &Path) -> io::Result<Self> {
        fs.open(&dir.join(JOURNAL_LOST), Open::CreateNew)?;
        fs.sync_dir(dir)?;
        Self::detect(fs, dir)
    }

    pub(super) fn is_restored(&self) -> bool {
        self.is_restored.load(Ordering::Relaxed)
    }

    /// Makes the directory an original again, durably.
    pub(super) fn clear_restored(&self, fs: &dyn Fs, dir: &Path) -> io::Result<()> {
        if !self.is_restored() {
            return Ok(());
        }
        self.store(fs, dir).map_err(io::Error::other)?;
        remove_if_exists(fs, &dir.join(COPIED_MARKER))?;
        remove_if_exists(fs, &dir.join(RESTORED))?;
        remove_if_exists(fs, &dir.join(JOURNAL_LOST))?;
        write_identity(fs, dir)?;
        fs.sync_dir(dir)?;
        self.is_restored.store(false, Ordering::Relaxed);
        Ok(())
    }

    pub(super) fn origin(&self, partition: &TopicPartition) -> Origin {
        let unverified = self.unverified.lock();
        if unverified.copied.contains_key(partition) {
            Origin::Copy
        } else if unverified.of_kafka.contains_key(partition) {
            Origin::Kafka
        } else {
            Origin::Own
        }
    }

    /// Returns the `segments_adjoin_from` that a copied log's summary had.
    pub(super) fn last_known_hole(&self, partition: &TopicPartition) -> Option<Offset> {
        let stored = *self.unverified.lock().copied.get(partition)?;
        (stored.0 > 0).then(|| Offset(stored.0 - 1))
    }

    /// Takes a log off the lists. [`Self::store`] makes that durable.
    pub(super) fn forget(&self, partition: &TopicPartition) {
        let mut unverified = self.unverified.lock();
        let removed = [unverified.copied.remove(partition), unverified.of_kafka.remove(partition)];
        unverified.is_dirty |= removed.iter().any(Option::is_some);
    }

    pub(super) fn store(&self, fs: &dyn Fs, dir: &Path) -> Result<(), TextFileError> {
        self.unverified.lock().store(fs, dir)
    }
}

impl Unverified {
    fn store(&mut self, fs: &dyn Fs, dir: &Path) -> Result<(), TextFileError> {
        if !self.is_dirty {
            return Ok(());
        }
        for (name, logs) in [(UNVERIFIED_COPIED, &self.copied), (UNVERIFIED_KAFKA, &self.of_kafka)] {
            let path = dir.join(name);
            if logs.is_empty() {
                remove_if_exists(fs, &path).map_err(|error| TextFileError::io(&path, error))?;
            } else {
                store_offsets(fs, &path, logs)?;
            }
        }
        fs.sync_dir(dir).map_err(|error| TextFileError::io(dir, error))?;
        self.is_dirty = false;
        Ok(())
    }
}

/// Saves the clean shutdown marker of a copy, and returns its broker epoch or the one that an earlier start saved.
fn keep_marker(fs: &dyn Fs, dir: &Path) -> Option<i64> {
    let read = |name| {
        let text = load_text(fs, &dir.join(name)).ok()??;
        let epoch = parse_broker_epoch(&text).filter(|epoch| *epoch >= 0)?;
        Some((epoch, text))
    };
    let Some((epoch, text)) = read(CLEAN_SHUTDOWN) else {
        return read(COPIED_MARKER).map(|(epoch, _)| epoch);
    };
    if let Err(error) = store_text(fs, &dir.join(COPIED_MARKER), &text) {
        tracing::warn!(%error, "failed to save the clean shutdown marker of a copied log directory");
    }
    Some(epoch)
}

/// Returns [`Unverified::copied`] for all logs. An `earlier` start may have removed their summaries.
fn copied_logs(fs: &dyn Fs, dir: &Path, earlier: &Offsets) -> io::Result<Offsets> {
    let (mut logs, states) = (all_logs(fs, dir)?, state_files::load(fs, dir, false)?.states);
    for (partition, stored) in &mut logs {
        let limit = states.get(partition).and_then(|it| it.summary?.segments_adjoin_from);
        let known = limit.map(|it| Offset(it.0.saturating_add(1))).or(earlier.get(partition).copied());
        *stored = known.unwrap_or_default();
    }
    Ok(logs)
}

fn all_logs(fs: &dyn Fs, dir: &Path) -> io::Result<Offsets> {
    let names = fs.read_dir(dir)?;
    Ok(names.iter().filter_map(|name| Some((parse_dir_name(name)?, Offset(0)))).collect())
}

/// A missing or incomplete file proves nothing: earlier versions wrote none, or did not sync it.
fn is_copy(fs: &dyn Fs, dir: &Path) -> io::Result<bool> {
    let path = dir.join(IDENTITY);
    let text = unless_malformed(load_text(fs, &path)).map_err(io::Error::other)?.unwrap_or_default();
    let Some(stored) = text.strip_suffix('\n') else { return Ok(false) };
    // A file can gain a better kind of identity, as on NFS after a kernel upgrade.
    let identities = fs.file_identities(&path);
    Ok(!identities.is_empty() && identities.iter().all(|identity| identity != stored))
}

/// Creates a new file each time, so that an earlier run's backup is detected even if it overwrites this file in place. It replaces
/// the old one atomically, because a backup without a complete file would pass for the original.
fn write_identity(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    let temporary = dir.join(format!("{IDENTITY}.tmp"));
    remove_if_exists(fs, &temporary)?;
    let file = fs.open(&temporary, Open::CreateNew)?;
    if let Some(identity) = fs.file_identities(&temporary).first() {
        file.write_at(&[IoSlice::new(format!("{identity}\n").as_bytes())], 0)?;
        file.sync_data()?;
    }
    fs.rename(&temporary, &dir.join(IDENTITY))
}
