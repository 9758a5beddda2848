//! The flush journal of a log directory, which makes small appends to many logs durable with one sync.
//!
//! Syncing a hundred files takes a hundred times as long as syncing one, however little was written to each,
//! and syncing a growing file takes twice as long as syncing one of fixed length. A flush round therefore
//! copies the small unflushed tails of logs into one file and syncs only that. The logs' own files are synced
//! ("settled") later, a few at a time. After a crash, the copies are appended to the logs that lack them
//! (`previous.rs`, `Log::append_journaled`).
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
//! The current file keeps growing until the other one is settled. Rounds fall back to syncing the logs
//! directly when it reaches its limit, and until the journal of the previous process is settled. They also sync
//! logs with large tails directly if the disk is faster that way (`policy.rs`).

mod blocks;
mod frame;
mod location;
mod policy;
mod previous;

use std::collections::{BTreeSet, HashSet};
use std::fmt;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use model::{Offset, TopicPartition, Uuid};

use crate::fault::Fault;
use crate::flush_target::{FlushHandle, FlushTarget, Tail, address_of};
use crate::fs::{File, Fs, JournalSizes, Open};
use blocks::BlockWriter;
use frame::FrameWriter;
pub(crate) use frame::JournaledTail;
pub(crate) use location::Location;
use policy::{Policy, Round};
pub(crate) use previous::{RecoveredTails, load, remove};

/// Kafka ignores unknown files in a log directory. The names avoid the suffix `-0`, which would look like a
/// partition.
const FILE_NAMES: [&str; 2] = [".flush-journal.0", ".flush-journal.1"];
/// Large frames would fill a small file within a few rounds, and the logs would be synced almost as often as without a journal. So a file
/// takes this many frames, within a quarter of its limit: a start after a crash reads both files.
const FRAMES_MIN: u32 = 128;
/// Largest tail that is journaled whatever its batches. Writing a longer one twice usually costs more than syncing its log.
pub(crate) const TAIL_BYTES_MAX: usize = 32 << 10;
/// Limit for batches of up to `TAIL_BYTES_MAX`. It covers a Java producer with default settings, whose five requests of 16 KiB batches
/// leave it limited by the duration of a round, not by disk bandwidth.
const TAIL_OF_MEDIUM_BATCHES_MAX: usize = 128 << 10;
/// Limit for batches of up to `SMALL_BATCH_BYTES_MAX`. Their tail is long only after the disk stalled; syncing each log then would make the
/// next round longer still.
const TAIL_OF_SMALL_BATCHES_MAX: usize = 512 << 10;
const SMALL_BATCH_BYTES_MAX: usize = 4 << 10;

impl Tail {
    /// Returns whether copying the tail into the journal is cheaper than syncing its log.
    pub(crate) fn is_worth_journaling(&self) -> bool {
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

/// The two journal files of a log directory. Used only by its flusher.
pub(crate) struct Journal {
    fs: Arc<dyn Fs>,
    dir: PathBuf,
    sizes: JournalSizes,
    files: [JournalFile; 2],
    current: usize,
    /// Generation of the current file's frames. Incremented on each switch of files.
    generation: u64,
    /// Number of the next frame.
    number: u32,
    writer: BlockWriter,
    /// Logs with data in the current file. `known` holds their addresses.
    members: Vec<Weak<dyn FlushTarget>>,
    known: HashSet<usize>,
    /// Logs with data in the other file that have not been synced since.
    settling: HashSet<usize>,
    /// The journal holds no data from an earlier process, so it may be written.
    is_ready: bool,
    policy: Policy,
}

#[derive(Default)]
struct JournalFile {
    file: Option<Arc<dyn File>>,
    /// The preallocated length: writes up to here do not grow the file.
    prepared: u64,
}

/// The result of writing one round to the journal.
#[derive(Default)]
pub(crate) struct Written {
    /// The journal file to sync. After that, the tails of `journaled` are durable.
    pub(crate) file: Option<Arc<dyn File>>,
    /// Indexes of the targets whose tails were journaled.
    pub(crate) journaled: BTreeSet<usize>,
    /// Logs to sync in the background, so that the journal file that holds their data can be reused.
    pub(crate) to_settle: Vec<Arc<dyn FlushTarget>>,
}

impl Written {
    /// Returns the `targets` of the round that were not journaled and must sync their own files.
    pub(crate) fn not_journaled<'a, T>(&self, targets: &'a [T]) -> impl Iterator<Item = &'a T> {
        let own = targets.iter().enumerate().filter(|(index, _)| !self.journaled.contains(index));
        own.map(|(_, target)| target)
    }
}

