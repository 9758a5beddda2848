//! Keeps a disk's queue short while small records are written to it.
//!
//! A sync queues all of a file's dirty bytes at once, and the next write of the flush journal waits behind them: for a second, if the disk's
//! backlog is full. So large write-backs go in *steps* of an eighth of the backlog's bound, each after the previous one has completed.
//! That leaves the disk idle for one latency per step, so it is done only while the journal takes small frames.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::Mutex;

const STEPS_PER_BOUND: u64 = 8;
/// A frame of up to this size has records whose latency matters.
const SMALL_FRAME_BYTES_MAX: usize = 64 << 10;
/// A sync of up to this many bytes does not wait for its turn.
pub(super) const UNPACED_BYTES_MAX: u64 = 64 << 10;
/// Number of the device's checks for which such a frame turns pacing on: a minute.
const PACED_CHECKS: u32 = 120;

#[derive(Debug, Default)]
pub(super) struct Pacer {
    checks_left: AtomicU32,
    /// Bytes of all files whose write-back has begun since a thread last waited for one. The lock is held during that wait.
    queued_bytes: Mutex<u64>,
}

impl Pacer {
    #[inline]
    pub(super) fn note_frame(&self, bytes: usize) {
        if bytes <= SMALL_FRAME_BYTES_MAX {
            self.checks_left.store(PACED_CHECKS, Ordering::Relaxed);
        }
    }

    /// Lets the time of one check pass.
    pub(super) fn age(&self) {
        self.checks_left.update(Ordering::Relaxed, Ordering::Relaxed, |checks| checks.saturating_sub(1));
    }

    /// Returns the size of a step for a backlog with this bound, or `None` if write-backs are not paced.
    pub(super) fn step_bytes(&self, bound: u64) -> Option<u64> {
        (self.checks_left.load(Ordering::Relaxed) > 0).then_some(bound / STEPS_PER_BOUND)
    }

    /// Calls `write_back` with each part of the range, and whether to wait for that part. The small ranges of many files add up to a step.
    pub(super) fn write_back(
        &self,
        mut range: Range<u64>,
        step_bytes: u64,
        mut write_back: impl FnMut(Range<u64>, bool) -> io::Result<()>,
    ) -> io::Result<()> {
        while !range.is_empty() {
            let part = range.start..range.end.min(range.start + step_bytes);
            range.start = part.end;
            let mut queued_bytes = self.queued_bytes.lock();
            *queued_bytes += part.end - part.start;
            let must_wait = *queued_bytes >= step_bytes;
            if must_wait {
                *queued_bytes = 0;
            }
            write_back(part, must_wait)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_small_frames_turn_pacing_on_and_not_for_ever() {
        let pacer = Pacer::default();
        pacer.note_frame(1 << 20);
        assert_eq!(pacer.step_bytes(800), None);
        pacer.note_frame(4096);
        assert_eq!(pacer.step_bytes(800), Some(100));
        (0..PACED_CHECKS).for_each(|_| pacer.age());
        assert_eq!(pacer.step_bytes(800), None);
    }

    #[test]
    fn a_write_back_waits_once_per_step_across_files() {
        let pacer = Pacer::default();
        let steps = |range| {
            let mut steps = Vec::new();
            let note = |part, must_wait| {
                steps.push((part, must_wait));
                Ok(())
            };
            pacer.write_back(range, 100, note).unwrap();
            steps
        };
        assert_eq!(steps(10..260), [(10..110, true), (110..210, true), (210..260, false)]);
        assert_eq!(steps(0..30), [(0..30, false)]);
        assert_eq!(steps(0..30), [(0..30, true)]);
        assert_eq!(steps(30..30), []);
    }
}
