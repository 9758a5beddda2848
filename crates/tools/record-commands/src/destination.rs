//! The topic that a command writes to, and the reasons for which its leaders would reject a write.
//!
//! A real run leaves these verdicts to the brokers. A dry run, which sends nothing, predicts them.

use std::sync::Arc;

use client::admin::mirrors;
use client::admin::topics::{self, NewTopic};
use client::{ClientError, Cluster, NewRecord, Partition, SchemaId, Topic};
use model::{BatchBuilder, Compression, ErrorCode, clamp};
use plans::retention::Retention;
use plans::{Operation, Permission, Plan, Settings};
use record_codec::Part;

use crate::words::count;

#[derive(Debug)]
pub struct Destination {
    pub name: String,
    /// `None` until the topic is created.
    pub topic: Option<Arc<Topic>>,
    pub partition_count: i32,
    /// Empty if they were not read, or the user may not read them.
    settings: Settings,
}

impl Destination {
    /// Finds an existing topic.
    pub async fn find(cluster: &Cluster, name: &str) -> Result<Self, ClientError> {
        let topic = cluster.topic(name).await?;
        let partition_count = clamp::count_i32(topic.partitions.len());
        Ok(Self { name: name.to_owned(), topic: Some(topic), partition_count, settings: Settings::default() })
    }

    /// Checks that a topic can be created, and returns it as it would be.
    pub async fn validate(cluster: &Cluster, new: &NewTopic) -> Result<Self, ClientError> {
        let answer = topics::create(cluster, std::slice::from_ref(new), true).await?.pop();
        let validated = answer.map(|(_, validated)| validated).transpose()?.unwrap_or_default();
        let mut settings = Settings::default();
        for config in validated.configs.unwrap_or_default() {
            settings.0.entry(config.name.to_string()).or_default().value = config.value;
        }
        Ok(Self { name: new.name.clone(), topic: None, partition_count: validated.num_partitions, settings })
    }

    pub async fn read_settings(&mut self, cluster: &Cluster) {
        self.settings = Settings::of_topic(cluster, &self.name).await.unwrap_or_default();
    }

    /// Returns `None` if the settings are unknown.
    pub fn retention(&self) -> Option<Retention> {
        (!self.settings.0.is_empty()).then(|| Retention::from_settings(|key| self.settings.text(key)))
    }

    pub fn message_bytes_max(&self) -> Option<usize> {
        usize::try_from(self.settings.number("max.message.bytes")?).ok()
    }

    /// Returns whether the brokers reject a key or value whose schema is not registered for the topic.
    pub fn validates(&self, part: Part) -> bool {
        self.settings.text(&format!("confluent.{}.schema.validation", part.name())) == Some("true")
            && self.settings.text("ottla.schema.validation.mode") != Some("audit")
    }

    /// Refuses the plan if the topic would accept no record from this user.
    pub async fn check_writable(&self, cluster: &Cluster, plan: &mut Plan) {
        let name = &self.name;
        plan.require(cluster, Permission::Topic(Operation::Write, name)).await;
        if self.topic.as_ref().is_some_and(|topic| topic.is_internal) {
            plan.refuse(ErrorCode::InvalidTopicException, format!("only the brokers write to topic {name}"));
        }
        let mirrors = mirrors::describe(cluster, None).await.unwrap_or_default();
        let mut mirrored = mirrors.iter().flat_map(|mirror| &mirror.topics);
        if mirrored.any(|topic| topic.name == *name && !topic.is_writable && topic.state != "forwarding") {
            plan.refuse(ErrorCode::PolicyViolation, format!("topic {name} is mirrored, and read-only"));
        }
    }

    /// Returns the rules for records that are sent with these options.
    pub fn rules(&self, compression: Compression, acks: i16) -> Rules<'_> {
        let retention = self.retention().unwrap_or_default();
        let now_ms = client::now_ms();
        let limit =
            |key| self.settings.number(key).filter(|_| !retention.uses_append_time).unwrap_or(i64::MAX);
        Rules {
            destination: self,
            compression,
            bytes_max: self.message_bytes_max().unwrap_or(usize::MAX),
            needs_key: retention.compacts,
            oldest_ms: now_ms.saturating_sub(limit("message.timestamp.before.max.ms")),
            newest_ms: now_ms.saturating_add(limit("message.timestamp.after.max.ms")),
            validated: Part::ALL.into_iter().filter(|part| self.validates(*part)).collect(),
            in_sync_min: self.settings.number("min.insync.replicas").filter(|_| acks == -1).unwrap_or(1),
        }
    }
}

