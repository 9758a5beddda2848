//! Authorization failures and their messages. The client is anonymous. A topic, a group, a transactional ID
//! and later the cluster are restricted to another user.

use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::alter_configs::{AlterConfigsRequest, AlterConfigsResource as OldResource};
use protocol::messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion,
};
use protocol::messages::consumer_group_describe::ConsumerGroupDescribeRequest;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::describe_client_quotas::DescribeClientQuotasRequest;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest as ProducersTopic};
use protocol::messages::describe_topic_partitions::{DescribeTopicPartitionsRequest, TopicRequest};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::describe_user_scram_credentials::{DescribeUserScramCredentialsRequest, UserName};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::incremental_alter_configs::{AlterConfigsResource, IncrementalAlterConfigsRequest};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::join_group::JoinGroupRequest;
use protocol::messages::leave_group::LeaveGroupRequest;
use protocol::messages::list_config_resources::ListConfigResourcesRequest;
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::messages::sync_group::SyncGroupRequest;
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use protocol::messages::update_features::UpdateFeaturesRequest;
use testkit::RawBatch;
use tests::broken_batches::NOW;

use super::create_topics::{create, request, topic};
use super::pair::Pair;
use super::produce::to;
use super::side::Side;

pub(super) const CONFIG: [&str; 2] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true",
];
/// Resources restricted to another user.
const TOPIC: &str = "hers";
const GROUP: &str = "her-group";
const TXN: &str = "her-id";
const CLUSTER_ACTION: i8 = 9;

pub(super) fn cases(pair: &mut Pair) {
    create(pair, "mine", 1);
    create(pair, TOPIC, 1);
    let acl = |(resource_type, name): (i8, &str), principal: &str, operation| AclCreation {
        resource_type,
        resource_name: name.into(),
        principal: principal.into(),
        host: "*".into(),
        operation,
        permission_type: 3,
        ..AclCreation::default()
    };
    let create_acls = |creations| CreateAclsRequest { creations, ..CreateAclsRequest::default() };
    let hers = [(2, TOPIC), (3, GROUP), (5, TXN)].map(|resource| acl(resource, "User:alice", 3));
    pair.ask("ACLs", 3, |_| create_acls(hers.to_vec()));
    let seen = MetadataRequest { topics: None, ..MetadataRequest::default() };
    pair.settle("ACLs", 9, &seen, |answer| answer.topics.len() == 1);
    // The brokers themselves need this permission.
    let of_brokers = acl((4, "kafka-cluster"), "User:ANONYMOUS", CLUSTER_ACTION);
    pair.ask("an ACL of the cluster", 3, |_| create_acls(vec![of_brokers.clone()]));
    let seen = DescribeLogDirsRequest { topics: None, ..DescribeLogDirsRequest::default() };
    pair.settle("an ACL of the cluster", 4, &seen, |answer| answer.error_code != 0);
    pair.ask_all("an ACL", |_, _| create_acls(vec![of_brokers.clone()]));
    topics(pair);
    groups(pair);
    transactions(pair);
    cluster(pair);
}

