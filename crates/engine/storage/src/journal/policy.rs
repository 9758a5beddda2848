//! Decides how large tails become durable, from the time that their records wait. Pure.
//!
//! The journal writes each byte twice, in few requests. A direct sync writes it once, in more. Which is faster depends on the disk's
//! limits, which no system reports. So while records queue for the disk, the policy tries the other ways and keeps the best:
//!
//! ```text
//! steady ── due, or another way was much faster ─▶ trial: one window to pay off earlier writes, one to measure ─▶ steady, in the better way
//! ```
//!
//! A light load always uses the journal, and sees no trials.

use std::time::Duration;

/// The length of a measurement. It spans several periods of a volume's rate limiter.
const WINDOW: Duration = Duration::from_millis(250);
/// Windows between two trials.
const STEADY_WINDOWS_MIN: u32 = 2;
/// Windows until a way that was slower is tried again. The interval doubles with each such trial.
const INTERVAL_MIN: u32 = 32;
const INTERVAL_MAX: u32 = 128;
/// A way wins its trial if records wait at most this share of the time.
const SWITCH_BELOW: f64 = 0.9;
/// A way is tried at once if records waited at most this share of the time when it was last used.
const RETRY_BELOW: f64 = 0.75;
/// A direct round takes at least this many writes in a row: the records, and then the file's metadata.
const DIRECT_WRITES_MIN: u32 = 2;

/// A way to make large tails durable. They are tried in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    Journal,
    /// Like `Direct`, but a round first waits for the producers that the previous one has answered. Fewer, larger rounds suit a disk that
    /// limits requests.
    Gathered,
    /// Each log's own files are synced.
    Direct,
}

const WAYS: [Way; 3] = [Way::Journal, Way::Gathered, Way::Direct];

/// One flush round. Times are those of `Fs::now`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Round {
    /// The mean time at which its flushes were requested.
    pub(crate) requested: Duration,
    pub(crate) began: Duration,
    /// Size of all tails.
    pub(crate) bytes: usize,
    /// Size of the tails that the policy decides about.
    pub(crate) large_bytes: usize,
}

#[derive(Debug)]
pub(crate) struct Policy {
    /// A load is light if fewer bytes wait for the disk on average.
    waiting_bytes_min: usize,
    best: Way,
    /// The way on trial, and whether its first window is over.
    trial: Option<(Way, bool)>,
    /// For each way, the mean wait of a byte in seconds when it was last used, or 0.
    waits: [f64; 3],
    /// The way whose periodic trial was last.
    last_tried: Way,
    steady_windows: u32,
    interval: u32,
    fastest_write: Duration,
    window: Window,
}

#[derive(Debug, Default)]
struct Window {
    began: Duration,
    bytes: usize,
    large_bytes: usize,
    /// The sum of the waits of all bytes.
    byte_seconds: f64,
}

impl Policy {
    pub(super) fn new(waiting_bytes_min: usize) -> Self {
        Self {
            waiting_bytes_min,
            best: Way::Journal,
            trial: None,
            waits: [0.0; 3],
            last_tried: Way::Journal,
            steady_windows: 0,
            interval: INTERVAL_MIN,
            fastest_write: Duration::ZERO,
            window: Window::default(),
        }
    }

    pub(crate) fn way(&self) -> Way {
        self.trial.map_or(self.best, |(way, _)| way)
    }

    /// Records how long the disk took for one frame.
    pub(super) fn observe_write(&mut self, duration: Duration) {
        if self.fastest_write.is_zero() || duration < self.fastest_write {
            self.fastest_write = duration;
        }
    }

    /// Records a round that has ended at `now`.
    pub(crate) fn observe(&mut self, round: Round, now: Duration) {
        let window = &mut self.window;
        if window.bytes == 0 {
            window.began = round.requested;
        }
        window.bytes += round.bytes;
        window.large_bytes += round.large_bytes;
        window.byte_seconds += round.bytes as f64 * now.saturating_sub(round.requested).as_secs_f64();
        let elapsed = now.saturating_sub(window.began);
        if elapsed < WINDOW || window.bytes == 0 {
            return;
        }
        let Window { bytes, large_bytes, byte_seconds, .. } = std::mem::take(window);
        let (wait, before) = (byte_seconds / bytes as f64, self.way());
        let is_light = byte_seconds / elapsed.as_secs_f64() < self.waiting_bytes_min as f64;
        let is_unbeatable =
            before == Way::Journal && wait < (self.fastest_write * DIRECT_WRITES_MIN).as_secs_f64();
        // Small tails share the journal's write anyway.
        if is_light || is_unbeatable || large_bytes <= bytes / 2 {
            (self.best, self.trial, self.steady_windows) = (Way::Journal, None, 0);
        } else {
            self.step(wait);
        }
        if self.way() != before {
            tracing::debug!(way = ?self.way(), ?before, wait_ms = wait * 1e3, "changed how large writes are flushed");
        }
    }

