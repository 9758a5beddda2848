//! Share groups appear wherever consumer groups do, and no lag counts deleted records.

use std::net::{Ipv4Addr, SocketAddr};

use serde_json::{Value, json};
use testkit::RawBatch;
use testkit::requests::assigned_topic;
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait;

use super::http::Console;
use crate::subjects::operations::metrics::http;
use crate::subjects::operations::metrics::samples::Samples;

/// Each group has its own topic.
const GROUPS: [(&str, &str, &str); 2] =
    [("billing", "events", "--group"), ("packers", "jobs", "--share-group")];

fn json_of(broker: &BrokerProcess, args: &[&str]) -> Value {
    serde_json::from_str(&broker.ottla(args).args(["-o", "json"]).stdout()).unwrap()
}

/// Checks every place that shows lag. Unless it is 0, the next record is an hour old.
fn assert_lag(broker: &BrokerProcess, console: &Console, lag: i64, is_trimmed: bool) {
    let is_age = |seconds: f64| if lag == 0 { seconds == 0.0 } else { (3_600.0..7_200.0).contains(&seconds) };
    let samples = Samples::parse(&http::get(broker.metrics_address().unwrap(), "/metrics").body);
    let (listed, topics) = (json_of(broker, &["group", "lag"]), console.get("/topics"));
    for (index, (group, topic, _)) in GROUPS.into_iter().enumerate() {
        let item = &listed["items"][index];
        assert_eq!((&item["group"], &item["lag"]), (&json!(group), &json!(lag)), "{listed}");
        assert!(is_age(item["behind_seconds"].as_f64().unwrap()), "{listed}");
        // Old timestamps alone are no finding, but their deletion is.
        tests::wait::until("the doctor has sampled the group", || {
            broker.ottla(&["doctor"]).run().stdout.contains(&format!("Group {group} lost")) == is_trimmed
        });

        let labels = [("consumergroup", group), ("topic", topic), ("partition", "0")];
        assert_eq!(samples.value("kafka_consumergroup_lag", &labels), lag as f64, "{group}");
        assert!(is_age(samples.value("ottla_group_lag_seconds", &labels)), "{group}");

        let row = topics["topics"].as_array().unwrap().iter().find(|row| row["name"] == topic).unwrap();
        assert_eq!((&row["readers"][0]["group"], &row["readers"][0]["lag"]), (&json!(group), &json!(lag)));
        let page = console.get(&format!("/groups/{group}"));
        assert!(page["lag"] == lag && is_age(page["behind_ms"].as_f64().unwrap() / 1e3), "{page}");
        let preview = console.post(&format!("/topics/{topic}/delete/preview"), &json!({}));
        assert_eq!(preview["groups"], json!([{ "group": group, "state": "Empty", "unread": lag }]));
    }
    assert_eq!(json_of(broker, &["group", "describe", "billing"])["items"][0]["lag"], lag);
    assert_eq!(json_of(broker, &["share", "describe", "packers"])["items"][0]["partitions"][0]["lag"], lag);
}

#[test]
fn backlog_of_any_group_is_shown_until_its_records_are_deleted() {
    let (broker, console) = super::start();
    broker.ottla(&["config", "set", "group:packers", "share.auto.offset.reset=earliest"]).succeeds();
    for (group, topic, option) in GROUPS {
        broker.ottla(&["topic", "create", topic, "--partitions", "1"]).succeeds();
        broker.ottla(&["produce", topic, "--timestamp", "1h ago"]).stdin("job\n".repeat(50)).succeeds();
        broker.ottla(&["consume", topic, option, group, "-n", "1"]).succeeds();
    }
    assert_lag(&broker, &console, 49, false);
    for (before, lag) in [("30", 20), ("end", 0)] {
        for (_, topic, _) in GROUPS {
            broker.ottla(&["topic", "trim", topic, "--before", before, "--yes"]).succeeds();
        }
        assert_lag(&broker, &console, lag, true);
    }
    let partition = &json_of(&broker, &["group", "lag", "billing", "--partitions"])["items"][0];
    assert_eq!((&partition["committed"], &partition["end"]), (&json!(1), &json!(50)));
}

#[test]
fn a_finding_about_a_queue_links_to_a_page_that_has_it() {
    let (broker, console) = super::start();
    broker.ottla(&["config", "set", "group:packers", "share.auto.offset.reset=earliest"]).succeeds();
    broker.ottla(&["topic", "create", "jobs", "--partitions", "1"]).succeeds();
    broker.ottla(&["produce", "jobs"]).stdin("job\n").succeeds();
    broker.ottla(&["consume", "jobs", "--share-group", "packers", "-n", "1", "--ack", "reject"]).succeeds();
    let is_discarded = |finding: &&Value| finding["check"] == "KafkaJobsDiscarded";
    let on_overview = || {
        let overview = console.get("/");
        let mut causes =
            overview["problems"].as_array().unwrap().iter().flat_map(|it| it["causes"].as_array().unwrap());
        causes.find(is_discarded).cloned()
    };
    wait::until("the overview links to the group", || {
        on_overview().is_some_and(|it| it["group"] == "packers")
    });
    let page = console.get("/groups/packers");
    assert!(page["findings"].as_array().unwrap().iter().any(|it| is_discarded(&it)), "{page}");

    broker.ottla(&["share", "delete", "packers", "--yes"]).succeeds();
    assert!(on_overview().is_none_or(|it| it["group"].is_null() && it["page"].is_null()));
}

