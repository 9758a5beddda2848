//! The directory of a future log: its name, and the completion of a move that a crash interrupted. See `future_log.rs`.

use std::path::Path;

use model::TopicPartition;

use super::{DELETE_SUFFIX, FUTURE_SUFFIX, LogManagerError, dir_name, parse_dir_name};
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

/// Completes moves that crashed between the two renames. Call this before the directories are read.
///
/// # Errors
/// The OS error, with the directory.
pub(super) fn finish_moves(fs: &dyn Fs, dirs: &[&Path]) -> Result<(), LogManagerError> {
    for dir in dirs {
        let failed = |source| LogManagerError::Io { path: dir.to_path_buf(), source };
        for name in fs.read_dir(dir).unwrap_or_default() {
            let Some(partition) = parse_future_name(&name) else { continue };
            let (path, new) = (dir.join(&name), dir.join(dir_name(&partition)));
            let Some(replaced_dir_name) = replaced_dir_name(&path) else { continue };
            let is_old = |other: &&&Path| *other != dir && fs.exists(&other.join(&replaced_dir_name));
            let Some(old) = dirs.iter().find(is_old).map(|other| other.join(dir_name(&partition))) else {
                continue;
            };
            // A directory that could not be renamed was being removed file by file, or copied.
            let finished = if fs.exists(&old) { remove_log_dir(fs, &old) } else { Ok(()) };
            let finished = finished.and_then(|()| {
                if fs.exists(&new) { remove_log_dir(fs, &path) } else { rename_dir(fs, &path, &new) }
            });
            finished.and_then(|()| fs.sync_dir(dir)).map_err(failed)?;
            tracing::info!(%partition, log_dir = %dir.display(), "completed an interrupted move of a replica to this log directory");
        }
    }
    Ok(())
}
