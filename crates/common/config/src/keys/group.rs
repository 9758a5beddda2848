//! Group coordinator: classic, consumer, share and streams groups.

use super::ConfigKey;
use crate::key::{class, int, list, long, short, string};

config_keys! {
    GROUP for Broker

    /// Enabled group protocols.
    GROUP_COORDINATOR_REBALANCE_PROTOCOLS = "group.coordinator.rebalance.protocols",
        list().default("classic,consumer,streams").subset_of(&["consumer", "classic", "share", "streams"])
            .medium();
    /// Threads of the group coordinator in Apache Kafka.
    GROUP_COORDINATOR_THREADS = "group.coordinator.threads",
        int().default("4").at_least(1).high().no_effect();
    /// Background threads of the group coordinator in Apache Kafka.
    GROUP_COORDINATOR_BACKGROUND_THREADS = "group.coordinator.background.threads",
        int().default("2").at_least(1).high().no_effect();
    /// How long the group coordinator batches records before writing them; -1 is adaptive.
    GROUP_COORDINATOR_APPEND_LINGER_MS = "group.coordinator.append.linger.ms",
        int().default("-1").at_least(-1).medium().no_effect();
    /// How long an offset commit waits for replication.
    OFFSETS_COMMIT_TIMEOUT_MS = "offsets.commit.timeout.ms",
        int().default("5000").at_least(1).high();
    /// Read size in bytes when a coordinator loads committed offsets.
    OFFSETS_LOAD_BUFFER_SIZE = "offsets.load.buffer.size",
        int().default("5242880").at_least(1).high().no_effect();
    /// Replication factor of the offsets topic. It is lower while the cluster has fewer brokers.
    OFFSETS_TOPIC_REPLICATION_FACTOR = "offsets.topic.replication.factor",
        short().default("3").at_least(1).high();
    /// Partition count of the offsets topic. Must not change once the topic exists.
    OFFSETS_TOPIC_NUM_PARTITIONS = "offsets.topic.num.partitions",
        int().default("50").at_least(1).high();
    /// Segment size of the offsets topic.
    OFFSETS_TOPIC_SEGMENT_BYTES = "offsets.topic.segment.bytes",
        int().default("104857600").at_least(1).high();
    /// Numeric ID of the offsets topic's compression codec; 0 is none.
    OFFSETS_TOPIC_COMPRESSION_CODEC = "offsets.topic.compression.codec",
        int().default("0").between(0, 4).high();
    /// Largest buffer that the group coordinator keeps for reuse.
    GROUP_COORDINATOR_CACHED_BUFFER_MAX_BYTES = "group.coordinator.cached.buffer.max.bytes",
        int().default("1048588").at_least(524288).cluster_wide().medium().no_effect();
    /// Maximum size of the metadata string in an offset commit.
    OFFSET_METADATA_MAX_BYTES = "offset.metadata.max.bytes", int().default("4096").high();
    /// How long the committed offsets of an empty group are kept. Unless it is set, an offset is kept beyond
    /// that while its log has not been deleted past it, for up to a year.
    OFFSETS_RETENTION_MINUTES = "offsets.retention.minutes",
        int().default("10080").at_least(1).high();
    /// How often to check for expired offsets.
    OFFSETS_RETENTION_CHECK_INTERVAL_MS = "offsets.retention.check.interval.ms",
        long().default("600000").at_least(1).high();
    /// Minimum session timeout in classic groups.
    GROUP_MIN_SESSION_TIMEOUT_MS = "group.min.session.timeout.ms", int().default("6000").medium();
    /// Maximum session timeout in classic groups.
    GROUP_MAX_SESSION_TIMEOUT_MS = "group.max.session.timeout.ms",
        int().default("1800000").medium();
    /// How long the first rebalance of an empty classic group waits for more members.
    GROUP_INITIAL_REBALANCE_DELAY_MS = "group.initial.rebalance.delay.ms",
        int().default("3000").medium();
    /// Maximum number of members in a classic group.
    GROUP_MAX_SIZE = "group.max.size", int().default("2147483647").at_least(1).medium();
    /// Session timeout of consumer groups.
    GROUP_CONSUMER_SESSION_TIMEOUT_MS = "group.consumer.session.timeout.ms",
        int().default("45000").at_least(1).medium();
    /// Lower bound for a group's consumer.session.timeout.ms.
    GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS = "group.consumer.min.session.timeout.ms",
        int().default("45000").at_least(1).medium();
    /// Upper bound for a group's consumer.session.timeout.ms.
    GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS = "group.consumer.max.session.timeout.ms",
        int().default("60000").at_least(1).medium();
    /// Heartbeat interval of consumer groups.
    GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS = "group.consumer.heartbeat.interval.ms",
        int().default("5000").at_least(1).medium();
    /// Lower bound for a group's consumer.heartbeat.interval.ms.
    GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS = "group.consumer.min.heartbeat.interval.ms",
        int().default("5000").at_least(1).medium();
    /// Upper bound for a group's consumer.heartbeat.interval.ms.
    GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS = "group.consumer.max.heartbeat.interval.ms",
        int().default("15000").at_least(1).medium();
    /// Maximum number of members in a consumer group.
    GROUP_CONSUMER_MAX_SIZE = "group.consumer.max.size",
        int().default("2147483647").at_least(1).medium();
    /// Assignors available to consumer groups. The first is the default.
    GROUP_CONSUMER_ASSIGNORS = "group.consumer.assignors",
        list().default("uniform,range").not_empty().medium();
    /// Whether groups can migrate between the classic and consumer protocols.
    GROUP_CONSUMER_MIGRATION_POLICY = "group.consumer.migration.policy",
        string().default("bidirectional")
            .one_of_ignoring_case(&["DISABLED", "DOWNGRADE", "UPGRADE", "BIDIRECTIONAL"]).medium();
    /// Minimum time between assignments of a consumer group.
    GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS = "group.consumer.assignment.interval.ms",
        int().default("1000").at_least(0).cluster_wide().medium();
    /// Lower bound for a group's consumer.assignment.interval.ms.
    GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS = "group.consumer.min.assignment.interval.ms",
        int().default("0").at_least(0).medium();
    /// Upper bound for a group's consumer.assignment.interval.ms.
    GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS = "group.consumer.max.assignment.interval.ms",
        int().default("15000").at_least(0).medium();
    /// Session timeout of share groups.
    GROUP_SHARE_SESSION_TIMEOUT_MS = "group.share.session.timeout.ms",
        int().default("45000").at_least(1).medium();
    /// Lower bound for a group's share.session.timeout.ms.
    GROUP_SHARE_MIN_SESSION_TIMEOUT_MS = "group.share.min.session.timeout.ms",
        int().default("45000").at_least(1).medium();
    /// Upper bound for a group's share.session.timeout.ms.
    GROUP_SHARE_MAX_SESSION_TIMEOUT_MS = "group.share.max.session.timeout.ms",
        int().default("60000").at_least(1).medium();
    /// Heartbeat interval of share groups.
    GROUP_SHARE_HEARTBEAT_INTERVAL_MS = "group.share.heartbeat.interval.ms",
        int().default("5000").at_least(1).medium();
    /// Lower bound for a group's share.heartbeat.interval.ms.
    GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS = "group.share.min.heartbeat.interval.ms",
        int().default("5000").at_least(1).medium();
    /// Upper bound for a group's share.heartbeat.interval.ms.
    GROUP_SHARE_MAX_HEARTBEAT_INTERVAL_MS = "group.share.max.heartbeat.interval.ms",
        int().default("15000").at_least(1).medium();
    /// Maximum number of members in a share group.
    GROUP_SHARE_MAX_SIZE = "group.share.max.size", int().default("200").between(1, 1000).medium();
    /// Assignors available to share groups.
    GROUP_SHARE_ASSIGNORS = "group.share.assignors", list().default("simple").not_empty().medium().no_effect();
    /// Minimum time between assignments of a share group.
    GROUP_SHARE_ASSIGNMENT_INTERVAL_MS = "group.share.assignment.interval.ms",
        int().default("1000").at_least(0).cluster_wide().medium();
    /// Lower bound for a group's share.assignment.interval.ms.
    GROUP_SHARE_MIN_ASSIGNMENT_INTERVAL_MS = "group.share.min.assignment.interval.ms",
        int().default("0").at_least(0).medium();
    /// Upper bound for a group's share.assignment.interval.ms.
    GROUP_SHARE_MAX_ASSIGNMENT_INTERVAL_MS = "group.share.max.assignment.interval.ms",
        int().default("15000").at_least(0).medium();
    /// Session timeout of streams groups.
    GROUP_STREAMS_SESSION_TIMEOUT_MS = "group.streams.session.timeout.ms",
        int().default("45000").at_least(1).medium();
    /// Lower bound for a group's streams.session.timeout.ms.
    GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS = "group.streams.min.session.timeout.ms",
        int().default("45000").at_least(1).medium();
    /// Upper bound for a group's streams.session.timeout.ms.
    GROUP_STREAMS_MAX_SESSION_TIMEOUT_MS = "group.streams.max.session.timeout.ms",
        int().default("60000").at_least(1).medium();
    /// Heartbeat interval of streams groups.
    GROUP_STREAMS_HEARTBEAT_INTERVAL_MS = "group.streams.heartbeat.interval.ms",
        int().default("5000").at_least(1).medium();
    /// Lower bound for a group's streams.heartbeat.interval.ms.
    GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS = "group.streams.min.heartbeat.interval.ms",
        int().default("5000").at_least(1).medium();
    /// Upper bound for a group's streams.heartbeat.interval.ms.
    GROUP_STREAMS_MAX_HEARTBEAT_INTERVAL_MS = "group.streams.max.heartbeat.interval.ms",
        int().default("15000").at_least(1).medium();
    /// Maximum number of members in a streams group.
    GROUP_STREAMS_MAX_SIZE = "group.streams.max.size",
        int().default("2147483647").at_least(1).medium();
    /// Number of standby replicas for each task of a streams group.
    GROUP_STREAMS_NUM_STANDBY_REPLICAS = "group.streams.num.standby.replicas",
        int().default("0").at_least(0).medium();
    /// Upper bound for a group's streams.num.standby.replicas.
    GROUP_STREAMS_MAX_STANDBY_REPLICAS = "group.streams.max.standby.replicas",
        int().default("2").at_least(0).medium();
    /// How long the first assignment of an empty streams group waits for more members.
    GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS = "group.streams.initial.rebalance.delay.ms",
        int().default("3000").at_least(0).medium();
    /// Minimum time between assignments of a streams group.
    GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS = "group.streams.assignment.interval.ms",
        int().default("1000").at_least(0).cluster_wide().medium();
    /// Lower bound for a group's streams.assignment.interval.ms.
    GROUP_STREAMS_MIN_ASSIGNMENT_INTERVAL_MS = "group.streams.min.assignment.interval.ms",
        int().default("0").at_least(0).medium();
    /// Upper bound for a group's streams.assignment.interval.ms.
    GROUP_STREAMS_MAX_ASSIGNMENT_INTERVAL_MS = "group.streams.max.assignment.interval.ms",
        int().default("15000").at_least(0).medium();
    /// Task assignors available to streams groups. The first is the default.
    GROUP_STREAMS_ASSIGNORS = "group.streams.assignors", list().default("sticky").medium().no_effect();
    /// Client tags used to spread a task's standby replicas, for example across zones.
    GROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS = "group.streams.rack.aware.assignment.tags",
        list().default("").low();
    /// Java class of a plugin that stores the topology descriptions sent by clients.
    GROUP_STREAMS_TOPOLOGY_DESCRIPTION_PLUGIN_CLASS = "group.streams.topology.description.plugin.class",
        class().medium().no_effect();
}
