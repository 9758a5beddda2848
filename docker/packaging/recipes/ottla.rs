//! A broker for each Rust test. Copy this file to `tests/`, put `ottla` on the PATH, and add `rdkafka` and `serde_json` to the
//! dev-dependencies.

use std::error::Error;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::{ClientConfig, Message};

/// A broker that stops when it is dropped.
struct Ottla {
    child: Child,
    kafka: String,
}

impl Ottla {
    fn start(args: &[&str]) -> Result<Self, Box<dyn Error>> {
        let mut command = Command::new("ottla");
        command.args(["serve", "--ephemeral", "--stop-with-stdin"]).args(args);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let line = BufReader::new(child.stdout.take().ok_or("no stdout")?).lines().next();
        let ready: serde_json::Value = serde_json::from_str(&line.ok_or("ottla failed to start")??)?;
        Ok(Self { child, kafka: ready["kafka"].as_str().ok_or("no address")?.to_owned() })
    }
}

impl Drop for Ottla {
    fn drop(&mut self) {
        // `wait` closes stdin, which stops the broker. `kill` would leave the temporary directory behind.
        drop(self.child.wait());
    }
}

#[test]
fn a_group_reads_a_record() -> Result<(), Box<dyn Error>> {
    let ottla = Ottla::start(&["--topic", "orders"])?;
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", &ottla.kafka);

    let producer: BaseProducer = config.create()?;
    producer.send(BaseRecord::<(), str>::to("orders").payload("hello")).map_err(|(error, _)| error)?;
    producer.flush(Duration::from_secs(60))?;

    config.set("group.id", "test").set("auto.offset.reset", "earliest");
    let consumer: BaseConsumer = config.create()?;
    consumer.subscribe(&["orders"])?;
    // `poll` also returns `None` after it has handled a rebalance.
    let record = (0..60).find_map(|_| consumer.poll(Duration::from_secs(1))).ok_or("no record")??;
    assert_eq!(record.payload(), Some(&b"hello"[..]));
    Ok(())
}
