//! InitProducerId, versions 0 to 5.
//!
//! - Without a transactional id, returns a new producer id with epoch 0, for an idempotent producer.
//! - With one, returns its producer id with the next epoch. The previous producer is fenced and its
//!   transaction aborted.
//!
//! Version 3 (KIP-360) adds the producer's previous id and epoch, for recovering from an error. Version 4
//! adds PRODUCER_FENCED.

use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::txn::{InitProducerId, Producer, TxnRequest, TxnResponse};
use model::{ErrorCode, Millis, ProducerEpoch, ProducerId};
use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use protocol::tags;

use super::replies::{self, Outcome};
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=5;
const PRODUCER_FENCED_SINCE: i16 = 4;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: InitProducerIdRequest = context.decode(input)?;
    let (has_id, has_epoch) = (request.producer_id != -1, request.producer_epoch != -1);
    if has_id != has_epoch || request.transactional_id.as_deref() == Some("") {
        return Ok(context.reply(&refused(ErrorCode::InvalidRequest)));
    }
    let Some(transactional_id) = request.transactional_id else { return Ok(idempotent(context)) };
    let expected = (ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch));
    // A malformed time matches no transaction.
    let started = request.unknown_tags.read(tags::TRANSACTION_START).unwrap_or(Millis(-1));
    let init = InitProducerId {
        transactional_id: transactional_id.clone(),
        timeout_ms: request.transaction_timeout_ms,
        expected: has_id.then_some(expected),
        only_abort: request.unknown_tags.has(tags::TRANSACTION_START).then_some(started),
    };
    context.origin.client().inspect(|client| client.set_transactional_id(&transactional_id));
    let version = context.api_version;
    let respond = move |outcome| respond(version, outcome);
    Ok(replies::answer(context, transactional_id, TxnRequest::InitProducerId(init), respond))
}

fn idempotent(context: Context) -> Reply {
    let granted = |producer_id| granted((ProducerId(producer_id), ProducerEpoch(0)));
    if let Some(producer_id) = context.service.producer_ids.next_or_wanted() {
        context.origin.client().inspect(|client| client.created_producer());
        return context.reply(&granted(producer_id));
    }
    let service = Arc::clone(&context.service);
    context.reply_later(async move {
        match service.producer_ids.next().await {
            Ok(producer_id) => granted(producer_id),
            Err(error) => refused(error),
        }
    })
}

fn respond(version: i16, outcome: Outcome) -> InitProducerIdResponse {
    let error = match outcome {
        Ok(TxnResponse::InitProducerId(Ok(producer))) => return granted(producer),
        Ok(TxnResponse::InitProducerId(Err(error))) | Err(error) => error,
        Ok(other) => replies::unexpected(&other),
    };
    refused(replies::error_for_version(version, PRODUCER_FENCED_SINCE, error))
}

fn granted((ProducerId(producer_id), ProducerEpoch(producer_epoch)): Producer) -> InitProducerIdResponse {
    InitProducerIdResponse { producer_id, producer_epoch, ..InitProducerIdResponse::default() }
}

fn refused(error: ErrorCode) -> InitProducerIdResponse {
    InitProducerIdResponse {
        error_code: error.code(),
        producer_epoch: -1,
        ..InitProducerIdResponse::default()
    }
}
