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
//! Only the file that is not being written grows, in the background: a write to a growing file would wait for the file system's own
//! journal. Logs are synced directly while neither file has room, and until the journal of the previous process is settled. So are logs
//! with large tails, if the disk is faster that way (`policy.rs`).
//!
//! Several frames can be in flight. They share no block, and each write has its own result. This module decides and does no I/O: it
//! assigns frames their place, and releases their logs in order.

mod file;
mod frame;
mod location;
mod policy;
mod previous;
mod receipt;
mod reservation;

use std::collections::{HashSet, VecDeque};
use std::hash::{BuildHasher as _, RandomState};
use std::path::Path;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use platform::write_ring::Write;

use crate::flush_target::{FlushTarget, TailSize, address_of};
use crate::fs::{Fs, JournalSizes};
pub(crate) use file::{JournalFile, WriteError};
use frame::Stamp;
pub(crate) use frame::{JournaledTail, encoded_len};
pub(crate) use location::{LastUse, Location};
pub(crate) use policy::FrameLoad;
use policy::Policy;
pub(crate) use previous::{RecoveredTails, load};
use receipt::Receipt;
pub(crate) use reservation::{Frame, FrameLogs, Reservation, Tails};

/// Kafka ignores unknown files in a log directory. The names avoid the suffix `-0`, which would look like a
/// partition.
const FILE_NAMES: [&str; 2] = [".flush-journal.0", ".flush-journal.1"];
/// Large frames would fill a small file within a few rounds, and the logs would be synced almost as often as without a journal. So a file
/// takes this many frames, within a quarter of its limit: a start after a crash reads both files.
const FRAMES_MIN: u64 = 128;
/// Largest tail that is journaled whatever its batches. Writing a longer one twice usually costs more than syncing its log.
const TAIL_BYTES_MAX: usize = 32 << 10;
/// Limit for batches of up to `TAIL_BYTES_MAX`. It covers a Java producer with default settings, whose five requests of 16 KiB batches
/// leave it limited by the duration of a round, not by disk bandwidth.
const TAIL_OF_MEDIUM_BATCHES_MAX: usize = 128 << 10;
/// Limit for batches of up to `SMALL_BATCH_BYTES_MAX`. Their tail is long only after the disk stalled; syncing each log then would make the
/// next round longer still.
const TAIL_OF_SMALL_BATCHES_MAX: usize = 512 << 10;
const SMALL_BATCH_BYTES_MAX: usize = 4 << 10;

/// More frames in flight would shorten the wait for a free one by less than an eighth of a write.
pub(crate) const FRAMES_IN_FLIGHT_MAX: usize = 8;
/// One frame may be in flight for each such period that a write takes. On a faster disk, a further write costs more CPU time than it saves
/// waiting.
const WRITE_TIME_PER_FRAME: Duration = Duration::from_micros(300);
/// A file grows to at most this multiple of the other one, so that a short burst takes little disk space.
const GROWTH_FACTOR_MAX: u64 = 4;
/// The pause after a file has failed to grow.
const GROWTH_RETRY_DELAY: Duration = Duration::from_secs(10);
/// Limit on the journaled bytes of all logs whose write-back has not begun. Settling writes them at once, while frames wait.
const DEFERRED_BYTES_MAX: u64 = 25 << 20;
/// A buffer that grew beyond this for one large frame is freed afterwards.
const RETAINED_BYTES_MAX: usize = 512 << 10;

