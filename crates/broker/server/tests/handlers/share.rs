//! Share groups: membership, delivery, and the APIs that administer their offsets.

use model::{EndTxnMarker, ErrorCode, ProducerEpoch, ProducerId, TransactionMarker, Uuid};
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsRequestTopic,
};
use protocol::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};
use protocol::messages::share_group_describe::ShareGroupDescribeRequest;
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;

use crate::client::{Client, Resource, Topic, batch, eventually, poll, values};
use crate::node::Node;

const GROUP: &str = "g";
const MEMBER: &str = "m";
const ACCEPT: i8 = 1;

/// Starts a node with a topic of four records, which the group reads from the beginning.
fn start() -> (Node, Client, Topic) {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    client.produce(&topic, &batch(&["a", "b"]));
    client.produce(&topic, &batch(&["c", "d"]));
    client.set_config((Resource::Group, GROUP), "share.auto.offset.reset", "earliest");
    client.find_group_coordinator();
    (node, client, topic)
}

fn heartbeat(topic: &Topic, member_epoch: i32) -> ShareGroupHeartbeatRequest {
    ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: MEMBER.into(),
        member_epoch,
        subscribed_topic_names: Some(vec![topic.name.clone()]),
        ..Default::default()
    }
}

/// Joins the group, waits until the topic is assigned, and returns the member epoch.
fn join(client: &mut Client, topic: &Topic) -> i32 {
    let mut epoch = 0;
    let beat = || {
        let response = client.ok(&heartbeat(topic, epoch));
        epoch = response.member_epoch;
        response.assignment
    };
    poll(beat, |assignment| assignment.as_ref().is_some_and(|it| !it.topic_partitions.is_empty()));
    epoch
}

/// Builds the fetch that opens a share session.
fn fetch(topic_id: Uuid, partition_index: i32) -> ShareFetchRequest {
    let partitions = vec![FetchPartition { partition_index, ..Default::default() }];
    ShareFetchRequest {
        group_id: Some(GROUP.into()),
        member_id: Some(MEMBER.into()),
        max_wait_ms: 30_000,
        min_bytes: 1,
        max_records: 100,
        batch_size: 100,
        topics: vec![FetchTopic { topic_id, partitions, ..Default::default() }],
        ..Default::default()
    }
}

/// Builds the acknowledgement that follows [`fetch`] in its session.
fn accept(topic: &Topic, first_offset: i64, last_offset: i64) -> ShareAcknowledgeRequest {
    let batch = AcknowledgementBatch {
        first_offset,
        last_offset,
        acknowledge_types: vec![ACCEPT],
        ..Default::default()
    };
    let partitions =
        vec![AcknowledgePartition { acknowledgement_batches: vec![batch], ..Default::default() }];
    ShareAcknowledgeRequest {
        group_id: Some(GROUP.into()),
        member_id: Some(MEMBER.into()),
        share_session_epoch: 1,
        topics: vec![AcknowledgeTopic { topic_id: topic.id, partitions, ..Default::default() }],
        ..Default::default()
    }
}

fn describe_offsets(topic: &str) -> DescribeShareGroupOffsetsRequest {
    let topic = DescribeShareGroupOffsetsRequestTopic {
        topic_name: topic.into(),
        partitions: vec![0],
        ..Default::default()
    };
    let group = DescribeShareGroupOffsetsRequestGroup {
        group_id: GROUP.into(),
        topics: Some(vec![topic]),
        ..Default::default()
    };
    DescribeShareGroupOffsetsRequest { groups: vec![group], ..Default::default() }
}

fn start_offset_and_lag(client: &mut Client, topic: &str) -> (i64, i64) {
    let described = client.ok(&describe_offsets(topic));
    let partition = &described.groups[0].topics[0].partitions[0];
    (partition.start_offset, partition.lag)
}

fn alter_offsets(topic: &str, start_offset: i64) -> AlterShareGroupOffsetsRequest {
    let partitions = vec![AlterShareGroupOffsetsRequestPartition { start_offset, ..Default::default() }];
    let topic =
        AlterShareGroupOffsetsRequestTopic { topic_name: topic.into(), partitions, ..Default::default() };
    AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics: vec![topic], ..Default::default() }
}

