//! Producer ids and transactions.

use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::list_transactions::ListTransactionsRequest;
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use security::acl::Operation::{Alter, ClusterAction, Describe, IdempotentWrite, Read, Write};
use security::acl::ResourceType::{Cluster, Group, Topic, TransactionalId};

use crate::authorization::case::Case;
use crate::authorization::fixture::{Fixture, Producer, init_producer_id};

pub(super) fn descriptions() -> Vec<Case<'static>> {
    let describe = |_| new!(DescribeTransactionsRequest { transactional_ids: vec!["open".into()] });
    vec![
        Case::new(&[(Describe, TransactionalId)], describe),
        Case::filtered(&[(Describe, Topic)], describe, |response| {
            !response.transaction_states[0].topics.is_empty()
        }),
        Case::filtered(
            &[(Describe, TransactionalId)],
            |_| ListTransactionsRequest::default(),
            |response| !response.transaction_states.is_empty(),
        ),
    ]
}

pub(super) fn writes(fixture: &Fixture) -> Vec<Case<'_>> {
    let Producer { name, id: producer_id, epoch: producer_epoch } = fixture.idle;
    let topics = || vec![new!(AddPartitionsToTxnTopic { name: "data".into(), partitions: vec![0] })];
    let as_producer = new!(AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: name.into(),
        v3_and_below_producer_id: producer_id,
        v3_and_below_producer_epoch: producer_epoch,
        v3_and_below_topics: topics(),
    });
    let transaction = new!(AddPartitionsToTxnTransaction {
        transactional_id: name.into(),
        producer_id,
        producer_epoch,
        topics: topics()
    });
    let as_broker = new!(AddPartitionsToTxnRequest { transactions: vec![transaction] });
    let write = (Write, TransactionalId);
    vec![
        Case::new(&[write], |_| init_producer_id(Some("new"))),
        Case::new(&[(IdempotentWrite, Cluster)], |_| init_producer_id(None)),
        Case::new(&[write, (Write, Topic)], move |_| as_producer.clone()).until(3),
        Case::new(&[(ClusterAction, Cluster)], move |_| as_broker.clone()).since(4),
        Case::new(&[write, (Read, Group)], move |_| {
            let (transactional_id, group_id) = (name.into(), "transactional".into());
            new!(AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id })
        }),
        Case::new(&[write, (Read, Group), (Read, Topic)], move |_| {
            let (transactional_id, group_id) = (name.into(), "transactional".into());
            let (topic_id, partitions) = (fixture.data.id, vec![TxnOffsetCommitRequestPartition::default()]);
            let topics =
                vec![new!(TxnOffsetCommitRequestTopic { name: "data".into(), topic_id, partitions })];
            new!(TxnOffsetCommitRequest { transactional_id, producer_id, producer_epoch, group_id, topics })
        }),
        Case::new(&[write], |_| {
            let Producer { name, id: producer_id, epoch: producer_epoch } = fixture.ending;
            new!(EndTxnRequest { transactional_id: name.into(), producer_id, producer_epoch })
        }),
        Case::new(&[(Alter, Cluster)], |_| {
            let topics =
                vec![new!(WritableTxnMarkerTopic { name: "written".into(), partition_indexes: vec![0] })];
            new!(WriteTxnMarkersRequest {
                markers: vec![new!(WritableTxnMarker { producer_id: 1 << 40, topics })]
            })
        }),
    ]
}
