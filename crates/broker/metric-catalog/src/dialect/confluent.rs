//! The names of `jmx_exporter` with the rules of Confluent's monitoring stacks: lower-case JMX names and
//! labels. Also includes the aliases used by Grafana Cloud's consumer group exporter and OpenTelemetry's
//! receiver.

use super::{MetricAlias, Row, Zero, has_jmx_name, is_meter, row};
use crate::catalog::{self, Metric};

/// Names that the rules do not produce.
const NAMES: &[(&str, &str)] = &[
    (
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate",
    ),
    (
        "kafka_network_socketserver_networkprocessoravgidle_percent",
        "kafka_network_socketserver_networkprocessoravgidlepercent",
    ),
    (
        "kafka_server_socket_server_metrics_connections_software",
        "kafka_server_socketservermetrics_connections",
    ),
];
const PREFIXES: &[(&str, &str)] = &[
    ("kafka_server_socket_server_metrics_", "kafka_server_socketservermetrics_"),
    ("kafka_server_raftmetrics_", "kafka_server_raft_metrics_"),
    ("kafka_server_raftchannelmetrics_", "kafka_server_raft_channel_metrics_"),
];
const LABELS: &[(&str, &str)] =
    &[("clientSoftwareName", "client_software_name"), ("clientSoftwareVersion", "client_software_version")];

const GROUP: &[&str] = &["consumergroup", "topic", "partition"];

/// Additional aliases.
const EXTRA_ALIASES: &[Row] = &[
    row("kafka_network_requestmetrics_requestspersec", catalog::FETCHES, &[]).with(&[("request", "Fetch")]),
    row("kafka_consumergroup_uncommitted_offsets", catalog::GROUP_LAG, GROUP),
    row("kafka_consumer_group_lag_ratio", catalog::GROUP_LAG, &["group", "topic", "partition"]),
    row("kafka_consumer_group_lag_sum_ratio", catalog::GROUP_LAG_SUM, &["group", "topic"]),
    row("kafka_partition_replicas", catalog::PARTITION_REPLICAS, &["topic", "partition"]),
    row("kafka_tier_tasks_archive_tierarchiver_bytespersec", catalog::REMOTE_COPY_BYTES, &[]).or_zero(),
    row("kafka_tier_tasks_archive_tierarchiver_retriespersec", catalog::REMOTE_COPY_ERRORS, &[]).or_zero(),
    row("kafka_tier_tasks_archive_tierarchiver_totallag", catalog::REMOTE_COPY_LAG_BYTES, &[]).or_zero(),
    row("kafka_tier_tasks_tiertasks_numpartitionsinerror", catalog::REMOTE_FAILING_PARTITIONS, &[]).or_zero(),
    row("kafka_log_log_tiersize", catalog::REMOTE_LOG_SIZE, &["topic"]),
];

pub(super) const ZEROS: &[Zero] = &[
    Zero {
        name: "kafka_network_acceptor_acceptorblockedpercent",
        help: "Always 0: accepted connections are not queued.",
    },
    Zero {
        name: "kafka_server_replicamanager_straypartitionscount",
        help: "Always 0: stray logs are renamed, and counted in ottla_log_dir_stray_bytes.",
    },
    Zero {
        name: "kafka_server_replicamanager_straypartitionsmisclassifiedcount",
        help: "Always 0: stray logs are renamed, and counted in ottla_log_dir_stray_bytes.",
    },
    Zero {
        name: "kafka_server_replicamanager_straypartitionstotalsize",
        help: "Always 0: stray logs are renamed, and counted in ottla_log_dir_stray_bytes.",
    },
];

pub(super) fn aliases(metric: &'static Metric) -> Vec<MetricAlias> {
    if has_jmx_name(metric) {
        return Vec::new();
    }
    let labels = metric.labels.iter().map(|label| {
        let found = LABELS.iter().find(|(ours, _)| ours == label);
        found.map_or_else(|| label.to_ascii_lowercase().into(), |(_, theirs)| (*theirs).into())
    });
    let own = MetricAlias { name: name(metric).into(), labels: labels.collect(), ..MetricAlias::of(metric) };
    let also = EXTRA_ALIASES.iter().filter(|row| row.metric.index == metric.index).map(Row::alias);
    std::iter::once(own).chain(also).collect()
}

fn name(metric: &Metric) -> String {
    if let Some((_, theirs)) = NAMES.iter().find(|(ours, _)| *ours == metric.name) {
        return (*theirs).to_owned();
    }
    if let Some(meter) = metric.name.strip_suffix("_total").filter(|_| is_meter(metric)) {
        return format!("{meter}persec");
    }
    let renamed = PREFIXES.iter().find_map(|(ours, theirs)| Some((theirs, metric.name.strip_prefix(ours)?)));
    renamed.map_or_else(|| metric.name.to_owned(), |(theirs, rest)| format!("{theirs}{rest}"))
}
