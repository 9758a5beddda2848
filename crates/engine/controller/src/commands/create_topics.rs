//! Creates topics.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use balancer::{Placer, ReplicaCounts};
use metadata::{ConfigImage, ConfigResource, MetadataImage, MetadataRecord, PartitionImage};
use model::{ApiError, BrokerId, ErrorCode, Uuid, clamp};
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::records::metadata::topic_record::TopicRecord;
use tenancy::{PARTITIONS, Policy, REPLICAS};

use super::alter_configs;
use crate::config_operation::ConfigOperation;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::default_directory;
use crate::placement::{automatic_replication_factor, check_not_cordoned, check_replication_factor, placer};
use crate::tenant_rules::TenantRules;
use crate::topic_layers::TopicLayers;

/// A topic to create. Its name has already been validated.
#[derive(Clone, Debug)]
pub struct NewTopic {
    pub name: Arc<str>,
    /// −1 means the default.
    pub partitions: i32,
    /// −1 means the default.
    pub replication_factor: i16,
    /// The replicas of each partition. If empty, the controller places them.
    pub assignments: Vec<(i32, Vec<BrokerId>)>,
    pub configs: Vec<(String, Option<String>)>,
    /// The keys of `configs` that no user has named. They go into the topic's [inherited layer](TopicLayers).
    pub derived: BTreeSet<String>,
}

impl NewTopic {
    #[must_use]
    pub fn with_defaults(name: Arc<str>) -> Self {
        Self {
            name,
            partitions: -1,
            replication_factor: -1,
            assignments: Vec::new(),
            configs: Vec::new(),
            derived: BTreeSet::new(),
        }
    }

    /// Returns the settings with which the topic is created, including its tenant's defaults.
    #[must_use]
    pub fn layers(&self, tenants: &TenantRules<'_>) -> TopicLayers {
        let mut layers = TopicLayers::of_new_topic(tenants, &self.name);
        for (key, value) in &self.configs {
            let is_derived = self.derived.contains(key);
            let operation = if is_derived { ConfigOperation::Inherit } else { ConfigOperation::Set };
            layers.change(key, operation, value.as_deref());
        }
        layers
    }

    /// Returns the topic with all of its settings in the inherited layer.
    #[must_use]
    pub fn with_derived_configs(self) -> Self {
        Self { derived: self.configs.iter().map(|(key, _)| key.clone()).collect(), ..self }
    }

    /// Returns the topic with the fewest partitions that its tenant allows. It gets fewer replicas only if no larger number is allowed
    /// and possible.
    #[must_use]
    pub fn fitted_to_rules(self, image: &MetadataImage) -> Self {
        let (policy, wanted) = (Policy::of(image.tenants(), &self.name), self.replication_factor.max(1));
        let allows = |key, count: i32| policy.check(key, &count.to_string()).is_ok();
        let partitions = (1..=clamp::count_i32(PARTITIONS_MAX)).find(|count| allows(PARTITIONS, *count));
        let brokers = i16::try_from(image.brokers().count()).unwrap_or(i16::MAX);
        let replicas =
            (wanted..=brokers).chain((1..wanted).rev()).find(|count| allows(REPLICAS, (*count).into()));
        Self {
            partitions: partitions.unwrap_or(self.partitions),
            replication_factor: replicas.unwrap_or(self.replication_factor),
            ..self
        }
    }
}

/// Returns the [`automatic_replication_factor`], or the highest lower one that the topic's tenant allows.
pub(crate) fn automatic_factor_of(image: &MetadataImage, topic: &str) -> i16 {
    let policy = Policy::of(image.tenants(), topic);
    let automatic = automatic_replication_factor(image);
    (1..=automatic)
        .rev()
        .find(|count| policy.check(REPLICAS, &count.to_string()).is_ok())
        .unwrap_or(automatic)
}

/// The result of creating or validating a [`NewTopic`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreatedTopic {
    pub id: Uuid,
    pub partitions: i32,
    pub replication_factor: i16,
}

/// `num.partitions` and `default.replication.factor`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Defaults {
    pub(crate) num_partitions: i32,
    /// `None` if it is not set.
    pub(crate) replication_factor: Option<i16>,
}

