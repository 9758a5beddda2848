//! AddPartitionsToTxn, versions 0 to 5: adds partitions to a transaction before anything is written to them.
//!
//! - Versions 0 to 3 come from producers and cover one transaction. Version 2 adds PRODUCER_FENCED.
//! - Versions 4 and 5 (KIP-890) come from partition leaders and cover many transactions, whose partitions are
//!   added or only verified. Version 5 is for producers with `transaction.version` 2.
//!
//! If one partition does not exist, the transaction's other partitions fail with OPERATION_NOT_ATTEMPTED.

use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::txn::{TransactionVersion, TxnRequest, TxnResponse};
use diagnosis::clients::Resource;
use futures_util::future::join_all;
use metadata::MetadataImage;
use model::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition, clamp};
use network::connection::Reply;
use node::responses::entries::truncate_topic_name;
use node::topics::is_internal;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    AddPartitionsToTxnResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction,
};
use protocol::{Decoder, UnknownTags, tags};
use security::acl::ResourceType;

use super::replies;
use crate::{Context, topic_ids};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=5;
const PRODUCER_FENCED_SINCE: i16 = 2;
const MANY_SINCE: i16 = 4;
const EPOCH_BUMP_SINCE: i16 = 5;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: AddPartitionsToTxnRequest = context.decode(input)?;
    context.request.subject = Some(Resource::TransactionalId(request.v3_and_below_transactional_id.clone()));
    let (version, client) = (context.api_version, context.clone());
    Ok(context.reply_later(async move {
        if version >= MANY_SINCE {
            let add = |transaction| add(&client, transaction);
            let results_by_transaction = join_all(request.transactions.into_iter().map(add)).await;
            return AddPartitionsToTxnResponse { results_by_transaction, ..Default::default() };
        }
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: request.v3_and_below_transactional_id,
            producer_id: request.v3_and_below_producer_id,
            producer_epoch: request.v3_and_below_producer_epoch,
            verify_only: false,
            topics: request.v3_and_below_topics,
            unknown_tags: UnknownTags::default(),
        };
        let AddPartitionsToTxnResult { topic_results, .. } = add(&client, transaction).await;
        AddPartitionsToTxnResponse { results_by_topic_v3_and_below: topic_results, ..Default::default() }
    }))
}

async fn add(context: &Context, transaction: AddPartitionsToTxnTransaction) -> AddPartitionsToTxnResult {
    let (version, service) = (context.api_version, &context.service);
    if let Some(wait_ms) = transaction.unknown_tags.read(tags::AWAIT_COMPLETION) {
        let mut result =
            AddPartitionsToTxnResult { transactional_id: transaction.transactional_id, ..Default::default() };
        if service.coordinator.await_completion(&result.transactional_id, clamp::timeout(wait_ms)).await {
            result.unknown_tags.mark(tags::AWAIT_COMPLETION);
        }
        return result;
    }
    let partitions = partitions(&transaction.topics);
    let image = context.node.image();
    let code = |id: &TopicPartition| {
        // Later versions come from brokers, which have already authorized the producer. No producer may add an
        // internal topic: the transaction's markers would be written to it.
        if version < MANY_SINCE && (is_internal(&id.topic) || !context.may(ResourceType::Topic, &id.topic)) {
            return ErrorCode::TopicAuthorizationFailed;
        }
        if exists(&image, id) { ErrorCode::OperationNotAttempted } else { ErrorCode::UnknownTopicOrPartition }
    };
    let refused: Vec<ErrorCode> = partitions.iter().map(code).collect();
    let attempt = || ask(context, version, &transaction, partitions.clone());
    let codes = if refused.iter().any(|code| *code != ErrorCode::OperationNotAttempted) {
        refused
    } else if version >= MANY_SINCE {
        // Waiting would delay the request's other transactions. The partition's leader retries.
        attempt().await
    } else {
        service
            .coordinator
            .retry_after_predecessor(&service.node, &transaction.transactional_id, attempt)
            .await
    };
    let topic_results = results(transaction.topics, codes);
    let unknown_tags = UnknownTags::default();
    AddPartitionsToTxnResult { transactional_id: transaction.transactional_id, topic_results, unknown_tags }
}

/// Submits one transaction to its coordinator, and returns one code per partition.
async fn ask(
    context: &Context,
    version: i16,
    transaction: &AddPartitionsToTxnTransaction,
    partitions: Vec<TopicPartition>,
) -> Vec<ErrorCode> {
    let count = partitions.len();
    let transactional_id = transaction.transactional_id.clone();
    let producer = (ProducerId(transaction.producer_id), ProducerEpoch(transaction.producer_epoch));
    let request = if transaction.verify_only {
        TxnRequest::VerifyPartitions { transactional_id, producer, partitions }
    } else {
        let client_version =
            if version >= EPOCH_BUMP_SINCE { TransactionVersion::V2 } else { TransactionVersion::V0 };
        TxnRequest::AddPartitions { transactional_id, producer, partitions, client_version }
    };
    let with_id =
        |topic: &AddPartitionsToTxnTopic| Some((topic.name.clone(), topic_ids::decode(&topic.unknown_tags)?));
    let topics = transaction.topics.iter().filter_map(with_id).collect();
    let request = TxnRequest::WithTopicIds { producer_id: producer.0, topics, request: Box::new(request) };
    let error = match replies::ask(context, &transaction.transactional_id, request).await {
        Ok(TxnResponse::VerifyPartitions(codes)) => return codes,
        Ok(TxnResponse::AddPartitions(error)) | Err(error) => error,
        Ok(other) => replies::unexpected(&other),
    };
    vec![replies::error_for_version(version, PRODUCER_FENCED_SINCE, error); count]
}

fn partitions(topics: &[AddPartitionsToTxnTopic]) -> Vec<TopicPartition> {
    let for_topic = |topic: &AddPartitionsToTxnTopic| {
        let name: Arc<str> = Arc::from(truncate_topic_name(&topic.name));
        let ids = topic.partitions.iter().map(|&index| TopicPartition::new(Arc::clone(&name), index));
        ids.collect::<Vec<_>>()
    };
    topics.iter().flat_map(for_topic).collect()
}

fn exists(image: &MetadataImage, id: &TopicPartition) -> bool {
    image.topic(&id.topic).is_some_and(|topic| topic.partition(id.partition).is_some())
}

/// `codes` has one entry per partition, in request order.
fn results(
    topics: Vec<AddPartitionsToTxnTopic>,
    codes: Vec<ErrorCode>,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let mut codes = codes.into_iter();
    let for_topic = |topic: AddPartitionsToTxnTopic| {
        let partition_codes = topic.partitions.iter().zip(codes.by_ref());
        let results_by_partition = partition_codes
            .map(|(&partition_index, code)| AddPartitionsToTxnPartitionResult {
                partition_index,
                partition_error_code: code.code(),
                unknown_tags: UnknownTags::default(),
            })
            .collect();
        let unknown_tags = UnknownTags::default();
        AddPartitionsToTxnTopicResult { name: topic.name, results_by_partition, unknown_tags }
    };
    topics.into_iter().map(for_topic).collect()
}
