//! What a topic can override. Each key names the broker key that gives its default.

use super::ConfigKey;
use crate::key::{boolean, double, int, list, long, string};

pub(crate) const TOPIC_NAME_STRATEGY: &str = "io.confluent.kafka.serializers.subject.TopicNameStrategy";
pub(crate) const RECORD_NAME_STRATEGY: &str = "io.confluent.kafka.serializers.subject.RecordNameStrategy";
pub(crate) const TOPIC_RECORD_NAME_STRATEGY: &str =
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy";
const STRATEGIES: &[&str] = &[TOPIC_NAME_STRATEGY, RECORD_NAME_STRATEGY, TOPIC_RECORD_NAME_STRATEGY];

config_keys! {
    TOPIC for Topic

    /// Size at which the log rolls to a new segment.
    SEGMENT_BYTES = "segment.bytes",
        int().default("1073741824").at_least(1048576).per_entity().broker_key("log.segment.bytes").medium();
    /// Overrides segment.bytes without its lower bound. For tests.
    INTERNAL_SEGMENT_BYTES = "internal.segment.bytes",
        int().at_least(1).per_entity().medium().internal();
    /// Age at which a segment is rolled even if it is not full.
    SEGMENT_MS = "segment.ms",
        long().default("604800000").at_least(1).per_entity().broker_key("log.roll.ms").medium();
    /// Maximum random time subtracted from segment.ms, so that segments do not all roll at once.
    SEGMENT_JITTER_MS = "segment.jitter.ms",
        long().default("0").at_least(0).per_entity().broker_key("log.roll.jitter.ms").medium();
    /// Maximum size of an offset or time index. A full index rolls the segment.
    SEGMENT_INDEX_BYTES = "segment.index.bytes",
        int().default("10485760").at_least(4).per_entity().broker_key("log.index.size.max.bytes").medium();
    /// Number of records after which a partition is flushed to disk. With 1, an acks=all write is
    /// acknowledged only once it is on disk on every required replica.
    FLUSH_MESSAGES = "flush.messages",
        long().default("1").at_least(1).per_entity().broker_key("log.flush.interval.messages").medium();
    /// Maximum time that a record stays unflushed.
    FLUSH_MS = "flush.ms",
        long().default("9223372036854775807").at_least(0).per_entity().broker_key("log.flush.interval.ms")
            .medium();
    /// Size of a partition above which its oldest segments are deleted; -1 for no limit.
    RETENTION_BYTES = "retention.bytes",
        long().default("-1").per_entity().broker_key("log.retention.bytes").medium();
    /// How long a closed segment is kept; -1 for no limit.
    RETENTION_MS = "retention.ms",
        long().default("604800000").at_least(-1).per_entity().broker_key("log.retention.ms").medium();
    /// Maximum size of a record batch produced to this topic, after compression.
    MAX_MESSAGE_BYTES = "max.message.bytes",
        int().default("1048588").at_least(0).per_entity().broker_key("message.max.bytes").medium();
    /// Bytes of records between two entries of the offset index.
    INDEX_INTERVAL_BYTES = "index.interval.bytes",
        int().default("4096").at_least(0).per_entity().broker_key("log.index.interval.bytes").medium();
    /// How long tombstones and transaction markers of a compacted topic are kept.
    DELETE_RETENTION_MS = "delete.retention.ms",
        long().default("86400000").at_least(0).per_entity().broker_key("log.cleaner.delete.retention.ms")
            .medium();
    /// Minimum age of a record before it can be compacted.
    MIN_COMPACTION_LAG_MS = "min.compaction.lag.ms",
        long().default("0").at_least(0).per_entity().broker_key("log.cleaner.min.compaction.lag.ms")
            .medium();
    /// Maximum time that a record stays uncompacted.
    MAX_COMPACTION_LAG_MS = "max.compaction.lag.ms",
        long().default("9223372036854775807").at_least(1).per_entity()
            .broker_key("log.cleaner.max.compaction.lag.ms").medium();
    /// Delay before a deleted segment's file is removed, so that readers can finish.
    FILE_DELETE_DELAY_MS = "file.delete.delay.ms",
        long().default("60000").at_least(0).per_entity().broker_key("log.segment.delete.delay.ms")
            .medium();
    /// Fraction of a log that must be uncompacted before the cleaner selects it.
    MIN_CLEANABLE_DIRTY_RATIO = "min.cleanable.dirty.ratio",
        double().default("0.5").ratio_between(0.0, 1.0).per_entity()
            .broker_key("log.cleaner.min.cleanable.ratio").medium();
    /// What happens to old segments: delete, compact, or both. Empty keeps everything.
    CLEANUP_POLICY = "cleanup.policy",
        list().default("delete").subset_of(&["compact", "delete"]).per_entity()
            .broker_key("log.cleanup.policy").medium();
    /// Whether an out-of-sync replica can become leader as a last resort, which can lose records.
    UNCLEAN_LEADER_ELECTION_ENABLE = "unclean.leader.election.enable",
        boolean().default("false").per_entity().broker_key("unclean.leader.election.enable").medium();
    /// Number of replicas that must have a record before an acks=all write is acknowledged and consumers can
    /// read it. Unless it is set, a partition with three or more replicas needs two.
    MIN_INSYNC_REPLICAS = "min.insync.replicas",
        int().default("1").at_least(1).per_entity().broker_key("min.insync.replicas").medium();
    /// How batches are compressed on disk: a codec, uncompressed, or producer to keep what the producer
    /// sent.
    COMPRESSION_TYPE = "compression.type",
        string().default("producer")
            .one_of(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]).per_entity()
            .broker_key("compression.type").medium();
    /// Level used when the broker compresses with gzip; -1 is the codec's own default.
    COMPRESSION_GZIP_LEVEL = "compression.gzip.level",
        int().default("-1").between_or_minus_one(1, 9).per_entity().broker_key("compression.gzip.level")
            .medium();
    /// Level for lz4. The encoder has only one.
    COMPRESSION_LZ4_LEVEL = "compression.lz4.level",
        int().default("9").between(1, 17).per_entity().broker_key("compression.lz4.level").medium().no_effect();
    /// Level used when the broker compresses with zstd.
    COMPRESSION_ZSTD_LEVEL = "compression.zstd.level",
        int().default("3").between(-131072, 22).per_entity().broker_key("compression.zstd.level").medium();
    /// Whether new segment files are preallocated to their full size.
    PREALLOCATE = "preallocate",
        boolean().default("false").per_entity().broker_key("log.preallocate").medium();
    /// Whether a record's timestamp is the producer's (CreateTime) or the time of the append
    /// (LogAppendTime).
    MESSAGE_TIMESTAMP_TYPE = "message.timestamp.type",
        string().default("CreateTime").one_of(&["CreateTime", "LogAppendTime"]).per_entity()
            .broker_key("log.message.timestamp.type").medium();
    /// How far in the past a record's timestamp can be. Older records are rejected.
    MESSAGE_TIMESTAMP_BEFORE_MAX_MS = "message.timestamp.before.max.ms",
        long().default("9223372036854775807").at_least(0).per_entity()
            .broker_key("log.message.timestamp.before.max.ms").medium();
    /// How far in the future a record's timestamp can be. Later records are rejected.
    MESSAGE_TIMESTAMP_AFTER_MAX_MS = "message.timestamp.after.max.ms",
        long().default("3600000").at_least(0).per_entity()
            .broker_key("log.message.timestamp.after.max.ms").medium();
    /// Replicas whose leader is throttled: partition:broker pairs separated by commas, or *.
    LEADER_REPLICATION_THROTTLED_REPLICAS = "leader.replication.throttled.replicas",
        list().default("").throttled_replicas().per_entity().medium();
    /// Replicas that are throttled as followers: partition:broker pairs separated by commas, or *.
    FOLLOWER_REPLICATION_THROTTLED_REPLICAS = "follower.replication.throttled.replicas",
        list().default("").throttled_replicas().per_entity().medium();
    /// Whether closed segments are copied to tiered storage.
    REMOTE_STORAGE_ENABLE = "remote.storage.enable",
        boolean().default("false").per_entity().medium();
    /// Local retention time for segments that are already in remote storage; -2 uses retention.ms.
    LOCAL_RETENTION_MS = "local.retention.ms",
        long().default("-2").at_least(-2).per_entity().broker_key("log.local.retention.ms").medium();
    /// Local partition size above which segments that are already in remote storage are deleted from disk; -2
    /// uses retention.bytes.
    LOCAL_RETENTION_BYTES = "local.retention.bytes",
        long().default("-2").at_least(-2).per_entity().broker_key("log.local.retention.bytes").medium();
    /// Whether copying to remote storage is disabled. Existing remote data stays readable.
    REMOTE_LOG_COPY_DISABLE = "remote.log.copy.disable",
        boolean().default("false").per_entity().medium();
    /// Whether the tiered data is deleted when remote.storage.enable is switched off.
    REMOTE_LOG_DELETE_ON_DISABLE = "remote.log.delete.on.disable",
        boolean().default("false").per_entity().medium();
    /// Bytes of newer records required before a closed segment is copied to remote storage; -1 uses
    /// local.retention.bytes.
    REMOTE_COPY_LAG_BYTES = "remote.copy.lag.bytes",
        long().default("-1").at_least(-1).per_entity().broker_key("log.remote.copy.lag.bytes").medium();
    /// Delay before a closed segment is copied to remote storage; -1 uses local.retention.ms.
    REMOTE_COPY_LAG_MS = "remote.copy.lag.ms",
        long().default("0").at_least(-1).per_entity().broker_key("log.remote.copy.lag.ms").medium();
    /// Whether share groups may use this topic as their dead-letter queue.
    ERRORS_DEADLETTERQUEUE_GROUP_ENABLE = "errors.deadletterqueue.group.enable",
        boolean().default("false").per_entity().medium();
    /// Maximum size of a record in a compressed batch, after decompression.
    MAX_DECOMPRESSED_MESSAGE_BYTES = "max.decompressed.message.bytes",
        int().default("2147483639").between(1, 2147483639).per_entity()
            .broker_key("max.decompressed.message.bytes").medium();
    // Apache Kafka lacks the remaining keys. They are `internal`, so that DescribeConfigs omits them unless they are set.
    /// Whether each key must carry the id of a schema that is registered under the topic's subject.
    CONFLUENT_KEY_SCHEMA_VALIDATION = "confluent.key.schema.validation",
        boolean().default("false").per_entity().medium().internal();
    /// Whether each value must carry the id of a schema that is registered under the topic's subject.
    CONFLUENT_VALUE_SCHEMA_VALIDATION = "confluent.value.schema.validation",
        boolean().default("false").per_entity().medium().internal();
    /// How schema validation names the subject of a key. It must match the producers' key.subject.name.strategy.
    CONFLUENT_KEY_SUBJECT_NAME_STRATEGY = "confluent.key.subject.name.strategy",
        string().default(TOPIC_NAME_STRATEGY).one_of(STRATEGIES).per_entity().medium().internal();
    /// How schema validation names the subject of a value. It must match the producers' value.subject.name.strategy.
    CONFLUENT_VALUE_SUBJECT_NAME_STRATEGY = "confluent.value.subject.name.strategy",
        string().default(TOPIC_NAME_STRATEGY).one_of(STRATEGIES).per_entity().medium().internal();
    /// Whether schema validation also checks that each payload matches its schema.
    OTTLA_SCHEMA_VALIDATION_PAYLOAD = "ottla.schema.validation.payload",
        boolean().default("false").per_entity().medium().internal();
    /// What schema validation does with an invalid record: enforce rejects its batch; audit only counts and logs it.
    OTTLA_SCHEMA_VALIDATION_MODE = "ottla.schema.validation.mode",
        string().default("enforce").one_of(&["enforce", "audit"]).per_entity().medium().internal();
    /// Whether compaction removes an expired tombstone or transaction marker that is the last record of its partition. Some clients
    /// cannot read such a partition to its end. In a cluster that release 0.3 or earlier has created or adopted, the default is true.
    OTTLA_ERASE_LAST_TOMBSTONE = "ottla.erase.last.tombstone",
        boolean().default("false").per_entity().low().internal();
    /// Whether `_schemas` is protected from deletion, from more partitions and from another cleanup.policy than compact. It has no
    /// effect on other topics.
    OTTLA_REGISTRY_PROTECT = "ottla.registry.protect",
        boolean().default("true").per_entity().low().internal();
    /// Whether the topic is copied to an Iceberg table: off; append, with a row per record; or upsert, with a row per key.
    OTTLA_TABLE_MODE = "ottla.table.mode",
        string().default("off").one_of(&["off", "append", "upsert"]).per_entity().medium().internal();
    /// The table's name. The default is the topic's, with _ for . and -.
    OTTLA_TABLE_NAME = "ottla.table.name", string().default("").per_entity().low().internal();
    /// How values become columns: schema, by the id in each record; latest, by the subject's latest schema, or as JSON text without
    /// one; json, which also infers columns from plain JSON and reads Kafka Connect's envelope; string; or bytes.
    OTTLA_TABLE_VALUE = "ottla.table.value",
        string().default("schema").one_of(&["schema", "latest", "json", "string", "bytes"]).per_entity().medium().internal();
    /// How keys become the column _kafka_key. The choices are those of ottla.table.value.
    OTTLA_TABLE_KEY = "ottla.table.key",
        string().default("bytes").one_of(&["schema", "latest", "json", "string", "bytes"]).per_entity().low().internal();
    /// The table's partitioning, such as `day(_kafka_time), bucket(16, id)`, or none. The default is day(_kafka_time) for an
    /// append table, and none for upserts.
    OTTLA_TABLE_PARTITION_BY = "ottla.table.partition.by", string().default("").per_entity().low().internal();
    /// With debezium, the row is the field `after` of a change event, and a delete event counts as a tombstone.
    OTTLA_TABLE_UNWRAP = "ottla.table.unwrap",
        string().default("none").one_of(&["none", "debezium"]).per_entity().low().internal();
    /// The types of chosen fields, such as `amount:decimal(12,2), created:timestamp(s), items:map`. Other fields have the type of their
    /// schema or their values.
    OTTLA_TABLE_TYPES = "ottla.table.types", string().default("").per_entity().low().internal();
    /// Interval between the table's commits. An idle topic makes none.
    OTTLA_TABLE_COMMIT_MS = "ottla.table.commit.ms", long().default("60000").at_least(100).per_entity().medium().internal();
    /// Where a new table starts in the topic: earliest or latest.
    OTTLA_TABLE_FROM = "ottla.table.from",
        string().default("earliest").one_of(&["earliest", "latest"]).per_entity().low().internal();
    /// What the table does with a record that it cannot convert: keep its bytes, skip it, or stop.
    OTTLA_TABLE_INVALID = "ottla.table.invalid",
        string().default("keep").one_of(&["keep", "skip", "stop"]).per_entity().medium().internal();
    /// How long a snapshot of the table stays readable after the next one.
    OTTLA_TABLE_SNAPSHOT_RETENTION_MS = "ottla.table.snapshot.retention.ms",
        long().default("86400000").at_least(0).per_entity().low().internal();
    /// The longest time for which retention and compaction wait for the table. They never wait on a disk that
    /// is nearly full.
    OTTLA_TABLE_HOLD_MS = "ottla.table.hold.ms",
        long().default("9223372036854775807").at_least(0).per_entity().low().internal();
    /// Id of the topic that `ottla import` copies into this one. DescribeConfigs returns it only when asked for it by name,
    /// so that tools which mirror settings do not send it to Apache Kafka.
    OTTLA_IMPORT_SOURCE_TOPIC_ID = "ottla.import.source.topic.id",
        string().per_entity().low().internal();
}
