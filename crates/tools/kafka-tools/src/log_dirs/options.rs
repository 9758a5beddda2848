//! Options of `kafka-log-dirs.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "The server(s) to use for bootstrapping",
        "Required. Brokers to contact first, as host:port,...");
    COMMAND_CONFIG = Opt::with_argument("command-config", "Admin client property file",
        "File of client settings, such as TLS and SASL.");
    DESCRIBE = Opt::flag("describe",
        "Print log directories and their replicas as JSON.");
    TOPIC_LIST = Opt::with_argument("topic-list", "Topic list",
        "Comma-separated topics; all if omitted.").or("");
    BROKER_LIST = Opt::with_argument("broker-list", "Broker list",
        "Comma-separated broker IDs; all if omitted.").or("");
}
