//! A sliding window of the last few minutes over cumulative counters.

use std::collections::VecDeque;

use timebase::Monotonic;

use network::counters::histogram::Counted;

/// Minimum length of the window, provided that there were scrapes that long ago.
const LENGTH_MS: i64 = 300_000;
/// Minimum interval between stored snapshots.
const STEP_MS: i64 = 60_000;

/// Snapshots from the last few minutes, oldest first.
#[derive(Debug, Default)]
pub struct Window(VecDeque<(Monotonic, Counted)>);

impl Window {
    /// What of `counted`, seen `now`, came within the window; all of it until the first look has become old.
    pub fn observe(&mut self, now: Monotonic, counted: &Counted) -> Counted {
        let age = |taken: &Monotonic| now.0.saturating_sub(taken.0);
        // One look that is old enough is where the window begins.
        while self.0.get(1).is_some_and(|(taken, _)| age(taken) >= LENGTH_MS) {
            self.0.pop_front();
        }
        let begin = self.0.front().filter(|(taken, _)| age(taken) >= LENGTH_MS);
        let recent = begin.map_or_else(|| counted.clone(), |(_, before)| counted.since(before));
        if self.0.back().is_none_or(|(taken, _)| age(taken) >= STEP_MS) {
            self.0.push_back((now, counted.clone()));
        }
        recent
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use network::counters::histogram::Histogram;

    use super::*;

    #[test]
    fn samples_older_than_the_window_are_dropped() {
        let histogram = Histogram::default();
        let mut window = Window::default();
        let mut observe = |now: i64, record: u64| {
            (0..record).for_each(|_| histogram.record(Duration::from_micros(1)));
            let mut counted = Counted::default();
            histogram.add_to(&mut counted);
            window.observe(Monotonic(now), &counted).count()
        };
        assert_eq!(observe(0, 5), 5);
        assert_eq!(observe(1000, 1), 6);
        assert_eq!(observe(200_000, 1), 7);
        assert_eq!(observe(300_000, 1), 3, "since the look at 0");
        assert_eq!(observe(499_999, 0), 3);
        assert_eq!(observe(500_000, 0), 1, "since the look at 200 s");
        assert_eq!(observe(9_000_000, 2), 2, "since the look at 500 s");
    }

    #[test]
    fn stored_snapshots_are_bounded() {
        let mut window = Window::default();
        for now in 0..2000 {
            window.observe(Monotonic(now * 1000), &Counted::default());
        }
        assert!(window.0.len() <= 7, "{}", window.0.len());
    }
}
