//! Runs Prometheus with the output of `ottla generate`: scraping works, every rule evaluates, and the
//! dashboard's queries return data.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use tests::broker_process::{BrokerProcess, binary};
use tests::ports::free_ports;
use tests::tool::{Tool, end};
use tests::wait::until;

use super::http::get_by;
use super::traffic::kcat;

const DASHBOARDS: [&str; 6] = ["ottla", "confluent", "strimzi", "strimzi-reporter", "kminion", "redpanda"];

fn generated(args: &[&str]) -> String {
    Tool::new(binary()).arg("generate").args(args).stdout()
}

/// Prometheus on a free port, with its data in `dir`.
fn prometheus(dir: &Path) -> (Child, SocketAddr) {
    let mut child = Command::new("prometheus")
        .arg(format!("--config.file={}", dir.join("prometheus.yml").display()))
        .arg(format!("--storage.tsdb.path={}", dir.join("data").display()))
        .arg("--web.listen-address=127.0.0.1:0")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map_while(Result::ok);
    let listening = lines.find_map(|line| {
        let (_, rest) = line.split_once("Listening on")?;
        rest.split(['=', ' ', '"']).find_map(|word| word.parse().ok())
    });
    std::thread::spawn(move || lines.for_each(drop));
    (child, listening.expect("Prometheus says where it listens"))
}

/// Queries the Prometheus API and returns the response's data.
fn ask(address: SocketAddr, path: &str) -> Value {
    let answer = get_by("HTTP/1.0", address, path);
    assert_eq!(answer.status, 200, "{path}: {}", answer.body);
    serde_json::from_str::<Value>(&answer.body).unwrap()["data"].take()
}

/// Commits an offset, and waits for the coordinator's next sample, which gives the group its partition states.
fn consume_in_group(broker: &BrokerProcess) {
    kcat(broker, &["-G", "g", "-q", "-c", "1", "-X", "auto.offset.reset=earliest", "t"]).succeeds();
    until("the group has partition states", || {
        let metrics = get_by("HTTP/1.0", broker.metrics_address().unwrap(), "/metrics").body;
        ["ottla_group_partitions{", "ottla_group_lost_records{"].iter().all(|name| metrics.contains(name))
    });
}

fn encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

#[test]
#[ignore = "tier 2: needs prometheus"]
fn promtool_accepts_what_is_generated_for_all_dashboards() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("ottla-alerts.yml"), generated(&["alerts"])).unwrap();
    let rules = dir.path().join("ottla-alerts.yml").display().to_string();
    let checked = Tool::new("promtool").args(["check", "rules", &rules]).stdout();
    assert!(checked.contains("rules found"), "{checked}");
    for dashboards in DASHBOARDS {
        let config = generated(&["prometheus", "a:9644", "b:9644", "--cluster", "it's", "--for", dashboards]);
        let path = dir.path().join("prometheus.yml");
        std::fs::write(&path, &config).unwrap();
        Tool::new("promtool").args(["check", "config"]).arg(&path).succeeds();
    }
}

#[test]
#[ignore = "tier 2: needs kcat, prometheus"]
fn prometheus_scrapes_evaluates_every_rule_and_fills_the_panels() {
    let broker = BrokerProcess::start(&[]);
    kcat(&broker, &["-P", "-t", "t", "-p", "0"]).stdin("a\nb\n").succeeds();
    consume_in_group(&broker);
    let dir = tempfile::tempdir().unwrap();
    let http = broker.metrics_address().unwrap().to_string();
    let config = generated(&["prometheus", &http, "--cluster", "test"]);
    let often = "global:\n  scrape_interval: 1s\n  evaluation_interval: 1s\n";
    std::fs::write(dir.path().join("prometheus.yml"), format!("{often}{config}")).unwrap();
    std::fs::write(dir.path().join("ottla-alerts.yml"), generated(&["alerts"])).unwrap();
    let (child, address) = prometheus(dir.path());
    until("it is ready", || get_by("HTTP/1.0", address, "/-/ready").status == 200);
    let value = |query: &str| {
        let found = ask(address, &format!("/api/v1/query?query={}", encoded(query)));
        found["result"][0]["value"][1].as_str().map(str::to_owned)
    };
    until("it has scraped a few times", || {
        value("count_over_time(up[1m])").is_some_and(|count| count.parse::<f64>().unwrap() >= 4.0)
    });
    // A scrape that takes over a second fails, and hides the series until the next one.
    until("a scrape has succeeded", || {
        value("kafka_brokers{kafka_cluster=\"test\"}").as_deref() == Some("1")
    });
    let is_evaluated = || {
        let rules = ask(address, "/api/v1/rules");
        let groups = rules["groups"].as_array().unwrap().clone();
        let rules = groups.iter().flat_map(|group| group["rules"].as_array().unwrap().clone());
        let rules: Vec<Value> = rules.collect();
        let failed = rules.iter().find(|rule| rule["health"] == "err");
        assert!(failed.is_none(), "{failed:?}");
        let firing = rules.iter().find(|rule| rule["state"] == "firing");
        assert!(firing.is_none(), "all is well, and an alert fires: {firing:?}");
        rules.len() > 15 && rules.iter().all(|rule| rule["health"] == "ok")
    };
    until("every rule was evaluated", is_evaluated);

    let dashboard: Value = serde_json::from_str(&generated(&["grafana"])).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter();
    let targets = panels.filter_map(|panel| panel["targets"].as_array()).flatten();
    let queries: Vec<String> = targets.map(|target| target["expr"].as_str().unwrap().to_owned()).collect();
    assert!(queries.len() > 20);
    for query in queries {
        let query =
            ["$cluster", "$instance", "$topic"].iter().fold(query, |query, name| query.replace(name, ".*"));
        let query = query.replace("$__rate_interval", "1m");
        assert!(value(&query).is_some(), "nothing for {query}");
    }
    end(child);
}

