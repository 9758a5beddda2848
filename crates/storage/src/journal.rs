//! The journal of a log directory: the little that logs wrote since the last round, made durable by one sync.
//!
//! A sync of a hundred files takes a hundred times as long as one of a single file, however little was written to each, and one of a
//! file that grows twice as long as one of a file that does not.
//! So a round of flushes copies what small appends left at the ends of logs into one file, and syncs that. The
//! logs' own files are synced later, a few at a time. After a crash the copies are appended to the logs that lack them
//! (`left.rs`, `Log::append_journaled`).
//!
//! ```text
//!          full, and the other file is settled
//!     ┌───────────────────────────────────────────┐
//!     │  ┌────────────┐           ┌──────────┐    │
//!     └─▶│ written to │──────────▶│ settling │────┘
//!        └────────────┘           └──────────┘
//!       a frame each round       its logs are synced
//! ```
//!
//! While the other file is not settled this one grows. At its limit, and before what an earlier run left is settled, rounds sync the logs themselves.

mod blocks;
mod frame;
mod left;

use std::collections::{BTreeSet, HashSet};
use std::fmt;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use model::{Offset, TopicPartition, Uuid};

use crate::fault::Fault;
use crate::flush::{FlushHandle, FlushTarget, address_of};
use crate::fs::{File, Fs, Open, read_exact_at};
use blocks::{BLOCK_BYTES, BlockWriter};
use frame::FrameWriter;
pub(crate) use frame::JournaledTail;
pub(crate) use left::{LeftBehind, load, remove};

/// Kafka takes no notice of files that it does not know in a log directory. Not `-0`: so end the names of partitions.
const FILE_NAMES: [&str; 2] = [".flush-journal.0", ".flush-journal.1"];
const FILE_BYTES_MAX: u64 = if cfg!(test) { 16 << 10 } else { 64 << 20 };
/// While a file grows rounds wait for its zeros, so it does not grow without need: it is full when it has so much, and some more for each
/// log in it, which costs a sync when the files take turns.
const FILE_BYTES_MIN: u64 = FILE_BYTES_MAX / 64;
const FILE_BYTES_PER_LOG: u64 = FILE_BYTES_MAX / 256;
/// A file is made ready in steps, so that its length seldom changes with a sync.
const STEP_BYTES: u64 = if cfg!(test) { BLOCK_BYTES as u64 } else { 128 << 10 };
/// More than this at the end of one log is synced where it is: to write it twice would cost as much. Batches of producers that
/// send as fast as they can are larger.
pub(crate) const TAIL_BYTES_MAX: usize = 32 << 10;
/// Unless it came in batches as small as this: then it is more only because the disk was slow for a moment. To sync each log where it is
/// would take many times as long, and still more would wait after it.
const SMALL_BATCH_BYTES_MAX: usize = 4 << 10;
const TAIL_OF_SMALL_BATCHES_MAX: usize = 512 << 10;
const FRAME_BYTES_MAX: usize = 8 << 20;

/// Whole batches at the end of a log, all that is not durable of it.
#[derive(Clone, Debug)]
pub struct Tail {
    pub partition: TopicPartition,
    pub topic_id: Uuid,
    /// Everything before is durable.
    pub from: Offset,
    pub file: Arc<dyn File>,
    /// In the file.
    pub position: u64,
    pub len: usize,
    /// Bytes of the last batch.
    pub last_batch_len: usize,
}

impl Tail {
    /// Whether it is worth to write it twice.
    pub(crate) fn is_little(&self) -> bool {
        let max = if self.last_batch_len <= SMALL_BATCH_BYTES_MAX {
            TAIL_OF_SMALL_BATCHES_MAX
        } else {
            TAIL_BYTES_MAX
        };
        self.len <= max
    }
}

/// The two files of a log directory. Used by its flusher alone.
pub(crate) struct Journal {
    fs: Arc<dyn Fs>,
    dir: PathBuf,
    files: [JournalFile; 2],
    current: usize,
    /// That of the current file's frames: one more each time that a file is begun.
    generation: u64,
    /// Of the next frame.
    number: u32,
    writer: BlockWriter,
    /// Logs with something in the current file, and their addresses.
    members: Vec<Weak<dyn FlushTarget>>,
    known: HashSet<usize>,
    /// Logs with something in the other file that were not synced since.
    settling: HashSet<usize>,
    /// Nothing of an earlier run is left.
    is_ready: bool,
}

#[derive(Default)]
struct JournalFile {
    file: Option<Arc<dyn File>>,
    /// Up to here writes do not change its length.
    prepared: u64,
}

/// What became of a round.
#[derive(Default)]
pub(crate) struct Written {
    /// To be synced; then the tails of `journaled` are durable.
    pub(crate) file: Option<Arc<dyn File>>,
    /// Numbers of the targets.
    pub(crate) journaled: BTreeSet<usize>,
    /// Logs to be synced some time soon, so that their file can be written to again.
    pub(crate) to_settle: Vec<Arc<dyn FlushTarget>>,
}

impl Written {
    /// Those of a round's `targets` whose own files are synced.
    pub(crate) fn not_journaled<'a, T>(&self, targets: &'a [T]) -> impl Iterator<Item = &'a T> {
        let own = targets.iter().enumerate().filter(|(index, _)| !self.journaled.contains(index));
        own.map(|(_, target)| target)
    }
}

impl Journal {
    pub(crate) fn new(fs: Arc<dyn Fs>, dir: PathBuf) -> Self {
        Self {
            fs,
            dir,
            files: Default::default(),
            current: 0,
            generation: 1,
            number: 0,
            writer: BlockWriter::default(),
            members: Vec::new(),
            known: HashSet::new(),
            settling: HashSet::new(),
            is_ready: false,
        }
    }

