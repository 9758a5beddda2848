//! Creates and deletes topics, adds partitions and deletes records.

use model::clamp;
use protocol::messages::create_partitions::{
    CreatePartitionsAssignment, CreatePartitionsRequest, CreatePartitionsTopic,
};
use protocol::messages::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreatableTopicResult,
    CreateTopicsRequest,
};
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest, DeleteRecordsResponse,
    DeleteRecordsTopic,
};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::{Str, tags};

use super::Answers;
use super::fan_out::{AtLeaders as _, CHANGES_PER_REQUEST, Entries, add_batch, by_topic};
use crate::{ClientError, Cluster};

/// New partitions in one request. Apache Kafka refuses more than 10,000 metadata records.
const NEW_PARTITIONS_PER_REQUEST: usize = 5_000;
/// The assumed size of a topic that gets the cluster's default number of partitions.
const DEFAULT_PARTITIONS: usize = 20;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewTopic {
    pub name: String,
    /// `None` uses the cluster's default.
    pub partitions: Option<i32>,
    pub replicas: Option<i16>,
    /// Explicit replicas of each partition, as an alternative to `partitions` and `replicas`.
    pub assignments: Vec<Vec<i32>>,
    pub configs: Vec<(String, String)>,
}

impl NewTopic {
    /// Estimates the number of metadata records for the topic's partitions and settings.
    fn records(&self) -> usize {
        let requested = self.partitions.and_then(|count| usize::try_from(count).ok());
        requested.unwrap_or(DEFAULT_PARTITIONS).max(self.assignments.len()) + self.configs.len()
    }
}

/// Splits `topics` into requests that the controller accepts. A topic that is too large by itself gets its own.
fn batches<T>(topics: &[T], partitions_of: fn(&T) -> usize) -> Vec<&[T]> {
    let (mut batches, mut start, mut partitions) = (Vec::new(), 0, 0);
    for (at, topic) in topics.iter().enumerate() {
        let added = partitions_of(topic);
        if at > start
            && (at - start == CHANGES_PER_REQUEST || partitions + added > NEW_PARTITIONS_PER_REQUEST)
        {
            batches.push(&topics[start..at]);
            (start, partitions) = (at, 0);
        }
        partitions += added;
    }
    batches.extend(Some(&topics[start..]).filter(|rest| !rest.is_empty()));
    batches
}

pub(super) fn timeout_ms(cluster: &Cluster) -> i32 {
    clamp::millis_i32(cluster.options().request_timeout)
}

/// Creates topics, or only validates them if `validate_only` is set.
///
/// # Errors
/// The controller does not respond.
pub async fn create(
    cluster: &Cluster,
    topics: &[NewTopic],
    validate_only: bool,
) -> Result<Answers<CreatableTopicResult>, ClientError> {
    let mut answers = Vec::with_capacity(topics.len());
    for batch in batches(topics, NewTopic::records) {
        let request = CreateTopicsRequest { validate_only, ..create_request(batch, timeout_ms(cluster)) };
        let created = send_creation(cluster, &request).await;
        add_batch(&mut answers, created, batch.iter().map(|topic| topic.name.clone()))?;
    }
    Ok(answers)
}

/// Creates a topic. On Ottla, it [inherits](super::configs::is_inherited) those of its settings whose key `is_derived`.
///
/// # Errors
/// The controller refuses the topic, or does not respond.
pub async fn create_inheriting(
    cluster: &Cluster,
    topic: &NewTopic,
    is_derived: impl Fn(&str) -> bool,
) -> Result<(), ClientError> {
    let mut request = create_request(std::slice::from_ref(topic), timeout_ms(cluster));
    for config in request.topics.iter_mut().flat_map(|topic| &mut topic.configs) {
        if is_derived(&config.name) {
            config.unknown_tags.mark(tags::INHERITED_LAYER);
        }
    }
    send_creation(cluster, &request).await?.into_iter().try_for_each(|(_, created)| created.map(drop))
}

async fn send_creation(
    cluster: &Cluster,
    request: &CreateTopicsRequest,
) -> Result<Answers<CreatableTopicResult>, ClientError> {
    let response = cluster.send_to_controller(request).await?;
    let answers = response.topics.into_iter().map(|topic| {
        let name = topic.name.to_string();
        let checked =
            ClientError::check(topic.error_code, topic.error_message.as_deref(), || format!("topic {name}"));
        (name, checked.map(|()| topic))
    });
    Ok(answers.collect())
}

