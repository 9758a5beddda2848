//! Options of `kafka-leader-election.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

const ELECTION_TYPES: &[&str] = &["PREFERRED", "UNCLEAN"];

crate::options! {
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "host:port",
        "Required. Brokers to contact first, as host:port,...");
    ADMIN_CONFIG = Opt::with_argument("admin.config", "config file",
        "Deprecated: use --command-config.");
    COMMAND_CONFIG = Opt::with_argument("command-config", "Config file",
        "File of client settings, such as TLS and SASL.");
    PATH_TO_JSON_FILE = Opt::with_argument("path-to-json-file", "Path to JSON file",
        "Select the partitions in this JSON file:\n{\"partitions\": [{\"topic\": \"orders\", \
         \"partition\": 0}]}\nConflicts with --topic and --all-topic-partitions.");
    TOPIC = Opt::with_argument("topic", "topic name",
        "Select one partition of this topic. Needs --partition.");
    PARTITION = Opt::with_argument("partition", "partition id",
        "Partition number for --topic.").integer();
    ALL_TOPIC_PARTITIONS = Opt::flag("all-topic-partitions",
        "Select every partition. Conflicts with --topic and --path-to-json-file.");
    ELECTION_TYPE = Opt::with_argument("election-type", "election type",
        "Required. 'preferred' moves leadership back to the first replica. 'unclean' lets an out-of-sync \
         replica lead a partition that has no leader, which can lose records.")
        .one_of(ELECTION_TYPES, "[PREFERRED,UNCLEAN]");
}
