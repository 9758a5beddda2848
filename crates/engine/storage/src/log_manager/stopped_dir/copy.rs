//! Copies a log directory so that another program can write to the copy without affecting the original.
//!
//! Immutable segments are hard-linked instead of copied. They must be both sealed and committed, since a
//! replica may truncate uncommitted records. Their other files are copied, because they are small and may be
//! rebuilt.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::Path;

use model::Offset;

use super::{StoppedDir, StoppedDirError};
use crate::checkpoint::{
    LOG_START_OFFSET_CHECKPOINT, RECOVERY_POINT_CHECKPOINT, REPLICATION_OFFSET_CHECKPOINT, load_offsets,
};
use crate::epoch_cache::LEADER_EPOCH_CHECKPOINT;
use crate::fs::{Fs, access};
use crate::location::{LOG_SUFFIX, parse_file_name};
use crate::log_manager::{CLEAN_SHUTDOWN, parse_dir_name};
use crate::meta_properties::META_PROPERTIES;
use crate::partition_metadata::PARTITION_METADATA;

/// Without the cleaner's; see [`StoppedDir::remove_own_files`].
const CHECKPOINTS: [&str; 3] =
    [RECOVERY_POINT_CHECKPOINT, LOG_START_OFFSET_CHECKPOINT, REPLICATION_OFFSET_CHECKPOINT];

impl StoppedDir {
    /// Creates `to` and copies the logs and their checkpoints into it. No node can start on the copy until
    /// [`StoppedDir::finish_copy`] is called.
    ///
    /// # Errors
    /// The OS error. The copy may be partial.
    pub fn copy_logs(&self, fs: &dyn Fs, to: &Path) -> Result<(), StoppedDirError> {
        let high_watermarks = load_offsets(fs, &self.path.join(REPLICATION_OFFSET_CHECKPOINT))?;
        make_dir(to)?;
        for entry in read_dir(&self.path)? {
            let Some(partition) = entry.to_str().and_then(parse_dir_name) else { continue };
            let committed = high_watermarks.get(&partition).copied().unwrap_or(Offset(0));
            copy_log(&self.path.join(&entry), &to.join(&entry), committed)?;
        }
        for name in CHECKPOINTS.iter().filter(|name| self.path.join(name).exists()) {
            copy_file(&self.path.join(name), &to.join(name))?;
        }
        Ok(())
    }

    /// Adds the identity files that let a node start on the copy. The whole copy is durable on return.
    ///
    /// # Errors
    /// The OS error. No node starts on the copy then.
    pub fn finish_copy(&self, to: &Path) -> Result<(), StoppedDirError> {
        sync_tree(to)?;
        for name in [CLEAN_SHUTDOWN, META_PROPERTIES] {
            if self.path.join(name).exists() {
                copy_file(&self.path.join(name), &to.join(name))?;
            }
        }
        sync_tree(to)
    }
}

/// Copies the files of one log.
fn copy_log(from: &Path, to: &Path, committed: Offset) -> Result<(), StoppedDirError> {
    make_dir(to)?;
    let names = read_dir(from)?;
    let mut names: Vec<&str> = names.iter().filter_map(|name| name.to_str()).collect();
    names.retain(|name| match parse_file_name(name) {
        Some((_, suffix)) => !suffix.ends_with(".deleted") && !suffix.contains(".stray"),
        None => [PARTITION_METADATA, LEADER_EPOCH_CHECKPOINT].contains(name),
    });
    let base_offset = |name: &str| parse_file_name(name).map(|(base_offset, _)| base_offset);
    let segments = names.iter().filter(|name| name.ends_with(LOG_SUFFIX));
    let mut bases: Vec<Offset> = segments.filter_map(|name| base_offset(name)).collect();
    bases.sort_unstable();
    for name in names {
        let end = base_offset(name).and_then(|base| bases.iter().find(|next| **next > base));
        let is_final = name.ends_with(LOG_SUFFIX) && end.is_some_and(|end| *end <= committed);
        let (from, to) = (from.join(name), to.join(name));
        // Linking fails across file systems and on those without hard links.
        if !is_final || fs::hard_link(&from, &to).is_err() {
            copy_file(&from, &to)?;
        }
    }
    Ok(())
}

fn read_dir(path: &Path) -> Result<Vec<OsString>, StoppedDirError> {
    let names =
        || -> io::Result<Vec<OsString>> { fs::read_dir(path)?.map(|entry| Ok(entry?.file_name())).collect() };
    names().map_err(|source| failed(path, source))
}

fn make_dir(path: &Path) -> Result<(), StoppedDirError> {
    access::create_dir_all(path).map_err(|source| failed(path, source))
}

fn copy_file(from: &Path, to: &Path) -> Result<(), StoppedDirError> {
    fs::copy(from, to).map(drop).map_err(|source| failed(to, source))
}

fn sync_tree(path: &Path) -> Result<(), StoppedDirError> {
    platform::file_system::sync_tree(path).map_err(|source| failed(path, source))
}

fn failed(path: &Path, source: io::Error) -> StoppedDirError {
    StoppedDirError::Io { path: path.to_owned(), source }
}
