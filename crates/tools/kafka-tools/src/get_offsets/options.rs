//! Options of `kafka-get-offsets.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "HOST1:PORT1,...,HOST3:PORT3",
        "Required. Brokers to contact first, as host:port,...");
    TOPIC_PARTITIONS = Opt::with_argument("topic-partitions",
        "topic1:1,topic2:0-3,topic3,topic4:5-,topic5:-3",
        "Comma-separated TOPIC:PARTITIONS rules. TOPIC is a regular expression. PARTITIONS is N, N-M, N- \
         or -M, where M is excluded. An omitted part matches everything.");
    TOPIC = Opt::with_argument("topic", "topic",
        "Topic name or regular expression; all topics if omitted. Conflicts with --topic-partitions.");
    PARTITIONS = Opt::with_argument("partitions", "partition ids",
        "Comma-separated partition numbers; all if omitted. Conflicts with --topic-partitions.");
    TIME = Opt::with_argument("time",
        "<timestamp> / -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload",
        "Which offset to print: a named one, or the first at or after a Unix time in milliseconds. \
         Partitions with no such record are omitted.").or("latest");
    COMMAND_CONFIG = Opt::with_argument("command-config", "config file",
        "File of client settings, such as TLS and SASL.");
    EXCLUDE_INTERNAL_TOPICS = Opt::flag("exclude-internal-topics",
        "Skip internal topics.");
}
