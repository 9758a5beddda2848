//! Reads aged topics with a Rust client. aged_reader CLIENT BOOTSTRAP CONSUMER...      (see tests/subjects/clients/aged/programs.py)

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};
use rskafka::client::ClientBuilder;
use rskafka::client::consumer::{StartOffset, StreamConsumerBuilder};
use rskafka::client::partition::UnknownTopicHandling;

const EARLIEST: i64 = -2;

fn main() {
    std::panic::set_hook(Box::new(|panic| {
        eprintln!("{panic}");
        std::process::exit(1);
    }));
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [client, bootstrap, consumers @ ..] = &arguments[..] else { panic!("too few arguments") };
    std::thread::scope(|scope| {
        for consumer in consumers {
            let mut fields = consumer.split(',');
            let (name, isolation) = (fields.next().expect("a name"), fields.next().expect("an isolation"));
            let starts = fields.map(|start| {
                let (topic, offset) = start.split_once(':').expect("TOPIC:OFFSET");
                (topic, offset.parse().expect("an offset"))
            });
            if client == "rdkafka" {
                scope.spawn(move || read_with_rdkafka(bootstrap, name, isolation, starts.collect()));
            } else {
                for (topic, offset) in starts {
                    scope.spawn(move || read_with_rskafka(bootstrap, name, topic, offset));
                }
            }
        }
    });
}

fn report(name: &str, topic: &str, offset: i64, key: Option<&[u8]>, value: Option<&[u8]>) {
    let [key, value] = [key, value].map(|bytes| String::from_utf8_lossy(bytes.unwrap_or(b"NULL")));
    println!("record {name} {topic} {offset} {key} {value}");
}

fn read_with_rdkafka(bootstrap: &str, name: &str, isolation: &str, starts: Vec<(&str, i64)>) {
    let consumer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", bootstrap)
        .set("group.id", name)
        .set("isolation.level", isolation)
        .create()
        .expect("consumer");
    let mut partitions = TopicPartitionList::new();
    for (topic, offset) in starts {
        partitions.add_partition_offset(topic, 0, Offset::from_raw(offset)).expect("offset");
    }
    consumer.assign(&partitions).expect("assign");
    loop {
        while let Some(message) = consumer.poll(Duration::from_millis(200)) {
            let message = message.expect("poll");
            report(name, message.topic(), message.offset(), message.key(), message.payload());
        }
        for partition in consumer.position().expect("position").elements() {
            if let Offset::Offset(offset) = partition.offset() {
                println!("position {name} {} {offset}", partition.topic());
            }
        }
    }
}

/// Uses a client for each topic, because the fetches of one client share a connection and wait for each other.
#[tokio::main(flavor = "current_thread")]
async fn read_with_rskafka(bootstrap: &str, name: &str, topic: &str, offset: i64) {
    let client = ClientBuilder::new(vec![bootstrap.to_owned()]).build().await.expect("client");
    let partition = client.partition_client(topic, 0, UnknownTopicHandling::Retry).await.expect("partition");
    let start = if offset == EARLIEST { StartOffset::Earliest } else { StartOffset::At(offset) };
    let mut stream = StreamConsumerBuilder::new(Arc::new(partition), start).build();
    while let Some(next) = stream.next().await {
        let (read, _) = next.unwrap_or_else(|error| panic!("failed to read {topic} from {offset}: {error}"));
        report(name, topic, read.offset, read.record.key.as_deref(), read.record.value.as_deref());
    }
}
