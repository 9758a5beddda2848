//! The binary format of the records.

use std::collections::BTreeSet;

use model::{Millis, ProducerEpoch, ProducerId, TopicPartition};

use crate::txn::transaction::Transaction;
use crate::txn::{TransactionState, TransactionVersion, records};

fn ongoing() -> Transaction {
    Transaction {
        producer_id: ProducerId(5),
        previous_producer_id: ProducerId(4),
        next_producer_id: ProducerId(6),
        producer_epoch: ProducerEpoch(2),
        last_producer_epoch: ProducerEpoch::NONE,
        timeout_ms: 60_000,
        state: TransactionState::Ongoing,
        partitions: BTreeSet::from([TopicPartition::new("u", 1), TopicPartition::new("t", 0)]),
        started_at: Some(Millis(7)),
        updated_at: Millis(8),
        client_version: TransactionVersion::V2,
    }
}

#[test]
fn transaction_records_round_trip() {
    let record = records::record("id", &ongoing(), TransactionVersion::V2);
    assert_eq!(&record.key[..], [0, 0, 0, 2, b'i', b'd']);
    let read = records::decode(&record.key, record.value.as_deref()).unwrap();
    assert_eq!((&*read.0, read.1), ("id", Some(ongoing())));
}

#[test]
fn records_of_version_0_have_no_tags() {
    let record = records::record("id", &ongoing(), TransactionVersion::V0);
    let value = record.value.unwrap();
    assert_eq!(value[..2], [0, 0]);
    let read = records::decode(&record.key, Some(&value)).unwrap().1.unwrap();
    let expected = Transaction {
        previous_producer_id: ProducerId::NONE,
        next_producer_id: ProducerId::NONE,
        client_version: TransactionVersion::V0,
        ..ongoing()
    };
    assert_eq!(read, expected);
}

#[test]
fn unreadable_records_are_skipped() {
    let record = records::record("id", &ongoing(), TransactionVersion::V2);
    let value = record.value.unwrap();
    assert_eq!(records::decode(&[0, 1, 0, 0], Some(&value)), None, "another kind");
    assert_eq!(records::decode(&[0], None), None);
    for length in 0..value.len() {
        assert_eq!(records::decode(&record.key, Some(&value[..length])), None, "{length}");
    }
    assert_eq!(records::decode(&record.key, None).unwrap().1, None, "a tombstone");
}
