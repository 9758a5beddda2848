//! TransactionLog, a record schema of Apache Kafka (API key 0).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "0")]
pub struct TransactionLogKey {
    #[kafka(versions = "0")]
    pub transactional_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "0-1", flexible = "1+")]
pub struct TransactionLogValue {
    #[kafka(versions = "0+")]
    pub producer_id: i64,
    /// Producer ID under which the last transaction committed.
    #[kafka(versions = "1+", tagged = "1+", tag = 0, default = -1)]
    pub previous_producer_id: i64,
    /// Most recent ID handed to the producer; `next_producer_epoch` is its epoch.
    #[kafka(versions = "1+", tagged = "1+", tag = 1, default = -1)]
    pub next_producer_id: i64,
    #[kafka(versions = "0+")]
    pub producer_epoch: i16,
    #[kafka(versions = "1+", tagged = "1+", tag = 3, default = -1)]
    pub next_producer_epoch: i16,
    #[kafka(versions = "0+")]
    pub transaction_timeout_ms: i32,
    /// 0 = empty, 1 = ongoing, 2 = prepare commit, 3 = prepare abort, 4 = complete commit, 5 = complete
    /// abort, 6 = dead, 7 = prepare epoch fence.
    #[kafka(versions = "0+")]
    pub transaction_status: i8,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub transaction_partitions: Option<Vec<PartitionsSchema>>,
    #[kafka(versions = "0+")]
    pub transaction_last_update_timestamp_ms: i64,
    #[kafka(versions = "0+")]
    pub transaction_start_timestamp_ms: i64,
    #[kafka(versions = "1+", tagged = "1+", tag = 2)]
    pub client_transaction_version: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct PartitionsSchema {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partition_ids: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
