//! Options of `kafka-console-consumer.sh`. Names and defaults match Apache Kafka's.

use crate::options::Opt;

crate::options! {
    TOPIC = Opt::with_argument("topic", "topic",
        "Topic to read.");
    INCLUDE = Opt::with_argument("include", "Java regex (String)",
        "Read every topic that matches this regular expression.");
    PARTITION = Opt::with_argument("partition", "partition",
        "Read only this partition, starting at --offset.").integer();
    OFFSET = Opt::with_argument("offset", "consume offset",
        "Where to start in --partition: a number, 'earliest' or 'latest'.").or("latest");
    CONSUMER_PROPERTY = Opt::with_argument("consumer-property", "consumer_prop",
        "Deprecated: use --command-property.");
    COMMAND_PROPERTY = Opt::with_argument("command-property", "consumer_prop",
        "Consumer setting, as key=value. Repeatable.");
    CONSUMER_CONFIG = Opt::with_argument("consumer.config", "config file",
        "Deprecated: use --command-config.");
    COMMAND_CONFIG = Opt::with_argument("command-config", "config file",
        "File of consumer settings. --command-property overrides it.");
    FORMATTER = Opt::with_argument("formatter", "class",
        "Output format, named by the class of one of Kafka's formatters. Custom classes cannot be loaded.")
        .or("org.apache.kafka.tools.consumer.DefaultMessageFormatter");
    PROPERTY = Opt::with_argument("property", "prop",
        "Deprecated: use --formatter-property.");
    FORMATTER_PROPERTY = Opt::with_argument("formatter-property", "prop",
        "Output setting, as key=value. Repeatable.\nColumns (true or false):\n print.timestamp\n \
         print.partition\n print.offset\n print.epoch\n print.headers\n print.key\n print.value\nText:\n \
         key.separator\n line.separator\n headers.separator\n null.literal\nClass names:\n key.deserializer\
         \n value.deserializer\n headers.deserializer");
    FORMATTER_CONFIG = Opt::with_argument("formatter-config", "config file",
        "File of output settings. --formatter-property overrides it.");
    FROM_BEGINNING = Opt::flag("from-beginning",
        "Start at the oldest record where the group has no committed offset.");
    MAX_MESSAGES = Opt::with_argument("max-messages", "num_messages",
        "Exit after this many records.").integer();
    TIMEOUT_MS = Opt::with_argument("timeout-ms", "timeout_ms",
        "Exit after this many milliseconds without a record.").long();
    SKIP_MESSAGE_ON_ERROR = Opt::flag("skip-message-on-error",
        "Accepted for compatibility; has no effect.");
    BOOTSTRAP_SERVER = Opt::with_argument("bootstrap-server", "server to connect to",
        "Required. Brokers to contact first, as host:port,...");
    KEY_DESERIALIZER = Opt::with_argument("key-deserializer", "deserializer for keys",
        "Decode keys like this built-in Kafka deserializer class.");
    VALUE_DESERIALIZER = Opt::with_argument("value-deserializer", "deserializer for values",
        "Decode values like this built-in Kafka deserializer class.");
    ENABLE_SYSTEST_EVENTS = Opt::flag("enable-systest-events",
        "Print shutdown_complete on exit, for Kafka's system tests.");
    ISOLATION_LEVEL = Opt::with_argument("isolation-level", "",
        "read_committed hides open and aborted transactions; read_uncommitted shows them.")
        .or("read_uncommitted");
    GROUP = Opt::with_argument("group", "consumer group id",
        "Consumer group to join.");
}
