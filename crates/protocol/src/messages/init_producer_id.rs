//! InitProducerId, API key 22: versions 0 to 6, flexible from 2.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 22, versions = "0-6", flexible = "2+")]
pub struct InitProducerIdRequest {
    /// `None` for a producer without transactions.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub transactional_id: Option<Str>,
    /// Ignored without a `transactional_id`.
    #[kafka(versions = "0+")]
    pub transaction_timeout_ms: i32,
    /// The ID in use when a producer asks for an epoch bump (KIP-360); otherwise -1.
    #[kafka(versions = "3+", default = -1)]
    pub producer_id: i64,
    /// The epoch in use, which the coordinator validates before bumping it; otherwise -1.
    #[kafka(versions = "3+", default = -1)]
    pub producer_epoch: i16,
    /// Requests two-phase commit (KIP-939).
    #[kafka(versions = "6+")]
    pub enable2_pc: bool,
    /// Preserves an open transaction, which would otherwise be aborted (KIP-939).
    #[kafka(versions = "6+")]
    pub keep_prepared_txn: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 22, versions = "0-6", flexible = "2+")]
pub struct InitProducerIdResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", default = -1)]
    pub producer_id: i64,
    #[kafka(versions = "0+")]
    pub producer_epoch: i16,
    /// Identifies the transaction preserved by `keep_prepared_txn`; -1 for none.
    #[kafka(versions = "6+", default = -1)]
    pub ongoing_txn_producer_id: i64,
    /// Identifies the transaction preserved by `keep_prepared_txn`; -1 for none.
    #[kafka(versions = "6+", default = -1)]
    pub ongoing_txn_producer_epoch: i16,
    pub unknown_tags: UnknownTags,
}
