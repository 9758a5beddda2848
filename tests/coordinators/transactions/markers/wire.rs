//! Requests about one partition's transactions.

use std::time::Duration;

use model::Batches;
use protocol::Records;
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use testkit::{RawBatch, RawClient};
use tests::broken_batches::NOW;

/// The transactional bit in a batch's attributes.
const TRANSACTIONAL: i16 = 0x10;

/// A connection for requests about a single-partition topic.
pub(in crate::coordinators::transactions) struct Wire {
    client: RawClient,
    pub(in crate::coordinators::transactions) topic: String,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::coordinators::transactions) struct Marker {
    pub(in crate::coordinators::transactions) producer: (i64, i16),
    pub(in crate::coordinators::transactions) is_commit: bool,
    pub(in crate::coordinators::transactions) coordinator_epoch: i32,
    pub(in crate::coordinators::transactions) version: i8,
}

impl Marker {
    pub(in crate::coordinators::transactions) fn commit(producer_id: i64, epoch: i16) -> Self {
        Self { producer: (producer_id, epoch), is_commit: true, coordinator_epoch: 0, version: 0 }
    }

    pub(in crate::coordinators::transactions) fn abort(producer_id: i64, epoch: i16) -> Self {
        Self { is_commit: false, ..Self::commit(producer_id, epoch) }
    }
}

/// The result of a fetch.
#[derive(Debug)]
pub(in crate::coordinators::transactions) struct Fetched {
    pub(in crate::coordinators::transactions) high_watermark: i64,
    pub(in crate::coordinators::transactions) last_stable_offset: i64,
    /// Base offsets.
    pub(in crate::coordinators::transactions) batches: Vec<i64>,
    /// Where the next fetch begins.
    pub(in crate::coordinators::transactions) next: i64,
    /// Producer ids and first offsets.
    pub(in crate::coordinators::transactions) aborted: Option<Vec<(i64, i64)>>,
}

impl Wire {
    pub(in crate::coordinators::transactions) fn connect(bootstrap: &str, topic: &str) -> Self {
        let address = bootstrap.parse().unwrap();
        let client = RawClient::connect(address, "transactions", Duration::from_secs(90)).unwrap();
        Self { client, topic: topic.to_owned() }
    }

    /// Produces a batch and returns its offset or the error code.
    pub(in crate::coordinators::transactions) fn write(
        &mut self,
        producer: Option<(i64, i16)>,
        sequence: i32,
        values: &[&str],
    ) -> Result<i64, i16> {
        let mut batch = RawBatch::of(values, NOW);
        if let Some((id, epoch)) = producer {
            batch = RawBatch { attributes: TRANSACTIONAL, ..batch.by(id, epoch, sequence) };
        }
        let data = PartitionProduceData {
            index: 0,
            records: Records::Bytes(batch.encode()),
            ..PartitionProduceData::default()
        };
        let topic = TopicProduceData {
            name: (&*self.topic).into(),
            partition_data: vec![data],
            ..TopicProduceData::default()
        };
        let request = ProduceRequest {
            transactional_id: producer.map(|(id, _)| format!("by hand {id}").into()),
            acks: -1,
            timeout_ms: 60_000,
            topic_data: vec![topic],
            ..ProduceRequest::default()
        };
        let response = self.client.answer(&request, 9);
        let partition = &response.responses[0].partition_responses[0];
        if partition.error_code == 0 { Ok(partition.base_offset) } else { Err(partition.error_code) }
    }

    pub(in crate::coordinators::transactions) fn mark(&mut self, marker: Marker) -> i16 {
        self.mark_in(&self.topic.clone(), marker)
    }

    pub(in crate::coordinators::transactions) fn mark_in(&mut self, topic: &str, marker: Marker) -> i16 {
        let topics = vec![WritableTxnMarkerTopic {
            name: topic.into(),
            partition_indexes: vec![0],
            ..WritableTxnMarkerTopic::default()
        }];
        let marker = WritableTxnMarker {
            producer_id: marker.producer.0,
            producer_epoch: marker.producer.1,
            transaction_result: marker.is_commit,
            topics,
            coordinator_epoch: marker.coordinator_epoch,
            transaction_version: marker.version,
            ..WritableTxnMarker::default()
        };
        let request = WriteTxnMarkersRequest { markers: vec![marker], ..WriteTxnMarkersRequest::default() };
        let response = self.client.answer(&request, 2);
        response.markers[0].topics[0].partitions[0].error_code
    }

    pub(in crate::coordinators::transactions) fn fetch(
        &mut self,
        isolation_level: i8,
        offset: i64,
        max_wait_ms: i32,
    ) -> Fetched {
        let data = self.fetch_data(isolation_level, offset, max_wait_ms);
        assert_eq!(data.error_code, 0, "{data:?}");
        let Records::Bytes(bytes) = &data.records else { panic!("{data:?}") };
        let headers = Batches::new(bytes).map_while(Result::ok).map(|(header, _)| header);
        let headers: Vec<_> = headers.collect();
        let aborted = data.aborted_transactions;
        Fetched {
            high_watermark: data.high_watermark,
            last_stable_offset: data.last_stable_offset,
            batches: headers.iter().map(|header| header.base_offset.0).collect(),
            next: headers.last().map_or(offset, |last| last.next_offset().0),
            aborted: aborted.map(|it| it.iter().map(|it| (it.producer_id, it.first_offset)).collect()),
        }
    }

