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

use super::bypass::Bypass;
use super::requests::Requests;
use super::{FlushTarget, Shared, Targets, offline};
use crate::fault::Fault;
use crate::flush_target::{Pending, Tail, TailId, TailSize};
use crate::fs::{BackgroundWrite, WriteListener, serving};
use crate::journal::{Frame, FrameLoad, FrameLogs, Journal, Tails, WriteError, encoded_len};
use crate::reader::LogSlice;
use crate::wakeups;

/// A thread that must not block leaves tails beyond this size of a frame to a writer thread. Copying them would delay its connections.
const INLINE_BYTES_MAX: usize = 256 << 10;

/// The journal, and a list that is reused so that a frame allocates little.
pub(super) struct Framing {
    pub(super) journal: Journal,
    requests: Requests,
    /// A thread is notifying the logs of ended frames. A second one could overtake it, and a log would find a gap before its tail.
    pub(super) is_reporting: bool,
}

/// The logs that were offered to a frame, sorted by what becomes of them.
#[derive(Default)]
struct Selection {
    tails: Tails,
    load: FrameLoad,
    direct: Targets,
    /// Bytes that the logs of `direct` have received since they were last offered.
    direct_bytes: usize,
    /// Left to a thread that may block.
    postponed: Targets,
    /// Dropped outside the lock, since a log may own the flusher.
    in_flight: Targets,
    /// The journal lacked room for a tail.
    is_full: bool,
}

impl Framing {
    pub(super) fn new(journal: Journal) -> Self {
        Self { journal, requests: Requests::default(), is_reporting: false }
    }
}

impl Selection {
    /// Takes the tails against which the caller has no `objection`, as far as they fit into the next frame. `bypassed` learns why each of the
    /// other logs needs a direct round.
    fn of(
        journal: &Journal,
        targets: impl IntoIterator<Item = Arc<dyn FlushTarget>>,
        may_block: bool,
        objection: impl Fn(TailSize) -> Option<Bypass>,
        bypassed: impl Fn(Bypass),
    ) -> Self {
        let (mut selection, mut len, room) = (Self::default(), 0, journal.room());
        for target in targets {
            if !may_block && len >= INLINE_BYTES_MAX {
                selection.postponed.push(target);
                continue;
            }
            let mut reason = None;
            let mut admits = |topic: &str, size: TailSize| {
                let end = len + encoded_len(topic, size.len);
                reason = objection(size).or((end > room).then_some(Bypass::Full));
                selection.is_full |= reason == Some(Bypass::Full);
                if reason.is_some() {
                    return false;
                }
                len = end;
                selection.load.bytes += size.len;
                selection.load.large_bytes += if journal.is_gatherable(size) { size.len } else { 0 };
                true
            };
            match target.take_tail(may_block, &mut admits) {
                Pending::Tail(tail) => selection.tails.push((Some(target), tail)),
                Pending::Files { new_bytes } => {
                    bypassed(reason.unwrap_or(Bypass::Files));
                    selection.direct.push(target);
                    selection.direct_bytes += new_bytes;
                }
                Pending::InFlight => selection.in_flight.push(target),
                Pending::WouldBlock => selection.postponed.push(target),
            }
        }
        selection
    }
}

