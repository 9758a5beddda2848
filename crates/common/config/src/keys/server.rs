//! The broker as a whole: identity, threads, requests, sizes.

use super::ConfigKey;
use crate::key::{boolean, int, list, long, string};

config_keys! {
    SERVER for Broker

    /// Old name of node.id. If both are set, they must be equal; -1 uses node.id.
    BROKER_ID = "broker.id", int().default("-1").high();
    /// Maximum size of a produced record batch, after compression. Topics override it with max.message.bytes.
    MESSAGE_MAX_BYTES = "message.max.bytes", int().default("1048588").at_least(0).cluster_wide().high();
    /// Maximum size of a record in a compressed batch, after decompression. Topics override it with a key of
    /// the same name.
    MAX_DECOMPRESSED_MESSAGE_BYTES = "max.decompressed.message.bytes",
        int().default("2147483639").between(1, 2147483639).cluster_wide().medium();
    /// Request handler threads in Apache Kafka; see ottla.worker.threads.
    NUM_IO_THREADS = "num.io.threads", int().default("8").at_least(1).cluster_wide().high().no_effect();
    /// Number of replicas moved between log directories in parallel. Unset: the number of log directories.
    NUM_REPLICA_ALTER_LOG_DIRS_THREADS = "num.replica.alter.log.dirs.threads", int().high();
    /// Threads for background work in Apache Kafka.
    BACKGROUND_THREADS = "background.threads",
        int().default("10").at_least(1).cluster_wide().high().no_effect();
    /// Timeout for this broker's requests to other brokers and the controller.
    REQUEST_TIMEOUT_MS = "request.timeout.ms", int().default("30000").high();
    /// Initial timeout for connecting to another broker.
    SOCKET_CONNECTION_SETUP_TIMEOUT_MS = "socket.connection.setup.timeout.ms",
        long().default("10000").medium().no_effect();
    /// Maximum connect timeout. The timeout grows to this value after repeated failures.
    SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS = "socket.connection.setup.timeout.max.ms",
        long().default("30000").medium().no_effect();
    /// Names of the providers that resolve ${provider:…} in the values of the configuration file. The class of each is
    /// named by config.providers.NAME.class: EnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider of
    /// org.apache.kafka.common.config.provider.
    CONFIG_PROVIDERS = "config.providers", list().default("").cluster_wide().static_only().low();
    /// Set to org.apache.kafka.metadata.authorizer.StandardAuthorizer to enforce ACLs; see also super.users
    /// and allow.everyone.if.no.acl.found. Empty: every request is allowed.
    AUTHORIZER_CLASS_NAME = "authorizer.class.name", string().default("").low();
    /// Listeners that open before the authorizer is ready.
    EARLY_START_LISTENERS = "early.start.listeners", list().high().no_effect();
    /// The rack or zone of this broker. Replicas of a partition are spread over racks.
    BROKER_RACK = "broker.rack", string().medium();
    /// Whether a broker hands over its leaderships before it stops. Ottla always does.
    CONTROLLED_SHUTDOWN_ENABLE = "controlled.shutdown.enable", boolean().default("true").medium().no_effect();
    /// Whether clients can delete topics.
    DELETE_TOPIC_ENABLE = "delete.topic.enable", boolean().default("true").high();
    /// How batches are compressed on disk: a codec, uncompressed, or producer to keep what the producer
    /// sent.
    COMPRESSION_TYPE = "compression.type",
        string().default("producer")
            .one_of(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]).cluster_wide().high();
    /// Level used when this broker compresses with gzip; -1 is the codec's own default.
    COMPRESSION_GZIP_LEVEL = "compression.gzip.level",
        int().default("-1").between_or_minus_one(1, 9).cluster_wide().medium();
    /// Level for lz4. The encoder has only one.
    COMPRESSION_LZ4_LEVEL = "compression.lz4.level",
        int().default("9").between(1, 17).cluster_wide().medium().no_effect();
    /// Level used when this broker compresses with zstd.
    COMPRESSION_ZSTD_LEVEL = "compression.zstd.level",
        int().default("3").between(-131072, 22).cluster_wide().medium();
    /// Maximum number of incremental fetch sessions on this broker.
    MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS = "max.incremental.fetch.session.cache.slots",
        int().default("1000").at_least(0).medium();
    /// Maximum bytes of records in a fetch response, regardless of the client's limit.
    FETCH_MAX_BYTES = "fetch.max.bytes", int().default("57671680").at_least(1024).medium();
    /// Maximum number of partitions in a DescribeTopicPartitions response.
    MAX_REQUEST_PARTITION_SIZE_LIMIT = "max.request.partition.size.limit",
        int().default("2000").at_least(1).medium();
}
