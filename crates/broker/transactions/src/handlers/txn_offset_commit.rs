//! TxnOffsetCommit, versions 0 to 6: writes offsets that take effect when the producer's transaction commits.
//! Responds once they are committed to the log.
//!
//! - Version 2 (KIP-320): the leader epoch.
//! - Version 3 (KIP-447): the member's identity.
//! - Versions 4 and 5 (KIP-890): the transaction coordinator verifies the transaction before its first
//!   offsets are written. From version 5 on, this also adds the group to the transaction.
//! - Version 6 (KIP-1319): topic ids and GROUP_ID_NOT_FOUND.
//!
//! Nonexistent partitions are rejected without consulting the group, and come first in the response.

use std::ops::RangeInclusive;

use coordinator::WriteError;
use coordinator::group::{CommitOffsets, GroupRequest, GroupResponse, Membership, OffsetToCommit};
use diagnosis::clients::Resource;
use groups::replies::{self, Outcome};
use indexmap::IndexMap;
use model::{Attributes, BatchHeader, ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Uuid};
use network::connection::Reply;
use node::responses::entries::is_group_id_affordable;
use node::topics::CONSUMER_OFFSETS;
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitResponse, TxnOffsetCommitResponsePartition,
    TxnOffsetCommitResponseTopic,
};
use protocol::{Decoder, Str};

use crate::Context;
use crate::verification::{TransactionSupport, Unverified, Verification};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=6;
/// The first version whose clients know COORDINATOR_LOAD_IN_PROGRESS.
const LOADING_SINCE: i16 = 2;
/// The first version whose clients know TRANSACTION_ABORTABLE.
const ABORTABLE_ERROR_SINCE: i16 = 4;
/// The first version whose clients rely on the broker to add groups to their transactions.
const IMPLICIT_ADD_SINCE: i16 = 5;
const UNKNOWN_GROUP_SINCE: i16 = 6;
const TOPIC_IDS_SINCE: i16 = 6;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: TxnOffsetCommitRequest = context.decode(input)?;
    context.request.subject = Some(Resource::TransactionalId(request.transactional_id.clone()));
    let image = context.node.image();
    let mut answers = ResponseBuilder::default();
    let mut partitions = Vec::new();
    for topic in &request.topics {
        let known =
            match replies::find_to_commit(&context, &image, (&topic.name, topic.topic_id), TOPIC_IDS_SINCE) {
                Ok(known) => known,
                Err(error) => {
                    let indexes = topic.partitions.iter().map(|partition| partition.partition_index);
                    answers.add((topic.name.clone(), topic.topic_id), indexes, error);
                    continue;
                }
            };
        let name = Str::from(&*known.name);
        for partition in &topic.partitions {
            let index = partition.partition_index;
            if known.partition(index).is_none() {
                answers.add((name.clone(), known.id), [index], ErrorCode::UnknownTopicOrPartition);
                continue;
            }
            partitions.push(OffsetToCommit {
                topic: name.clone(),
                topic_id: known.id,
                partition: index,
                offset: Offset(partition.committed_offset),
                leader_epoch: LeaderEpoch(partition.committed_leader_epoch),
                metadata: partition.committed_metadata.clone(),
            });
        }
    }
    if partitions.is_empty() {
        return Ok(context.reply(&answers.response()));
    }
    let requested: Vec<_> =
        partitions.iter().map(|it| ((it.topic.clone(), it.topic_id), it.partition)).collect();
    let api_version = context.api_version;
    let respond = move |outcome: Outcome| {
        let errors = errors(outcome, requested.len(), api_version);
        for ((topic, partition), error) in requested.into_iter().zip(errors) {
            answers.add(topic, [partition], error);
        }
        answers.response()
    };
    if request.group_id.is_empty() {
        return Ok(context.reply(&respond(Err(ErrorCode::InvalidGroupId))));
    }
    if !is_group_id_affordable(&request.group_id, partitions.len()) {
        return Ok(context.reply(&respond(Err(ErrorCode::InvalidCommitOffsetSize))));
    }
    let group_id = request.group_id.clone();
    let verification = to_verify(&context, &request);
    let commit = commit(api_version, request, partitions);
    let Some(verification) = verification else {
        let submitted = context.service.groups.submit(&group_id, commit);
        return Ok(replies::answer(context, submitted, respond));
    };
    Ok(context.clone().reply_later(async move {
        let service = &context.service;
        let codes = service.verify(&verification).await;
        if let Some(code) = codes.into_iter().find(|code| *code != ErrorCode::None) {
            return respond(Err(WriteError(code).coordinator_error()));
        }
        let submitted = service.groups.submit(&group_id, commit);
        respond(context.outcome(submitted, service.groups.commit_timeout_ms()).await)
    }))
}

