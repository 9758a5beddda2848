//! Snapshots in the directory of the metadata log: `<end offset, 20 digits>-<epoch, 10 digits>.checkpoint`.
//!
//! A file is written under a temporary name, synced and then renamed, so it is always complete under its
//! final name. An unfinished file left by a crash is removed at the next start.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use model::batch::{Batches, check_crc};
use model::{LeaderEpoch, Offset, clamp};
use storage::fs::serving::{allow_blocking, run_blocking};
use storage::fs::{Fs, Open};
use supervisor::Task;

use super::batches::{SnapshotBatches, SnapshotReader};
use super::limits::StoredSnapshot;
use super::{SnapshotId, StateSnapshot};

const SUFFIX: &str = ".checkpoint";
const UNFINISHED: &str = ".checkpoint.part";
/// Size of each read when a snapshot is loaded.
const READ_BYTES: usize = 1 << 20;

#[derive(Debug)]
pub(crate) struct SnapshotFiles {
    fs: Arc<dyn Fs>,
    dir: PathBuf,
}

impl SnapshotFiles {
    /// `dir` is the directory of the metadata log.
    pub(crate) fn new(fs: Arc<dyn Fs>, dir: PathBuf) -> Arc<Self> {
        Arc::new(Self { fs, dir })
    }

    fn path(&self, id: SnapshotId, suffix: &str) -> PathBuf {
        self.dir.join(format!("{:020}-{:010}{suffix}", id.end_offset.0, id.epoch.0))
    }

    /// Writes a snapshot, which is durable on return. An existing one with the same name has the same
    /// contents and is replaced.
    pub(in crate::raft) fn store(
        &self,
        id: SnapshotId,
        snapshot: &StateSnapshot,
    ) -> io::Result<StoredSnapshot> {
        self.store_batches(id, SnapshotBatches::new(id, snapshot)?)
    }

    /// Like [`Self::store`], for a snapshot given as batches.
    pub(crate) fn store_batches(
        &self,
        id: SnapshotId,
        batches: SnapshotBatches<'_>,
    ) -> io::Result<StoredSnapshot> {
        let (unfinished, path) = (self.path(id, UNFINISHED), self.path(id, SUFFIX));
        self.remove_if_exists(&unfinished)?;
        let written = self.write(&unfinished, batches);
        if written.is_err() {
            // The disk may be full. If the removal fails too, the next start does it.
            drop(self.fs.remove_file(&unfinished));
        }
        let bytes = written?;
        self.fs.rename(&unfinished, &path)?;
        self.fs.sync_dir(&self.dir)?;
        Ok(StoredSnapshot { id, bytes, time: self.fs.modified(&path)? })
    }

    fn write(&self, path: &Path, batches: SnapshotBatches<'_>) -> io::Result<u64> {
        let file = self.fs.open(path, Open::CreateNew)?;
        let mut bytes = 0;
        for batch in batches {
            let batch = batch?;
            file.write_at(&[IoSlice::new(&batch)], bytes)?;
            bytes += batch.len() as u64;
        }
        file.sync_data()?;
        Ok(bytes)
    }

    /// Like [`Self::store`], but on a blocking thread so that other tasks are not held up.
    pub(in crate::raft) async fn store_in_background(
        self: &Arc<Self>,
        snapshot: &StateSnapshot,
    ) -> io::Result<SnapshotId> {
        let id = snapshot.meta.last_log_id.as_ref().and_then(SnapshotId::of);
        let id = id.ok_or_else(|| io::Error::other("the snapshot has no last log id"))?;
        let (files, snapshot) = (Arc::clone(self), snapshot.clone());
        let stored = Task::isolated("snapshot-store")
            .spawn_blocking(allow_blocking(move || files.store(id, &snapshot)))
            .await;
        stored.map_err(io::Error::other)?.map(|stored| stored.id)
    }

    /// Returns all snapshots, oldest first.
    pub(in crate::raft) fn list(&self) -> io::Result<Vec<StoredSnapshot>> {
        run_blocking(|| {
            let ids = snapshot_ids(&self.fs.read_dir(&self.dir)?);
            let stored = |id| {
                let path = self.path(id, SUFFIX);
                Ok(StoredSnapshot { id, bytes: self.fs.file_len(&path)?, time: self.fs.modified(&path)? })
            };
            ids.into_iter().map(stored).collect()
        })
    }

    /// Loads the latest readable snapshot. Unreadable ones are removed if the log is complete from an older
    /// snapshot on, or was never purged. `log_start` is the log's start offset.
    ///
    /// # Errors
    /// Entries are missing from the log, and no snapshot covers them.
    pub(in crate::raft) fn load_newest(
        &self,
        cluster_id: &str,
        log_start: Offset,
    ) -> io::Result<Option<(SnapshotId, StateSnapshot)>> {
        self.remove_unfinished()?;
        // The log may get purged for a snapshot whose writer died between the rename and the directory sync.
        self.fs.sync_dir(&self.dir)?;
        let mut unreadable = Vec::new();
        let stored = self.list()?;
        let of_use = stored.iter().rev().filter(|snapshot| snapshot.id.end_offset >= log_start);
        for StoredSnapshot { id, .. } in of_use {
            match self.load(cluster_id, *id) {
                Ok(snapshot) => {
                    self.forget(&unreadable)?;
                    return Ok(Some((*id, snapshot)));
                }
                Err(error) => unreadable.push((*id, error)),
            }
        }
        if log_start <= Offset(0) {
            self.forget(&unreadable)?;
            return Ok(None);
        }
        let mut message = format!(
            "{}: the log begins at offset {log_start}, and no snapshot covers the earlier offsets",
            self.dir.display()
        );
        for (id, error) in &unreadable {
            message += &format!("; {}: {error}", self.path(*id, SUFFIX).display());
        }
        message +=
            ". If another controller has a snapshot (*.checkpoint) that is at least as recent, copy it here";
        Err(io::Error::new(io::ErrorKind::InvalidData, message))
    }

