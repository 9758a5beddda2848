//! Tiered storage over the S3 protocol, against `moto_server`. The broker always has credentials, so that it
//! never contacts a credential provider.

use bytes::Bytes;
use testkit::requests::{EARLIEST, EARLIEST_LOCAL};
use testkit::{Client, Moto, RawBatch};
use tests::cluster::Cluster;
use tests::proxy::{Link, Proxy, UNIDENTIFIED};
use tests::reader::{Reader, Record};
use tests::tiered::{FAST_TIERING, topic};
use tests::wait::until;

const TOPIC: &str = "years";
const FIRST_TIMESTAMP: i64 = 1_000_000;
const CREDENTIALS: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "test"), ("AWS_SECRET_ACCESS_KEY", "test")];

fn value(number: i64) -> String {
    format!("record {number:06} {}", "x".repeat(60))
}

/// Two records a batch, each with its number in its value and its timestamp.
fn produce(client: &mut Client, from: i64, to: i64) {
    for number in (from..to).step_by(2) {
        let batch = RawBatch::of(&[&value(number), &value(number + 1)], FIRST_TIMESTAMP + number);
        assert_eq!(client.produce(TOPIC, 0, batch), number);
    }
}

fn expected(from: i64, to: i64) -> Vec<Record> {
    let record = |number| Record {
        offset: number,
        timestamp: FIRST_TIMESTAMP + number,
        key: None,
        header_values: Vec::new(),
        value: Some(Bytes::from(value(number))),
    };
    (from..to).map(record).collect()
}

#[test]
#[ignore = "tier 2: needs python"]
fn s3_tiering_survives_an_outage_and_cleans_up_deleted_topics() {
    let moto = Moto::start().unwrap();
    moto.request("PUT", "/logs").unwrap();
    // The server keeps its data in memory, so simulate an outage with a proxy rather than stopping it.
    let proxy = Proxy::start(moto.address());
    let place = format!(
        "ottla.remote.storage=s3://logs/tier/mine?region=us-east-1&allow_http=true&endpoint=http://{}",
        proxy.address()
    );
    let overrides: Vec<&str> = FAST_TIERING.iter().copied().chain([&*place]).collect();
    let cluster = Cluster::start_subject(1, &overrides, &CREDENTIALS, |_, _| {});
    cluster.create_topic(topic(TOPIC, 1, 1_000));
    let (client, reader) = (&mut cluster.client(), Reader::new(TOPIC));
    let mut end = 0;
    until("old segments are in the store alone", || {
        produce(client, end, end + 20);
        end += 20;
        reader.offset(client, EARLIEST_LOCAL) > 150
    });
    assert_eq!(reader.offset(client, EARLIEST), 0);
    assert_eq!(reader.read(client, 0, end), expected(0, end));
    assert_eq!(reader.look_up(client, FIRST_TIMESTAMP + 77), (77, FIRST_TIMESTAMP + 77));

    proxy.set(UNIDENTIFIED, Link { is_refused: true, ..Link::default() });
    let away = end;
    produce(client, away, away + 200);
    end += 200;
    assert_eq!(reader.read(client, away, end), expected(away, end), "what is on the disk alone is read");
    proxy.restore();
    until("what came meanwhile is in the store alone", || {
        produce(client, end, end + 2);
        end += 2;
        reader.offset(client, EARLIEST_LOCAL) > away + 200
    });
    assert_eq!(reader.read(client, 0, end), expected(0, end));

    let objects = || {
        // The server sometimes fails a listing during a deletion.
        let mut listed = String::new();
        until("the peer says what it has", || {
            moto.request("GET", "/logs?list-type=2").is_ok_and(|answer| {
                listed = answer;
                true
            })
        });
        listed.split("<Key>").skip(1).map(|key| key.split('<').next().unwrap().to_owned()).collect::<Vec<_>>()
    };
    assert!(objects().iter().any(|key| key.starts_with(&format!("tier/mine/{TOPIC}-"))), "{:?}", objects());
    client.delete_topic(TOPIC);
    until("nothing is left but the marker", || objects() == ["tier/mine/ottla-cluster-id"]);
    assert!(!moto.request("GET", "/logs?uploads").unwrap().contains("<Upload>"), "no parts are left");
}
