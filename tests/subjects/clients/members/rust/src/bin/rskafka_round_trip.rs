//! Creates a topic, produces with every codec, reads back, asks for offsets and deletes. rskafka_round_trip BOOTSTRAP TOPIC

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chrono::{DateTime, Utc};
use futures::StreamExt;
use rskafka::client::ClientBuilder;
use rskafka::client::consumer::{StartOffset, StreamConsumerBuilder};
use rskafka::client::partition::{Compression, OffsetAt, PartitionClient, UnknownTopicHandling};
use rskafka::client::producer::BatchProducerBuilder;
use rskafka::client::producer::aggregator::RecordAggregator;
use rskafka::record::Record;

const CODECS: [(&str, Compression); 5] = [
    ("none", Compression::NoCompression),
    ("gzip", Compression::Gzip),
    ("snappy", Compression::Snappy),
    ("lz4", Compression::Lz4),
    ("zstd", Compression::Zstd),
];
const RECORDS: i64 = 100;
const ALL: i64 = RECORDS * CODECS.len() as i64;
const TIMEOUT_MS: i32 = 30_000;

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let [bootstrap, topic] = std::env::args().skip(1).collect::<Vec<_>>().try_into().expect("2 arguments");
    let client = ClientBuilder::new(vec![bootstrap]).build().await.expect("client");
    let controller = client.controller_client().expect("controller");
    controller.create_topic(&topic, 1, 1, TIMEOUT_MS).await.expect("topic");
    let partition = client.partition_client(&topic, 0, UnknownTopicHandling::Retry).await.expect("partition");
    for (number, (name, codec)) in CODECS.into_iter().enumerate() {
        let records = (0..RECORDS).map(|record| record_of(name, record)).collect();
        let offsets = partition.produce(records, codec).await.expect("produce");
        let first = RECORDS * number as i64;
        let got: Vec<i64> = offsets.into_iter().collect();
        assert_eq!(got, (first..first + RECORDS).collect::<Vec<_>>());
    }
    read_back(&partition).await;
    assert_eq!(partition.get_offset(OffsetAt::Earliest).await.expect("earliest"), 0);
    assert_eq!(partition.get_offset(OffsetAt::Latest).await.expect("latest"), ALL);
    assert_eq!(partition.get_offset(OffsetAt::Timestamp(timestamp(30))).await.expect("timestamp"), 30);
    partition.delete_records(40, TIMEOUT_MS).await.expect("delete records");
    assert_eq!(partition.get_offset(OffsetAt::Earliest).await.expect("earliest"), 40);

    let partition = Arc::new(partition);
    let producer = BatchProducerBuilder::new(Arc::clone(&partition)).with_linger(Duration::from_millis(10));
    let producer = producer.build(RecordAggregator::new(1024 * 1024));
    let offset = producer.produce(record_of("batch", 0)).await.expect("through the batching producer");
    let mut stream = StreamConsumerBuilder::new(partition, StartOffset::At(ALL)).build();
    let (record, _) = stream.next().await.expect("a stream without an end").expect("a record");
    assert_eq!((record.offset, record.record), (ALL, record_of("batch", 0)), "{offset:?}");

    let listed = client.list_topics().await.expect("list");
    assert!(listed.iter().any(|known| known.name == topic));
    controller.delete_topic(&topic, TIMEOUT_MS).await.expect("delete");
    let listed = client.list_topics().await.expect("list");
    assert!(listed.iter().all(|known| known.name != topic));
}

async fn read_back(partition: &PartitionClient) {
    let mut next = 0;
    while next < ALL {
        let (records, high_watermark) = partition.fetch_records(next, 1..1_000_000, 1_000).await.expect("fetch");
        assert_eq!(high_watermark, ALL);
        for record in records {
            assert_eq!(record.offset, next);
            let (codec, _) = CODECS[usize::try_from(next / RECORDS).expect("not negative")];
            assert_eq!(record.record, record_of(codec, next % RECORDS));
            next += 1;
        }
    }
}

fn record_of(codec: &str, number: i64) -> Record {
    Record {
        key: Some(format!("{codec}-{number}").into_bytes()),
        value: (number % 10 != 0).then(|| codec.repeat(usize::try_from(number).expect("not negative")).into_bytes()),
        headers: BTreeMap::from([("codec".to_owned(), codec.as_bytes().to_vec())]),
        timestamp: timestamp(number),
    }
}

fn timestamp(number: i64) -> DateTime<Utc> {
    DateTime::from_timestamp_millis(1_700_000_000_000 + number).expect("a time")
}
