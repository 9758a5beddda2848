//! A classic group member driven by individual requests.

use std::net::SocketAddr;

use bytes::Bytes;
use model::ErrorCode;
use protocol::Str;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::LeaveGroupRequest;
use protocol::messages::offset_commit::OffsetCommitRequest;
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use testkit::RawClient;
use testkit::requests;
use tests::broker_process::BrokerProcess;

#[derive(Debug)]
pub(super) struct Member {
    client: RawClient,
    group: Str,
    id: Str,
    generation: i32,
}

impl Member {
    /// Joins as the only member, and therefore the leader, of a group.
    pub(super) fn join(broker: &BrokerProcess, group: &str) -> Self {
        Self::join_at(broker.address(), group).expect("joined")
    }

    pub(super) fn join_at(address: SocketAddr, group: &str) -> Result<Self, ErrorCode> {
        let mut member = Self::non_member(address, group);
        let find = FindCoordinatorRequest { key: group.into(), ..FindCoordinatorRequest::default() };
        let found = member.client.answer(&find, 3);
        assert_eq!(found.error_code, 0, "the first answer is the right one");
        member.joined(&Bytes::new())
    }

    /// Joins as a consumer that subscribes to `topic`.
    pub(super) fn join_subscribed(address: SocketAddr, group: &str, topic: &str) -> Result<Self, ErrorCode> {
        let mut subscription = vec![0, 0, 0, 0, 0, 1];
        subscription.extend(u16::try_from(topic.len()).expect("a short name").to_be_bytes());
        subscription.extend(topic.as_bytes());
        subscription.extend((-1i32).to_be_bytes());
        Self::non_member(address, group).joined(&subscription.into())
    }

    fn joined(self, metadata: &Bytes) -> Result<Self, ErrorCode> {
        let mut member = self;
        loop {
            let metadata = metadata.clone();
            let protocol = JoinGroupRequestProtocol { name: "range".into(), metadata, ..Default::default() };
            let request = JoinGroupRequest {
                group_id: member.group.clone(),
                session_timeout_ms: 60_000,
                rebalance_timeout_ms: 60_000,
                member_id: member.id.clone(),
                protocol_type: "consumer".into(),
                protocols: vec![protocol],
                ..JoinGroupRequest::default()
            };
            let joined = member.client.answer(&request, 9);
            (member.id, member.generation) = (joined.member_id, joined.generation_id);
            match ErrorCode::from_code(joined.error_code) {
                ErrorCode::None => return Ok(member),
                ErrorCode::MemberIdRequired => {}
                error => return Err(error),
            }
        }
    }

    /// Returns a client that inspects the group without joining.
    pub(super) fn non_member(address: SocketAddr, group: &str) -> Self {
        Self { client: RawClient::open(address), group: group.into(), id: Str::default(), generation: -1 }
    }

    pub(super) fn reconnect(&mut self, broker: &BrokerProcess) {
        broker.client().await_group_coordinator(&self.group);
        self.client = broker.connect();
    }

    pub(super) fn sync(&mut self, assignment: &[u8]) -> (ErrorCode, Vec<u8>) {
        let assignment = SyncGroupRequestAssignment {
            member_id: self.id.clone(),
            assignment: Bytes::copy_from_slice(assignment),
            ..SyncGroupRequestAssignment::default()
        };
        let request = SyncGroupRequest {
            group_id: self.group.clone(),
            generation_id: self.generation,
            member_id: self.id.clone(),
            assignments: vec![assignment],
            ..SyncGroupRequest::default()
        };
        let synced = self.client.answer(&request, 4);
        (ErrorCode::from_code(synced.error_code), synced.assignment.to_vec())
    }

    pub(super) fn heartbeat(&mut self) -> ErrorCode {
        let request = HeartbeatRequest {
            group_id: self.group.clone(),
            generation_id: self.generation,
            member_id: self.id.clone(),
            ..HeartbeatRequest::default()
        };
        ErrorCode::from_code(self.client.answer(&request, 4).error_code)
    }

    pub(super) fn commit(&mut self, topic: &str, offset: i64) -> ErrorCode {
        self.send_commit(requests::offset_commit(&self.group, topic, 0, offset), 9)
    }

    /// Commits an offset to be kept for `retention_ms`, or for the broker's default if that is −1.
    pub(super) fn commit_for(&mut self, topic: &str, offset: i64, retention_ms: i64) -> ErrorCode {
        let request = requests::offset_commit(&self.group, topic, 0, offset);
        self.send_commit(OffsetCommitRequest { retention_time_ms: retention_ms, ..request }, 2)
    }

    fn send_commit(&mut self, mut request: OffsetCommitRequest, version: i16) -> ErrorCode {
        (request.member_id, request.generation_id_or_member_epoch) = (self.id.clone(), self.generation);
        ErrorCode::from_code(self.client.answer(&request, version).topics[0].partitions[0].error_code)
    }

    pub(super) fn leave(&mut self) -> ErrorCode {
        let request = LeaveGroupRequest {
            group_id: self.group.clone(),
            member_id: self.id.clone(),
            ..LeaveGroupRequest::default()
        };
        ErrorCode::from_code(self.client.answer(&request, 1).error_code)
    }

    /// Returns the committed offset, or −1 if there is none.
    pub(super) fn committed(&mut self, topic: &str) -> i64 {
        let topic = OffsetFetchRequestTopic {
            name: topic.into(),
            partition_indexes: vec![0],
            ..OffsetFetchRequestTopic::default()
        };
        let request = OffsetFetchRequest {
            group_id: self.group.clone(),
            topics: Some(vec![topic]),
            ..Default::default()
        };
        let fetched = self.client.answer(&request, 7);
        assert_eq!(fetched.error_code, 0);
        fetched.topics[0].partitions[0].committed_offset
    }

    /// Returns the group's state from DescribeGroups.
    pub(super) fn state(&mut self) -> String {
        let request =
            DescribeGroupsRequest { groups: vec![self.group.clone()], ..DescribeGroupsRequest::default() };
        self.client.answer(&request, 5).groups[0].group_state.to_string()
    }
}
