//! The console's read-only mode, and its use behind a published port.

use serde_json::json;
use tests::broker_process::BrokerProcess;

use super::ON;
use super::http::Console;

fn start(settings: &[&str]) -> (BrokerProcess, Console) {
    let broker = BrokerProcess::start(settings);
    let console = Console::at(broker.console_address().expect("a console"));
    (broker, console)
}

#[test]
fn read_only_console_shows_pages_and_refuses_every_change() {
    let (broker, console) = start(&[ON, "ottla.console.read.only=true"]);
    broker.client().create_topic(testkit::requests::topic("orders", 1, 1));
    assert_eq!(console.get("/session")["readOnly"], true);
    for path in ["/topics", "/topics/orders/messages", "/topics/orders/delete", "/users", "/not-a-route"] {
        let (status, error) = console.refused(path, &json!({ "name": "other", "value": "1" }));
        assert_eq!(status, 403, "{path}");
        assert!(error.contains("ottla.console.read.only"), "{path}: {error}");
    }
    assert_eq!(console.get("/topics")["topics"].as_array().map(Vec::len), Some(1));
    assert_eq!(console.get("/topics/orders/messages")["messages"], json!([]));
}

/// As with `docker run -p 19092:9092`, where the advertised port exists only outside the container.
#[test]
fn console_works_if_its_broker_cannot_reach_its_own_advertised_address() {
    let (_broker, console) = start(&[ON, "advertised.listeners=PLAINTEXT://localhost:1"]);
    console.post("/topics", &json!({ "name": "orders" }));
    console.post("/topics/orders/messages", &json!({ "value": "1" }));
    let page = console.get("/topics/orders/messages");
    assert_eq!(
        (page["messages"].as_array().map(Vec::len), &page["missing"]),
        (Some(1), &json!([])),
        "{page}"
    );
    assert!(page["command"].as_str().unwrap().contains("localhost:1"), "{page}");
}
