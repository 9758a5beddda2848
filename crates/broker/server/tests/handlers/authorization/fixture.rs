//! The topics, groups and transactions that the cases use, and requests that several tests need.

use std::sync::atomic::{AtomicU32, Ordering};

use protocol::Str;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, OpData, RequestEntityData, RequestEntryData,
};
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::offset_commit::OffsetCommitRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, Subtopology, TopicInfo, Topology,
};
use testkit::{RawBatch, requests};

use crate::client::{Client, Topic, batch, eventually, poll};
use crate::groups::Consumer;

/// Longer than any test.
pub(super) const TIMEOUT_MS: i32 = 900_000;
/// The batch attribute of transactional records.
const TRANSACTIONAL: i16 = 0x10;

pub(super) struct Fixture {
    /// Has one record, of the transaction `open`. The groups `g`, `share` and `streams` consume it.
    pub(super) data: Topic,
    /// Has one record, of the transaction `ending`. Cases may write to it.
    pub(super) written: Topic,
    pub(super) empty: Topic,
    pub(super) ending: Producer,
    /// A producer without an ongoing transaction.
    pub(super) idle: Producer,
    /// The only member of the group `classic`, which waits for its SyncGroup.
    pub(super) classic_member: Str,
}

#[derive(Clone, Copy)]
pub(super) struct Producer {
    pub(super) name: &'static str,
    pub(super) id: i64,
    pub(super) epoch: i16,
}

impl Fixture {
    /// Returns when nothing is left to be written in the background.
    pub(super) fn create(admin: &mut Client) -> Self {
        let [data, written, empty, _] =
            ["data", "written", "empty", "doomed"].map(|name| admin.create_topic(name, 1));
        let [open, ending, idle] = ["open", "ending", "idle"].map(|name| Producer::init(admin, name));
        admin.ok(&open.produce(&data));
        admin.ok(&ending.produce(&written));
        admin.ok(&CreateDelegationTokenRequest::default());

        admin.find_group_coordinator();
        for group in ["offsets", "doomed"] {
            admin.ok(&offset_commit(group, &data));
        }
        let mut consumer = Consumer::new("member", &data);
        eventually(|| consumer.beat(admin), &[0]);
        admin.ok(&alter_share_offsets("share-offsets"));
        let mut heartbeat = share_heartbeat("share");
        let beat = || {
            let response = admin.ok(&heartbeat);
            heartbeat.member_epoch = response.member_epoch;
            response.assignment
        };
        poll(beat, |assignment| assignment.as_ref().is_some_and(|it| !it.topic_partitions.is_empty()));
        admin.ok(&streams_heartbeat("streams", None));
        let classic_member = admin.ok(&join_group("classic", i16::MAX)).member_id;
        Self { data, written, empty, ending, idle, classic_member }
    }
}

impl Producer {
    pub(super) fn init(admin: &mut Client, name: &'static str) -> Self {
        admin.find_transaction_coordinator();
        let response = admin.ok(&init_producer_id(Some(name)));
        Self { name, id: response.producer_id, epoch: response.producer_epoch }
    }

    /// Builds the producer's first write to a topic.
    pub(super) fn produce(self, topic: &Topic) -> ProduceRequest {
        let batch = RawBatch { attributes: TRANSACTIONAL, ..batch(&["a"]).by(self.id, self.epoch, 0) };
        ProduceRequest { transactional_id: Some(self.name.into()), ..produce(topic, &batch) }
    }
}

/// Returns a name that has not been used before.
pub(super) fn unused_name() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    format!("unused-{}", NEXT.fetch_add(1, Ordering::Relaxed))
}

/// Builds a request that is valid in every version, because it has both the topic's name and its id.
pub(super) fn produce(topic: &Topic, batch: &RawBatch) -> ProduceRequest {
    let mut request = topic.produce(batch);
    request.topic_data[0].name = topic.name.clone();
    request
}

pub(super) fn offset_commit(group: &str, topic: &Topic) -> OffsetCommitRequest {
    let mut request = requests::offset_commit(group, &topic.name, 0, 1);
    request.topics[0].topic_id = topic.id;
    request
}

pub(super) fn init_producer_id(transactional_id: Option<&str>) -> InitProducerIdRequest {
    new!(InitProducerIdRequest {
        transactional_id: transactional_id.map(Into::into),
        transaction_timeout_ms: TIMEOUT_MS
    })
}

/// Joins as a static member where the version allows it, which takes only one request.
pub(super) fn join_group(group: &str, version: i16) -> JoinGroupRequest {
    new!(JoinGroupRequest {
        group_id: group.into(),
        session_timeout_ms: TIMEOUT_MS,
        rebalance_timeout_ms: TIMEOUT_MS,
        group_instance_id: (version >= 5).then(|| "instance".into()),
        protocol_type: "test".into(),
        protocols: vec![new!(JoinGroupRequestProtocol { name: "range".into() })],
    })
}

pub(super) fn share_heartbeat(group: &str) -> ShareGroupHeartbeatRequest {
    let subscribed_topic_names = Some(vec!["data".into()]);
    new!(ShareGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: "member".into(),
        subscribed_topic_names
    })
}

pub(super) fn alter_share_offsets(group: &str) -> AlterShareGroupOffsetsRequest {
    let partitions = vec![AlterShareGroupOffsetsRequestPartition::default()];
    let topic = new!(AlterShareGroupOffsetsRequestTopic { topic_name: "data".into(), partitions });
    new!(AlterShareGroupOffsetsRequest { group_id: group.into(), topics: vec![topic] })
}

/// Joins with a topology that reads the topic `data`.
pub(super) fn streams_heartbeat(group: &str, changelog: Option<&str>) -> StreamsGroupHeartbeatRequest {
    let subtopology = new!(Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["data".into()],
        state_changelog_topics: changelog
            .iter()
            .map(|name| new!(TopicInfo { name: (*name).into() }))
            .collect(),
    });
    new!(StreamsGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: "member".into(),
        rebalance_timeout_ms: TIMEOUT_MS,
        topology: Some(Box::new(new!(Topology { subtopologies: vec![subtopology] }))),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
    })
}

pub(super) fn set_quota(user: &str, key: &str, value: f64) -> AlterClientQuotasRequest {
    let entity = vec![new!(RequestEntityData { entity_type: "user".into(), entity_name: Some(user.into()) })];
    let ops = vec![new!(OpData { key: key.into(), value })];
    new!(AlterClientQuotasRequest { entries: vec![new!(RequestEntryData { entity, ops })] })
}
