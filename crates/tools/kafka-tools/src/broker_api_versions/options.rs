//! Options of `kafka-broker-api-versions.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    COMMAND_CONFIG = Opt::with_argument("command-config", "command config property file",
        "File of client settings, such as TLS and SASL.");
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "server(s) to use for bootstrapping",
        "Required. Brokers to contact first, as host:port,...");
}
