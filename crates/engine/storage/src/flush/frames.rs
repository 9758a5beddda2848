//! Turns flush requests into frames of the journal, and reports their results.
//!
//! The thread that requests a flush builds the frame itself, and starts its write in the background (`File::begin_write`). Whatever it
//! cannot do without blocking goes to the writer threads (`writers.rs`). Either way, a write ends in `end_frame`, which notifies the logs in
//! the order of the frames.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Wake;

use bytes::Bytes;
use model::{Offset, TopicPartition, Uuid};
use parking_lot::MutexGuard;
use platform::write_ring::Write;

use super::requests::Requests;
use super::{Shared, offline};
use crate::fault::Fault;
use crate::flush_target::{FlushTarget, Pending, Tail, TailId, TailSize, WriteBack};
use crate::fs::{BackgroundWrite, WriteListener, serving};
use crate::journal::{Effects, Frame, FrameLogs, Journal, Round, WriteError, encoded_len};
use crate::reader::LogSlice;
use crate::wakeups;

/// A thread that must not block leaves tails beyond this size of a frame to a writer thread. Copying them would delay its connections.
const INLINE_BYTES_MAX: usize = 256 << 10;

/// The journal, and lists that are reused so that a frame allocates little.
pub(super) struct Framing {
    pub(super) journal: Journal,
    requests: Requests,
    tails: Vec<(Option<Arc<dyn FlushTarget>>, Tail)>,
}

/// The logs of a round that are not in its frame.
#[derive(Default)]
struct Others {
    direct: Vec<Arc<dyn FlushTarget>>,
    /// Left to a thread that may block.
    postponed: Vec<Arc<dyn FlushTarget>>,
    /// Dropped outside the lock, since a log may own the flusher.
    in_flight: Vec<Arc<dyn FlushTarget>>,
    /// The journal lacked room for a tail.
    is_full: bool,
}

impl Framing {
    pub(super) fn new(journal: Journal) -> Self {
        Self { journal, requests: Requests::default(), tails: Vec::new() }
    }

    /// Moves the tails of `requests` that fit into the next frame to `tails`, and adds their sizes to `round`.
    fn take_tails(&mut self, may_block: bool, round: &mut Round) -> Others {
        let (mut others, mut len, room) = (Others::default(), 0, self.journal.room());
        for target in self.requests.drain() {
            if !may_block && len >= INLINE_BYTES_MAX {
                others.postponed.push(target);
                continue;
            }
            let mut admits = |topic: &str, size: TailSize| {
                let (is_wanted, end) = (self.journal.wants(size), len + encoded_len(topic, size.len));
                others.is_full |= is_wanted && end > room;
                if !is_wanted || end > room {
                    return false;
                }
                len = end;
                round.bytes += size.len;
                round.large_bytes += if self.journal.is_large(size) { size.len } else { 0 };
                true
            };
            match target.take_tail(may_block, &mut admits) {
                Pending::Tail(tail) => self.tails.push((Some(target), tail)),
                Pending::Files => others.direct.push(target),
                Pending::InFlight => others.in_flight.push(target),
                Pending::WouldBlock => others.postponed.push(target),
            }
        }
        others
    }
}

/// Deferred until the requesting thread has made all its appends.
impl Wake for Shared {
    fn wake(self: Arc<Self>) {
        self.begin_frame();
    }
}

impl WriteListener for Shared {
    fn written(self: Arc<Self>, write: Write<u64>, result: io::Result<()>) {
        match result {
            // io_uring has failures of its own, so a thread repeats the write.
            Err(error) if Fault::of(&error) != Fault::Broken => {
                let file = serving::lock(&self.framing).journal.file_of(write.context);
                file.map(|file| Frame { file, write })
                    .into_iter()
                    .for_each(|frame| self.write_on_thread(frame));
            }
            result => {
                self.end_frame(write, self.is_written(result.map_err(WriteError::Write)));
                self.begin_frame();
            }
        }
    }
}

impl Shared {
    /// Begins a frame if logs are waiting and the journal is not busy. Never blocks, and calls no listener, so the caller may hold any lock.
    pub(super) fn begin_frame(self: &Arc<Self>) {
        if self.requests.lock().is_empty() {
            return;
        }
        let Some(framing) = self.framing.try_lock() else { return self.continue_on_thread() };
        if framing.journal.is_busy() {
            return;
        }
        let Some(Frame { file, write }) = self.catch(|| self.build_frame(framing, false)).flatten() else {
            return;
        };
        if let Err(refused) = file.begin_write(BackgroundWrite::new(write, Arc::clone(self) as _)) {
            self.write_on_thread(Frame { file, write: refused.into_write() });
        }
    }

    /// Takes the waiting logs. Returns a frame with their tails, and queues the logs that need a direct sync.
    pub(super) fn build_frame(
        self: &Arc<Self>,
        mut framing: MutexGuard<'_, Framing>,
        may_block: bool,
    ) -> Option<Frame> {
        std::mem::swap(&mut framing.requests, &mut self.requests.lock());
        let requested = framing.requests.requested();
        let mut round = Round { requested, began: self.fs.now(), ..Round::default() };
        let mut others = match self.is_offline() {
            // A direct round reports that to each log.
            true => Others { direct: framing.requests.drain().collect(), ..Others::default() },
            false => framing.take_tails(may_block, &mut round),
        };
        let (Framing { journal, tails, .. }, mut effects) = (&mut *framing, Effects::default());
        let is_needed = !tails.is_empty() || others.is_full && journal.needs_release();
        let frame = is_needed.then(|| journal.begin_frame(tails, round, &mut effects)).flatten();
        self.is_journal_busy.store(journal.is_busy(), Ordering::SeqCst);
        drop(framing);
        others.direct.append(&mut effects.unreadable);
        self.sync_directly(others.direct, requested);
        self.apply(effects);
        if !others.postponed.is_empty() {
            let mut requests = self.requests.lock();
            others.postponed.into_iter().for_each(|target| requests.push(target, requested));
            drop(requests);
            self.continue_on_thread();
        }
        frame
    }

