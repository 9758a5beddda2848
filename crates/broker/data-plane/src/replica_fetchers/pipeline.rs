//! The fetches that a follower keeps outstanding with a distant leader, and the rules for when it may.
//!
//! A pipeline only carries records that continue the follower's logs. For anything else, such as an error, a truncation, a new leader
//! epoch or another set of partitions, the responses in flight are discarded, and an ordinary fetch asks again. The leader's side is in
//! `handlers/fetch/pipelined.rs`.

use std::collections::VecDeque;
use std::fmt;
use std::future::pending;
use std::time::Duration;

use bytes::Bytes;
use model::Offset;
use network::peer::{PeerError, ResponseFuture};
use protocol::messages::fetch::{FetchResponse, PartitionData};
use protocol::{Records, tags};
use replication::follower::FetchPosition;
use tokio::time::Instant;

use super::link_meter::LinkMeter;

/// Limit on the outstanding fetches. They share `replica.fetch.response.max.bytes`, whose default leaves each enough for a batch of 1 MiB.
pub(super) const DEPTH_MAX: u8 = 8;
/// Minimum time between two pipelines. The end of each costs a round trip and a check of all partitions.
const RESTART_DELAY: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Pipeline {
    /// The session epoch that the fetches repeat, while the pipeline runs.
    epoch: Option<i32>,
    /// The epoch of the last response, if the leader allowed a pipeline in it.
    offered_epoch: Option<i32>,
    ended_at: Option<Instant>,
    meter: LinkMeter,
    /// The pending responses with the times of their requests, oldest first.
    in_flight: VecDeque<(Instant, ResponseFuture<'static>)>,
}

impl fmt::Debug for Pipeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pipeline").field("epoch", &self.epoch).finish_non_exhaustive()
    }
}

impl Pipeline {
    pub(super) fn epoch(&self) -> Option<i32> {
        self.epoch
    }

    /// Takes note of a response in `epoch`, to a request that was sent at `sent_at`.
    pub(super) fn note(&mut self, response: &FetchResponse, epoch: i32, sent_at: Instant) {
        let held = response.unknown_tags.read(tags::MAY_PIPELINE).map(Duration::from_micros);
        self.offered_epoch = held.map(|_| epoch);
        if let Some(held) = held {
            let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            let bytes: usize = partitions.map(records_len).sum();
            let now = Instant::now();
            self.meter.note((now - sent_at).saturating_sub(held), bytes as u64, now);
        }
    }

    /// Returns how many fetches should be outstanding: about one per millisecond of distance. More would cost CPU time, and save little waiting.
    fn depth(&self) -> usize {
        match u8::try_from(self.meter.distance().as_millis()).unwrap_or(u8::MAX) {
            0 => 1,
            ms => ms.clamp(2, DEPTH_MAX).into(),
        }
    }

    /// Returns the limit on a partition's bytes in flight. The leader withholds further records, so that other partitions do not queue behind them.
    pub(super) fn in_flight_bytes_max(&self) -> u64 {
        self.meter.in_flight_bytes_max()
    }

    /// Starts or continues the pipeline if the leader allows it, and `fits` holds for the next fetch. Returns whether it did.
    pub(super) fn try_run(&mut self, fits: impl FnOnce() -> bool) -> bool {
        let depth = self.depth();
        // A pipeline cannot shrink, so one that is too deep ends.
        let runs = depth > 1
            && self.in_flight.len() <= depth
            && self.offered_epoch.is_some()
            && self.ended_at.is_none_or(|at| at.elapsed() >= RESTART_DELAY)
            && fits();
        if runs {
            self.epoch = self.offered_epoch;
        }
        runs
    }

    /// Returns the number of fetches to send after a response. It is at least one, which carries the new positions.
    pub(super) fn missing(&self) -> usize {
        self.depth().saturating_sub(self.in_flight.len()).max(1)
    }

    pub(super) fn push(&mut self, sent_at: Instant, response: ResponseFuture<'static>) {
        self.in_flight.push_back((sent_at, response));
    }

    /// Waits for the oldest response, and returns it with the time of its request. Cancelling this loses nothing.
    pub(super) async fn next(&mut self) -> Result<(Instant, Bytes), PeerError> {
        let Some((sent_at, response)) = self.in_flight.front_mut() else { return pending().await };
        let received = response.await.map(|frame| (*sent_at, frame));
        self.in_flight.pop_front();
        received
    }

