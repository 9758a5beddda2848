//! Helpers shared by the transaction handlers: waiting for the coordinator, and mapping errors for old
//! clients.

use coordinator::runtime::Submitted;
use coordinator::txn::{TxnRequest, TxnResponse};
use diagnosis::clients::Resource;
use model::ErrorCode;
use network::connection::Reply;
use protocol::{Message, Str};

use crate::Context;

/// A shard's response, or the coordinator's error if the shard gave none.
pub(super) type Outcome = Result<TxnResponse, ErrorCode>;

/// Replies once the transactional id's coordinator has responded.
pub(super) fn answer<S: Message>(
    mut context: Context,
    transactional_id: Str,
    request: TxnRequest,
    respond: impl FnOnce(Outcome) -> S + Send + 'static,
) -> Reply {
    context.request.subject = Some(Resource::TransactionalId(transactional_id.clone()));
    let submitted = context.service.coordinator.submit(&transactional_id, request.clone());
    match submitted {
        Submitted::Done(outcome) if !is_out_of_ids(&outcome) => context.reply(&respond(outcome)),
        submitted => context.clone().reply_later(async move {
            let first = context.outcome(submitted, context.service.coordinator.commit_timeout_ms()).await;
            respond(if is_out_of_ids(&first) {
                ask(&context, &transactional_id, request).await
            } else {
                first
            })
        }),
    }
}

/// Submits a request to the coordinator. If it has run out of producer ids, refills them and retries.
pub(super) async fn ask(context: &Context, transactional_id: &str, request: TxnRequest) -> Outcome {
    let service = &context.service;
    loop {
        let submitted = service.coordinator.submit(transactional_id, request.clone());
        let outcome = context.outcome(submitted, service.coordinator.commit_timeout_ms()).await;
        if !is_out_of_ids(&outcome) {
            return outcome;
        }
        service.producer_ids.refilled().await?;
    }
}

fn is_out_of_ids(outcome: &Outcome) -> bool {
    matches!(outcome, Ok(TxnResponse::OutOfProducerIds))
}

/// Replaces PRODUCER_FENCED for versions before `since`, which do not know it.
pub(super) fn error_for_version(version: i16, since: i16, error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::ProducerFenced if version < since => ErrorCode::InvalidProducerEpoch,
        other => other,
    }
}

/// Handles a shard response of the wrong type. This is a bug, which the client sees as UNKNOWN_SERVER_ERROR.
pub(super) fn unexpected(response: &TxnResponse) -> ErrorCode {
    tracing::error!(?response, "internal error: unexpected transaction coordinator response");
    ErrorCode::UnknownServerError
}
