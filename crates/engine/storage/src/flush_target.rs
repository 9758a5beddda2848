//! The contract between a log and the flusher and journal that make it durable.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use model::{LeaderEpoch, Offset, TopicPartition, Uuid};

use crate::fs::File;

/// The files and directories to sync to make a log durable up to `up_to`. Holds no lock on the log.
#[derive(Clone, Debug)]
pub struct FlushHandle {
    /// Files with unsynced bytes below `up_to`.
    pub files: Vec<Arc<dyn File>>,
    /// Directories with unsynced entries for such files.
    pub dirs: Vec<PathBuf>,
    /// All non-durable data of the log, if copying it into the journal can replace syncing the files.
    pub tail: Option<Tail>,
    /// Exclusive end offset of the flush.
    pub up_to: Offset,
}

impl FlushHandle {
    pub(crate) fn nothing(up_to: Offset) -> Self {
        Self { files: Vec::new(), dirs: Vec::new(), tail: None, up_to }
    }
}

/// A log, as the flusher sees it. Called on the flusher's thread, with none of its locks held.
pub trait FlushTarget: Send + Sync {
    /// Returns the files and directories that need a sync now.
    fn flush_handle(&self) -> FlushHandle;
    /// Reports that all records below `up_to` are durable in the log's own files.
    fn flushed(&self, up_to: Offset);
    /// Called after `flushed` if the journal had no room for the log's tail. May prepare file space to speed
    /// up later flushes, and may block on disk I/O.
    fn prepare_space(&self) {}
    /// Reports that all records below `up_to` are durable because the tail is in the journal.
    fn journaled(&self, up_to: Offset);
    /// Called after `journaled` with the length of the tail, once every log of the round was notified. May wait for the disk.
    fn begin_write_back(&self, _tail_len: usize) {}
    /// Like `flush_handle`, but for a background sync. One sync of each kind may be in progress at a time.
    fn settling_handle(&self) -> FlushHandle;
    /// Reports that all records below the `up_to` of a `settling_handle` are durable in the log's own files.
    fn settled(&self, up_to: Offset);
    /// Reports that the log directory is offline, so no more of this log will become durable.
    fn failed(&self, error: &io::Error);
}

/// The non-durable end of a log, as whole batches.
#[derive(Clone, Debug)]
pub struct Tail {
    pub partition: TopicPartition,
    pub topic_id: Uuid,
    /// First offset of the tail. All earlier records are durable.
    pub from: Offset,
    /// Leader epoch of the record before `from`, if the log knows it.
    pub epoch_before: Option<LeaderEpoch>,
    pub file: Arc<dyn File>,
    /// Position of the tail in `file`.
    pub position: u64,
    pub len: usize,
    /// Size of the last batch in bytes.
    pub last_batch_len: usize,
}

/// Returns a value that identifies `target` for as long as it is allocated.
pub(crate) fn address_of(target: &Arc<dyn FlushTarget>) -> usize {
    Arc::as_ptr(target).cast::<()>() as usize
}