impl TailSize {
    /// Returns whether copying the tail into the journal is cheaper than syncing its log.
    pub(crate) fn is_worth_journaling(self) -> bool {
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
    sizes: JournalSizes,
    /// `None` while the files hold data from an earlier process.
    files: Option<[Arc<JournalFile>; 2]>,
    /// The files are outside the log directory, so their failure says nothing about its disk.
    is_on_own_device: bool,
    current: usize,
    /// Generation of the current file's frames. Incremented on each switch of files.
    generation: u64,
    /// Number and position of the next frame.
    number: u32,
    position: u64,
    /// For each file, the number of frames at its start that are durable.
    durable: [u32; 2],
    /// Oldest first.
    in_flight: VecDeque<InFlight>,
    next_id: u64,
    /// Moving average of the time that a frame's write takes.
    write_time: Duration,
    /// Logs with data in the current file. `known` holds their addresses.
    members: Vec<Weak<dyn FlushTarget>>,
    known: HashSet<usize>,
    /// Logs with data in the other file that have not been synced since.
    settling: HashSet<usize>,
    /// A durable frame states that the other file is settled. Only then may that be overwritten, or recovery would take it for damaged.
    is_other_released: bool,
    /// A tail has found no room since the current file's first frame.
    was_full: bool,
    /// A thread is extending a file.
    is_growing: bool,
    /// Time before which no file grows.
    grow_after: Duration,
    /// Reused between frames: allocating and zeroing one would cost more than copying the records.
    buffers: Vec<Vec<u8>>,
    pub(crate) policy: Policy,
}

struct InFlight {
    id: u64,
    stamp: Stamp,
    /// The index of its file, and its position there.
    place: (usize, u64),
    /// Set when the frame is filled.
    logs: Arc<OnceLock<FrameLogs>>,
    load: FrameLoad,
    began: Duration,
    /// `None` until the write has ended.
    is_durable: Option<bool>,
}

impl Journal {
    pub(crate) fn new(sizes: JournalSizes) -> Self {
        Self {
            sizes,
            files: None,
            is_on_own_device: false,
            current: 0,
            // Random, so that a record cannot imitate a frame.
            generation: RandomState::new().hash_one(()) >> 1,
            number: 0,
            position: 0,
            durable: [0; 2],
            in_flight: VecDeque::new(),
            next_id: 0,
            write_time: Duration::ZERO,
            members: Vec::new(),
            known: HashSet::new(),
            settling: HashSet::new(),
            is_other_released: true,
            was_full: false,
            is_growing: false,
            grow_after: Duration::ZERO,
            buffers: Vec::new(),
            policy: Policy::default(),
        }
    }

    /// Enables the journal in `dir`, once that holds no data from an earlier process.
    pub(crate) fn begin(&mut self, fs: &Arc<dyn Fs>, dir: &Path, log_dir: &Path) {
        let receipt = |name| Receipt { path: Receipt::path_of(log_dir, name), generation: self.generation };
        self.files = Some(
            FILE_NAMES.map(|name| Arc::new(JournalFile::new(Arc::clone(fs), dir.join(name), receipt(name)))),
        );
        self.is_on_own_device = dir != log_dir;
        // The first generation has only the empty frame that each new file begins with.
        self.generation += 1;
    }

    /// Disables the journal, on which no log may depend. Returns its files.
    pub(crate) fn end(&mut self) -> Option<[Arc<JournalFile>; 2]> {
        self.files.take()
    }

    pub(crate) fn is_on_own_device(&self) -> bool {
        self.is_on_own_device
    }

    /// Disables the journal for good, unless it is already. Returns the logs that must be synced, because they depend on it.
    pub(crate) fn abandon(&mut self) -> Option<Vec<Arc<dyn FlushTarget>>> {
        self.files.take()?;
        let members = self.turn();
        self.is_other_released = true;
        Some(members)
    }

    /// Returns whether large tails are left to gathered rounds. A journal on its own device takes no bandwidth from the logs.
    pub(crate) fn gathers(&self) -> bool {
        !self.is_on_own_device && self.policy.gathers()
    }

    /// Returns whether some disks are faster if the tail's log is synced directly. Many small batches are the backlog of a stall.
    pub(crate) fn is_large(&self, tail: TailSize) -> bool {
        tail.len >= self.sizes.large_tail && tail.last_batch_len > self.sizes.large_tail / 2
    }

    /// Returns whether gathered rounds would take the tail.
    pub(crate) fn is_gatherable(&self, tail: TailSize) -> bool {
        tail.last_batch_len >= self.sizes.medium_batch
    }

    /// Returns whether the next frame must wait until one in flight has ended.
    pub(crate) fn is_busy(&self) -> bool {
        let by_time = self.write_time.as_micros() / WRITE_TIME_PER_FRAME.as_micros();
        self.in_flight.len() as u128 >= by_time.clamp(1, FRAMES_IN_FLIGHT_MAX as u128)
    }

    /// Returns the largest sum of [`encoded_len`] that the next frame can take. One block stays free for [`Self::needs_release`].
    pub(crate) fn room(&self) -> usize {
        let [current, other] = self.lens();
        let free = current.saturating_sub(self.position).max(if self.is_other_released { other } else { 0 });
        let free = usize::try_from(free).unwrap_or(usize::MAX);
        free.saturating_sub(self.sizes.block + frame::OVERHEAD_LEN).min(self.sizes.frame_max)
    }

