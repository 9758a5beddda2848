//! The records of `__transaction_state`, as Kafka 4.3 writes them.
//!
//! Key: type 0 (int16) and the transactional id. Value: version (int16; 1 since `transaction.version` 1) and the state.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use model::{Millis, ProducerEpoch, ProducerId, TopicPartition};
use protocol::records::transaction::transaction_log::{
    PartitionsSchema, TransactionLogKey, TransactionLogValue,
};
use protocol::{Message, Str};

use super::transaction::Transaction;
use super::{TransactionState, TransactionVersion};
use crate::record_codec::{encode, split_number};
use crate::shard::CoordinatorRecord;

const KEY_TYPE: i16 = 0;
const VALUE_VERSION_WITH_TAGS: i16 = 1;

/// Decodes a record. Returns `None` for other record types and malformed records. The inner `None` is a
/// tombstone.
pub(super) fn decode(key: &[u8], value: Option<&[u8]>) -> Option<(Str, Option<Transaction>)> {
    let (KEY_TYPE, key) = split_number(key)? else { return None };
    let key = TransactionLogKey::from_bytes(key, 0).ok()?;
    let Some(value) = value else { return Some((key.transactional_id, None)) };
    let (version, value) = split_number(value)?;
    let value = TransactionLogValue::from_bytes(value, version).ok()?;
    Some((key.transactional_id, Some(transaction(&value)?)))
}

fn transaction(value: &TransactionLogValue) -> Option<Transaction> {
    let topics = value.transaction_partitions.iter().flatten();
    let partitions = topics.flat_map(|of| {
        let topic: Arc<str> = Arc::from(&*of.topic);
        of.partition_ids.iter().map(move |&partition| TopicPartition::new(Arc::clone(&topic), partition))
    });
    Some(Transaction {
        producer_id: ProducerId(value.producer_id),
        previous_producer_id: ProducerId(value.previous_producer_id),
        next_producer_id: ProducerId(value.next_producer_id),
        producer_epoch: ProducerEpoch(value.producer_epoch),
        last_producer_epoch: ProducerEpoch::NONE,
        timeout_ms: value.transaction_timeout_ms,
        state: TransactionState::from_id(value.transaction_status)?,
        partitions: partitions.collect(),
        started_at: Some(value.transaction_start_timestamp_ms).filter(|&at| at >= 0).map(Millis),
        updated_at: Millis(value.transaction_last_update_timestamp_ms),
        client_version: TransactionVersion::from_level(value.client_transaction_version),
    })
}

pub(super) fn record(
    transactional_id: &str,
    transaction: &Transaction,
    version: TransactionVersion,
) -> CoordinatorRecord {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for of in &transaction.partitions {
        topics.entry(&of.topic).or_default().push(of.partition);
    }
    let topics = topics.into_iter().map(|(topic, partition_ids)| PartitionsSchema {
        topic: Str::from(topic),
        partition_ids,
        ..PartitionsSchema::default()
    });
    let mut value = TransactionLogValue {
        producer_id: transaction.producer_id.0,
        producer_epoch: transaction.producer_epoch.0,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: transaction.state.id(),
        transaction_partitions: (transaction.state != TransactionState::Empty).then(|| topics.collect()),
        transaction_last_update_timestamp_ms: transaction.updated_at.0,
        transaction_start_timestamp_ms: transaction.started_at.map_or(-1, |at| at.0),
        ..TransactionLogValue::default()
    };
    let mut value_version = 0;
    if version >= TransactionVersion::V1 {
        value_version = VALUE_VERSION_WITH_TAGS;
        value.client_transaction_version = transaction.client_version.level();
        value.previous_producer_id = transaction.previous_producer_id.0;
        value.next_producer_id = transaction.next_producer_id.0;
    }
    CoordinatorRecord {
        key: key(transactional_id),
        value: Some(encode(value_version, &value, value_version)),
    }
}

pub(super) fn tombstone(transactional_id: &str) -> CoordinatorRecord {
    CoordinatorRecord { key: key(transactional_id), value: None }
}

fn key(transactional_id: &str) -> Bytes {
    let key =
        TransactionLogKey { transactional_id: Str::from(transactional_id), ..TransactionLogKey::default() };
    encode(KEY_TYPE, &key, 0)
}
