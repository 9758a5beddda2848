use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::sync::atomic::{AtomicUsize, Ordering};

use client::Properties;

use super::*;

/// Returns a decoder whose registry has Avro's `int` as id 7 and a JSON Schema as id 8, and fails for id 9. Also
/// returns the number of requests.
fn decoder(mode: Mode) -> (Decoder, Arc<AtomicUsize>) {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut properties = Properties::default();
    properties.set("schema.registry.url", &format!("http://{}", server.local_addr().unwrap()));
    let requests = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&requests);
    std::thread::spawn(move || {
        while let Ok((mut client, _)) = server.accept() {
            let mut request = [0; 1024];
            let read = client.read(&mut request).unwrap_or(0);
            let response = match String::from_utf8_lossy(&request[..read]).split(' ').nth(1) {
                Some("/schemas/ids/7") => "200 OK\r\n\r\n{\"schema\": \"\\\"int\\\"\"}",
                Some("/schemas/ids/8") => "200 OK\r\n\r\n{\"schema\": \"{}\", \"schemaType\": \"JSON\"}",
                Some("/schemas/ids/9") => "503 Service Unavailable\r\n\r\n",
                _ => "404 Not Found\r\n\r\n{}",
            };
            count.fetch_add(1, Ordering::Relaxed);
            drop(write!(client, "HTTP/1.1 {response}"));
        }
    });
    (Decoder::new(SchemaRegistry::from_properties(&properties).unwrap().unwrap(), mode), requests)
}

/// Returns a record whose key and value are both `payload` with a prefix.
fn record(id: i32, payload: &[u8]) -> Record {
    let data = Bytes::from([&SchemaId::Number(id).to_bytes(), payload].concat());
    Record {
        topic: "orders".into(),
        partition: 0,
        offset: 0,
        timestamp: 0,
        timestamp_type: model::TimestampType::CreateTime,
        leader_epoch: 0,
        key: Some(data.clone()),
        value: Some(data),
        headers: Vec::new(),
    }
}

async fn value(decoder: &mut Decoder, record: &Record) -> Result<Bytes, PayloadError> {
    decoder.find(record, Part::Value).await.unwrap().unwrap().decode(usize::MAX).map(|json| json.text)
}

#[tokio::test]
async fn numeric_keys_do_not_block_value_schema_lookups() {
    let (mut decoder, requests) = decoder(Mode::Expect);
    for id in 100..150 {
        decoder.find(&record(id, &[0; 3]), Part::Key).await.unwrap_err();
    }
    for _ in 0..2 {
        assert_eq!(value(&mut decoder, &record(7, &[2])).await.unwrap(), "1");
    }
    assert_eq!(requests.load(Ordering::Relaxed), UNKNOWN_MAX + 1);
}

#[tokio::test]
async fn failed_registry_is_left_alone_and_then_tried_again() {
    let (mut decoder, requests) = decoder(Mode::Expect);
    for (id, is_new) in [(9, true), (7, false)] {
        let undecoded = decoder.find(&record(id, &[2]), Part::Value).await.unwrap_err();
        assert!(matches!(undecoded.reason, Reason::Unavailable(_)) && undecoded.is_new == is_new);
    }
    assert_eq!(requests.load(Ordering::Relaxed), 1);
    decoder.outage.as_mut().unwrap().1 = Instant::now();
    assert_eq!(value(&mut decoder, &record(7, &[2])).await.unwrap(), "1");
}

#[tokio::test]
async fn detection_leaves_other_binary_data_alone() {
    let (number, not_json) = (record(7, &[0x80, 0x80, 1]), record(8, b"\xff"));
    let (mut detecting, _) = decoder(Mode::Detect);
    assert!(detecting.find(&record(0, &[0, 0, 5]), Part::Value).await.unwrap().is_none());
    assert_eq!(detecting.find(&number, Part::Value).await.unwrap_err().reason, Reason::Ambiguous);
    assert!(value(&mut detecting, &not_json).await.is_err());
    assert!(value(&mut detecting, &record(7, &[2, 2])).await.is_err(), "bytes are left over");
    let (mut expecting, _) = decoder(Mode::Expect);
    assert_eq!(value(&mut expecting, &number).await.unwrap(), "8192");
    assert_eq!(value(&mut expecting, &not_json).await.unwrap(), b"\xff"[..]);
}

#[tokio::test]
async fn header_without_an_id_is_ignored() {
    let mut record = record(7, &[2]);
    record.headers.push((Part::Value.header().into(), Some("text".into())));
    assert_eq!(value(&mut decoder(Mode::Detect).0, &record).await.unwrap(), "1");
}
