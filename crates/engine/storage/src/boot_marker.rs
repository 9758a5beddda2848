//! The `.boot_id` file of a log directory: the ID of the boot during which all of its logs were recovered.
//!
//! If it names the current boot, the kernel still has every write of the previous process, and recovery can be short. The
//! file need not be durable, since a reboot invalidates it anyway.

use std::io::{self, IoSlice};
use std::path::Path;

use crate::checkpoint::load_text;
use crate::fs::{Fs, Open, remove_if_exists};

pub(crate) const BOOT_ID: &str = ".boot_id";

/// Returns whether the marker in `dir` names the current boot.
pub(crate) fn is_current(fs: &dyn Fs, dir: &Path) -> bool {
    current_boot(fs).is_some_and(|boot| load_text(fs, &dir.join(BOOT_ID)).ok().flatten() == Some(boot))
}

/// Writes the marker, without syncing. Does nothing if the system has no boot ID.
pub(crate) fn store(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    let Some(boot) = current_boot(fs) else { return Ok(()) };
    let path = dir.join(BOOT_ID);
    remove_if_exists(fs, &path)?;
    fs.open(&path, Open::CreateNew)?.write_at(&[IoSlice::new(boot.as_bytes())], 0)
}

/// Removes the marker, so that the next start verifies every batch after the recovery points.
pub(crate) fn remove(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    fs.remove_file(&dir.join(BOOT_ID))
}

fn current_boot(fs: &dyn Fs) -> Option<String> {
    load_text(fs, Path::new(platform::host::BOOT_ID_PATH)).ok()?.filter(|boot| !boot.trim().is_empty())
}
