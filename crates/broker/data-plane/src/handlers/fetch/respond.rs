//! Turns located records into a response. Every cost and effect of sending them is here:
//!
//! ```text
//! charge the quota ── exceeded ──▶ a response without records; nothing else changes
//!   └─▶ verify, and drop empty batches ─▶ metrics and throttle ─▶ the session's turns and offsets ─▶ encode
//! ```

use std::time::Duration;

use diagnosis::clients::{Connection, Fetched, Occurrence, Reason, Resource};
use model::{ApiError, Offset};
use network::response::Response;
use node::clock;
use node::responses::endpoints;
use protocol::messages::fetch::{FetchResponse, FetchableTopicResponse, NodeEndpoint, PartitionData};
use protocol::{UnknownTags, tags};
use replication::{ConsumerView, FetchIsolation, PartitionError, PartitionRead, Throttled};
use storage::LogSlice;
use storage::fs::serving::try_nonblocking;

use super::read::ReadOutcome;
use super::scan::PartitionResult;
use super::{Fetch, aborted_order};
use crate::Context;
use crate::fetch_session::{FetchKey, SessionPartition};

/// Limit on the pieces that dropping empty batches adds to a response. Once it is reached, a partition adds at most a few.
const PARTS_MAX: usize = 1024;

/// The result of charging a consumer's quota.
#[derive(Clone, Copy, Default)]
pub(super) struct QuotaCharge {
    pub(super) throttle_time: Duration,
    pub(super) withholds_records: bool,
}

impl Fetch {
    /// Charges the quota, and prepares the records that it admits. Returns false if that would block this thread on the disk; the next
    /// call continues.
    pub(super) fn try_prepare(&mut self) -> bool {
        let charge = *self.quota_charge.get_or_insert_with(|| {
            if self.limits.replica.is_some() {
                return QuotaCharge::default();
            }
            let (throttle_time, withholds_records) = self.context.charge_fetch(self.round.bytes);
            QuotaCharge { throttle_time, withholds_records }
        });
        let mut parts_left = PARTS_MAX;
        charge.withholds_records
            || self.round.results_mut().all(|result| {
                let is_prepared =
                    result.try_prepare(self.limits.view, self.context.api_version, parts_left).is_some()
                        && (!self.is_pipelined || result.try_find_batches_end().is_some());
                parts_left = parts_left.saturating_sub(result.parts.as_ref().map_or(0, Vec::len));
                is_prepared
            })
    }

    /// Builds the response after [`Self::try_prepare`] has succeeded. Returns `None` if it cannot be encoded.
    pub(super) fn respond(mut self) -> Option<Response> {
        let QuotaCharge { throttle_time, withholds_records } = self.final_charge();
        if withholds_records {
            return self.respond_without_records(throttle_time);
        }
        self.count();
        let mut session = self.session.session.lock();
        let may_pipeline = self.may_pipeline() && !session.is_wait_ended;
        session.is_wait_ended |= self.is_pipelined && !may_pipeline;
        for result in self.round.results().filter(|it| it.read().is_none_or(|read| read.slice.is_some())) {
            session.partitions.end_turn(result.slot);
        }
        let (mut slices, mut responses, mut now) = (Vec::new(), Vec::new(), None);
        let client =
            self.context.origin.client().filter(|_| self.limits.replica.is_none() && !self.is_lag_probe);
        let mut add = |partition: &mut SessionPartition, result: PartitionResult| {
            if let Some(client) = client {
                result.report_to(client, partition.params.fetch_offset.0, self.limits.isolation);
            }
            if partition.record_for_response(&result.found.outcome()) || self.session.is_full {
                let mut data =
                    result.found.to_data(partition.key.partition, self.limits.isolation, result.bytes());
                if let (Some(sent_end), Some(read)) = (partition.sent_end, result.read())
                    && read.slice.is_some()
                {
                    data.unknown_tags.set(tags::READ_FROM, &sent_end);
                    let located_end = Offset(sent_end.0.saturating_add_unsigned(read.offset_count));
                    let end = result.batches_end.unwrap_or(located_end);
                    partition.note_pipelined(sent_end..end, result.bytes());
                }
                push(&mut responses, &partition.key, data);
                match (result.parts, result.found) {
                    (Some(parts), _) => slices.extend(parts),
                    (None, ReadOutcome::Read(read)) => {
                        slices.extend(read.slice.map(|it| it.seen_at(*now.get_or_insert_with(clock::now))));
                    }
                    (None, ReadOutcome::Failed { error, reason, .. }) => {
                        self.context.keep_reason(ApiError { code: error, message: reason });
                    }
                }
            }
        };
        if self.session.is_full {
            session.partitions.visit_listed(|slot, partition| {
                let unchanged =
                    || PartitionResult::new(slot, None, ReadOutcome::Read(partition.unchanged()), 0);
                let result = self.round.take(slot, partition.result_index).unwrap_or_else(unchanged);
                add(partition, result);
            });
        } else {
            for result in self.round.take_all() {
                if let Some(partition) = session.partitions.get_mut(result.slot) {
                    add(partition, result);
                }
            }
        }
        drop(session);
        let mut response =
            FetchResponse { session_id: self.session.session_id, responses, ..Default::default() };
        self.complete(&mut response, may_pipeline);
        self.context.encode_and_charge(&response, slices, &|_| throttle_time)
    }