/// Metrics that exist only with the feature that they measure, or after its first event.
const OF_FEATURES: [&str; 8] = [
    "ottla_client_refusals",
    "ottla_mirror_",
    "ottla_table_",
    "ottla_share_group_",
    "ottla_certificate_",
    "ottla_remote_",
    "kafka_server_brokertopicmetrics_remote",
    "ottla_registry_",
];

#[test]
#[ignore = "tier 2: needs kcat, prometheus"]
fn with_any_dashboards_the_rules_find_their_series_and_only_a_dead_node_alerts() {
    let broker = BrokerProcess::start(&[]);
    kcat(&broker, &["-P", "-t", "t", "-p", "0"]).stdin("a\n").succeeds();
    consume_in_group(&broker);
    let (alive, dead) =
        (broker.metrics_address().unwrap().to_string(), format!("127.0.0.1:{}", free_ports(1)));
    let check = |dashboards: &str| {
        let dir = tempfile::tempdir().unwrap();
        let config = generated(&["prometheus", &alive, &dead, "--for", dashboards]);
        std::fs::write(
            dir.path().join("prometheus.yml"),
            format!("global:\n  scrape_interval: 2s\n{config}"),
        )
        .unwrap();
        std::fs::write(dir.path().join("ottla-alerts.yml"), generated(&["alerts"])).unwrap();
        let (child, address) = prometheus(dir.path());
        until("it is ready", || get_by("HTTP/1.0", address, "/-/ready").status == 200);
        let count = |query: &str| {
            ask(address, &format!("/api/v1/query?query={}", encoded(query)))["result"]
                .as_array()
                .unwrap()
                .len()
        };
        let jobs = config.matches("job_name").count();
        until("every target was scraped", || [count("up == 1"), count("up == 0")] == [jobs; 2]);
        let rules = ask(address, "/api/v1/rules");
        let rules =
            rules["groups"].as_array().unwrap().iter().flat_map(|group| group["rules"].as_array().unwrap());
        let (mut alerting, mut missing) = (Vec::new(), Vec::new());
        for rule in rules {
            let (name, query) = (rule["name"].as_str().unwrap().to_owned(), rule["query"].as_str().unwrap());
            let words = query.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
            let metrics =
                words.filter(|it| ["kafka_", "ottla_", "process_"].iter().any(|start| it.starts_with(start)));
            let expected = metrics.filter(|it| {
                *it != "kafka_cluster" && !OF_FEATURES.iter().any(|start| it.starts_with(start))
            });
            // On a busy machine a later scrape can time out, which hides every series until the next one.
            let is_missing = |metric: &&str| count(&format!("last_over_time({metric}[10m])")) == 0;
            missing.extend(expected.filter(is_missing).map(str::to_owned));
            // These depend on the machine that runs the test.
            let is_of_machine = ["KafkaDiskFillsUp", "KafkaBrokerBusy"].contains(&&*name);
            alerting.extend((!is_of_machine && count(query) > 0).then_some(name));
        }
        end(child);
        assert_eq!((alerting, missing), (vec!["KafkaNotScraped".to_owned()], Vec::new()), "{dashboards}");
    };
    std::thread::scope(|scope| drop(DASHBOARDS.map(|dashboards| scope.spawn(move || check(dashboards)))));

    // Last, because it makes the rule for refused clients true.
    let oversized = "x".repeat(2_000_000);
    let producer = kcat(&broker, &["-P", "-t", "t", "-p", "0", "-X", "message.max.bytes=3000000"]);
    let output = producer.stdin(oversized).fails();
    assert!(output.stderr.contains("Message size too large"), "{output}");
    until("the refusal has its series", || {
        let scrape = get_by("HTTP/1.0", broker.metrics_address().unwrap(), "/metrics").body;
        scrape
            .lines()
            .any(|line| line.starts_with("ottla_client_refusals{") && line.contains("batch_too_large"))
    });
}
