//! Notices when a directory's hidden files and its data have been separated. A shell's `*` does that, because it skips hidden files.
//!
//! | command | result | consequence |
//! |---|---|---|
//! | `rm -rf dir/*` | hidden files without data | They are removed, and the directory is a new one. |
//! | `cp -a dir/* new` | data without hidden files, so without the flush journal | The directory is a restored backup. |
//!
//! Both checks run before anything is written to the directory.

use std::io;
use std::path::Path;

use super::last_writer::{Facts, LastWriter, RESTORED, is_log};
use super::meta_copy::{self, META_COPY};
use super::state_files::LOG_STATE;
use super::{BOOT_ID, CLEAN_SHUTDOWN};
use crate::checkpoint::store_text;
use crate::fs::{Fs, remove_if_exists};
use crate::journal::Location;
use crate::log_manager::last_run::LAST_RUN;
use crate::log_manager::{METADATA_TOPIC, SCRUB_STATE};
use crate::meta_properties::{META_PROPERTIES, MetaProperties};

/// Shows that a controller has kept its metadata log in this directory, and so may have voted with the directory's id.
pub const QUORUM_MEMBER: &str = ".quorum-member";

/// Removes the hidden files of a directory that has lost its identity and all its logs. It may have been formatted again since.
pub(super) fn remove_if_orphaned(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    if !fs.exists(&dir.join(META_COPY)) {
        return Ok(());
    }
    let Ok(current) = MetaProperties::load(fs, &dir.join(META_PROPERTIES)) else { return Ok(()) };
    // A new format can have written a metadata log.
    let is_data = |name: &String| is_log(name) || current.is_none() && name.starts_with(METADATA_TOPIC);
    if current.as_ref().is_some_and(|it| !meta_copy::is_of_other_dir(fs, dir, it))
        || fs.read_dir(dir)?.iter().any(is_data)
    {
        return Ok(());
    }
    tracing::warn!(log_dir = %dir.display(), "log directory was emptied except for its hidden files; using it as a new disk");
    Location::within(dir).release(fs, dir)?;
    // The copy goes last, so that a crash repeats this.
    for names in
        [&[LOG_STATE, CLEAN_SHUTDOWN, BOOT_ID, SCRUB_STATE, LAST_RUN, QUORUM_MEMBER][..], &[META_COPY]]
    {
        names.iter().try_for_each(|name| remove_if_exists(fs, &dir.join(name)))?;
        fs.sync_dir(dir)?;
    }
    Ok(())
}

/// Durably declares a directory restored if Ottla has written its data, and its hidden files are missing. Returns whether it did.
pub(super) fn declare_if_partial_copy(fs: &dyn Fs, dir: &Path) -> io::Result<bool> {
    let is_partial = fs.exists(&dir.join(META_PROPERTIES))
        && LastWriter::of(&Facts::gather(fs, dir)?) == LastWriter::OttlaElsewhere;
    if is_partial {
        store_text(fs, &dir.join(RESTORED), "").map_err(io::Error::other)?;
    }
    Ok(is_partial)
}
