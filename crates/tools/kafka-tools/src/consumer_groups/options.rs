//! Options of `kafka-consumer-groups.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "server to connect to",
        "Brokers to contact first, as host:port,... Only --validate-regex works without it.");
    GROUP = Opt::with_argument("group", "group id",
        "Group to act on.");
    TOPIC = Opt::with_argument("topic", "topic",
        "Topic for --reset-offsets or --delete-offsets. Repeatable. Write orders:0,1 to select partitions.");
    ALL_TOPICS = Opt::flag("all-topics",
        "Act on every topic of the group.");
    LIST = Opt::flag("list",
        "Print the names of consumer groups.");
    DESCRIBE = Opt::flag("describe",
        "Print a group's offsets and lag, members or state.");
    ALL_GROUPS = Opt::flag("all-groups",
        "Act on every consumer group.");
    DELETE = Opt::flag("delete",
        "Delete groups and their committed offsets.");
    TIMEOUT = Opt::with_argument("timeout", "timeout (ms)",
        "How long to wait for the cluster, in milliseconds.").long().or("30000");
    COMMAND_CONFIG = Opt::with_argument("command-config", "command config property file",
        "File of client settings, such as TLS and SASL.");
    RESET_OFFSETS = Opt::flag("reset-offsets",
        "Move the committed offsets of an inactive group. Only prints the plan unless --execute is given.\
         \nNeeds --topic or --all-topics, and one of --to-earliest, --to-latest, --to-current, \
         --to-offset, --to-datetime, --by-duration and --shift-by; or --from-file alone.");
    DELETE_OFFSETS = Opt::flag("delete-offsets",
        "Delete one group's committed offsets for --topic.");
    DRY_RUN = Opt::flag("dry-run",
        "With --reset-offsets, print the plan and change nothing.");
    EXECUTE = Opt::flag("execute",
        "With --reset-offsets, commit the new offsets.");
    EXPORT = Opt::flag("export",
        "With --reset-offsets, print the plan as CSV for --from-file.");
    TO_OFFSET = Opt::with_argument("to-offset", "offset",
        "Move to this offset.").long();
    FROM_FILE = Opt::with_argument("from-file", "path to CSV file",
        "Move to the offsets in this CSV file.");
    TO_DATETIME = Opt::with_argument("to-datetime", "datetime",
        "Move to this time, such as 2025-01-31T12:00:00.000.");
    BY_DURATION = Opt::with_argument("by-duration", "duration",
        "Move to this long ago, such as PT1H30M (ISO 8601).");
    TO_EARLIEST = Opt::flag("to-earliest",
        "Move to the start of the log.");
    TO_LATEST = Opt::flag("to-latest",
        "Move to the end of the log.");
    TO_CURRENT = Opt::flag("to-current",
        "Keep the committed offset.");
    SHIFT_BY = Opt::with_argument("shift-by", "number-of-offsets",
        "Move forward by this many offsets, or back if negative.").long();
    MEMBERS = Opt::flag("members",
        "With --describe, print the members.").only_with(&["describe"]);
    VERBOSE = Opt::flag("verbose",
        "With --describe, print more columns.").only_with(&["describe"]);
    OFFSETS = Opt::flag("offsets",
        "With --describe, print offsets and lag. This is the default.").only_with(&["describe"]);
    STATE = Opt::with_argument("state", "",
        "With --describe, print the group's state. With --list, add a state column; a value such as \
         stable,empty also filters.").optional().only_with(&["describe", "list"]);
    TYPE = Opt::with_argument("type", "",
        "With --list, add a type column; a value such as classic,consumer also filters.")
        .optional().only_with(&["list"]);
    VALIDATE_REGEX = Opt::with_argument("validate-regex", "regex",
        "Check that a subscription pattern is valid RE2.");
}