/// What a topic requires of each record.
#[derive(Debug)]
pub struct Rules<'a> {
    destination: &'a Destination,
    compression: Compression,
    bytes_max: usize,
    needs_key: bool,
    oldest_ms: i64,
    newest_ms: i64,
    /// The parts that must have a schema id.
    validated: Vec<Part>,
    in_sync_min: i64,
}

impl Rules<'_> {
    /// Returns the error with which a record would fail. `partition` is `None` if any will do.
    pub fn check(&self, record: &NewRecord, partition: Option<i32>) -> Result<(), ClientError> {
        let refused = |code, message: String| {
            let what = format!("topic {}", self.destination.name);
            Err(ClientError::Refused { code, message: Some(message), what })
        };
        if let Some(bytes) = self.excessive_size(record) {
            let max = count(self.bytes_max as u64);
            let message =
                format!("the record takes {} bytes, and max.message.bytes is {max}", count(bytes as u64));
            return refused(ErrorCode::MessageTooLarge, message);
        }
        if self.needs_key && record.key.is_none() {
            return refused(ErrorCode::InvalidRecord, "it is compacted, so a record needs a key".to_owned());
        }
        if record.timestamp.is_some_and(|ms| ms >= 0 && !(self.oldest_ms..=self.newest_ms).contains(&ms)) {
            let message =
                "the timestamp is beyond message.timestamp.before.max.ms or message.timestamp.after.max.ms";
            return refused(ErrorCode::InvalidTimestamp, message.to_owned());
        }
        if let Some(part) = self.validated.iter().find(|part| lacks_schema_id(record, **part)) {
            return refused(ErrorCode::InvalidRecord, format!("the {} has no schema id", part.name()));
        }
        self.check_partition(partition)
    }

    /// Returns the size of a batch with only this record, if that is too large.
    fn excessive_size(&self, record: &NewRecord) -> Option<usize> {
        let headers: Vec<_> =
            record.headers.iter().map(|(name, value)| (name.as_str(), value.as_deref())).collect();
        let mut batch = BatchBuilder::new().with_compression(self.compression, None);
        batch.push(0, record.key.as_deref(), record.value.as_deref(), &headers);
        (batch.size_bytes() > self.bytes_max)
            .then(|| batch.build().len())
            .filter(|bytes| *bytes > self.bytes_max)
    }

    fn check_partition(&self, index: Option<i32>) -> Result<(), ClientError> {
        let Destination { name, topic, partition_count, .. } = self.destination;
        // Before Kafka 2.4, the validation of a new topic does not report the count.
        if let Some(index) =
            index.filter(|index| *partition_count > 0 && !(0..*partition_count).contains(index))
        {
            return Err(ClientError::Invalid(format!(
                "{name} has no partition {index}: it has {partition_count}"
            )));
        }
        let Some(topic) = topic else { return Ok(()) };
        let error_of = |partition: &Partition| {
            let needed = partition.replicas.len().min(usize::try_from(self.in_sync_min).unwrap_or(1));
            let code = match partition.leader {
                None => ErrorCode::LeaderNotAvailable,
                Some(_) if partition.isr.len() < needed => ErrorCode::NotEnoughReplicas,
                Some(_) => return None,
            };
            Some(ClientError::Refused {
                code,
                message: None,
                what: format!("partition {name}-{}", partition.index),
            })
        };
        let partition = match index {
            Some(index) => topic.partition(index),
            None => topic.partitions.iter().find(|it| it.leader.is_some()).or(topic.partitions.first()),
        };
        partition.and_then(error_of).map_or(Ok(()), Err)
    }
}

fn lacks_schema_id(record: &NewRecord, part: Part) -> bool {
    let data = if part == Part::Key { &record.key } else { &record.value };
    data.as_ref().is_some_and(|data| SchemaId::before(data).is_none() && SchemaId::of_header(data).is_none())
        && !record.headers.iter().any(|(name, _)| name == part.header())
}
