//! Builds the ShareFetch response: acquired records, errors and acknowledgement results.

use std::collections::BTreeMap;

use bytes::Bytes;
use model::ApiError;
use network::response::Response;
use node::clock;
use node::context::RequestContext;
use node::responses::endpoints;
use protocol::messages::share_fetch::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchResponse,
    ShareFetchableTopicResponse,
};
use protocol::receipts::DeliveryId;
use protocol::{Records, tags};
use storage::log::LogSlice;

use super::scan::{Found, PendingFetch, Stateless};
use crate::handlers::share_members;
use crate::share_partitions::{Membership, PartitionKey};

/// Returns `None` if the response cannot be encoded.
pub(super) fn respond(
    context: &RequestContext,
    member: &Membership,
    pending_fetch: PendingFetch,
    acknowledged: Vec<(PartitionKey, Result<(), ApiError>)>,
) -> Option<Response> {
    let mut partitions: BTreeMap<PartitionKey, (PartitionData, Option<LogSlice>)> = BTreeMap::new();
    for (key, found) in pending_fetch.found {
        let built = partition_response(context, key, found, pending_fetch.stateless);
        partitions.insert(key, built);
    }
    for (key, outcome) in acknowledged {
        let (data, _) = partitions.entry(key).or_insert_with(|| (nothing(key), None));
        if let Err(error) = outcome {
            data.acknowledge_error_code = error.code.code();
            data.acknowledge_error_message = error.message.map(|message| (&*message).into());
        }
    }
    count(
        context.origin.client(),
        pending_fetch.partitions.iter().map(|(key, partition)| (key, partition)),
        &partitions,
    );
    let (mut responses, mut slices): (Vec<ShareFetchableTopicResponse>, _) = (Vec::new(), Vec::new());
    let now = clock::now();
    for ((topic_id, _), (data, slice)) in partitions {
        slices.extend(slice.map(|slice| slice.seen_at(now)));
        match responses.last_mut().filter(|topic| topic.topic_id == topic_id) {
            Some(topic) => topic.partitions.push(data),
            None => {
                let partitions = vec![data];
                responses.push(ShareFetchableTopicResponse { topic_id, partitions, ..Default::default() });
            }
        }
    }
    let lock_ms = member.group.settings().partition.record_lock_duration_ms;
    let response = ShareFetchResponse {
        acquisition_lock_timeout_ms: i32::try_from(lock_ms).unwrap_or(i32::MAX),
        node_endpoints: endpoints(context, &responses),
        responses,
        ..ShareFetchResponse::default()
    };
    context.encode(&response, slices)
}

fn nothing(key: PartitionKey) -> PartitionData {
    PartitionData {
        partition_index: key.1,
        records: Records::Bytes(Bytes::new()),
        ..PartitionData::default()
    }
}

fn partition_response(
    context: &RequestContext,
    key: PartitionKey,
    found: Found,
    stateless: Option<Stateless>,
) -> (PartitionData, Option<LogSlice>) {
    let mut data = nothing(key);
    match found {
        Found::Failed(error) => {
            data.error_code = error.code();
            if let Some((leader_id, leader_epoch)) = share_members::current_leader(context, key, error.code())
            {
                data.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() };
            }
            (data, None)
        }
        Found::Jobs => {
            data.unknown_tags.mark(tags::HAS_JOBS);
            (data, None)
        }
        Found::Records(records) => {
            if let Some(Stateless { holder, .. }) = stateless {
                let delivery =
                    DeliveryId { load_id: records.load_id, holder, expires_at: records.expires_at };
                data.unknown_tags.set(tags::DELIVERY, &delivery);
            }
            let acquired = records.delivery.confirm().into_iter().map(|records| AcquiredRecords {
                first_offset: records.first_offset.0,
                last_offset: records.last_offset.0,
                delivery_count: records.delivery_count,
                ..AcquiredRecords::default()
            });
            data.acquired_records = acquired.collect();
            data.records = Records::Elsewhere(records.slice.len());
            (data, Some(context.node.response_memory.hold_all(records.slice)))
        }
    }
}

fn count<'a>(
    client: Option<&diagnosis::clients::Connection>,
    fetched: impl Iterator<Item = (&'a PartitionKey, &'a std::sync::Arc<crate::share_partitions::GroupPartition>)>,
    built: &BTreeMap<PartitionKey, (PartitionData, Option<LogSlice>)>,
) {
    for (key, partition) in fetched {
        if let Some((data, Some(slice))) = built.get(key) {
            let acquired =
                data.acquired_records.iter().map(|range| range.last_offset.abs_diff(range.first_offset) + 1);
            partition.partition.counters.messages_out.add(acquired.sum());
            partition.partition.counters.bytes_out.add(slice.len() as u64);
            if let Some(client) = client.filter(|_| !data.acquired_records.is_empty()) {
                client.read(&partition.partition.id().topic, slice.len(), None);
            }
        }
    }
}

fn endpoints(context: &RequestContext, responses: &[ShareFetchableTopicResponse]) -> Vec<NodeEndpoint> {
    let partitions = responses.iter().flat_map(|topic| &topic.partitions);
    let leaders = partitions.map(|it| if it.error_code == 0 { -1 } else { it.current_leader.leader_id });
    let endpoints = endpoints::leader_addresses(context, leaders).into_iter().map(|leader| NodeEndpoint {
        node_id: leader.node_id,
        host: leader.host,
        port: leader.port,
        rack: leader.rack,
        ..NodeEndpoint::default()
    });
    endpoints.collect()
}
