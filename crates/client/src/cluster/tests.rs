//! Tests against a mock Kafka 2.3 broker, which needs the older forms of requests that have since changed.

use bytes::Bytes;
use protocol::header::{encode_response_of, read_request_of};
use protocol::messages::api_versions::{ApiVersion, ApiVersionsRequest};
use protocol::messages::delete_topics::{DeletableTopicResult, DeleteTopicsRequest, DeleteTopicsResponse};
use protocol::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};
use protocol::messages::list_offsets::{
    ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopicResponse,
};
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchResponse, OffsetFetchResponsePartition, OffsetFetchResponseTopic,
};
use protocol::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use protocol::{ApiKey, RequestPrefix};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::admin::offsets::{self, OffsetSpec, Wanted};
use crate::admin::{groups, quorum, topic_by_id, topics};

/// The highest supported version of each API.
const KNOWN: [(ApiKey, i16); 8] = [
    (ApiKey::ListGroups, 2),
    (ApiKey::ApiVersions, 2),
    (ApiKey::Metadata, 5),
    (ApiKey::FindCoordinator, 2),
    (ApiKey::OffsetFetch, 5),
    (ApiKey::DeleteTopics, 3),
    (ApiKey::ListOffsets, 5),
    (ApiKey::ShareGroupHeartbeat, 1),
];

/// Errors that a new leader returns in turn until it knows the high watermark. It then returns the end
/// offset.
static END: Mutex<Vec<ErrorCode>> = Mutex::new(vec![]);

/// Errors that ListGroups returns in turn before it succeeds.
static LIST_GROUPS_ERRORS: Mutex<Vec<ErrorCode>> = Mutex::new(vec![]);

/// Whether each share group heartbeat named its topics.
static NAMED_TOPICS: Mutex<Vec<bool>> = Mutex::new(vec![]);

/// Requests about the groups `billing-N` are answered only once this many have arrived.
const NUMBERED_GROUPS: usize = 50;

async fn serve(mut stream: TcpStream, port: u16) -> Option<()> {
    let (mut responses, mut numbered) = (Vec::new(), 0);
    loop {
        let mut frame = vec![0; usize::try_from(stream.read_i32().await.ok()?).ok()?];
        stream.read_exact(&mut frame).await.ok()?;
        numbered += usize::from(String::from_utf8_lossy(&frame).contains("billing-"));
        responses.extend(answer(frame.into(), port));
        if numbered.is_multiple_of(NUMBERED_GROUPS) {
            stream.write_all(&std::mem::take(&mut responses)).await.ok()?;
        }
    }
}

/// Returns N for the group `billing-N`, and 7 for `billing`.
fn offset_of(group: &str) -> i64 {
    if group == "billing" { 7 } else { group.strip_prefix("billing-").unwrap().parse().unwrap() }
}

/// Reports one partition for every requested topic, led by the only broker.
fn metadata(request: &MetadataRequest, port: u16) -> MetadataResponse {
    let broker = MetadataResponseBroker {
        node_id: 1,
        host: "127.0.0.1".into(),
        port: port.into(),
        ..MetadataResponseBroker::default()
    };
    let partition = MetadataResponsePartition { leader_id: 1, ..MetadataResponsePartition::default() };
    let topic = |asked: &MetadataRequestTopic| MetadataResponseTopic {
        name: asked.name.clone(),
        partitions: vec![partition.clone()],
        ..MetadataResponseTopic::default()
    };
    let topics = request.topics.iter().flatten().map(topic).collect();
    MetadataResponse { brokers: vec![broker], topics, ..MetadataResponse::default() }
}

fn api_versions(is_supported: bool) -> ApiVersionsResponse {
    let api = |(key, max_version): (ApiKey, i16)| ApiVersion {
        api_key: key.code(),
        max_version,
        ..ApiVersion::default()
    };
    let error_code = if is_supported { 0 } else { ErrorCode::UnsupportedVersion.code() };
    ApiVersionsResponse {
        error_code,
        api_keys: KNOWN.into_iter().map(api).collect(),
        ..ApiVersionsResponse::default()
    }
}