fn if_too_long(size: TailSize) -> Option<Bypass> {
    (!size.is_worth_journaling()).then_some(Bypass::Long)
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
        let Framing { journal, requests, .. } = &mut *framing;
        std::mem::swap(requests, &mut self.requests.lock());
        // Frames are acknowledged in order, so small records would wait for a backlog that went through the journal.
        let is_congested = self.device.is_congested();
        let spares_disk =
            |size| is_congested && journal.is_large(size) || journal.gathers() && journal.is_gatherable(size);
        let objection = |size| if_too_long(size).or(spares_disk(size).then_some(Bypass::BusyDisk));
        let mut selection = match self.is_offline() {
            // A direct round reports that to each log.
            true => Selection { direct: requests.drain().collect(), ..Selection::default() },
            false => Selection::of(journal, requests.drain(), may_block, objection, |reason| {
                self.bypasses.add(reason);
            }),
        };
        let frame = self.frame_of(framing, &mut selection);
        self.sync_directly(selection.direct, selection.direct_bytes);
        if !selection.postponed.is_empty() {
            let mut requests = self.requests.lock();
            selection.postponed.into_iter().for_each(|target| requests.push(target));
            drop(requests);
            self.continue_on_thread();
        }
        frame
    }

    /// Builds the frame of a gathered round. Logs that it cannot take are added to `direct`.
    pub(super) fn build_frame_of_round(
        self: &Arc<Self>,
        targets: Targets,
        direct: &mut Targets,
    ) -> Option<Frame> {
        let framing = self.framing.lock();
        let mut selection = Selection::of(&framing.journal, targets, true, if_too_long, drop);
        let frame = self.frame_of(framing, &mut selection);
        // A tail also counts as in flight if its frame has failed.
        direct.extend([selection.direct, selection.in_flight, selection.postponed].into_iter().flatten());
        frame
    }

    /// Reserves a frame for the selected tails, releases the lock, and fills the frame.
    fn frame_of(
        self: &Arc<Self>,
        mut framing: MutexGuard<'_, Framing>,
        selection: &mut Selection,
    ) -> Option<Frame> {
        let (journal, now) = (&mut framing.journal, self.fs.now());
        if selection.is_full {
            journal.note_full();
        }
        let is_needed = !selection.tails.is_empty() || selection.is_full && journal.needs_release();
        let reserved =
            is_needed.then(|| journal.reserve(std::mem::take(&mut selection.tails), selection.load, now));
        self.is_journal_busy.store(journal.is_busy(), Ordering::SeqCst);
        if journal.begin_growth(now) && !self.spawn_growth() {
            journal.postpone_growth(now);
        }
        let (reservation, to_settle) = reserved.flatten()?;
        let filling = self.filling.read();
        drop(framing);
        let frame = reservation.fill(&mut selection.direct);
        drop(filling);
        self.settle(to_settle);
        Some(frame)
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
    pub(super) fn check_disk<'a>(self: &Arc<Self>, error: &'a WriteError) -> Option<&'a io::Error> {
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
                self.journal_failure.get_or_init(|| error.to_string());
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

    /// Notifies the logs of the frames that have ended in order, unless another thread is doing that and will find them.
    pub(super) fn report_frames(self: &Arc<Self>) {
        let mut is_reporter = false;
        let mut take_ended = |written_back| {
            let Framing { journal, is_reporting, .. } = &mut *serving::lock(&self.framing);
            if *is_reporting && !is_reporter {
                return None;
            }
            journal.policy.observe_write_back(written_back);
            let ended = journal.take_ended();
            is_reporter = ended.is_some();
            *is_reporting = is_reporter;
            self.is_journal_busy.store(journal.is_busy(), Ordering::SeqCst);
            ended.map(|(logs, is_durable)| (logs, is_durable, journal.write_back_step_max()))
        };
        wakeups::together(|| {
            let mut written_back = 0;
            while let Some((logs, is_durable, step_max)) = take_ended(written_back) {
                written_back = self.catch(|| self.report_frame(&logs, is_durable, step_max)).unwrap_or(0);
                if self.is_offline() {
                    self.fail(logs.into_iter().map(|(log, _)| log), &offline());
                }
            }
        });
    }

    /// Notifies the logs of one frame. Returns the bytes whose write-back has become due.
    fn report_frame(self: &Arc<Self>, logs: &FrameLogs, is_durable: bool, step_max: u64) -> u64 {
        if self.is_offline() {
            return 0;
        }
        let (mut unflushed, mut ranges) = (Vec::new(), Vec::new());
        for (log, tail) in logs {
            match is_durable.then(|| log.journaled(*tail, step_max)) {
                Some(Ok(range)) => ranges.extend(range),
                None | Some(Err(_)) => {
                    self.bypasses.add(Bypass::Refused);
                    unflushed.push(Arc::clone(log));
                }
            }
        }
        self.sync_directly(unflushed, 0);
        let bytes = ranges.iter().map(|range| range.to - range.from).sum();
        self.write_back(ranges);
        bytes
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
        let framing = self.framing.lock();
        // New records must not overwrite a truncated tail while an earlier frame still copies it.
        drop(self.filling.write());
        if !framing.journal.takes_truncation() {
            return false;
        }
        let mut selection = Selection { tails: vec![(None, tail)], ..Selection::default() };
        let Some(frame) = self.frame_of(framing, &mut selection) else { return false };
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
