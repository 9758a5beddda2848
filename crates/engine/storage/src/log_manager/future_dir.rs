//! The directory of a future log: its name, and the completion of a move that a crash interrupted. See `future_log.rs`.

use std::io;
use std::path::{Path, PathBuf};

use model::TopicPartition;

use super::{DELETE_SUFFIX, FUTURE_SUFFIX, dir_name, parse_dir_name};
use crate::fs::Fs;
use crate::moved_dir::{remove_log_dir, rename_dir};

/// Returns the name that the original's directory gets when the copy replaces it.
pub(super) fn replaced_dir_name(future: &Path) -> Option<String> {
    let name = future.file_name()?.to_str()?;
    Some(format!("{}{DELETE_SUFFIX}", name.strip_suffix(FUTURE_SUFFIX)?))
}

/// Parses the partition from a name like `orders-0.<32 hex digits>-future`.
pub(super) fn parse_future_name(name: &str) -> Option<TopicPartition> {
    let (log, unique) = name.strip_suffix(FUTURE_SUFFIX)?.rsplit_once('.')?;
    let is_unique = unique.len() == 32 && unique.bytes().all(|byte| byte.is_ascii_hexdigit());
    parse_dir_name(log).filter(|_| is_unique)
}

/// Completes the moves to `dir` that crashed between the two renames. Call this before any of `dirs` is read.
///
/// # Errors
/// The OS error. The directory must then stay offline, or its future logs would be taken for strays.
pub(super) fn finish_moves(fs: &dyn Fs, dir: &Path, dirs: &[PathBuf]) -> io::Result<()> {
    for name in fs.read_dir(dir)? {
        let Some(partition) = parse_future_name(&name) else { continue };
        let (path, new) = (dir.join(&name), dir.join(dir_name(&partition)));
        let Some(replaced_dir_name) = replaced_dir_name(&path) else { continue };
        let is_old = |other: &&PathBuf| *other != dir && fs.exists(&other.join(&replaced_dir_name));
        let Some(old) = dirs.iter().find(is_old).map(|other| other.join(dir_name(&partition))) else {
            continue;
        };
        // A directory that could not be renamed was being removed file by file, or copied.
        if fs.exists(&old) {
            remove_log_dir(fs, &old)?;
        }
        if fs.exists(&new) { remove_log_dir(fs, &path) } else { rename_dir(fs, &path, &new) }?;
        fs.sync_dir(dir)?;
        tracing::info!(%partition, log_dir = %dir.display(), "completed an interrupted move of a replica to this log directory");
    }
    Ok(())
}
