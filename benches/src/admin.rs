//! Creates benchmark topics, waits until they are usable, and deletes them.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use protocol::Str;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest, CreateAclsResponse};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::messages::delete_topics::{DeleteTopicsRequest, DeleteTopicsResponse};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

use crate::batch::BatchShape;
use crate::clock;
use crate::connection::{Connection, read_i16, read_i32};
use crate::frame::{self, FetchHead};

const CREATE_ACLS_VERSION: i16 = 3;
const CREATE_TOPICS_VERSION: i16 = 5;
const DELETE_TOPICS_VERSION: i16 = 4;
const INCREMENTAL_ALTER_CONFIGS_VERSION: i16 = 0;
const TOPIC_RESOURCE: i8 = 2;
const GROUP_RESOURCE: i8 = 32;
/// Protocol codes of ACL operations and permissions.
const READ: i8 = 3;
const WRITE: i8 = 4;
const ALLOW: i8 = 3;
const TOPIC_ALREADY_EXISTS: i16 = 36;
/// How long a created topic may take to get leaders.
const USABLE_WITHIN: Duration = Duration::from_secs(60);
const RETRY_PAUSE: Duration = Duration::from_millis(5);

/// The point at which an `acks=all` write is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// Written to the page cache: Kafka's default.
    PageCache,
    /// Flushed to disk.
    Flushed,
}

impl Durability {
    fn flush_messages(self) -> &'static str {
        match self {
            Self::PageCache => "9223372036854775807",
            Self::Flushed => "1",
        }
    }
}

/// A topic to measure on.
#[derive(Clone, Debug)]
pub struct Topic {
    pub name: String,
    pub partitions: i32,
    pub replicas: i16,
    /// Topic configuration.
    pub configs: Vec<(&'static str, String)>,
}

impl Topic {
    /// Returns a topic with one replica.
    #[must_use]
    pub fn new(name: &str, partitions: i32, durability: Durability) -> Self {
        let configs = vec![
            ("flush.messages", durability.flush_messages().to_owned()),
            // Free the disk space before the next measurement.
            ("file.delete.delay.ms", "500".to_owned()),
        ];
        Self { name: name.to_owned(), partitions, replicas: 1, configs }
    }