    /// Adds the offers to a follower, and the addresses of new leaders.
    fn complete(&self, response: &mut FetchResponse, may_pipeline: bool) {
        if self.takes_reports {
            response.unknown_tags.mark(tags::DURABLE_ENDS);
            response.unknown_tags.mark(tags::END_WAIT);
        }
        if may_pipeline {
            let held_us = u64::try_from(self.arrived.elapsed().as_micros()).unwrap_or(u64::MAX);
            response.unknown_tags.set(tags::MAY_PIPELINE, &held_us);
        }
        if self.context.api_version >= 16 {
            fill_endpoints(&self.context, response);
        } else {
            clear_leaders(response);
        }
    }

    /// Adds the response to the metrics and, for a follower, to the replication throttle.
    fn count(&self) {
        if self.limits.replica.is_some() {
            for partition_result in self.round.results() {
                if let (Some(partition), ReadOutcome::Read(read)) =
                    (&partition_result.partition, &partition_result.found)
                {
                    let bytes = partition_result.bytes();
                    partition.counters.replica_fetch_requests.add(1);
                    partition.counters.replication_bytes_out.add(bytes as u64);
                    if let Some(Throttled::Limited(rate)) = read.throttled {
                        self.context.node.replicas.host().throttles.leader.charge(rate, bytes);
                    }
                }
            }
            return;
        }
        if self.is_lag_probe {
            return;
        }
        let latency = self.context.stamp.received.elapsed().saturating_sub(self.polled);
        self.context.node.metrics.fetch_latency.here().record(latency);
        for partition_result in self.round.results() {
            let Some(partition) = &partition_result.partition else { continue };
            let counters = &partition.counters;
            counters.fetch_requests.add(1);
            counters.fetch_us.add_micros(latency);
            match &partition_result.found {
                ReadOutcome::Read(read) => {
                    counters.messages_out.add(read.offset_count);
                    counters.bytes_out.add(partition_result.bytes() as u64);
                }
                ReadOutcome::Failed { error, .. } => counters.count_failed_fetch(*error),
            }
        }
    }

    /// Responds with only a throttle time. The session is left unchanged, so the next request finds the same
    /// records.
    fn respond_without_records(self, wait: Duration) -> Option<Response> {
        self.session.session.lock().partitions.discard_unsent();
        let session_id = if self.session.is_full {
            // Close the new session: the reader starts over and never learns its id.
            self.context.service.fetch_sessions.close(self.session.session_id);
            0
        } else {
            self.session.session_id
        };
        let response = FetchResponse { session_id, ..FetchResponse::default() };
        self.context.encode_and_charge(&response, Vec::new(), &|_| wait)
    }
}