fn topics(pair: &mut Pair) {
    let named = |name: &str| MetadataRequestTopic { name: Some(name.into()), ..Default::default() };
    for topics in [None, Some(vec![named(TOPIC), named("mine"), named("missing")])] {
        pair.ask_all("metadata", |_, version| MetadataRequest {
            topics: if version == 0 { Some(topics.clone().unwrap_or_default()) } else { topics.clone() },
            include_topic_authorized_operations: version >= 8,
            include_cluster_authorized_operations: (8..=10).contains(&version),
            ..MetadataRequest::default()
        });
    }
    for names in [&[][..], &["mine", TOPIC]] {
        let topics = names.iter().map(|name| TopicRequest { name: (*name).into(), ..Default::default() });
        let topics: Vec<_> = topics.collect();
        pair.ask_all("partitions", |_, _| DescribeTopicPartitionsRequest {
            topics: topics.clone(),
            ..DescribeTopicPartitionsRequest::default()
        });
    }
    let batch = RawBatch::of(&["a"], NOW).encode();
    pair.ask_all("a batch", |side, _| to(side, TOPIC, batch.clone()));
    pair.ask_all("a fetch", |side, _| fetch(side));
    pair.ask_all("the end", |_, _| {
        let partition = ListOffsetsPartition { timestamp: -1, ..Default::default() };
        let topic =
            ListOffsetsTopic { name: TOPIC.into(), partitions: vec![partition], ..Default::default() };
        ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() }
    });
    pair.ask_all("an epoch", |_, _| {
        let partitions = vec![OffsetForLeaderPartition::default()];
        let topic = OffsetForLeaderTopic { topic: TOPIC.into(), partitions, ..Default::default() };
        OffsetForLeaderEpochRequest { topics: vec![topic], ..Default::default() }
    });
    pair.ask_all("deletion of records", |_, _| {
        let partitions = vec![DeleteRecordsPartition { offset: -1, ..Default::default() }];
        let topic = DeleteRecordsTopic { name: TOPIC.into(), partitions, ..Default::default() };
        DeleteRecordsRequest { topics: vec![topic], ..Default::default() }
    });
    pair.ask_all("producers", |_, _| {
        let topic = ProducersTopic { name: TOPIC.into(), partition_indexes: vec![0], ..Default::default() };
        DescribeProducersRequest { topics: vec![topic], ..Default::default() }
    });
    pair.ask_all("more partitions", |_, _| {
        let topic = CreatePartitionsTopic { name: TOPIC.into(), count: 9, ..Default::default() };
        CreatePartitionsRequest { topics: vec![topic], ..Default::default() }
    });
    pair.ask_all("creation", |_, _| request(vec![topic(TOPIC, 1, &[])]));
    pair.ask_all("deletion", |_, version| {
        let state = DeleteTopicState { name: Some(TOPIC.into()), ..DeleteTopicState::default() };
        DeleteTopicsRequest {
            topics: if version >= 6 { vec![state] } else { Vec::new() },
            topic_names: if version >= 6 { Vec::new() } else { vec![TOPIC.into()] },
            timeout_ms: 10_000,
            ..DeleteTopicsRequest::default()
        }
    });
    pair.ask("deletion by id", 6, |side| {
        let state = DeleteTopicState { name: None, topic_id: side.topic_id(TOPIC), ..Default::default() };
        DeleteTopicsRequest { topics: vec![state], timeout_ms: 10_000, ..DeleteTopicsRequest::default() }
    });
    configs(pair, 2, TOPIC);
    configs(pair, 32, GROUP);
}

fn fetch(side: &Side) -> FetchRequest {
    let partition = FetchPartition { partition_max_bytes: 1 << 20, ..FetchPartition::default() };
    let topic = FetchTopic {
        topic: TOPIC.into(),
        topic_id: side.topic_id(TOPIC),
        partitions: vec![partition],
        ..FetchTopic::default()
    };
    FetchRequest { session_epoch: -1, max_bytes: 1 << 20, topics: vec![topic], ..FetchRequest::default() }
}

fn configs(pair: &mut Pair, resource_type: i8, name: &str) {
    let what = format!("configuration {resource_type}");
    pair.ask_all(&what, |_, _| {
        let resource =
            DescribeConfigsResource { resource_type, resource_name: name.into(), ..Default::default() };
        DescribeConfigsRequest { resources: vec![resource], ..Default::default() }
    });
    pair.ask_all(&what, |_, _| {
        let resource = OldResource { resource_type, resource_name: name.into(), ..Default::default() };
        AlterConfigsRequest { resources: vec![resource], ..Default::default() }
    });
    pair.ask_all(&what, |_, _| {
        let resource =
            AlterConfigsResource { resource_type, resource_name: name.into(), ..Default::default() };
        IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() }
    });
}