/// Builds the request that [`create`] sends, for callers that route it on their own.
#[must_use]
pub fn create_request(topics: &[NewTopic], timeout_ms: i32) -> CreateTopicsRequest {
    let creatable = |topic: &NewTopic| {
        let assignment = |(partition_index, brokers): (i32, &Vec<i32>)| CreatableReplicaAssignment {
            partition_index,
            broker_ids: brokers.clone(),
            ..CreatableReplicaAssignment::default()
        };
        let config = |(name, value): &(String, String)| CreatableTopicConfig {
            name: name.as_str().into(),
            value: Some(value.as_str().into()),
            ..CreatableTopicConfig::default()
        };
        CreatableTopic {
            name: topic.name.as_str().into(),
            num_partitions: topic.partitions.unwrap_or(-1),
            replication_factor: topic.replicas.unwrap_or(-1),
            assignments: (0..).zip(&topic.assignments).map(assignment).collect(),
            configs: topic.configs.iter().map(config).collect(),
            ..CreatableTopic::default()
        }
    };
    CreateTopicsRequest {
        topics: topics.iter().map(creatable).collect(),
        timeout_ms,
        ..CreateTopicsRequest::default()
    }
}

/// # Errors
/// The controller does not respond.
pub async fn delete(cluster: &Cluster, names: &[&str]) -> Result<Answers<()>, ClientError> {
    let mut answers = Vec::with_capacity(names.len());
    for batch in names.chunks(CHANGES_PER_REQUEST) {
        let deleted = delete_batch(cluster, batch).await;
        add_batch(&mut answers, deleted, batch.iter().map(|name| (*name).to_owned()))?;
    }
    Ok(answers)
}

async fn delete_batch(cluster: &Cluster, names: &[&str]) -> Result<Answers<()>, ClientError> {
    let state =
        |name: &&str| DeleteTopicState { name: Some(Str::from(*name)), ..DeleteTopicState::default() };
    let timeout_ms = timeout_ms(cluster);
    let request = DeleteTopicsRequest {
        topics: names.iter().map(state).collect(),
        timeout_ms,
        ..DeleteTopicsRequest::default()
    };
    let response = match cluster.send_to_controller(&request).await {
        // Before Kafka 2.8.
        Err(ClientError::UnsupportedVersion { .. }) => {
            let topic_names = names.iter().map(|name| Str::from(*name)).collect();
            let request = DeleteTopicsRequest { topic_names, timeout_ms, ..DeleteTopicsRequest::default() };
            cluster.send_to_controller(&request).await?
        }
        answered => answered?,
    };
    names.iter().for_each(|name| cluster.forget_topic(name));
    let answers = response.responses.into_iter().map(|topic| {
        let name = topic.name.unwrap_or_default().to_string();
        let checked =
            ClientError::check(topic.error_code, topic.error_message.as_deref(), || format!("topic {name}"));
        (name, checked)
    });
    Ok(answers.collect())
}

/// Adds partitions. Each entry holds a topic, its new total partition count, and optionally the replicas of
/// each new partition.
///
/// # Errors
/// The controller does not respond.
pub async fn add_partitions(
    cluster: &Cluster,
    topics: &[(String, i32, Vec<Vec<i32>>)],
    validate_only: bool,
) -> Result<Answers<()>, ClientError> {
    let new = |(topic, count, assignments): &(String, i32, Vec<Vec<i32>>)| NewPartitions {
        topic: topic.clone(),
        count: *count,
        assignments: (!assignments.is_empty()).then(|| assignments.clone()),
    };
    create_partitions(cluster, &topics.iter().map(new).collect::<Vec<_>>(), validate_only).await
}

/// Partitions to add to a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPartitions {
    pub topic: String,
    /// The new total number of partitions.
    pub count: i32,
    /// The replicas of each new partition. With `None`, the controller chooses them.
    pub assignments: Option<Vec<Vec<i32>>>,
}

/// Like [`add_partitions`], but sends an empty list of assignments as it is, so that the controller rejects it.
///
/// # Errors
/// The controller does not respond.
pub async fn create_partitions(
    cluster: &Cluster,
    topics: &[NewPartitions],
    validate_only: bool,
) -> Result<Answers<()>, ClientError> {
    let mut answers = Vec::with_capacity(topics.len());
    for batch in batches(topics, |new| clamp::limit(new.count)) {
        let added = create_partitions_batch(cluster, batch, validate_only).await;
        add_batch(&mut answers, added, batch.iter().map(|new| new.topic.clone()))?;
    }
    Ok(answers)
}