    /// Returns a topic with three replicas and `min.insync.replicas=2`.
    #[must_use]
    pub fn replicated(name: &str, partitions: i32, durability: Durability) -> Self {
        let mut topic = Self { replicas: 3, ..Self::new(name, partitions, durability) };
        topic.configs.push(("min.insync.replicas", "2".to_owned()));
        topic
    }
}

/// Creates `topic`. An existing topic is accepted unchanged.
///
/// # Errors
/// When the broker refuses.
pub fn create_topic(address: SocketAddr, topic: &Topic) -> anyhow::Result<()> {
    let config = |name: &str, value: &str| CreatableTopicConfig {
        name: Str::from(name),
        value: Some(Str::from(value)),
        ..CreatableTopicConfig::default()
    };
    let creatable = CreatableTopic {
        name: Str::from(topic.name.as_str()),
        num_partitions: topic.partitions,
        replication_factor: topic.replicas,
        configs: topic.configs.iter().map(|(name, value)| config(name, value)).collect(),
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![creatable], ..CreateTopicsRequest::default() };
    let response: CreateTopicsResponse =
        Connection::open(address)?.call(CREATE_TOPICS_VERSION, &request).context("CreateTopics")?;
    let result = response.topics.first().context("the CreateTopics response has no topic")?;
    match result.error_code {
        0 | TOPIC_ALREADY_EXISTS => Ok(()),
        code => bail!("CreateTopics: error {code} {:?}", result.error_message),
    }
}

/// Creates `topic` and produces one record to each partition, retrying until it is acknowledged. Each
/// partition's end offset is then at least 1.
///
/// # Errors
/// When that does not succeed within a minute.
pub fn create_usable_topic(address: SocketAddr, topic: &Topic) -> anyhow::Result<()> {
    create_topic(address, topic)?;
    let mut connection = Connection::open(address)?;
    for partition in 0..topic.partitions {
        produce_one(&mut connection, &topic.name, partition, 1)?;
    }
    Ok(())
}

/// Produces one record and waits for the acknowledgement, retrying while the partition has no leader.
///
/// # Errors
/// When that does not succeed within a minute.
pub fn produce_one(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
    acks: i16,
) -> anyhow::Result<()> {
    let deadline = clock::now() + USABLE_WITHIN;
    loop {
        let code = try_produce_one(connection, topic, partition, acks)?;
        if code == 0 {
            return Ok(());
        }
        ensure!(clock::now() < deadline, "{topic}-{partition} is still not usable: error {code}");
        std::thread::sleep(RETRY_PAUSE);
    }
}

/// Produces one record; returns the error code.
///
/// # Errors
/// When the connection breaks.
pub fn try_produce_one(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
    acks: i16,
) -> anyhow::Result<i16> {
    let mut frame = frame::produce(topic, acks, &BatchShape::single(10).build(clock::unix_ms()).bytes)?;
    frame.set_partition(partition);
    connection.send(&frame.bytes)?;
    Ok(read_i16(connection.receive()?, frame::produce_error_at(topic)?))
}

/// Fetches at `offset` without waiting and returns the size of the records.
///
/// # Errors
/// When the connection breaks or the broker answers with an error.
pub fn fetch_one(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
    offset: i64,
) -> anyhow::Result<usize> {
    let mut frame = frame::fetch(topic, 0, 1 << 20)?;
    frame.set_partition(partition);
    frame.set_fetch_offset(offset);
    let at = FetchHead::new(topic)?;
    connection.send(&frame.bytes)?;
    let response = connection.receive()?;
    let code = read_i16(response, at.partition_error_at);
    ensure!(code == 0, "fetch of {topic}-{partition} failed with error {code}");
    Ok(usize::try_from(read_i32(response, at.records_len_at)).unwrap_or(0))
}

/// Sets one configuration of a topic.
///
/// # Errors
/// When the broker refuses.
pub fn alter_topic(address: SocketAddr, topic: &str, name: &str, value: &str) -> anyhow::Result<()> {
    alter(address, TOPIC_RESOURCE, topic, name, value)
}

/// Sets one configuration of a group.
///
/// # Errors
/// When the broker refuses.
pub fn alter_group(address: SocketAddr, group: &str, name: &str, value: &str) -> anyhow::Result<()> {
    alter(address, GROUP_RESOURCE, group, name, value)
}

fn alter(
    address: SocketAddr,
    resource_type: i8,
    resource: &str,
    name: &str,
    value: &str,
) -> anyhow::Result<()> {
    let config = AlterableConfig {
        name: Str::from(name),
        value: Some(Str::from(value)),
        ..AlterableConfig::default()
    };
    let resource = AlterConfigsResource {
        resource_type,
        resource_name: Str::from(resource),
        configs: vec![config],
        ..AlterConfigsResource::default()
    };
    let request = IncrementalAlterConfigsRequest {
        resources: vec![resource],
        ..IncrementalAlterConfigsRequest::default()
    };
    let response: IncrementalAlterConfigsResponse =
        Connection::open(address)?.call(INCREMENTAL_ALTER_CONFIGS_VERSION, &request)?;
    let code =
        response.responses.first().context("the IncrementalAlterConfigs response is empty")?.error_code;
    ensure!(code == 0, "IncrementalAlterConfigs: error {code}");
    Ok(())
}

/// Allows all users to write to `topic`, and `count` other users to read their own topics.
///
/// # Errors
/// When the broker refuses.
pub fn create_acls(address: SocketAddr, topic: &str, count: usize) -> anyhow::Result<()> {
    let acl = |principal: &str, resource: &str, operation| AclCreation {
        resource_type: TOPIC_RESOURCE,
        resource_name: Str::from(resource),
        principal: Str::from(principal),
        host: Str::from("*"),
        operation,
        permission_type: ALLOW,
        ..AclCreation::default()
    };
    let mut creations = vec![acl("User:*", topic, WRITE)];
    creations.extend((0..count).map(|n| acl(&format!("User:user-{n}"), &format!("topic-{n}"), READ)));
    let mut connection = Connection::open(address)?;
    for creations in creations.chunks(1_000) {
        let request = CreateAclsRequest { creations: creations.to_vec(), ..CreateAclsRequest::default() };
        let response: CreateAclsResponse = connection.call(CREATE_ACLS_VERSION, &request)?;
        let refused = response.results.iter().find(|result| result.error_code != 0);
        ensure!(refused.is_none(), "CreateAcls: {refused:?}");
    }
    Ok(())
}

/// # Errors
/// When the broker refuses.
pub fn delete_topic(address: SocketAddr, name: &str) -> anyhow::Result<()> {
    let request = DeleteTopicsRequest {
        topic_names: vec![Str::from(name)],
        timeout_ms: 30_000,
        ..DeleteTopicsRequest::default()
    };
    let response: DeleteTopicsResponse =
        Connection::open(address)?.call(DELETE_TOPICS_VERSION, &request).context("DeleteTopics")?;
    let code = response.responses.first().context("the DeleteTopics response has no topic")?.error_code;
    ensure!(code == 0, "DeleteTopics: error {code}");
    Ok(())
}
