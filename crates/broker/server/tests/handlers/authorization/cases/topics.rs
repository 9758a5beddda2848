//! Records, metadata and topic administration.

use model::ErrorCode;
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::delete_topics::DeleteTopicState;
use protocol::messages::describe_producers::{self, DescribeProducersRequest};
use protocol::messages::describe_topic_partitions::{self, DescribeTopicPartitionsRequest};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use security::acl::Operation::{
    Alter, ClusterAction, Create, Delete, Describe, DescribeConfigs, Read, Write,
};
use security::acl::ResourceType::{Cluster, Topic, TransactionalId};
use testkit::requests::{self, LATEST};

use crate::authorization::case::{Answer, Case};
use crate::authorization::fixture::{Fixture, TIMEOUT_MS, produce, unused_name};
use crate::authorization::secured::Listener::{Broker, Controller};
use crate::client::{Client, batch, errors};

/// The tagged field with which `ottla import` preserves offsets.
const IMPORT_TAG: u32 = 20_000;

pub(super) fn records(fixture: &Fixture) -> Vec<Case<'_>> {
    let fetch = |replica_id, version| {
        let mut request = fixture.data.fetch(0);
        request.topics[0].topic = fixture.data.name.clone();
        match version {
            ..15_i16 => request.replica_id = replica_id,
            _ => request.replica_state.replica_id = replica_id,
        }
        request
    };
    let import = |_| {
        let mut request = produce(&fixture.empty, &batch(&["a"]));
        request.topic_data[0].partition_data[0].unknown_tags.push(IMPORT_TAG, vec![0; 8].into());
        request
    };
    // Without retries: broker 2 is not a replica, and the error for that is a transient one.
    let follow = move || {
        let send = move |client: &mut Client, version| Answer {
            errors: errors(&client.raw.answer(&fetch(2, version), version)),
            is_shown: false,
        };
        Case::custom::<FetchRequest>(&[(ClusterAction, Cluster)], send).may_fail()
    };
    vec![
        Case::new(&[(Write, Topic)], |_| produce(&fixture.written, &batch(&["a"]))),
        Case::new(&[(Write, TransactionalId), (Write, Topic)], |_| fixture.idle.produce(&fixture.written)),
        Case::new(&[(Alter, Cluster), (Write, Topic)], import).since(9),
        Case::new(&[(Read, Topic)], move |version| fetch(-1, version)).on(Broker),
        Case::new(&[(Read, Topic)], move |version| fetch(-2, version)).on(Broker),
        Case { error: Some(ErrorCode::TopicAuthorizationFailed), ..follow().on(Broker) },
        follow().on(Controller),
        Case::new(&[(Read, Topic)], |_| {
            let topic =
                new!(describe_producers::TopicRequest { name: "data".into(), partition_indexes: vec![0] });
            new!(DescribeProducersRequest { topics: vec![topic] })
        }),
    ]
}

pub(super) fn offsets() -> Vec<Case<'static>> {
    let latest = || requests::list_offsets("data", &[0], LATEST);
    vec![
        Case::new(&[(Describe, Topic)], move |_| latest()),
        // The open transaction keeps the last stable offset at 0.
        Case::filtered(
            &[(ClusterAction, Cluster)],
            move |_| ListOffsetsRequest { replica_id: -2, isolation_level: 1, ..latest() },
            |response| response.topics[0].partitions[0].offset > 0,
        )
        .since(2),
        Case::new(&[(Describe, Topic)], |_| {
            let partitions = vec![OffsetForLeaderPartition::default()];
            let topics = vec![new!(OffsetForLeaderTopic { topic: "data".into(), partitions })];
            new!(OffsetForLeaderEpochRequest { replica_id: -2, topics })
        }),
    ]
}

pub(super) fn metadata() -> Vec<Case<'static>> {
    let auto_create =
        |name: &str| MetadataRequest { allow_auto_topic_creation: true, ..requests::metadata(name) };
    vec![
        Case::new(&[(Describe, Topic)], move |_| auto_create("data")),
        Case::new(&[(Describe, Topic), (Create, Topic)], move |_| auto_create(&unused_name())),
        Case::filtered(
            &[(Describe, Topic)],
            |version| new!(MetadataRequest { topics: (version == 0).then(Vec::new) }),
            |response| !response.topics.is_empty(),
        ),
        Case::filtered(
            &[(Describe, Cluster)],
            |_| new!(MetadataRequest { include_cluster_authorized_operations: true }),
            |response| response.cluster_authorized_operations != 0,
        )
        .since(8)
        .until(10),
        Case::new(&[(Describe, Topic)], |_| {
            let topic = new!(describe_topic_partitions::TopicRequest { name: "data".into() });
            new!(DescribeTopicPartitionsRequest { topics: vec![topic] })
        }),
        Case::filtered(
            &[(Describe, Topic)],
            |_| DescribeTopicPartitionsRequest::default(),
            |response| !response.topics.is_empty(),
        ),
    ]
}

pub(super) fn changes(fixture: &Fixture) -> Vec<Case<'_>> {
    let create = |_| requests::create_topics([requests::topic(&unused_name(), 1, 1)]);
    let validate = move |version| {
        let mut request = create(version);
        request.validate_only = true;
        request
    };
    let delete = |version| {
        let mut request = requests::delete_topic("doomed");
        if version >= 6 {
            request.topics = vec![new!(DeleteTopicState { name: Some("doomed".into()) })];
        }
        request
    };
    vec![
        Case::new(&[(Create, Topic)], create).on(Broker),
        Case {
            error: Some(ErrorCode::TopicAuthorizationFailed),
            ..Case::new(&[(ClusterAction, Cluster)], create)
                .withholding(&[(Create, Topic), (Create, Cluster)])
                .on(Controller)
        },
        Case::filtered(&[(DescribeConfigs, Topic)], validate, |response| {
            response.topics[0].configs.as_ref().is_some_and(|configs| !configs.is_empty())
        })
        .since(5),
        Case {
            prepare: |admin| drop(admin.send(&requests::create_topics([requests::topic("doomed", 1, 1)]))),
            ..Case::new(&[(Delete, Topic)], delete)
        },
        Case::filtered(
            &[(Describe, Topic)],
            |_| fixture.data.delete(),
            |response| response.responses[0].name.is_some(),
        )
        .withholding(&[(Delete, Topic), (Delete, Cluster)])
        .since(6),
        Case::new(&[(Alter, Topic)], |_| fixture.empty.grow_to(2)),
        Case::new(&[(Delete, Topic)], |_| {
            let partitions = vec![new!(DeleteRecordsPartition { offset: 1 })];
            let topics = vec![new!(DeleteRecordsTopic { name: "written".into(), partitions })];
            new!(DeleteRecordsRequest { topics, timeout_ms: TIMEOUT_MS })
        }),
    ]
}
