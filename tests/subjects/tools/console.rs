//! The console's JSON API, and its pages in a real browser.

mod access;
mod authentication;
mod browser;
mod changes;
mod changes_in_browser;
mod charts;
mod cluster;
mod columns;
mod day;
mod exposure;
mod forms;
mod http;
mod lag;
mod live;
mod login_in_browser;
mod memory;
mod message;
mod modes;
mod moves;
mod proxy;
mod queues;
mod records_in_browser;
mod schemas;
mod search;
mod sessions;
mod tables;
mod terminal;
mod visit;

use serde_json::{Value, json};
use tests::broker_process::{BrokerProcess, binary};
use tests::tool::Tool;

use http::Console;

const ON: &str = "ottla.console.listener=127.0.0.1:0";
/// User-supplied text that would run as a script if a page treated it as HTML.
const SCRIPT: &str = "<script>document.title='run'</script>";
const PAGES: [&str; 15] = [
    "/",
    "/teams",
    "/topics",
    "/groups",
    "/share-groups",
    "/transactions",
    "/mirrors",
    "/brokers",
    "/brokers/1",
    "/log-dirs",
    "/quorum",
    "/moves",
    "/deleted-topics",
    "/acls",
    "/users",
];
const PAGES_OF_TOPIC: [&str; 6] = ["", "/messages", "/charts", "/groups", "/configs", "/manage"];

pub(crate) fn start() -> (BrokerProcess, Console) {
    let broker = BrokerProcess::start(&[ON]);
    let console = Console::at(broker.console_address().expect("a console"));
    (broker, console)
}

#[test]
fn every_page_has_json_and_a_command() {
    let (broker, console) = start();
    console.post("/topics", &json!({ "name": "orders" }));
    console.post("/topics/orders/messages", &json!({ "key": "a", "value": "1" }));
    broker.client().commit_offset("billing", "orders", 0, 0);
    let of_topic = PAGES_OF_TOPIC.map(|page| format!("/topics/orders{page}"));
    let more = ["/groups/billing".to_owned()];
    let pages = PAGES.iter().map(ToString::to_string).chain(of_topic).chain(more);
    for page in pages {
        let answer = console.get(&page);
        assert_eq!(answer["missing"], json!([]), "{page}: {answer}");
        assert!(answer["command"].as_str().is_some_and(|command| command.starts_with("ottla ")), "{answer}");
        let accepted = console.ask("GET", &page, &[("accept", "application/json")], "");
        assert!(accepted.is_json() && accepted.status == 200, "{page}: {accepted:?}");
        let shell = console.ask("GET", &page, &[("accept", "text/html,application/json;q=0.9")], "");
        assert!(shell.body.starts_with("<!doctype html>"), "{page}: {shell:?}");
    }
}

#[test]
fn the_topic_list_has_cleanup_policies() {
    let (broker, console) = start();
    broker.ottla(&["topic", "create", "customers", "--set", "cleanup.policy=compact"]).succeeds();
    console.post("/topics", &json!({ "name": "orders" }));
    let topics = &console.get("/topics")["topics"];
    assert_eq!([&topics[0]["cleanup_policy"], &topics[1]["cleanup_policy"]], ["compact", "delete"]);
}

#[test]
fn messages_are_searchable_and_shown_unchanged() {
    let (_broker, console) = start();
    console.post("/topics", &json!({ "name": "orders", "partitions": 3 }));
    for number in 0..30 {
        let draft = json!({ "key": format!("k{}", number % 5), "value": format!("{{\"total\": {number}}}"), "headers": [["trace", number.to_string()]] });
        console.post("/topics/orders/messages", &draft);
    }
    console.post("/topics/orders/messages", &json!({ "key": SCRIPT, "value": "bell\u{7} and \u{1b}[31m" }));
    let found = |query: &str| {
        let answer = console.get(&format!("/topics/orders/messages?{query}"));
        (answer["messages"].as_array().unwrap().clone(), answer)
    };
    let (newest, answer) = found("limit=10");
    assert_eq!((newest.len(), newest[0]["key"]["text"].as_str()), (10, Some(SCRIPT)), "{answer}");
    assert_eq!(newest[0]["value"]["text"], "bell\u{7} and \u{1b}[31m");
    let mut seen = newest.len();
    let mut more = answer["more"].as_str().map(ToOwned::to_owned);
    while let Some(at) = more {
        let (older, answer) = found(&format!("limit=10&at={at}"));
        seen += older.len();
        more = answer["more"].as_str().map(ToOwned::to_owned);
    }
    assert_eq!(seen, 31, "each message is on one page");
    assert_eq!(found("key=k3").0.len(), 6);
    assert_eq!(found("value=/total.*2[0-9]/&from=oldest").0.len(), 10);
    assert_eq!(found("header=trace=17").0[0]["value"]["text"], "{\"total\": 17}");
    let (row, _) = found("header=trace=17");
    let alone = console.get(&format!("/topics/orders/messages/{}/{}", row[0]["partition"], row[0]["offset"]));
    assert_eq!(alone["value"], row[0]["value"]);
}

