//! Options of `kafka-console-consumer.sh`. The descriptions and usage page are Apache Kafka's.

use crate::options::Opt;

crate::options! {
    TOPIC = Opt::taking("topic", "topic",
        "The topic to consume from.");
    INCLUDE = Opt::taking("include", "Java regex (String)",
        "Regular expression specifying list of topics to include for consumption.");
    PARTITION = Opt::taking("partition", "partition",
        "The partition to consume from. Consumption starts from the end of the partition unless '--offset' \
         is specified.").integer();
    OFFSET = Opt::taking("offset", "consume offset",
        "The offset to consume from (a non-negative number), or 'earliest' which means from beginning, or \
         'latest' which means from end").or("latest");
    CONSUMER_PROPERTY = Opt::taking("consumer-property", "consumer_prop",
        "(DEPRECATED) Consumer config properties in the form key=value. This option will be removed in a \
         future version. Use --command-property instead.");
    COMMAND_PROPERTY = Opt::taking("command-property", "consumer_prop",
        "Consumer config properties in the form key=value.");
    CONSUMER_CONFIG = Opt::taking("consumer.config", "config file",
        "(DEPRECATED) Consumer config properties file. Note that [command-property] takes precedence over \
         this config. This option will be removed in a future version. Use --command-config instead.");
    COMMAND_CONFIG = Opt::taking("command-config", "config file",
        "Consumer config properties file. Note that [command-property] takes precedence over this config.");
    FORMATTER = Opt::taking("formatter", "class",
        "The name of a class to use for formatting kafka messages for display.")
        .or("org.apache.kafka.tools.consumer.DefaultMessageFormatter");
    PROPERTY = Opt::taking("property", "prop",
        "(DEPRECATED) The properties to initialize the message formatter. Default properties include: \n \
         print.timestamp=true|false\n print.key=true|false\n print.offset=true|false\n \
         print.epoch=true|false\n print.partition=true|false\n print.headers=true|false\n \
         print.value=true|false\n key.separator=<key.separator>\n line.separator=<line.separator>\n \
         headers.separator=<headers.separator>\n null.literal=<null.literal>\n \
         key.deserializer=<key.deserializer>\n value.deserializer=<value.deserializer>\n \
         header.deserializer=<header.deserializer>\n\nUsers can also pass in customized properties for \
         their formatter; more specifically, users can pass in properties keyed with 'key.deserializer.', \
         'value.deserializer.' and 'headers.deserializer.' prefixes to configure their deserializers. \
         \nThis option will be removed in a future version. Use --formatter-property instead.");
    FORMATTER_PROPERTY = Opt::taking("formatter-property", "prop",
        "The properties to initialize the message formatter. Default properties include: \n \
         print.timestamp=true|false\n print.key=true|false\n print.offset=true|false\n \
         print.epoch=true|false\n print.partition=true|false\n print.headers=true|false\n \
         print.value=true|false\n key.separator=<key.separator>\n line.separator=<line.separator>\n \
         headers.separator=<headers.separator>\n null.literal=<null.literal>\n \
         key.deserializer=<key.deserializer>\n value.deserializer=<value.deserializer>\n \
         header.deserializer=<header.deserializer>\n\nUsers can also pass in customized properties for \
         their formatter; more specifically, users can pass in properties keyed with 'key.deserializer.', \
         'value.deserializer.' and 'headers.deserializer.' prefixes to configure their deserializers.");
    FORMATTER_CONFIG = Opt::taking("formatter-config", "config file",
        "Config properties file to initialize the message formatter. Note that [formatter-property] takes \
         precedence over this config.");
    FROM_BEGINNING = Opt::flag("from-beginning",
        "If the consumer does not already have an established offset to consume from, start with the \
         earliest message present in the log rather than the latest message.");
    MAX_MESSAGES = Opt::taking("max-messages", "num_messages",
        "The maximum number of messages to consume before exiting. If not set, consumption is continual.")
        .integer();
    TIMEOUT_MS = Opt::taking("timeout-ms", "timeout_ms",
        "If specified, exit if no message is available for consumption for the specified interval.").long();
    SKIP_MESSAGE_ON_ERROR = Opt::flag("skip-message-on-error",
        "If there is an error when processing a message, skip it instead of halt.");
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "server to connect to",
        "REQUIRED: The server(s) to connect to.");
    KEY_DESERIALIZER = Opt::taking("key-deserializer", "deserializer for keys",
        "The name of the class to use for deserializing keys.");
    VALUE_DESERIALIZER = Opt::taking("value-deserializer", "deserializer for values",
        "The name of the class to use for deserializing values.");
    ENABLE_SYSTEST_EVENTS = Opt::flag("enable-systest-events",
        "Log lifecycle events of the consumer in addition to logging consumed messages. (This is specific \
         for system tests.)");
    ISOLATION_LEVEL = Opt::taking("isolation-level", "",
        "Set to read_committed in order to filter out transactional messages which are not committed. Set \
         to read_uncommitted to read all messages.").or("read_uncommitted");
    GROUP = Opt::taking("group", "consumer group id",
        "The consumer group id of the consumer.");
}
