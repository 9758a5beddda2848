//! The pages of records in Chromium: while brokers are down, under ACLs, and with tiered storage.

use serde_json::json;
use testkit::RawBatch;
use testkit::requests::assigned_topic;
use tests::broker_process::BrokerProcess;
use tests::tiered::{self, Outage, RemoteStore};
use tests::wait;

use super::http::Console;
use super::visit::Visit;
use super::{ON, cluster, sessions};

const MESSAGES: &str = "/topics/orders/messages";

#[test]
#[ignore = "tier 2: needs chromium"]
fn pages_say_what_they_lack_while_brokers_are_down() {
    let (mut cluster, console) = cluster::start();
    cluster.client().create_topic(assigned_topic("orders", &[&[1], &[2]]));
    let write = |partition: i32, value: &str| {
        console.post(MESSAGES, &json!({ "partition": partition, "value": value }))
    };
    write(0, "order on the first");
    write(1, "order on the second");
    let mut visit = Visit::start(console.url());
    visit.open(MESSAGES);
    visit.click("#live");
    visit.sees(".live", "Waiting for messages");
    cluster.kill(2);
    visit.sees(".live + div", "The live messages are incomplete");
    write(0, "during the outage");
    visit.sees(".messages", "during the outage");
    cluster.restart(2);
    wait::until("the partition is back", || console.get(MESSAGES)["missing"] == json!([]));
    write(1, "after the outage");
    visit.sees(".messages", "after the outage");
    visit.browser.wait_for("!document.querySelector('.live + div .notice')");

    cluster.kill(2);
    visit.open(MESSAGES);
    visit.sees(".notice", "Some data is unavailable");
    assert_eq!(visit.count(".messages > li"), 2);
    visit.check_layout("messages-broker-down");
    visit.open(&format!("{MESSAGES}?text=order"));
    visit.sees(".progress", "1 match. Scanned 2 messages");
    visit.sees(".progress", "Some data is unavailable");
    visit.click("#export-jsonl");
    visit.sees(".export", "The export is incomplete");
    visit.go(&format!("{MESSAGES}/1/0"));
    visit.find(".notice.bad");
    assert!(!visit.browser.text().contains("has no record"), "an unavailable record is not an absent one");
    visit.open("/quorum");
    visit.sees("tbody tr:nth-child(2)", "does not respond");
    assert!(!visit.browser.text().contains("never"));
    visit.check_layout("quorum-controller-down");

    // Without a majority, no controller can fence a broker.
    cluster.kill(3);
    visit.open("/brokers");
    visit.sees("tbody tr:nth-child(3)", "does not respond");
    assert_eq!(visit.count("tbody .good"), 1);
    visit.check_layout("brokers-down");
    assert_eq!(console.get("/")["brokers_up"], 1);
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn pages_explain_what_acls_hide_or_deny() {
    let (_broker, admin) = sessions::start(&[]);
    admin.post(MESSAGES, &json!({ "value": "secret order" }));
    let allow = |operation: &str| {
        let acl = json!({ "principal": "User:bob", "may": true, "operation": operation, "kind": "topic", "name": "orders" });
        admin.post("/acls", &json!([acl]));
    };
    let mut visit = Visit::start(admin.url());
    visit.go("/topics");
    visit.log_in("bob", "bob-secret");
    for page in ["/", "/topics", "/groups"] {
        visit.open(page);
        visit.sees("main .empty", "that your ACLs let you see");
    }
    for page in [MESSAGES, "/users", "/acls", "/log-dirs", "/quorum"] {
        visit.go(page);
        assert_denied(&mut visit);
    }

    allow("describe");
    for page in ["", "/0/0", "?text=order", "?sql=select+*+from+orders"] {
        visit.go(&format!("{MESSAGES}{page}"));
        visit.sees(".notice.bad", "needs the Read permission");
        assert!(!visit.browser.text().contains("secret order"), "{page}");
    }
    visit.check_layout("messages-denied");

    allow("read");
    visit.open(MESSAGES);
    visit.click(".messages summary");
    visit.sees(".message", "secret order");
    visit.click(".resend");
    visit.sees("dialog .notice.bad", "you need the Write permission on topic orders");
    assert_eq!(visit.count("dialog .main"), 0);
    assert_eq!(admin.get(MESSAGES)["messages"].as_array().unwrap().len(), 1);
}

/// Checks that a denial is a sentence, without an error code or a repeated subject.
fn assert_denied(visit: &mut Visit) {
    visit.sees(".notice", "not authorized");
    let element = visit.find(".notice");
    let text = visit.browser.run(&format!("{element}.innerText"));
    let is_raw = visit.browser.run(&format!(r"/[A-Z]_[A-Z]|\b([\w -]+): \1:/.test({text})"));
    assert_eq!(is_raw, false, "{text}");
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn tiered_records_are_shown_and_an_outage_of_the_store_is_reported() {
    let store = RemoteStore::new();
    let broker = BrokerProcess::start(&store.settings(&[ON]));
    let console = Console::at(broker.console_address().expect("a console"));
    let mut client = broker.client();
    for topic in ["orders", "unread"] {
        client.create_topic(tiered::topic(topic, 1, 1024));
        for number in 0..6 {
            let value = format!("order {number} {}", "x".repeat(600));
            client.produce(topic, 0, RawBatch::of(&[&value], 1_000_000 + number));
        }
        let first_segment = broker.data_dir().join(format!("{topic}-0/00000000000000000000.log"));
        wait::until("the first record is only in remote storage", || !first_segment.exists());
    }
    let mut visit = Visit::start(console.url());
    for query in ["", "?from=oldest"] {
        visit.open(&format!("{MESSAGES}{query}"));
        assert_eq!(
            (visit.count(".messages > li"), visit.count(".notice")),
            (6, 0),
            "{}",
            visit.browser.text()
        );
    }
    visit.open(&format!("{MESSAGES}?from=time&time=1000001"));
    visit.sees(".messages li", "order 1");
    visit.open(&format!("{MESSAGES}?text=order+0"));
    visit.sees(".progress", "1 match. Scanned all 6 messages");
    visit.open(&format!("{MESSAGES}/0/0"));
    visit.sees(".message", "order 0");

    // Nothing of this topic is in the broker's cache.
    let outage = Outage::begin(store.path());
    visit.open("/topics/unread/messages?from=oldest");
    visit.sees(".notice", "Some data is unavailable");
    visit.check_layout("messages-store-down");
    visit.go("/topics/unread/messages/0/0");
    visit.sees(".notice.bad", "remote storage");
    visit.open("/topics/unread/messages?text=order+0");
    visit.sees("main", "No match in the messages that could be read");
    outage.end();
}
