//! A transactional producer that gives the test control over each request to a real coordinator.

use std::collections::BTreeMap;

use model::{Compression, compress};
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{Records, UnknownTags};
use testkit::{Client, Coordinator, RawBatch, RawClient, Request};
use tests::broken_batches::NOW;
use tests::wait::until;

pub(crate) const CONCURRENT_TRANSACTIONS: i16 = 51;
/// The error that old clients receive instead.
pub(crate) const NOT_ENOUGH_REPLICAS: i16 = 19;
/// The transactional bit in a batch's attributes.
pub(crate) const TRANSACTIONAL: i16 = 0x10;
/// Long enough that a slow test never times out a transaction.
const TRANSACTION_TIMEOUT_MS: i32 = 600_000;

/// The client generation, as implied by its request versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientKind {
    /// Adds partitions explicitly and keeps its epoch.
    Old,
    /// The broker adds partitions implicitly, and each transaction has its own epoch.
    New,
}

pub(crate) struct Producer {
    /// For requests to the coordinator.
    client: Client,
    /// For writes, whose first response is under test.
    connection: RawClient,
    kind: ClientKind,
    pub(crate) transactional_id: String,
    pub(crate) id: i64,
    pub(crate) epoch: i16,
    /// The epoch and next sequence number for each topic's first partition.
    sequences: BTreeMap<String, (i16, i32)>,
}

impl Producer {
    pub(crate) fn start(bootstrap: &str, transactional_id: &str, kind: ClientKind) -> Self {
        let transactional_id = transactional_id.to_owned();
        let (client, connection) = (Client::new(bootstrap), RawClient::open(bootstrap.parse().unwrap()));
        let sequences = BTreeMap::new();
        let mut producer = Self { client, connection, kind, transactional_id, id: -1, epoch: -1, sequences };
        producer.init();
        producer
    }

    /// Reconnects after a broker restart.
    pub(crate) fn connect_again(&mut self, bootstrap: &str) {
        self.connection = RawClient::open(bootstrap.parse().unwrap());
    }

    /// Returns whether the last transaction is complete.
    pub(crate) fn is_complete(&mut self) -> bool {
        let request = DescribeTransactionsRequest {
            transactional_ids: vec![(&*self.transactional_id).into()],
            ..DescribeTransactionsRequest::default()
        };
        let state =
            self.call(&request, 0, |it| it.transaction_states[0].error_code).transaction_states.remove(0);
        state.error_code == 0 && state.transaction_state.starts_with("Complete")
    }

    /// Retries InitProducerId until the coordinator is available and has ended any open transaction.
    pub(crate) fn init(&mut self) {
        let request = InitProducerIdRequest {
            transactional_id: Some((&*self.transactional_id).into()),
            transaction_timeout_ms: TRANSACTION_TIMEOUT_MS,
            ..InitProducerIdRequest::default()
        };
        let response = self.call(&request, 4, |it| it.error_code);
        assert_eq!(response.error_code, 0, "{response:?}");
        (self.id, self.epoch) = (response.producer_id, response.producer_epoch);
    }

    /// Adds a topic's first `partitions` partitions to the transaction, waiting for the previous one to
    /// complete.
    pub(crate) fn add(&mut self, topic: &str, partitions: i32) {
        let topic = AddPartitionsToTxnTopic {
            name: topic.into(),
            partitions: (0..partitions).collect(),
            unknown_tags: UnknownTags::default(),
        };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: (&*self.transactional_id).into(),
            v3_and_below_producer_id: self.id,
            v3_and_below_producer_epoch: self.epoch,
            v3_and_below_topics: vec![topic],
            ..AddPartitionsToTxnRequest::default()
        };
        let first_error = |response: &AddPartitionsToTxnResponse| {
            let results =
                response.results_by_topic_v3_and_below.iter().flat_map(|it| &it.results_by_partition);
            results.map(|it| it.partition_error_code).find(|code| *code != 0).unwrap_or(0)
        };
        assert_eq!(first_error(&self.call(&request, 3, first_error)), 0);
    }

    /// Writes the same batch to the first `partitions` partitions and returns each offset or error code.
    pub(crate) fn try_write(
        &mut self,
        (topic, partitions): (&str, i32),
        sequence: i32,
        values: &[&str],
        codec: Compression,
    ) -> Vec<Result<i64, i16>> {
        let batch = RawBatch::of(values, NOW).by(self.id, self.epoch, sequence);
        let batch = RawBatch { attributes: TRANSACTIONAL, ..batch };
        let batch = match codec {
            Compression::None => batch,
            codec => batch.compressed(codec as i16, |plain| compress(codec, None, plain).unwrap()),
        };
        let data = |index| PartitionProduceData {
            index,
            records: Records::Bytes(batch.encode()),
            ..PartitionProduceData::default()
        };
        let topic = TopicProduceData {
            name: topic.into(),
            partition_data: (0..partitions).map(data).collect(),
            ..TopicProduceData::default()
        };
        let request = ProduceRequest {
            transactional_id: Some((&*self.transactional_id).into()),
            acks: -1,
            timeout_ms: 60_000,
            topic_data: vec![topic],
            ..ProduceRequest::default()
        };
        let answer = self.connection.answer(&request, if self.kind == ClientKind::Old { 9 } else { 12 });
        let mut partitions = answer.responses[0].partition_responses.clone();
        partitions.sort_by_key(|partition| partition.index);
        let outcome = |code, offset| if code == 0 { Ok(offset) } else { Err(code) };
        partitions.iter().map(|partition| outcome(partition.error_code, partition.base_offset)).collect()
    }

    /// Writes to the first partition, retrying while the previous transaction completes.
    pub(crate) fn write(&mut self, topic: &str, sequence: i32, values: &[&str]) -> Result<i64, i16> {
        let mut outcome = Err(CONCURRENT_TRANSACTIONS);
        until("the last transaction has ended", || {
            outcome = self.try_write((topic, 1), sequence, values, Compression::None).remove(0);
            ![Err(CONCURRENT_TRANSACTIONS), Err(NOT_ENOUGH_REPLICAS)].contains(&outcome)
        });
        let count = i32::try_from(values.len()).unwrap();
        self.sequences.insert(topic.to_owned(), (self.epoch, sequence + count));
        outcome
    }

    /// Returns the next sequence number for a topic's first partition.
    pub(crate) fn next_sequence(&self, topic: &str) -> i32 {
        self.sequences.get(topic).filter(|(epoch, _)| *epoch == self.epoch).map_or(0, |(_, next)| *next)
    }

    /// Ends the transaction, adopts the new epoch if there is one, and returns the error code.
    pub(crate) fn end(&mut self, is_commit: bool) -> i16 {
        let request = EndTxnRequest {
            transactional_id: (&*self.transactional_id).into(),
            producer_id: self.id,
            producer_epoch: self.epoch,
            committed: is_commit,
            ..EndTxnRequest::default()
        };
        let version = if self.kind == ClientKind::Old { 4 } else { 5 };
        let response = self.call(&request, version, |it| it.error_code);
        if response.error_code == 0 && self.kind == ClientKind::New {
            (self.id, self.epoch) = (response.producer_id, response.producer_epoch);
        }
        response.error_code
    }

    fn call<Q: Request>(
        &mut self,
        request: &Q,
        version: i16,
        error_code: impl Fn(&Q::Response) -> i16,
    ) -> Q::Response {
        self.client.call_coordinator(
            Coordinator::Transaction(&self.transactional_id),
            request,
            version,
            error_code,
        )
    }
}
