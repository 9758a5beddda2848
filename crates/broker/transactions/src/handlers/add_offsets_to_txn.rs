//! AddOffsetsToTxn, versions 0 to 4: adds a group's partition of `__consumer_offsets` to a transaction. With
//! `transaction.version` 2, clients skip it, because TxnOffsetCommit adds the partition itself.
//!
//! Version 2 adds PRODUCER_FENCED.

use std::ops::RangeInclusive;

use coordinator::txn::{TransactionVersion, TxnRequest, TxnResponse};
use model::{ProducerEpoch, ProducerId, TopicPartition};
use network::connection::Reply;
use node::topics::CONSUMER_OFFSETS;
use protocol::Decoder;
use protocol::messages::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};

use super::replies;
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=4;
const PRODUCER_FENCED_SINCE: i16 = 2;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: AddOffsetsToTxnRequest = context.decode(input)?;
    let version = context.api_version;
    let partition = context.service.groups.partition_for(&request.group_id);
    let add = TxnRequest::AddPartitions {
        transactional_id: request.transactional_id.clone(),
        producer: (ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)),
        partitions: vec![TopicPartition::new(CONSUMER_OFFSETS, partition)],
        client_version: TransactionVersion::V0,
    };
    Ok(context.clone().reply_later(async move {
        let service = &context.service;
        let attempt = || async {
            match replies::ask(&context, &request.transactional_id, add.clone()).await {
                Ok(TxnResponse::AddPartitions(error)) | Err(error) => vec![error],
                Ok(other) => vec![replies::unexpected(&other)],
            }
        };
        let codes = service
            .coordinator
            .retry_after_predecessor(&service.node, &request.transactional_id, attempt)
            .await;
        let error = codes
            .first()
            .copied()
            .unwrap_or_else(|| context.unknown_error("the coordinator returned no result"));
        let error_code = replies::error_for_version(version, PRODUCER_FENCED_SINCE, error).code();
        AddOffsetsToTxnResponse { error_code, ..AddOffsetsToTxnResponse::default() }
    }))
}
