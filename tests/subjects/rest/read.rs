//! Reading a partition.

use std::io::Write as _;
use std::sync::Arc;

use client::{ClientOptions, Cluster, NewRecord, Producer, ProducerOptions};
use serde_json::{Value, json};
use testkit::requests::topic;

use super::harness::{JSON, Response, assert_refused, start};

/// Returns the offsets of the records, and the next one.
fn offsets(response: &Response) -> (Vec<i64>, i64) {
    let offsets = response.ok().as_array().unwrap().iter().map(|it| it["offset"].as_i64().unwrap()).collect();
    (offsets, response.header("ottla-next-offset").unwrap().parse().unwrap())
}

#[test]
fn records_come_with_their_headers_in_the_accepted_format() {
    let (_broker, api) = start(&[]);
    api.post("/records/t?key=a&header=h:x", JSON, r#"{"n":1.50}"#).ok();
    api.v2("t", "binary", &json!({ "records": [{ "value": "/w==" }] })).ok();
    let shown = |format| -> Value {
        let records = api.read("t", format, "").ok();
        records.as_array().unwrap().iter().map(|it| json!([it["key"], it["value"], it["headers"]])).collect()
    };
    let headers = json!([{ "key": "h", "value": "eA==" }]);
    assert_eq!(shown("json"), json!([["a", { "n": 1.5 }, headers], [null, { "base64": "/w==" }, null]]));
    assert_eq!(shown("binary"), json!([["YQ==", "eyJuIjoxLjUwfQ==", headers], [null, "/w==", null]]));
    let text = api.read("t", "json", "").body;
    assert!(
        text.starts_with(
            r#"[{"topic":"t","key":"a","value":{"n":1.50},"partition":0,"offset":0,"timestamp":"#
        ),
        "{text}"
    );
}

#[test]
fn pages_continue_within_a_compressed_batch_and_after_deleted_records() {
    let (broker, api) = start(&[]);
    broker.client().create_topic(topic("t", 1, 1));
    broker.ottla(&["produce", "t", "--compression", "zstd"]).stdin("aaaa\n".repeat(5)).succeeds();
    for (query, expected, next) in [
        ("max_bytes=8", &[0, 1][..], 2),
        ("offset=2&max_bytes=0", &[2], 3),
        ("offset=3&max_bytes=99999999999", &[3, 4], 5),
        ("offset=5&timeout=1", &[], 5),
    ] {
        assert_eq!(offsets(&api.read("t", "json", query)), (expected.to_vec(), next), "{query}");
    }
    broker.ottla(&["topic", "trim", "t", "--before", "4", "--yes"]).succeeds();
    assert_eq!(offsets(&api.read("t", "json", "offset=1")), (vec![4], 5));
    assert_refused(&api.read("t", "json", "offset=6"), 40002, "beyond the end");
    assert_refused(&api.read("t", "json", "offset=-1"), 400, "offset");
    assert_eq!(api.read("none", "json", "").error().0, 40401);
    assert_eq!(api.call("GET", "/topics/t/partitions/1/records", "").error().0, 40402);
}

#[test]
fn a_waiting_read_delays_no_write_and_returns_the_first_record() {
    let (broker, api) = start(&[]);
    broker.client().create_topic(topic("t", 1, 1));
    broker.client().create_topic(topic("quiet", 1, 1));
    let begin = |topic: &str| {
        let mut connection = api.connect().unwrap();
        let request = api.request("GET", &format!("/topics/{topic}/partitions/0/records?timeout=30000"), "");
        connection.get_mut().write_all(request.as_bytes()).unwrap();
        connection
    };
    let quiet = begin("quiet");
    let mut waiting = begin("t");
    api.post("/records/t", JSON, "1").ok();
    assert_eq!(offsets(&Response::read(&mut waiting, "GET").unwrap()), (vec![0], 1));
    quiet.get_ref().set_nonblocking(true).unwrap();
    assert!(quiet.get_ref().peek(&mut [0]).is_err(), "the other read is still waiting");
}

#[tokio::test]
async fn only_committed_records_are_read() {
    let (broker, api) = start(&[]);
    broker.client().create_topic(topic("t", 1, 1));
    let cluster = Arc::new(Cluster::new(ClientOptions::new("127.0.0.1", broker.address().port())));
    let options = ProducerOptions { transactional_id: Some("x".to_owned()), ..ProducerOptions::default() };
    let producer = Producer::new(cluster, options);
    let record = NewRecord { topic: "t".into(), value: Some("1".into()), ..NewRecord::default() };
    producer.send(record.clone()).await.unwrap().await.unwrap();
    assert_eq!(offsets(&api.read("t", "json", "")), (vec![], 0));
    producer.abort_transaction().await.unwrap();
    tests::wait::until("the read passes the marker", || offsets(&api.read("t", "json", "")) == (vec![], 2));
    producer.send(record).await.unwrap().await.unwrap();
    producer.commit_transaction().await.unwrap();
    assert_eq!(offsets(&api.read("t", "json", "timeout=30000&max_bytes=1")).0, [2]);
}