    /// Returns whether only a frame's statement keeps the other file from being reused. If no tail fits, an empty frame must make it.
    pub(crate) fn needs_release(&self) -> bool {
        let has_block = self.position < self.sizes.file_max;
        self.settling.is_empty() && !self.is_other_released && self.in_flight.is_empty() && has_block
    }

    /// Returns whether a truncation can and must be marked. The mark may exceed [`Self::room`], because its writer waits for the disk anyway.
    pub(crate) fn takes_truncation(&self) -> bool {
        let has_room =
            self.is_other_released || self.position + 2 * self.sizes.block as u64 <= self.sizes.file_max;
        // A journal that this process has not written holds no tail of it.
        has_room && self.next_id > 0
    }

    /// Assigns the next frame its place. `tails` must fit into [`Self::room`]. Also returns the logs to sync in the background, so that the
    /// file that holds their data can be reused. Returns `None` if the journal is not enabled.
    pub(crate) fn reserve(
        &mut self,
        tails: Tails,
        load: FrameLoad,
        began: Duration,
    ) -> Option<(Reservation, Vec<Arc<dyn FlushTarget>>)> {
        self.files.as_ref()?;
        let block = self.sizes.block;
        let tails_len: usize =
            tails.iter().map(|(_, tail)| encoded_len(&tail.partition.topic, tail.id.len)).sum();
        let len = (tails_len + frame::OVERHEAD_LEN).next_multiple_of(block);
        let fits = self.position + (len + block) as u64 <= self.lens()[0];
        let to_settle = if !fits && self.is_other_released { self.turn() } else { Vec::new() };
        let file = Arc::clone(&self.files.as_ref()?[self.current]);
        let stamp = Stamp {
            generation: self.generation,
            number: self.number,
            durable: self.durable[self.current],
            needed_before: (!self.settling.is_empty()).then_some(self.durable[1 - self.current]),
        };
        for log in tails.iter().flat_map(|(log, _)| log).filter(|log| self.known.insert(address_of(log))) {
            self.members.push(Arc::downgrade(log));
        }
        let (id, at, logs) = (self.next_id, self.position, Arc::default());
        let place = (self.current, at);
        self.in_flight.push_back(InFlight {
            id,
            stamp,
            place,
            logs: Arc::clone(&logs),
            load,
            began,
            is_durable: None,
        });
        (self.next_id, self.number, self.position) = (id + 1, self.number + 1, at + len as u64);
        let buffer = self.buffers.pop().unwrap_or_default();
        Some((Reservation { id, stamp, file, at, len, block, buffer, tails, logs }, to_settle))
    }

    /// Returns the file of a frame in flight.
    pub(crate) fn file_of(&self, id: u64) -> Option<Arc<JournalFile>> {
        let frame = self.in_flight.iter().find(|frame| frame.id == id)?;
        Some(Arc::clone(&self.files.as_ref()?[frame.place.0]))
    }

    /// Records the result of a frame's write. Returns how long it took.
    pub(crate) fn end_write(&mut self, write: Write<u64>, is_durable: bool, now: Duration) -> Duration {
        if write.buffer.len() <= RETAINED_BYTES_MAX && self.buffers.len() < FRAMES_IN_FLIGHT_MAX {
            self.buffers.push(write.buffer);
        }
        let Some(frame) = self.in_flight.iter_mut().find(|frame| frame.id == write.context) else {
            return Duration::ZERO;
        };
        frame.is_durable = Some(is_durable);
        let duration = now.saturating_sub(frame.began);
        if is_durable {
            self.write_time = (self.write_time * 7 + duration) / 8;
            self.policy.observe_zeros(take_zeroed(self.files.as_ref()));
            self.policy.observe_frame(frame.load, frame.began, now);
        }
        duration
    }

    /// Records a direct round that has synced `bytes`.
    pub(crate) fn observe_round(&mut self, bytes: usize, began: Duration, now: Duration) {
        self.policy.observe_zeros(take_zeroed(self.files.as_ref()));
        self.policy.observe_round(bytes, began, now);
    }

