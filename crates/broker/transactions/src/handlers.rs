//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod add_offsets_to_txn;
mod add_partitions_to_txn;
mod describe_transactions;
mod end_txn;
mod init_producer_id;
mod list_transactions;
mod replies;
mod txn_offset_commit;
mod write_txn_markers;

use std::sync::Arc;

use node::api::Api;
use protocol::ApiKey;

use crate::Transactions;

pub(crate) fn apis(service: &Arc<Transactions>) -> Vec<Api> {
    vec![
        Api::of(service, ApiKey::InitProducerId, init_producer_id::VERSIONS, init_producer_id::handle)
            .inline(),
        Api::of(
            service,
            ApiKey::AddPartitionsToTxn,
            add_partitions_to_txn::VERSIONS,
            add_partitions_to_txn::handle,
        )
        .inline(),
        Api::of(service, ApiKey::AddOffsetsToTxn, add_offsets_to_txn::VERSIONS, add_offsets_to_txn::handle)
            .inline(),
        Api::of(service, ApiKey::EndTxn, end_txn::VERSIONS, end_txn::handle).inline(),
        Api::of(
            service,
            ApiKey::DescribeTransactions,
            describe_transactions::VERSIONS,
            describe_transactions::handle,
        ),
        Api::of(service, ApiKey::ListTransactions, list_transactions::VERSIONS, list_transactions::handle),
        Api::of(service, ApiKey::TxnOffsetCommit, txn_offset_commit::VERSIONS, txn_offset_commit::handle)
            .inline(),
        Api::of(service, ApiKey::WriteTxnMarkers, write_txn_markers::VERSIONS, write_txn_markers::handle)
            .inline(),
    ]
}