fn delete_offsets(topic: &str) -> DeleteShareGroupOffsetsRequest {
    let topic = DeleteShareGroupOffsetsRequestTopic { topic_name: topic.into(), ..Default::default() };
    DeleteShareGroupOffsetsRequest { group_id: GROUP.into(), topics: vec![topic], ..Default::default() }
}

fn describe_group() -> ShareGroupDescribeRequest {
    ShareGroupDescribeRequest { group_ids: vec![GROUP.into()], ..Default::default() }
}

#[test]
fn a_member_is_described_until_it_leaves() {
    let (_node, mut client, topic) = start();
    assert_eq!(client.error(&describe_group()), ErrorCode::GroupIdNotFound);
    let epoch = join(&mut client, &topic);
    let group = client.ok(&describe_group()).groups.remove(0);
    assert_eq!((&*group.group_state, group.members.len()), ("Stable", 1));
    let member = &group.members[0];
    assert_eq!((&*member.member_id, member.member_epoch), (MEMBER, epoch));
    let assigned = &member.assignment.topic_partitions[0];
    assert_eq!((assigned.topic_id, &assigned.partitions[..]), (topic.id, &[0][..]));

    client.ok(&heartbeat(&topic, -1));
    let group = client.ok(&describe_group()).groups.remove(0);
    assert_eq!((&*group.group_state, group.members.len()), ("Empty", 0));
}

#[test]
fn invalid_heartbeats_are_rejected() {
    let (_node, mut client, topic) = start();
    assert_eq!(client.error(&heartbeat(&topic, 1)), ErrorCode::GroupIdNotFound);
    let no_topics = ShareGroupHeartbeatRequest { subscribed_topic_names: None, ..heartbeat(&topic, 0) };
    assert_eq!(client.error(&no_topics), ErrorCode::InvalidRequest);
    let no_id = ShareGroupHeartbeatRequest { member_id: "".into(), ..heartbeat(&topic, 0) };
    assert_eq!(client.error(&no_id), ErrorCode::InvalidRequest);
    let epoch = join(&mut client, &topic);
    assert_eq!(client.error(&heartbeat(&topic, epoch + 1)), ErrorCode::FencedMemberEpoch);
    let stranger = ShareGroupHeartbeatRequest { member_id: "stranger".into(), ..heartbeat(&topic, epoch) };
    assert_eq!(client.error(&stranger), ErrorCode::UnknownMemberId);
}

#[test]
fn accepted_records_reduce_the_lag() {
    let (_node, mut client, topic) = start();
    join(&mut client, &topic);
    let fetched = client.ok(&fetch(topic.id, 0)).responses.remove(0).partitions.remove(0);
    assert_eq!(values(&fetched.records), ["a", "b", "c", "d"]);
    client.ok(&accept(&topic, 0, 2));
    // The stored start offset may trail the acknowledgements, but the lag accounts for them.
    assert_eq!(start_offset_and_lag(&mut client, "t").1, 1);
}

#[test]
fn a_fetch_reports_unknown_topics_and_partitions() {
    let (node, mut client, topic) = start();
    join(&mut client, &topic);
    assert_eq!(node.client().error(&fetch(Uuid::from_u128(1 << 70), 0)), ErrorCode::UnknownTopicId);
    assert_eq!(node.client().error(&fetch(topic.id, 7)), ErrorCode::UnknownTopicOrPartition);
}

#[test]
fn an_invalid_fetch_opens_no_session() {
    let (_node, mut client, topic) = start();
    join(&mut client, &topic);
    let negative = ShareFetchRequest { max_records: -1, ..fetch(topic.id, 0) };
    assert_eq!(client.error(&negative), ErrorCode::InvalidRequest);
    let unknown_mode = ShareFetchRequest { share_acquire_mode: 2, ..fetch(topic.id, 0) };
    assert_eq!(client.error(&unknown_mode), ErrorCode::InvalidRequest);
    assert_eq!(client.error(&accept(&topic, 0, 0)), ErrorCode::ShareSessionNotFound);
}

