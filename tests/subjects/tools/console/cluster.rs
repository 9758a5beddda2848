//! The console of a cluster in which a broker is down or lags.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::wait;

use super::http::Console;
use super::{PAGES, PAGES_OF_TOPIC, moves};

/// Starts three nodes, and returns the console of the first.
pub(super) fn start() -> (Cluster, Console) {
    let port = free_ports(1);
    // Each node has a loopback address of its own.
    let listener = format!("ottla.console.listener=127.0.0.{{id}}:{port}");
    let cluster = Cluster::start(3, &[&listener, "default.replication.factor=3", "min.insync.replicas=2"]);
    (cluster, Console::at(SocketAddr::from((Ipv4Addr::LOCALHOST, port))))
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "on a slow machine, the console may give up before the broker resumes"
)]
fn creating_a_topic_waits_for_a_leader_that_lags() {
    const CONSOLE_WAIT_MAX: Duration = Duration::from_secs(3);
    let (cluster, console) = start();
    let lagging = if cluster.active_controller() == 2 { 3 } else { 2 };
    let (began, is_resumed) = (Instant::now(), AtomicBool::new(false));
    cluster.signal(lagging, "STOP");
    thread::scope(|scope| {
        let creating = scope.spawn(|| {
            console.post("/topics", &json!({ "name": "orders", "partitions": 3 }));
            is_resumed.load(Ordering::SeqCst) || began.elapsed() >= CONSOLE_WAIT_MAX
        });
        thread::sleep(Duration::from_millis(500));
        is_resumed.store(true, Ordering::SeqCst);
        cluster.signal(lagging, "CONT");
        assert!(creating.join().unwrap(), "the console responded before broker {lagging} knew the topic");
    });
}

#[test]
fn pages_load_and_report_missing_data_while_a_broker_is_down() {
    let (mut cluster, console) = start();
    wait::until("a voter of the static quorum cannot be decommissioned", || {
        console.post("/brokers/3/decommission/preview", &json!({}))["obstacle"]
            .to_string()
            .contains("static quorum")
    });
    console.post("/topics", &json!({ "name": "orders", "partitions": 3 }));
    for number in 0..6 {
        console.post(
            "/topics/orders/messages",
            &json!({ "partition": number % 3, "value": number.to_string() }),
        );
    }
    // Ignore findings about the test machine's disk.
    let complains = |overview: &Value| {
        let findings = overview["findings"].as_array().unwrap();
        findings.iter().any(|finding| finding["page"] != "/log-dirs")
    };
    wait::until("all is well", || !complains(&console.get("/")));
    wait::until("the topic's size is a third of its disk use", || {
        let page = console.get("/topics");
        let topic = page["topics"].as_array().unwrap().iter().find(|it| it["name"] == "orders").unwrap();
        topic["leader_bytes"].as_i64().is_some_and(|bytes| bytes > 0 && topic["bytes"] == 3 * bytes)
    });
    moves::partitions_move_as_previewed(&cluster, &console);
    cluster.kill(3);
    for page in PAGES
        .iter()
        .map(ToString::to_string)
        .chain(PAGES_OF_TOPIC.map(|page| format!("/topics/orders{page}")))
    {
        // This fails if the page is slow.
        console.get(&page);
    }
    wait::until("the overview names the broker", || {
        let overview = console.get("/");
        let error_text = overview["findings"].to_string();
        overview["is_well"] == false
            && error_text.contains("Broker 3 is down")
            && error_text.contains("fewer replicas")
    });
    wait::until("the others lead all partitions", || {
        let found = console.get("/topics/orders/messages");
        found["messages"].as_array().map(Vec::len) == Some(6)
    });
    assert_eq!(console.get("/brokers")["brokers"][2]["is_up"], false);
    moves::the_overview_blames_broker_3(&console);
    moves::a_stuck_move_is_shown_and_cancelled(&cluster, &console);
}
