//! Options of `kafka-configs.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "server to connect to",
        "Brokers to contact first, as host:port,...");
    BOOTSTRAP_CONTROLLER = Opt::with_argument("bootstrap-controller", "controller to connect to",
        "Controllers to contact instead of brokers, as host:port,...");
    COMMAND_CONFIG = Opt::with_argument("command-config", "command config property file",
        "File of client settings, such as TLS and SASL.");
    ALTER = Opt::flag("alter",
        "Set or remove configs.");
    DESCRIBE = Opt::flag("describe",
        "Print configs.");
    ALL_CONFIGS = Opt::flag("all",
        "With --describe, include static and default values.");
    ENTITY_TYPE = Opt::with_argument("entity-type", "",
        "One of topics, clients, users, brokers, broker-loggers, ips, client-metrics, groups.");
    ENTITY_NAME = Opt::with_argument("entity-name", "",
        "Name or ID that goes with --entity-type.");
    ENTITY_DEFAULT = Opt::flag("entity-default",
        "Select the defaults of the entity type (clients, users, brokers or ips).");
    ADD_CONFIG = Opt::with_argument("add-config", "",
        concat!(
            "Configs to set, as k1=v1,k2=v2. Put a value with commas in brackets: k=[a,b]. Select both a \
             user and a client to set a quota for that pair.\nKeys for topics:\n",
            include_str!("../names/topics.txt"),
            "Keys for brokers:\n",
            include_str!("../names/brokers.txt"),
            "Keys for users:\n\tSCRAM-SHA-256\n\tSCRAM-SHA-512\n\tconsumer_byte_rate\
             \n\tcontroller_mutation_rate\n\tproducer_byte_rate\n\trequest_percentage\nKeys for clients:\
             \n\tconsumer_byte_rate\n\tcontroller_mutation_rate\n\tproducer_byte_rate\n\trequest_percentage\
             \nKeys for ips:\n\tconnection_creation_rate\nKeys for client-metrics:\n\tinterval.ms\n\tmatch\
             \n\tmetrics\nKeys for groups:\n",
            include_str!("../names/groups.txt"),
        ));
    ADD_CONFIG_FILE = Opt::with_argument("add-config-file", "",
        "Read the configs to set from this properties file.");
    DELETE_CONFIG = Opt::with_argument("delete-config", "",
        "Configs to remove, as k1,k2.").split_at_commas();
    TOPIC = Opt::with_argument("topic", "",
        "Select this topic.");
    CLIENT = Opt::with_argument("client", "",
        "Select this client ID.");
    CLIENT_DEFAULTS = Opt::flag("client-defaults",
        "Select the defaults for client IDs.");
    USER = Opt::with_argument("user", "",
        "Select this user.");
    USER_DEFAULTS = Opt::flag("user-defaults",
        "Select the defaults for users.");
    BROKER = Opt::with_argument("broker", "",
        "Select the broker with this ID.");
    BROKER_DEFAULTS = Opt::flag("broker-defaults",
        "Select the cluster-wide broker defaults.");
    BROKER_LOGGER = Opt::with_argument("broker-logger", "",
        "Select the log levels of the broker with this ID.");
    IP_DEFAULTS = Opt::flag("ip-defaults",
        "Select the defaults for IP addresses.");
    IP = Opt::with_argument("ip", "",
        "Select this IP address.");
    GROUP = Opt::with_argument("group", "",
        "Select this group.");
    CLIENT_METRICS = Opt::with_argument("client-metrics", "",
        "Select this client metrics subscription.");
}
