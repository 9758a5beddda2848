//! Transaction coordinator configuration (Kafka's `transaction.*` keys) and the interface to the shard's
//! host.

use model::{ProducerId, Uuid};

use super::TransactionVersion;

/// All times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxnConfig {
    /// `transaction.max.timeout.ms`
    pub timeout_max_ms: i32,
    /// `transactional.id.expiration.ms`
    pub id_expiration_ms: i64,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`
    pub timeout_check_interval_ms: i64,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`
    pub id_expiration_check_interval_ms: i64,
}

impl Default for TxnConfig {
    fn default() -> Self {
        Self {
            timeout_max_ms: 900_000,
            id_expiration_ms: 7 * 24 * 60 * 60 * 1_000,
            timeout_check_interval_ms: 10_000,
            id_expiration_check_interval_ms: 60 * 60 * 1_000,
        }
    }
}

/// The services that the shard needs from the broker: cluster-wide unique producer ids, the finalised
/// feature level, and topic ids.
pub trait TxnHost: Send {
    /// Returns an unused producer id, or `None` if none is available yet and the caller should retry later.
    fn next_producer_id(&mut self) -> Option<ProducerId>;

    /// Returns the currently finalised `transaction.version`.
    fn transaction_version(&self) -> TransactionVersion;

    /// Returns the id of the topic that has this name now. A host that never defers markers need not know.
    fn topic_id(&self, _name: &str) -> Option<Uuid> {
        None
    }
}
