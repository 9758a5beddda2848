//! The names that other exporters use for the catalog's metrics, so that their dashboards work.
//!
//! ```text
//! catalog ──▶ dialect: each metric's name, if it has one ──▶ families: text
//! ```

mod confluent;
mod cruise_control;
mod kminion;
mod redpanda;
mod strimzi_reporter;

use std::borrow::Cow;

use crate::catalog::{self, Kind, Metric};

/// The naming scheme of a scrape.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// The catalog's own names: `jmx_exporter` with its Kafka rules, and `kafka_exporter`.
    Kafka,
    /// `jmx_exporter` with Confluent's rules, which Grafana Cloud also uses.
    Confluent,
    /// Strimzi's metrics reporter.
    StrimziReporter,
    Kminion,
    Redpanda,
    /// Only the raw JMX names.
    CruiseControl,
}

/// A metric's name and labels in one dialect.
#[derive(Clone, Debug)]
pub(super) struct MetricAlias {
    pub name: Cow<'static, str>,
    pub kind: Kind,
    pub help: &'static str,
    /// Label names, in the order of the metric's own labels. An empty name drops the label.
    pub labels: Vec<Cow<'static, str>>,
    /// Constant labels added to every sample.
    pub(super) constant: &'static [(&'static str, &'static str)],
    /// Conversion factor from the metric's unit to the dialect's.
    pub factor: f64,
    /// If not empty, keeps only samples whose first label has one of these values, and renames the value.
    pub only: &'static [(&'static str, &'static str)],
    /// Whether aggregate samples are omitted, because the dialect's users compute sums themselves.
    pub(super) has_no_sums: bool,
    /// Whether the metric is 0 rather than absent on a node that does not collect it.
    pub(super) is_zero_if_absent: bool,
}

/// A row of a dialect's table: the name and labels for one catalog metric.
struct Row {
    name: &'static str,
    metric: &'static Metric,
    labels: &'static [&'static str],
    constant: &'static [(&'static str, &'static str)],
    factor: f64,
    only: &'static [(&'static str, &'static str)],
    is_zero_if_absent: bool,
}

/// A metric that is always 0 in Ottla. Its help text says why.
pub(super) struct Zero {
    pub name: &'static str,
    pub help: &'static str,
}

impl Dialect {
    /// Returns all of the dialect's names for a metric.
    pub(super) fn aliases(self, metric: &'static Metric) -> Vec<MetricAlias> {
        match self {
            Self::CruiseControl => cruise_control::aliases(metric),
            _ if metric.index == catalog::NAMES_WITHHELD.index => vec![MetricAlias::of(metric)],
            Self::Kafka => vec![MetricAlias::of(metric)],
            Self::Confluent => confluent::aliases(metric),
            Self::StrimziReporter => strimzi_reporter::aliases(metric),
            Self::Kminion => in_table(kminion::TABLE, metric),
            Self::Redpanda => in_table(redpanda::TABLE, metric),
        }
    }

    /// Returns the dialect's metrics that are always 0.
    pub(super) fn zeros(self) -> &'static [Zero] {
        match self {
            Self::Confluent => confluent::ZEROS,
            _ => &[],
        }
    }
}

impl MetricAlias {
    /// Returns the catalog's own spelling.
    fn of(metric: &'static Metric) -> Self {
        Self {
            name: metric.name.into(),
            kind: metric.kind,
            help: metric.help,
            labels: metric.labels.iter().map(|label| (*label).into()).collect(),
            constant: &[],
            factor: 1.0,
            only: &[],
            has_no_sums: false,
            is_zero_if_absent: false,
        }
    }
}

const fn row(name: &'static str, metric: &'static Metric, labels: &'static [&'static str]) -> Row {
    Row { name, metric, labels, constant: &[], factor: 1.0, only: &[], is_zero_if_absent: false }
}

impl Row {
    const fn with(self, constant: &'static [(&'static str, &'static str)]) -> Self {
        Self { constant, ..self }
    }

    const fn only(self, only: &'static [(&'static str, &'static str)]) -> Self {
        Self { only, ..self }
    }

    const fn times(self, factor: f64) -> Self {
        Self { factor, ..self }
    }

    const fn or_zero(self) -> Self {
        Self { is_zero_if_absent: true, ..self }
    }

    fn alias(&self) -> MetricAlias {
        MetricAlias {
            name: self.name.into(),
            labels: self.labels.iter().map(|label| (*label).into()).collect(),
            constant: self.constant,
            factor: self.factor,
            only: self.only,
            has_no_sums: true,
            is_zero_if_absent: self.is_zero_if_absent,
            ..MetricAlias::of(self.metric)
        }
    }
}

fn in_table(table: &[Row], metric: &'static Metric) -> Vec<MetricAlias> {
    table.iter().filter(|row| row.metric.index == metric.index).map(Row::alias).collect()
}

/// Returns whether the metric is a meter in Kafka. Its name ends in `PerSec` there, and in `_total` in the
/// catalog.
fn is_meter(metric: &Metric) -> bool {
    const GROUPS: [&str; 5] = [
        "kafka_server_brokertopicmetrics_",
        "kafka_server_replicamanager_",
        "kafka_server_fetchsessioncache_",
        "kafka_network_requestmetrics_",
        "kafka_controller_controllerstats_",
    ];
    metric.name.ends_with("_total") && GROUPS.iter().any(|group| metric.name.starts_with(group))
}

/// Returns whether the metric has a raw JMX name. These serve programs that query only such names, at a fixed
/// path.
fn has_jmx_name(metric: &Metric) -> bool {
    metric.name.contains(char::is_uppercase)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    const ALL: [Dialect; 5] =
        [Dialect::Kafka, Dialect::Confluent, Dialect::StrimziReporter, Dialect::Kminion, Dialect::Redpanda];

    #[test]
    fn aliases_have_one_type_and_matching_labels() {
        for dialect in ALL {
            let mut kinds = BTreeMap::new();
            for metric in catalog::all() {
                for alias in dialect.aliases(metric) {
                    let name = alias.name.to_string();
                    assert_eq!(alias.labels.len(), metric.labels.len(), "{name}");
                    assert_eq!(*kinds.entry(name.clone()).or_insert(alias.kind), alias.kind, "{name}");
                }
            }
            for zero in dialect.zeros() {
                assert!(!kinds.contains_key(zero.name), "{}", zero.name);
            }
        }
    }

    #[test]
    fn names_follow_the_rules_of_their_exporters() {
        let name = |dialect: Dialect, metric| dialect.aliases(metric)[0].name.to_string();
        for (metric, confluent, reporter) in [
            (
                catalog::BYTES_IN,
                "kafka_server_brokertopicmetrics_bytesinpersec",
                "kafka_server_brokertopicmetrics_bytesinpersec_total",
            ),
            (
                catalog::RAFT_EPOCH,
                "kafka_server_raft_metrics_current_epoch",
                "kafka_server_raft_metrics_current_epoch",
            ),
            (
                catalog::CONNECTIONS,
                "kafka_server_socketservermetrics_connection_count",
                "kafka_server_socket_server_metrics_connection_count",
            ),
            (
                catalog::NETWORK_PROCESSOR_IDLE,
                "kafka_network_socketserver_networkprocessoravgidlepercent",
                "kafka_network_socketserver_networkprocessoravgidlepercent",
            ),
        ] {
            assert_eq!(name(Dialect::Confluent, metric), confluent);
            assert_eq!(name(Dialect::StrimziReporter, metric), reporter);
        }
    }
}