pub(crate) fn decide(
    image: &MetadataImage,
    topics: &[NewTopic],
    defaults: Defaults,
    rules: &dyn ConfigRules,
    random: fn() -> u128,
) -> Decision<Vec<Result<CreatedTopic, ApiError>>> {
    decide_with(&TenantRules::new(image, rules), topics, defaults, random)
}

pub(super) fn decide_with(
    tenants: &TenantRules<'_>,
    topics: &[NewTopic],
    defaults: Defaults,
    random: fn() -> u128,
) -> Decision<Vec<Result<CreatedTopic, ApiError>>> {
    let (image, rules, mut records) = (tenants.image, tenants.config, Vec::new());
    if partition_count(topics, defaults) > PARTITIONS_MAX {
        let refuse = |_| Err(too_many_partitions());
        return Decision { records, answer: topics.iter().map(refuse).collect() };
    }
    let mut maker = TopicBuilder { image, defaults, rules, tenants, random, placer: placer(image, random) };
    // As in Kafka, the names within one request are not checked against each other. They are distinct.
    let names = TopicNames::new(image);
    let answer = topics.iter().map(|topic| {
        names.check(&topic.name)?;
        let (made, answer) = maker.make(topic)?;
        records.extend(made);
        Ok(answer)
    });
    let answer = answer.collect();
    Decision { records, answer }
}

/// Maximum number of partitions that one request may create.
pub(crate) const PARTITIONS_MAX: usize = 10_000;

pub(crate) fn too_many_partitions() -> ApiError {
    ApiError::new(ErrorCode::PolicyViolation, "Excessively large number of partitions per request.")
}

fn partition_count(topics: &[NewTopic], defaults: Defaults) -> usize {
    let count = |topic: &NewTopic| match topic.partitions {
        _ if !topic.assignments.is_empty() => topic.assignments.len(),
        -1 => clamp::limit(defaults.num_partitions),
        partitions => clamp::limit(partitions),
    };
    topics.iter().map(count).sum()
}

/// Normalises a topic name. `.` and `_` are equivalent in metric names.
fn collision_name(name: &str) -> String {
    name.replace('.', "_")
}

/// Checks new names against the topics of an image.
pub(crate) struct TopicNames<'a> {
    image: &'a MetadataImage,
    /// Existing names by their [`collision_name`], built on first use.
    by_collision_name: OnceCell<BTreeMap<String, &'a str>>,
}

impl<'a> TopicNames<'a> {
    pub(crate) fn new(image: &'a MetadataImage) -> Self {
        Self { image, by_collision_name: OnceCell::new() }
    }

    /// Fails if a topic has this name, or one that differs only in `.` and `_`.
    pub(crate) fn check(&self, name: &str) -> Result<(), ApiError> {
        if self.image.topic(name).is_some() {
            return Err(ApiError::new(
                ErrorCode::TopicAlreadyExists,
                format!("Topic '{name}' already exists."),
            ));
        }
        let can_collide = |name: &str| name.contains(['.', '_']);
        if !can_collide(name) {
            return Ok(());
        }
        let existing = self.by_collision_name.get_or_init(|| {
            let mut names = BTreeMap::new();
            for topic in self.image.topics().filter(|topic| can_collide(&topic.name)) {
                names.entry(collision_name(&topic.name)).or_insert(&*topic.name);
            }
            names
        });
        let Some(other) = existing.get(&collision_name(name)) else { return Ok(()) };
        let message = format!("Topic '{name}' collides with existing topic: {other}");
        Err(ApiError::new(ErrorCode::InvalidTopicException, message))
    }
}

struct TopicBuilder<'a, 'b> {
    image: &'a MetadataImage,
    defaults: Defaults,
    rules: &'a dyn ConfigRules,
    tenants: &'a TenantRules<'b>,
    random: fn() -> u128,
    placer: Placer,
}