fn groups(pair: &mut Pair) {
    for (key_type, key) in [(0, GROUP), (1, TXN)] {
        pair.ask_all("a coordinator", |_, version| FindCoordinatorRequest {
            key: if version < 4 { key.into() } else { "".into() },
            key_type,
            coordinator_keys: if version < 4 { Vec::new() } else { vec![key.into()] },
            ..FindCoordinatorRequest::default()
        });
    }
    pair.ask_all("a member", |_, _| JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms: 10_000,
        protocol_type: "consumer".into(),
        ..JoinGroupRequest::default()
    });
    pair.ask_all("a member", |_, version| SyncGroupRequest {
        group_id: GROUP.into(),
        protocol_type: (version >= 5).then(|| "consumer".into()),
        protocol_name: (version >= 5).then(|| "range".into()),
        ..SyncGroupRequest::default()
    });
    pair.ask_all("a member", |_, _| HeartbeatRequest { group_id: GROUP.into(), ..Default::default() });
    pair.ask_all("a member", |_, _| LeaveGroupRequest { group_id: GROUP.into(), ..Default::default() });
    pair.ask_all("a member", |_, _| ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        ..ConsumerGroupHeartbeatRequest::default()
    });
    pair.ask_all("her topic", |_, version| ConsumerGroupHeartbeatRequest {
        group_id: "my-group".into(),
        member_id: if version == 0 { "".into() } else { "me".into() },
        rebalance_timeout_ms: 1000,
        subscribed_topic_names: Some(vec!["mine".into(), TOPIC.into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    });
    for group in [GROUP, "my-group"] {
        pair.ask_all(&format!("offsets of {group}"), |side, _| {
            let partitions = vec![OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() }];
            let topic = OffsetCommitRequestTopic {
                name: TOPIC.into(),
                topic_id: side.topic_id(TOPIC),
                partitions,
                ..OffsetCommitRequestTopic::default()
            };
            OffsetCommitRequest { group_id: group.into(), topics: vec![topic], ..Default::default() }
        });
    }
    pair.ask_all("her group", |_, version| DescribeGroupsRequest {
        groups: vec![GROUP.into()],
        include_authorized_operations: version >= 3,
        ..DescribeGroupsRequest::default()
    });
    pair.ask_all("her group", |_, _| ConsumerGroupDescribeRequest {
        group_ids: vec![GROUP.into()],
        include_authorized_operations: true,
        ..ConsumerGroupDescribeRequest::default()
    });
    pair.ask_all("her group", |_, _| DeleteGroupsRequest {
        groups_names: vec![GROUP.into()],
        ..DeleteGroupsRequest::default()
    });
    pair.ask_all("groups", |_, _| ListGroupsRequest::default());
}

fn transactions(pair: &mut Pair) {
    pair.ask_all("her id", |_, _| InitProducerIdRequest {
        transactional_id: Some(TXN.into()),
        transaction_timeout_ms: 1000,
        ..InitProducerIdRequest::default()
    });
    for (id, group) in [(TXN, "my-group"), ("my-id", GROUP)] {
        pair.ask_all(&format!("{id} and {group}"), |_, _| AddOffsetsToTxnRequest {
            transactional_id: id.into(),
            group_id: group.into(),
            ..AddOffsetsToTxnRequest::default()
        });
    }
    pair.ask_all("her id", |_, _| EndTxnRequest { transactional_id: TXN.into(), ..Default::default() });
    pair.ask_all("her id", |_, _| DescribeTransactionsRequest {
        transactional_ids: vec![TXN.into()],
        ..DescribeTransactionsRequest::default()
    });
}

fn cluster(pair: &mut Pair) {
    pair.ask_all("ACLs", |_, _| DescribeAclsRequest {
        resource_type_filter: 1,
        operation: 1,
        permission_type: 1,
        ..DescribeAclsRequest::default()
    });
    pair.ask_all("ACLs", |_, _| {
        let filter = DeleteAclsFilter {
            resource_type_filter: 1,
            operation: 1,
            permission_type: 1,
            ..DeleteAclsFilter::default()
        };
        DeleteAclsRequest { filters: vec![filter], ..DeleteAclsRequest::default() }
    });
    pair.ask_all("the cluster", |_, _| DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..DescribeClusterRequest::default()
    });
    pair.ask_all("the cluster", |_, _| DescribeLogDirsRequest::default());
    pair.ask_all("the cluster", |_, _| DescribeClientQuotasRequest::default());
    pair.ask_all("the cluster", |_, _| DescribeUserScramCredentialsRequest {
        users: Some(vec![UserName { name: "a".into(), ..UserName::default() }]),
        ..DescribeUserScramCredentialsRequest::default()
    });
    pair.ask_all("an idempotent producer", |_, _| InitProducerIdRequest::default());
    pair.ask_all("the cluster", |_, _| ListConfigResourcesRequest::default());
    pair.ask_all("the cluster", |_, _| ListPartitionReassignmentsRequest::default());
    pair.ask_all("the cluster", |_, _| AlterPartitionReassignmentsRequest::default());
    pair.ask_all("the cluster", |_, _| UnregisterBrokerRequest { broker_id: 7, ..Default::default() });
    pair.ask_all("the cluster", |_, _| UpdateFeaturesRequest::default());
    pair.ask_all("the cluster", |_, _| {
        let topic = TopicPartitions { topic: TOPIC.into(), partitions: vec![0], ..Default::default() };
        ElectLeadersRequest { topic_partitions: Some(vec![topic]), ..ElectLeadersRequest::default() }
    });
    pair.ask_all("the cluster", |_, _| {
        let deletion = ScramCredentialDeletion { name: "a".into(), mechanism: 1, ..Default::default() };
        AlterUserScramCredentialsRequest { deletions: vec![deletion], ..Default::default() }
    });
    configs(pair, 4, "1");
    configs(pair, 8, "1");
    configs(pair, 16, "metrics");
}
