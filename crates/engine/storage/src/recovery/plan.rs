//! Decides how a log is recovered. Pure: [`Plan::of`] turns [`Facts`] into a [`Plan`], and the other modules carry it out.
//!
//! | files | last stop | method | taken on trust | verified |
//! |---|---|---|---|---|
//! | original | clean | `Reopen` | everything | the headers after the last index entry |
//! | original | the process died | `Resume` | everything that was written | those headers, the last batch, and that the newest segments adjoin |
//! | original | the machine died | `VerifyTail` | everything below the recovery point | all later batches |
//! | original, and one of those methods met an [`Anomaly`] | any | `Rebuild` | nothing | all batches |
//! | a copy | not clean | `Rebuild` | nothing | all batches |
//!
//! The meaning of an invalid or missing batch depends on its position:
//!
//! | position | meaning | consequence |
//! |---|---|---|
//! | from [`Plan::durable_below`] on | a write that the crash has torn | The log ends there. The flush journal may extend it again. |
//! | earlier or after a kill, and the log continues after it | damage | `Rebuild` marks the range for repair, and keeps all other batches. |
//! | earlier, and nothing follows | the log is *short* | It ends there, and [`super::verdict`] decides whether it may serve. |
//!
//! # Example
//!
//! The power fails. The checkpointed recovery point is 100. Offsets 100 to 129 were acknowledged once the journal had them, and 130 to 139
//! were not acknowledged yet. The disk has kept only some of the unsynced pages:
//!
//! ```text
//! offset    0            100      110      120      130      140
//! segment   │ synced     │ intact │ zeros  │ intact │ torn   │
//! journal                │ 100 to 129               │
//! ```
//!
//! The method is `VerifyTail`, and `durable_below` is 100. The scan starts at the last index entry below 100. It meets the zeros at 110, which
//! is not below 100, so it cuts the file there. The journal then appends 110 to 129, and the log ends at 130.
//!
//! Suppose that the header at offset 90 is garbage too. That is below 100, so the scan gives up, and the method becomes `Rebuild`. It marks
//! that batch as damaged, keeps the others up to 110, and the journal appends the rest as before.

use log_config::LogConfig;
use model::Offset;

use super::facts::{Facts, Origin, Redundancy, Stop};
use crate::gaps::GapLimits;
use crate::summary::{Digest, Summary};

const END: Offset = Offset(i64::MAX);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Method {
    Reopen,
    Resume,
    VerifyTail,
    Rebuild,
}

/// A sign that the files are not what the last stop has left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Anomaly {
    /// A durable batch or an index is invalid.
    Unreadable,
    /// The leader epochs or transaction indexes contradict the digest.
    WrongDigest,
    /// No digest covers the transaction indexes that were taken on trust. A lost one would look like a segment without aborts.
    NoDigest,
    /// The log's offsets contradict the checkpoints.
    WrongOffsets,
    /// Only the process died, but batches before this offset are missing.
    LostBefore(Offset),
}

/// All decisions of one recovery.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent decisions")]
pub(super) struct Plan {
    pub(super) method: Method,
    /// The checkpointed log start offset. Without it, the first segment determines the start.
    pub(super) log_start_offset: Option<Offset>,
    /// The checkpointed recovery point, if it describes these files.
    pub(super) recovery_point: Option<Offset>,
    /// No write below this offset was torn, whether to a segment, an index or a snapshot.
    pub(super) trusted_below: Offset,
    /// The segments once had every batch below this offset durably, so a defect there is damage.
    pub(super) durable_below: Offset,
    /// Only the process died, so at most the last write is torn, and invalid bytes before it are damage.
    pub(super) was_killed: bool,
    /// The legitimate gaps among the durable batches.
    pub(super) limits: GapLimits,
    /// `limits` is exact about holes. Otherwise the holes that the log has are accepted.
    pub(super) knows_holes: bool,
    /// A gap after the durable batches is due to compaction, and does not end the log.
    pub(super) accepts_new_gaps: bool,
    /// Nothing was ever synced. If the first segment is missing, the later ones were never acknowledged.
    pub(super) needs_first_segment: bool,
    /// The files were copied at different times. A segment can then be incomplete, or overlap the next.
    pub(super) has_mixed_ages: bool,
    /// In a copy, a hole before a segment that begins after this offset is not due to compaction.
    pub(super) copy_adjoins_from: Offset,
    /// The highest offset in the checkpoints, or the maximum if they do not know the log.
    pub(super) checkpointed_end: Offset,
    /// The flush journal will extend the log, so it is kept even if it ends before its start.
    pub(super) awaits_journal: bool,
    /// No other replica can replace this log.
    pub(super) is_leader: bool,
    pub(super) summary: Option<Summary>,
    /// See [`Facts::needs_digest`].
    pub(super) needs_digest: bool,
}

