//! Options of `kafka-configs.sh`. The descriptions and usage page are Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "server to connect to",
        "The Kafka servers to connect to.");
    BOOTSTRAP_CONTROLLER = Opt::taking("bootstrap-controller", "controller to connect to",
        "The Kafka controllers to connect to.");
    COMMAND_CONFIG = Opt::taking("command-config", "command config property file",
        "Property file containing configs to be passed to Admin Client. This is used only with \
         --bootstrap-server option for describing and altering broker configs.");
    ALTER = Opt::flag("alter",
        "Alter the configuration for the entity.");
    DESCRIBE = Opt::flag("describe",
        "List configs for the given entity.");
    ALL_CONFIGS = Opt::flag("all",
        "List all configs for the given entity, including static configs if available.");
    ENTITY_TYPE = Opt::taking("entity-type", "",
        "Type of entity (topics/clients/users/brokers/broker-loggers/ips/client-metrics/groups)");
    ENTITY_NAME = Opt::taking("entity-name", "",
        "Name of entity (topic name/client id/user principal name/broker id/ip/client metrics/group id)");
    ENTITY_DEFAULT = Opt::flag("entity-default",
        "Default entity name for clients/users/brokers/ips (applies to corresponding entity type)");
    ADD_CONFIG = Opt::taking("add-config", "",
        concat!(
            "Key Value pairs of configs to add. Square brackets can be used to group values which contain \
             commas: 'k1=v1,k2=[v1,v2,v2],k3=v3'. The following is a list of valid configurations: For \
             entity-type 'topics': \n",
            include_str!("../names/topics.txt"),
            "For entity-type 'brokers': \n",
            include_str!("../names/brokers.txt"),
            "For entity-type 'users': \n\tSCRAM-SHA-256\n\tSCRAM-SHA-512\n\tconsumer_byte_rate\
             \n\tcontroller_mutation_rate\n\tproducer_byte_rate\n\trequest_percentage\nFor entity-type \
             'clients': \n\tconsumer_byte_rate\n\tcontroller_mutation_rate\n\tproducer_byte_rate\
             \n\trequest_percentage\nFor entity-type 'ips': \n\tconnection_creation_rate\nFor entity-type \
             'client-metrics': \n\tinterval.ms\n\tmatch\n\tmetrics\nFor entity-type 'groups': \n",
            include_str!("../names/groups.txt"),
            "Entity types 'users' and 'clients' may be specified together to update config for clients of a \
             specific user.",
        ));
    ADD_CONFIG_FILE = Opt::taking("add-config-file", "",
        "Path to a properties file with configs to add. See add-config for a list of valid configurations.");
    DELETE_CONFIG = Opt::taking("delete-config", "",
        "config keys to remove 'k1,k2'").split_at_commas();
    TOPIC = Opt::taking("topic", "",
        "The topic's name.");
    CLIENT = Opt::taking("client", "",
        "The client's ID.");
    CLIENT_DEFAULTS = Opt::flag("client-defaults",
        "The config defaults for all clients.");
    USER = Opt::taking("user", "",
        "The user's principal name.");
    USER_DEFAULTS = Opt::flag("user-defaults",
        "The config defaults for all users.");
    BROKER = Opt::taking("broker", "",
        "The broker's ID.");
    BROKER_DEFAULTS = Opt::flag("broker-defaults",
        "The config defaults for all brokers.");
    BROKER_LOGGER = Opt::taking("broker-logger", "",
        "The broker's ID for its logger config.");
    IP_DEFAULTS = Opt::flag("ip-defaults",
        "The config defaults for all IPs.");
    IP = Opt::taking("ip", "",
        "The IP address.");
    GROUP = Opt::taking("group", "",
        "The group's ID.");
    CLIENT_METRICS = Opt::taking("client-metrics", "",
        "The client metrics config resource name.");
}
