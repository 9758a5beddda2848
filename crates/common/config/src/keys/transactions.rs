//! Transactions and producer ids.

use super::ConfigKey;
use crate::key::{boolean, int, short};

config_keys! {
    TRANSACTIONS for Broker

    /// min.insync.replicas of the transaction state topic, capped at its replication factor.
    TRANSACTION_STATE_LOG_MIN_ISR = "transaction.state.log.min.isr",
        int().default("2").at_least(1).high();
    /// Read size in bytes when a coordinator loads transaction state.
    TRANSACTION_STATE_LOG_LOAD_BUFFER_SIZE = "transaction.state.log.load.buffer.size",
        int().default("5242880").at_least(1).high().no_effect();
    /// Replication factor of the transaction state topic. It is lower while the cluster has fewer brokers.
    TRANSACTION_STATE_LOG_REPLICATION_FACTOR = "transaction.state.log.replication.factor",
        short().default("3").at_least(1).high();
    /// Partition count of the transaction state topic. Must not change once the topic exists.
    TRANSACTION_STATE_LOG_NUM_PARTITIONS = "transaction.state.log.num.partitions",
        int().default("50").at_least(1).high();
    /// Segment size of the transaction state topic.
    TRANSACTION_STATE_LOG_SEGMENT_BYTES = "transaction.state.log.segment.bytes",
        int().default("104857600").at_least(1).high();
    /// Whether a transactional batch is rejected if its partition was not added to the transaction.
    TRANSACTION_PARTITION_VERIFICATION_ENABLE = "transaction.partition.verification.enable",
        boolean().default("true").cluster_wide().low();
    /// How long a partition keeps the state of an idle producer ID.
    PRODUCER_ID_EXPIRATION_MS = "producer.id.expiration.ms",
        int().default("86400000").at_least(1).cluster_wide().low();
    /// How long an unused transactional ID is kept.
    TRANSACTIONAL_ID_EXPIRATION_MS = "transactional.id.expiration.ms",
        int().default("604800000").at_least(1).high();
    /// Maximum transaction timeout that a producer can request.
    TRANSACTION_MAX_TIMEOUT_MS = "transaction.max.timeout.ms",
        int().default("900000").at_least(1).high();
    /// How often to check for timed-out transactions.
    TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS = "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        int().default("10000").at_least(1).low();
    /// How often to check for expired transactional IDs.
    TRANSACTION_REMOVE_EXPIRED_TRANSACTION_CLEANUP_INTERVAL_MS = "transaction.remove.expired.transaction.cleanup.interval.ms",
        int().default("3600000").at_least(1).low();
    /// Whether producers may take part in two-phase commits.
    TRANSACTION_TWO_PHASE_COMMIT_ENABLE = "transaction.two.phase.commit.enable",
        boolean().default("false").low().no_effect();
    /// Maximum time to keep retrying the check that a partition belongs to a transaction.
    ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS = "add.partitions.to.txn.retry.backoff.max.ms",
        int().default("100").at_least(0).high();
    /// Retry backoff for the check that a partition belongs to a transaction.
    ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS = "add.partitions.to.txn.retry.backoff.ms",
        int().default("20").at_least(1).high();
}
