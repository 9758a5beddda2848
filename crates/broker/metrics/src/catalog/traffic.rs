//! What goes through topics.

use super::{Kind, Metric, metrics};

metrics! {
    TRAFFIC from 0;

    /// The state of the broker: 1 starting, 3 running, 7 stopping.
    BROKER_STATE = Gauge "kafka_server_kafkaserver_brokerstate" [];
    /// Always 1, with the version.
    BUILD_INFO = Gauge "ottla_build_info" ["version"];
    /// Records that were appended.
    MESSAGES_IN = Counter "kafka_server_brokertopicmetrics_messagesin_total" ["topic"];
    /// Bytes of record batches that were appended, as they came, compressed or not.
    BYTES_IN = Counter "kafka_server_brokertopicmetrics_bytesin_total" ["topic"];
    /// Bytes of record batches that were sent to consumers.
    BYTES_OUT = Counter "kafka_server_brokertopicmetrics_bytesout_total" ["topic"];
    /// Bytes of record batches that were refused because they are too large.
    BYTES_REJECTED = Counter "kafka_server_brokertopicmetrics_bytesrejected_total" ["topic"];
    /// Partitions in produce requests.
    PRODUCE_REQUESTS = Counter "kafka_server_brokertopicmetrics_totalproducerequests_total" ["topic"];
    /// Partitions in fetch requests.
    FETCH_REQUESTS = Counter "kafka_server_brokertopicmetrics_totalfetchrequests_total" ["topic"];
    /// Partitions in produce requests that were answered with an error.
    FAILED_PRODUCE_REQUESTS = Counter "kafka_server_brokertopicmetrics_failedproducerequests_total" ["topic"];
    /// Partitions in fetch requests that were answered with an error.
    FAILED_FETCH_REQUESTS = Counter "kafka_server_brokertopicmetrics_failedfetchrequests_total" ["topic"];
    /// Bytes of batches that this broker has got as a follower.
    REPLICATION_BYTES_IN = Counter "kafka_server_brokertopicmetrics_replicationbytesin_total" [];
    /// Bytes of batches that followers were sent.
    REPLICATION_BYTES_OUT = Counter "kafka_server_brokertopicmetrics_replicationbytesout_total" [];
    /// Batches of producers that were written in another format. Always 0: they are stored as they come.
    PRODUCE_CONVERSIONS = Counter "kafka_server_brokertopicmetrics_producemessageconversions_total" [];
    /// Batches that were sent in another format. Always 0.
    FETCH_CONVERSIONS = Counter "kafka_server_brokertopicmetrics_fetchmessageconversions_total" [];
    /// What the counters above gained in a second, over the last minute or so, by Kafka's own names of them: `MessagesInPerSec` and so
    /// on. This and the next are for programs that ask for the names of JMX: Cruise Control, and consoles.
    JMX_TRAFFIC_MINUTE = Gauge "kafka_server_BrokerTopicMetrics_OneMinuteRate" ["name", "topic"];
    /// Bytes in and out, over the last quarter of an hour.
    JMX_TRAFFIC_QUARTER = Gauge "kafka_server_BrokerTopicMetrics_FifteenMinuteRate" ["name", "topic"];
}
