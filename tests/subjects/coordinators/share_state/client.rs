//! A client that sends a share coordinator the requests that brokers send.

use std::net::SocketAddr;

use model::{ErrorCode, Uuid};
use protocol::Str;
use protocol::messages::delete_share_group_state::{self as delete, DeleteShareGroupStateRequest};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::initialize_share_group_state::{
    self as initialize, InitializeShareGroupStateRequest,
};
use protocol::messages::read_share_group_state::{self as read, ReadShareGroupStateRequest};
use protocol::messages::read_share_group_state_summary::{
    self as summary, ReadShareGroupStateSummaryRequest,
};
use protocol::messages::write_share_group_state::{self as write, WriteShareGroupStateRequest};
use testkit::RawClient;
use testkit::requests::{self, METADATA_VERSION};

const SHARE: i8 = 2;

/// First and last offset, state and delivery count.
pub(super) type Batch = (i64, i64, i8, i16);
/// An error code and the coordinator's message.
type Refused = (ErrorCode, String);

/// A connection for one group and one topic.
pub(super) struct StateClient {
    raw: RawClient,
    group_id: Str,
    topic_id: Uuid,
}

fn checked(code: i16, message: Option<&Str>) -> Result<(), Refused> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        code => Err((code, message.map_or_default(ToString::to_string))),
    }
}

impl StateClient {
    pub(super) fn connect(address: SocketAddr, group_id: &str, topic: &str) -> Self {
        let mut raw = RawClient::open(address);
        let topic_id = raw.answer(&requests::metadata(topic), METADATA_VERSION).topics[0].topic_id;
        Self { raw, group_id: group_id.into(), topic_id }
    }

    pub(super) fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    /// Returns the coordinator of `key`.
    pub(super) fn find(&mut self, key: &str) -> Result<i32, ErrorCode> {
        let request = FindCoordinatorRequest {
            key_type: SHARE,
            coordinator_keys: vec![key.into()],
            ..FindCoordinatorRequest::default()
        };
        let found = self.raw.answer(&request, 6).coordinators.remove(0);
        match ErrorCode::from_code(found.error_code) {
            ErrorCode::None => Ok(found.node_id),
            code => Err(code),
        }
    }

    pub(super) fn coordinator(&mut self, partition: i32) -> Result<i32, ErrorCode> {
        self.find(&format!("{}:{}:{partition}", self.group_id, self.topic_id))
    }

    pub(super) fn initialize(
        &mut self,
        partition: i32,
        state_epoch: i32,
        start_offset: i64,
    ) -> Result<(), Refused> {
        let partition = initialize::PartitionData {
            partition,
            state_epoch,
            start_offset,
            ..initialize::PartitionData::default()
        };
        let topic = initialize::InitializeStateData {
            topic_id: self.topic_id,
            partitions: vec![partition],
            ..initialize::InitializeStateData::default()
        };
        let request = InitializeShareGroupStateRequest {
            group_id: self.group_id.clone(),
            topics: vec![topic],
            ..InitializeShareGroupStateRequest::default()
        };
        let answer = self.raw.answer(&request, 0);
        let result = &answer.results[0].partitions[0];
        checked(result.error_code, result.error_message.as_ref())
    }

    /// Returns the state epoch, start offset and batches.
    pub(super) fn read(
        &mut self,
        partition: i32,
        leader_epoch: i32,
    ) -> Result<(i32, i64, Vec<Batch>), Refused> {
        let partition = read::PartitionData { partition, leader_epoch, ..read::PartitionData::default() };
        let topic = read::ReadStateData {
            topic_id: self.topic_id,
            partitions: vec![partition],
            ..read::ReadStateData::default()
        };
        let request = ReadShareGroupStateRequest {
            group_id: self.group_id.clone(),
            topics: vec![topic],
            ..ReadShareGroupStateRequest::default()
        };
        let answer = self.raw.answer(&request, 0);
        let result = &answer.results[0].partitions[0];
        checked(result.error_code, result.error_message.as_ref())?;
        let batch = |batch: &read::StateBatch| {
            (batch.first_offset, batch.last_offset, batch.delivery_state, batch.delivery_count)
        };
        Ok((result.state_epoch, result.start_offset, result.state_batches.iter().map(batch).collect()))
    }

    pub(super) fn write(
        &mut self,
        partition: i32,
        (state_epoch, leader_epoch): (i32, i32),
        start_offset: i64,
        batches: &[Batch],
    ) -> Result<(), Refused> {
        let batch = |batch: &Batch| write::StateBatch {
            first_offset: batch.0,
            last_offset: batch.1,
            delivery_state: batch.2,
            delivery_count: batch.3,
            ..write::StateBatch::default()
        };
        let partition = write::PartitionData {
            partition,
            state_epoch,
            leader_epoch,
            start_offset,
            delivery_complete_count: 0,
            state_batches: batches.iter().map(batch).collect(),
            ..write::PartitionData::default()
        };
        let topic = write::WriteStateData {
            topic_id: self.topic_id,
            partitions: vec![partition],
            ..write::WriteStateData::default()
        };
        let request = WriteShareGroupStateRequest {
            group_id: self.group_id.clone(),
            topics: vec![topic],
            ..WriteShareGroupStateRequest::default()
        };
        let answer = self.raw.answer(&request, 1);
        let result = &answer.results[0].partitions[0];
        checked(result.error_code, result.error_message.as_ref())
    }

    /// Returns the state epoch, leader epoch, start offset and number of completed records.
    pub(super) fn summary(&mut self, partition: i32) -> Result<(i32, i32, i64, i32), Refused> {
        let partition = summary::PartitionData { partition, ..summary::PartitionData::default() };
        let topic = summary::ReadStateSummaryData {
            topic_id: self.topic_id,
            partitions: vec![partition],
            ..summary::ReadStateSummaryData::default()
        };
        let request = ReadShareGroupStateSummaryRequest {
            group_id: self.group_id.clone(),
            topics: vec![topic],
            ..ReadShareGroupStateSummaryRequest::default()
        };
        let answer = self.raw.answer(&request, 1);
        let result = &answer.results[0].partitions[0];
        checked(result.error_code, result.error_message.as_ref())?;
        Ok((result.state_epoch, result.leader_epoch, result.start_offset, result.delivery_complete_count))
    }

    pub(super) fn delete(&mut self, partition: i32) -> Result<(), Refused> {
        let partition = delete::PartitionData { partition, ..delete::PartitionData::default() };
        let topic = delete::DeleteStateData {
            topic_id: self.topic_id,
            partitions: vec![partition],
            ..delete::DeleteStateData::default()
        };
        let request = DeleteShareGroupStateRequest {
            group_id: self.group_id.clone(),
            topics: vec![topic],
            ..DeleteShareGroupStateRequest::default()
        };
        let answer = self.raw.answer(&request, 0);
        let result = &answer.results[0].partitions[0];
        checked(result.error_code, result.error_message.as_ref())
    }
}