    fn apply(self: &Arc<Self>, effects: Effects) {
        self.settle(effects.to_settle);
        if let Some((file, len)) = effects.to_grow {
            let shared = Arc::clone(self);
            // On a full disk, the frame that needs the space tries again and reports the error.
            self.add_chore(Box::new(move || {
                if let Err(error) = file.grow(len) {
                    shared.check_disk(&error);
                }
            }));
        }
    }

    /// Writes a frame, and returns whether it is durable. Blocks on disk I/O.
    pub(super) fn write_frame(self: &Arc<Self>, frame: &Frame) -> bool {
        let Write { buffer, range, at, .. } = &frame.write;
        !self.is_offline() && self.is_written(frame.file.write(&buffer[range.clone()], *at))
    }

    fn is_written(self: &Arc<Self>, result: Result<(), WriteError>) -> bool {
        let Err(error) = result else { return true };
        if let Some(error) = self.check_disk(&error) {
            // A full disk is reported by the logs' own writes, not by their copies.
            tracing::warn!(log_dir = %self.dir.display(), %error, "failed to write the flush journal");
        }
        false
    }

    /// Stops using the journal's disk if it has failed. Otherwise returns the error.
    fn check_disk<'a>(self: &Arc<Self>, error: &'a WriteError) -> Option<&'a io::Error> {
        match error {
            WriteError::Write(error) if Fault::of(error) != Fault::Broken => return Some(error),
            WriteError::Write(error) | WriteError::Sync(error) => self.journal_failed(error),
        }
        None
    }

    fn journal_failed(self: &Arc<Self>, error: &io::Error) {
        let mut framing = serving::lock(&self.framing);
        let abandoned = framing.journal.is_on_own_device().then(|| framing.journal.abandon());
        drop(framing);
        match abandoned {
            None => self.take_offline(error),
            Some(None) => {}
            Some(Some(logs)) => {
                tracing::error!(log_dir = %self.dir.display(), %error, "the flush journal's device has failed; syncing each log directly until a restart");
                self.settle(logs);
            }
        }
    }

    /// Records the result of a frame's write, and notifies the logs of the frames that have ended in order.
    pub(super) fn end_frame(self: &Arc<Self>, write: Write<u64>, is_durable: bool) {
        self.end_write(write, is_durable);
        self.report_frames();
    }

    fn end_write(&self, write: Write<u64>, is_durable: bool) {
        let duration = serving::lock(&self.framing).journal.end_write(write, is_durable, self.fs.now());
        if is_durable {
            self.fs.observe_flush(duration);
            self.rounds.fetch_add(1, Ordering::Relaxed);
            self.files_synced.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(super) fn report_frames(self: &Arc<Self>) {
        let take_ended = || {
            let journal = &mut serving::lock(&self.framing).journal;
            let ended = journal.take_ended(self.fs.now());
            self.is_journal_busy.store(journal.is_busy(), Ordering::SeqCst);
            ended
        };
        wakeups::together(|| {
            while let Some((logs, is_durable)) = take_ended() {
                self.catch(|| self.report_frame(&logs, is_durable));
                if self.is_offline() {
                    self.fail(logs.into_iter().map(|(log, _)| log), &offline());
                }
            }
        });
    }

    fn report_frame(self: &Arc<Self>, logs: &FrameLogs, is_durable: bool) {
        if self.is_offline() {
            return;
        }
        let mut unflushed = Vec::new();
        for (log, tail) in logs {
            match is_durable.then(|| log.journaled(*tail)) {
                Some(Ok(None)) => {}
                Some(Ok(Some(WriteBack { file, from, to }))) => {
                    self.add_chore(Box::new(move || file.begin_write_back(from, to)));
                }
                None | Some(Err(_)) => unflushed.push(Arc::clone(log)),
            }
        }
        self.sync_directly(unflushed, self.fs.now());
    }

    /// Writes an empty tail at a log's `end`, which keeps replay from restoring the log's earlier tails beyond it. Returns whether that is
    /// durable. Blocks on disk I/O.
    pub(super) fn write_end(
        self: &Arc<Self>,
        partition: &TopicPartition,
        topic_id: Uuid,
        end: Offset,
    ) -> bool {
        let (id, batches) = (TailId { from: end, ..TailId::default() }, LogSlice::of_bytes(Bytes::new()));
        let tail = Tail { partition: partition.clone(), topic_id, id, epoch_before: None, batches };
        let (mut effects, began) = (Effects::default(), self.fs.now());
        let mut framing = self.framing.lock();
        // A journal that this process has not written holds no tail of it.
        let has_room =
            framing.journal.is_in_use() && framing.journal.room() >= encoded_len(&partition.topic, 0);
        let round = Round { requested: began, began, ..Round::default() };
        let frame =
            has_room.then(|| framing.journal.begin_frame(&mut vec![(None, tail)], round, &mut effects));
        drop(framing);
        let Some(frame) = frame.flatten() else { return false };
        self.apply(effects);
        let is_durable = self.write_frame(&frame);
        self.end_write(frame.write, is_durable);
        // The caller may hold its partition's lock, so another thread notifies the logs of the frames that waited for this one.
        if self.fs.flushes_manually() {
            self.report_frames();
        } else {
            self.continue_on_thread();
        }
        is_durable
    }
}
