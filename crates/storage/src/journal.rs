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
use crate::fs::{File, Fs, Open};
use blocks::{BLOCK_BYTES, BlockWriter};
use frame::FrameWriter;
pub(crate) use frame::JournaledTail;
pub(crate) use left::{LeftBehind, load, remove};

/// Kafka takes no notice of files that it does not know in a log directory. Not `-0`: so end the names of partitions.
const FILE_NAMES: [&str; 2] = [".flush-journal.0", ".flush-journal.1"];
const FILE_BYTES_MAX: u64 = if cfg!(test) { 16 << 10 } else { 64 << 20 };
/// Rounds wait while a file grows, so it grows only as needed. Switching files costs one sync per log, so a file takes this much, and more
/// for each log in it, before it is full.
const FILE_BYTES_MIN: u64 = FILE_BYTES_MAX / 64;
const FILE_BYTES_PER_LOG: u64 = FILE_BYTES_MAX / 256;
/// Large frames would fill such a file within a few rounds, and the logs would be synced almost as often as without a journal. So a file
/// also takes this many frames, within `FILE_BYTES_FOR_FRAMES`: a start after a crash reads both files.
const FRAMES_MIN: u32 = 128;
const FILE_BYTES_FOR_FRAMES: u64 = FILE_BYTES_MAX / 4;
/// A file is zeroed ahead in steps, so that a sync seldom has to store a new length.
const STEP_BYTES: u64 = if cfg!(test) { BLOCK_BYTES as u64 } else { 128 << 10 };
/// Largest tail that is journaled whatever its batches. Writing a longer one twice usually costs more than syncing its log.
pub(crate) const TAIL_BYTES_MAX: usize = 32 << 10;
/// Limit for batches of up to `TAIL_BYTES_MAX`. It covers a Java producer with default settings, whose five requests of 16 KiB batches
/// leave it limited by the duration of a round, not by disk bandwidth.
const TAIL_OF_MEDIUM_BATCHES_MAX: usize = 128 << 10;
/// Limit for batches of up to `SMALL_BATCH_BYTES_MAX`. Their tail is long only after the disk stalled; syncing each log then would make the
/// next round longer still.
const TAIL_OF_SMALL_BATCHES_MAX: usize = 512 << 10;
const SMALL_BATCH_BYTES_MAX: usize = 4 << 10;
/// Tails that do not fit are synced in their logs. Recovery reads no further than `FILE_BYTES_MAX`, so a frame must fit into an empty file.
const FRAME_BYTES_MAX: usize = if cfg!(test) { 8 << 10 } else { 8 << 20 };
const _: () = assert!(FRAME_BYTES_MAX as u64 <= FILE_BYTES_MAX / 2);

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
    /// Returns whether copying the tail into the journal is cheaper than syncing its log.
    pub(crate) fn is_little(&self) -> bool {
        let max = if self.last_batch_len <= SMALL_BATCH_BYTES_MAX {
            TAIL_OF_SMALL_BATCHES_MAX
        } else if self.last_batch_len <= TAIL_BYTES_MAX {
            TAIL_OF_MEDIUM_BATCHES_MAX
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
        if !self.is_ready {
            return Ok(written);
        }
        let (mut tails, mut tails_len) = (Vec::new(), 0);
        for (index, (_, handle)) in targets.iter().enumerate() {
            let Some(tail) = handle.tail.as_ref().filter(|tail| tail.is_little()) else { continue };
            if tail.len == 0 {
                written.journaled.insert(index);
            } else if tails_len + frame::encoded_len(tail) <= FRAME_BYTES_MAX {
                tails_len += frame::encoded_len(tail);
                tails.push((index, tail));
            }
        }
        if tails.is_empty() {
            return Ok(written);
        }
        let frame_len = frame::padded_len(tails_len);
        let end = self.writer.position() + frame_len as u64;
        if end > self.full_at()
            && let Some(to_settle) = self.turn()
        {
            written.to_settle = to_settle;
        } else if end > FILE_BYTES_MAX {
            return Ok(Written::default());
        }
        match self.append(&mut tails, frame_len) {
            Ok(file) => {
                written.file = Some(file);
                written.journaled.extend(tails.iter().map(|(index, _)| index));
            }
            Err(error) if Fault::of(&error) == Fault::Broken => return Err(error),
            Err(error) => {
                // A full disk is reported by the logs' own writes, not by their copies.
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

    /// Returns the size beyond which the journal switches to the other file, as soon as that is settled.
    fn full_at(&self) -> u64 {
        // A file that was left without a frame would still have those of two generations before.
        if self.writer.position() == 0 {
            return FILE_BYTES_MAX;
        }
        let wanted = FILE_BYTES_MIN + FILE_BYTES_PER_LOG * self.members.len() as u64;
        let for_frames = if self.number < FRAMES_MIN { FILE_BYTES_FOR_FRAMES } else { 0 };
        wanted.max(for_frames).max(self.files[self.current].prepared).min(FILE_BYTES_MAX)
    }

    /// Writes `tails` as one frame of at most `frame_len` bytes. Removes from `tails` those that were truncated meanwhile or cannot be
    /// read: their logs are synced directly.
    fn append(&mut self, tails: &mut Vec<(usize, &Tail)>, frame_len: usize) -> io::Result<Arc<dyn File>> {
        let file = self.prepare(self.writer.position() + frame_len as u64)?;
        self.writer.append(&*file, frame_len, |buffer| {
            let mut frame = FrameWriter::new(buffer);
            tails.retain(|(_, tail)| frame.add(tail).is_ok());
            frame.finish(self.generation, self.number)
        })?;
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
        self.number = 0;
        self.writer.rewind();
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
    fn the_smaller_the_batches_the_longer_the_tail_that_is_journaled() {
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
        assert!(tail(5 * (16 << 10), 16 << 10).is_little());
        assert!(!tail(300 << 10, 16 << 10).is_little());
        assert!(!tail(64 << 10, 64 << 10).is_little());
        assert!(!tail(16 << 20, 1 << 10).is_little());
    }
}