    /// Takes the oldest frame if its write has ended. Returns its logs and whether it is durable.
    pub(crate) fn take_ended(&mut self) -> Option<(FrameLogs, bool)> {
        let is_durable = self.in_flight.front()?.is_durable?;
        let InFlight { stamp, place: (file, position), logs, .. } = self.in_flight.pop_front()?;
        let is_current = stamp.generation == self.generation;
        if is_durable {
            self.durable[file] += u32::from(self.durable[file] == stamp.number);
            self.is_other_released |= is_current && stamp.needed_before.is_none();
        } else if is_current && self.in_flight.is_empty() {
            // The next frame replaces this one. If a later one had begun, the gap would stay, which recovery accepts.
            (self.number, self.position) = (stamp.number, position);
        }
        Some((Arc::into_inner(logs).and_then(OnceLock::into_inner).unwrap_or_default(), is_durable))
    }

    /// Returns how many journaled bytes a log may collect before their write-back begins.
    pub(crate) fn write_back_step_max(&self) -> u64 {
        DEFERRED_BYTES_MAX / self.members.len().max(1) as u64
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

    /// Records that a tail has found no room, so that the other file grows.
    pub(crate) fn note_full(&mut self) {
        self.was_full |= self.lens()[1] > 0 && self.room() < self.sizes.frame_max;
    }

    /// Returns whether the caller must start a thread that serves [`Self::next_growth`].
    pub(crate) fn begin_growth(&mut self, now: Duration) -> bool {
        !self.is_growing && self.next_growth(now).is_some()
    }

    /// Returns a file and the length to extend it to. After `None`, the thread must end.
    pub(crate) fn next_growth(&mut self, now: Duration) -> Option<(Arc<JournalFile>, u64)> {
        let (index, len) = match self.lens() {
            [0, _] => (self.current, self.sizes.file_min),
            [current, _] => (1 - self.current, self.wanted_len(current)),
        };
        let file = self.files.as_ref().map(|files| &files[index]);
        let file = file.filter(|file| file.len() < len && now >= self.grow_after);
        self.is_growing = file.is_some();
        file.map(|file| (Arc::clone(file), len))
    }

    /// Records that growth has failed, and that its thread ends.
    pub(crate) fn postpone_growth(&mut self, now: Duration) {
        (self.is_growing, self.grow_after) = (false, now + GROWTH_RETRY_DELAY);
    }

    /// Returns the length that the other file should have, judging by the use of the current one.
    fn wanted_len(&self, current: u64) -> u64 {
        let JournalSizes { file_min, file_max, .. } = self.sizes;
        if self.position < current / 4 && !self.was_full {
            return file_min;
        }
        // Switching files costs one sync per log, so each log adds to the length.
        let for_logs = file_max / 256 * self.members.len() as u64;
        let for_frames = (self.position / u64::from(self.number.max(1)) * FRAMES_MIN).min(file_max / 4);
        let wanted = for_logs.max(for_frames).max(if self.was_full { 2 * current } else { 0 });
        wanted.next_power_of_two().min(GROWTH_FACTOR_MAX * current).clamp(file_min, file_max)
    }

    /// Returns the lengths of the current and the other file that are ready for frames.
    fn lens(&self) -> [u64; 2] {
        self.files
            .as_ref()
            .map_or([0; 2], |files| [self.current, 1 - self.current].map(|index| files[index].len()))
    }

    /// Switches to the other file. Returns the logs to sync before the previous file can be reused.
    fn turn(&mut self) -> Vec<Arc<dyn FlushTarget>> {
        // A log that was dropped needs no sync.
        let members: Vec<_> = self.members.drain(..).filter_map(|member| member.upgrade()).collect();
        self.known.clear();
        self.settling = members.iter().map(address_of).collect();
        self.current = 1 - self.current;
        self.generation += 1;
        (self.number, self.position, self.durable[self.current]) = (0, 0, 0);
        (self.is_other_released, self.was_full) = (false, false);
        members
    }
}

fn take_zeroed(files: Option<&[Arc<JournalFile>; 2]>) -> u64 {
    files.into_iter().flatten().map(|file| file.take_zeroed()).sum()
}

#[test]
fn the_smaller_the_batches_the_longer_the_tail_that_is_journaled() {
    let is_worth_journaling = |len, last_batch_len| TailSize { len, last_batch_len }.is_worth_journaling();
    assert!(is_worth_journaling(20 << 10, 20 << 10));
    assert!(is_worth_journaling(300 << 10, 1 << 10));
    assert!(is_worth_journaling(5 * (16 << 10), 16 << 10));
    assert!(!is_worth_journaling(300 << 10, 16 << 10));
    assert!(!is_worth_journaling(64 << 10, 64 << 10));
    assert!(!is_worth_journaling(16 << 20, 1 << 10));
}
