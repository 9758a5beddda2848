//! The live tail shows each new record, or says that it does not.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::changes::open_transaction;
use super::http::Console;
use super::search::{Chunked, encoded, load, orders};
use super::visit::Visit;

/// Starts a tail at the end of a page of messages.
fn follow(
    console: &Console,
    page: &Value,
    conditions: &[(&str, &str)],
) -> impl Iterator<Item = Value> + use<> {
    let at =
        page["tail"]["at"].as_object().unwrap().iter().map(|(index, offset)| format!("{index}:{offset}"));
    let at = at.collect::<Vec<_>>().join(",");
    let start = [("at", &*at), ("topic_id", page["tail"]["topic_id"].as_str().unwrap())];
    Chunked::get(console, &format!("/topics/orders/tail?{}", encoded(&[&start, conditions].concat())))
        .events()
}

/// Reads until `count` records are accounted for. Returns the keys of those that were sent.
fn keys(events: impl Iterator<Item = Value>, count: u64) -> BTreeSet<u64> {
    let mut keys = BTreeSet::new();
    let mut passed = 0;
    for event in events {
        for row in event["messages"].as_array().unwrap() {
            assert!(keys.insert(row["key"]["text"].as_str().unwrap().parse().unwrap()), "{row} came twice");
        }
        passed += event["passed"].as_u64().unwrap();
        if keys.len() as u64 + passed >= count {
            break;
        }
    }
    assert_eq!(keys.len() as u64 + passed, count);
    keys
}

fn numbered(numbers: std::ops::Range<u64>, value: &str) -> impl Iterator<Item = Value> {
    numbers.map(move |n| json!({ "partition": 0, "key": n.to_string(), "value": value }))
}

#[test]
fn tail_continues_where_the_page_ends_and_keeps_the_newest_of_a_burst() {
    let (broker, console) = orders(10);
    let page = || console.get("/topics/orders/messages");
    // These rows do not fit into one event.
    let before = page();
    load(&broker, "orders", numbered(0..200, &"x".repeat(4000)));
    assert_eq!(keys(follow(&console, &before, &[]), 200), (0..200).collect());

    let before = page();
    load(&broker, "orders", numbered(0..5000, "small"));
    for conditions in [&[][..], &[("text", "small")]] {
        let sent = keys(follow(&console, &before, conditions), 5000);
        assert!(sent.is_superset(&(4500..5000).collect()), "{conditions:?}");
    }
}

#[test]
fn tail_reports_the_records_that_it_cannot_show() {
    let (broker, console) = orders(10);
    let is_omitted = |words: &'static str| {
        move |event: Value| {
            let gaps = event["missing"].as_array().unwrap();
            gaps.iter().any(|gap| gap["is_final"] == true && gap["why"].as_str().unwrap().contains(words))
        }
    };
    let before = console.get("/topics/orders/messages");
    console.post("/topics/orders/messages", &json!({ "partition": 0, "value": r#"{"n": "many"}"# }));
    assert!(follow(&console, &before, &[("filter", "value.n > 5")]).any(is_omitted("the filter")));

    broker.ottla(&["topic", "trim", "orders", "--before", "end", "--yes"]).succeeds();
    assert!(follow(&console, &before, &[]).any(is_omitted("truncated")));

    broker.client().delete_topic("orders");
    console.post("/topics", &json!({ "name": "orders" }));
    load(&broker, "orders", numbered(0..20, "new"));
    assert!(follow(&console, &before, &[]).any(is_omitted("created again")));
    assert_eq!(keys(follow(&console, &before, &[]), 20), (0..20).collect());
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn a_browser_misses_nothing_before_following_in_a_pause_or_behind_a_transaction() {
    let (broker, console) = orders(0);
    let mut visit = Visit::start(console.url());
    let producer = open_transaction(&broker, &console, "orders", "load");
    load(&broker, "orders", numbered(0..5, "behind the transaction"));
    visit.open("/topics/orders/messages?partition=0&from=offset&offset=0");
    visit.sees("main", "An open transaction holds back 6 more offsets");
    visit.check_layout("held-back");
    visit.click(".notice a");
    visit.sees("tbody", "load");
    assert_eq!(visit.count("tbody .good"), 0);

    visit.open("/topics/orders/messages");
    // The producer commits when its input is closed.
    assert!(producer.wait_with_output().unwrap().status.success());
    load(&broker, "orders", numbered(5..10, "before following"));
    visit.click("#live");
    visit.sees(".live", "11 new messages");
    visit.click("#live");
    visit.sees(".live", "Paused");
    load(&broker, "orders", numbered(10..55, "in the pause"));
    visit.click("#live");
    visit.sees(".live", "56 new messages");
    assert_eq!(visit.count(".messages > li"), 56);

    for burst in 0..3 {
        load(&broker, "orders", numbered(55 + 200 * burst..255 + 200 * burst, "burst"));
    }
    visit.sees(".live", "656 new messages. The newest 500 are listed");
    let listed = visit
        .browser
        .run("[...document.querySelectorAll('.messages .key')].map((key) => Number(key.textContent))");
    assert_eq!(listed, (155..655).rev().collect::<Value>());

    visit.open("/topics/orders/messages?filter=value.n+>+5");
    visit.click("#live");
    for value in [r#"{"n": "many"}"#, r#"{"n": 6}"#] {
        console.post("/topics/orders/messages", &json!({ "partition": 1, "value": value }));
    }
    visit.sees(".live", "1 new message");
    visit.sees(".live + div", "unreadable records");
    visit.check_layout("live-incomplete");
}