fn commit(
    api_version: i16,
    request: TxnOffsetCommitRequest,
    partitions: Vec<OffsetToCommit>,
) -> GroupRequest {
    let commit = CommitOffsets {
        retention_ms: None,
        reports_unknown_group: api_version >= UNKNOWN_GROUP_SINCE,
        partitions,
        member: Membership {
            group_id: request.group_id,
            member_id: request.member_id,
            group_instance_id: request.group_instance_id,
            generation_or_member_epoch: request.generation_id_or_member_epoch,
        },
    };
    let producer = (ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch));
    GroupRequest::CommitTransactionalOffsets { producer, commit }
}

/// Returns `None` if the transaction already has offsets in the group's partition, or this broker is not the
/// coordinator.
fn to_verify(context: &Context, request: &TxnOffsetCommitRequest) -> Option<Verification> {
    let support = match context.api_version {
        IMPLICIT_ADD_SINCE.. => TransactionSupport::ImplicitAdd,
        ABORTABLE_ERROR_SINCE.. => TransactionSupport::AbortableError,
        _ => TransactionSupport::Default,
    };
    let service = &context.service;
    let topic = service.node.replicas.topic(CONSUMER_OFFSETS)?;
    if support != TransactionSupport::ImplicitAdd && !topic.config().verifies_transactions {
        return None;
    }
    let partition = topic.partition(service.groups.partition_for(&request.group_id))?;
    let producer = (ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch));
    let unverified = Unverified::new(&partition, &first_batch(producer), support).ok()??;
    Some(Verification {
        transactional_id: request.transactional_id.clone(),
        producer,
        support,
        partitions: vec![unverified],
    })
}

/// Returns a header like those that the group coordinator writes on the producer's behalf. It has no sequence
/// number.
fn first_batch((producer_id, producer_epoch): (ProducerId, ProducerEpoch)) -> BatchHeader {
    BatchHeader {
        base_offset: Offset(0),
        batch_length: 0,
        partition_leader_epoch: LeaderEpoch::NONE,
        magic: 2,
        crc: 0,
        attributes: Attributes::default().with_transactional(true),
        last_offset_delta: 0,
        base_timestamp: -1,
        max_timestamp: -1,
        producer_id,
        producer_epoch,
        base_sequence: -1,
        records_count: 1,
    }
}

/// Returns one code for each partition that was submitted to the group.
fn errors(outcome: Outcome, count: usize, api_version: i16) -> Vec<ErrorCode> {
    match outcome {
        Ok(GroupResponse::CommitOffsets(errors)) => errors,
        Ok(other) => vec![replies::unexpected(&other); count],
        Err(ErrorCode::CoordinatorLoadInProgress) if api_version < LOADING_SINCE => {
            vec![ErrorCode::CoordinatorNotAvailable; count]
        }
        Err(error) => vec![error; count],
    }
}

/// The response under construction. Topics are ordered by their first result.
#[derive(Debug, Default)]
struct ResponseBuilder {
    topics: IndexMap<(Str, Uuid), Vec<TxnOffsetCommitResponsePartition>>,
}

impl ResponseBuilder {
    fn add(&mut self, topic: (Str, Uuid), indexes: impl IntoIterator<Item = i32>, error: ErrorCode) {
        let result = |partition_index| TxnOffsetCommitResponsePartition {
            partition_index,
            error_code: error.code(),
            ..TxnOffsetCommitResponsePartition::default()
        };
        let mut results = indexes.into_iter().map(result).peekable();
        if results.peek().is_some() {
            self.topics.entry(topic).or_default().extend(results);
        }
    }

    fn response(self) -> TxnOffsetCommitResponse {
        let topics = self.topics.into_iter().map(|((name, topic_id), partitions)| {
            TxnOffsetCommitResponseTopic { name, topic_id, partitions, ..Default::default() }
        });
        TxnOffsetCommitResponse { topics: topics.collect(), ..TxnOffsetCommitResponse::default() }
    }
}
