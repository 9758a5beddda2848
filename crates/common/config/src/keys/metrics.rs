//! Metrics and client telemetry.

use super::ConfigKey;
use crate::key::{boolean, int, list, long, string};

config_keys! {
    METRICS for Broker

    /// Where metrics and health are served by HTTP, as host:port: /metrics, /livez, /readyz. Port 0 takes a free one;
    /// empty serves none. The default is given up with a warning where it is taken; an address that was set must be
    /// free.
    OTTLA_METRICS_LISTENER = "ottla.metrics.listener", string().default("localhost:9644").medium();
    /// Where the console is served to browsers, as host:port. Port 0 takes a free one; none serves no console. Without logins
    /// (a listener with SASL) it must be on loopback; with SASL_SSL it speaks TLS too, with that listener's certificate. The
    /// default is given up with a warning where it is taken; an address that was set must be free.
    OTTLA_CONSOLE_LISTENER = "ottla.console.listener", string().default("localhost:9645").medium();
    /// How often what Cruise Control needs to know of a broker is written to the topic __CruiseControlMetrics, as by its reporter
    /// in Apache Kafka, which does so every 60000 ms. 0 for never.
    OTTLA_CRUISE_CONTROL_INTERVAL_MS = "ottla.cruise.control.interval.ms", long().default("0").at_least(0).low();
    /// Samples of each metric in Apache Kafka.
    METRICS_NUM_SAMPLES = "metrics.num.samples", int().default("2").at_least(1).low().no_effect();
    /// Length of one such sample.
    METRICS_SAMPLE_WINDOW_MS = "metrics.sample.window.ms",
        long().default("30000").at_least(1).low().no_effect();
    /// Java classes that report metrics.
    METRIC_REPORTERS = "metric.reporters",
        list().default("org.apache.kafka.common.metrics.JmxReporter").cluster_wide().low().no_effect();
    /// How detailed metrics are in Apache Kafka.
    METRICS_RECORDING_LEVEL = "metrics.recording.level", string().default("INFO").low().no_effect();
    /// Java classes that report the older metrics.
    KAFKA_METRICS_REPORTERS = "kafka.metrics.reporters", list().default("").low().no_effect();
    /// How often those reporters look.
    KAFKA_METRICS_POLLING_INTERVAL_SECS = "kafka.metrics.polling.interval.secs",
        int().default("10").at_least(1).low().no_effect();
    /// Whether clients are told that they may push metrics of their own: those that the client-metrics resources ask for. They
    /// are at /metrics/clients.
    OTTLA_TELEMETRY_ENABLE = "ottla.telemetry.enable", boolean().default("true").low();
    /// The most bytes that a client may push at a time, compressed or not.
    TELEMETRY_MAX_BYTES = "telemetry.max.bytes", int().default("1048576").at_least(1).low();
}
