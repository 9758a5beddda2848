//! Passes the events of the shards on to the groups' timelines, and departures also to the table of clients.

use coordinator::group::{self, GroupEvent, GroupEventKind, OffsetJump};
use diagnosis::clients::{ClientTable, Occurrence, Reason, Resource};
use diagnosis::timeline::{Departure, Direction, Event, Jump, Kind, Rebalance, Timelines};
use node::clock;
use parking_lot::Mutex;

use super::samples::process;
use crate::Groups;

/// Words with which the Java client and librdkafka leave after `max.poll.interval.ms`.
const POLL_TIMEOUTS: [&str; 3] = ["poll timeout", "poll interval", "max.poll"];

pub(super) fn record(groups: &Groups, timelines: &Mutex<Timelines>) {
    // Locked first, so that two callers cannot reorder the events.
    let mut timelines = timelines.lock();
    let taken = groups.coordinator.rebalances().take_events();
    for GroupEvent { group_id, time, kind } in taken.events {
        let kind = match kind {
            GroupEventKind::Joined { client_id, client_host } => {
                Kind::Joined(process(&client_id, &client_host))
            }
            GroupEventKind::Left(left) => {
                Kind::Left(departure(&groups.node.metrics.clients, &group_id, &left))
            }
            GroupEventKind::RebalanceStarted { reason, client_reason } => Kind::Rebalanced(Rebalance {
                reason: reason.to_owned(),
                client_reason: client_reason.map(String::from),
                duration_ms: None,
                members: None,
            }),
            GroupEventKind::RebalanceEnded { members } => {
                timelines.end_rebalance(&group_id, time.0, members);
                continue;
            }
            GroupEventKind::OffsetJumped(OffsetJump { topic, partition, from, to, count }) => {
                let direction = if to < from { Direction::Backwards } else { Direction::ResetForwards };
                Kind::Jumped(Jump {
                    direction,
                    topic: topic.into(),
                    partition,
                    from: from.0,
                    to: to.0,
                    count,
                })
            }
        };
        timelines.add(&group_id, Event { time_ms: time.0, kind });
    }
    if taken.has_overflowed {
        timelines.note_loss(clock::now().0);
    }
}

/// Converts a departure, and counts it as the client's trouble if it disturbs the group.
fn departure(clients: &ClientTable, group_id: &str, left: &group::Departure) -> Departure {
    let client_reason = left.client_reason.as_deref();
    let has_overrun =
        client_reason.is_some_and(|reason| POLL_TIMEOUTS.iter().any(|words| reason.contains(words)));
    let departure = Departure {
        process: process(&left.client_id, &left.client_host),
        eviction: left.eviction.map(str::to_owned),
        client_reason: client_reason.map(str::to_owned),
        is_failure: left.has_timed_out || has_overrun,
        last_error: None,
    };
    // A graceful departure pauses no other consumer if the member was the last, or was in a share group.
    let is_disturbing = left.eviction.is_some() || has_overrun || !(left.members == 1 || left.is_share);
    if is_disturbing && let Ok(address) = departure.process.address.parse() {
        let cause = departure.cause();
        let occurrence = Occurrence::new(Reason::LeftGroup, Resource::Group(group_id), &cause);
        clients.note(&clients.identify(address, &left.client_id), "", occurrence.with_amount(left.members));
    }
    departure
}