    fn step(&mut self, wait: f64) {
        match self.trial.take() {
            Some((way, false)) => self.trial = Some((way, true)),
            Some((way, true)) => {
                self.waits[way as usize] = wait;
                if wait < self.waits[self.best as usize] * SWITCH_BELOW {
                    self.best = way;
                }
                self.steady_windows = 0;
            }
            None => {
                let known = &mut self.waits[self.best as usize];
                *known = if self.steady_windows == 0 { wait } else { (*known * 3.0 + wait) / 4.0 };
                self.steady_windows += 1;
                self.trial = self.next_trial().map(|way| (way, false));
            }
        }
    }

    fn next_trial(&mut self) -> Option<Way> {
        if self.steady_windows < STEADY_WINDOWS_MIN {
            return None;
        }
        let (best, waits) = (self.best, self.waits);
        let promising =
            WAYS.into_iter().filter(|way| waits[*way as usize] < waits[best as usize] * RETRY_BELOW);
        let promising = promising.min_by(|a, b| waits[*a as usize].total_cmp(&waits[*b as usize]));
        if promising.is_some() || self.steady_windows < self.interval {
            return promising;
        }
        self.interval = INTERVAL_MAX.min(2 * self.interval);
        self.last_tried =
            WAYS.into_iter().cycle().skip(self.last_tried as usize + 1).find(|way| *way != best)?;
        Some(self.last_tried)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Disk {
        policy: Policy,
        now: Duration,
    }

    impl Disk {
        fn new(write_ms: u64) -> Self {
            let mut policy = Policy::new(32 << 10);
            policy.observe_write(Duration::from_millis(write_ms));
            Self { policy, now: Duration::ZERO }
        }

        /// Runs one round after another, each taking the `round_ms` of its way. Returns each way's percentage of the time.
        fn run(
            &mut self,
            seconds: u64,
            round_ms: [u64; 3],
            (bytes, large_bytes): (usize, usize),
        ) -> [u64; 3] {
            let (mut spent, end) = ([0; 3], self.now + Duration::from_secs(seconds));
            while self.now < end {
                let (way, began) = (self.policy.way() as usize, self.now);
                self.now += Duration::from_millis(round_ms[way]);
                spent[way] += round_ms[way];
                self.policy.observe(Round { requested: began, began, bytes, large_bytes }, self.now);
            }
            spent.map(|ms| ms / (seconds * 10))
        }
    }

    const HEAVY: (usize, usize) = (480 << 10, 480 << 10);

    #[test]
    fn the_fastest_way_is_used_and_a_change_of_the_disk_is_noticed() {
        let mut disk = Disk::new(1);
        assert!(disk.run(10, [8, 4, 6], HEAVY)[Way::Gathered as usize] >= 80, "bandwidth is the limit");
        disk.run(120, [8, 5, 3], HEAVY);
        assert!(
            disk.run(60, [8, 5, 3], HEAVY)[Way::Direct as usize] >= 95,
            "only a periodic trial shows this"
        );
        disk.run(5, [3, 12, 16], HEAVY);
        assert!(disk.run(60, [3, 12, 16], HEAVY)[Way::Journal as usize] >= 95, "requests are the limit");
        assert!(disk.run(60, [3, 3, 3], HEAVY)[Way::Journal as usize] >= 95, "a tie changes nothing");
    }

    #[test]
    fn there_is_no_trial_that_cannot_pay() {
        let lone_batch = (9 << 10, 9 << 10);
        assert_eq!(Disk::new(1).run(60, [8, 4, 4], lone_batch), [100, 0, 0]);
        assert_eq!(
            Disk::new(1).run(60, [8, 4, 4], (480 << 10, 100 << 10)),
            [100, 0, 0],
            "mostly small tails"
        );
        assert_eq!(
            Disk::new(5).run(60, [8, 4, 4], HEAVY),
            [100, 0, 0],
            "records wait for little more than one write"
        );
    }

    #[test]
    fn a_load_that_returns_finds_its_way_again_at_once() {
        let mut disk = Disk::new(1);
        disk.run(10, [8, 4, 6], HEAVY);
        assert!(disk.run(10, [1, 4, 4], (1 << 10, 0))[Way::Journal as usize] >= 90);
        assert!(disk.run(5, [8, 4, 6], HEAVY)[Way::Gathered as usize] >= 80);
    }
}
