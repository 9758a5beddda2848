//! A log's leader epochs, which know whether their checkpoint file is outdated.

use std::ops::Deref;
use std::sync::Arc;

use model::{LeaderEpoch, Offset};

use crate::epoch_cache::{LeaderEpochCache, replace_checkpoint};
use crate::error::StorageError;
use crate::fs::File;
use crate::fs::serving::run_blocking;
use crate::location::LogLocation;

#[derive(Debug)]
pub(super) struct Epochs {
    cache: LeaderEpochCache,
    /// The epochs may differ from the checkpoint file.
    is_changed: bool,
}

impl Deref for Epochs {
    type Target = LeaderEpochCache;

    fn deref(&self) -> &LeaderEpochCache {
        &self.cache
    }
}

impl Epochs {
    pub(super) fn new(cache: LeaderEpochCache, is_changed: bool) -> Self {
        Self { cache, is_changed }
    }

    pub(super) fn assign(&mut self, epoch: LeaderEpoch, start_offset: Offset) {
        self.is_changed |= self.cache.assign(epoch, start_offset);
    }

    /// Returns whether an epoch was removed.
    pub(super) fn truncate_from_end(&mut self, end_offset: Offset) -> bool {
        let has_removed = self.cache.truncate_from_end(end_offset);
        self.is_changed |= has_removed;
        has_removed
    }

    pub(super) fn truncate_from_start(&mut self, start_offset: Offset) {
        self.is_changed |= self.cache.truncate_from_start(start_offset);
    }

    pub(super) fn replace(&mut self, cache: LeaderEpochCache) {
        *self = Self::new(cache, true);
    }

    /// Records that the checkpoint file is missing.
    pub(super) fn mark_changed(&mut self) {
        self.is_changed = true;
    }

    /// Replaces the checkpoint if it is outdated, and returns the new file, which is not synced.
    pub(super) fn store(&mut self, location: &LogLocation) -> Result<Option<Arc<dyn File>>, StorageError> {
        if !self.is_changed {
            return Ok(None);
        }
        let file = run_blocking(|| replace_checkpoint(location, &self.cache))?;
        self.is_changed = false;
        Ok(Some(file))
    }
}
