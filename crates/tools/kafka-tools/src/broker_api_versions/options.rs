//! Options of `kafka-broker-api-versions.sh`. The descriptions and usage page are Apache Kafka's.

use crate::options::Opt;

crate::options! {
    COMMAND_CONFIG = Opt::taking("command-config", "command config property file",
        "A property file containing configs to be passed to Admin Client.");
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "server(s) to use for bootstrapping",
        "REQUIRED: The server to connect to.");
}
