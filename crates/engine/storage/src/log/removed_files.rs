//! Segment files that were removed while the log is open.
//!
//! A file that is still open hides its removal: reads and appends succeed, and all its records are gone after the next restart.

use std::collections::HashSet;
use std::sync::Arc;

use model::Offset;

use super::{Log, StorageError};
use crate::epoch_cache::replace_checkpoint;
use crate::fs::{File, Open};
use crate::location::{LOG_SUFFIX, parse_file_name};

impl Log {
    /// Returns the base offsets of the segments whose files are not among `names`.
    pub(crate) fn segments_without_file(&self, names: &[String]) -> Vec<Offset> {
        let files = names.iter().filter_map(|name| parse_file_name(name));
        let present: HashSet<Offset> =
            files.filter(|(_, suffix)| *suffix == LOG_SUFFIX).map(|(base, _)| base).collect();
        let segments = self.stored.iter().flat_map(|it| &it.segments[it.segment_of(self.log_start_offset)..]);
        segments
            .filter(|it| it.is_at(&self.location))
            .map(|it| it.base_offset)
            .filter(|base| !present.contains(base))
            .collect()
    }

    /// Prepares the repair of the segment at `base_offset`, whose file is gone. Returns that file if it is still open, so that a rewrite
    /// saves its records. Otherwise an empty file takes its place.
    ///
    /// The oldest segments are not saved if later ones remain, because operators remove those to free space.
    pub(crate) fn replace_removed_file(
        &mut self,
        base_offset: Offset,
    ) -> Result<Option<Arc<dyn File>>, StorageError> {
        let (fs, dir) = (self.fs(), self.location.dir.clone());
        let failed = |error| StorageError::io(&dir, error);
        fs.create_dir_all(&dir)
            .and_then(|()| dir.parent().map_or(Ok(()), |it| fs.sync_dir(it)))
            .map_err(failed)?;
        self.topic_id_file()?.iter().try_for_each(|file| file.sync_data()).map_err(failed)?;
        // A recovery cannot rebuild the leader epochs of the removed batches.
        replace_checkpoint(&self.location, &self.epochs)?.sync_data().map_err(failed)?;
        fs.sync_dir(&dir).map_err(failed)?;
        let Some(stored) = &mut self.stored else { return Ok(None) };
        let index = stored.segment_of(base_offset);
        let is_active = index + 1 == stored.segments.len();
        let first_left =
            stored.segments.iter().position(|it| fs.file_len(&it.path()).is_ok_and(|len| len > 0));
        let segment = &stored.segments[index];
        if let Some(held) = stored.file.held().filter(|_| is_active) {
            segment.keep_open(held);
        }
        match segment.file() {
            Ok(file) if segment.size > 0 && first_left <= Some(index) => return Ok(Some(file)),
            Err(error) if error.damaged_file().is_none() => return Err(error),
            _ => segment.close_files(),
        }
        let created = fs.open(&segment.path(), Open::CreateNew).and_then(|_| fs.sync_dir(&dir));
        created.map_err(|error| StorageError::io(&segment.path(), error))?;
        if is_active {
            let (file, segment) = stored.file_and_segment();
            file.replace_removed(segment);
        }
        Ok(None)
    }
}
