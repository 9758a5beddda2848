//! Detects reassignments that make no progress, on the broker that receives the new replica.
//!
//! A trickle is no progress either, so a move is measured against its share of the throttle. The share assumes the worst case,
//! in which all of the cluster's moves pass through one broker.

use std::collections::BTreeMap;
use std::sync::Arc;

use findings::{Finding, checks};
use model::{BrokerId, Offset};
use node::Node;
use timebase::Monotonic;

/// Shortest time over which a move is judged. A throttle pauses for up to ten seconds.
const WINDOW_S_MIN: u64 = 30;
/// Moves take turns, so one among many is judged only after the time in which it should receive this much.
const WINDOW_BYTES: u64 = 20 << 20;
/// The rate that is expected of a higher throttle, or of none.
const BYTES_PER_SECOND_MAX: u64 = 50 << 20;
/// A move is stalled if it is this many times slower than its share.
const SLOWDOWN_MAX: u64 = 50;

#[derive(Debug, Default)]
pub(crate) struct IncomingMoves {
    /// By topic and partition.
    moves: BTreeMap<(Arc<str>, i32), Move>,
    /// The metadata offset of the last sample.
    sampled_at: Option<Offset>,
}

#[derive(Debug)]
struct Move {
    /// The time of the last progress, and the partition's count of replicated bytes then.
    progress: (Monotonic, u64),
    /// The bytes received and the seconds passed since then, if the move is stalled.
    stall: Option<(u64, u64)>,
}

impl IncomingMoves {
    pub(crate) fn sample(&mut self, node: &Node, now: Monotonic) {
        let (image, me) = (node.image(), node.node_id);
        if self.sampled_at.replace(image.offset()) == Some(image.offset()) && self.moves.is_empty() {
            return;
        }
        let moving: Vec<_> = crate::partitions(&image).filter(|(_, _, it)| !it.adding.is_empty()).collect();
        let move_count = moving.iter().map(|(_, _, it)| it.adding.len() as u64).sum();
        let (leader_rate, follower_rate) = node.replicas.host().configs.throttled_rates();
        let mut before = std::mem::take(&mut self.moves);
        for (topic, index, state) in moving {
            // A partition without a leader has its own finding.
            if !state.adding.contains(&me) || state.isr.contains(&me) || state.leader.is_none() {
                continue;
            }
            let partition = node.replicas.topic(&topic.name).and_then(|topic| topic.partition(index));
            let received = partition.map_or(0, |it| it.counters.replication_bytes_in.get());
            let rate = state.move_terms.bytes_per_second.min(leader_rate).min(follower_rate);
            let key = (Arc::clone(&topic.name), index);
            let mut it = before.remove(&key).unwrap_or_else(|| Move::new(now, received));
            it.observe(now, received, rate.unsigned_abs(), move_count);
            self.moves.insert(key, it);
        }
    }

    pub(crate) fn finding(&self, me: BrokerId) -> Option<Finding> {
        let mut stalled = self.moves.iter().filter_map(|(key, it)| Some((key, it.stall?)));
        let ((topic, index), (bytes, seconds)) = stalled.next()?;
        let message = format!(
            "Replica moves to broker {me} are stalled ({}): {topic}-{index} has received {} KiB in {seconds} s",
            stalled.count() + 1,
            bytes >> 10
        );
        Some(checks::MOVE_STALLED.finding(format!("broker {me}"), message))
    }
}

impl Move {
    fn new(now: Monotonic, received: u64) -> Self {
        Self { progress: (now, received), stall: None }
    }

    /// Judges the move, which shares `bytes_per_second` among `move_count` moves, itself included.
    fn observe(&mut self, now: Monotonic, received: u64, bytes_per_second: u64, move_count: u64) {
        let share = (bytes_per_second.min(BYTES_PER_SECOND_MAX) / move_count).max(1);
        let window_s = (WINDOW_BYTES / share).clamp(WINDOW_S_MIN, WINDOW_S_MIN * move_count);
        let (since, received_then) = self.progress;
        let (bytes, seconds) = (received.abs_diff(received_then), now.ms_since(since).unsigned_abs() / 1000);
        if bytes > share * window_s / SLOWDOWN_MAX {
            // A stall ends only with progress that came in time, or a trickle would be reported on and off.
            self.progress = (now, received);
            self.stall = None;
        }
        if seconds >= window_s && bytes <= share * seconds / SLOWDOWN_MAX {
            self.stall = Some((bytes, seconds));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// Returns the seconds of ten minutes at which a move is stalled. `received` gives its total bytes at each second.
    fn stalled_at(rate: u64, move_count: u64, received: impl Fn(u64) -> u64) -> Vec<u64> {
        let mut it = Move::new(Monotonic(0), 0);
        let is_stalled = |second: &u64| {
            it.observe(Monotonic(*second as i64 * 1000), received(*second), rate, move_count);
            it.stall.is_some()
        };
        (0..600).filter(is_stalled).collect()
    }

    #[test]
    fn move_that_receives_nothing_or_a_trickle_stays_stalled() {
        for (rate, actual) in [(50 * MIB, 0), (50 * MIB, MIB / 3), (u64::MAX, MIB / 3), (1, 0)] {
            assert_eq!(stalled_at(rate, 1, |second| second * actual), Vec::from_iter(30..600));
        }
    }

    #[test]
    fn stall_ends_when_the_move_resumes() {
        let stalled = stalled_at(50 * MIB, 1, |second| second.saturating_sub(100) * 50 * MIB);
        assert_eq!(stalled, Vec::from_iter(30..=101));
    }

    #[test]
    fn low_throttle_slow_link_or_many_moves_are_no_stall() {
        assert!(stalled_at(1024, 1, |second| second / 10 * 10_240).is_empty());
        assert!(stalled_at(u64::MAX, 1, |second| second * 2 * MIB).is_empty());
        assert!(stalled_at(50 * MIB, 5_000, |second| second / 100 * MIB).is_empty());
    }
}
