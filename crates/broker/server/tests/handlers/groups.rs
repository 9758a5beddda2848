//! Classic and consumer groups, and their offsets.

use model::ErrorCode;
use protocol::messages::consumer_group_describe::ConsumerGroupDescribeRequest;
use protocol::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, RequestTopicPartitions};
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};

use crate::client::{Client, Topic, eventually, poll};
use crate::node::Node;

pub(crate) const GROUP: &str = "g";

/// A member of [`GROUP`] that uses the consumer protocol and subscribes to one topic.
pub(crate) struct Consumer {
    /// The next heartbeat, which holds the member's epoch and partitions.
    pub(crate) heartbeat: ConsumerGroupHeartbeatRequest,
}

impl Consumer {
    pub(crate) fn new(member_id: &str, topic: &Topic) -> Self {
        let heartbeat = ConsumerGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: member_id.into(),
            rebalance_timeout_ms: 600_000,
            subscribed_topic_names: Some(vec![topic.name.clone()]),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        };
        Self { heartbeat }
    }

    /// Sends a heartbeat and returns the assigned partitions. The next heartbeat acknowledges them.
    pub(crate) fn beat(&mut self, client: &mut Client) -> Vec<i32> {
        let response = client.ok(&self.heartbeat);
        self.heartbeat.member_epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            let owned = assignment.topic_partitions.into_iter().map(|topic| RequestTopicPartitions {
                topic_id: topic.topic_id,
                partitions: topic.partitions,
                ..Default::default()
            });
            self.heartbeat.topic_partitions = Some(owned.collect());
        }
        let topics = self.heartbeat.topic_partitions.iter().flatten();
        let mut partitions: Vec<i32> = topics.flat_map(|topic| topic.partitions.clone()).collect();
        partitions.sort_unstable();
        partitions
    }

    fn leave(self, client: &mut Client) {
        client.ok(&ConsumerGroupHeartbeatRequest { member_epoch: -1, ..self.heartbeat });
    }
}

fn start(partitions: i32) -> (Node, Client, Topic) {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", partitions);
    client.find_group_coordinator();
    (node, client, topic)
}

fn commit(topic: &Topic, (member_id, epoch): (&str, i32), committed_offset: i64) -> OffsetCommitRequest {
    let partitions = vec![OffsetCommitRequestPartition { committed_offset, ..Default::default() }];
    OffsetCommitRequest {
        group_id: GROUP.into(),
        generation_id_or_member_epoch: epoch,
        member_id: member_id.into(),
        topics: vec![OffsetCommitRequestTopic { topic_id: topic.id, partitions, ..Default::default() }],
        ..Default::default()
    }
}

#[test]
fn a_classic_group_can_be_deleted_with_its_offsets_once_it_is_empty() {
    let (_node, mut client, topic) = start(1);
    let mut join = JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms: 600_000,
        rebalance_timeout_ms: 600_000,
        protocol_type: "test".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), ..Default::default() }],
        ..Default::default()
    };
    let first = client.send(&join);
    assert_eq!(first.error_code, ErrorCode::MemberIdRequired.code());
    let id = first.member_id;
    join.member_id = id.clone();
    let joined = client.ok(&join);
    assert_eq!((joined.generation_id, &joined.leader), (1, &id));

    let own =
        SyncGroupRequestAssignment { member_id: id.clone(), assignment: "mine".into(), ..Default::default() };
    let synced = client.ok(&SyncGroupRequest {
        group_id: GROUP.into(),
        generation_id: 1,
        member_id: id.clone(),
        protocol_type: joined.protocol_type,
        protocol_name: joined.protocol_name,
        assignments: vec![own],
        ..Default::default()
    });
    assert_eq!(synced.assignment, "mine");
    let heartbeat = HeartbeatRequest {
        group_id: GROUP.into(),
        generation_id: 1,
        member_id: id.clone(),
        ..Default::default()
    };
    client.ok(&heartbeat);
    let described = client.ok(&DescribeGroupsRequest { groups: vec![GROUP.into()], ..Default::default() });
    assert_eq!(&*described.groups[0].group_state, "Stable");
    assert_eq!(client.error(&commit(&topic, (&id, 2), 9)), ErrorCode::IllegalGeneration);
    client.ok(&commit(&topic, (&id, 1), 5));

    let delete = DeleteGroupsRequest { groups_names: vec![GROUP.into()], ..Default::default() };
    assert_eq!(client.error(&delete), ErrorCode::NonEmptyGroup);
    let members = vec![MemberIdentity { member_id: id, ..Default::default() }];
    client.ok(&LeaveGroupRequest { group_id: GROUP.into(), members, ..Default::default() });
    assert_eq!(client.error(&heartbeat), ErrorCode::UnknownMemberId);
    assert_eq!(client.committed_offset(GROUP, &topic), 5);
    client.ok(&delete);
    assert_eq!(client.committed_offset(GROUP, &topic), -1);
}

