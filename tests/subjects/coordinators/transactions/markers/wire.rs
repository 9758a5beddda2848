//! Requests about one partition's transactions.

use model::{Batches, ErrorCode};
use protocol::Records;
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use protocol::messages::produce::ProduceRequest;
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use testkit::requests::{self, LATEST};
use testkit::{RawBatch, RawClient};
use tests::broken_batches::NOW;

/// The transactional bit in a batch's attributes.
const TRANSACTIONAL: i16 = 0x10;

/// A connection for requests about a single-partition topic.
pub(in crate::subjects::coordinators::transactions) struct Wire {
    client: RawClient,
    pub(in crate::subjects::coordinators::transactions) topic: String,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::subjects::coordinators::transactions) struct Marker {
    pub(in crate::subjects::coordinators::transactions) producer: (i64, i16),
    pub(in crate::subjects::coordinators::transactions) is_commit: bool,
    pub(in crate::subjects::coordinators::transactions) coordinator_epoch: i32,
    pub(in crate::subjects::coordinators::transactions) version: i8,
}

impl Marker {
    pub(in crate::subjects::coordinators::transactions) fn commit(producer_id: i64, epoch: i16) -> Self {
        Self { producer: (producer_id, epoch), is_commit: true, coordinator_epoch: 0, version: 0 }
    }

    pub(in crate::subjects::coordinators::transactions) fn abort(producer_id: i64, epoch: i16) -> Self {
        Self { is_commit: false, ..Self::commit(producer_id, epoch) }
    }
}

/// The result of a fetch.
#[derive(Debug)]
pub(in crate::subjects::coordinators::transactions) struct Fetched {
    pub(in crate::subjects::coordinators::transactions) high_watermark: i64,
    pub(in crate::subjects::coordinators::transactions) last_stable_offset: i64,
    /// Base offsets.
    pub(in crate::subjects::coordinators::transactions) batches: Vec<i64>,
    /// Where the next fetch begins.
    pub(in crate::subjects::coordinators::transactions) next: i64,
    /// Producer ids and first offsets.
    pub(in crate::subjects::coordinators::transactions) aborted: Option<Vec<(i64, i64)>>,
}

impl Wire {
    pub(in crate::subjects::coordinators::transactions) fn connect(bootstrap: &str, topic: &str) -> Self {
        Self { client: RawClient::open(bootstrap.parse().unwrap()), topic: topic.to_owned() }
    }

    /// Produces a batch and returns its offset or the error code.
    pub(in crate::subjects::coordinators::transactions) fn write(
        &mut self,
        producer: Option<(i64, i16)>,
        sequence: i32,
        values: &[&str],
    ) -> Result<i64, i16> {
        let mut batch = RawBatch::of(values, NOW);
        if let Some((id, epoch)) = producer {
            batch = RawBatch { attributes: TRANSACTIONAL, ..batch.by(id, epoch, sequence) };
        }
        let transactional_id = producer.map(|(id, _)| format!("by hand {id}").into());
        let request =
            ProduceRequest { transactional_id, ..requests::produce(&self.topic, 0, batch.encode()) };
        self.client.produce(&request).map_err(ErrorCode::code)
    }

    pub(in crate::subjects::coordinators::transactions) fn mark(&mut self, marker: Marker) -> i16 {
        self.mark_in(&self.topic.clone(), marker)
    }

    pub(in crate::subjects::coordinators::transactions) fn mark_in(
        &mut self,
        topic: &str,
        marker: Marker,
    ) -> i16 {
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

    pub(in crate::subjects::coordinators::transactions) fn fetch(
        &mut self,
        isolation_level: i8,
        offset: i64,
        max_wait_ms: i32,
    ) -> Fetched {
        let request = requests::fetch(&self.topic, 0, offset, 1 << 20);
        let data = self.client.fetch(&FetchRequest { max_wait_ms, isolation_level, ..request });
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

    /// All transactions that were aborted before `end`.
    pub(in crate::subjects::coordinators::transactions) fn all_aborted(
        &mut self,
        end: i64,
    ) -> Vec<(i64, i64)> {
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

    /// Returns each producer's ID, epoch, last sequence, coordinator epoch and open transaction's first
    /// offset.
    pub(in crate::subjects::coordinators::transactions) fn describe(
        &mut self,
    ) -> Vec<(i64, i32, i32, i32, i64)> {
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
    pub(in crate::subjects::coordinators::transactions) fn latest(&mut self, isolation_level: i8) -> i64 {
        let request =
            ListOffsetsRequest { isolation_level, ..requests::list_offsets(&self.topic, &[0], LATEST) };
        self.client.answer(&request, 7).topics[0].partitions[0].offset
    }

    /// Commits an offset of the topic's partition within a transaction.
    pub(in crate::subjects::coordinators::transactions) fn commit_offset(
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
    pub(in crate::subjects::coordinators::transactions) fn committed_offset(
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