impl TopicBuilder<'_, '_> {
    fn make(&mut self, topic: &NewTopic) -> Result<(Vec<MetadataRecord>, CreatedTopic), ApiError> {
        let replicas = if topic.assignments.is_empty() { self.place(topic)? } else { self.assigned(topic)? };
        let configs = self.configs(topic)?;
        self.tenants.create(&topic.name, (replicas.len(), replicas.first().map_or(0, Vec::len)), &configs)?;
        let id = self.new_id();
        let record = TopicRecord { name: (&*topic.name).into(), topic_id: id, ..TopicRecord::default() };
        let mut records: Vec<MetadataRecord> = vec![record.into()];
        let resource = ConfigResource::topic(Arc::clone(&topic.name));
        records
            .extend(configs.iter().map(|(name, value)| alter_configs::record(&resource, name, Some(value))));
        let created = CreatedTopic {
            id,
            partitions: clamp::count_i32(replicas.len()),
            replication_factor: replicas
                .first()
                .map_or(0, |first| i16::try_from(first.len()).unwrap_or(i16::MAX)),
        };
        let asks_for_one = created.replication_factor == 1 && self.is_factor_chosen(topic);
        for (index, list) in (0..).zip(&replicas) {
            let mut record = partition_record(self.image, id, index, list);
            if asks_for_one && let MetadataRecord::Partition(record) = &mut record {
                record.unknown_tags.mark(protocol::tags::PLACED_BY_OPERATOR);
            }
            records.push(record);
        }
        Ok((records, created))
    }

    /// Returns whether a client, a setting or a tenant's rule has chosen the replication factor. Brokers create their own topics with as many replicas as
    /// the cluster allows, which is no choice.
    fn is_factor_chosen(&self, topic: &NewTopic) -> bool {
        let is_given = topic.replication_factor != -1
            || !topic.assignments.is_empty()
            || self.defaults.replication_factor.is_some()
            || automatic_replication_factor(self.image) > 1;
        is_given && !self.rules.reserved_topics().iter().any(|name| **name == *topic.name)
    }

    /// Returns a random, unused topic id whose text form does not begin with a hyphen.
    fn new_id(&self) -> Uuid {
        loop {
            if let Some(id) =
                Uuid::from_random((self.random)()).filter(|id| self.image.topic_by_id(*id).is_none())
            {
                return id;
            }
        }
    }

    fn place(&mut self, topic: &NewTopic) -> Result<Vec<Vec<BrokerId>>, ApiError> {
        let default =
            self.defaults.replication_factor.unwrap_or_else(|| automatic_factor_of(self.image, &topic.name));
        let factor = match topic.replication_factor {
            -1 if default > 0 => default,
            // As in Kafka, a node starts with such a default.
            -1 => {
                let message =
                    "The replication factor must be positive, but default.replication.factor is not.";
                return Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message));
            }
            factor if factor > 0 => factor,
            _ => {
                let message = "Replication factor must be larger than 0, or -1 to use the default value.";
                return Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message));
            }
        };
        let partitions = match topic.partitions {
            -1 => self.defaults.num_partitions,
            partitions if partitions > 0 => partitions,
            _ => {
                let message = "Number of partitions was set to an invalid non-positive value.";
                return Err(ApiError::new(ErrorCode::InvalidPartitions, message));
            }
        };
        check_replication_factor(self.image, clamp::limit(factor))?;
        Ok(self
            .placer
            .topic(&ReplicaCounts::default())
            .create(clamp::limit(partitions), clamp::limit(factor)))
    }

    fn assigned(&self, topic: &NewTopic) -> Result<Vec<Vec<BrokerId>>, ApiError> {
        let refuse = |code, message: &str| Err(ApiError::new(code, message));
        if topic.replication_factor != -1 {
            let message =
                "A manual partition assignment was specified, but replication factor was not set to -1.";
            return refuse(ErrorCode::InvalidRequest, message);
        }
        if topic.partitions != -1 {
            let message = "A manual partition assignment was specified, but numPartitions was not set to -1.";
            return refuse(ErrorCode::InvalidRequest, message);
        }
        let mut assignments: BTreeMap<i32, &Vec<BrokerId>> = BTreeMap::new();
        let mut factor = None;
        for (partition, replicas) in &topic.assignments {
            if assignments.contains_key(partition) {
                let message =
                    format!("Found multiple manual partition assignments for partition {partition}");
                return refuse(ErrorCode::InvalidReplicaAssignment, &message);
            }
            check_assignment(self.image, replicas, factor)?;
            check_not_cordoned(self.image, replicas)?;
            check_any_broker_active(self.image, *partition, replicas)?;
            factor = Some(replicas.len());
            assignments.insert(*partition, replicas);
        }
        if assignments.keys().zip(0..).any(|(partition, index)| *partition != index) {
            let message = "partitions should be a consecutive 0-based integer sequence";
            return refuse(ErrorCode::InvalidReplicaAssignment, message);
        }
        Ok(assignments.into_values().cloned().collect())
    }

    fn configs(&self, topic: &NewTopic) -> Result<ConfigImage, ApiError> {
        let resource = ConfigResource::topic(Arc::clone(&topic.name));
        for (name, value) in &topic.configs {
            let Some(value) = value else {
                let message = format!("Null value not supported for topic configs: {name}");
                return Err(ApiError::new(ErrorCode::InvalidConfig, message));
            };
            self.rules.validate(&resource, name, Some(value))?;
        }
        let layers = topic.layers(self.tenants);
        let list: Vec<_> = layers.stored().iter().filter(|(name, _)| !TopicLayers::is_mark(name)).collect();
        if !list.is_empty() || self.rules.must_be_configured(&topic.name) {
            self.rules.validate_together(self.image, &resource, &list)?;
        }
        Ok(layers.stored().clone())
    }
}

