//! The listener's address, its guard and its limits.

use std::io::Write as _;

use tests::broker_process::BrokerProcess;
use tests::ports::free_ports;

use super::harness::{JSON, Response, assert_refused, memory_bytes, start, stored, v2_type};
use crate::subjects::operations::metrics::http;

#[test]
fn web_pages_cannot_write() {
    let (_broker, api) = start(&[]);
    for form in
        ["text/plain;charset=UTF-8", "application/x-www-form-urlencoded", "multipart/form-data; boundary=a"]
    {
        for body in ["a=1", ""] {
            assert_refused(&api.post("/records/t", form, body), 415, JSON);
        }
    }
    for (name, value, status) in [
        ("origin", "http://other.example", 403),
        ("sec-fetch-site", "cross-site", 403),
        ("host", "rebound.example:8082", 421),
        ("content-encoding", "gzip", 415),
    ] {
        assert_eq!(api.with_header(name, value).call("POST", "/records/t", "1").error().0, status);
    }
    assert_eq!(api.get("/topics").to_string(), "[]");
}

#[test]
fn requests_are_counted_by_operation_and_status() {
    let (broker, api) = start(&[]);
    api.post("/records/t", JSON, "1").ok();
    api.post("/records/t", "text/plain", "1");
    let text = http::get(broker.metrics_address().unwrap(), "/metrics").body;
    for labels in [r#"operation="produce",status="200""#, r#"operation="other",status="415""#] {
        assert!(text.contains(&format!("ottla_rest_requests_total{{{labels}}} 1\n")), "{labels}");
    }
}

#[test]
fn none_turns_off_the_metrics_listener() {
    assert_eq!(BrokerProcess::start(&["ottla.metrics.listener=none"]).metrics_address(), None);
}

#[test]
fn a_broker_that_advertises_an_unreachable_port_reaches_itself() {
    let port = free_ports(1);
    let (_broker, api) = start(&[&format!("advertised.listeners=PLAINTEXT://127.0.0.1:{port}")]);
    api.post("/records/t", JSON, "1").ok();
    assert_eq!(api.read("t", "json", "").ok()[0]["value"], 1);
}

#[test]
fn oversized_and_malformed_requests_are_refused() {
    let (_broker, api) = start(&[]);
    let claimed = api.with_header("content-length", "4194305").call("POST", "/records/t", "1");
    assert_refused(&claimed, 413, "4194304");
    assert_refused(&api.post("/records/t", JSON, &"x".repeat(2 << 20)), 413, "MESSAGE_TOO_LARGE");
    let many = format!(r#"{{"records":[{}{{}}]}}"#, "{},".repeat(100_000));
    assert_refused(&api.post("/topics/t", &v2_type("json"), &many), 422, "at most 10000");
    assert_refused(&api.post(&api.v3_path("t"), JSON, &"{}".repeat(100_000)), 422, "at most 10000");
    let deep = format!(r#"{{"records":[{{"key":{}"\n"{}}}]}}"#, "[".repeat(50_000), "]".repeat(50_000));
    assert_refused(&api.post("/topics/t", &v2_type("json"), &deep), 42203, "nested deeper");
    assert_eq!(api.call("GET", "/topics/%ff", "").status, 400);
    let mut connection = api.connect().unwrap();
    connection
        .get_mut()
        .write_all(b"POST /records/t HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\nzz\r\n")
        .unwrap();
    assert_refused(&Response::read(&mut connection, "POST").unwrap(), 400, "malformed");
    assert_eq!(api.post("/records/t", JSON, "1").ok()["offset"], 0);
}

#[test]
#[ignore = "tier 2: slow"]
fn slow_and_large_requests_stay_within_the_budget_beside_kafka_clients() {
    const BUDGET_BYTES: u64 = 64 << 20;
    // Each connection has its task and hyper's buffers, which are outside the budget.
    const CONNECTIONS_BYTES: u64 = (500 + 150) * (40 << 10);
    let (broker, api) = start(&[&format!("ottla.memory.budget.bytes={BUDGET_BYTES}")]);
    api.post("/records/t", JSON, "1").ok();
    let before = memory_bytes(&broker, "RssAnon");
    let stalled: Vec<_> = (0..500)
        .map(|_| {
            let mut connection = api.connect().unwrap();
            let request =
                api.with_header("content-length", "20000").request("POST", "/records/t", &"x".repeat(10_000));
            connection.get_mut().write_all(request.as_bytes()).unwrap();
            connection
        })
        .collect();
    let body = "x".repeat(900_000);
    let (statuses, peak) = std::thread::scope(|scope| {
        let write = || api.try_call("POST", "/records/t", &body).map_or(0, |response| response.status);
        let writers: Vec<_> = (0..150).map(|_| scope.spawn(write)).collect();
        let mut peak = 0;
        while writers.iter().any(|writer| !writer.is_finished()) {
            peak = peak.max(memory_bytes(&broker, "RssAnon"));
            broker.ottla(&["produce", "kafka", "--create", "--value", "1"]).succeeds();
        }
        (writers.into_iter().map(|writer| writer.join().unwrap()).collect::<Vec<_>>(), peak)
    });
    println!("anonymous memory grew from {before} to {peak} bytes");
    assert!(peak < before + BUDGET_BYTES + CONNECTIONS_BYTES);
    // A connection that holds memory which others wait for is closed.
    assert!(
        statuses.iter().all(|status| [0, 200, 503].contains(status)) && statuses.contains(&200),
        "{statuses:?}"
    );
    let count = |status| statuses.iter().filter(|it| **it == status).count();
    let stored = stored(&broker, "t").len() - 1;
    assert!((count(200)..=count(200) + count(0)).contains(&stored), "{stored} after {statuses:?}");
    for mut connection in stalled {
        if let Ok(response) = Response::read(&mut connection, "POST") {
            assert_refused(&response, 408, "timed out");
        }
    }
}
