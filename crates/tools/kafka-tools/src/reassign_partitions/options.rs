//! Options of `kafka-reassign-partitions.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    VERIFY = Opt::flag("verify",
        "Report the progress of a plan, and remove its throttles once it is complete.");
    GENERATE = Opt::flag("generate",
        "Print a proposed plan. Changes nothing.");
    EXECUTE = Opt::flag("execute",
        "Start the plan in --reassignment-json-file.");
    CANCEL = Opt::flag("cancel",
        "Stop the moves in --reassignment-json-file.");
    LIST = Opt::flag("list",
        "Print the reassignments in progress.");
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "Server(s) to use for bootstrapping",
        "Brokers to contact first, as host:port,...").optional();
    COMMAND_CONFIG = Opt::with_argument("command-config", "Admin client property file",
        "File of client settings, such as TLS and SASL.");
    REASSIGNMENT_JSON_FILE = Opt::with_argument("reassignment-json-file",
        "manual assignment json file path",
        "JSON file with the plan:\n{\"version\": 1, \"partitions\": [{\"topic\": \"orders\", \
         \"partition\": 0, \"replicas\": [1, 2], \"log_dirs\": [\"any\", \"/data\"]}]}\nThe optional \
         log_dirs has one absolute path, or \"any\", per replica.");
    TOPICS_TO_MOVE_JSON_FILE = Opt::with_argument("topics-to-move-json-file",
        "topics to reassign json file path",
        "JSON file with the topics for --generate:\n{\"version\": 1, \"topics\": [{\"topic\": \"orders\"}]}");
    BROKER_LIST = Opt::with_argument("broker-list", "brokerlist",
        "Comma-separated IDs of the target brokers for --generate.");
    BOOTSTRAP_CONTROLLER = Opt::with_argument("bootstrap-controller", "bootstrap controller to connect to",
        "Controllers to contact instead of brokers, for --list and --cancel.").optional();
    DISABLE_RACK_AWARE = Opt::flag("disable-rack-aware",
        "Ignore racks in --generate.");
    THROTTLE = Opt::with_argument("throttle", "throttle",
        "With --execute, limit moves between brokers to this many bytes per second.").long().or("-1");
    REPLICA_ALTER_LOG_DIRS_THROTTLE = Opt::with_argument("replica-alter-log-dirs-throttle",
        "replicaAlterLogDirsThrottle",
        "With --execute, limit moves between a broker's log directories to this many bytes per second.")
        .long().or("-1");
    TIMEOUT = Opt::with_argument("timeout", "timeout",
        "How long to wait for moves between log directories to start, in milliseconds.").long().or("10000");
    ADDITIONAL = Opt::flag("additional",
        "Allow --execute while reassignments are in progress, for example to change a throttle.");
    PRESERVE_THROTTLES = Opt::flag("preserve-throttles",
        "Keep the throttles after --verify or --cancel.");
    DISALLOW_REPLICATION_FACTOR_CHANGE = Opt::flag("disallow-replication-factor-change",
        "Reject moves that change a partition's number of replicas.");
}
