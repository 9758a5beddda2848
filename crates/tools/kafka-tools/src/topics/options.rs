//! Options of `kafka-topics.sh`. The descriptions and usage page are Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "server to connect to",
        "REQUIRED: The Kafka server to connect to.");
    COMMAND_CONFIG = Opt::taking("command-config", "command config property file",
        "Property file containing configs to be passed to Admin Client.");
    LIST = Opt::flag("list",
        "List all available topics.");
    CREATE = Opt::flag("create",
        "Create a new topic.");
    DELETE = Opt::flag("delete",
        "Delete a topic.");
    ALTER = Opt::flag("alter",
        "Alter the number of partitions and replica assignment. (To alter topic configurations, the \
         kafka-configs tool can be used.)");
    DESCRIBE = Opt::flag("describe",
        "List details for the given topics.");
    TOPIC = Opt::taking("topic", "topic",
        "The topic to create, alter, describe or delete. It also accepts a regular expression, except for \
         --create option.");
    TOPIC_ID = Opt::taking("topic-id", "topic-id",
        "The topic-id to describe.");
    CONFIG = Opt::taking("config", "name=value",
        concat!(
            "A topic configuration override for the topic being created. The following is a list of valid \
             configurations: \n",
            include_str!("../names/topics.txt"),
            "See the Kafka documentation for full details on the topic configs. It is supported only in \
             combination with --create. (To alter topic configurations, the kafka-configs tool can be \
             used.)",
        ));
    DELETE_CONFIG = Opt::taking("delete-config", "name",
        "This option is no longer supported and has been deprecated since 4.0");
    PARTITIONS = Opt::taking("partitions", "# of partitions",
        "The number of partitions for the topic being created or altered. If not supplied with --create, \
         the topic uses the cluster default. (WARNING: If partitions are increased for a topic that has a \
         key, the partition logic or ordering of the messages will be affected).").integer();
    REPLICATION_FACTOR = Opt::taking("replication-factor", "replication factor",
        "The replication factor for each partition in the topic being created. If not supplied, the topic \
         uses the cluster default.").integer();
    REPLICA_ASSIGNMENT = Opt::taking("replica-assignment",
        "broker_id_for_part1_replica1 : broker_id_for_part1_replica2 , broker_id_for_part2_replica1 : broker_id_for_part2_replica2 , ...",
        "A list of manual partition-to-broker assignments for the topic being created or altered.");
    UNDER_REPLICATED_PARTITIONS = Opt::flag("under-replicated-partitions",
        "If set when describing topics, only show under-replicated partitions.");
    UNAVAILABLE_PARTITIONS = Opt::flag("unavailable-partitions",
        "If set when describing topics, only show partitions whose leader is not available.");
    UNDER_MIN_ISR_PARTITIONS = Opt::flag("under-min-isr-partitions",
        "If set when describing topics, only show partitions whose isr count is less than the configured \
         minimum.");
    AT_MIN_ISR_PARTITIONS = Opt::flag("at-min-isr-partitions",
        "If set when describing topics, only show partitions whose isr count is equal to the configured \
         minimum.");
    TOPICS_WITH_OVERRIDES = Opt::flag("topics-with-overrides",
        "If set when describing topics, only show topics that have overridden configs.");
    IF_EXISTS = Opt::flag("if-exists",
        "If set when altering or deleting or describing topics, the action will only execute if the topic \
         exists.");
    IF_NOT_EXISTS = Opt::flag("if-not-exists",
        "If set when creating topics, the create request will not fail if the topic already exists, but the \
         request will still be sent.");
    EXCLUDE_INTERNAL = Opt::flag("exclude-internal",
        "Exclude internal topics when listing or describing topics. By default, the internal topics are \
         included.");
    PARTITION_SIZE_LIMIT_PER_RESPONSE = Opt::taking("partition-size-limit-per-response",
        "maximum number of partitions per response",
        "The maximum partition size to be included in one DescribeTopicPartitions response.").integer();
}