impl Journal {
    pub(crate) fn new(fs: Arc<dyn Fs>, dir: PathBuf) -> Self {
        let sizes = fs.journal_sizes();
        Self {
            fs,
            dir,
            sizes,
            files: Default::default(),
            current: 0,
            generation: 1,
            number: 0,
            writer: BlockWriter::new(sizes.block),
            members: Vec::new(),
            known: HashSet::new(),
            settling: HashSet::new(),
            is_ready: false,
            policy: Policy::default(),
        }
    }

    /// Enables the journal, once it holds no data from an earlier process.
    pub(crate) fn begin(&mut self, dir: PathBuf) {
        (self.dir, self.is_ready) = (dir, true);
    }

    /// Returns whether the journal takes this tail if it has room.
    pub(crate) fn wants(&self, tail: &Tail) -> bool {
        tail.is_worth_journaling() && (self.policy.journals_large() || !self.is_large(tail))
    }

    /// Returns whether some disks are faster if the tail's log is synced directly. Many small batches are the backlog of a stall.
    fn is_large(&self, tail: &Tail) -> bool {
        tail.len >= self.sizes.large_tail && tail.last_batch_len > self.sizes.large_tail / 2
    }

    /// Returns how long the next round waits for more appends.
    pub(crate) fn round_delay(&self) -> Option<Duration> {
        self.policy.round_delay()
    }

