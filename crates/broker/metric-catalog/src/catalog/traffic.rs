//! What goes through topics.

use super::{Kind, Metric, metrics};

metrics! {
    TRAFFIC from 0;

    /// The state of the broker: 1 starting, 3 running, 7 stopping.
    BROKER_STATE = Gauge "kafka_server_kafkaserver_brokerstate" [];
    /// Always 1. The label is the Ottla version.
    BUILD_INFO = Gauge "ottla_build_info" ["version"];
    /// Records that were appended, including transaction markers and those of the internal topics.
    MESSAGES_IN = Counter "kafka_server_brokertopicmetrics_messagesin_total" ["topic"];
    /// Bytes of appended record batches, as received from producers (compressed or not).
    BYTES_IN = Counter "kafka_server_brokertopicmetrics_bytesin_total" ["topic"];
    /// Bytes of record batches that were sent to consumers.
    BYTES_OUT = Counter "kafka_server_brokertopicmetrics_bytesout_total" ["topic"];
    /// Bytes of record batches rejected as too large.
    BYTES_REJECTED = Counter "kafka_server_brokertopicmetrics_bytesrejected_total" ["topic"];
    /// Partitions in produce requests.
    PRODUCE_REQUESTS = Counter "kafka_server_brokertopicmetrics_totalproducerequests_total" ["topic"];
    /// Partitions that were read for consumers and followers.
    FETCH_REQUESTS = Counter "kafka_server_brokertopicmetrics_totalfetchrequests_total" ["topic"];
    /// Partitions in produce requests that returned an error, other than for a wrong broker, size or checksum.
    FAILED_PRODUCE_REQUESTS = Counter "kafka_server_brokertopicmetrics_failedproducerequests_total" ["topic"];
    /// Partitions in fetch requests that returned an error, other than for a wrong broker, epoch or offset.
    FAILED_FETCH_REQUESTS = Counter "kafka_server_brokertopicmetrics_failedfetchrequests_total" ["topic"];
    /// Bytes of batches that this broker received as a follower.
    REPLICATION_BYTES_IN = Counter "kafka_server_brokertopicmetrics_replicationbytesin_total" [];
    /// Bytes of batches sent to followers.
    REPLICATION_BYTES_OUT = Counter "kafka_server_brokertopicmetrics_replicationbytesout_total" [];
    /// Produced batches converted to another format. Always 0: batches are stored as received.
    PRODUCE_CONVERSIONS = Counter "kafka_server_brokertopicmetrics_producemessageconversions_total" [];
    /// Fetched batches converted to another format. Always 0.
    FETCH_CONVERSIONS = Counter "kafka_server_brokertopicmetrics_fetchmessageconversions_total" [];
    /// Per-second rates of the topic counters over about a minute, under JMX names such as
    /// `MessagesInPerSec`. For Cruise Control and consoles.
    JMX_TRAFFIC_MINUTE = Gauge "kafka_server_BrokerTopicMetrics_OneMinuteRate" ["name", "topic"];
    /// Bytes in and out per second over about 15 minutes, under JMX names. For Cruise Control and consoles.
    JMX_TRAFFIC_QUARTER = Gauge "kafka_server_BrokerTopicMetrics_FifteenMinuteRate" ["name", "topic"];
}
