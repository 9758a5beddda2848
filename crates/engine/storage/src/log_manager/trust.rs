//! Decides what becomes of a log that has lost records. Pure.
//!
//! | replica | the log is shorter than its checkpoint | the log is corrupt |
//! |---|---|---|
//! | the only one | serves the intact prefix, and reports the loss | stays offline |
//! | in sync | stays offline, so that the controller removes it from the ISR | stays offline |
//! | out of sync | refetches the rest | refetches from the damage on |
//!
//! A short log in a restored directory always opens: the controller has already left it in the ISR only if no replica is better.

/// A replica's standing among the other replicas of its partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Redundancy {
    /// There is no other replica.
    OnlyReplica,
    /// The cluster counts on this replica to have every committed record.
    #[default]
    InSync,
    /// This replica cannot lead before it has caught up with another.
    OutOfSync,
    /// Out of sync, in a partition without a leader. An unclean election may find that this replica has the longest log.
    Candidate,
}

/// The way in which a log has lost records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    /// It ends before records that were durable.
    Short,
    /// The same in a restored backup.
    Outdated,
    /// Recovery cannot read its durable records.
    Corrupt,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The log stays closed and unchanged, and its replica is reported as offline.
    Offline,
    /// The log keeps its intact prefix, and gets the rest from a leader.
    Refetch,
    /// The log serves its intact prefix, and the loss is reported.
    Serve,
}

pub(super) fn decide(redundancy: Redundancy, loss: Loss) -> Verdict {
    match (redundancy, loss) {
        (Redundancy::OutOfSync | Redundancy::Candidate, _) => Verdict::Refetch,
        (_, Loss::Corrupt) | (Redundancy::InSync, Loss::Short) => Verdict::Offline,
        (Redundancy::OnlyReplica, Loss::Short) | (_, Loss::Outdated) => Verdict::Serve,
    }
}

#[test]
fn no_verdict_can_spread_a_loss_or_make_it_worse() {
    use Redundancy::*;
    for redundancy in [OnlyReplica, InSync, OutOfSync, Candidate] {
        for loss in [Loss::Short, Loss::Outdated, Loss::Corrupt] {
            let (verdict, case) = (decide(redundancy, loss), format!("{redundancy:?}, {loss:?}"));
            let is_counted_on = matches!(redundancy, OnlyReplica | InSync);
            assert_eq!(
                verdict == Verdict::Refetch,
                !is_counted_on,
                "{case}: exactly the dispensable replicas are cut"
            );
            let may_truncate_others = redundancy == InSync && loss != Loss::Outdated;
            let would_drop_intact_records = is_counted_on && loss == Loss::Corrupt;
            assert_eq!(
                verdict == Verdict::Offline,
                may_truncate_others || would_drop_intact_records,
                "{case}"
            );
        }
    }
}