#[test]
fn age_of_a_queue_is_that_of_its_oldest_unfinished_job() {
    let (broker, console) = super::start();
    broker.ottla(&["config", "set", "group:packers", "share.auto.offset.reset=earliest"]).succeeds();
    broker.ottla(&["topic", "create", "jobs", "--partitions", "1"]).succeeds();
    broker.ottla(&["produce", "jobs", "--timestamp", "1h ago"]).stdin("old\n").succeeds();
    broker.ottla(&["produce", "jobs"]).stdin("new\n".repeat(5)).succeeds();
    let only_new = ["--filter", "value == 'new'", "--unmatched", "release"];
    broker.ottla(&["consume", "jobs", "--share-group", "packers", "-n", "5"]).args(only_new).succeeds();

    let item = &json_of(&broker, &["group", "lag", "packers"])["items"][0];
    assert!(item["lag"] == 1 && item["behind_seconds"].as_u64() >= Some(3_600), "{item}");
    let page = console.get("/groups/packers");
    assert!(page["lag"] == 1 && page["behind_ms"].as_u64() >= Some(3_600_000), "{page}");
    let samples = Samples::parse(&http::get(broker.metrics_address().unwrap(), "/metrics").body);
    let labels = [("consumergroup", "packers"), ("topic", "jobs"), ("partition", "0")];
    assert_eq!(samples.value("kafka_consumergroup_lag", &labels), 1.0);
    assert!(samples.value("ottla_group_lag_seconds", &labels) >= 3_600.0);
}

#[test]
fn age_of_a_queue_ignores_finished_jobs_and_includes_redriven_ones() {
    let (broker, console) = super::start();
    broker.ottla(&["config", "set", "group:packers", "share.auto.offset.reset=earliest"]).succeeds();
    broker.ottla(&["topic", "create", "jobs", "--partitions", "1"]).succeeds();
    broker.ottla(&["produce", "jobs", "--timestamp", "1h ago"]).stdin("old\nold\n").succeeds();
    for outcome in ["reject", "accept"] {
        broker
            .ottla(&["consume", "jobs", "--share-group", "packers", "-n", "1", "--ack", outcome])
            .succeeds();
    }
    broker.ottla(&["produce", "jobs"]).stdin("new\n").succeeds();
    let assert_backlog = |lag: u64, is_old: bool| {
        let item = &json_of(&broker, &["group", "lag", "packers"])["items"][0];
        assert!(
            item["lag"] == lag && (item["behind_seconds"].as_u64().unwrap() >= 3_600) == is_old,
            "{item}"
        );
        let page = console.get("/groups/packers");
        assert!(page["lag"] == lag && (page["behind_ms"].as_u64().unwrap() >= 3_600_000) == is_old, "{page}");
    };
    assert_backlog(1, false);
    broker.ottla(&["share", "redrive", "packers"]).succeeds();
    assert_backlog(2, true);
}

#[test]
fn age_of_a_wide_group_covers_its_last_partition() {
    const LAST: i32 = 259;
    let (broker, console) = super::start();
    broker.ottla(&["topic", "create", "orders", "--partitions", &(LAST + 1).to_string()]).succeeds();
    let old = ["produce", "orders", "--partition", &LAST.to_string(), "--timestamp", "1h ago"];
    broker.ottla(&old).stdin("old\n").succeeds();
    let mut client = broker.client();
    for partition in 0..=LAST {
        client.produce("orders", partition, RawBatch::of(&["new"], client::now_ms()));
        client.commit_offset("billing", "orders", partition, 0);
    }
    wait::until("the age is known", || {
        let behind_ms = console.get("/groups")["groups"][0]["behind_ms"].as_u64();
        behind_ms.inspect(|ms| assert!(*ms >= 3_600_000, "{ms}")).is_some()
    });
}

#[test]
fn unavailable_share_coordinator_hides_no_other_lag() {
    /// So many that both share coordinators have some.
    const PARTITIONS: usize = 40;
    let port = free_ports(1);
    let settings = [
        &format!("ottla.console.listener=127.0.0.{{id}}:{port}"),
        "offsets.topic.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=2",
        // Otherwise the controller adds replicas, and the coordinator fails over.
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
        KEEPS_OLD_RECORDS,
    ];
    let mut cluster = Cluster::start(3, &settings);
    let console = Console::at(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    cluster.create_topic(assigned_topic("__consumer_offsets", &[&[1]]));
    cluster.create_topic(assigned_topic("__share_group_state", &[&[1], &[3]]));
    cluster.create_topic(assigned_topic("jobs", &[&[1][..]; PARTITIONS]));
    let mut client = cluster.client();
    client.produce("jobs", 0, RawBatch::of(&["a", "b", "c"], 1));
    client.commit_offset("billing", "jobs", 0, 1);
    cluster.ottla(&["share", "seek", "packers", "jobs", "--to", "start", "--yes"]).succeeds();
    cluster.stop(3);

    wait::until("the metrics have the partitions of the other share coordinator", || {
        let body = http::get(cluster.metrics_address(1), "/metrics").body;
        let is_lag = |line: &&str| line.starts_with("kafka_consumergroup_lag{") && line.contains("packers");
        (1..PARTITIONS).contains(&body.lines().filter(is_lag).count())
    });
    wait::until("the console has the lag of the consumer group", || {
        let page = console.get("/topics");
        let jobs = page["topics"].as_array().unwrap().iter().find(|row| row["name"] == "jobs");
        let is_reported = page["missing"].to_string().contains("share groups of broker 1");
        is_reported && jobs.is_some_and(|jobs| jobs["readers"][0]["lag"] == 2)
    });
}
