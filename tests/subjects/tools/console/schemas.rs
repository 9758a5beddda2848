//! Decoded records and the pages of the schema registry.

use std::io::{BufRead as _, BufReader};

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::browser::Browser;

use super::browser::{DRAWN, SIZES};
use super::http::Console;
use super::{ON, SCRIPT};
use crate::subjects::registry::harness;

fn order(unit: &str) -> String {
    let fields = json!([
        { "name": "id", "type": "int", "doc": SCRIPT },
        { "name": "note", "type": "string" },
        { "name": "at", "type": { "type": "long", "logicalType": unit } },
    ]);
    json!({ "type": "record", "name": "Order", "fields": fields }).to_string()
}

fn produce(broker: &BrokerProcess, schema: &str, ids: impl Iterator<Item = i32>) {
    let lines = ids.map(|id| json!({ "id": id, "note": SCRIPT, "at": 0 }).to_string());
    let lines = lines.collect::<Vec<_>>().join("\n");
    broker.ottla(&["produce", "orders", "--value-schema", schema]).stdin(lines).succeeds();
}

/// Offset 0 is plain text, 1 to 20 have an id, 21 has a GUID header, 22 is corrupt, and 23 has an unknown id.
fn start() -> (BrokerProcess, Console) {
    let (broker, registry) = harness::start(&[ON]);
    let console = Console::at(broker.console_address().expect("a console"));
    console.post("/topics", &json!({ "name": "orders" }));
    console.post("/topics/orders/messages", &json!({ "value": "plain" }));
    registry.register("orders-value", &order("timestamp-millis"));
    registry.register("orders-value", &order("timestamp-micros"));
    produce(&broker, "1", 1..=20);
    produce(&broker, registry.get("/schemas/ids/2")["guid"].as_str().unwrap(), 21..=21);
    for value in ["\0\0\0\0\u{1}\u{2}", "\0\0\0\0\u{9}text"] {
        console.post("/topics/orders/messages", &json!({ "value": value, "raw": true }));
    }
    (broker, console)
}

fn decoded(row: &Value) -> Value {
    let text = row["value"]["schema"]["decoded"]["text"].as_str();
    serde_json::from_str(text.unwrap_or_else(|| panic!("not decoded: {row}"))).unwrap()
}

#[test]
fn records_are_decoded_and_filtered_by_their_fields() {
    let (broker, console) = start();
    let found = |query: &str| console.get(&format!("/topics/orders/messages?{query}"))["messages"].clone();
    let rows = found("from=oldest");
    assert_eq!(rows[0]["value"], json!({ "text": "plain" }));
    for offset in 1..=21 {
        assert_eq!(decoded(&rows[offset]), json!({ "id": offset, "note": SCRIPT, "at": 0 }));
    }
    assert!(
        rows[1]["value"]["text"].as_str().unwrap().starts_with("\0\0\0\0\u{1}"),
        "the stored bytes remain"
    );
    for (offset, format) in [(22, json!("AVRO")), (23, Value::Null)] {
        let schema = &rows[offset]["value"]["schema"];
        assert!(
            schema["format"] == format && schema["decoded"].is_null() && schema["error"].is_string(),
            "{schema}"
        );
    }
    let offsets =
        |query| found(query).as_array().unwrap().iter().map(|row| row["offset"].clone()).collect::<Vec<_>>();
    assert_eq!(offsets("field=id=2"), [2]);
    assert_eq!(offsets("field=id=/^2/&limit=2"), [21, 20]);
    assert_eq!(offsets("value=%22id%22:19"), [19]);
    assert_eq!(console.get("/topics/orders/messages/0/21")["value"], rows[21]["value"]);

    let tail = BufReader::new(console.send("GET", "/api/topics/orders/tail?field=id=31", &[], ""));
    let event = |line: String| serde_json::from_str::<Value>(line.strip_prefix("data: ")?).ok();
    let mut events = tail.lines().map(Result::unwrap).filter_map(event);
    assert_eq!(events.next().unwrap()["messages"], json!([]));
    produce(&broker, "latest", 30..=32);
    assert_eq!(decoded(&events.next().unwrap()["messages"][0])["id"], 31);
}

