//! Charts: the brokers' history, partition skew and the hottest keys.

use std::net::{Ipv4Addr, SocketAddr};

use serde_json::{Value, json};
use testkit::requests::{assigned_topic, topic};
use testkit::{RawBatch, RawRecord};
use tests::broker_process::{BrokerProcess, binary};
use tests::browser::Browser;
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::tool::Tool;
use tests::wait;

use super::browser::SIZES;
use super::http::Console;
use super::{ON, SCRIPT};

const LONG_AGO_MS: i64 = 1_700_000_000_000;
/// A timestamp that is recent whenever the test runs: the year 2100.
const FUTURE_MS: i64 = 4_102_444_800_000;

fn keyed(keys: &[(Option<&str>, usize)], timestamp: i64) -> RawBatch {
    let records = keys.iter().flat_map(|(key, count)| {
        let key = key.map(|key| key.as_bytes().to_vec());
        vec![RawRecord { key, value: Some(b"{}".to_vec()), ..RawRecord::default() }; *count]
    });
    let records: Vec<RawRecord> = records.collect();
    RawBatch { records, ..RawBatch::of(&[""], timestamp) }
}

/// Starts a broker whose topic `orders` has old records in partition 0, a hot key in 1, and a few records in 2.
fn start_skewed() -> (BrokerProcess, Console) {
    let never = "log.message.timestamp.after.max.ms=9223372036854775807";
    let broker = BrokerProcess::start(&[ON, KEEPS_OLD_RECORDS, never]);
    let mut client = broker.client();
    client.create_topic(topic("orders", 3, 1));
    let long = "k".repeat(300);
    client.produce("orders", 0, keyed(&[(Some("old"), 500)], LONG_AGO_MS));
    client.produce("orders", 1, keyed(&[(Some(SCRIPT), 150), (None, 20)], FUTURE_MS));
    client.produce("orders", 2, keyed(&[(None, 20), (Some(&long), 10)], FUTURE_MS));
    let console = Console::at(broker.console_address().expect("a console"));
    (broker, console)
}

fn column(rows: &Value, field: &str) -> Value {
    rows.as_array().unwrap().iter().map(|row| row[field].clone()).collect()
}

fn has_positive(series: &Value) -> bool {
    series.as_array().unwrap().iter().any(|value| value.as_f64().is_some_and(|value| value > 0.0))
}

#[test]
fn skew_and_hottest_keys_follow_recent_traffic() {
    let (broker, console) = start_skewed();
    assert_eq!(console.get("/topics")["topics"][0]["records"], 700);
    let partitions = &console.get("/topics/orders/charts")["partitions"];
    assert_eq!(column(partitions, "records"), json!([500, 170, 30]));
    assert_eq!(column(partitions, "recent_records"), json!([0, 170, 30]));
    assert!(has_positive(&column(partitions, "bytes")), "{partitions}");

    let sample = console.get("/topics/orders/keys");
    let keys = &sample["keys"];
    let shortened = json!({ "text": "k".repeat(256), "bytes": 300 });
    assert_eq!(column(keys, "key"), json!([{ "text": SCRIPT }, null, shortened]), "{sample}");
    assert_eq!((column(keys, "records"), &sample["sampled_records"]), (json!([150, 40, 10]), &json!(200)));
    assert_eq!(column(keys, "partitions"), json!([[1], [1, 2], [2]]));
    assert!((keys[0]["share"].as_f64().unwrap() - 0.75).abs() < 1e-9, "{sample}");
    let path = binary().parent().unwrap().display().to_string();
    let line = format!("export PATH={path}; {}", sample["command"].as_str().unwrap());
    let counted = Tool::new("/bin/sh").args(["-c", &line]).stdout();
    assert!(counted.contains("150") && !counted.contains("old"), "{line}: {counted}");

    broker.client().create_topic(topic("empty", 1, 1));
    assert_eq!(console.get("/topics/empty/keys")["keys"], json!([]));
    for (path, status, words) in [
        ("/history?range=1y", 400, "not one of 15m"),
        ("/brokers/7/history", 404, "no broker 7"),
        ("/topics/nowhere/history", 404, "no such topic"),
        ("/topics/nowhere/keys", 404, "no such topic"),
    ] {
        let answer = console.ask("GET", &format!("/api{path}"), &[], "");
        assert!(answer.status == status && answer.body.contains(words), "{path}: {answer:?}");
    }
}