    fn forget(&self, unreadable: &[(SnapshotId, io::Error)]) -> io::Result<()> {
        for (id, error) in unreadable {
            let path = self.path(*id, SUFFIX);
            tracing::warn!(path = %path.display(), %error, "removing a corrupt metadata snapshot; the log still has its records");
            self.fs.remove_file(&path)?;
        }
        Ok(())
    }

    /// Returns whether some snapshot has correct checksums and its footer. If that one fails to load, the cause is not damage.
    pub(in crate::raft) fn has_intact(&self) -> io::Result<bool> {
        for StoredSnapshot { id, bytes, .. } in self.list()? {
            let mut content = vec![0; model::clamp::size(bytes)];
            storage::fs::read_exact_at(&*self.fs.open(&self.path(id, SUFFIX), Open::Read)?, &mut content, 0)?;
            let (mut len, mut count, mut is_control) = (0, 0, false);
            for (header, batch) in
                Batches::new(&content).map_while(Result::ok).take_while(|(_, batch)| check_crc(batch).is_ok())
            {
                (len, count, is_control) = (len + batch.len(), count + 1, header.attributes.is_control());
            }
            if len == content.len() && count > 1 && is_control {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn load(&self, cluster_id: &str, id: SnapshotId) -> io::Result<StateSnapshot> {
        let file = self.fs.open(&self.path(id, SUFFIX), Open::Read)?;
        let mut reader = SnapshotReader::new(cluster_id, id);
        let (mut piece, mut position) = (vec![0; READ_BYTES], 0);
        loop {
            match file.read_at(&mut piece, position)? {
                0 => return reader.finish(),
                read => {
                    reader.push(&piece[..read])?;
                    position += read as u64;
                }
            }
        }
    }

    /// Reads a chunk of a snapshot file at `position` and returns it with the file's size. Returns `None` if
    /// the snapshot does not exist, and an empty chunk if `position` is past its end.
    pub(in crate::raft) fn read(
        &self,
        id: SnapshotId,
        position: u64,
        bytes_max: usize,
    ) -> io::Result<Option<(Bytes, u64)>> {
        let file = match self.fs.open(&self.path(id, SUFFIX), Open::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        let len = file.len()?;
        let left = clamp::size(len.saturating_sub(position));
        let mut piece = vec![0; left.min(bytes_max)];
        let read = file.read_at(&mut piece, position)?;
        piece.truncate(read);
        Ok(Some((piece.into(), len)))
    }

    /// Removes the snapshots that end before `log_start`, because the log no longer continues from them.
    /// Returns their number.
    pub(in crate::raft) fn remove_before(&self, log_start: Offset) -> io::Result<usize> {
        let mut stored = self.list()?;
        stored.retain(|snapshot| snapshot.id.end_offset < log_start);
        let remove = |snapshot: &StoredSnapshot| self.fs.remove_file(&self.path(snapshot.id, SUFFIX));
        run_blocking(|| stored.iter().try_for_each(remove))?;
        Ok(stored.len())
    }

    fn remove_unfinished(&self) -> io::Result<()> {
        let names = self.fs.read_dir(&self.dir)?;
        let unfinished = names.iter().filter(|name| name.ends_with(UNFINISHED));
        unfinished.map(|name| self.dir.join(name)).try_for_each(|path| self.fs.remove_file(&path))
    }

    fn remove_if_exists(&self, path: &Path) -> io::Result<()> {
        match self.fs.remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

/// Returns the snapshot ids among a directory's file names, oldest first.
pub(crate) fn snapshot_ids(names: &[String]) -> Vec<SnapshotId> {
    let mut ids: Vec<SnapshotId> = names.iter().filter_map(|name| parse(name)).collect();
    ids.sort_unstable();
    ids
}

/// Parses a snapshot's file name.
pub(crate) fn parse(name: &str) -> Option<SnapshotId> {
    let (end_offset, epoch) = name.strip_suffix(SUFFIX)?.split_once('-')?;
    let number = |digits: &str, len| {
        (digits.len() == len && digits.bytes().all(|byte| byte.is_ascii_digit()))
            .then(|| digits.parse::<i64>().ok())
    };
    let end_offset = Offset(number(end_offset, 20)??);
    let epoch = LeaderEpoch(i32::try_from(number(epoch, 10)??).ok()?);
    Some(SnapshotId { end_offset, epoch })
}