impl Plan {
    /// `anomaly` is the result of carrying out the previous plan, if there was one.
    pub(super) fn of(facts: &Facts, config: &LogConfig, anomaly: Option<Anomaly>) -> Self {
        let Facts { origin, log_start_offset, summary, .. } = *facts;
        let is_copy = origin == Origin::Copy;
        let method = match facts.stop {
            _ if is_copy || anomaly.is_some() => Method::Rebuild,
            Stop::Clean => Method::Reopen,
            Stop::ProcessDied => Method::Resume,
            Stop::MachineDied => Method::VerifyTail,
        };
        let recovery_point = facts.recovery_point.filter(|_| !is_copy);
        let is_closed = facts.stop == Stop::Clean && !is_copy;
        let durable_below = match anomaly {
            _ if is_closed => END,
            // No write was torn, so the loss is damage, and the later segments are kept.
            Some(Anomaly::LostBefore(next)) => durable_below(facts).max(next),
            _ => durable_below(facts),
        };
        let copy_adjoins_from = if is_copy { copy_adjoins_from(facts, config) } else { END };
        // An only replica reports its holes instead, and serves the rest.
        let repairs_holes = copy_adjoins_from < END && facts.redundancy != Redundancy::OnlyReplica;
        let limits = match summary {
            Some(summary) => summary.gap_limits(),
            None if repairs_holes => {
                GapLimits { segments_adjoin_from: copy_adjoins_from, ..GapLimits::UNLIMITED }
            }
            None => GapLimits::UNLIMITED,
        };
        let accepts_new_gaps = recovery_point.is_none() || origin == Origin::Kafka;
        let has_all_writes = is_closed || method == Method::Resume;
        Self {
            method,
            log_start_offset,
            recovery_point,
            trusted_below: if has_all_writes { END } else { recovery_point.unwrap_or_default() },
            durable_below,
            was_killed: facts.stop == Stop::ProcessDied && !is_copy,
            limits: limits.at_least(log_start_offset.unwrap_or_default()),
            knows_holes: repairs_holes || summary.is_some_and(|it| it.segments_adjoin_from.is_some()),
            accepts_new_gaps,
            needs_first_segment: facts.stop == Stop::MachineDied
                && !accepts_new_gaps
                && Some(durable_below) <= log_start_offset,
            has_mixed_ages: is_copy,
            copy_adjoins_from,
            checkpointed_end: facts
                .recovery_point
                .unwrap_or(END)
                .max(facts.committed.max(log_start_offset).unwrap_or_default()),
            awaits_journal: facts.journaled_from.is_some(),
            is_leader: matches!(facts.redundancy, Redundancy::OnlyReplica | Redundancy::Elected),
            summary,
            needs_digest: facts.needs_digest,
        }
    }

    /// Returns the offset below which the files need no sync.
    pub(super) fn synced_below(&self) -> Offset {
        self.recovery_point.unwrap_or_default()
    }

    /// Returns whether a log that breaks off at `offset` lacks a record that was durable and is not deleted.
    pub(super) fn requires(&self, offset: Offset) -> bool {
        offset.max(self.log_start_offset.unwrap_or_default()) < self.durable_below
    }

    pub(super) fn digest(&self) -> Option<Digest> {
        self.summary?.digest
    }
}

fn durable_below(facts: &Facts) -> Offset {
    // A copy's checkpoints can be older than its segments, so any of its records may be acknowledged.
    let acknowledged = if facts.origin == Origin::Copy { END } else { facts.committed.unwrap_or_default() };
    // A record in the journal was acknowledged before its segment was synced.
    acknowledged.min(facts.journaled_from.unwrap_or(END)).max(facts.recovery_point.unwrap_or_default())
}

/// Returns the offset after which a hole in a restored backup counts as a loss.
///
/// If one segment ends at 100 and the next begins at 200, either Apache Kafka's compaction has removed 100 to 199, or
/// the backup has missed them. Only the log's summary tells which. Without one, the hole counts as a loss only if a
/// leader can decide it: all other replicas may be copies with the same hole.
fn copy_adjoins_from(facts: &Facts, config: &LogConfig) -> Offset {
    if config.cleanup_policy.compact && facts.redundancy != Redundancy::OutOfSync {
        facts.last_known_hole.unwrap_or(END)
    } else {
        Offset(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recovery::OpenHint;

    fn facts(origin: Origin, stop: Stop) -> Facts {
        let (recovery_point, log_start_offset) = (Some(Offset(100)), Some(Offset(0)));
        let hint = OpenHint { recovery_point, log_start_offset, clean_shutdown: false };
        Facts { origin, ..Facts::of(hint, stop) }
    }

    #[test]
    fn each_stop_has_its_method_until_an_anomaly_or_a_copy_forces_a_rebuild() {
        let method = |facts, anomaly| Plan::of(&facts, &LogConfig::default(), anomaly).method;
        for (stop, expected) in [
            (Stop::Clean, Method::Reopen),
            (Stop::ProcessDied, Method::Resume),
            (Stop::MachineDied, Method::VerifyTail),
        ] {
            assert_eq!(method(facts(Origin::Own, stop), None), expected);
            assert_eq!(method(facts(Origin::Own, stop), Some(Anomaly::WrongDigest)), Method::Rebuild);
            assert_eq!(method(facts(Origin::Copy, stop), None), Method::Rebuild);
        }
    }

    #[test]
    fn acknowledged_records_are_durable_in_the_segments_unless_the_journal_has_them() {
        for (origin, committed, journaled_from, expected) in [
            (Origin::Own, None, None, 100),
            (Origin::Own, Some(130), None, 130),
            (Origin::Own, Some(130), Some(110), 110),
            (Origin::Own, Some(130), Some(40), 100),
            (Origin::Copy, Some(130), None, i64::MAX),
            (Origin::Copy, None, Some(110), 110),
        ] {
            let (committed, journaled_from) = (committed.map(Offset), journaled_from.map(Offset));
            let facts = Facts { committed, journaled_from, ..facts(origin, Stop::MachineDied) };
            assert_eq!(durable_below(&facts), Offset(expected), "{facts:?}");
        }
    }
}
