//! A local directory used as remote storage.

use std::path::Path;

use tempfile::TempDir;

use super::{cleanup, temporary_dir};

/// Removed on drop, which must come after its broker's, and when this program is interrupted. Only one may
/// exist at a time.
#[derive(Debug)]
pub struct StoreFolder(TempDir);

/// A placeholder that is not the ID of any process.
const NOBODY: u32 = 0;

impl StoreFolder {
    /// # Errors
    /// When the directory cannot be created.
    pub fn new() -> anyhow::Result<Self> {
        let dir = temporary_dir("store")?;
        cleanup::register(NOBODY, dir.path());
        Ok(Self(dir))
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for StoreFolder {
    fn drop(&mut self) {
        cleanup::forget(NOBODY);
    }
}
