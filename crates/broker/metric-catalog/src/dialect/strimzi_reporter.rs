//! The names of Strimzi's metrics reporter, which runs inside Kafka: JMX names, with a `_total` suffix on
//! counters.

use super::{MetricAlias, Row, has_jmx_name, in_table, is_meter, row};
use crate::catalog::{self, Metric};

/// Names that the rules do not produce.
const TABLE: &[Row] = &[
    // Nanoseconds: dashboards divide by 10⁹.
    row(
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_total",
        catalog::WORKER_IDLE_SECONDS,
        &[],
    )
    .times(1e9),
    row("kafka_network_socketserver_networkprocessoravgidlepercent", catalog::NETWORK_PROCESSOR_IDLE, &[]),
    row("kafka_server_raft_metrics_current_state_info", catalog::RAFT_STATE, &["current_state"]),
    row("kafka_server_raft_channel_metrics_incoming_byte", catalog::RAFT_BYTES_IN, &[]),
    row("kafka_server_raft_channel_metrics_outgoing_byte", catalog::RAFT_BYTES_OUT, &[]),
    row("kafka_server_raft_channel_metrics_request", catalog::RAFT_REQUESTS, &[]),
    row("kafka_server_raft_channel_metrics_response", catalog::RAFT_RESPONSES, &[]),
];

pub(super) fn aliases(metric: &'static Metric) -> Vec<MetricAlias> {
    if has_jmx_name(metric) {
        return Vec::new();
    }
    let own = in_table(TABLE, metric);
    if !own.is_empty() {
        return own;
    }
    let name = if let Some(meter) = metric.name.strip_suffix("_total").filter(|_| is_meter(metric)) {
        format!("{meter}persec_total")
    } else if let Some(rest) = metric.name.strip_prefix("kafka_server_raftmetrics_") {
        format!("kafka_server_raft_metrics_{rest}")
    } else {
        metric.name.to_owned()
    };
    vec![MetricAlias { name: name.into(), ..MetricAlias::of(metric) }]
}
