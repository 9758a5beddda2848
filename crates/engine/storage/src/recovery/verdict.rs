//! Decides what becomes of a *short* log, which ends before records that were durable. Pure.
//!
//! Damage within a log needs no verdict, because its offsets stay reserved until it is repaired. But a short log cannot tell how much
//! it lacks. If it led, the other replicas would truncate theirs to match.

use log_config::LogConfig;

use super::facts::{Facts, Origin, Redundancy};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The log stays closed until the controller has stopped counting on it.
    Offline,
    /// The log opens, and gets the rest from a leader.
    Refetch,
    /// The log serves what it has, and the loss is reported.
    Serve,
}

impl Verdict {
    pub(crate) fn on_short_log(facts: &Facts, config: &LogConfig) -> Self {
        match facts.redundancy {
            Redundancy::OutOfSync | Redundancy::Candidate => Self::Refetch,
            Redundancy::InSync if facts.origin != Origin::Copy => Self::Offline,
            // It may end before remote storage does. The election that follows checks that.
            Redundancy::OnlyReplica if facts.origin == Origin::Own && config.tiered.is_some() => {
                Self::Offline
            }
            // The controller leaves a restored replica in the ISR only if no other is better.
            Redundancy::InSync | Redundancy::Elected | Redundancy::OnlyReplica => Self::Serve,
        }
    }
}
