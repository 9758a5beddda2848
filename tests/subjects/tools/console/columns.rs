//! Previews of Kafka Connect's and Debezium's records, and fields as columns.

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::browser::Browser;

use super::SCRIPT;
use super::browser::SIZES;
use super::http::Console;
use super::search::load;

/// Has a number that a parser would round.
const KEY: &str = r#"{"id":9007199254740993}"#;

/// Adds a schema that is longer than the part of a value that a list has.
fn envelope(payload: &str) -> String {
    let fields = vec![json!({ "type": "string", "optional": true, "field": "name" }); 200];
    format!(r#"{{"schema":{},"payload":{payload}}}"#, json!({ "type": "struct", "fields": fields }))
}

fn event(note: &str) -> String {
    format!(r#"{{"before":null,"after":{{"a.b":"{note}","total":1.50}},"source":{{}},"op":"c"}}"#)
}

/// Creates `cdc` with a small and a large event in an envelope, an event without one, and a tombstone.
fn start() -> (BrokerProcess, Console) {
    let (broker, console) = super::start();
    console.post("/topics", &json!({ "name": "cdc" }));
    let deletion = r#"{"before":{"id":7},"after":null,"source":{},"op":"d"}"#;
    let values = [
        json!(envelope(&event(SCRIPT))),
        json!(envelope(&event(&"x".repeat(9_000)))),
        json!(deletion),
        Value::Null,
    ];
    load(&broker, "cdc", values.into_iter().map(|value| json!({ "key": envelope(KEY), "value": value })));
    (broker, console)
}

#[test]
fn lists_have_the_payload_of_an_envelope_and_of_nothing_else() {
    let (broker, console) = start();
    let others = [
        r#"{"schema":{},"payload":1,"id":2}"#,
        r#"{"schema":"v1","payload":1}"#,
        r#"{"payload":1}"#,
        r#"{"schema":{},"payload":"#,
        "[{},1]",
    ];
    load(&broker, "cdc", others.into_iter().map(|value| json!({ "key": value, "value": value })));
    let page = console.get("/topics/cdc/messages?from=oldest");
    let rows = page["messages"].as_array().unwrap();
    assert_eq!(rows[0]["key"]["payload"], json!({ "text": KEY }));
    assert_eq!(rows[0]["value"]["payload"], json!({ "text": event(SCRIPT) }));
    assert!(rows[0]["value"]["text"].as_str().unwrap().starts_with(r#"{"schema""#));
    assert_eq!(rows[1]["value"]["payload"]["bytes"], event("").len() + 9_000);
    assert!(rows[2..9].iter().all(|row| row["value"]["payload"].is_null()), "{page}");
    assert_eq!(console.get("/topics/cdc/keys")["keys"][0]["key"]["payload"]["text"], KEY);
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn picked_fields_are_exact_and_survive_a_search_and_a_reload() {
    let ((_broker, console), mut browser) = (start(), Browser::start());
    let texts = |selector: &str| {
        format!("[...document.querySelectorAll('.messages {selector}')].map((it) => it.textContent)")
    };
    browser.open(&format!("{}/topics/cdc/messages?from=oldest", console.url()));
    browser.wait_for(&format!("{}[0] === '{KEY}'", texts(".key")));
    let values = browser.run(&texts(".value"));
    assert_eq!(values[0], format!(r#"insert {{"a.b":"{SCRIPT}","total":1.50}}"#));
    assert_eq!(values[2], r#"delete {"id":7}"#);
    browser.run("document.querySelector('.messages summary').click()");
    browser.wait_for(r#"document.querySelector('.part-value .json')?.textContent.startsWith('{"schema": {},"payload": {"before"')"#);

    browser.run("document.querySelector('#columns').click()");
    browser.wait_for("document.querySelector('.options')");
    for path in ["key.payload.id", r#"value.payload.after["a.b"]"#, "value.payload.after.total"] {
        browser.run(&format!("document.querySelector(`.options [value='{path}']`).click()"));
    }
    assert_eq!(browser.run(&texts("li:first-child .picked")), json!(["9007199254740993", SCRIPT, "1.50"]));
    let totals_are = |totals: &str| format!("{}.join() === '{totals}'", texts(".picked:last-child"));
    browser.wait_for(&totals_are("1.50,1.50,–,–"));
    for (size, width, height) in SIZES {
        browser.set_viewport(width, height, false);
        assert_eq!(browser.run("document.documentElement.scrollWidth <= innerWidth"), true, "{size}");
        browser.screenshot_if_requested(&format!("columns-{size}"));
    }

    let url = browser.run("location.href");
    browser.type_into("#query", "xxx");
    browser.run("document.querySelector('.finder button.main').click()");
    browser.wait_for(&totals_are("1.50"));
    browser.open(url.as_str().unwrap());
    browser.wait_for(&totals_are("1.50,1.50,–,–"));
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}
