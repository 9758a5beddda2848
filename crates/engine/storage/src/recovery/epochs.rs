//! Restores a log's leader epochs, from their checkpoint or from the batches.

use std::io::{self, IoSlice};
use std::sync::Arc;

use model::{BatchHeader, Batches, LeaderEpoch, Offset};

use super::Recovery;
use crate::checkpoint::{TextFileError, load_text};
use crate::epoch_cache::{LEADER_EPOCH_CHECKPOINT, LeaderEpochCache, replace_checkpoint};
use crate::error::StorageError;
use crate::fault::Fault;
use crate::fs::{File, Open, remove_if_exists};
use crate::location::LogLocation;
use crate::segment::Segment;

/// The position of the leader epoch in a batch.
const EPOCH_AT: u64 = 12;

impl Recovery<'_> {
    /// Returns the leader epoch of the batch that follows those of `segment`. Corrects it in the file if both the checkpoint and the journal's
    /// copy of the batch have another. Otherwise a flipped bit would begin a new epoch, which the journal's later batches do not continue.
    pub(super) fn restore_epoch(
        &self,
        segment: &Segment,
        header: &BatchHeader,
    ) -> Result<LeaderEpoch, StorageError> {
        let (own, offset) = (header.partition_leader_epoch, header.base_offset);
        if offset < self.plan.synced_below() || self.stored_epochs.epoch_for_offset(offset) == Some(own) {
            return Ok(own);
        }
        // An earlier tail with this offset was truncated.
        let Some(tail) = self.journaled.iter().rfind(|tail| tail.from <= offset) else { return Ok(own) };
        let mut copies = Batches::new(&tail.batches).map_while(Result::ok);
        let copy = copies.find(|(it, _)| (it.base_offset, it.crc) == (offset, header.crc));
        let epoch = copy.map_or(own, |(it, _)| it.partition_leader_epoch);
        if epoch != own {
            let path = segment.path();
            tracing::warn!(path = %path.display(), %offset, "restored a damaged leader epoch from the flush journal; check the disk");
            let written =
                segment.file()?.write_at(&[IoSlice::new(&epoch.0.to_be_bytes())], segment.size + EPOCH_AT);
            written.map_err(|error| StorageError::io(&path, error))?;
        }
        Ok(epoch)
    }
}

/// Loads the epoch checkpoint. A malformed one counts as missing, since the epochs can be rebuilt from the
/// batches.
pub(crate) fn load_epochs(location: &LogLocation) -> Result<Option<LeaderEpochCache>, StorageError> {
    let path = location.dir.join(LEADER_EPOCH_CHECKPOINT);
    let text = load_text(&*location.fs, &path);
    match text.and_then(|text| text.map(|text| LeaderEpochCache::decode(&path, &text)).transpose()) {
        Ok(epochs) => Ok(epochs),
        Err(error @ TextFileError::Io { .. }) => Err(error.into()),
        Err(error) => {
            tracing::warn!(%error, "failed to parse the leader epoch checkpoint; rebuilding it from the log");
            Ok(None)
        }
    }
}

/// Makes the checkpoint, which holds `stored`, agree with the `recovered` epochs. Returns the file, which must be synced before the
/// recovery point advances: later recoveries trust it without reading the batches.
pub(super) fn update_checkpoint(
    location: &LogLocation,
    stored: &LeaderEpochCache,
    recovered: &LeaderEpochCache,
) -> Result<Option<Arc<dyn File>>, StorageError> {
    let path = location.dir.join(LEADER_EPOCH_CHECKPOINT);
    if stored == recovered {
        return match location.fs.open(&path, Open::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            opened => opened.map(Some).map_err(|error| StorageError::io(&path, error)),
        };
    }
    match replace_checkpoint(location, recovered) {
        // A full disk must not prevent the log from being served. Without a checkpoint, the epochs are rebuilt from the batches.
        Err(error) if error.fault() == Fault::NoSpace => remove_if_exists(&*location.fs, &path)
            .map(|()| None)
            .map_err(|error| StorageError::io(&path, error)),
        replaced => replaced.map(Some),
    }
}

pub(super) fn epochs_of_batches(segments: &[Segment]) -> Result<LeaderEpochCache, StorageError> {
    let mut epochs = LeaderEpochCache::default();
    for segment in segments {
        let file = segment.file()?;
        let mut scan = segment.scan(&*file, 0, segment.size);
        while let Some((_, header)) = scan.next()? {
            note_epoch(&mut epochs, header.partition_leader_epoch, header.base_offset);
        }
    }
    Ok(epochs)
}

/// Adds the epochs of the records from `log_start_offset` up to the first known epoch. The epoch checkpoint forgets deleted
/// records at once, but a crash brings them back if the log start offset was not checkpointed yet.
pub(crate) fn with_earlier_epochs(
    known: LeaderEpochCache,
    segments: &[Segment],
    log_start_offset: Offset,
) -> Result<LeaderEpochCache, StorageError> {
    let known_from = known.entries().first().map_or(Offset(i64::MAX), |first| first.start_offset);
    if known_from <= log_start_offset {
        return Ok(known);
    }
    let mut epochs = LeaderEpochCache::default();
    for segment in segments.iter().take_while(|segment| segment.base_offset < known_from) {
        let Some(first) = segment.find(log_start_offset.max(segment.base_offset))? else { continue };
        let file = segment.file()?;
        let mut scan = segment.scan(&*file, first.position, segment.size);
        while let Some((_, header)) = scan.next()?.filter(|(_, header)| header.base_offset < known_from) {
            note_epoch(&mut epochs, header.partition_leader_epoch, header.base_offset);
        }
    }
    known.entries().iter().for_each(|entry| note_epoch(&mut epochs, entry.epoch, entry.start_offset));
    Ok(epochs)
}

/// Records the leader epoch of a batch. `end` is the end offset of the previous batch.
///
/// An epoch can begin in a gap that compaction has left. If `end` is 100 and the first remaining batch of epoch 5 is at
/// 150, the epoch may have begun at 120. So its start is taken from `stored` if that is between 100 and 150, and is 150
/// otherwise.
pub(super) fn note_batch(
    epochs: &mut LeaderEpochCache,
    stored: &LeaderEpochCache,
    end: Offset,
    header: &BatchHeader,
) {
    let epoch = header.partition_leader_epoch;
    if epochs.latest() < Some(epoch) {
        let known = stored.entries().iter().find(|it| it.epoch == epoch).map(|it| it.start_offset);
        epochs.assign(
            epoch,
            known.filter(|start| (end..=header.base_offset).contains(start)).unwrap_or(header.base_offset),
        );
    }
}

pub(super) fn note_epoch(epochs: &mut LeaderEpochCache, epoch: LeaderEpoch, offset: Offset) {
    if epochs.latest() < Some(epoch) {
        epochs.assign(epoch, offset);
    }
}
