//! Share group members (KIP-932), each with its own connection like a real consumer. They accept their
//! records with the next fetch.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use model::Uuid;
use protocol::Str;
use protocol::messages::share_acknowledge::{
    self, AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
};
use protocol::messages::share_fetch::{
    AcknowledgementBatch, AcquiredRecords, FetchPartition, FetchTopic, ShareFetchRequest, ShareFetchResponse,
};
use protocol::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use crate::clock;
use crate::connection::Connection;

const HEARTBEAT_VERSION: i16 = 1;
const FETCH_VERSION: i16 = 1;
const ACKNOWLEDGE_VERSION: i16 = 1;
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(3);
/// The Java consumer's default for `max.poll.records`.
const RECORDS_MAX: i32 = 500;
const ACCEPT: i8 = 1;
const CLOSES_SESSION: i32 = -1;
const LEAVES: i32 = -1;
/// Error codes for a group or share coordinator that is loading, unavailable or on another broker.
const COORDINATOR_ERRORS: std::ops::RangeInclusive<i16> = 14..=16;
const LIMIT: Duration = Duration::from_secs(60);
const RETRY_PAUSE: Duration = Duration::from_millis(5);

/// One member of a group that reads one partition: number 0 of one topic.
#[derive(Debug)]
pub struct ShareMember {
    connection: Connection,
    group: Str,
    member_id: Str,
    member_epoch: i32,
    /// The epoch of the share session.
    session_epoch: i32,
    topic_id: Uuid,
    /// Records acquired but not yet accepted.
    acquired: Vec<AcquiredRecords>,
    next_heartbeat: Instant,
}

impl ShareMember {
    /// Joins the group. `number` distinguishes its members.
    ///
    /// # Errors
    /// When the coordinator refuses for a minute.
    pub fn join(address: SocketAddr, group: &str, number: u128, topic: &str) -> anyhow::Result<Self> {
        // Apache Kafka requires a member ID in its own UUID format.
        let member_id = Uuid::from_random(number << 64 | u128::from(std::process::id()) | 1 << 127);
        let mut member = Self {
            connection: Connection::open(address)?,
            group: Str::from(group),
            member_id: Str::from(member_id.context("a member's id")?.to_string().as_str()),
            member_epoch: 0,
            session_epoch: 0,
            topic_id: Uuid::default(),
            acquired: Vec::new(),
            next_heartbeat: clock::now(),
        };
        let deadline = clock::now() + LIMIT;
        loop {
            let code = member.beat(Some(vec![Str::from(topic)]))?;
            if code == 0 {
                return Ok(member);
            }
            let is_early = COORDINATOR_ERRORS.contains(&code) && clock::now() < deadline;
            ensure!(is_early, "join failed with error {code}");
            std::thread::sleep(RETRY_PAUSE);
        }
    }

    /// Waits until the partition is assigned.
    ///
    /// # Errors
    /// When the coordinator assigns nothing for a minute.
    pub fn wait_for_assignment(&mut self) -> anyhow::Result<()> {
        let deadline = clock::now() + LIMIT;
        while self.topic_id.is_zero() {
            let code = self.beat(None)?;
            ensure!(code == 0, "heartbeat failed with error {code}");
            ensure!(clock::now() < deadline, "the share group member received no assignment");
            std::thread::sleep(RETRY_PAUSE);
        }
        Ok(())
    }

