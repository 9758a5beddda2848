//! Loads and removes the journal left by an earlier process.

use std::collections::HashMap;
use std::io;
use std::path::Path;

use model::TopicPartition;

use super::FILE_NAMES;
use super::frame::{JournaledTail, decode};
use crate::fs::{Fs, Open, read_exact_at, remove_if_exists};

/// Journaled tails by partition, in write order.
pub(crate) type RecoveredTails = HashMap<TopicPartition, Vec<JournaledTail>>;

/// Reads both files, the older one first.
///
/// # Errors
/// A file exists but cannot be read.
pub(crate) fn load(fs: &dyn Fs, dir: &Path) -> io::Result<RecoveredTails> {
    let mut files = Vec::new();
    for name in FILE_NAMES {
        let file = match fs.open(&dir.join(name), Open::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            opened => opened?,
        };
        let mut bytes = vec![0; file.len()?.min(fs.journal_sizes().file_max) as usize];
        read_exact_at(&*file, &mut bytes, 0)?;
        files.push(decode(bytes.into()));
    }
    files.sort_by_key(|(generation, _)| *generation);
    let mut recovered = RecoveredTails::new();
    for tail in files.into_iter().flat_map(|(_, tails)| tails) {
        recovered.entry(tail.partition.clone()).or_default().push(tail);
    }
    Ok(recovered)
}

/// Removes both files durably.
///
/// # Errors
/// The OS error.
pub(crate) fn remove(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    let paths = FILE_NAMES.map(|name| dir.join(name));
    if !paths.iter().any(|path| fs.exists(path)) {
        return Ok(());
    }
    paths.iter().try_for_each(|path| remove_if_exists(fs, path))?;
    fs.sync_dir(dir)
}
