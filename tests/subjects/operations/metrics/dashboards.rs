//! Every series that dashboards and alert rules read (`dashboards.txt`) is either served at the matching path
//! or explained as missing in `docs/metrics.md`.

use std::collections::{BTreeMap, BTreeSet};

use tests::broker_process::BrokerProcess;
use tests::tool::Tool;

use super::http::get;
use super::samples::Samples;
use super::traffic::kcat;

/// A list of series for one dashboard.
struct Dashboard {
    name: String,
    path: String,
    series: Vec<String>,
}

fn dashboards() -> Vec<Dashboard> {
    let text = include_str!("dashboards.txt");
    let mut all: Vec<Dashboard> = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.strip_prefix("== ") {
            Some(head) => {
                let (name, path) = head.rsplit_once(": ").unwrap();
                all.push(Dashboard { name: name.to_owned(), path: path.to_owned(), series: Vec::new() });
            }
            None => all.last_mut().unwrap().series.push(line.to_owned()),
        }
    }
    all
}

/// Returns a broker that has exercised everything that has a metric.
fn busy_broker() -> BrokerProcess {
    let broker = BrokerProcess::start(&[]);
    let bootstrap = broker.address().to_string();
    let configs = |args: &[&str]| {
        Tool::kafka("kafka-configs")
            .args(["--bootstrap-server", &bootstrap, "--alter"])
            .args(args)
            .succeeds();
    };
    let rates = "producer_byte_rate=100000000,consumer_byte_rate=100000000,request_percentage=10000";
    configs(&["--entity-type", "users", "--entity-default", "--add-config", rates]);
    kcat(&broker, &["-P", "-t", "t", "-p", "0"]).stdin("a\nb\n").succeeds();
    let read = ["-G", "g", "-q", "-c", "1", "-X", "auto.offset.reset=earliest", "t"];
    kcat(&broker, &read).succeeds();
    drop(kcat(&broker, &["-L", "-t", "not/a/topic"]).run());
    broker
}

/// Whether there is a sample of `name{label,…}` with at least these labels.
fn has(samples: &Samples, series: &str) -> bool {
    let (name, labels) = series.split_once('{').unwrap_or((series, "}"));
    let labels: Vec<&str> =
        labels.trim_end_matches('}').split(',').filter(|label| !label.is_empty()).collect();
    samples.any(name, &labels)
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn every_dashboard_series_is_exported_or_explained() {
    let broker = busy_broker();
    let http = broker.metrics_address().unwrap();
    // Rates appear from the second scrape on.
    drop(get(http, "/metrics"));
    let page = std::fs::read_to_string(tests::dir().join("../docs/metrics.md")).unwrap();
    let (_, absent) = page.split_once("## Dashboard queries without data").expect("the heading");
    let (absent, _) = absent.split_once("\n## ").unwrap();
    let mut scrapes: BTreeMap<String, Samples> = BTreeMap::new();
    let (mut missing, mut explained, mut there) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    for dashboard in dashboards() {
        let samples = scrapes.entry(dashboard.path.clone()).or_insert_with(|| {
            let answer = get(http, &dashboard.path);
            assert_eq!(answer.status, 200, "{}", dashboard.path);
            Samples::parse(&answer.body)
        });
        for series in dashboard.series {
            let name = series.split('{').next().unwrap().to_owned();
            if series.split('|').any(|series| has(samples, series)) {
                there.insert(name);
            } else if absent.contains(&format!("`{name}`")) {
                explained.insert(name);
            } else {
                missing.push(format!("{}: {series} at {}", dashboard.name, dashboard.path));
            }
        }
    }
    assert!(missing.is_empty(), "neither told nor explained:\n{}", missing.join("\n"));
    let both: Vec<_> = there.intersection(&explained).collect();
    assert!(both.is_empty(), "said to be missing, and there: {both:?}");
}

/// kafka-ui finds its charts by JMX name and by a sample's number of labels.
#[test]
#[ignore = "tier 2: needs java, kcat"]
fn a_console_finds_the_rates_of_brokers_and_topics() {
    let broker = busy_broker();
    let samples = Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body);
    for name in ["BytesInPerSec", "BytesOutPerSec"] {
        let rate = |labels: &[(&str, &str)]| {
            samples.get("kafka_server_BrokerTopicMetrics_FifteenMinuteRate", labels)
        };
        assert!(rate(&[("name", name)]).is_some(), "{name} of the broker");
        assert!(rate(&[("name", name), ("topic", "t")]).is_some(), "{name} of the topic");
    }
}