#[test]
fn produce_form_encodes_with_the_latest_schema() {
    let (broker, console) = start();
    let value = r#"{"id":77,"note":"form","at":1782907230250001}"#;
    let written = console.post("/topics/orders/messages", &json!({ "key": "k", "value": value }));
    assert_eq!((&written["value_schema"], &written["key_schema"]), (&json!("2"), &Value::Null));
    assert!(written["command"].as_str().unwrap().contains("--value-schema 2"), "{written}");
    let stored = broker
        .ottla(&["consume", "orders", "--filter", "value.id == 77", "--skip-unreadable", "-f", "%k %v"])
        .stdout();
    assert_eq!(stored, format!("k {value}"));
    let (_, reason) = console.refused("/topics/orders/messages", &json!({ "value": r#"{"id":"x"}"# }));
    assert!(reason.contains("schema 2 of orders-value: value: id: "), "{reason}");

    let page = console.get("/topics/orders/messages?filter=value.at%3E%272026-07-01%27+or+value.typo");
    assert_eq!(page["messages"].as_array().unwrap().len(), 1);
    assert_eq!(page["messages"][0]["value"]["schema"]["id"], "2");
    assert!(page["missing"].to_string().contains("value.typo"), "{page}");
}

#[test]
fn a_record_is_decoded_only_as_far_as_it_is_shown() {
    let (broker, registry) = harness::start(&[ON]);
    let console = Console::at(broker.console_address().expect("a console"));
    console.post("/topics", &json!({ "name": "large" }));
    let items = json!({ "type": "enum", "name": "E", "symbols": ["x".repeat(100)] });
    registry.register("large-value", &json!({ "type": "array", "items": items }).to_string());
    // An array of 100,000 symbols, which is 10 MB of JSON.
    let record = [&[0, 0, 0, 0, 1, 0xc0, 0x9a, 0x0c][..], &vec![0; 100_001]].concat();
    broker.ottla(&["produce", "large", "--encoding", "binary"]).stdin(record).succeeds();
    let page = console.get("/topics/large/messages");
    let start = &page["messages"][0]["value"]["schema"]["decoded"];
    assert_eq!((start["text"].as_str().unwrap().len(), &start["is_longer"]), (4096, &json!(true)));
    assert!(start["bytes"].as_u64().unwrap() < 4200, "{}", start["bytes"]);
    let search = console.get("/topics/large/messages?text=absent");
    assert!(search["missing"].to_string().contains("larger than 8 MiB"), "{search}");
}

#[test]
fn pages_show_versions_and_change_the_compatibility_level() {
    let (broker, console) = start();
    let row = json!({ "name": "orders-value", "format": "AVRO", "version": 2, "id": 2, "compatibility": "BACKWARD" });
    assert_eq!(console.get("/schemas?search=ORD")["subjects"], json!([row]));
    assert_eq!(console.get("/schemas?search=other")["subjects"], json!([]));
    broker.ottla(&["config", "set", "topic:orders", "confluent.value.schema.validation=true"]).succeeds();
    let topic = console.get("/topics/orders/schemas");
    assert_eq!(topic["subjects"], json!([row]));
    assert_eq!(topic["validation"]["confluent.value.schema.validation"], "true");
    let (_, reason) = console.refused("/topics/orders/messages", &json!({ "value": "plain", "raw": true }));
    assert!(reason.contains("schema id"), "{reason}");

    let subject = console.get("/schemas/orders-value");
    let lines = subject["diff"]["hunks"][0].as_array().unwrap().iter().map(|line| line.as_str().unwrap());
    let changed: Vec<_> =
        lines.filter(|line| !line.starts_with(' ')).map(|line| line.replace(' ', "")).collect();
    assert_eq!(changed, [r#"-"logicalType":"timestamp-millis""#, r#"+"logicalType":"timestamp-micros""#]);
    assert_eq!(subject["verdict"]["is_compatible"], true);
    assert!(subject["verdict"]["messages"].to_string().contains("Order.at"), "a warning: {subject}");
    assert_eq!(console.get("/schema-ids/1")["text"], console.get("/schemas/orders-value?version=1")["text"]);
    assert_eq!(console.ask("GET", "/api/schemas/nothing", &[], "").status, 404);

    let level = || console.get("/schemas/orders-value")["compatibility"].clone();
    let change = |level: Value| json!({ "subject": "orders-value", "level": level });
    let preview = console.post("/schema-compatibility/preview", &change(json!("FULL")));
    assert_eq!(level(), "BACKWARD");
    let command: Vec<&str> = preview["command"].as_str().unwrap().split(' ').skip(1).collect();
    broker.ottla(&command).succeeds();
    assert_eq!(level(), "FULL");
    console.post("/schema-compatibility", &json!({ "level": "NONE" }));
    console.post("/schema-compatibility", &change(Value::Null));
    assert_eq!(level(), "NONE");
    assert_eq!(console.refused("/schema-compatibility", &change(json!("SOME"))).0, 422);
}

#[test]
fn without_a_registry_records_stay_as_they_are_and_the_page_says_why() {
    let (_broker, console) = super::start();
    console.post("/topics", &json!({ "name": "orders" }));
    console.post("/topics/orders/messages", &json!({ "value": "\0\0\0\0\u{1}a" }));
    assert_eq!(console.get("/topics/orders/messages/0/0")["value"], json!({ "text": "\0\0\0\0\u{1}a" }));
    let page = console.ask("GET", "/api/schemas", &[], "");
    assert!(page.status == 409 && page.body.contains("schema registry"), "{page:?}");
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn pages_render_decoded_records_and_diffs_as_text() {
    let (_broker, console) = start();
    let mut browser = Browser::start();
    for (name, page, expected) in [
        ("decoded-messages", "/topics/orders/messages", r#"{"id":21,"note":"<script>"#),
        ("decoded-message", "/topics/orders/messages/0/1", "Decoded with AVRO schema 1"),
        ("corrupt-message", "/topics/orders/messages/0/22", "Failed to decode this"),
        ("topic-schemas", "/topics/orders/schemas", "does not validate"),
        ("schemas", "/schemas", "orders-value"),
        ("schema", "/schema-ids/1?subject=orders-value", SCRIPT),
        ("subject", "/schemas/orders-value", "Changes from version 1"),
    ] {
        for (size, width, height) in SIZES {
            browser.set_viewport(width, height, size == "narrow");
            browser.open(&format!("{}{page}", console.url()));
            browser.wait_for(DRAWN);
            assert_eq!(
                browser.run("document.documentElement.scrollWidth <= innerWidth"),
                true,
                "{page} is too wide"
            );
            browser.screenshot_if_requested(&format!("{name}-{size}"));
        }
        let text = browser.text();
        assert!(text.contains(expected), "{page}: {text}");
        assert_eq!(browser.run("document.querySelectorAll('main script').length"), 0, "{page}");
    }
    assert!(browser.text().contains("BACKWARD, which this subject inherits"));
    browser.run("document.querySelector('[name=level]').value = 'FULL'; document.querySelector('button.main').click()");
    browser.wait_for("document.querySelector('.feedback').textContent.includes('now FULL')");
    browser.wait_for("['FULL, which is set for this subject', 'compatible (FULL)'].every((words) => document.body.innerText.includes(words))");
    assert_eq!(console.get("/schemas/orders-value")["compatibility"], "FULL");
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}
