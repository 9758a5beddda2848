//! A log whose compaction fails is reported and does not affect other logs.

use std::ops::Range;
use std::os::unix::fs::FileExt;

use testkit::requests::{ConfigResource, topic, with_configs};
use testkit::{RawBatch, RawRecord};
use tests::broken_batches::NOW;
use tests::broker_process::BrokerProcess;
use tests::reader::Reader;
use tests::wait::until;

use super::traffic::scrape;

const CONFIGS: [(&str, &str); 3] =
    [("cleanup.policy", "compact"), ("segment.bytes", "1048576"), ("min.cleanable.dirty.ratio", "1")];

/// Returns a batch of 100-byte values with 100 different keys.
fn batch(numbers: Range<i64>) -> RawBatch {
    let record = |number: i64| RawRecord {
        key: Some((number % 100).to_string().into_bytes()),
        value: Some(format!("{number:0>100}").into_bytes()),
        ..RawRecord::default()
    };
    RawBatch { records: numbers.map(record).collect(), ..RawBatch::of(&[], NOW) }
}

#[test]
fn damaged_segment_is_reported_and_compaction_continues() {
    const RECORDS: i64 = 40_000;
    let mut broker = BrokerProcess::start(&["log.cleaner.backoff.ms=100"]);
    let mut client = broker.client();
    for name in ["damaged", "whole"] {
        client.create_topic(with_configs(topic(name, 1, 1), &CONFIGS));
        for first in (0..RECORDS).step_by(1_000) {
            client.produce(name, 0, batch(first..first + 1_000));
        }
    }
    broker.stop();
    let path = broker.data_dir().join("damaged-0/00000000000000000000.log");
    let segment = std::fs::File::options().write(true).open(path).unwrap();
    segment.write_all_at(b"?", 500_000).unwrap();
    let broker = broker.restart();
    for name in ["damaged", "whole"] {
        client.set_configs(ConfigResource::Topic, name, &[("min.cleanable.dirty.ratio", "0.01")]);
    }
    // A new log's segment may exceed its size limit. The next record rolls it.
    client.produce("whole", 0, batch(0..1));
    // Read the log, because idle logs are checked only once a minute.
    assert_eq!(Reader::new("damaged").read(&mut client, RECORDS - 1, RECORDS).len(), 1);
    until("one is compacted", || Reader::new("whole").read_all(&mut client).len() < RECORDS as usize / 2);
    let dir = broker.data_dir().to_str().unwrap();
    let set_aside = |what: &str| {
        let name = format!("kafka_log_logcleanermanager_uncleanable_{what}");
        scrape(broker.metrics_address().unwrap()).value(&name, &[("logDirectory", dir)])
    };
    until("the other one is set aside", || set_aside("partitions_count") > 0.0);
    assert_eq!(set_aside("partitions_count"), 1.0);
    assert!(set_aside("bytes") > 2_000_000.0, "{}", set_aside("bytes"));
    // The log still accepts records and serves the undamaged ones.
    client.produce("damaged", 0, batch(0..1));
    assert_eq!(Reader::new("damaged").read(&mut client, RECORDS - 1_000, RECORDS + 1).len(), 1_001);
}