#[test]
fn a_partition_is_reassigned_only_after_its_owner_has_revoked_it() {
    let (_node, mut client, topic) = start(2);
    let (mut first, mut second) = (Consumer::new("a", &topic), Consumer::new("b", &topic));
    eventually(|| first.beat(&mut client), &[0, 1]);
    assert_eq!(second.beat(&mut client), [0; 0]);
    let kept = poll(|| first.beat(&mut client), |partitions| partitions.len() == 1);
    assert_eq!(second.beat(&mut client), [0; 0], "the revocation is not acknowledged yet");
    assert_eq!(first.beat(&mut client), kept);
    eventually(|| second.beat(&mut client), &[1 - kept[0]]);

    let described =
        client.ok(&ConsumerGroupDescribeRequest { group_ids: vec![GROUP.into()], ..Default::default() });
    assert_eq!((&*described.groups[0].group_state, described.groups[0].members.len()), ("Stable", 2));
    first.leave(&mut client);
    eventually(|| second.beat(&mut client), &[0, 1]);
}

#[test]
fn an_assignment_follows_added_partitions_and_a_deleted_topic() {
    let (_node, mut client, topic) = start(1);
    let mut consumer = Consumer::new("a", &topic);
    eventually(|| consumer.beat(&mut client), &[0]);
    client.ok(&topic.grow_to(3));
    eventually(|| consumer.beat(&mut client), &[0, 1, 2]);
    client.ok(&topic.delete());
    eventually(|| consumer.beat(&mut client), &[0; 0]);
}

#[test]
fn a_pattern_subscribes_to_the_topics_whose_whole_name_matches() {
    let (_node, mut client, other) = start(1);
    let matching = client.create_topic("t-1", 2);
    client.create_topic("not-t-1", 1);
    let mut consumer = Consumer::new("a", &other);
    consumer.heartbeat.subscribed_topic_names = Some(Vec::new());
    consumer.heartbeat.subscribed_topic_regex = Some("t-[0-9]".into());
    eventually(|| consumer.beat(&mut client), &[0, 1]);
    assert_eq!(consumer.heartbeat.topic_partitions.unwrap()[0].topic_id, matching.id);
}

#[test]
fn a_consumer_keeps_its_epoch_and_offsets_across_a_restart() {
    let (node, mut client, topic) = start(1);
    let mut consumer = Consumer::new("a", &topic);
    eventually(|| consumer.beat(&mut client), &[0]);
    let epoch = consumer.heartbeat.member_epoch;
    client.ok(&commit(&topic, ("a", epoch), 5));

    let node = node.restart();
    let mut client = node.client();
    assert_eq!(consumer.beat(&mut client), [0]);
    assert_eq!(consumer.heartbeat.member_epoch, epoch);
    assert_eq!(client.committed_offset(GROUP, &topic), 5);
}

#[test]
fn offsets_of_a_subscribed_topic_cannot_be_deleted() {
    let (_node, mut client, topic) = start(1);
    let mut consumer = Consumer::new("a", &topic);
    eventually(|| consumer.beat(&mut client), &[0]);
    client.ok(&commit(&topic, ("a", consumer.heartbeat.member_epoch), 5));
    let partitions = vec![OffsetDeleteRequestPartition::default()];
    let topics =
        vec![OffsetDeleteRequestTopic { name: topic.name.clone(), partitions, ..Default::default() }];
    let delete = OffsetDeleteRequest { group_id: GROUP.into(), topics, ..Default::default() };
    assert_eq!(client.error(&delete), ErrorCode::GroupSubscribedToTopic);
    assert_eq!(client.committed_offset(GROUP, &topic), 5);
    consumer.leave(&mut client);
    client.ok(&delete);
    assert_eq!(client.committed_offset(GROUP, &topic), -1);
}

#[test]
fn a_group_id_belongs_to_one_group_type() {
    let (_node, mut client, topic) = start(1);
    Consumer::new("a", &topic).beat(&mut client);
    let join = |group: &str| ShareGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: "b".into(),
        subscribed_topic_names: Some(vec![topic.name.clone()]),
        ..Default::default()
    };
    assert_eq!(client.error(&join(GROUP)), ErrorCode::GroupIdNotFound);
    client.ok(&join("shared"));
    for (kind, expected) in [("consumer", GROUP), ("share", "shared")] {
        let listed = client.ok(&ListGroupsRequest { types_filter: vec![kind.into()], ..Default::default() });
        assert_eq!(listed.groups.iter().map(|group| &*group.group_id).collect::<Vec<_>>(), [expected]);
    }
}
