//! DescribeTransactions, API key 65: version 0, flexible from 0.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 65, versions = "0", flexible = "0+")]
pub struct DescribeTransactionsRequest {
    #[kafka(versions = "0+")]
    pub transactional_ids: Vec<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 65, versions = "0", flexible = "0+")]
pub struct DescribeTransactionsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub transaction_states: Vec<TransactionState>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TransactionState {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub transactional_id: Str,
    #[kafka(versions = "0+")]
    pub transaction_state: Str,
    #[kafka(versions = "0+")]
    pub transaction_timeout_ms: i32,
    #[kafka(versions = "0+")]
    pub transaction_start_time_ms: i64,
    #[kafka(versions = "0+")]
    pub producer_id: i64,
    #[kafka(versions = "0+")]
    pub producer_epoch: i16,
    /// Partitions in the open transaction. During a commit or abort, only those still waiting for their
    /// marker.
    #[kafka(versions = "0+")]
    pub topics: Vec<TopicData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicData {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
