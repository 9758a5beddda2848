//! Options of `kafka-delete-records.sh`. The descriptions and usage page are Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "server(s) to use for bootstrapping",
        "REQUIRED: The server to connect to.");
    OFFSET_JSON_FILE = Opt::taking("offset-json-file", "Offset json file path",
        "REQUIRED: The JSON file with offset per partition. The format to use is:\n{\"partitions\":\n  \
         [{\"topic\": \"foo\", \"partition\": 1, \"offset\": 1}],\n \"version\":1\n}");
    COMMAND_CONFIG = Opt::taking("command-config", "command config property file path",
        "A property file containing configs to be passed to Admin Client.");
}