    /// Records how long a round with these tails took.
    pub(crate) fn observe_round<'a>(&mut self, tails: impl Iterator<Item = &'a Tail>, duration: Duration) {
        let mut round = Round { duration, ..Round::default() };
        for tail in tails {
            round.bytes += tail.len;
            round.large_bytes += if self.is_large(tail) { tail.len } else { 0 };
        }
        let journaled_large = self.policy.journals_large();
        self.policy.observe(round);
        if journaled_large != self.policy.journals_large() {
            tracing::debug!(dir = %self.dir.display(), uses_journal = !journaled_large, "changed how large writes are flushed");
        }
    }

    /// Writes the tails of the targets for which journaling is cheaper than a sync.
    ///
    /// # Errors
    /// The disk has failed. As after a failed sync, the earlier contents of the block are then unknown.
    pub(crate) fn write(&mut self, targets: &[(Arc<dyn FlushTarget>, FlushHandle)]) -> io::Result<Written> {
        let mut written = Written::default();
        if !self.is_ready {
            return Ok(written);
        }
        let (mut tails, mut tails_len) = (Vec::new(), 0);
        for (index, (_, handle)) in targets.iter().enumerate() {
            let Some(tail) = handle.tail.as_ref().filter(|tail| self.wants(tail)) else { continue };
            if tail.len == 0 {
                written.journaled.insert(index);
            } else if tails_len + frame::encoded_len(tail) <= self.sizes.frame_max {
                tails_len += frame::encoded_len(tail);
                tails.push((index, tail));
            }
        }
        if tails.is_empty() {
            return Ok(written);
        }
        let written = self.write_frame(tails, written)?;
        for index in &written.journaled {
            let target = &targets[*index].0;
            if self.known.insert(address_of(target)) {
                self.members.push(Arc::downgrade(target));
            }
        }
        Ok(written)
    }

    /// Writes an empty tail at a log's `end`, which keeps replay from restoring the log's earlier tails beyond it.
    ///
    /// # Errors
    /// Same as [`Self::write`].
    pub(crate) fn write_end(
        &mut self,
        partition: &TopicPartition,
        topic_id: Uuid,
        end: Offset,
    ) -> io::Result<Written> {
        // Without a file there are no tails. An empty tail reads nothing, so any file serves as its source.
        let Some(file) = self.files.iter().find_map(|it| it.file.clone()) else {
            return Ok(Written::default());
        };
        let partition = partition.clone();
        let tail = Tail {
            partition,
            topic_id,
            from: end,
            epoch_before: None,
            file,
            position: 0,
            len: 0,
            last_batch_len: 0,
        };
        self.write_frame(vec![(0, &tail)], Written::default())
    }

    /// Writes `tails`, each with its target's index, and adds the result to `written`.
    fn write_frame(&mut self, mut tails: Vec<(usize, &Tail)>, mut written: Written) -> io::Result<Written> {
        let frame_len = frame::padded_len(tails.iter().map(|(_, tail)| frame::encoded_len(tail)).sum());
        let end = self.writer.position() + frame_len as u64;
        if end > self.full_at()
            && let Some(to_settle) = self.turn()
        {
            written.to_settle = to_settle;
        } else if end > self.sizes.file_max {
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
                tracing::warn!(log_dir = %self.dir.display(), %error, "failed to write the flush journal");
                written.journaled.clear();
            }
        }
        Ok(written)
    }

    /// Returns the generation that is currently being written.
    pub(crate) fn generation(&self) -> u64 {
        self.generation
    }

    /// Records that the log's own files are synced up to the end it had during `generation`. If that precedes
    /// the current file, the sync may have missed the log's last data in the other file, so the log must be
    /// settled again.
    pub(crate) fn synced(&mut self, target: &Arc<dyn FlushTarget>, generation: u64) {
        if generation == self.generation {
            self.settling.remove(&address_of(target));
        }
    }

    /// Returns the size beyond which the journal switches to the other file, as soon as that is settled.
    fn full_at(&self) -> u64 {
        let max = self.sizes.file_max;
        // A file that is abandoned without a new frame would still hold the frames of two generations ago.
        if self.writer.position() == 0 {
            return max;
        }
        // Rounds wait while a file grows, so it grows only as needed. Switching files costs one sync per log, so each log adds to the size.
        let wanted = max / 64 + max / 256 * self.members.len() as u64;
        let for_frames = if self.number < FRAMES_MIN { max / 4 } else { 0 };
        wanted.max(for_frames).max(self.files[self.current].prepared).min(max)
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

    /// Returns the current file, preallocated up to `end`.
    fn prepare(&mut self, end: u64) -> io::Result<Arc<dyn File>> {
        let (journal_file, name) = (&mut self.files[self.current], FILE_NAMES[self.current]);
        let file = match &journal_file.file {
            Some(file) => Arc::clone(file),
            None => {
                let file = self.fs.open(&self.dir.join(name), Open::CreateNew)?;
                self.fs.sync_dir(&self.dir)?;
                file.bypass_page_cache();
                journal_file.file.insert(file).clone()
            }
        };
        if journal_file.prepared < end {
            let to = end.next_multiple_of(self.sizes.step);
            file.allocate_zeroed(journal_file.prepared, to)?;
            journal_file.prepared = to;
        }
        Ok(file)
    }

    /// Switches to the other file if it is settled. Returns the logs to sync before the previous file can be
    /// reused.
    fn turn(&mut self) -> Option<Vec<Arc<dyn FlushTarget>>> {
        if !self.settling.is_empty() {
            return None;
        }
        // A log that was dropped needs no sync.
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

    use model::{Offset, TopicPartition, Uuid};

    use super::*;
    use crate::sim_fs::SimFs;

    #[test]
    fn the_smaller_the_batches_the_longer_the_tail_that_is_journaled() {
        let tail = |len, last_batch_len| Tail {
            partition: TopicPartition::new("orders", 0),
            topic_id: Uuid::from_u128(7),
            from: Offset(0),
            epoch_before: None,
            file: SimFs::new().open(Path::new("/any"), Open::CreateNew).unwrap(),
            position: 0,
            len,
            last_batch_len,
        };
        assert!(tail(20 << 10, 20 << 10).is_worth_journaling());
        assert!(tail(300 << 10, 1 << 10).is_worth_journaling());
        assert!(tail(5 * (16 << 10), 16 << 10).is_worth_journaling());
        assert!(!tail(300 << 10, 16 << 10).is_worth_journaling());
        assert!(!tail(64 << 10, 64 << 10).is_worth_journaling());
        assert!(!tail(16 << 20, 1 << 10).is_worth_journaling());
    }
}