impl PartitionResult {
    /// Records what a consumer gets for its fetch at `offset` in the table of clients.
    fn report_to(&self, client: &Connection, offset: i64, isolation: FetchIsolation) {
        let Some(partition) = &self.partition else { return };
        let id = partition.id();
        match &self.found {
            ReadOutcome::Read(read) if read.slice.is_some() => {
                let fetched = Fetched {
                    partition: id.partition,
                    // The end of records from remote storage is unknown.
                    offsets: offset..offset.saturating_add_unsigned(read.offset_count.max(1)),
                    is_read_committed: isolation == FetchIsolation::TxnCommitted,
                };
                client.read(&id.topic, self.bytes(), Some(&fetched));
            }
            // Some clients find the start of a log by trying offset 0.
            ReadOutcome::Failed { error: model::ErrorCode::OffsetOutOfRange, .. } if offset > 0 => {
                let start = partition.status().map_or(0, |status| status.log_start_offset.0);
                if offset < start {
                    let detail = format_args!("asked for offset {offset} of {id}, which starts at {start}");
                    client.note(
                        Occurrence::new(Reason::RecordsSkipped, Resource::Topic(&id.topic), &detail)
                            .with_amount(start - offset),
                    );
                }
            }
            _ => {}
        }
    }

    /// Verifies the records and selects the parts to send. Returns `None` if that would block this thread.
    fn try_prepare(&mut self, view: Option<ConsumerView>, version: i16, parts_max: usize) -> Option<()> {
        let ReadOutcome::Read(read) = &mut self.found else { return Some(()) };
        if read.slice.is_none() || self.parts.is_some() {
            return Some(());
        }
        match try_nonblocking(|| prepare(read, view, version, parts_max))? {
            Ok(parts) => self.parts = parts,
            Err(error) => self.found = ReadOutcome::of_error(&error),
        }
        Some(())
    }
}

/// Verifies the records, orders their aborted transactions, and returns [`ConsumerView::parts`]. It can be repeated after an error.
fn prepare(
    read: &mut PartitionRead,
    view: Option<ConsumerView>,
    version: i16,
    parts_max: usize,
) -> Result<Option<Vec<LogSlice>>, PartitionError> {
    read.verify()?;
    let aborted = &read.aborted_transactions;
    if version == aborted_order::VERSION
        && aborted.len() > 1
        && let Some(ordered) = read.scan(|slice| aborted_order::by_appearance(aborted, slice).map(Some))?
    {
        read.aborted_transactions = ordered;
    }
    view.map_or(Ok(None), |view| view.parts(read, parts_max))
}

/// Adds a partition to the response, reusing the last topic entry if it matches, as it usually does.
pub(super) fn push(responses: &mut Vec<FetchableTopicResponse>, key: &FetchKey, data: PartitionData) {
    let is_same =
        |topic: &FetchableTopicResponse| topic.topic_id == key.topic_id && *topic.topic == *key.topic;
    if let Some(topic) = responses.last_mut().filter(|topic| is_same(topic)) {
        topic.partitions.push(data);
        return;
    }
    responses.push(FetchableTopicResponse {
        topic: (&*key.topic).into(),
        topic_id: key.topic_id,
        partitions: vec![data],
        unknown_tags: UnknownTags::default(),
    });
}

fn clear_leaders(response: &mut FetchResponse) {
    for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
        partition.current_leader = Default::default();
    }
}

fn fill_endpoints(context: &Context, response: &mut FetchResponse) {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let leaders = partitions.map(|partition| partition.current_leader.leader_id);
    let endpoints = endpoints::leader_addresses(context, leaders).into_iter();
    response.node_endpoints = endpoints
        .map(|leader| NodeEndpoint {
            node_id: leader.node_id,
            host: leader.host,
            port: leader.port,
            rack: leader.rack,
            unknown_tags: UnknownTags::default(),
        })
        .collect();
}