#[test]
fn history_of_all_brokers_is_merged_and_a_lost_broker_is_named() {
    let port = free_ports(1);
    let listener = format!("ottla.console.listener=127.0.0.{{id}}:{port}");
    let mut cluster = Cluster::start(3, &[&listener, KEEPS_OLD_RECORDS]);
    let console = Console::at(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    cluster.create_topic(assigned_topic("__consumer_offsets", &[&[2]]));
    cluster.create_topic(assigned_topic("orders", &[&[2, 1]]));
    cluster.create_topic(assigned_topic("elsewhere", &[&[3]]));
    let mut client = cluster.client();
    for topic in ["orders", "elsewhere"] {
        client.produce(topic, 0, RawBatch::of(&["a", "b", "c"], LONG_AGO_MS));
    }
    client.commit_offset("billing", "orders", 0, 1);
    console.get("/topics/orders/messages");
    let replica_bytes = console.get("/topics/orders")["partition_list"][0]["bytes"].as_u64().unwrap();

    let shows = |path: &str, fields: &[&str], replicas: u64| {
        let chart = console.get(path);
        let disk_bytes = chart["disk_bytes"].as_array().unwrap().last().and_then(Value::as_u64);
        fields.iter().all(|field| has_positive(&chart[field])) && disk_bytes >= Some(replicas * replica_bytes)
    };
    let traffic = ["bytes_in", "records_in", "bytes_out", "records_out", "produce_mean_ms", "fetch_mean_ms"];
    wait::until("the topic has a history", || shows("/topics/orders/history", &traffic, 2));
    wait::until("the cluster has a history", || shows("/history", &["produce_p99_ms", "fetch_p50_ms"], 3));
    wait::until("the day has a history", || shows("/history?range=24h", &traffic, 3));
    assert!(!has_positive(&console.get("/brokers/1/history")["bytes_in"]), "replication is not traffic");
    wait::until("the coordinator has a lag history", || console.get("/groups/billing")["since"].is_i64());

    cluster.kill(3);
    let chart = console.get("/history");
    assert_eq!(column(&chart["missing"], "what"), json!(["broker 3"]));
    assert!(chart["incomplete"].as_array().unwrap().iter().all(|it| it == true), "{chart}");
    assert!(has_positive(&chart["bytes_in"]), "the others' history remains: {chart}");
    assert_eq!(console.get("/topics/orders/history")["missing"], json!([]), "broker 3 has no replica");
    assert_eq!(
        console.get("/topics/elsewhere/history")["bytes_in"]
            .as_array()
            .map(|it| it.iter().all(Value::is_null)),
        Some(true)
    );
}

#[test]
fn charts_need_describe_and_keys_need_read() {
    let (_broker, mut console) = super::access::start();
    for name in ["orders", "secret"] {
        console.post("/topics", &json!({ "name": name }));
        console.post(&format!("/topics/{name}/messages"), &json!({ "key": "a", "value": "1" }));
    }
    let rule = json!({ "principal": "User:bob", "may": true, "operation": "describe", "kind": "topic", "name": "orders" });
    console.post("/acls", &json!([rule]));
    console.log_in("bob", "bob-secret");
    assert_eq!(console.get("/topics/orders/history")["missing"], json!([]));
    let cluster = console.get("/history");
    assert!(
        cluster["times"] == json!([]) && cluster["missing"].to_string().contains("not authorized"),
        "{cluster}"
    );
    for path in ["orders/keys", "secret/history", "secret/charts", "secret/keys"] {
        let answer = console.ask("GET", &format!("/api/topics/{path}"), &[], "");
        assert_eq!(answer.status, 403, "{path}: {answer:?}");
    }
}

/// Replaces the history with a synthetic one: broker 2 restarted after a quarter of it, and some samples are missing.
const SYNTHETIC: &str = "
    const ask = window.fetch;
    window.fetch = async (path, options) => {
      const answer = await ask(path, options);
      if (!path.includes('/history')) return answer;
      const chart = await answer.json();
      const slots = Array.from({ length: 280 }, (_, slot) => slot);
      const wave = (scale, phase) => slots.map((slot) => slot >= 150 && slot < 160 ? null
        : scale * (slot === 200 ? 4 : 2 + Math.sin(slot / 25 + phase) + (slot * 37 % 11) / 40));
      Object.assign(chart, {
        times: slots.map((slot) => Date.now() - (280 - slot) * chart.step_ms),
        bytes_in: wave(1e6, 0), bytes_out: wave(2e6, 1), records_in: wave(900, 0), records_out: wave(1800, 1),
        disk_bytes: slots.map((slot) => 4e10 + slot * 1e8), incomplete: slots.map((slot) => slot < 70),
      });
      for (const api of ['produce', 'fetch']) {
        Object.assign(chart, { [api + '_p50_ms']: wave(0.5, 2), [api + '_p99_ms']: wave(4, 2), [api + '_mean_ms']: wave(1, 2) });
      }
      Object.assign(chart, { disk_incomplete: chart.incomplete, lacking: [{ broker: 2, until_ms: chart.times[70], is_untracked: false }] });
      window.lastHistory = path;
      return new Response(JSON.stringify(chart));
    };";

#[test]
#[ignore = "tier 2: needs chromium"]
fn charts_show_gaps_and_the_values_at_a_selected_time() {
    let (_broker, console) = start_skewed();
    let mut browser = Browser::start();
    browser.add_init_script(SYNTHETIC);
    for (name, page) in [("overview", "/"), ("broker", "/brokers/1"), ("topic", "/topics/orders/charts")] {
        browser.open(&format!("{}{page}", console.url()));
        browser.wait_for(&format!(
            "location.pathname === '{page}' && document.querySelectorAll('.history svg').length === 5 \
             && !document.querySelector('[aria-busy]')"
        ));
        for (size, width, height) in SIZES {
            for (shade, is_dark) in [("light", false), ("dark", true)] {
                browser.set_viewport(width, height, is_dark);
                let fits = browser.run("document.documentElement.scrollWidth <= innerWidth");
                assert_eq!(fits, true, "{page} is wider than a {size} window");
                browser.screenshot_if_requested(&format!("charts-{name}-{size}-{shade}"));
            }
        }
    }
    let text = browser.text();
    for words in
        ["Broker 2 lacks history before", "peak 7.6 MiB/s", "skewed", "from a sample", SCRIPT, "75.0 %"]
    {
        assert!(text.contains(words), "{words}: {text}");
    }
    let axes = browser.run("[...document.querySelectorAll('.history .axis')].map((axis) => axis.innerText)");
    assert_eq!([&axes[0], &axes[2]], ["8 MiB/s\n4 MiB/s\n0", "80 GiB\n40 GiB\n0"]);
    let segments = "[...document.querySelector('.history svg').querySelectorAll('.line-0')]
        .map((path) => [path.classList.contains('incomplete'), path.getAttribute('d').split('M').length - 1])";
    assert_eq!(browser.run(segments), json!([[true, 1], [false, 2]]));

    let mut caption_after = |event: &str| {
        let script = format!(
            "{{ const area = document.querySelector('.history .area'), box = area.getBoundingClientRect();
                area.dispatchEvent({event}); area.parentNode.querySelector('figcaption').textContent }}"
        );
        browser.run(&script).as_str().unwrap().to_owned()
    };
    let hovered =
        caption_after("new PointerEvent('pointermove', { clientX: box.left + box.width * 200 / 279 })");
    assert!(hovered.contains("in 3.8 MiB/s") && hovered.contains("out 7.6 MiB/s"), "{hovered}");
    let first = caption_after("new KeyboardEvent('keydown', { key: 'Home' })");
    assert!(first.contains("in 1.9 MiB/s") && first.contains("incomplete"), "{first}");

    browser.run("document.querySelector('.ranges button:last-child').click()");
    browser.wait_for("lastHistory.endsWith('range=24h') && document.querySelector('[aria-pressed=true]').textContent === '24 h'");
    assert_ne!(browser.run("document.title"), "run");
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}
