//! The applications of the Rust clients. routine CLIENT ROLE:NAME...      (see tests/scenarios/routine/applications.py)

use std::error::Error;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use futures::StreamExt;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext, Rebalance};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::message::OwnedMessage;
use rdkafka::producer::{BaseRecord, DeliveryResult, Producer, ProducerContext, ThreadedProducer};
use rdkafka::util::Timeout;
use rdkafka::{ClientConfig, ClientContext, Message};
use rskafka::client::ClientBuilder;
use rskafka::client::consumer::{StartOffset, StreamConsumerBuilder};
use rskafka::client::partition::{Compression, PartitionClient, UnknownTopicHandling};
use rskafka::record::Record;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// The application, not rskafka, chooses partitions. It uses those that the topics start with.
const RSKAFKA_PARTITIONS: i32 = 3;

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [client, applications @ ..] = &arguments[..] else { panic!("too few arguments") };
    thread::scope(|scope| {
        for application in applications {
            let (role, name) = application.split_once(':').expect("ROLE:NAME");
            for partition in 0..if client == "rskafka" { RSKAFKA_PARTITIONS } else { 1 } {
                scope.spawn(move || {
                    let outcome = match (client.as_str(), role) {
                        ("rdkafka", "producer") => produce(name),
                        ("rdkafka", "group") => consume(name, ""),
                        ("rdkafka", "rack") => consume(name, &setting("RACK")),
                        ("rdkafka", "exactly-once") => transact(name),
                        ("rskafka", "producer") => produce_with_rskafka(name, partition),
                        ("rskafka", "reader") => read_with_rskafka(name, partition),
                        _ => Err("unknown role".into()),
                    };
                    println!("fatal {name} {outcome:?}");
                });
            }
        }
    });
}

fn setting(key: &str) -> String {
    std::env::var(format!("ROUTINE_{key}")).expect(key)
}

fn pause() {
    thread::sleep(Duration::from_millis(setting("INTERVAL_MS").parse().expect("an interval")));
}

fn now_ms() -> i64 {
    UNIX_EPOCH.elapsed().expect("a time").as_millis() as i64
}

fn progress(name: &str, partition: i32, value: Option<&[u8]>) {
    println!("progress {name} {partition} {}", String::from_utf8_lossy(value.unwrap_or_default()));
}

/// Prints the deliveries and assignments of the named application.
struct Reporter(String);

impl ClientContext for Reporter {}

impl ProducerContext for Reporter {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        match result {
            Ok(record) => progress(&self.0, record.partition(), record.payload()),
            Err((error, _)) => println!("error {} {error}", self.0),
        }
    }
}

impl ConsumerContext for Reporter {
    fn post_rebalance(&self, _: &BaseConsumer<Self>, rebalance: &Rebalance<'_>) {
        if let Rebalance::Assign(_) = rebalance {
            println!("assigned {}", self.0);
        }
    }
}

fn config(key: &str, value: &str) -> ClientConfig {
    ClientConfig::new().set("bootstrap.servers", setting("BOOTSTRAP")).set(key, value).clone()
}

fn produce(name: &str) -> Outcome {
    let producer: ThreadedProducer<_> =
        config("enable.idempotence", "true").create_with_context(Reporter(name.into()))?;
    loop {
        let value = now_ms().to_string();
        for key in setting("KEYS").split(',') {
            if let Err((error, _)) = producer.send(BaseRecord::to("output").key(key).payload(&value)) {
                println!("error {name} {error}");
            }
        }
        if let Some((_, reason)) = producer.client().fatal_error() {
            return Err(reason.into());
        }
        pause();
    }
}

fn subscribe(name: &str, mut config: ClientConfig) -> KafkaResult<BaseConsumer<Reporter>> {
    let consumer: BaseConsumer<_> =
        config.set("group.id", name).create_with_context(Reporter(name.into()))?;
    consumer.subscribe(&["input"])?;
    Ok(consumer)
}

fn poll(consumer: &BaseConsumer<Reporter>, timeout: Duration) -> KafkaResult<Option<OwnedMessage>> {
    match consumer.poll(timeout).transpose() {
        Err(KafkaError::MessageConsumption(error)) => {
            println!("error {} {error}", consumer.context().0);
            Ok(None)
        }
        result => Ok(result?.map(|record| record.detach())),
    }
}

fn consume(name: &str, rack: &str) -> Outcome {
    let consumer = subscribe(name, config("client.rack", rack))?;
    loop {
        if let Some(record) = poll(&consumer, Duration::from_secs(1))? {
            progress(name, record.partition(), record.payload());
        }
    }
}

fn retry(name: &str, call: impl Fn() -> KafkaResult<()>) -> KafkaResult<()> {
    loop {
        match call() {
            Err(KafkaError::Transaction(error)) if error.is_retriable() => println!("error {name} {error}"),
            result => return result,
        }
    }
}

fn transact(name: &str) -> Outcome {
    let producer: ThreadedProducer<_> = config("transactional.id", name).create()?;
    retry(name, || producer.init_transactions(Timeout::Never))?;
    let consumer = subscribe(name, config("enable.auto.commit", "false"))?;
    let commit = |records: &[OwnedMessage]| {
        for record in records {
            let [key, value] = [record.key(), record.payload()].map(Option::unwrap_or_default);
            producer.send(BaseRecord::to("output").key(key).payload(value)).map_err(|(error, _)| error)?;
        }
        let (offsets, group) = (consumer.position()?, consumer.group_metadata().expect("a group"));
        retry(name, || producer.send_offsets_to_transaction(&offsets, &group, Timeout::Never))?;
        retry(name, || producer.commit_transaction(Timeout::Never))
    };
    let mut records = Vec::new();
    loop {
        pause();
        while let Some(record) = poll(&consumer, Duration::from_millis(5))? {
            records.push(record);
        }
        if records.is_empty() {
            continue;
        }
        producer.begin_transaction()?;
        if let Err(error) = commit(&records) {
            println!("error {name} {error}");
            // Fails if the error was fatal.
            retry(name, || producer.abort_transaction(Timeout::Never))?;
        } else {
            records.drain(..).for_each(|record| progress(name, record.partition(), record.payload()));
        }
    }
}

async fn connect_rskafka(topic: &str, partition: i32) -> Outcome<PartitionClient> {
    let client =
        ClientBuilder::new(setting("BOOTSTRAP").split(',').map(Into::into).collect()).build().await?;
    Ok(client.partition_client(topic, partition, UnknownTopicHandling::Retry).await?)
}

#[tokio::main(flavor = "current_thread")]
async fn produce_with_rskafka(name: &str, partition: i32) -> Outcome {
    let client = connect_rskafka("output", partition).await?;
    loop {
        let value = Some(now_ms().to_string().into_bytes());
        let timestamp = chrono::DateTime::from_timestamp_millis(now_ms()).expect("a time");
        let record = Record { key: None, value: value.clone(), headers: [].into(), timestamp };
        match client.produce(vec![record], Compression::default()).await {
            Ok(_) => progress(name, partition, value.as_deref()),
            Err(error) => println!("error {name} {error}"),
        }
        pause();
    }
}

#[tokio::main(flavor = "current_thread")]
async fn read_with_rskafka(name: &str, partition: i32) -> Outcome {
    let client = Arc::new(connect_rskafka("input", partition).await?);
    let mut stream = StreamConsumerBuilder::new(client, StartOffset::Latest).build();
    while let Some(next) = stream.next().await {
        progress(name, partition, next?.0.record.value.as_deref());
    }
    Err("the stream ended".into())
}
