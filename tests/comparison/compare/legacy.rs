//! The request versions that Kafka 4 has removed, compared with Kafka 3.9.

use protocol::ApiKey;
use protocol::legacy::{COMMIT_TIMESTAMP, IS_DEFAULT, MAX_NUM_OFFSETS, OLD_STYLE_OFFSETS};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use protocol::messages::delete_topics::DeleteTopicsRequest;
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use protocol::messages::describe_log_dirs::{DescribableLogDirTopic, DescribeLogDirsRequest};
use protocol::messages::expire_delegation_token::ExpireDelegationTokenRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_fetch::OffsetFetchRequest;
use protocol::messages::renew_delegation_token::RenewDelegationTokenRequest;
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use testkit::{RawBatch, requests};
use tests::broken_batches::NOW;

use super::create_topics::{self, topic};
use super::pair::Pair;
use super::{describe_configs, list_offsets, produce};

const TOPIC: &str = "legacy-0";

pub(super) fn cases(pair: &mut Pair) {
    oldest_versions(pair);
    creations(pair);
    offsets(pair);
    commits(pair);
    configs(pair);
    logs(pair);
    acls(pair);
    pair.ask_legacy("without SASL", &CreateDelegationTokenRequest::default());
    pair.ask_legacy("without SASL", &RenewDelegationTokenRequest::default());
    pair.ask_legacy("without SASL", &ExpireDelegationTokenRequest::default());
    pair.ask_legacy("without SASL", &DescribeDelegationTokenRequest::default());
    for name in [TOPIC, "missing"] {
        pair.ask_legacy(
            name,
            &DeleteTopicsRequest { topic_names: vec![name.into()], timeout_ms: 60_000, ..Default::default() },
        );
    }
}

/// Compares the oldest version of each API up to those of Kafka 3.0; Kafka 4 has removed no version of a later one.
fn oldest_versions(pair: &mut Pair) {
    // Their first versions need the old record formats or ZooKeeper.
    let left_out = [ApiKey::Fetch, ApiKey::OffsetCommit, ApiKey::OffsetFetch].map(ApiKey::code);
    pair.ask_for("the oldest versions", 0, &ApiVersionsRequest::default(), |response| {
        let mut oldest: Vec<_> = response.api_keys.iter().map(|api| [api.api_key, api.min_version]).collect();
        oldest.retain(|[key, _]| *key <= ApiKey::ListTransactions.code() && !left_out.contains(key));
        oldest.sort_unstable();
        oldest.iter().map(|[key, version]| format!("API {key} from {version}")).collect::<Vec<_>>()
    });
}

fn creations(pair: &mut Pair) {
    let create = |name: &str, partitions| {
        create_topics::request(vec![topic(name, partitions, &[("retention.bytes", "123456")])])
    };
    pair.ask("only validated", 1, |_| CreateTopicsRequest { validate_only: true, ..create(TOPIC, 2) });
    for version in [0, 1] {
        pair.ask("a new topic", version, |_| create(&format!("legacy-{version}"), 2));
    }
    pair.ask_legacy("an existing topic", &create(TOPIC, 2));
    pair.ask_legacy("no partitions", &create("empty", 0));
    pair.settle("the leaders", 1, &list_offsets::request(TOPIC, &[(0, -1), (1, -1)]), |response| {
        response.topics[0].partitions.iter().all(|partition| partition.error_code == 0)
    });
}

fn offsets(pair: &mut Pair) {
    pair.ask("three records", 3, |side| {
        produce::to(side, TOPIC, RawBatch::of(&["a", "b", "c"], NOW).encode())
    });
    for (timestamp, count) in
        [(-1, 0), (-1, 1), (-1, 9), (-2, 1), (-2, 9), (-3, 1), (i64::MAX, 1), (NOW + 1, 1)]
    {
        let mut request = list_offsets::request(TOPIC, &[(0, timestamp), (1, timestamp)]);
        request.topics[0]
            .partitions
            .iter_mut()
            .for_each(|it| it.unknown_tags = MAX_NUM_OFFSETS.to_tags(&count));
        let time =
            if timestamp == NOW + 1 { "the time of a record".to_owned() } else { timestamp.to_string() };
        pair.ask_for(&format!("{count} offsets for {time} in version 0"), 0, &request, |response| {
            let partitions = response.topics[0].partitions.iter();
            partitions
                .map(|it| format!("error {}, {:?}", it.error_code, OLD_STYLE_OFFSETS.get(&it.unknown_tags)))
                .collect::<Vec<_>>()
        });
    }
    pair.ask_legacy("a missing topic", &list_offsets::request("missing", &[(0, -1)]));
    for (partition, epoch) in [(0, 0), (0, 1), (7, 0)] {
        pair.ask_legacy(
            &format!("epoch {epoch} of partition {partition}"),
            &list_offsets::end_of(TOPIC, partition, epoch, -1),
        );
    }
}

