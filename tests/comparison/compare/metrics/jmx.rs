//! Reads Apache Kafka's beans, and names them as `jmx_exporter` does with its Kafka rules.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use metric_catalog::catalog;
use tests::tool::Tool;

/// The beginnings of the names that come from beans. The others are those of `kafka_exporter`.
const DOMAINS: [&str; 6] = [
    "kafka_server_",
    "kafka_network_",
    "kafka_log_",
    "kafka_cluster_",
    "kafka_controller_",
    "kafka_coordinator_",
];

/// Returns Ottla's metrics that claim to be a bean's.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    catalog::all()
        .map(|metric| metric.name)
        .filter(|name| DOMAINS.iter().any(|domain| name.starts_with(domain)))
}

/// Returns the series of those metrics, in Prometheus's text format.
pub(super) fn scrape(pid: u32) -> String {
    let program = tests::dir().join("comparison/kafka/Jmx.java");
    let beans = Tool::new("java").arg("-XX:TieredStopAtLevel=1").arg(program).arg(pid.to_string()).stdout();
    let ours: BTreeMap<String, &str> = names().map(|name| (letters(name), name)).collect();
    let mut sums = BTreeMap::<String, f64>::new();
    for line in beans.lines() {
        let [bean, attribute, value] = line.split('\t').collect::<Vec<_>>()[..] else { continue };
        for (name, mut labels, value) in exported(bean, attribute, value) {
            let Some(name) = ours.get(&letters(&name)).filter(|_| value.is_finite()) else { continue };
            // Ottla reports only the sums over these.
            labels.remove("networkProcessor");
            if name.ends_with("numlogsegments") {
                labels.remove("partition");
            }
            let labels: Vec<_> =
                labels.iter().map(|(key, value)| format!("{}=\"{value}\"", key.replace('-', "_"))).collect();
            *sums.entry(format!("{name}{{{}}}", labels.join(","))).or_default() += value;
        }
    }
    sums.iter().fold(String::new(), |mut text, (series, value)| {
        writeln!(text, "{series} {value}").unwrap();
        text
    })
}

type Labels = BTreeMap<String, String>;

/// Returns the samples of an attribute: the one that the rules make of it, and the one that it has without rules.
fn exported(bean: &str, attribute: &str, text: &str) -> Vec<(String, Labels, f64)> {
    let (domain, properties) = bean.split_once(':').unwrap();
    let properties = properties.split(',').filter_map(|it| it.split_once('='));
    let mut labels: Labels =
        properties.map(|(key, value)| (key.to_owned(), value.trim_matches('"').to_owned())).collect();
    let prefix = format!("{domain}{}", labels.remove("type").unwrap_or_default());
    let value = text.parse().unwrap_or(f64::NAN);
    let mut samples = vec![(format!("{prefix}{attribute}"), labels.clone(), value)];
    if attribute == "current-state" {
        return vec![(
            format!("{prefix}{attribute}"),
            Labels::from([("current_state".to_owned(), text.to_owned())]),
            1.0,
        )];
    } else if attribute == "connections" {
        samples[0].0 += "software";
    }
    let Some(name) = labels.remove("name") else { return samples };
    let name = match (attribute, name.strip_suffix("PerSec"), attribute.strip_suffix("thPercentile")) {
        ("Count", Some(meter), _) => format!("{meter}total"),
        ("Count", ..) => format!("{name}count"),
        ("Value", ..) => name,
        ("MeanRate", ..) if name.ends_with("Percent") => name,
        (_, _, Some(digits)) => {
            labels.insert("quantile".to_owned(), format!("0.{digits}"));
            name
        }
        _ => return samples,
    };
    samples.push((format!("{prefix}{name}"), labels, value));
    samples
}

/// Exporters differ in case and separators.
fn letters(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|it| it.to_ascii_lowercase()).collect()
}
