//! Options of `kafka-topics.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "server to connect to",
        "Required. Brokers to contact first, as host:port,...");
    COMMAND_CONFIG = Opt::with_argument("command-config", "command config property file",
        "File of client settings, such as TLS and SASL.");
    LIST = Opt::flag("list",
        "Print topic names.");
    CREATE = Opt::flag("create",
        "Create the topic.");
    DELETE = Opt::flag("delete",
        "Delete the matching topics.");
    ALTER = Opt::flag("alter",
        "Add partitions. To change configs, use kafka-configs.sh.");
    DESCRIBE = Opt::flag("describe",
        "Print partitions, replicas and config overrides.");
    TOPIC = Opt::with_argument("topic", "topic",
        "Topic name. Except with --create, it may be a regular expression.");
    TOPIC_ID = Opt::with_argument("topic-id", "topic-id",
        "With --describe, select the topic by its ID.");
    CONFIG = Opt::with_argument("config", "name=value",
        concat!(
            "With --create, set a topic config. Repeatable. `ottla config explain KEY` describes each key:\
             \n",
            include_str!("../names/topics.txt"),
        ));
    DELETE_CONFIG = Opt::with_argument("delete-config", "name",
        "Deprecated and ignored: use kafka-configs.sh.");
    PARTITIONS = Opt::with_argument("partitions", "# of partitions",
        "Partition count; the broker's default if --create omits it. Adding partitions changes which \
         partition a key maps to.").integer();
    REPLICATION_FACTOR = Opt::with_argument("replication-factor", "replication factor",
        "Replicas per partition; the broker's default if omitted.").integer();
    REPLICA_ASSIGNMENT = Opt::with_argument("replica-assignment",
        "broker_id_for_part1_replica1 : broker_id_for_part1_replica2 , broker_id_for_part2_replica1 : broker_id_for_part2_replica2 , ...",
        "Place replicas by hand: 1:2,2:3 puts partition 0 on brokers 1 and 2, and partition 1 on 2 and 3.");
    UNDER_REPLICATED_PARTITIONS = Opt::flag("under-replicated-partitions",
        "Describe only partitions with an out-of-sync replica.");
    UNAVAILABLE_PARTITIONS = Opt::flag("unavailable-partitions",
        "Describe only partitions without a live leader.");
    UNDER_MIN_ISR_PARTITIONS = Opt::flag("under-min-isr-partitions",
        "Describe only partitions below min.insync.replicas.");
    AT_MIN_ISR_PARTITIONS = Opt::flag("at-min-isr-partitions",
        "Describe only partitions at exactly min.insync.replicas.");
    TOPICS_WITH_OVERRIDES = Opt::flag("topics-with-overrides",
        "Describe only topics that set their own configs.");
    IF_EXISTS = Opt::flag("if-exists",
        "Succeed even if the topic is missing.");
    IF_NOT_EXISTS = Opt::flag("if-not-exists",
        "With --create, succeed even if the topic exists.");
    EXCLUDE_INTERNAL = Opt::flag("exclude-internal",
        "Skip internal topics.");
    PARTITION_SIZE_LIMIT_PER_RESPONSE = Opt::with_argument("partition-size-limit-per-response",
        "maximum number of partitions per response",
        "Page size for --describe, in partitions.").integer();
}