fn commits(pair: &mut Pair) {
    let find = FindCoordinatorRequest { key: "g".into(), ..Default::default() };
    pair.settle("a coordinator", 0, &find, |response| response.error_code == 0);
    let fetch = OffsetFetchRequest { group_id: "g".into(), topics: None, ..Default::default() };
    pair.settle("its offsets", 2, &fetch, |response| response.error_code == 0);
    for (partition, timestamp) in [(0, -1), (1, NOW * 2), (7, -1)] {
        let mut request = requests::offset_commit("g", TOPIC, partition, 2);
        request.topics[0].partitions[0].unknown_tags = COMMIT_TIMESTAMP.to_tags(&timestamp);
        request.topics[0].partitions[0].committed_metadata = Some("after the timestamp".into());
        pair.ask_legacy(&format!("partition {partition} at time {timestamp}"), &request);
        (request.generation_id_or_member_epoch, request.member_id) = (1, "nobody".into());
        pair.ask_legacy("an unknown member", &request);
    }
    pair.ask("the committed offsets", 2, |_| fetch.clone());
}

fn configs(pair: &mut Pair) {
    for (what, key) in [("a topic's own value", "retention.bytes"), ("a default", "cleanup.policy")] {
        let request = describe_configs::request(2, TOPIC, Some(&[key]));
        pair.ask_legacy(what, &request);
        pair.ask_for(&format!("is_default of {what}"), 0, &request, |response| {
            [IS_DEFAULT.get(&response.results[0].configs[0].unknown_tags)]
        });
    }
    pair.ask_legacy("a missing topic", &describe_configs::request(2, "missing", None));
}

fn logs(pair: &mut Pair) {
    let topics =
        vec![DescribableLogDirTopic { topic: TOPIC.into(), partitions: vec![0], ..Default::default() }];
    pair.ask_legacy("a partition", &DescribeLogDirsRequest { topics: Some(topics), ..Default::default() });
    let topics =
        vec![AlterReplicaLogDirTopic { name: TOPIC.into(), partitions: vec![0], ..Default::default() }];
    let dirs = vec![AlterReplicaLogDir { path: "/missing".into(), topics, ..Default::default() }];
    pair.ask_legacy("a missing directory", &AlterReplicaLogDirsRequest { dirs, ..Default::default() });
    let topics =
        vec![WritableTxnMarkerTopic { name: TOPIC.into(), partition_indexes: vec![1], ..Default::default() }];
    let markers = vec![WritableTxnMarker { producer_id: 7, topics, ..Default::default() }];
    pair.ask_legacy("an abort", &WriteTxnMarkersRequest { markers, ..Default::default() });
}

/// Version 0 knows only literal patterns, so it must neither list nor delete a prefixed one.
fn acls(pair: &mut Pair) {
    const ANY: i8 = 1;
    for (what, version, resource_pattern_type) in [("a literal pattern", 0, 3), ("a prefix", 1, 4)] {
        let creation = AclCreation {
            resource_type: 2,
            resource_name: "hers".into(),
            resource_pattern_type,
            principal: "User:alice".into(),
            host: "*".into(),
            operation: 3,
            permission_type: 3,
            ..Default::default()
        };
        pair.ask(what, version, |_| CreateAclsRequest {
            creations: vec![creation.clone()],
            ..Default::default()
        });
    }
    let literal = DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
        ..Default::default()
    };
    let all = DescribeAclsRequest { pattern_type_filter: ANY, ..literal.clone() };
    pair.settle("both ACLs", 1, &all, |response| response.resources.len() == 2);
    pair.ask_legacy("any ACL", &literal);
    let filter = DeleteAclsFilter {
        resource_type_filter: ANY,
        resource_name_filter: None,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
        ..Default::default()
    };
    pair.ask_legacy("any ACL", &DeleteAclsRequest { filters: vec![filter], ..Default::default() });
    pair.ask_until("the remaining ACL", 1, |_| all.clone(), |response| response.resources.len() == 1);
}