#[test]
fn a_dead_letter_topic_needs_a_valid_name() {
    let (_node, mut client, _) = start();
    let mut set = |name| client.error(&Resource::Group.set(GROUP, "errors.deadletterqueue.topic.name", name));
    assert_eq!(
        ["dlq.a b", "..", "dlq.g", ""].map(&mut set),
        [ErrorCode::InvalidConfig, ErrorCode::InvalidConfig, ErrorCode::None, ErrorCode::None]
    );
}

#[test]
fn delivery_starts_at_an_altered_offset() {
    let (_node, mut client, topic) = start();
    assert_eq!(client.error(&alter_offsets("missing", 2)), ErrorCode::UnknownTopicOrPartition);
    client.ok(&alter_offsets("t", 2));
    assert_eq!(start_offset_and_lag(&mut client, "t"), (2, 2));
    join(&mut client, &topic);
    let fetched = client.ok(&fetch(topic.id, 0)).responses.remove(0).partitions.remove(0);
    let acquired: Vec<_> =
        fetched.acquired_records.iter().map(|it| (it.first_offset, it.last_offset)).collect();
    assert_eq!(acquired, [(2, 3)]);
}

#[test]
fn a_group_with_members_cannot_be_altered_or_deleted() {
    let (_node, mut client, topic) = start();
    join(&mut client, &topic);
    let delete = DeleteGroupsRequest { groups_names: vec![GROUP.into()], ..Default::default() };
    assert_eq!(client.error(&alter_offsets("t", 2)), ErrorCode::NonEmptyGroup);
    assert_eq!(client.error(&delete_offsets("t")), ErrorCode::NonEmptyGroup);
    assert_eq!(client.error(&delete), ErrorCode::NonEmptyGroup);
    client.ok(&heartbeat(&topic, -1));
    client.ok(&delete);
    assert_eq!(client.error(&describe_group()), ErrorCode::GroupIdNotFound);
}

#[test]
fn deleted_offsets_are_described_as_unknown() {
    let (_node, mut client, _) = start();
    assert_eq!(client.error(&delete_offsets("t")), ErrorCode::GroupIdNotFound);
    client.ok(&alter_offsets("t", 2));
    client.ok(&delete_offsets("t"));
    assert_eq!(start_offset_and_lag(&mut client, "t"), (-1, -1));
    assert_eq!(start_offset_and_lag(&mut client, "missing"), (-1, -1));
    assert_eq!(client.error(&delete_offsets("t")), ErrorCode::UnknownTopicOrPartition);
}

#[test]
fn every_share_api_is_unsupported_while_the_feature_is_disabled() {
    let (_node, mut client, topic) = start();
    client.disable_feature("share.version");
    eventually(|| client.error(&describe_group()), &ErrorCode::UnsupportedVersion);
    let errors = [
        client.error(&heartbeat(&topic, 0)),
        client.error(&fetch(topic.id, 0)),
        client.error(&accept(&topic, 0, 0)),
        client.error(&describe_offsets("t")),
        client.error(&alter_offsets("t", 0)),
        client.error(&delete_offsets("t")),
    ];
    assert_eq!(errors, [ErrorCode::UnsupportedVersion; 6]);
}

#[test]
fn a_lone_marker_is_completed_without_a_delivery() {
    let (_node, mut client, _) = start();
    let topic = client.create_topic("aborted", 1);
    let marker = EndTxnMarker { marker: TransactionMarker::Abort, coordinator_epoch: 0 };
    client.import(&topic, &marker.batch(1, ProducerId(7), ProducerEpoch(0)));
    join(&mut client, &topic);
    let progress = || {
        let response = client.ok(&ShareFetchRequest { max_wait_ms: 10, ..fetch(topic.id, 0) });
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        assert!(partitions.all(|partition| partition.acquired_records.is_empty()));
        start_offset_and_lag(&mut client, &topic.name)
    };
    eventually(progress, &(1, 0));
}