#[test]
fn failures_have_readable_error_messages() {
    let (_broker, console) = start();
    let refused = |method: &str, path: &str, headers: &[(&str, &str)], body: &str| {
        let answer = console.ask(method, path, headers, body);
        let error_text =
            answer.json()["error"].as_str().unwrap_or_else(|| panic!("{path}: {answer:?}")).to_owned();
        (answer.status, error_text)
    };
    for (path, status, words) in [
        ("/api/topics/nowhere", 404, "no such topic"),
        ("/api/topics/%3Cscript%3E", 404, "invalid topic name"),
        ("/api/topics/nowhere/messages?limit=many", 400, "limit"),
        ("/api/topics/nowhere/messages?key=/(/", 400, "expression"),
        ("/api/groups/nobody", 404, "no such group"),
        ("/api/nothing", 404, "not found"),
        ("/api/brokers/first", 400, "not a number"),
    ] {
        let (found, error_text) = refused("GET", path, &[], "");
        assert!(found == status && error_text.contains(words), "{path}: {found} {error_text}");
    }
    let own = ("x-ottla-console", "1");
    let topic = json!({ "name": "orders" }).to_string();
    assert_eq!(refused("POST", "/api/topics", &[], &topic).0, 403);
    assert_eq!(refused("POST", "/api/topics", &[own, ("origin", "http://localhost:1")], &topic).0, 403);
    assert_eq!(refused("POST", "/api/topics", &[own], "{").0, 400);
    assert_eq!(refused("GET", "/api/topics", &[("host", "rebound.example")], "").0, 421);
    assert_eq!(console.get("/topics")["topics"], json!([]), "nothing was created");
}

#[test]
fn offset_reset_applies_only_the_previewed_plan() {
    let (broker, console) = start();
    console.post("/topics", &json!({ "name": "orders" }));
    for number in 0..5 {
        console.post("/topics/orders/messages", &json!({ "value": number.to_string() }));
    }
    let group = "<b>billing</b> & co/1";
    let path = "/groups/%3Cb%3Ebilling%3C%2Fb%3E%20%26%20co%2F1";
    broker.client().commit_offset(group, "orders", 0, 4);
    let shown = console.get(path);
    assert_eq!(
        (&shown["id"], &shown["lag"], shown["behind_ms"].is_i64()),
        (&json!(group), &json!(1), true),
        "{shown}"
    );
    let newest = shown["curve"].as_array().and_then(|curve| curve.last());
    assert_eq!(
        newest.map(|point| &point[1]),
        Some(&json!(1)),
        "the curve ends with the current lag: {shown}"
    );
    let plan = console.post(&format!("{path}/reset/preview"), &json!({ "topic": null, "to": "earliest" }));
    let steps = json!([{ "topic": "orders", "partition": 0, "from": 4, "to": 0, "lag": 5 }]);
    assert_eq!((&plan["steps"], &plan["obstacle"]), (&steps, &Value::Null), "{plan}");
    assert_eq!(console.get(path)["lag"], 1, "nothing has changed yet");
    let done = console.post(&format!("{path}/reset"), &plan["steps"]);
    assert_eq!(done["done"], true, "{done}");
    assert_eq!(console.get(path)["lag"], 5);
    let again =
        console.ask("POST", &format!("/api{path}/reset"), &[("x-ottla-console", "1")], &steps.to_string());
    assert!(again.status == 409 && again.body.contains("has changed since the preview"), "{again:?}");
}

#[test]
fn publicly_reachable_console_requires_authentication() {
    let dir = tempfile::tempdir().unwrap();
    let start = |value: &str| {
        let listener = format!("ottla.console.listener={value}");
        Tool::new(binary())
            .args(["serve", "--override", &listener, "--data-dir"])
            .arg(dir.path())
            .fails()
            .stderr
    };
    let refused = start("0.0.0.0:9645");
    for word in ["ottla.console.listener", "authentication is not enabled", "localhost:9645", "SASL_SSL"] {
        assert!(refused.contains(word), "{refused}");
    }
    assert!(start("somewhere").contains("is not host:port"));
}
