//! Options of `kafka-delete-records.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "server(s) to use for bootstrapping",
        "Required. Brokers to contact first, as host:port,...");
    OFFSET_JSON_FILE = Opt::with_argument("offset-json-file", "Offset json file path",
        "Required. JSON file with the first offset to keep in each partition:\n{\"version\": 1, \
         \"partitions\": [{\"topic\": \"orders\", \"partition\": 0, \"offset\": 42}]}");
    COMMAND_CONFIG = Opt::with_argument("command-config", "command config property file path",
        "File of client settings, such as TLS and SASL.");
}