    /// What an earlier run left is gone: the journal may be written.
    pub(crate) fn begin(&mut self) {
        self.is_ready = true;
    }

    /// Writes the tails of those targets that are served better so.
    ///
    /// # Errors
    /// The disk is broken: as after a failed sync, nothing is known of what the block had before.
    pub(crate) fn write(&mut self, targets: &[(Arc<dyn FlushTarget>, FlushHandle)]) -> io::Result<Written> {
        let mut written = Written::default();
        let tails = || {
            let tails = targets.iter().enumerate().map(|(index, (_, handle))| (index, handle.tail.as_ref()));
            tails.filter_map(|(index, tail)| Some((index, tail.filter(|tail| tail.is_little())?)))
        };
        if !self.is_ready {
            return Ok(written);
        }
        written.journaled.extend(tails().filter(|(_, tail)| tail.len == 0).map(|(index, _)| index));
        if tails().all(|(_, tail)| tail.len == 0) {
            return Ok(written);
        }
        let mut frame = FrameWriter::new(self.generation, self.number);
        for (index, tail) in tails().filter(|(_, tail)| tail.len > 0) {
            let read = |buffer: &mut [u8]| read_exact_at(&*tail.file, buffer, tail.position);
            // One that was cut meanwhile, or cannot be read, is synced where it is.
            if frame.len() + tail.len <= FRAME_BYTES_MAX && frame.add(tail, read).is_ok() {
                written.journaled.insert(index);
            }
        }
        let end = self.writer.position() + frame.padded_len();
        if end > self.full_at()
            && let Some(to_settle) = self.turn()
        {
            written.to_settle = to_settle;
            frame.renumber(self.generation, self.number);
        } else if end > FILE_BYTES_MAX {
            return Ok(Written::default());
        }
        match self.append(frame) {
            Ok(file) => written.file = Some(file),
            Err(error) if Fault::of(&error) == Fault::Broken => return Err(error),
            Err(error) => {
                // Of a full disk the logs are to hear, not their copies.
                tracing::warn!(log_dir = %self.dir.display(), %error, "flush journal not written");
                written.journaled.clear();
            }
        }
        for index in &written.journaled {
            let target = &targets[*index].0;
            if self.known.insert(address_of(target)) {
                self.members.push(Arc::downgrade(target));
            }
        }
        Ok(written)
    }

    /// That of what is written now.
    pub(crate) fn generation(&self) -> u64 {
        self.generation
    }

    /// The log's own files are synced up to where it ended in `generation`. If that was before this file was begun, the last
    /// of what the other one has of it may be missing: it is settled once more.
    pub(crate) fn synced(&mut self, target: &Arc<dyn FlushTarget>, generation: u64) {
        if generation == self.generation {
            self.settling.remove(&address_of(target));
        }
    }

    /// From where on the other file is written to, as soon as it is settled.
    fn full_at(&self) -> u64 {
        // A file that was left without a frame would still have those of two generations before.
        if self.writer.position() == 0 {
            return FILE_BYTES_MAX;
        }
        let wanted = FILE_BYTES_MIN + FILE_BYTES_PER_LOG * self.members.len() as u64;
        wanted.max(self.files[self.current].prepared).min(FILE_BYTES_MAX)
    }

    fn append(&mut self, frame: FrameWriter) -> io::Result<Arc<dyn File>> {
        let end = self.writer.position() + frame.padded_len();
        let file = self.prepare(end)?;
        self.writer.append(&*file, &frame.finish())?;
        self.number += 1;
        Ok(file)
    }

    /// The current file, ready to be written to up to `end`.
    fn prepare(&mut self, end: u64) -> io::Result<Arc<dyn File>> {
        let (place, name) = (&mut self.files[self.current], FILE_NAMES[self.current]);
        let file = match &place.file {
            Some(file) => Arc::clone(file),
            None => {
                let file = self.fs.open(&self.dir.join(name), Open::CreateNew)?;
                self.fs.sync_dir(&self.dir)?;
                file.bypass_page_cache();
                place.file.insert(file).clone()
            }
        };
        if place.prepared < end {
            let to = end.next_multiple_of(STEP_BYTES);
            file.allocate_zeroed(place.prepared, to)?;
            place.prepared = to;
        }
        Ok(file)
    }

    /// Goes on with the other file, if that is settled. Gives the logs that this one needs synced.
    fn turn(&mut self) -> Option<Vec<Arc<dyn FlushTarget>>> {
        if !self.settling.is_empty() {
            return None;
        }
        // A log that is gone needs nothing.
        let members: Vec<_> = self.members.drain(..).filter_map(|member| member.upgrade()).collect();
        self.known.clear();
        self.settling = members.iter().map(address_of).collect();
        self.current = 1 - self.current;
        self.generation += 1;
        (self.number, self.writer) = (0, BlockWriter::default());
        Some(members)
    }
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Journal").field("dir", &self.dir).field("generation", &self.generation).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::sim_fs::SimFs;

    #[test]
    fn what_small_batches_left_is_journaled_although_the_disk_was_slow_and_large_batches_are_not() {
        let tail = |len, last_batch_len| Tail {
            partition: TopicPartition::new("orders", 0),
            topic_id: Uuid::from_u128(7),
            from: Offset(0),
            file: SimFs::new().open(Path::new("/any"), Open::CreateNew).unwrap(),
            position: 0,
            len,
            last_batch_len,
        };
        assert!(tail(20 << 10, 20 << 10).is_little());
        assert!(tail(300 << 10, 1 << 10).is_little());
        assert!(!tail(64 << 10, 64 << 10).is_little());
        assert!(!tail(16 << 20, 1 << 10).is_little());
    }
}
