//! Replication between brokers and leadership.

use super::ConfigKey;
use crate::key::{boolean, int, list, long, string};

config_keys! {
    REPLICATION for Broker

    /// Socket timeout of the channel to the controller.
    CONTROLLER_SOCKET_TIMEOUT_MS = "controller.socket.timeout.ms",
        int().default("30000").medium().no_effect();
    /// Default replication factor for new topics. Unless it is set, they get one replica per broker, up to
    /// three.
    DEFAULT_REPLICATION_FACTOR = "default.replication.factor", int().default("1").medium();
    /// A follower that has not caught up for this long is removed from the ISR.
    REPLICA_LAG_TIME_MAX_MS = "replica.lag.time.max.ms", long().default("30000").high();
    /// Longest wait of a follower for a fetch response, in addition to replica.fetch.wait.max.ms.
    REPLICA_SOCKET_TIMEOUT_MS = "replica.socket.timeout.ms", int().default("30000").high();
    /// Receive buffer of a follower's connection to its leader.
    REPLICA_SOCKET_RECEIVE_BUFFER_BYTES = "replica.socket.receive.buffer.bytes",
        int().default("65536").high().no_effect();
    /// Maximum bytes per partition in a follower's fetch. The first batch is returned even if it is larger.
    REPLICA_FETCH_MAX_BYTES = "replica.fetch.max.bytes",
        int().default("1048576").at_least(0).medium();
    /// How long a leader holds a follower's fetch when there are no new records.
    REPLICA_FETCH_WAIT_MAX_MS = "replica.fetch.wait.max.ms", int().default("500").high();
    /// Maximum backoff after a follower's fetch fails. The first retries come sooner.
    REPLICA_FETCH_BACKOFF_MS = "replica.fetch.backoff.ms",
        int().default("1000").at_least(0).medium();
    /// Minimum bytes that a follower's fetch waits for.
    REPLICA_FETCH_MIN_BYTES = "replica.fetch.min.bytes", int().default("1").high();
    /// Maximum size of a response to a follower's fetch. Unless it is set, at most an eighth of the memory budget.
    REPLICA_FETCH_RESPONSE_MAX_BYTES = "replica.fetch.response.max.bytes",
        int().default("10485760").at_least(0).medium();
    /// Number of connections over which a follower fetches from each leader. While it is unset, the number follows the load.
    NUM_REPLICA_FETCHERS = "num.replica.fetchers",
        int().default("1").at_least(1).cluster_wide().high();
    /// How often high watermarks are checkpointed.
    REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS = "replica.high.watermark.checkpoint.interval.ms",
        long().default("5000").high().no_effect();
    /// Purge interval of Apache Kafka's request purgatory, which Ottla does not have.
    FETCH_PURGATORY_PURGE_INTERVAL_REQUESTS = "fetch.purgatory.purge.interval.requests",
        int().default("1000").medium().no_effect();
    /// Purge interval of Apache Kafka's request purgatory, which Ottla does not have.
    PRODUCER_PURGATORY_PURGE_INTERVAL_REQUESTS = "producer.purgatory.purge.interval.requests",
        int().default("1000").medium().no_effect();
    /// Purge interval of Apache Kafka's request purgatory, which Ottla does not have.
    DELETE_RECORDS_PURGATORY_PURGE_INTERVAL_REQUESTS = "delete.records.purgatory.purge.interval.requests",
        int().default("1").medium().no_effect();
    /// Whether leadership returns to the preferred replica automatically.
    AUTO_LEADER_REBALANCE_ENABLE = "auto.leader.rebalance.enable", boolean().default("true").high();
    /// How often the controller checks for partitions that are not led by their preferred replica.
    LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS = "leader.imbalance.check.interval.seconds",
        long().default("300").at_least(1).high();
    /// Whether the controller moves replicas by itself: to new brokers, away from brokers that are gone, to repair
    /// rack placement, and to even out disks and leadership.
    OTTLA_BALANCE_ENABLE = "ottla.balance.enable", boolean().default("false").cluster_wide().high();
    /// With ottla.balance.enable, how long a broker must be down before its replicas are rebuilt on other brokers.
    /// -1: never.
    OTTLA_BALANCE_REBUILD_AFTER_MS = "ottla.balance.rebuild.after.ms",
        long().default("1800000").at_least(-1).cluster_wide().medium();
    /// Rate at which each broker sends, and receives, new replicas during self-balancing. It is also the default
    /// for a decommission and for the moves that ottla commands start.
    OTTLA_BALANCE_THROTTLE_BYTES_PER_SECOND = "ottla.balance.throttle.bytes.per.second",
        long().default("52428800").at_least(1).cluster_wide().medium();
    /// What `ottla import` has copied into this cluster, as CLUSTER_ID:KIND. DescribeConfigs returns it only when asked for it by name.
    OTTLA_IMPORT_HISTORY = "ottla.import.history", list().default("").cluster_wide().low().internal();
    /// Whether an out-of-sync replica can become leader as a last resort, which can lose records.
    UNCLEAN_LEADER_ELECTION_ENABLE = "unclean.leader.election.enable",
        boolean().default("false").cluster_wide().high();
    /// Security protocol between brokers, if inter.broker.listener.name is unset.
    SECURITY_INTER_BROKER_PROTOCOL = "security.inter.broker.protocol",
        string().default("PLAINTEXT").one_of(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]).medium();
    /// Listener used for traffic between brokers.
    INTER_BROKER_LISTENER_NAME = "inter.broker.listener.name", string().medium();
    /// Selects the replica that a consumer reads from.
    /// org.apache.kafka.common.replica.RackAwareReplicaSelector picks one in the consumer's rack. Unset: the
    /// leader.
    REPLICA_SELECTOR_CLASS = "replica.selector.class", string().medium();
    /// Whether a new follower starts at the last tiered offset instead of copying data that is already in
    /// remote storage.
    FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE = "follower.fetch.last.tiered.offset.enable",
        boolean().default("false").cluster_wide().medium().not_yet();
}