fn answer(frame: Bytes, port: u16) -> Bytes {
    let RequestPrefix { api_key, api_version, correlation_id } = RequestPrefix::peek(&frame).unwrap();
    let (_, newest) = KNOWN.into_iter().find(|(key, _)| key.code() == api_key).unwrap();
    if api_key == ApiKey::ApiVersions.code() {
        let response = api_versions(api_version <= newest);
        return encode_response_of::<ApiVersionsRequest>(&response, 0, correlation_id).unwrap();
    }
    assert_eq!(api_version, newest);
    let answered = match ApiKey::from_code(api_key).unwrap() {
        ApiKey::Metadata => {
            let response = metadata(&read_request_of(frame).unwrap(), port);
            encode_response_of::<MetadataRequest>(&response, api_version, correlation_id)
        }
        ApiKey::FindCoordinator => {
            assert!(offset_of(&read_request_of::<FindCoordinatorRequest>(frame).unwrap().key) >= 0);
            let response = FindCoordinatorResponse { node_id: 1, ..FindCoordinatorResponse::default() };
            encode_response_of::<FindCoordinatorRequest>(&response, api_version, correlation_id)
        }
        ApiKey::OffsetFetch => {
            let partition = OffsetFetchResponsePartition {
                committed_offset: offset_of(&read_request_of::<OffsetFetchRequest>(frame).unwrap().group_id),
                ..OffsetFetchResponsePartition::default()
            };
            let topic = OffsetFetchResponseTopic {
                name: "orders".into(),
                partitions: vec![partition],
                ..OffsetFetchResponseTopic::default()
            };
            let response = OffsetFetchResponse { topics: vec![topic], ..OffsetFetchResponse::default() };
            encode_response_of::<OffsetFetchRequest>(&response, api_version, correlation_id)
        }
        ApiKey::ListGroups => {
            let error_code = LIST_GROUPS_ERRORS.lock().pop().map_or(0, ErrorCode::code);
            let groups = vec![ListedGroup { group_id: "billing".into(), ..ListedGroup::default() }];
            let response = ListGroupsResponse { error_code, groups, ..ListGroupsResponse::default() };
            encode_response_of::<ListGroupsRequest>(&response, api_version, correlation_id)
        }
        ApiKey::ListOffsets => {
            let name = read_request_of::<ListOffsetsRequest>(frame).unwrap().topics.remove(0).name;
            let error_code = if &*name == "orders" { END.lock().pop().map_or(0, ErrorCode::code) } else { 0 };
            let partition = ListOffsetsPartitionResponse {
                error_code,
                offset: 42,
                ..ListOffsetsPartitionResponse::default()
            };
            let topic = ListOffsetsTopicResponse {
                name,
                partitions: vec![partition],
                ..ListOffsetsTopicResponse::default()
            };
            let response = ListOffsetsResponse { topics: vec![topic], ..ListOffsetsResponse::default() };
            encode_response_of::<ListOffsetsRequest>(&response, api_version, correlation_id)
        }
        ApiKey::ShareGroupHeartbeat => {
            let request: ShareGroupHeartbeatRequest = read_request_of(frame).unwrap();
            NAMED_TOPICS.lock().push(request.subscribed_topic_names.is_some());
            let response = ShareGroupHeartbeatResponse { member_epoch: 1, ..Default::default() };
            encode_response_of::<ShareGroupHeartbeatRequest>(&response, api_version, correlation_id)
        }
        _ => {
            let names = read_request_of::<DeleteTopicsRequest>(frame).unwrap().topic_names;
            assert!(names.len() <= 1_000, "a controller limits the size of a change");
            let deleted = |name| DeletableTopicResult { name: Some(name), ..DeletableTopicResult::default() };
            let responses = names.into_iter().map(deleted).collect();
            let response = DeleteTopicsResponse { responses, ..DeleteTopicsResponse::default() };
            encode_response_of::<DeleteTopicsRequest>(&response, api_version, correlation_id)
        }
    };
    answered.unwrap()
}

async fn of_one_broker() -> Cluster {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            tokio::spawn(serve(stream, port));
        }
    });
    Cluster::new(ClientOptions::new("127.0.0.1", port))
}

#[tokio::test]
async fn old_broker_gets_a_request_version_it_supports() {
    let cluster = of_one_broker().await;
    let committed = groups::offsets(&cluster, "billing").await.unwrap();
    assert_eq!((&*committed[0].topic, committed[0].offset), ("orders", 7));
    assert_eq!(topics::delete(&cluster, &["orders"]).await.unwrap(), [("orders".to_owned(), Ok(()))]);
    let missing = quorum::describe(&cluster).await.unwrap_err();
    assert!(matches!(missing, ClientError::UnsupportedVersion { api: "DescribeQuorum", .. }), "{missing}");
}