    fn fetch_data(&mut self, isolation_level: i8, offset: i64, max_wait_ms: i32) -> PartitionData {
        let partition = FetchPartition {
            partition: 0,
            current_leader_epoch: -1,
            fetch_offset: offset,
            last_fetched_epoch: -1,
            log_start_offset: -1,
            partition_max_bytes: 1 << 20,
            ..FetchPartition::default()
        };
        let topic =
            FetchTopic { topic: (&*self.topic).into(), partitions: vec![partition], ..FetchTopic::default() };
        let request = FetchRequest {
            replica_id: -1,
            max_wait_ms,
            min_bytes: 1,
            max_bytes: 1 << 20,
            isolation_level,
            session_epoch: -1,
            topics: vec![topic],
            ..FetchRequest::default()
        };
        let mut response = self.client.answer(&request, 12);
        response.responses.remove(0).partitions.remove(0)
    }

    /// All transactions that were aborted before `end`.
    pub(in crate::coordinators::transactions) fn all_aborted(&mut self, end: i64) -> Vec<(i64, i64)> {
        let (mut next, mut found) = (0, Vec::new());
        while next < end {
            let read = self.fetch(1, next, 0);
            assert!(read.next > next, "{read:?}");
            next = read.next;
            found.extend(read.aborted.unwrap());
        }
        found.sort_unstable();
        found.dedup();
        found
    }

    pub(in crate::coordinators::transactions) fn is_led(&mut self) -> bool {
        self.fetch_data(0, 0, 0).error_code == 0
    }

    /// Returns each producer's ID, epoch, last sequence, coordinator epoch and open transaction's first
    /// offset.
    pub(in crate::coordinators::transactions) fn describe(&mut self) -> Vec<(i64, i32, i32, i32, i64)> {
        let topic = TopicRequest {
            name: (&*self.topic).into(),
            partition_indexes: vec![0],
            ..TopicRequest::default()
        };
        let request = DescribeProducersRequest { topics: vec![topic], ..DescribeProducersRequest::default() };
        let response = self.client.answer(&request, 0);
        let producers = response.topics[0].partitions[0].active_producers.iter();
        let mut producers: Vec<_> = producers
            .map(|it| {
                let (id, epoch, sequence) = (it.producer_id, it.producer_epoch, it.last_sequence);
                (id, epoch, sequence, it.coordinator_epoch, it.current_txn_start_offset)
            })
            .collect();
        producers.sort_unstable();
        producers
    }

    /// Returns the end offset at this isolation level.
    pub(in crate::coordinators::transactions) fn latest(&mut self, isolation_level: i8) -> i64 {
        let partition = ListOffsetsPartition {
            current_leader_epoch: -1,
            timestamp: -1,
            ..ListOffsetsPartition::default()
        };
        let topic = ListOffsetsTopic {
            name: (&*self.topic).into(),
            partitions: vec![partition],
            ..ListOffsetsTopic::default()
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level,
            topics: vec![topic],
            ..ListOffsetsRequest::default()
        };
        self.client.answer(&request, 7).topics[0].partitions[0].offset
    }

    pub(in crate::coordinators::transactions) fn has_coordinator(&mut self, group: &str) -> bool {
        let request = FindCoordinatorRequest { key: group.into(), ..FindCoordinatorRequest::default() };
        self.client.answer(&request, 3).error_code == 0
    }

    /// Commits an offset of the topic's partition within a transaction.
    pub(in crate::coordinators::transactions) fn commit_offset(
        &mut self,
        group: &str,
        producer_id: i64,
        offset: i64,
    ) -> i16 {
        let partition = TxnOffsetCommitRequestPartition {
            partition_index: 0,
            committed_offset: offset,
            ..TxnOffsetCommitRequestPartition::default()
        };
        let topic = TxnOffsetCommitRequestTopic {
            name: (&*self.topic).into(),
            partitions: vec![partition],
            ..TxnOffsetCommitRequestTopic::default()
        };
        let request = TxnOffsetCommitRequest {
            transactional_id: format!("by hand {producer_id}").into(),
            group_id: group.into(),
            producer_id,
            producer_epoch: 0,
            topics: vec![topic],
            ..TxnOffsetCommitRequest::default()
        };
        self.client.answer(&request, 3).topics[0].partitions[0].error_code
    }

    /// Returns the error code and the committed offset.
    pub(in crate::coordinators::transactions) fn committed_offset(
        &mut self,
        group: &str,
        require_stable: bool,
    ) -> (i16, i64) {
        let topic = OffsetFetchRequestTopic {
            name: (&*self.topic).into(),
            partition_indexes: vec![0],
            ..OffsetFetchRequestTopic::default()
        };
        let request = OffsetFetchRequest {
            group_id: group.into(),
            topics: Some(vec![topic]),
            require_stable,
            ..OffsetFetchRequest::default()
        };
        let response = self.client.answer(&request, 7);
        if response.error_code != 0 {
            return (response.error_code, -1);
        }
        let partition = &response.topics[0].partitions[0];
        (partition.error_code, partition.committed_offset)
    }
}
