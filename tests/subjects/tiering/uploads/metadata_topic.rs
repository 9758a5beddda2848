//! Changes to `__remote_log_metadata` that would lose records in remote storage are rejected.

use protocol::messages::alter_configs::{self, AlterConfigsRequest};
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::metadata::MetadataRequest;
use testkit::RawClient;
use testkit::requests::{self, ConfigResource, LATEST_TIERED, with_configs};
use tests::tiered::RemoteStore;
use tests::wait::until;

use super::{TOPIC, object_count, offset, produce, start, tiered_topic};

const METADATA: &str = "__remote_log_metadata";
const TOPIC_RESOURCE: i8 = 2;
const INVALID_CONFIG: i16 = 40;
const POLICY_VIOLATION: i16 = 44;
const INVALID_CONFIGS: [(&str, &str); 6] = [
    ("retention.ms", "604800000"),
    ("retention.bytes", "1000000"),
    ("cleanup.policy", "compact"),
    ("cleanup.policy", "compact,delete"),
    ("remote.storage.enable", "true"),
    ("unclean.leader.election.enable", "true"),
];
const VALID_CONFIGS: [(&str, &str); 3] =
    [("retention.ms", "-1"), ("retention.bytes", "-1"), ("cleanup.policy", "delete")];

/// Returns valid settings except for one.
fn with<'a>(wrong: (&'a str, &'a str)) -> Vec<(&'a str, &'a str)> {
    let mut settings: Vec<_> = VALID_CONFIGS.into_iter().filter(|(name, _)| *name != wrong.0).collect();
    settings.push(wrong);
    settings
}

/// Error and message.
type Answer = (i16, String);

fn message_text(message: Option<protocol::Str>) -> String {
    message.map_or_default(|message| message.to_string())
}

/// Sets one setting, or removes it if `value` is `None`.
fn set(client: &mut RawClient, name: &str, value: Option<&str>) -> Answer {
    let request = match value {
        Some(value) => requests::set_configs(ConfigResource::Topic, METADATA, &[(name, value)]),
        None => requests::delete_config(ConfigResource::Topic, METADATA, name),
    };
    let answer = client.answer(&request, 1).responses.remove(0);
    (answer.error_code, message_text(answer.error_message))
}

/// Replaces all settings.
fn replace(client: &mut RawClient, settings: &[(&str, &str)]) -> Answer {
    let config = |(name, value): &(&str, &str)| alter_configs::AlterableConfig {
        name: (*name).into(),
        value: Some((*value).into()),
        ..Default::default()
    };
    let resource = alter_configs::AlterConfigsResource {
        resource_type: TOPIC_RESOURCE,
        resource_name: METADATA.into(),
        configs: settings.iter().map(config).collect(),
        ..Default::default()
    };
    let request = AlterConfigsRequest { resources: vec![resource], ..Default::default() };
    let answer = client.answer(&request, 2).responses.remove(0);
    (answer.error_code, message_text(answer.error_message))
}

fn delete(client: &mut RawClient, topic: &str) -> Answer {
    let request = requests::delete_topic(topic);
    let answer = client.answer(&request, 5).responses.remove(0);
    (answer.error_code, message_text(answer.error_message))
}

fn make(client: &mut RawClient, settings: &[(&str, &str)]) -> Answer {
    let request = requests::create_topics([with_configs(requests::topic(METADATA, 1, 1), settings)]);
    let answer = client.answer(&request, 7).topics.remove(0);
    (answer.error_code, message_text(answer.error_message))
}

#[test]
fn remote_metadata_topic_cannot_be_deleted_expanded_or_expired() {
    let store = RemoteStore::new();
    let broker = start(&store);
    let mut producer = broker.client();
    producer.create_topic(tiered_topic(1));
    produce(&mut producer, 0, 50);
    until("something is copied", || offset(&mut producer, LATEST_TIERED) > 0);
    let mut client = broker.connect();

    let (error, message) = delete(&mut client, METADATA);
    assert!(error == POLICY_VIOLATION && message.contains(TOPIC), "{error}: {message}");
    let more = CreatePartitionsTopic { name: METADATA.into(), count: 9, ..CreatePartitionsTopic::default() };
    let request = CreatePartitionsRequest { topics: vec![more], timeout_ms: 30_000, ..Default::default() };
    let answer = client.answer(&request, 1).results.remove(0);
    let message = message_text(answer.error_message);
    assert!(answer.error_code == POLICY_VIOLATION && message.contains("more partitions"), "{message}");
    let partitions = vec![DeleteRecordsPartition { offset: -1, ..DeleteRecordsPartition::default() }];
    let topic = DeleteRecordsTopic { name: METADATA.into(), partitions, ..DeleteRecordsTopic::default() };
    let request = DeleteRecordsRequest { topics: vec![topic], timeout_ms: 30_000, ..Default::default() };
    assert_eq!(client.answer(&request, 1).topics[0].partitions[0].error_code, POLICY_VIOLATION);

    for (name, value) in INVALID_CONFIGS {
        for (error, message) in
            [set(&mut client, name, Some(value)), replace(&mut client, &with((name, value)))]
        {
            assert!(
                error == INVALID_CONFIG && message.contains(&format!("Set {name}=")),
                "{error}: {message}"
            );
        }
    }
    assert_eq!(set(&mut client, "retention.ms", None).0, INVALID_CONFIG, "the default is a week");
    assert_eq!(replace(&mut client, &[]).0, INVALID_CONFIG);
    assert_eq!(set(&mut client, "segment.bytes", Some("2000000")), (0, String::new()));
    assert_eq!(replace(&mut client, &VALID_CONFIGS), (0, String::new()));

    assert_eq!(delete(&mut client, TOPIC).0, 0);
    until("nothing is left of the topic", || object_count(store.path()) == 0);
    until("nobody needs it any more", || delete(&mut client, METADATA).0 == 0);
}

#[test]
fn client_can_create_the_metadata_topic_only_with_valid_settings() {
    let store = RemoteStore::new();
    let broker = start(&store);
    let mut client = broker.connect();
    let request = MetadataRequest { allow_auto_topic_creation: true, ..requests::metadata(METADATA) };
    assert_eq!(client.answer(&request, 9).topics[0].error_code, 3, "it is not made for who asks for it");
    assert_eq!(make(&mut client, &[]).0, INVALID_CONFIG);
    for wrong in INVALID_CONFIGS {
        assert_eq!(make(&mut client, &with(wrong)).0, INVALID_CONFIG, "{wrong:?}");
    }
    assert_eq!(make(&mut client, &VALID_CONFIGS), (0, String::new()));
}