async fn create_partitions_batch(
    cluster: &Cluster,
    topics: &[NewPartitions],
    validate_only: bool,
) -> Result<Answers<()>, ClientError> {
    let assignment = |brokers: &Vec<i32>| CreatePartitionsAssignment {
        broker_ids: brokers.clone(),
        ..CreatePartitionsAssignment::default()
    };
    let topic = |new: &NewPartitions| CreatePartitionsTopic {
        name: new.topic.as_str().into(),
        count: new.count,
        assignments: new.assignments.as_ref().map(|a| a.iter().map(assignment).collect()),
        ..CreatePartitionsTopic::default()
    };
    let request = CreatePartitionsRequest {
        topics: topics.iter().map(topic).collect(),
        timeout_ms: timeout_ms(cluster),
        validate_only,
        ..CreatePartitionsRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    topics.iter().for_each(|new| cluster.forget_topic(&new.topic));
    let answers = response.results.into_iter().map(|topic| {
        let name = topic.name.to_string();
        let checked =
            ClientError::check(topic.error_code, topic.error_message.as_deref(), || format!("topic {name}"));
        (name, checked)
    });
    Ok(answers.collect())
}

/// Deletes the records before an offset, where −1 means the high watermark. Returns each partition's new log
/// start offset.
pub async fn delete_records(
    cluster: &Cluster,
    before: &[(String, i32, i64)],
) -> Vec<Result<i64, ClientError>> {
    Deletion { timeout_ms: timeout_ms(cluster) }.ask(cluster, before).await
}

/// Builds a request from `(topic, partition, offset)` entries, for callers that choose the broker on their own.
pub fn delete_records_request<'a>(
    before: impl IntoIterator<Item = (&'a str, i32, i64)>,
    timeout_ms: i32,
) -> DeleteRecordsRequest {
    let partitions = before.into_iter().map(|(topic, partition_index, offset)| {
        (topic, DeleteRecordsPartition { partition_index, offset, ..DeleteRecordsPartition::default() })
    });
    let topic = |(name, partitions): (&str, _)| DeleteRecordsTopic {
        name: name.into(),
        partitions,
        ..DeleteRecordsTopic::default()
    };
    let topics = by_topic(partitions).into_iter().map(topic).collect();
    DeleteRecordsRequest { topics, timeout_ms, ..DeleteRecordsRequest::default() }
}

struct Deletion {
    timeout_ms: i32,
}

impl super::fan_out::AtLeaders for Deletion {
    type Item = (String, i32, i64);
    type Request = DeleteRecordsRequest;
    type Entry = DeleteRecordsPartitionResult;
    type Answer = i64;

    fn partition(item: &Self::Item) -> (&str, i32) {
        (&item.0, item.1)
    }

    fn request(&self, items: &[&Self::Item]) -> DeleteRecordsRequest {
        let before = items.iter().map(|(topic, partition, offset)| (&**topic, *partition, *offset));
        delete_records_request(before, self.timeout_ms)
    }

    fn entries<'a>(response: &'a DeleteRecordsResponse, _: &[&'a Self::Item]) -> Entries<'a, Self::Entry> {
        let topics = response.topics.iter();
        topics
            .flat_map(|topic| {
                topic.partitions.iter().map(|entry| ((&*topic.name, entry.partition_index), entry))
            })
            .collect()
    }

    fn answer(found: &Self::Entry, item: &Self::Item) -> Result<i64, ClientError> {
        ClientError::check(found.error_code, None, || format!("records of {}-{}", item.0, item.1))?;
        Ok(found.low_watermark)
    }
}

#[test]
fn requests_are_limited_by_topics_and_by_partitions() {
    let sizes = |partitions: &[usize]| {
        batches(partitions, |count| *count).iter().map(|batch| batch.len()).collect::<Vec<_>>()
    };
    assert_eq!(sizes(&[1; 2_001]), [1_000, 1_000, 1]);
    assert_eq!(sizes(&[9_000, 3_000, 2_000, 1]), [1, 2, 1]);
    assert!(sizes(&[]).is_empty());
}
