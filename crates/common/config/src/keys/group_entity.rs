//! What a group can override (`--entity-type groups`).

use super::ConfigKey;
use crate::key::{boolean, int, list, long, string};

config_keys! {
    GROUP_ENTITY for Group

    /// A member that sends no heartbeat for this long is removed from the group.
    CONSUMER_SESSION_TIMEOUT_MS = "consumer.session.timeout.ms",
        int().default("45000").at_least(1).per_entity().broker_key("group.consumer.session.timeout.ms")
            .within_keys("group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms")
            .medium();
    /// How often a member sends a heartbeat.
    CONSUMER_HEARTBEAT_INTERVAL_MS = "consumer.heartbeat.interval.ms",
        int().default("5000").at_least(1).per_entity().broker_key("group.consumer.heartbeat.interval.ms")
            .within_keys("group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms")
            .medium();
    /// Minimum time between assignments of the group.
    CONSUMER_ASSIGNMENT_INTERVAL_MS = "consumer.assignment.interval.ms",
        int().default("1000").at_least(0).per_entity().broker_key("group.consumer.assignment.interval.ms")
            .within_keys("group.consumer.min.assignment.interval.ms", "group.consumer.max.assignment.interval.ms")
            .medium();
    /// A member that sends no heartbeat for this long is removed from the group.
    SHARE_SESSION_TIMEOUT_MS = "share.session.timeout.ms",
        int().default("45000").at_least(1).per_entity().broker_key("group.share.session.timeout.ms")
            .within_keys("group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms")
            .medium();
    /// How often a member sends a heartbeat.
    SHARE_HEARTBEAT_INTERVAL_MS = "share.heartbeat.interval.ms",
        int().default("5000").at_least(1).per_entity().broker_key("group.share.heartbeat.interval.ms")
            .within_keys("group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms")
            .medium();
    /// How long a member holds the lock on an acquired record.
    SHARE_RECORD_LOCK_DURATION_MS = "share.record.lock.duration.ms",
        int().default("30000").at_least(1000).per_entity()
            .broker_key("group.share.record.lock.duration.ms")
            .within_keys("group.share.min.record.lock.duration.ms", "group.share.max.record.lock.duration.ms").medium();
    /// Maximum delivery attempts before a record is archived.
    SHARE_DELIVERY_COUNT_LIMIT = "share.delivery.count.limit",
        int().default("5").at_least(2).per_entity().broker_key("group.share.delivery.count.limit")
            .within_keys("group.share.min.delivery.count.limit", "group.share.max.delivery.count.limit")
            .medium();
    /// Maximum number of records acquired at once in a partition.
    SHARE_PARTITION_MAX_RECORD_LOCKS = "share.partition.max.record.locks",
        int().default("2000").at_least(100).per_entity()
            .broker_key("group.share.partition.max.record.locks")
            .within_keys("group.share.min.partition.max.record.locks", "group.share.max.partition.max.record.locks").medium();
    /// Where the group starts in a partition for which it has no state: earliest, latest, or by_duration:<ISO
    /// 8601>.
    SHARE_AUTO_OFFSET_RESET = "share.auto.offset.reset",
        string().default("latest").offset_reset().per_entity().medium();
    /// Whether the group reads records of open and aborted transactions.
    SHARE_ISOLATION_LEVEL = "share.isolation.level",
        string().default("read_committed").one_of(&["read_committed", "read_uncommitted"]).per_entity()
            .medium();
    /// Whether members can renew the lock on a record.
    SHARE_RENEW_ACKNOWLEDGE_ENABLE = "share.renew.acknowledge.enable",
        boolean().default("true").per_entity().medium();
    /// Minimum time between assignments of the group.
    SHARE_ASSIGNMENT_INTERVAL_MS = "share.assignment.interval.ms",
        int().default("1000").at_least(0).per_entity().broker_key("group.share.assignment.interval.ms")
            .within_keys("group.share.min.assignment.interval.ms", "group.share.max.assignment.interval.ms")
            .medium();
    /// A member that sends no heartbeat for this long is removed from the group.
    STREAMS_SESSION_TIMEOUT_MS = "streams.session.timeout.ms",
        int().default("45000").at_least(1).per_entity().broker_key("group.streams.session.timeout.ms")
            .within_keys("group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms")
            .medium();
    /// How often a member sends a heartbeat.
    STREAMS_HEARTBEAT_INTERVAL_MS = "streams.heartbeat.interval.ms",
        int().default("5000").at_least(1).per_entity().broker_key("group.streams.heartbeat.interval.ms")
            .within_keys("group.streams.min.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms")
            .medium();
    /// Number of standby replicas for each task.
    STREAMS_NUM_STANDBY_REPLICAS = "streams.num.standby.replicas",
        int().default("0").at_least(0).per_entity().broker_key("group.streams.num.standby.replicas")
            .at_most_key("group.streams.max.standby.replicas")
            .medium();
    /// How long the first assignment of an empty group waits for more members.
    STREAMS_INITIAL_REBALANCE_DELAY_MS = "streams.initial.rebalance.delay.ms",
        int().default("3000").at_least(0).per_entity()
            .broker_key("group.streams.initial.rebalance.delay.ms").medium();
    /// Minimum time between assignments of the group.
    STREAMS_ASSIGNMENT_INTERVAL_MS = "streams.assignment.interval.ms",
        int().default("1000").at_least(0).per_entity().broker_key("group.streams.assignment.interval.ms")
            .within_keys("group.streams.min.assignment.interval.ms", "group.streams.max.assignment.interval.ms")
            .medium();
    /// Dead-letter topic for records that are rejected or reach the delivery limit; empty for none.
    ERRORS_DEADLETTERQUEUE_TOPIC_NAME = "errors.deadletterqueue.topic.name",
        string().default("").per_entity().medium();
    /// Whether a dead letter contains the whole record, or only metadata about it.
    ERRORS_DEADLETTERQUEUE_COPY_RECORD_ENABLE = "errors.deadletterqueue.copy.record.enable",
        boolean().default("false").per_entity().medium();
    /// Task assignor of the group. There is only the sticky one.
    STREAMS_ASSIGNOR_NAME = "streams.assignor.name",
        string().per_entity().broker_key("group.streams.assignors").medium().no_effect();
    /// Client tags used to spread a task's standby replicas, for example across zones.
    STREAMS_RACK_AWARE_ASSIGNMENT_TAGS = "streams.rack.aware.assignment.tags",
        list().default("").per_entity().broker_key("group.streams.rack.aware.assignment.tags").low();
    /// Whether assignments of this consumer group are computed on a separate thread.
    CONSUMER_ASSIGNOR_OFFLOAD_ENABLE = "consumer.assignor.offload.enable",
        boolean().default("true").per_entity().broker_key("group.consumer.assignor.offload.enable").medium()
            .no_effect().internal();
    /// Whether assignments of this share group are computed on a separate thread.
    SHARE_ASSIGNOR_OFFLOAD_ENABLE = "share.assignor.offload.enable",
        boolean().default("true").per_entity().broker_key("group.share.assignor.offload.enable").medium()
            .no_effect().internal();
    /// Whether assignments of this streams group are computed on a separate thread.
    STREAMS_ASSIGNOR_OFFLOAD_ENABLE = "streams.assignor.offload.enable",
        boolean().default("true").per_entity().broker_key("group.streams.assignor.offload.enable").medium()
            .no_effect().internal();
    /// Maximum lag at which a task's replica can become the active one.
    STREAMS_ACCEPTABLE_RECOVERY_LAG = "streams.acceptable.recovery.lag",
        long().default("10000").at_least(0).per_entity().broker_key("group.streams.acceptable.recovery.lag")
            .medium().internal();
    /// Number of warm-up replicas that catch up at once.
    STREAMS_NUM_WARMUP_REPLICAS = "streams.num.warmup.replicas",
        int().default("2").at_least(0).per_entity().broker_key("group.streams.num.warmup.replicas")
            .at_most_key("group.streams.max.warmup.replicas").medium().no_effect().internal();
    /// How often members report their task offsets.
    STREAMS_TASK_OFFSET_INTERVAL_MS = "streams.task.offset.interval.ms",
        int().default("60000").at_least(1).per_entity().broker_key("group.streams.task.offset.interval.ms")
            .at_least_key("group.streams.min.task.offset.interval.ms").medium().internal();
    /// How long after a record's arrival the group is expected to commit it, for a group that is slow on purpose.
    /// The doctor and the alerts report only a longer delay. 0 judges the group by its usual pace; -1 mutes it.
    OTTLA_GROUP_EXPECTED_DELAY_MS = "ottla.group.expected.delay.ms",
        long().default("0").at_least(-1).per_entity().medium();
    /// Delivery order. key: records with the same key are delivered in order, and never to two members at
    /// once. none: unordered, as in Apache Kafka.
    OTTLA_SHARE_ORDER = "ottla.share.order",
        string().default("none").one_of(&["none", "key"]).per_entity().medium();
    /// Delay before redelivering a record that was released or whose lock expired. It doubles with each
    /// delivery. 0 redelivers at once, as in Apache Kafka.
    OTTLA_SHARE_RETRY_DELAY_MS = "ottla.share.retry.delay.ms",
        int().default("0").at_least(0).per_entity().medium();
    /// Upper bound for the redelivery delay; 0 for no limit.
    OTTLA_SHARE_RETRY_DELAY_MAX_MS = "ottla.share.retry.delay.max.ms",
        int().default("0").at_least(0).per_entity().medium();
    /// Most records that a member gets in one fetch, whatever it asks for; 0 for no limit.
    OTTLA_SHARE_DELIVERY_MAX_RECORDS = "ottla.share.delivery.max.records",
        int().default("0").at_least(0).per_entity().medium();
    /// Time from a record's timestamp to its first delivery.
    OTTLA_SHARE_DELIVERY_DELAY_MS = "ottla.share.delivery.delay.ms",
        long().default("0").at_least(0).per_entity().medium();
    /// Time from a record's timestamp after which it is dead-lettered or discarded instead of delivered; 0 for no limit.
    OTTLA_SHARE_RECORD_MAX_AGE_MS = "ottla.share.record.max.age.ms",
        long().default("0").at_least(0).per_entity().medium();
    /// How long after its failure, or its redrive, a job keeps retention from deleting it. Retention never waits on a disk
    /// that is nearly full.
    OTTLA_SHARE_FAILED_HOLD_MS = "ottla.share.failed.hold.ms",
        long().default("604800000").at_least(0).per_entity().medium();
    /// The dead letters that `ottla share redrive` has sent back. The command sets it; unset it to send them again.
    OTTLA_SHARE_REDRIVE_POSITION = "ottla.share.redrive.position", string().default("").per_entity().low();
}
