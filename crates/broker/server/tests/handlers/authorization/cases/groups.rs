//! Classic, consumer and streams groups, and committed offsets.

use protocol::messages::consumer_group_describe::ConsumerGroupDescribeRequest;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic,
};
use protocol::messages::streams_group_describe::StreamsGroupDescribeRequest;
use protocol::messages::streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest;
use protocol::messages::sync_group::SyncGroupRequest;
use security::acl::Operation::{ClusterAction, Create, Delete, Describe, Read};
use security::acl::ResourceType::{Cluster, Group, Topic, TransactionalId};

use crate::authorization::case::{Answer, Case};
use crate::authorization::fixture::{Fixture, join_group, offset_commit, streams_heartbeat, unused_name};
use crate::client::{Client, poll};
use crate::groups::{Consumer, GROUP};

pub(super) fn listings() -> Vec<Case<'static>> {
    let find = |key_type, key: &str, version| match version {
        ..4_i16 => new!(FindCoordinatorRequest { key_type, key: key.into() }),
        _ => new!(FindCoordinatorRequest { key_type, coordinator_keys: vec![key.into()] }),
    };
    let group_and_topics = [(Describe, Group), (Describe, Topic)];
    vec![
        Case::new(&[(Describe, Group)], move |version| find(0, GROUP, version)),
        Case::new(&[(Describe, TransactionalId)], move |version| find(1, "open", version)).since(1),
        Case::new(&[(ClusterAction, Cluster)], move |version| find(2, "g:AAAAAAAAAAAAAAAAAAAAAg:0", version))
            .since(6),
        Case::filtered(
            &[(Describe, Group)],
            |_| ListGroupsRequest::default(),
            |response| !response.groups.is_empty(),
        ),
        Case::new(&[(Describe, Group)], |_| new!(DescribeGroupsRequest { groups: vec!["classic".into()] })),
        Case::new(&group_and_topics, |_| {
            new!(ConsumerGroupDescribeRequest { group_ids: vec![GROUP.into()] })
        }),
        Case::new(&group_and_topics, |_| {
            new!(StreamsGroupDescribeRequest { group_ids: vec!["streams".into()] })
        }),
    ]
}

pub(super) fn classic(fixture: &Fixture) -> Vec<Case<'_>> {
    let member = move || fixture.classic_member.clone();
    let read = [(Read, Group)];
    vec![
        Case::new(&read, |version| join_group("joined", version)),
        Case::new(&read, move |_| {
            new!(SyncGroupRequest {
                group_id: "classic".into(),
                generation_id: 1,
                member_id: member(),
                protocol_type: Some("test".into()),
                protocol_name: Some("range".into())
            })
        }),
        Case::new(&read, move |_| {
            new!(HeartbeatRequest { group_id: "classic".into(), generation_id: 1, member_id: member() })
        }),
        Case::new(&read, move |version| {
            let group_id = "classic".into();
            match version {
                ..3 => new!(LeaveGroupRequest { group_id, member_id: member() }),
                _ => new!(LeaveGroupRequest {
                    group_id,
                    members: vec![new!(MemberIdentity { member_id: member() })]
                }),
            }
        }),
        Case::new(&[(Delete, Group)], |_| new!(DeleteGroupsRequest { groups_names: vec!["doomed".into()] })),
    ]
}

pub(super) fn heartbeats(fixture: &Fixture) -> Vec<Case<'_>> {
    let consumer = move || {
        let mut consumer = Consumer::new("member", &fixture.data);
        consumer.heartbeat.group_id = unused_name().into();
        consumer
    };
    let subscribe_by_pattern = move |client: &mut Client, _| {
        let mut consumer = consumer();
        consumer.heartbeat.subscribed_topic_names = Some(Vec::new());
        consumer.heartbeat.subscribed_topic_regex = Some("data|written".into());
        let partitions = poll(|| consumer.beat(client), |partitions| !partitions.is_empty());
        Answer { errors: Vec::new(), is_shown: partitions.len() == 2 }
    };
    let by_pattern =
        Case::custom::<ConsumerGroupHeartbeatRequest>(&[(Describe, Topic)], subscribe_by_pattern);
    let create_changelog = Case::filtered(
        &[(Create, Topic)],
        |_| streams_heartbeat(&unused_name(), Some(&unused_name())),
        |response| {
            let mut status = response.status.iter().flatten();
            response.error_code == 0 && !status.any(|it| it.status_detail.contains("not authorized"))
        },
    );
    let group_and_topics = [(Read, Group), (Describe, Topic)];
    vec![
        Case::new(&group_and_topics, move |_| consumer().heartbeat),
        Case { is_filtered: true, resource_name: "data", changes_group: true, ..by_pattern.since(1) },
        Case::new(&group_and_topics, |_| streams_heartbeat(&unused_name(), None)),
        Case { changes_group: true, ..create_changelog },
        Case::new(&[(Read, Group)], |_| {
            new!(StreamsGroupTopologyDescriptionUpdateRequest { group_id: "streams".into() })
        })
        .may_fail(),
    ]
}

pub(super) fn offsets(fixture: &Fixture) -> Vec<Case<'_>> {
    let fetch = |version| {
        if version < 8 {
            let topic = new!(OffsetFetchRequestTopic { name: "data".into(), partition_indexes: vec![0] });
            return new!(OffsetFetchRequest { group_id: "offsets".into(), topics: Some(vec![topic]) });
        }
        let mut request = fixture.data.offset_fetch("offsets");
        request.groups[0].topics.as_mut().unwrap()[0].name = "data".into();
        request
    };
    let fetch_all = |_| {
        let group = new!(OffsetFetchRequestGroup { group_id: "offsets".into(), topics: None });
        new!(OffsetFetchRequest { groups: vec![group] })
    };
    vec![
        Case::new(&[(Read, Group), (Read, Topic)], |_| offset_commit("offsets", &fixture.data)),
        Case::new(&[(Describe, Group), (Describe, Topic)], fetch),
        Case::filtered(&[(Describe, Topic)], fetch_all, |response| !response.groups[0].topics.is_empty())
            .since(8),
        Case::new(&[(Delete, Group), (Read, Topic)], |_| {
            let partitions = vec![OffsetDeleteRequestPartition::default()];
            let topics = vec![new!(OffsetDeleteRequestTopic { name: "data".into(), partitions })];
            new!(OffsetDeleteRequest { group_id: "offsets".into(), topics })
        }),
    ]
}
