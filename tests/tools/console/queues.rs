//! Share groups appear wherever consumer groups do, and no lag counts deleted records.

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;

use super::http::Console;
use crate::operations::metrics::http;
use crate::operations::metrics::samples::Samples;

/// Each group has its own topic.
const GROUPS: [(&str, &str, &str); 2] =
    [("billing", "events", "--group"), ("packers", "jobs", "--share-group")];

fn json_of(broker: &BrokerProcess, args: &[&str]) -> Value {
    serde_json::from_str(&broker.ottla(args).args(["-o", "json"]).stdout()).unwrap()
}

/// Checks every place that shows lag. Unless it is 0, the next record is an hour old.
fn assert_lag(broker: &BrokerProcess, console: &Console, lag: i64) {
    let is_age = |seconds: f64| if lag == 0 { seconds == 0.0 } else { (3_600.0..7_200.0).contains(&seconds) };
    let samples = Samples::parse(&http::get(broker.metrics_address().unwrap(), "/metrics").body);
    let (listed, topics) = (json_of(broker, &["group", "lag"]), console.get("/topics"));
    let doctor = broker.ottla(&["doctor"]).run().stdout;
    for (index, (group, topic, _)) in GROUPS.into_iter().enumerate() {
        let item = &listed["items"][index];
        assert_eq!((&item["group"], &item["lag"]), (&json!(group), &json!(lag)), "{listed}");
        assert!(is_age(item["behind_seconds"].as_f64().unwrap()), "{listed}");
        assert_eq!(doctor.contains(&format!("Group {group} is {lag} records")), lag > 0, "{doctor}");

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
    assert_lag(&broker, &console, 49);
    for (before, lag) in [("30", 20), ("end", 0)] {
        for (_, topic, _) in GROUPS {
            broker.ottla(&["topic", "trim", topic, "--before", before, "--yes"]).succeeds();
        }
        assert_lag(&broker, &console, lag);
    }
    let partition = &json_of(&broker, &["group", "lag", "billing", "--partitions"])["items"][0];
    assert_eq!((&partition["committed"], &partition["end"]), (&json!(1), &json!(50)));
}
