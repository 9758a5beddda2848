//! Options of `kafka-configs.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "server to connect to",
        "Brokers to contact first, as host:port,...");
    BOOTSTRAP_CONTROLLER = Opt::taking("bootstrap-controller", "controller to connect to",
        "Controllers to contact instead of brokers, as host:port,...");
    COMMAND_CONFIG = Opt::taking("command-config", "command config property file",
        "File of client settings, such as TLS and SASL.");
    ALTER = Opt::flag("alter",
        "Set or remove configs.");
    DESCRIBE = Opt::flag("describe",
        "Print configs.");
    ALL_CONFIGS = Opt::flag("all",
        "With --describe, include static and default values.");
    ENTITY_TYPE = Opt::taking("entity-type", "",
        "One of topics, clients, users, brokers, broker-loggers, ips, client-metrics, groups.");
    ENTITY_NAME = Opt::taking("entity-name", "",
        "Name or ID that goes with --entity-type.");
    ENTITY_DEFAULT = Opt::flag("entity-default",
        "Select the defaults of the entity type (clients, users, brokers or ips).");
    ADD_CONFIG = Opt::taking("add-config", "",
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
    ADD_CONFIG_FILE = Opt::taking("add-config-file", "",
        "Read the configs to set from this properties file.");
    DELETE_CONFIG = Opt::taking("delete-config", "",
        "Configs to remove, as k1,k2.").split_at_commas();
    TOPIC = Opt::taking("topic", "",
        "Select this topic.");
    CLIENT = Opt::taking("client", "",
        "Select this client ID.");
    CLIENT_DEFAULTS = Opt::flag("client-defaults",
        "Select the defaults for client IDs.");
    USER = Opt::taking("user", "",
        "Select this user.");
    USER_DEFAULTS = Opt::flag("user-defaults",
        "Select the defaults for users.");
    BROKER = Opt::taking("broker", "",
        "Select the broker with this ID.");
    BROKER_DEFAULTS = Opt::flag("broker-defaults",
        "Select the cluster-wide broker defaults.");
    BROKER_LOGGER = Opt::taking("broker-logger", "",
        "Select the log levels of the broker with this ID.");
    IP_DEFAULTS = Opt::flag("ip-defaults",
        "Select the defaults for IP addresses.");
    IP = Opt::taking("ip", "",
        "Select this IP address.");
    GROUP = Opt::taking("group", "",
        "Select this group.");
    CLIENT_METRICS = Opt::taking("client-metrics", "",
        "Select this client metrics subscription.");
}