    /// Makes the next fetch an ordinary one.
    pub(super) fn request_end(&mut self) {
        self.offered_epoch = None;
    }

    /// Waits until the leader has answered every fetch, and discards the responses.
    pub(super) async fn drain(&mut self) -> Result<(), PeerError> {
        while !self.in_flight.is_empty() {
            self.next().await?;
        }
        self.clear();
        Ok(())
    }

    pub(super) fn clear(&mut self) {
        (self.epoch, self.offered_epoch) = (None, None);
        self.in_flight.clear();
        self.ended_at = Some(Instant::now());
    }
}

/// Returns whether the responses in flight are still valid after a follower's position has changed like this.
pub(super) fn only_advances(from: FetchPosition, to: FetchPosition) -> bool {
    to.leader_epoch == from.leader_epoch && to.offset >= from.offset
}

/// Returns whether a pipelined response applies to a log that ends at `end`. The batches cannot show that, because a compacted log has
/// gaps. An error or a divergence never applies, because it may refer to an earlier position.
pub(super) fn continues(data: &PartitionData, end: Offset) -> bool {
    data.error_code == 0
        && data.diverging_epoch.end_offset < 0
        && (records_len(data) == 0 || data.unknown_tags.read(tags::READ_FROM) == Some(end))
}

fn records_len(data: &PartitionData) -> usize {
    if let Records::Bytes(bytes) = &data.records { bytes.len() } else { 0 }
}

#[cfg(test)]
mod tests {
    use protocol::UnknownTags;
    use tokio::time::advance;

    use super::super::link_meter::WINDOW;
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Notes a response that the leader has held for half a second.
    async fn exchange(pipeline: &mut Pipeline, round_trip: Duration) {
        let sent_at = Instant::now();
        advance(Duration::from_millis(500) + round_trip).await;
        let unknown_tags = UnknownTags::of(tags::MAY_PIPELINE, &500_000);
        pipeline.note(&FetchResponse { unknown_tags, ..FetchResponse::default() }, 7, sent_at);
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_distant_leader_that_offers_it_gets_a_pipeline() {
        let mut pipeline = Pipeline::default();
        exchange(&mut pipeline, MS / 5).await;
        exchange(&mut pipeline, MS * 20).await;
        assert!(!pipeline.try_run(|| true), "one slow response of a near leader");
        advance(WINDOW).await;
        exchange(&mut pipeline, MS * 20).await;
        assert!(!pipeline.try_run(|| false));
        assert!(pipeline.try_run(|| true));
        assert_eq!(pipeline.epoch(), Some(7));
        pipeline.note(&FetchResponse::default(), 7, Instant::now());
        assert!(!pipeline.try_run(|| true));
    }

    #[tokio::test(start_paused = true)]
    async fn the_depth_follows_the_shortest_round_trip() {
        let mut pipeline = Pipeline::default();
        for (round_trip_ms, depth) in [(40, 8), (5, 5), (40, 5), (2, 2), (1, 2)] {
            exchange(&mut pipeline, MS * round_trip_ms).await;
            assert_eq!(pipeline.missing(), depth);
        }
        for runs in [true, true, false] {
            pipeline.push(Instant::now(), Box::pin(pending()));
            assert_eq!((pipeline.try_run(|| true), pipeline.missing()), (runs, 1));
        }
    }

    #[test]
    fn a_response_applies_only_where_it_was_read() {
        let untagged = PartitionData { records: Records::Bytes("batch".into()), ..PartitionData::default() };
        assert!(!continues(&untagged, Offset(5)));
        let data = PartitionData { unknown_tags: UnknownTags::of(tags::READ_FROM, &Offset(5)), ..untagged };
        assert_eq!([4, 5, 6].map(|end| continues(&data, Offset(end))), [false, true, false]);

        let mut empty = PartitionData::default();
        assert!(continues(&empty, Offset(5)));
        assert!(!continues(&PartitionData { error_code: 1, ..empty.clone() }, Offset(5)));
        empty.diverging_epoch.end_offset = 3;
        assert!(!continues(&empty, Offset(5)));
    }
}