pub(crate) fn check_assignment(
    image: &MetadataImage,
    replicas: &[BrokerId],
    factor: Option<usize>,
) -> Result<(), ApiError> {
    let refuse = |message: String| Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message));
    if replicas.is_empty() {
        return refuse("The manual partition assignment includes an empty replica list.".to_owned());
    }
    let mut sorted = replicas.to_vec();
    sorted.sort_unstable();
    for pair in sorted.windows(2) {
        if let [first, second] = pair
            && first == second
        {
            return refuse(format!(
                "The manual partition assignment includes the broker {first} more than once."
            ));
        }
    }
    if let Some(unknown) = sorted.iter().find(|id| image.broker(**id).is_none()) {
        return refuse(format!(
            "The manual partition assignment includes broker {unknown}, but no such broker is registered."
        ));
    }
    match factor {
        Some(factor) if factor != replicas.len() => refuse(format!(
            "The manual partition assignment includes a partition with {} replica(s), but this is not consistent with \
             previous partitions, which have {factor} replica(s).",
            replicas.len()
        )),
        _ => Ok(()),
    }
}

/// Checks that a replica is active, because a new partition needs a leader.
pub(crate) fn check_any_broker_active(
    image: &MetadataImage,
    partition: i32,
    replicas: &[BrokerId],
) -> Result<(), ApiError> {
    if replicas.iter().any(|id| image.broker(*id).is_some_and(|broker| broker.is_active())) {
        return Ok(());
    }
    let message = format!(
        "All brokers specified in the manual partition assignment for partition {partition} are fenced or in controlled \
         shutdown."
    );
    Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message))
}

pub(crate) fn partition_record(
    image: &MetadataImage,
    topic_id: Uuid,
    partition_id: i32,
    replicas: &[BrokerId],
) -> MetadataRecord {
    let ids: Vec<i32> = replicas.iter().map(|id| id.0).collect();
    let is_active = |id: &&BrokerId| image.broker(**id).is_some_and(|broker| broker.is_active());
    let isr: Vec<i32> = replicas.iter().filter(is_active).map(|id| id.0).collect();
    let fit = isr.iter().find(|id| image.is_replica_fit(&PartitionImage::default(), BrokerId(**id)));
    let record = PartitionRecord {
        partition_id,
        topic_id,
        leader: fit.or(isr.first()).copied().unwrap_or(-1),
        replicas: ids,
        isr,
        leader_epoch: 0,
        partition_epoch: 0,
        directories: replicas.iter().map(|id| default_directory(image, *id)).collect(),
        ..PartitionRecord::default()
    };
    record.into()
}
