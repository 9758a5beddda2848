//! Options of `kafka-consumer-groups.sh`. The descriptions and usage page are Apache Kafka's.

use crate::options::Opt;

crate::options! {
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "server to connect to",
        "The server(s) to connect to. REQUIRED for all options except for --validate-regex.");
    GROUP = Opt::taking("group", "group id",
        "The consumer group id.");
    TOPIC = Opt::taking("topic", "topic",
        "The topic whose offset information should be deleted or reset. In `reset-offsets` case, partitions \
         can be specified using this format: `topic:0,1,2`, where 0,1,2 are the partitions to be included. \
         Reset-offsets also supports multiple topics.");
    ALL_TOPICS = Opt::flag("all-topics",
        "Apply to all topics.");
    LIST = Opt::flag("list",
        "List all consumer groups.");
    DESCRIBE = Opt::flag("describe",
        "Describe consumer group and list offset lag (number of messages not yet processed) related to \
         given group.");
    ALL_GROUPS = Opt::flag("all-groups",
        "Apply to all consumer groups.");
    DELETE = Opt::flag("delete",
        "Delete topic partition offsets and ownership information for one or more consumer groups.");
    TIMEOUT = Opt::taking("timeout", "timeout (ms)",
        "The timeout that can be set for some use cases. For example, it can be used when describing the \
         group to specify the maximum amount of time in milliseconds to wait before the group stabilizes \
         (when the group is just created, or is going through some changes).").long().or("30000");
    COMMAND_CONFIG = Opt::taking("command-config", "command config property file",
        "Property file containing configs to be passed to Admin Client and Consumer.");
    RESET_OFFSETS = Opt::flag("reset-offsets",
        "Reset offsets of consumer group. Supports one consumer group at a time, and instances should be \
         inactive\nHas 2 execution options: --dry-run (the default) to plan which offsets to reset, and \
         --execute to update the offsets. \nAdditionally, the --export option can be used to generate the \
         offsets in CSV format for export to a file.\nYou must choose one of the following reset \
         specifications: --to-datetime, --by-duration, --to-earliest, --to-latest, --shift-by, --from-file, \
         --to-current, --to-offset.\nTo define the scope, use --all-topics or --topic. The scope must be \
         specified unless you use --from-file.");
    DELETE_OFFSETS = Opt::flag("delete-offsets",
        "Delete offsets of consumer group. Supports one consumer group at a time, and multiple topics.");
    DRY_RUN = Opt::flag("dry-run",
        "Output offset reset information without executing the operation. Supported operation: \
         reset-offsets.");
    EXECUTE = Opt::flag("execute",
        "Execute the offset reset operation. Supported operation: reset-offsets.");
    EXPORT = Opt::flag("export",
        "Generate offset reset information in CSV format for export to a file. Supported operation: \
         reset-offsets.");
    TO_OFFSET = Opt::taking("to-offset", "offset",
        "Reset offsets to a specific offset.").long();
    FROM_FILE = Opt::taking("from-file", "path to CSV file",
        "Reset offsets to values defined in CSV file.");
    TO_DATETIME = Opt::taking("to-datetime", "datetime",
        "Reset offsets to offset from datetime. Format: 'YYYY-MM-DDThh:mm:ss.sss'");
    BY_DURATION = Opt::taking("by-duration", "duration",
        "Reset offsets by duration from current timestamp. Format: 'PnDTnHnMnS'");
    TO_EARLIEST = Opt::flag("to-earliest",
        "Reset offsets to earliest offset.");
    TO_LATEST = Opt::flag("to-latest",
        "Reset offsets to latest offset.");
    TO_CURRENT = Opt::flag("to-current",
        "Reset offsets to current offset.");
    SHIFT_BY = Opt::taking("shift-by", "number-of-offsets",
        "Reset offsets shifting current offset by 'n', where 'n' can be positive or negative.").long();
    MEMBERS = Opt::flag("members",
        "Describe members of the group. This option may be used with the --describe option only.\nExample: \
         --bootstrap-server localhost:9092 --describe --group group1 --members").only_with(&["describe"]);
    VERBOSE = Opt::flag("verbose",
        "Provide additional information, if any, when describing the group. This option may be used with \
         the --describe option only.").only_with(&["describe"]);
    OFFSETS = Opt::flag("offsets",
        "Describe the group and list all topic partitions in the group along with their offset lag. This is \
         the default sub-action of and may be used with the --describe option only.\nExample: \
         --bootstrap-server localhost:9092 --describe --group group1 --offsets").only_with(&["describe"]);
    STATE = Opt::taking("state", "",
        "When specified with --describe, it displays the state of the group.\nExample: --bootstrap-server \
         localhost:9092 --describe --group group1 --state\nWhen specified with --list, it displays the \
         states of the groups. It can also be used to list groups with specific states.\nExample: \
         --bootstrap-server localhost:9092 --list --state stable,empty\nThis option may be used with \
         --describe and --list options only.").optional().only_with(&["describe", "list"]);
    TYPE = Opt::taking("type", "",
        "When specified with --list, it displays the types of the groups. It can also be used to list \
         groups with specific types.\nExample: --bootstrap-server localhost:9092 --list --type \
         classic,consumer\nThis option may be used with the --list option only.")
        .optional().only_with(&["list"]);
    VALIDATE_REGEX = Opt::taking("validate-regex", "regex",
        "Validate the syntax of the regular expression according to the RE2 format.");
}
