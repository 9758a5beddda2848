//! Options of `kafka-log-dirs.sh`. The descriptions and usage page are Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "The server(s) to use for bootstrapping",
        "REQUIRED: the server(s) to use for bootstrapping");
    COMMAND_CONFIG = Opt::taking("command-config", "Admin client property file",
        "Property file containing configs to be passed to Admin Client.");
    DESCRIBE = Opt::flag("describe",
        "Describe the specified log directories on the specified brokers.");
    TOPIC_LIST = Opt::taking("topic-list", "Topic list",
        "The list of topics to be queried in the form \"topic1,topic2,topic3\". All topics will be queried \
         if no topic list is specified").or("");
    BROKER_LIST = Opt::taking("broker-list", "Broker list",
        "The list of brokers to be queried in the form \"0,1,2\". All brokers in the cluster will be \
         queried if no broker list is specified").or("");
}
