//! Regression tests for transaction bugs that Apache Kafka had. `docs/development/reliability.md` lists each bug with its
//! tests, here and elsewhere.

use bytes::Bytes;
use model::{BatchBuilder, Compression};
use protocol::records::transaction::transaction_log::{TransactionLogKey, TransactionLogValue};
use protocol::{Encoder, Message};
use testkit::RawClient;
use testkit::requests;
use tests::broken_batches::NOW;
use tests::reader::Reader;
use tests::subject::{KEEPS_OLD_RECORDS, Subject, unique};
use tests::wait::until;

use super::markers::wire::Wire;
use super::producer::{self, ClientKind, Producer};

const INVALID_PRODUCER_EPOCH: i16 = 47;
const INVALID_TXN_STATE: i16 = 48;
const PRODUCER_FENCED: i16 = 90;

/// Returns the partition's end offset at both isolation levels. They are equal if no transaction is open.
pub(super) fn ends(subject: &Subject, topic: &str) -> (i64, i64) {
    let mut wire = Wire::connect(&subject.bootstrap(), topic);
    (wire.latest(1), wire.latest(0))
}

/// A batch that arrives after its transaction has ended would start a hanging transaction.
#[test]
fn kafka_14402_a_late_batch_does_not_begin_a_transaction_that_hangs() {
    let subject = Subject::start_with(&[KEEPS_OLD_RECORDS]);
    for (client, refusal) in [(ClientKind::Old, INVALID_TXN_STATE), (ClientKind::New, INVALID_PRODUCER_EPOCH)]
    {
        let topic = subject.create_topic("late", 1, &[]);
        let mut producer = Producer::start(&subject.bootstrap(), &unique("late"), client);
        if client == ClientKind::Old {
            producer.add(&topic, 1);
        }
        assert_eq!(producer.write(&topic, 0, &["a"]), Ok(0));
        let before = producer.epoch;
        assert_eq!(producer.end(true), 0);
        until("the marker is there", || ends(&subject, &topic) == (2, 2));
        let next = std::mem::replace(&mut producer.epoch, before);
        assert_eq!(producer.write(&topic, 1, &["late"]), Err(refusal), "{client:?}");
        assert_eq!(ends(&subject, &topic), (2, 2), "nothing is open");
        producer.epoch = next;
        if client == ClientKind::Old {
            producer.add(&topic, 1);
        }
        let sequence = i32::from(client == ClientKind::Old);
        assert_eq!(producer.write(&topic, sequence, &["b"]), Ok(2), "{client:?}");
        assert_eq!(producer.end(true), 0);
        until("the marker is there", || ends(&subject, &topic) == (4, 4));
    }
}

/// A delayed EndTxn would commit half of the next transaction.
#[test]
fn kip_890_a_late_end_does_not_end_the_next_transaction() {
    let subject = Subject::start_with(&[KEEPS_OLD_RECORDS]);
    let topic = subject.create_topic("late-end", 1, &[]);
    let mut producer = Producer::start(&subject.bootstrap(), &unique("late-end"), ClientKind::New);
    for round in 0..2 {
        assert_eq!(producer.write(&topic, 0, &["a"]), Ok(round * 2));
        assert_eq!(producer.end(true), 0);
    }
    assert_eq!(producer.write(&topic, 0, &["first half"]), Ok(4));
    for late in 0..producer.epoch {
        let next = std::mem::replace(&mut producer.epoch, late);
        assert_eq!(producer.end(true), PRODUCER_FENCED);
        producer.epoch = next;
    }
    assert_eq!(ends(&subject, &topic), (4, 5), "it is open");
    assert_eq!(producer.write(&topic, 1, &["second half"]), Ok(5));
    assert_eq!(producer.end(false), 0);
    until("the marker is there", || ends(&subject, &topic) == (7, 7));
}

/// Epochs run out after 32,766 transactions. The producer continues with a new ID, and nothing is lost or
/// duplicated.
#[test]
fn kafka_18660_producer_continues_after_epoch_overflow() {
    let mut subject = Subject::start_with(&[KEEPS_OLD_RECORDS, "transaction.state.log.num.partitions=1"]);
    let (ids, topic) = ([unique("old"), unique("new")], subject.create_topic("epochs", 1, &[]));
    let bootstrap = subject.bootstrap();
    let producers = ids.each_ref().map(|id| Producer::start(&bootstrap, id, ClientKind::New));
    for producer in &producers {
        set_epoch(&bootstrap, producer, 32_760);
    }
    // The coordinator trusts the records in its topic when it loads them.
    subject.kill();
    let subject = subject.restart();
    let mut values = Vec::new();
    for (transactional_id, kind) in ids.iter().zip([ClientKind::Old, ClientKind::New]) {
        let mut producer = Producer::start(&subject.bootstrap(), transactional_id, kind);
        let first_id = producer.id;
        assert_eq!(producer.epoch, 32_761);
        for round in 0..10 {
            if kind == ClientKind::Old {
                producer.add(&topic, 1);
            }
            let value = format!("{kind:?} {round}");
            producer.write(&topic, 0, &[&value]).unwrap();
            assert_eq!(producer.end(round % 3 != 2), 0);
            if round % 3 != 2 {
                values.push(value);
            }
            if kind == ClientKind::Old {
                producer.init();
            }
        }
        assert!(producer.id != first_id && (0..20).contains(&producer.epoch), "epoch {}", producer.epoch);
    }
    until("all markers are there", || ends(&subject, &topic).0 == ends(&subject, &topic).1);
    assert_eq!(committed(&subject, &topic), values);
}

