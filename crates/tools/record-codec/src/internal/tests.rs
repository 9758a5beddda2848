use protocol::Message;
use protocol::every::{self, Visitor};
use protocol::records::group::consumer_group_member_metadata::{
    ClassicMemberMetadata, ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue,
};
use protocol::records::group::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use protocol::records::transaction::transaction_log::{
    PartitionsSchema, TransactionLogKey, TransactionLogValue,
};
use serde_json::Value;

use super::InternalTopic::{ConsumerOffsets, ShareGroupState, TransactionState};
use super::*;

fn key<M: Message>(key: &M) -> Vec<u8> {
    [&M::API_KEY.to_be_bytes()[..], &key.to_bytes(0).unwrap()].concat()
}

fn value<M: Message>(value: &M, version: i16) -> Vec<u8> {
    [&version.to_be_bytes()[..], &value.to_bytes(version).unwrap()].concat()
}

fn text(topic: InternalTopic, part: Part, key: &[u8], value: &[u8]) -> String {
    String::from_utf8(topic.decode(part, Some(key), Some(value)).unwrap().unwrap().to_vec()).unwrap()
}

fn commit() -> (Vec<u8>, Vec<u8>) {
    let group = "bill\"ing".into();
    (
        key(&OffsetCommitKey { group, topic: "orders".into(), partition: 2, ..Default::default() }),
        value(&OffsetCommitValue { offset: 7, commit_timestamp: 9, ..Default::default() }, 4),
    )
}

#[test]
fn offset_commit_has_the_field_names_of_kafka() {
    let (key, value) = commit();
    let key_fields = r#""group":"bill\"ing","topic":"orders","partition":2"#;
    let fields = r#""offset":7,"leaderEpoch":-1,"metadata":"","commitTimestamp":9"#;
    assert_eq!(
        text(ConsumerOffsets, Part::Key, &key, &value),
        format!(r#"{{"type":"OffsetCommit",{key_fields}}}"#)
    );
    assert_eq!(
        text(ConsumerOffsets, Part::Value, &key, &value),
        format!(r#"{{"recordVersion":4,{fields}}}"#)
    );
    let start = format!(r#"{{"key":{{"type":1,"data":{{{key_fields}}}}},"value":"#);
    assert_eq!(
        ConsumerOffsets.format_as_kafka(&key, Some(&value)).unwrap(),
        format!(r#"{start}{{"version":4,"data":{{{fields}}}}}}}"#)
    );
    assert_eq!(ConsumerOffsets.format_as_kafka(&key, None).unwrap(), start + "null}");
    assert_eq!(ConsumerOffsets.decode(Part::Value, Some(&key), None), Ok(None));
}

#[test]
fn tagged_fields_keep_their_position_and_states_get_names() {
    let partitions = PartitionsSchema { topic: "t".into(), partition_ids: vec![0, 3], ..Default::default() };
    let log = TransactionLogValue {
        previous_producer_id: 4,
        next_producer_id: 5,
        transaction_status: 1,
        transaction_partitions: Some(vec![partitions]),
        client_transaction_version: 2,
        ..Default::default()
    };
    assert_eq!(
        text(TransactionState, Part::Value, &key(&TransactionLogKey::default()), &value(&log, 1)),
        concat!(
            r#"{"recordVersion":1,"producerId":0,"previousProducerId":4,"nextProducerId":5,"producerEpoch":0,"#,
            r#""transactionTimeoutMs":0,"transactionStatus":1,"transactionStatusName":"Ongoing","#,
            r#""transactionPartitions":[{"topic":"t","partitionIds":[0,3]}],"transactionLastUpdateTimestampMs":0,"#,
            r#""transactionStartTimestampMs":0,"clientTransactionVersion":2}"#
        )
    );
}

#[test]
fn tagged_struct_is_an_object_or_null() {
    let key = key(&ConsumerGroupMemberMetadataKey::default());
    let decoded = |classic_member_metadata| {
        let member = ConsumerGroupMemberMetadataValue { classic_member_metadata, ..Default::default() };
        let text = text(ConsumerOffsets, Part::Value, &key, &value(&member, 0));
        serde_json::from_str::<Value>(&text).unwrap()["classicMemberMetadata"].clone()
    };
    let classic = ClassicMemberMetadata { session_timeout_ms: 45, ..Default::default() };
    assert_eq!(decoded(Some(Box::new(classic)))["sessionTimeoutMs"], 45);
    assert_eq!(decoded(None), Value::Null);
}

#[test]
fn every_record_type_and_version_of_the_protocol_is_decoded() {
    struct Check(usize);
    impl Visitor for Check {
        fn visit<M: Message>(&mut self) {
            let path = std::any::type_name::<M>();
            let topics = [
                ("::group::", ConsumerOffsets),
                ("::transaction::", TransactionState),
                ("::share::", ShareGroupState),
            ];
            let Some((_, topic)) = topics.into_iter().find(|(module, _)| path.contains(module)) else {
                return;
            };
            let texts: Vec<String> = if M::NAME.ends_with("Key") {
                vec![text(topic, Part::Key, &key(&M::default()), &[])]
            } else {
                let number = M::API_KEY.to_be_bytes();
                let decode = |version| text(topic, Part::Value, &number, &value(&M::default(), version));
                (M::VERSION_MIN..=M::VERSION_MAX).map(decode).collect()
            };
            assert!(texts.iter().all(|text| serde_json::from_str::<Value>(text).is_ok()), "{texts:?}");
            self.0 += 1;
        }
    }
    let mut check = Check(0);
    every::visit(&mut check);
    let types = [ConsumerOffsets, TransactionState, ShareGroupState].map(|topic| topic.record_types().len());
    assert_eq!(check.0, 2 * types.iter().sum::<usize>());
}

#[test]
fn malformed_and_unknown_records_are_errors() {
    let (key, value) = commit();
    let error =
        |key: &[u8], value: &[u8]| ConsumerOffsets.decode(Part::Value, Some(key), Some(value)).unwrap_err().0;
    (0..value.len()).for_each(|length| drop(error(&key, &value[..length])));
    assert!(error(&key, &[&value[..], &[0]].concat()).contains("1 bytes are left"));
    assert_eq!(error(&[0, 99], &value), "unknown record type 99");
    assert_eq!(error(&key, &[0, 9]), "unknown version 9 of OffsetCommitValue");
    // A group with 2,147,483,647 members, and no data for them.
    let group = [0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 255, 255, 127, 255, 255, 255];
    assert!(error(&[0, 2], &group).contains("ends before"));
}
