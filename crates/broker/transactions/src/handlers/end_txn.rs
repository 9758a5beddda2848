//! EndTxn, versions 0 to 5. Responds once the decision is committed; the markers are written afterwards.
//!
//! Version 2 adds PRODUCER_FENCED. Version 5 (KIP-890) returns the producer's new id and epoch.

use std::ops::RangeInclusive;

use coordinator::txn::{TransactionVersion, TxnRequest, TxnResponse};
use model::{ProducerEpoch, ProducerId};
use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::end_txn::{EndTxnRequest, EndTxnResponse};

use super::replies::{self, Outcome};
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=5;
const PRODUCER_FENCED_SINCE: i16 = 2;
const EPOCH_BUMP_SINCE: i16 = 5;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: EndTxnRequest = context.decode(input)?;
    let version = context.api_version;
    let client_version =
        if version >= EPOCH_BUMP_SINCE { TransactionVersion::V2 } else { TransactionVersion::V0 };
    let end = TxnRequest::EndTransaction {
        transactional_id: request.transactional_id.clone(),
        producer: (ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)),
        is_commit: request.committed,
        client_version,
    };
    let respond = move |outcome| respond(version, outcome);
    Ok(replies::answer(context, request.transactional_id, end, respond))
}

fn respond(version: i16, outcome: Outcome) -> EndTxnResponse {
    let error = match outcome {
        Ok(TxnResponse::EndTransaction(Ok((ProducerId(producer_id), ProducerEpoch(producer_epoch))))) => {
            return EndTxnResponse { producer_id, producer_epoch, ..EndTxnResponse::default() };
        }
        Ok(TxnResponse::EndTransaction(Err(error))) | Err(error) => error,
        Ok(other) => replies::unexpected(&other),
    };
    let error_code = replies::error_for_version(version, PRODUCER_FENCED_SINCE, error).code();
    EndTxnResponse { error_code, ..EndTxnResponse::default() }
}

#[cfg(test)]
mod tests {
    use model::ErrorCode;

    use super::*;

    #[test]
    fn old_clients_do_not_receive_producer_fenced() {
        let code = |version| {
            respond(version, Ok(TxnResponse::EndTransaction(Err(ErrorCode::ProducerFenced)))).error_code
        };
        assert_eq!(code(1), ErrorCode::InvalidProducerEpoch.code());
        assert_eq!(code(2), ErrorCode::ProducerFenced.code());
    }
}
