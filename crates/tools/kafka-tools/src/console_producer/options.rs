//! Options of `kafka-console-producer.sh`. The descriptions and usage page are Apache Kafka's.

use crate::options::Opt;

crate::options! {
    TOPIC = Opt::taking("topic", "topic",
        "REQUIRED: The topic name to produce messages to.");
    BOOTSTRAP_SERVER = Opt::taking("bootstrap-server", "server to connect to",
        "REQUIRED: The server(s) to connect to. The broker list string in the form HOST1:PORT1,HOST2:PORT2.");
    SYNC = Opt::flag("sync",
        "If set message send requests to the brokers are synchronously, one at a time as they arrive.");
    COMPRESSION_CODEC = Opt::taking("compression-codec", "compression-codec",
        "The compression codec: either 'none', 'gzip', 'snappy', 'lz4', or 'zstd'.If specified without \
         value, then it defaults to 'gzip'").optional();
    BATCH_SIZE = Opt::taking("batch-size", "size",
        "The buffer size in bytes allocated for a partition. When records are received which are smaller \
         than this size the producer will attempt to optimistically group them together until this size is \
         reached. This is the option to control batch.size in producer configs. Please note that this \
         option will be replaced if max-partition-memory-bytes is also set.").integer().or("16384");
    MESSAGE_SEND_MAX_RETRIES = Opt::taking("message-send-max-retries", "",
        "Brokers can fail receiving the message for multiple reasons, and being unavailable transiently is \
         just one of them. This property specifies the number of retries before the producer give up and \
         drop this message. This is the option to control `retries` in producer configs.").integer().or("3");
    RETRY_BACKOFF_MS = Opt::taking("retry-backoff-ms", "",
        "Before each retry, the producer refreshes the metadata of relevant topics. Since leader election \
         takes a bit of time, this property specifies the amount of time that the producer waits before \
         refreshing the metadata. This is the option to control `retry.backoff.ms` in producer configs.")
        .long().or("100");
    TIMEOUT = Opt::taking("timeout", "timeout_ms",
        "If set and the producer is running in asynchronous mode, this gives the maximum amount of time a \
         message will queue awaiting sufficient batch size. The value is given in ms. This is the option to \
         control `linger.ms` in producer configs.").long().or("1000");
    REQUEST_REQUIRED_ACKS = Opt::taking("request-required-acks", "request required acks",
        "The required `acks` of the producer requests").or("-1");
    REQUEST_TIMEOUT_MS = Opt::taking("request-timeout-ms", "request timeout ms",
        "The ack timeout of the producer requests. Value must be non-negative and non-zero.")
        .integer().or("1500");
    METADATA_EXPIRY_MS = Opt::taking("metadata-expiry-ms", "metadata expiration interval",
        "The period of time in milliseconds after which we force a refresh of metadata even if we haven't \
         seen any leadership changes. This is the option to control `metadata.max.age.ms` in producer \
         configs.").long().or("300000");
    MAX_BLOCK_MS = Opt::taking("max-block-ms", "max block on send",
        "The max time that the producer will block for during a send request.").long().or("60000");
    MAX_MEMORY_BYTES = Opt::taking("max-memory-bytes", "total memory in bytes",
        "The total memory used by the producer to buffer records waiting to be sent to the server. This is \
         the option to control `buffer.memory` in producer configs.").long().or("33554432");
    MAX_PARTITION_MEMORY_BYTES = Opt::taking("max-partition-memory-bytes",
        "memory in bytes per partition",
        "(Deprecated) The buffer size in bytes allocated for a partition. When records are received which \
         are smaller than this size the producer will attempt to optimistically group them together until \
         this size is reached. This is the option to control batch.size in producer configs. This option \
         will be removed in Apache Kafka 5.0. Use --batch-size instead.").integer().or("16384");
    LINE_READER = Opt::taking("line-reader", "reader_class",
        "The class name of the class to use for reading lines from standard in. By default each line is \
         read as a separate message.").or("org.apache.kafka.tools.LineMessageReader");
    SOCKET_BUFFER_SIZE = Opt::taking("socket-buffer-size", "size",
        "The size of the tcp RECV size. This is the option to control `send.buffer.bytes` in producer \
         configs.").integer().or("102400");
    PROPERTY = Opt::taking("property", "prop",
        "(DEPRECATED) A mechanism to pass user-defined properties in the form key=value to the message \
         reader. This allows custom configuration for a user-defined message reader.\nDefault properties \
         include:\n parse.key=false\n parse.headers=false\n ignore.error=false\n key.separator=\\t\n \
         headers.delimiter=\\t\n headers.separator=,\n headers.key.separator=:\n null.marker=   When set, \
         any fields (key, value and headers) equal to this will be replaced by null\nDefault parsing \
         pattern when:\n parse.headers=true and parse.key=true:\n  \"h1:v1,h2:v2...\\tkey\\tvalue\"\n \
         parse.key=true:\n  \"key\\tvalue\"\n parse.headers=true:\n  \"h1:v1,h2:v2...\\tvalue\"\n This \
         option will be removed in a future version. Use --reader-property instead.");
    READER_PROPERTY = Opt::taking("reader-property", "prop",
        "A mechanism to pass user-defined properties in the form key=value to the message reader. This \
         allows custom configuration for a user-defined message reader.\nDefault properties include:\n \
         parse.key=false\n parse.headers=false\n ignore.error=false\n key.separator=\\t\n \
         headers.delimiter=\\t\n headers.separator=,\n headers.key.separator=:\n null.marker=   When set, \
         any fields (key, value and headers) equal to this will be replaced by null\nDefault parsing \
         pattern when:\n parse.headers=true and parse.key=true:\n  \"h1:v1,h2:v2...\\tkey\\tvalue\"\n \
         parse.key=true:\n  \"key\\tvalue\"\n parse.headers=true:\n  \"h1:v1,h2:v2...\\tvalue\"");
    READER_CONFIG = Opt::taking("reader-config", "config file",
        "Config properties file for the message reader. Note that [reader-property] takes precedence over \
         this config.");
    PRODUCER_PROPERTY = Opt::taking("producer-property", "producer_prop",
        "(DEPRECATED) Producer config properties in the form key=value. This option will be removed in a \
         future version. Use --command-property instead.");
    COMMAND_PROPERTY = Opt::taking("command-property", "producer_prop",
        "Producer config properties in the form key=value.");
    PRODUCER_CONFIG = Opt::taking("producer.config", "config file",
        "(DEPRECATED) Producer config properties file. Note that [command-property] takes precedence over \
         this config. This option will be removed in a future version. Use --command-config instead.");
    COMMAND_CONFIG = Opt::taking("command-config", "config file",
        "Producer config properties file. Note that [command-property] takes precedence over this config.");
}
