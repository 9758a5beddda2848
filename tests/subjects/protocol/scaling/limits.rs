//! Requests beyond the limits of `docs/overload.md`, which are larger than the generated ones.

use model::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::incremental_alter_configs::{AlterConfigsResource, IncrementalAlterConfigsRequest};
use testkit::RawClient;
use tests::broker_process::BrokerProcess;

use super::fixture::TIMEOUT;

const GROUP: i8 = 32;
const BROKER: i8 = 4;

fn start() -> (BrokerProcess, RawClient) {
    let broker = BrokerProcess::start(&["ottla.memory.budget.bytes=134217728"]);
    let client = RawClient::connect(broker.address(), "limits", TIMEOUT).unwrap();
    (broker, client)
}

#[test]
fn the_controller_refuses_too_many_resources_but_elects_in_batches() {
    let (_broker, mut client) = start();
    let resource = |index| AlterConfigsResource {
        resource_type: GROUP,
        resource_name: format!("group-{index}").into(),
        ..Default::default()
    };
    let request = IncrementalAlterConfigsRequest {
        resources: (0..10_001).map(resource).collect(),
        ..Default::default()
    };
    let responses = client.answer(&request, 1).responses;
    assert_eq!(responses.len(), 10_001);
    assert!(responses.iter().all(|response| response.error_code == ErrorCode::PolicyViolation.code()));

    client.create_topic("topic", 1);
    // The only partition that exists is the last entry of the third batch.
    let topic = TopicPartitions {
        topic: "topic".into(),
        partitions: (0..25_000).rev().collect(),
        ..Default::default()
    };
    let request = ElectLeadersRequest { topic_partitions: Some(vec![topic]), ..Default::default() };
    let results = &client.answer(&request, 2).replica_election_results[0].partition_result;
    let codes: Vec<ErrorCode> =
        results.iter().map(|result| ErrorCode::from_code(result.error_code)).collect();
    assert!(codes[..24_999].iter().all(|code| *code == ErrorCode::UnknownTopicOrPartition));
    assert_eq!(codes[24_999..], [ErrorCode::ElectionNotNeeded]);
}

#[test]
fn describe_configs_stays_within_the_memory_budget() {
    let (_broker, mut client) = start();
    let mut describe = |resources: Vec<(i8, String)>| {
        let resource = |(resource_type, name): (i8, String)| DescribeConfigsResource {
            resource_type,
            resource_name: name.into(),
            configuration_keys: None,
            ..Default::default()
        };
        let resources = resources.into_iter().map(resource).collect();
        let request = DescribeConfigsRequest {
            resources,
            include_synonyms: true,
            include_documentation: true,
            ..Default::default()
        };
        client.answer(&request, 3).results
    };
    let repeated = describe(vec![(BROKER, "1".to_owned()); 16_000]);
    assert_eq!((repeated.len(), repeated[0].error_code), (2, 0));

    let distinct = describe((0..10_000).map(|index| (GROUP, format!("group-{index}"))).collect());
    let described = distinct.iter().take_while(|result| !result.configs.is_empty()).count();
    assert!((100..5_000).contains(&described), "{described} groups were described");
    assert_eq!(distinct.len(), 10_000);
    let refused = ErrorCode::ThrottlingQuotaExceeded.code();
    assert!(distinct[described..].iter().all(|result| result.error_code == refused));
    // The memory is released with the response.
    assert_eq!(describe(vec![(BROKER, "1".to_owned())])[0].error_code, 0);
}
