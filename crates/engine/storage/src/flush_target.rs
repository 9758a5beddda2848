//! The contract between a log and the flusher and journal that make it durable.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use model::{LeaderEpoch, Offset, TopicPartition, Uuid};

use crate::fs::File;
use crate::reader::LogSlice;

/// The files and directories to sync to make a log durable up to `up_to`. Holds no lock on the log.
#[derive(Clone, Debug)]
pub struct FlushHandle {
    /// Files with unsynced bytes below `up_to`.
    pub files: Vec<Arc<dyn File>>,
    /// Directories with unsynced entries for such files.
    pub dirs: Vec<PathBuf>,
    /// Exclusive end offset of the flush.
    pub up_to: Offset,
}

impl FlushHandle {
    pub(crate) fn nothing(up_to: Offset) -> Self {
        Self { files: Vec::new(), dirs: Vec::new(), up_to }
    }
}

/// A log, as the flusher sees it. It may have several tails in flight, and one direct sync.
pub trait FlushTarget: Send + Sync {
    /// Takes the next tail, if there is one and `admits` accepts its topic and size. Unless it `may_block`, the caller can hold any lock.
    fn take_tail(&self, _may_block: bool, _admits: &mut dyn FnMut(&str, TailSize) -> bool) -> Pending {
        Pending::Files { new_bytes: 0 }
    }
    /// Returns the size of the next tail, if the journal could replace a sync of the log's files.
    fn tail_size(&self) -> Option<TailSize> {
        None
    }
    /// Reports that a tail is durable in the journal, and returns the write-back that has become due: at the latest after
    /// `step_max` bytes. May run on a serving thread.
    ///
    /// # Errors
    /// The tail continues neither the log's durable records nor its direct sync, so the log's own files must be synced.
    fn journaled(&self, _tail: TailId, _step_max: u64) -> Result<Option<WriteBack>, TailOutdated> {
        Err(TailOutdated)
    }
    /// If everything is durable already, reports that as a flush would, and returns true.
    fn confirm_flushed(&self) -> bool {
        false
    }
    /// Announces `flushed` to all targets of a round before the first of them gets it, so that they can share the work that follows.
    fn synced(&self, _up_to: Offset) {}
    /// Returns the files and directories that need a sync now.
    fn flush_handle(&self) -> FlushHandle;
    /// Reports that all records below `up_to` are durable in the log's own files.
    fn flushed(&self, up_to: Offset);
    /// Like `flush_handle`, but for a background sync. One sync of each kind may be in progress at a time.
    fn settling_handle(&self) -> FlushHandle;
    /// Reports that all records below the `up_to` of a `settling_handle` are durable in the log's own files.
    fn settled(&self, up_to: Offset);
    /// Reports that the log directory is offline, so no more of this log will become durable.
    fn failed(&self, error: &io::Error);
}

/// The remaining work that makes a log durable.
#[derive(Debug)]
pub enum Pending {
    Tail(Tail),
    /// A direct round, which syncs the log's own files. `new_bytes` were appended since the last call of `take_tail`.
    Files {
        new_bytes: usize,
    },
    /// Nothing more: its last records are being written.
    InFlight,
    /// Only a thread that may block can find out.
    WouldBlock,
}

/// Whole batches at the end of a log. All earlier records are durable, in an earlier tail, or in the direct sync in progress.
#[derive(Clone, Debug)]
pub struct Tail {
    pub partition: TopicPartition,
    pub topic_id: Uuid,
    pub id: TailId,
    /// Leader epoch of the record before the tail, if the log knows it.
    pub epoch_before: Option<LeaderEpoch>,
    pub batches: LogSlice,
}

/// Identifies a tail to its log.
#[derive(Clone, Copy, Debug, Default)]
pub struct TailId {
    pub from: Offset,
    /// Exclusive.
    pub up_to: Offset,
    pub len: usize,
    /// The number of times that the log had been truncated.
    pub truncations: u64,
    /// The number of bytes that had been appended to the open log, including this tail.
    pub appended_bytes: u64,
}

/// The sizes by which the journal decides whether to take a tail, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct TailSize {
    pub len: usize,
    pub last_batch_len: usize,
}

/// See [`FlushTarget::journaled`].
#[derive(Clone, Copy, Debug)]
pub struct TailOutdated;

/// A range of a segment that is durable in the journal, and should be written to its own file.
#[derive(Debug)]
pub struct WriteBack {
    pub file: Arc<dyn File>,
    pub from: u64,
    pub to: u64,
}

/// Returns a value that identifies `target` for as long as it is allocated.
pub(crate) fn address_of(target: &Arc<dyn FlushTarget>) -> usize {
    Arc::as_ptr(target).cast::<()>() as usize
}
