//! Simulated KIP-848 consumer group members. They send only the required requests, fetch nothing and share
//! connections.

use std::time::Duration;

use anyhow::ensure;
use protocol::Str;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, RequestTopicPartitions,
};

use crate::clock;
use crate::connection::Connection;

const HEARTBEAT_VERSION: i16 = 1;
const LEAVE_EPOCH: i32 = -1;
/// Error codes for a coordinator that is loading, unavailable or on another broker.
const COORDINATOR_ERRORS: std::ops::RangeInclusive<i16> = 14..=16;
const LIMIT: Duration = Duration::from_secs(120);
const RETRY_PAUSE: Duration = Duration::from_millis(5);

/// The client-side state of one member.
#[derive(Clone, Debug)]
pub struct ConsumerMember {
    group: Str,
    member_id: Str,
    pub epoch: i32,
    owned: Vec<RequestTopicPartitions>,
    /// Whether the current assignment still has to be reported to the coordinator.
    has_changed: bool,
}

impl ConsumerMember {
    /// Joins a group that reads `topic`, as soon as it has a coordinator.
    ///
    /// # Errors
    /// When the coordinator refuses, or there is none for two minutes.
    pub fn join(
        connection: &mut Connection,
        group: &str,
        member_id: &str,
        topic: &str,
    ) -> anyhow::Result<Self> {
        let (group, member_id) = (Str::from(group), Str::from(member_id));
        let mut member = Self { group, member_id, epoch: 0, owned: Vec::new(), has_changed: false };
        let request = ConsumerGroupHeartbeatRequest {
            rebalance_timeout_ms: 60_000,
            subscribed_topic_names: Some(vec![Str::from(topic)]),
            topic_partitions: Some(Vec::new()),
            ..member.request()
        };
        let deadline = clock::now() + LIMIT;
        loop {
            let code = member.ask(connection, &request)?;
            if code == 0 {
                return Ok(member);
            }
            let is_early = COORDINATOR_ERRORS.contains(&code) && clock::now() < deadline;
            ensure!(is_early, "join failed with error {code}");
            std::thread::sleep(RETRY_PAUSE);
        }
    }

    /// # Errors
    /// When the member is no longer in the group.
    pub fn beat(&mut self, connection: &mut Connection) -> anyhow::Result<()> {
        let changed = std::mem::take(&mut self.has_changed).then(|| self.owned.clone());
        let request = ConsumerGroupHeartbeatRequest { topic_partitions: changed, ..self.request() };
        let code = self.ask(connection, &request)?;
        ensure!(code == 0, "heartbeat failed with error {code}");
        Ok(())
    }

    /// # Errors
    /// When the member is no longer in the group.
    pub fn leave(mut self, connection: &mut Connection) -> anyhow::Result<()> {
        self.epoch = LEAVE_EPOCH;
        let request = self.request();
        let code = self.ask(connection, &request)?;
        ensure!(code == 0, "leaving the group failed with error {code}");
        Ok(())
    }

    /// Returns the number of assigned partitions.
    #[must_use]
    pub fn partition_count(&self) -> usize {
        self.owned.iter().map(|topic| topic.partitions.len()).sum()
    }

    /// Returns the assigned partitions of the member's only topic.
    pub fn partitions(&self) -> impl Iterator<Item = i32> {
        self.owned.iter().flat_map(|topic| topic.partitions.iter().copied())
    }

    fn request(&self) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            group_id: self.group.clone(),
            member_id: self.member_id.clone(),
            member_epoch: self.epoch,
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    /// Sends a heartbeat and returns the error code.
    fn ask(
        &mut self,
        connection: &mut Connection,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> anyhow::Result<i16> {
        let response: ConsumerGroupHeartbeatResponse = connection.call(HEARTBEAT_VERSION, request)?;
        if response.error_code != 0 {
            return Ok(response.error_code);
        }
        self.epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter();
            let owned = topics.map(|topic| RequestTopicPartitions {
                topic_id: topic.topic_id,
                partitions: topic.partitions,
                ..RequestTopicPartitions::default()
            });
            (self.owned, self.has_changed) = (owned.collect(), true);
        }
        Ok(0)
    }
}
