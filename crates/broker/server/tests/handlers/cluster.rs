//! Version negotiation, and the APIs that describe or change the cluster, its quorum and its log directories.

use model::ErrorCode;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::describe_quorum::{DescribeQuorumRequest, RequestPartitionData, RequestTopicData};
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::unregister_controller::UnregisterControllerRequest;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use testkit::{Outcome, encode_request};

use crate::client::{Client, batch, eventually};
use crate::node::Node;

/// Returns the finalized level of a feature, which is 0 while it is disabled.
fn feature_level(client: &mut Client, name: &str) -> i16 {
    let request = ApiVersionsRequest {
        client_software_name: "test".into(),
        client_software_version: "1".into(),
        ..Default::default()
    };
    let features = client.ok(&request).finalized_features;
    features.iter().find(|feature| &*feature.name == name).map_or(0, |feature| feature.max_version_level)
}

#[test]
fn a_newer_client_can_fall_back_on_the_same_connection() {
    let node = Node::start();
    let mut client = node.client();
    let mut frame = encode_request(&ApiVersionsRequest::default(), 3, 7, "handlers").unwrap().to_vec();
    // The version follows the frame's size and the API key.
    frame[6..8].copy_from_slice(&99_i16.to_be_bytes());
    client.raw.send(&frame).unwrap();
    let response = client.raw.receive().unwrap().expect("a response");
    assert_eq!(response[..4], 7_i32.to_be_bytes(), "the correlation ID");
    assert_eq!(response[4..6], ErrorCode::UnsupportedVersion.code().to_be_bytes());
    assert_eq!(client.raw.answer(&ApiVersionsRequest::default(), 0).error_code, 0);
}

#[test]
fn a_controller_api_closes_a_client_connection() {
    let node = Node::start();
    let request = BrokerHeartbeatRequest { broker_id: 1, want_fence: true, ..Default::default() };
    let outcome = node.client().raw.ask(&request, 0);
    assert!(matches!(outcome, Outcome::Closed), "{outcome:?}");
}

#[test]
fn the_cluster_keeps_its_id_and_advertises_the_current_address() {
    let node = Node::start_with(&[("broker.rack", "r1")]);
    let cluster_id = node.client().ok(&DescribeClusterRequest::default()).cluster_id;
    let node = node.restart();
    let mut client = node.client();
    let expected = (1, "127.0.0.1", i32::from(node.address().port()), Some("r1"));

    let cluster = client.ok(&DescribeClusterRequest::default());
    assert_eq!(cluster.cluster_id, cluster_id);
    let brokers: Vec<_> =
        cluster.brokers.iter().map(|it| (it.broker_id, &*it.host, it.port, it.rack.as_deref())).collect();
    assert_eq!(brokers, [expected]);

    let metadata = client.ok(&MetadataRequest::default());
    assert_eq!(metadata.cluster_id, Some(cluster_id));
    let brokers: Vec<_> =
        metadata.brokers.iter().map(|it| (it.node_id, &*it.host, it.port, it.rack.as_deref())).collect();
    assert_eq!(brokers, [expected]);
}

#[test]
fn a_feature_can_be_disabled_and_enabled_again() {
    let node = Node::start();
    let mut client = node.client();
    assert_eq!(feature_level(&mut client, "group.version"), 1);
    client.disable_feature("group.version");
    eventually(|| feature_level(&mut client, "group.version"), &0);

    let node = node.restart();
    let mut client = node.client();
    assert_eq!(feature_level(&mut client, "group.version"), 0);
    let upgrade = |max_version_level| {
        let update =
            FeatureUpdateKey { feature: "group.version".into(), max_version_level, ..Default::default() };
        UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() }
    };
    assert_eq!(client.error(&upgrade(99)), ErrorCode::InvalidUpdateVersion);
    client.ok(&upgrade(1));
    eventually(|| feature_level(&mut client, "group.version"), &1);
}

#[test]
fn a_metadata_change_advances_the_quorums_high_watermark() {
    let node = Node::start();
    let mut client = node.client();
    let partitions = vec![RequestPartitionData::default()];
    let topic =
        RequestTopicData { topic_name: "__cluster_metadata".into(), partitions, ..Default::default() };
    let request = DescribeQuorumRequest { topics: vec![topic], ..Default::default() };
    let before = client.ok(&request).topics.remove(0).partitions.remove(0);
    assert_eq!(before.leader_id, 1);
    assert_eq!(before.current_voters.iter().map(|voter| voter.replica_id).collect::<Vec<_>>(), [1]);
    client.create_topic("t", 1);
    eventually(|| client.ok(&request).topics[0].partitions[0].high_watermark > before.high_watermark, &true);
}

#[test]
fn a_voter_or_an_unknown_controller_cannot_be_unregistered() {
    let node = Node::start();
    let mut client = node.client();
    let unregister = |controller_id| UnregisterControllerRequest { controller_id, ..Default::default() };
    assert_eq!(client.error(&unregister(1)), ErrorCode::InvalidRequest);
    assert_eq!(client.error(&unregister(7)), ErrorCode::ControllerIdNotRegistered);
}

#[test]
fn log_directories_report_the_size_of_each_partition() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 2);
    let batch = batch(&["a", "b"]);
    client.produce(&topic, &batch);
    let dir = client.ok(&DescribeLogDirsRequest { topics: None, ..Default::default() }).results.remove(0);
    assert_eq!(Some(&*dir.log_dir), node.log_dir().to_str());
    let described = dir.topics.iter().find(|described| described.name == topic.name).expect("the topic");
    let mut sizes: Vec<_> =
        described.partitions.iter().map(|it| (it.partition_index, it.partition_size)).collect();
    sizes.sort_unstable();
    assert_eq!(sizes, [(0, i64::try_from(batch.encode().len()).unwrap()), (1, 0)]);
}
