//! Decides how a partition's follower handles the leader's fetch responses.
//!
//! ```text
//!             records                 ▶ append, high watermark of the leader, as far as the log goes
//! fetch ────▶ diverging epoch         ▶ truncate to where both logs still agree, fetch again
//!             offset out of range     ▶ restart at the leader's log start, if that is past our end
//!             another leader or epoch ▶ wait for the metadata
//! ```
//!
//! A follower never truncates to the high watermark (KIP-101); it removes only records that the leader is
//! known not to have. The leader returns the largest epoch that both may share and its end offset. If the
//! follower lacks that epoch, it truncates to the end of the previous one and fetches again (KIP-279), as
//! often as needed.
//!
//! Pure: no clock, no lock, no I/O.

use model::{LeaderEpoch, Offset};

/// A follower's position, as sent in a fetch request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPosition {
    pub leader_epoch: LeaderEpoch,
    pub offset: Offset,
    /// Epoch of the last record, or −1 for an empty log.
    pub last_fetched_epoch: LeaderEpoch,
    pub log_start_offset: Offset,
    /// End offset of the fsynced records.
    pub durable_end: Offset,
}

/// The leader epochs of the follower's log.
pub trait Epochs {
    fn log_end_offset(&self) -> Offset;
    /// Returns the largest known epoch at or below `epoch` and its end offset, or (−1, −1) if `epoch` is
    /// above all known epochs.
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset);
    /// Returns the epoch of the last record.
    fn latest_epoch(&self) -> Option<LeaderEpoch>;
}

/// Returns the offset to which the follower truncates. `diverging` is the largest epoch that both logs may
/// share, with its end offset on the leader.
#[must_use]
pub fn truncation_offset(log: &impl Epochs, diverging: (LeaderEpoch, Offset)) -> Offset {
    let (leader_epoch, leader_end) = diverging;
    let end = log.log_end_offset();
    if leader_epoch == LeaderEpoch::NONE || log.latest_epoch().is_none() {
        // The leader has no epochs, or the follower has none: the leader's end is all that is known.
        return end.min(leader_end).max(Offset(0));
    }
    let (epoch, epoch_end) = log.end_offset_for_epoch(leader_epoch);
    let agreed = match epoch {
        // All local epochs are older than the leader's, so none of them is known to diverge yet.
        LeaderEpoch::NONE => leader_end,
        // The follower lacks the leader's epoch, so the logs can agree only up to the end of the previous
        // one.
        epoch if epoch != leader_epoch => epoch_end,
        _ => epoch_end.min(leader_end),
    };
    agreed.min(end).max(Offset(0))
}

/// Returns the high watermark of a follower whose log ends at `log_end_offset`.
#[must_use]
pub fn high_watermark(known: Offset, of_leader: Offset, log_end_offset: Offset) -> Offset {
    // A new leader may report a lower high watermark, but committed records stay committed.
    known.max(of_leader).min(log_end_offset)
}

#[cfg(test)]
mod tests {
    use storage::epoch_cache::LeaderEpochCache;

    use super::*;

    struct Log(LeaderEpochCache, Offset);

    impl Epochs for Log {
        fn log_end_offset(&self) -> Offset {
            self.1
        }

        fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
            self.0.end_offset_for(epoch, self.1)
        }

        fn latest_epoch(&self) -> Option<LeaderEpoch> {
            self.0.latest()
        }
    }

    fn log(epochs: &[(i32, i64)], end: i64) -> Log {
        let mut cache = LeaderEpochCache::default();
        for (epoch, start) in epochs {
            cache.assign(LeaderEpoch(*epoch), Offset(*start));
        }
        Log(cache, Offset(end))
    }

    fn cut(log: &Log, epoch: i32, end: i64) -> i64 {
        truncation_offset(log, (LeaderEpoch(epoch), Offset(end))).0
    }

    #[test]
    fn truncates_to_the_shorter_end_of_the_shared_epoch() {
        let log = log(&[(1, 0), (3, 10)], 20);
        assert_eq!(cut(&log, 3, 15), 15, "the leader has fewer of it");
        assert_eq!(cut(&log, 1, 12), 10, "the follower has fewer of it");
        assert_eq!(cut(&log, 1, 7), 7);
    }

    #[test]
    fn two_failovers_need_two_rounds() {
        // The leader has epochs 1 and 2, the follower 1 and 3.
        let log = log(&[(1, 0), (3, 10)], 20);
        assert_eq!(cut(&log, 2, 14), 10, "there is no epoch 2 here");
    }

    #[test]
    fn without_epochs_the_shorter_end_counts() {
        assert_eq!(cut(&log(&[], 20), 4, 12), 12);
        assert_eq!(cut(&log(&[(1, 0)], 20), -1, 12), 12);
        assert_eq!(cut(&log(&[(1, 0)], 20), -1, -1), 0);
    }

    #[test]
    fn a_high_watermark_does_not_go_back_and_stays_within_the_log() {
        assert_eq!(high_watermark(Offset(5), Offset(3), Offset(9)), Offset(5));
        assert_eq!(high_watermark(Offset(5), Offset(12), Offset(9)), Offset(9));
    }
}