#[tokio::test]
async fn old_broker_is_asked_about_many_groups_in_one_round_trip() {
    let cluster = of_one_broker().await;
    cluster.metadata(Topics::None).await.unwrap();
    let names: Vec<String> = (0..NUMBERED_GROUPS).map(|number| format!("billing-{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let found = groups::offsets_of_all(&cluster, &names, crate::admin::Wait::ForFailover).await;
    assert!(found.into_iter().map(|offsets| offsets.unwrap()[0].offset).eq(0..NUMBERED_GROUPS as i64));
}

#[tokio::test]
async fn many_topics_are_deleted_by_name_if_the_broker_cannot_delete_by_id() {
    let cluster = of_one_broker().await;
    for id in [model::Uuid::ZERO, model::Uuid::from_u128(7)] {
        let deleted = topic_by_id::delete(&cluster, &vec![("orders", id); 1_001]).await.unwrap();
        assert_eq!(deleted, vec![("orders".to_owned(), Ok(())); 1_001]);
    }
}

#[tokio::test]
async fn request_is_retried_until_the_leader_knows_its_end_offset() {
    let cluster = of_one_broker().await;
    *END.lock() = vec![ErrorCode::OffsetNotAvailable, ErrorCode::UnknownTopicOrPartition];
    let wanted = [Wanted::new("orders", 0, OffsetSpec::Latest)];
    assert_eq!(offsets::starts(&cluster, &wanted, false).await.unwrap()[0].1, 42);
    *END.lock() = vec![ErrorCode::TopicAuthorizationFailed];
    assert!(offsets::starts(&cluster, &wanted, false).await.is_err());
}

#[tokio::test]
async fn requests_move_on_from_a_broker_that_has_left_the_cluster() {
    let (cluster, stopped) = (of_one_broker().await, BrokerId(3));
    let mut outdated = cluster.metadata(Topics::Named(&["moved"])).await.unwrap();
    outdated.brokers[0].id = stopped;
    outdated.topics[0].partitions[0].leader = Some(stopped);
    cluster.learn(&outdated, true);
    cluster.state.lock().coordinators.insert((CoordinatorKind::Group, "billing".to_owned()), stopped);
    cluster.metadata(Topics::None).await.unwrap();

    let request = OffsetFetchRequest { group_id: "billing".into(), ..OffsetFetchRequest::default() };
    cluster.send_to_coordinator(CoordinatorKind::Group, "billing", &request).await.unwrap();
    let wanted = [Wanted::new("moved", 0, OffsetSpec::Latest)];
    assert_eq!(offsets::starts(&cluster, &wanted, false).await.unwrap()[0].1, 42);
    // Producers and readers retry network errors.
    assert!(cluster.send_to(stopped, &request).await.unwrap_err().is_of_network());
    let unknown = cluster.send_to(BrokerId(9), &request).await.unwrap_err();
    assert_eq!(unknown, ClientError::Invalid("broker 9 is not in the cluster".to_owned()));
}

#[tokio::test]
async fn listing_groups_waits_for_a_coordinator_that_is_loading() {
    let cluster = of_one_broker().await;
    *LIST_GROUPS_ERRORS.lock() =
        vec![ErrorCode::CoordinatorNotAvailable, ErrorCode::CoordinatorLoadInProgress];
    assert_eq!(groups::list(&cluster, &[]).await.unwrap().len(), 1);
    *LIST_GROUPS_ERRORS.lock() = vec![ErrorCode::ClusterAuthorizationFailed];
    assert!(groups::list(&cluster, &[]).await.is_err());
}

#[tokio::test]
async fn unresponsive_broker_fails_over_to_the_next() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move { serve(listener.accept().await.unwrap().0, port).await });
    let options = ClientOptions {
        bootstrap: vec![
            ("127.0.0.1".to_owned(), silent.local_addr().unwrap().port()),
            ("127.0.0.1".to_owned(), port),
        ],
        request_timeout: Duration::from_secs(3_600),
        ..ClientOptions::new("127.0.0.1", port)
    };
    let cluster = Cluster::new(options);
    let metadata = tokio::time::timeout(Duration::from_secs(120), cluster.metadata(Topics::None)).await;
    assert_eq!(metadata.unwrap().unwrap().brokers.len(), 1);
}

#[tokio::test]
async fn registry_call_is_not_sent_to_a_broker_without_a_registry() {
    let registry = crate::SchemaRegistry::of_cluster(Arc::new(of_one_broker().await));
    let error = registry.subjects(false).await.unwrap_err();
    assert!(matches!(error, crate::schema_registry::RegistryError::Absent(_)), "{error}");
    assert!(
        error.to_string().contains("has no built-in schema registry; set schema.registry.url"),
        "{error}"
    );
}

#[tokio::test]
async fn diagnostics_request_is_not_sent_to_a_broker_without_the_api() {
    let request = protocol::diagnostics::DiagnosticsRequest::default();
    assert_eq!(of_one_broker().await.diagnostics(Target::Any, &request).await, Ok(None));
}

/// A coordinator repeats an assignment only for a heartbeat with topics, and any heartbeat may be a retry.
#[tokio::test]
async fn every_share_group_heartbeat_asks_for_the_assignment() {
    let _member =
        crate::ShareConsumer::join(Arc::new(of_one_broker().await), "billing", vec!["orders".to_owned()]);
    while NAMED_TOPICS.lock().len() < 3 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(NAMED_TOPICS.lock()[..3], [true; 3]);
}
