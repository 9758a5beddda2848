//! Runs one workload on three nodes, and compares every series that shares its name with one of Apache Kafka's.
//!
//! Kafka's values come from JMX, and are in `recorded/metrics.txt`. [`rules`] says which need not be equal, and why.

mod dashboard;
mod jmx;
mod rules;
mod workload;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use testkit::wait::{DEADLINE, poll};
use tests::cluster::Cluster;
use tests::recorded::Recording;

use crate::subjects::operations::metrics::http::get;
use workload::{CONFIG, Nodes};

const RECORDING: Recording =
    Recording { path: "comparison/compare/recorded/metrics.txt", test: "compare::metrics -- --ignored" };
/// Kafka counts its groups once a minute.
const KAFKA_COUNTING_TIME: Duration = Duration::from_secs(65);
const KAFKA_SETTLING_TIME: Duration = Duration::from_secs(12);
/// In place of a stage, these begin the lines that say whether Kafka had a bean for a metric.
const SHARED: &str = "shared";
const NO_BEAN: &str = "no bean";

/// By node and series.
type Values = BTreeMap<(String, String), f64>;

#[test]
#[ignore = "tier 2: needs prometheus"]
fn metrics_match_apache_kafka() {
    let recorded = RECORDING.load_or_record(record);
    let lines: Vec<Vec<&str>> = recorded.lines().map(|line| line.split('\t').collect()).collect();
    let is_recorded = |name: &&str| lines.iter().any(|line| name_of(line[2]) == *name);
    let new = jmx::names().find(|name| !is_recorded(name));
    assert_eq!(new, None, "{}", RECORDING.remedy());

    let (mut kafka, mut scrapes) = (Values::new(), Vec::new());
    workload::run(Cluster::start(3, &CONFIG), &mut |stage, cluster, nodes| {
        // A stage records only what has changed.
        for line in lines.iter().filter(|line| line[0] == stage) {
            let key = (line[1].to_owned(), line[2].to_owned());
            match line[3].parse() {
                Ok(value) => kafka.insert(key, value),
                Err(_) => kafka.remove(&key),
            };
        }
        let shared: BTreeSet<&str> =
            lines.iter().filter(|line| line[0] == SHARED).map(|line| name_of(line[2])).collect();
        let agrees = || {
            let scrape = |id| (id, get(cluster.metrics_address(id), "/metrics").body);
            let texts: Vec<_> = nodes.running(cluster).map(scrape).collect();
            let mut ottla = values_of(&texts, nodes, cluster.active_controller());
            ottla.retain(|(_, series), _| shared.contains(name_of(series)));
            rules::reduce(stage, &mut ottla);
            let differences = rules::differences(stage, &kafka, &ottla);
            if differences.is_empty() { Ok(texts) } else { Err(differences) }
        };
        match poll(DEADLINE, agrees) {
            Ok(texts) => scrapes.push(texts),
            Err(differences) => panic!("after {stage}:\n{}", differences.join("\n")),
        }
    });
    dashboard::check(&scrapes);
}

fn record() -> String {
    let (mut text, mut before, mut seen) = (String::new(), Values::new(), BTreeSet::new());
    workload::run(Cluster::start_apache(3, &CONFIG), &mut |stage, cluster, nodes| {
        std::thread::sleep(if stage == "traffic" { KAFKA_COUNTING_TIME } else { KAFKA_SETTLING_TIME });
        let texts: Vec<_> = nodes.running(cluster).map(|id| (id, jmx::scrape(cluster.pid(id)))).collect();
        let mut values = values_of(&texts, nodes, cluster.active_controller());
        seen.extend(values.keys().map(|(_, series)| name_of(series).to_owned()));
        rules::reduce(stage, &mut values);
        for (node, series) in before.keys().filter(|key| !values.contains_key(key)) {
            writeln!(text, "{stage}\t{node}\t{series}\tabsent").unwrap();
        }
        for ((node, series), value) in values.iter().filter(|(key, value)| before.get(key) != Some(value)) {
            writeln!(text, "{stage}\t{node}\t{series}\t{value}").unwrap();
        }
        before = values;
    });
    for name in jmx::names() {
        writeln!(text, "{}\t\t{name}", if seen.contains(name) { SHARED } else { NO_BEAN }).unwrap();
    }
    text
}

/// Names each node by its part in the workload. For a controller's series, the part is `active` or `standby`.
fn values_of(texts: &[(i32, String)], nodes: Nodes, active: i32) -> Values {
    let mut values = Values::new();
    for (id, text) in texts {
        for (series, value) in
            text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '))
        {
            let is_of_controller =
                ["kafka_controller_", "kafka_server_raft"].iter().any(|it| series.starts_with(it));
            let node = match is_of_controller {
                true if *id == active => "active",
                true => "standby",
                false => nodes.part_of(*id),
            };
            let mut value: f64 = value.parse().unwrap();
            if series.contains("_current_leader") || series.contains("_current_vote") {
                value = f64::from(value == f64::from(active));
            }
            let largest = values.entry((node.to_owned(), canonical(series))).or_insert(value);
            *largest = largest.max(value);
        }
    }
    values
}

/// Sorts the labels, and removes the path of a directory.
fn canonical(series: &str) -> String {
    let Some((name, labels)) = series.trim_end_matches('}').split_once('{') else { return series.to_owned() };
    let mut labels: Vec<&str> =
        labels.split(',').filter(|label| !label.is_empty() && !label.starts_with("logDirectory=")).collect();
    labels.sort_unstable();
    if labels.is_empty() { name.to_owned() } else { format!("{name}{{{}}}", labels.join(",")) }
}

fn name_of(series: &str) -> &str {
    series.split('{').next().unwrap()
}
