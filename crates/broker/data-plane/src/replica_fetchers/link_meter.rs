//! Measures the distance to a leader, and how many bytes the link carries in that time. Pure.
//!
//! A response that queues behind records takes longer, but the leader is no further away. So only a quiet link can show that the
//! distance has grown.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

/// Time for which a measurement counts.
pub(super) const WINDOW: Duration = Duration::from_secs(3);
/// A response of this size can delay others noticeably.
const BULK_BYTES: u64 = 32 << 10;
/// A partition may always have this much in flight, so that small batches never wait.
const IN_FLIGHT_BYTES_MIN: u64 = 256 << 10;

#[derive(Debug, Default)]
pub(super) struct LinkMeter {
    /// The round trips that can still become the shortest, in ascending order of both duration and time.
    round_trips: VecDeque<(Duration, Instant)>,
    last_bulk_at: Option<Instant>,
    /// The sizes of the responses that arrived within the last two shortest round trips.
    arrivals: VecDeque<(u64, Instant)>,
    /// The recent maximum of their sum.
    carried_bytes: Option<(u64, Instant)>,
}

impl LinkMeter {
    /// Records a response with `bytes` of records, whose `round_trip` excludes its time on the leader.
    pub(super) fn note(&mut self, round_trip: Duration, bytes: u64, now: Instant) {
        if bytes >= BULK_BYTES {
            self.last_bulk_at = Some(now);
        }
        let is_congested = self.last_bulk_at.is_some_and(|at| now - at <= round_trip);
        let shortest = self.round_trips.front().map(|(shortest, _)| *shortest).filter(|_| is_congested);
        let round_trip = shortest.map_or(round_trip, |shortest| shortest.min(round_trip));
        while self.round_trips.pop_back_if(|(longer, _)| *longer >= round_trip).is_some() {}
        while self.round_trips.pop_front_if(|(_, at)| now - *at >= WINDOW).is_some() {}
        self.round_trips.push_back((round_trip, now));

        let span = 2 * self.distance();
        while self.arrivals.pop_front_if(|(_, at)| now - *at > span).is_some() {}
        // The new response does not count: its transfer may have begun long before.
        let carried = self.arrivals.iter().map(|(bytes, _)| bytes).sum();
        if self.carried_bytes.is_none_or(|(most, at)| carried >= most || now - at >= WINDOW) {
            self.carried_bytes = Some((carried, now));
        }
        self.arrivals.push_back((bytes, now));
    }

    /// Returns the shortest recent round trip.
    pub(super) fn distance(&self) -> Duration {
        self.round_trips.front().map_or(Duration::ZERO, |(shortest, _)| *shortest)
    }

    /// Returns the limit on a partition's bytes in flight. It is what the link has carried in two round trips: one to keep it
    /// busy, and one to find out whether it carries more.
    pub(super) fn in_flight_bytes_max(&self) -> u64 {
        self.carried_bytes.map_or(0, |(bytes, _)| bytes.saturating_add(1)).max(IN_FLIGHT_BYTES_MIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);
    const BATCH_BYTES: u64 = 1 << 20;

    /// Sends a backlog over a link for ten seconds, and returns the meter and the number of batches that have arrived.
    fn saturate(distance: Duration, transfer: Duration) -> (LinkMeter, u32) {
        let (mut meter, began) = (LinkMeter::default(), Instant::now());
        meter.note(distance, 0, began);
        let (mut now, mut link_free_at, mut batches) = (began, began, 0);
        let mut in_flight = VecDeque::new();
        while now < began + 10_000 * MS {
            while in_flight.len() < 8 && in_flight.len() as u64 * BATCH_BYTES < meter.in_flight_bytes_max() {
                link_free_at = link_free_at.max(now + distance) + transfer;
                in_flight.push_back((now, link_free_at));
            }
            let (sent_at, arrived_at) = in_flight.pop_front().unwrap();
            (now, batches) = (arrived_at, batches + 1);
            meter.note(now - sent_at, BATCH_BYTES, now);
        }
        (meter, batches)
    }

    #[test]
    fn a_full_link_gets_one_batch_at_a_time_and_seems_no_longer() {
        for distance in [MS / 5, 2 * MS] {
            let (meter, _) = saturate(distance, 100 * MS);
            assert_eq!((meter.distance(), meter.in_flight_bytes_max()), (distance, IN_FLIGHT_BYTES_MIN));
        }
    }

    #[test]
    fn a_long_link_is_filled() {
        for (transfer, at_least) in [(MS, 1_900), (10 * MS, 950), (20 * MS, 475)] {
            let (_, batches) = saturate(40 * MS, transfer);
            assert!(batches >= at_least, "{batches} batches of {transfer:?}");
        }
    }
}
