//! ListTransactions, API key 66: versions 0 to 2, flexible from 0.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 66, versions = "0-2", flexible = "0+")]
pub struct ListTransactionsRequest {
    /// Empty disables the filter.
    #[kafka(versions = "0+")]
    pub state_filters: Vec<Str>,
    /// Empty disables the filter.
    #[kafka(versions = "0+")]
    pub producer_id_filters: Vec<i64>,
    /// Selects transactions older than this many milliseconds; a negative value disables the filter.
    #[kafka(versions = "1+", default = -1)]
    pub duration_filter: i64,
    /// Regular expression; `None` or empty disables the filter.
    #[kafka(versions = "2+", nullable = "2+")]
    pub transactional_id_pattern: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 66, versions = "0-2", flexible = "0+")]
pub struct ListTransactionsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// Entries of `state_filters` that name no transaction state.
    #[kafka(versions = "0+")]
    pub unknown_state_filters: Vec<Str>,
    #[kafka(versions = "0+")]
    pub transaction_states: Vec<TransactionState>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TransactionState {
    #[kafka(versions = "0+")]
    pub transactional_id: Str,
    #[kafka(versions = "0+")]
    pub producer_id: i64,
    #[kafka(versions = "0+")]
    pub transaction_state: Str,
    pub unknown_tags: UnknownTags,
}