pub(super) fn committed(subject: &Subject, topic: &str) -> Vec<String> {
    Reader::new(topic).values(&mut subject.client())
}

/// Sets a producer's epoch by writing directly to `__transaction_state`, as an administrator may.
fn set_epoch(bootstrap: &str, producer: &Producer, epoch: i16) {
    let encode = |number: i16, write: &dyn Fn(&mut Encoder)| {
        let mut out = Encoder::default();
        out.put(&number.to_be_bytes());
        write(&mut out);
        out.into_bytes()
    };
    let key =
        TransactionLogKey { transactional_id: (&*producer.transactional_id).into(), ..Default::default() };
    let value = TransactionLogValue {
        producer_id: producer.id,
        producer_epoch: epoch,
        transaction_timeout_ms: 60_000,
        transaction_status: 0,
        transaction_partitions: None,
        transaction_last_update_timestamp_ms: NOW,
        transaction_start_timestamp_ms: -1,
        ..TransactionLogValue::default()
    };
    let key: Bytes = encode(0, &|out| key.write(out, 0).unwrap());
    let value: Bytes = encode(1, &|out| value.write(out, 1).unwrap());
    let mut batch = BatchBuilder::new();
    batch.push(NOW, Some(&key), Some(&value), &[]);
    let mut admin = RawClient::open_as(bootstrap.parse().unwrap(), "__admin_client");
    admin.produce(&requests::produce("__transaction_state", 0, batch.build())).unwrap();
}

/// In Kafka, another request reused the buffer of a compressed batch that was awaiting the coordinator's
/// verification.
#[test]
fn kafka_15653_compressed_batches_pass_verification_intact() {
    const PARTITIONS: i32 = 4;
    const ROUNDS: usize = 15;
    let subject = Subject::start_with(&[KEEPS_OLD_RECORDS]);
    let topic = subject.create_topic("compressed", PARTITIONS as u32, &[]);
    let bootstrap = subject.bootstrap();
    let writers: Vec<_> = Compression::ALL
        .into_iter()
        .flat_map(|codec| [(codec, ClientKind::Old), (codec, ClientKind::New)])
        .map(|(codec, kind)| {
            let (bootstrap, topic) = (bootstrap.clone(), topic.clone());
            std::thread::spawn(move || {
                let mut producer = Producer::start(&bootstrap, &unique("compressing"), kind);
                let mut sequence = 0;
                for round in 0..ROUNDS {
                    if kind == ClientKind::Old {
                        producer.add(&topic, PARTITIONS);
                    }
                    let value = format!("{codec} {kind:?} {round} {}", "x".repeat(500 + round));
                    let mut written = Vec::new();
                    until("it is written", || {
                        written = producer.try_write((&topic, PARTITIONS), sequence, &[&*value; 20], codec);
                        written.iter().all(|outcome| *outcome != Err(producer::CONCURRENT_TRANSACTIONS))
                    });
                    assert!(written.iter().all(Result::is_ok), "{written:?}");
                    assert_eq!(producer.end(true), 0);
                    sequence = if kind == ClientKind::Old { sequence + 20 } else { 0 };
                }
            })
        })
        .collect();
    let count = writers.len() * ROUNDS * 20 * PARTITIONS as usize;
    writers.into_iter().for_each(|writer| writer.join().unwrap());
    let reader = Reader::new(&topic);
    let committed =
        || (0..PARTITIONS).flat_map(|index| reader.partition(index).values(&mut subject.client()));
    until("all markers are there", || committed().count() == count);
    let whole = |line: String| {
        let round: usize = line.split(' ').nth(2).unwrap().parse().unwrap();
        line.ends_with(&"x".repeat(500 + round))
    };
    assert!(committed().all(whole));
}

/// Every test named in the list of known bugs exists.
#[test]
fn the_page_of_known_bugs_names_tests_that_exist() {
    let root = tests::dir().parent().unwrap();
    let page = std::fs::read_to_string(root.join("docs/development/reliability.md")).unwrap();
    let section = page.split("## Bugs that Apache Kafka had").nth(1).expect("the section");
    let rows = section.lines().filter(|line| line.starts_with("| KAFKA-") || line.starts_with("| KIP-"));
    let mut count = 0;
    for row in rows {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let quoted: Vec<&str> = cells[3].split('`').skip(1).step_by(2).collect();
        let (file, tests) = quoted.split_first().unwrap();
        let text = std::fs::read_to_string(root.join(file)).unwrap_or_else(|error| panic!("{file}: {error}"));
        assert!(!tests.is_empty(), "{row}");
        for test in tests {
            assert!(
                text.contains(&format!("fn {test}(")) || text.contains(&format!("    {test},")),
                "{test}"
            );
        }
        count += 1;
    }
    assert!(count >= 5, "{count} rows");
}
