//! What a controller's vote means for a restart. Pure.

use std::time::Duration;

use metadata::MetadataImage;
use model::BrokerId;
use protocol::messages::describe_quorum::{ReplicaState, ResponsePartitionData};

use super::verdict::{Message, Verdict};

/// A node's part in the metadata quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Vote {
    Held,
    /// The controller is meant to vote, but is new or has a new disk.
    Pending,
    /// The controller votes only if an operator adds it.
    Observer,
    /// The node is not a controller, or is being decommissioned.
    NotNeeded,
}

pub(super) fn caught_up(vote: Vote, verdict: &mut Verdict) {
    match vote {
        Vote::Pending => verdict.reasons.push(Message::new("this controller is not a voter yet")),
        Vote::Observer => {
            verdict.warnings.push(Message::new("this controller is an observer and does not vote"));
        }
        Vote::Held | Vote::NotNeeded => {}
    }
}

/// Requires a majority without voter `me`. With one or two voters there is none, so all others are required. A voter counts if it had
/// every committed entry within the last `window`, and its broker is not shutting down.
pub(super) fn safe_to_stop(
    quorum: &ResponsePartitionData,
    image: &MetadataImage,
    me: BrokerId,
    window: Duration,
    verdict: &mut Verdict,
) {
    let voters = &quorum.current_voters;
    // The leader reports its own clock as the time at which it was last caught up.
    let now = voters.iter().map(|voter| voter.last_caught_up_timestamp).max().unwrap_or(0);
    let counts = |voter: &&ReplicaState| {
        let is_stopping =
            image.broker(BrokerId(voter.replica_id)).is_some_and(|it| it.in_controlled_shutdown);
        let caught_up_at = voter.last_caught_up_timestamp;
        !is_stopping && caught_up_at >= 0 && Duration::from_millis(now.abs_diff(caught_up_at)) <= window
    };
    let others = voters.iter().filter(|voter| voter.replica_id != me.0);
    let (remaining, total) = (others.clone().filter(counts).count(), voters.len());
    let majority = total / 2 + 1;
    if remaining < majority.min(others.count()) {
        verdict.reasons.push(Message::new(format!(
            "the metadata quorum needs {majority} of its {total} voters, and would have {remaining} running and caught up"
        )));
    } else if remaining < majority {
        let text = "the metadata quorum has too few voters to stay available while this controller is down";
        verdict.warnings.push(Message::new(text));
    }
}

#[cfg(test)]
mod tests {
    use model::Offset;
    use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;

    use super::*;

    /// Returns the numbers of reasons and warnings for voter 1, given when voters 1, 2, … were last caught up.
    fn check(caught_up_at: &[i64], stopping: i32) -> (usize, usize) {
        let voter = |(replica_id, at): (i32, &i64)| ReplicaState {
            replica_id,
            last_caught_up_timestamp: *at,
            ..Default::default()
        };
        let current_voters = (1..).zip(caught_up_at).map(voter).collect();
        let quorum = ResponsePartitionData { current_voters, ..Default::default() };
        let broker =
            RegisterBrokerRecord { broker_id: stopping, in_controlled_shutdown: true, ..Default::default() };
        let (mut image, mut verdict) = (MetadataImage::default(), Verdict::default());
        image.apply(&[broker.into()], Offset(1)).unwrap();
        safe_to_stop(&quorum, &image, BrokerId(1), Duration::from_millis(800), &mut verdict);
        (verdict.reasons.len(), verdict.warnings.len())
    }

    #[test]
    fn stopping_needs_a_majority_of_live_voters_or_all_that_there_are() {
        assert_eq!(check(&[5_000, 4_900, 4_200], 9), (0, 0));
        assert_eq!(check(&[5_000, 4_900, 4_199], 9), (1, 0), "a voter is silent");
        assert_eq!(check(&[500, 400, -1], 9), (1, 0), "a voter lags");
        assert_eq!(check(&[5_000, 5_000, 5_000], 3), (1, 0), "a voter is shutting down");
        assert_eq!(check(&[-1, 5_000, 5_000], 9), (0, 0), "this voter lags");
        assert_eq!(check(&[5_000, 5_000, 5_000, 5_000, -1], 9), (0, 0));
        assert_eq!(check(&[5_000], 9), (0, 1));
        assert_eq!(check(&[5_000, 5_000], 9), (0, 1));
        assert_eq!(check(&[5_000, -1], 9), (1, 0));
    }
}
