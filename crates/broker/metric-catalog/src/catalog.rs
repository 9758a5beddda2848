//! The name, type, labels and help text of every metric. The table in `docs/metrics.md` is generated from these.
//!
//! Names and labels follow `jmx_exporter` with its Kafka rules (`kafka_server_…`, `kafka_network_…`, …) and
//! `kafka_exporter` (`kafka_topic_…`, `kafka_consumergroup_…`), so existing dashboards and alerts work. Names with
//! capitals are what `jmx_exporter` produces without rules; some tools need them. Ottla's own metrics start with
//! `ottla_`. Other exporters' names are in `dialect`.

mod cluster;
mod groups;
mod mirrors;
mod process;
mod registry;
mod replicas;
mod requests;
mod resources;
mod tables;
mod tiered;
mod traffic;

pub use cluster::*;
pub use groups::*;
pub use mirrors::*;
pub use process::*;
pub use registry::*;
pub use replicas::*;
pub use requests::*;
pub use resources::*;
pub use tables::*;
pub use tiered::*;
pub use traffic::*;

/// The Prometheus metric type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Counter,
    Gauge,
    Histogram,
}

/// The declaration of one metric.
#[derive(Debug)]
pub struct Metric {
    pub name: &'static str,
    pub kind: Kind,
    /// A sample that omits trailing labels is the sum over them.
    pub labels: &'static [&'static str],
    pub help: &'static str,
    /// Position in [`all`].
    pub index: usize,
}

/// All metrics, in the order of the documentation.
pub fn all() -> impl Iterator<Item = &'static Metric> {
    let lists = [
        TRAFFIC,
        REQUESTS_AND_CONNECTIONS,
        REPLICAS,
        CLUSTER,
        GROUPS_AND_TRANSACTIONS,
        PROCESS,
        TIERED,
        RESOURCES,
        REGISTRY,
        MIRRORS,
        TABLES,
    ];
    lists.into_iter().flatten().copied()
}

/// Declares metrics: `/// meaning`, `CONSTANT = kind "name" [labels];`. `LIST from N` names the list, and gives
/// the number of metrics declared before it.
macro_rules! metrics {
    ($list:ident from $first:expr;
     $($(#[doc = $doc:literal])+ $constant:ident = $kind:ident $name:literal [$($label:literal),*];)*) => {
        #[allow(non_camel_case_types, clippy::upper_case_acronyms)]
        #[derive(Clone, Copy)]
        enum Index { $($constant),* }
        pub(super) const FIRST: usize = $first;
        $($(#[doc = $doc])+ pub const $constant: &Metric = &Metric {
            name: $name,
            kind: Kind::$kind,
            labels: &[$($label),*],
            help: concat!($($doc),+),
            index: FIRST + Index::$constant as usize,
        };)*
        pub const $list: &[&Metric] = &[$($constant),*];
    };
}
use metrics;

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::{Kind, all};

    #[test]
    fn every_metric_has_unique_name_index_and_help() {
        let names: BTreeSet<_> = all().map(|metric| metric.name).collect();
        assert_eq!(names.len(), all().count());
        for (position, metric) in all().enumerate() {
            assert_eq!(metric.index, position);
            assert!(metric.help.trim().ends_with('.'), "{}", metric.name);
            assert!(
                metric.kind != Kind::Counter
                    || metric.name.ends_with("_total")
                    || metric.name.ends_with("_count"),
                "{}",
                metric.name
            );
        }
    }

    /// `UPDATE=1` rewrites the list.
    #[test]
    fn the_documentation_lists_every_metric() {
        const HEAD: &str = "| metric | type | labels | meaning |\n|---|---|---|---|\n";
        let mut list = HEAD.to_owned();
        for metric in all() {
            let labels: Vec<String> = metric.labels.iter().map(|label| format!("`{label}`")).collect();
            let (name, kind) = (metric.name, format!("{:?}", metric.kind).to_lowercase());
            list += &format!("| `{name}` | {kind} | {} | {} |\n", labels.join(", "), metric.help.trim());
        }
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/metrics.md");
        let text = std::fs::read_to_string(&path).unwrap();
        let (before, _) = text.split_once(HEAD).expect("the list is the end of the file");
        let expected = format!("{before}{list}");
        if std::env::var_os("UPDATE").is_some() {
            std::fs::write(&path, &expected).unwrap();
        } else {
            assert_eq!(text, expected, "UPDATE=1 rewrites it");
        }
    }
}