    /// Accepts the previously acquired records and waits up to half a second for more.
    ///
    /// # Errors
    /// When the broker answers with an error.
    pub fn fetch(&mut self) -> anyhow::Result<&[AcquiredRecords]> {
        if clock::now() >= self.next_heartbeat {
            let code = self.beat(None)?;
            ensure!(code == 0, "heartbeat failed with error {code}");
        }
        let batches = self.accepted().map(|(first_offset, last_offset)| AcknowledgementBatch {
            first_offset,
            last_offset,
            acknowledge_types: vec![ACCEPT],
            ..AcknowledgementBatch::default()
        });
        let partition =
            FetchPartition { acknowledgement_batches: batches.collect(), ..FetchPartition::default() };
        let topic =
            FetchTopic { topic_id: self.topic_id, partitions: vec![partition], ..FetchTopic::default() };
        let request = ShareFetchRequest {
            group_id: Some(self.group.clone()),
            member_id: Some(self.member_id.clone()),
            share_session_epoch: self.session_epoch,
            max_wait_ms: 500,
            min_bytes: 1,
            max_records: RECORDS_MAX,
            batch_size: RECORDS_MAX,
            topics: vec![topic],
            ..ShareFetchRequest::default()
        };
        let response: ShareFetchResponse = self.connection.call(FETCH_VERSION, &request)?;
        ensure!(response.error_code == 0, "share fetch failed with error {}", response.error_code);
        self.session_epoch += 1;
        self.acquired.clear();
        for partition in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            let codes = [partition.error_code, partition.acknowledge_error_code];
            let is_early = COORDINATOR_ERRORS.contains(&codes[0]);
            ensure!(codes == [0, 0] || is_early, "share fetch failed with errors {codes:?}");
            self.acquired.extend(partition.acquired_records);
        }
        Ok(&self.acquired)
    }

    /// Accepts the last acquired records and leaves the group.
    ///
    /// # Errors
    /// When the broker answers with an error.
    pub fn leave(mut self) -> anyhow::Result<()> {
        let batches =
            self.accepted().map(|(first_offset, last_offset)| share_acknowledge::AcknowledgementBatch {
                first_offset,
                last_offset,
                acknowledge_types: vec![ACCEPT],
                ..share_acknowledge::AcknowledgementBatch::default()
            });
        let partition = AcknowledgePartition {
            acknowledgement_batches: batches.collect(),
            ..AcknowledgePartition::default()
        };
        let topic = AcknowledgeTopic {
            topic_id: self.topic_id,
            partitions: vec![partition],
            ..AcknowledgeTopic::default()
        };
        let request = ShareAcknowledgeRequest {
            group_id: Some(self.group.clone()),
            member_id: Some(self.member_id.clone()),
            share_session_epoch: CLOSES_SESSION,
            topics: if self.acquired.is_empty() { Vec::new() } else { vec![topic] },
            ..ShareAcknowledgeRequest::default()
        };
        let response: ShareAcknowledgeResponse = self.connection.call(ACKNOWLEDGE_VERSION, &request)?;
        ensure!(response.error_code == 0, "the last acknowledgement: error {}", response.error_code);
        self.member_epoch = LEAVES;
        let code = self.beat(None)?;
        ensure!(code == 0, "leaving the group failed with error {code}");
        Ok(())
    }

    fn accepted(&self) -> impl Iterator<Item = (i64, i64)> {
        self.acquired.iter().map(|records| (records.first_offset, records.last_offset))
    }

    /// Sends a heartbeat and returns the error code.
    fn beat(&mut self, subscribed_topic_names: Option<Vec<Str>>) -> anyhow::Result<i16> {
        let request = ShareGroupHeartbeatRequest {
            group_id: self.group.clone(),
            member_id: self.member_id.clone(),
            member_epoch: self.member_epoch,
            subscribed_topic_names,
            ..ShareGroupHeartbeatRequest::default()
        };
        let response: ShareGroupHeartbeatResponse = self.connection.call(HEARTBEAT_VERSION, &request)?;
        self.next_heartbeat = clock::now() + HEARTBEAT_INTERVAL;
        if response.error_code == 0 {
            self.member_epoch = response.member_epoch;
            let topic =
                response.assignment.and_then(|assignment| assignment.topic_partitions.into_iter().next());
            self.topic_id = topic.map_or(self.topic_id, |topic| topic.topic_id);
        }
        Ok(response.error_code)
    }
}
