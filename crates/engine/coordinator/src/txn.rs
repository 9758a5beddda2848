//! The shard of `__transaction_state`: the state of each transactional id.
//!
//! ```text
//!   InitProducerId            AddPartitions, AddOffsets       EndTxn                  every marker is written
//!   ─────────────▶ Empty ───────────────────────▶ Ongoing ─────────▶ PrepareCommit ──────────▶ CompleteCommit ─┐
//!                    ▲                               │      EndTxn, timeout, fence                             │
//!                    │                               └────────────▶ PrepareAbort ───────────▶ CompleteAbort ───┤
//!                    └──── InitProducerId ───────────────────────────────────────────────── or Ongoing again ◀─┘
//! ```
//! [`TxnShard`] only decides. Its host fetches [`Markers`] with `NextMarkers`, writes them to the partitions,
//! and confirms with `MarkersWritten`. Markers are handed out once the decision is committed, and each shard
//! hands them out only once.

mod config;
mod describe;
mod end;
mod init;
mod partitions;
mod records;
mod request;
mod state;
#[cfg(test)]
mod tests;
mod transaction;
mod txn_shard;

pub use config::{TxnConfig, TxnHost};
pub use request::{
    DeferredMarkers, DescribedTransaction, InitProducerId, ListFilter, ListedTransaction, Markers, MarkersId,
    Producer, TxnRequest, TxnResponse, TxnSummary,
};
pub use state::{TransactionState, TransactionVersion};
pub use txn_shard::{TxnShard, TxnTag};

type TxnEffect = crate::shard::Effect<TxnResponse, TxnTag>;
