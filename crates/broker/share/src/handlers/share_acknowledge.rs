//! ShareAcknowledge, versions 1 and 2 (KIP-932): a member acknowledges records without fetching more.
//!
//! Version 2 (KIP-1222) can renew acquisition locks. Responds once the share coordinator has written the
//! acknowledgements. The final epoch ends the session and releases the member's remaining records.

mod receipts;

use std::ops::RangeInclusive;

use model::{ApiError, ErrorCode};
use network::connection::Reply;
use node::responses::endpoints;
use node::responses::entries::is_group_id_affordable;
use protocol::messages::share_acknowledge::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
    ShareAcknowledgeTopicResponse,
};
use protocol::{Decoder, tags};

use super::share_members::{self, Acknowledgements, WireAcknowledgement};
use crate::Context;
use crate::share_partitions::{Membership, PartitionKey, Stage};

pub(super) const VERSIONS: RangeInclusive<i16> = 1..=2;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: ShareAcknowledgeRequest = context.decode(input)?;
    if let Some(receipts) = request.unknown_tags.read(tags::RECEIPTS) {
        return Ok(receipts::handle(context, request.group_id.as_ref(), receipts));
    }
    let stage = Stage::of(request.share_session_epoch);
    let member = match begin(&context, &request, stage) {
        Ok(member) => member,
        Err(error) => {
            let failed = ShareAcknowledgeResponse { error_code: error.code(), ..Default::default() };
            return Ok(context.reply(&failed));
        }
    };
    let mut acknowledgements = Acknowledgements::default();
    for topic in request.topics {
        for partition in topic.partitions {
            let wire_batches = partition.acknowledgement_batches.into_iter();
            let wire_batches: Vec<WireAcknowledgement> = wire_batches
                .map(|batch| (batch.first_offset, batch.last_offset, batch.acknowledge_types))
                .collect();
            let key = (topic.topic_id, partition.partition_index);
            acknowledgements.add(&context, &member, key, wire_batches, request.is_renew_ack);
        }
    }
    Ok(context.clone().reply_later(async move {
        let outcomes = acknowledgements.outcomes().await;
        if stage == Stage::Ends {
            context.service.partitions.end_session(&member.group.id, &member.member_id);
        }
        respond(&context, &member, outcomes)
    }))
}

fn begin(
    context: &Context,
    request: &ShareAcknowledgeRequest,
    stage: Stage,
) -> Result<Membership, ErrorCode> {
    let ids = share_members::ids(context, request.group_id.as_ref(), request.member_id.as_ref())?;
    if !is_group_id_affordable(ids.0, request.topics.iter().map(|topic| topic.partitions.len()).sum()) {
        return Err(ErrorCode::InvalidRequest);
    }
    if stage == Stage::Opens {
        return Err(ErrorCode::InvalidShareSessionEpoch);
    }
    context.service.partitions.continue_session(ids, request.share_session_epoch)
}

fn respond(
    context: &Context,
    member: &Membership,
    outcomes: Vec<(PartitionKey, Result<(), ApiError>)>,
) -> ShareAcknowledgeResponse {
    let mut responses: Vec<ShareAcknowledgeTopicResponse> = Vec::new();
    for (key, outcome) in outcomes {
        let (error_code, message) =
            outcome.map_or_else(|error| (error.code.code(), error.message), |()| (0, None));
        let leader = share_members::current_leader(context, key, error_code);
        let data = PartitionData {
            partition_index: key.1,
            error_code,
            error_message: message.map(|message| (&*message).into()),
            current_leader: leader.map_or_else(LeaderIdAndEpoch::default, |(leader_id, leader_epoch)| {
                LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() }
            }),
            ..PartitionData::default()
        };
        match responses.last_mut().filter(|topic| topic.topic_id == key.0) {
            Some(topic) => topic.partitions.push(data),
            None => responses.push(ShareAcknowledgeTopicResponse {
                topic_id: key.0,
                partitions: vec![data],
                ..Default::default()
            }),
        }
    }
    let partitions = responses.iter().flat_map(|topic| &topic.partitions);
    let leaders = partitions.map(|it| if it.error_code == 0 { -1 } else { it.current_leader.leader_id });
    let endpoints = endpoints::leader_addresses(context, leaders).into_iter().map(|leader| NodeEndpoint {
        node_id: leader.node_id,
        host: leader.host,
        port: leader.port,
        rack: leader.rack,
        ..NodeEndpoint::default()
    });
    let lock_ms = member.group.settings().partition.record_lock_duration_ms;
    ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: i32::try_from(lock_ms).unwrap_or(i32::MAX),
        node_endpoints: endpoints.collect(),
        responses,
        ..ShareAcknowledgeResponse::default()
    }
}
