//! Lists, writes, loads and removes the producer snapshot files of a log.

use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;

use model::Offset;

use crate::error::StorageError;
use crate::fs::{File, Open, read_exact_at, remove_if_exists};
use crate::location::{LogLocation, SNAPSHOT_SUFFIX, parse_file_name};
use crate::producer_state::ProducerState;

/// Returns the offsets of all snapshots in ascending order.
pub(crate) fn snapshots(names: &[String]) -> Vec<Offset> {
    let parsed = names.iter().filter_map(|name| parse_file_name(name));
    let mut offsets: Vec<Offset> =
        parsed.filter(|(_, suffix)| *suffix == SNAPSHOT_SUFFIX).map(|(offset, _)| offset).collect();
    offsets.sort();
    offsets
}

/// Writes a producer snapshot, without syncing.
pub(crate) fn write_snapshot(
    location: &LogLocation,
    offset: Offset,
    producers: &ProducerState,
) -> Result<Arc<dyn File>, StorageError> {
    let path = location.path(offset, SNAPSHOT_SUFFIX);
    let write = || {
        remove_if_exists(&*location.fs, &path)?;
        let file = location.fs.open(&path, Open::CreateNew)?;
        file.write_at(&[IoSlice::new(&producers.encode())], 0)?;
        Ok(file)
    };
    write().map_err(|error| StorageError::io(&path, error))
}

pub(crate) fn remove_snapshots(location: &LogLocation, offsets: &[Offset]) -> io::Result<()> {
    offsets
        .iter()
        .try_for_each(|offset| remove_if_exists(&*location.fs, &location.path(*offset, SNAPSHOT_SUFFIX)))
}

/// Loads the newest readable snapshot and its offset. Without one, returns an empty state at offset -1.
pub(crate) fn load_snapshot(
    location: &LogLocation,
    offsets: &[Offset],
) -> io::Result<(Offset, ProducerState)> {
    for offset in offsets.iter().rev() {
        let path = location.path(*offset, SNAPSHOT_SUFFIX);
        match ProducerState::decode(&read_file(location, &path)?) {
            Ok(producers) => return Ok((*offset, producers)),
            Err(error) => {
                tracing::warn!(path = %path.display(), %error, "failed to load a producer snapshot; falling back to an older one");
            }
        }
    }
    Ok((Offset::NONE, ProducerState::default()))
}

/// Like [`load_snapshot`], among all snapshots at or below `offset`.
pub(crate) fn load_snapshot_up_to(
    location: &LogLocation,
    offset: Offset,
) -> Result<(Offset, ProducerState), StorageError> {
    let failed = |error| StorageError::io(&location.dir, error);
    let mut offsets = snapshots(&location.fs.read_dir(&location.dir).map_err(failed)?);
    offsets.retain(|at| *at <= offset);
    load_snapshot(location, &offsets).map_err(failed)
}

fn read_file(location: &LogLocation, path: &Path) -> io::Result<Vec<u8>> {
    let file = location.fs.open(path, Open::Read)?;
    let mut bytes = vec![0; usize::try_from(file.len()?).map_err(|_| io::ErrorKind::InvalidData)?];
    read_exact_at(&*file, &mut bytes, 0)?;
    Ok(bytes)
}
