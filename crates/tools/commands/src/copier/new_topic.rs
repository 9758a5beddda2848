//! Plans a topic like one of the source: with its partitions, replicas and settings, as far as the target accepts them.

use std::collections::BTreeSet;
use std::sync::Arc;

use client::admin::topics::{self, NewTopic};
use client::copy::{BROKER_SPECIFIC_SETTINGS, Settings, TopicSettings, fit_to_replicas};
use client::{ClientError, Cluster, Topic, Topics};
use model::{ErrorCode, clamp};

use super::Route;

/// A topic that the target has agreed to create.
#[derive(Debug)]
pub(crate) struct Blueprint {
    pub(crate) topic: NewTopic,
    pub(crate) replicas: usize,
    /// Settings that the target does not support, or that only make sense for the original.
    pub(crate) left_out: Settings,
    /// Settings that the original inherits and the copy has itself, because the target's defaults are less safe.
    pub(crate) pinned: Settings,
    /// All settings that the copy will have.
    pub(crate) effective: Settings,
    /// The keys that a user has named on the original. The copy inherits its other settings, so that a tool which applies the original's
    /// file does not remove them.
    named: BTreeSet<String>,
}

impl Blueprint {
    /// Completes `topic`, which has the copy's name, and perhaps a replica count and additional settings. Changes nothing.
    pub(crate) async fn new(
        route: &Route,
        mut topic: NewTopic,
        source: &Topic,
        settings: &TopicSettings,
    ) -> Result<Self, ClientError> {
        let target = &route.to.cluster;
        let (mut left_out, portable): (Settings, Settings) =
            settings.own.clone().into_iter().partition(|(key, _)| {
                BROKER_SPECIFIC_SETTINGS.contains(&key.as_str()) || key.starts_with(config::table::PREFIX)
            });
        topic.partitions = Some(clamp::count_i32(source.partitions.len()));
        topic.configs.extend(portable);
        let source_replicas = replica_count(source);
        let is_count_free = topic.replicas.is_none();
        topic.replicas = topic.replicas.or(i16::try_from(source_replicas).ok());
        let mut validated = validate(target, &topic).await;
        if is_refused(&validated, ErrorCode::InvalidConfig) {
            left_out.extend(remove_rejected(target, &mut topic).await);
            validated = validate(target, &topic).await;
        }
        if is_count_free && is_refused(&validated, ErrorCode::InvalidReplicationFactor) {
            let brokers = target.metadata(Topics::None).await?.brokers.len();
            topic.replicas = i16::try_from(source_replicas.min(brokers).max(1)).ok();
            validated = validate(target, &topic).await;
        }
        if is_count_free && is_refused(&validated, ErrorCode::PolicyViolation) {
            // The policy may demand more replicas than the original has.
            topic.replicas = None;
            validated = validate(target, &topic).await;
        }
        let Validated { replicas, mut effective } = validated?;
        if effective.is_empty() && route.is_within_site() {
            effective.clone_from(&settings.inherited);
        }
        let mut pinned = if effective.is_empty() {
            settings.inherited_and_compared()
        } else {
            settings.safer_than(&effective)
        };
        // A value that was just left out would be refused again.
        pinned.retain(|key, _| !settings.own.contains_key(key));
        fit_to_replicas(&mut pinned, source_replicas, replicas);
        topic.configs.extend(pinned.clone());
        effective.extend(topic.configs.iter().cloned());
        let named = settings.own.keys().filter(|key| settings.is_named(key)).cloned().collect();
        Ok(Self { topic, replicas, left_out, pinned, effective, named })
    }

    /// Gives the copy another value than the original has.
    pub(crate) fn set(&mut self, key: &str, value: &str) {
        self.topic.configs.retain(|(name, _)| name != key);
        self.topic.configs.push((key.to_owned(), value.to_owned()));
        self.pinned.remove(key);
        self.named.remove(key);
        self.effective.insert(key.to_owned(), value.to_owned());
    }

    /// Fails as [`Self::create`] would.
    pub(crate) async fn validate(&self, target: &Cluster) -> Result<(), ClientError> {
        validate(target, &self.topic).await.map(drop)
    }

    /// Creates the topic, and pins its id.
    pub(crate) async fn create(&self, target: &Cluster) -> Result<Arc<Topic>, ClientError> {
        topics::create_inheriting(target, &self.topic, |key| !self.named.contains(key)).await?;
        let created = target.await_topic(&self.topic.name).await?;
        target.pin_topic(&self.topic.name, created.id);
        Ok(created)
    }
}

pub(crate) fn replica_count(topic: &Topic) -> usize {
    topic.partitions.iter().map(|partition| partition.replicas.len()).max().unwrap_or(1)
}

/// Returns `key=value` for each setting.
pub(crate) fn assignments<'a>(settings: impl IntoIterator<Item = (&'a String, &'a String)>) -> Vec<String> {
    settings.into_iter().map(|(key, value)| format!("{key}={value}")).collect()
}

/// What the target reports about a topic that it would create.
struct Validated {
    replicas: usize,
    /// Empty if the user may not read the topic's settings.
    effective: Settings,
}

async fn validate(cluster: &Cluster, topic: &NewTopic) -> Result<Validated, ClientError> {
    let answer = topics::create(cluster, std::slice::from_ref(topic), true).await?.pop();
    let (_, validated) =
        answer.ok_or_else(|| ClientError::Invalid(format!("no response for topic {}", topic.name)))?;
    let validated = validated?;
    let replicas = Some(validated.replication_factor).filter(|count| *count > 0).or(topic.replicas);
    let configs = validated.configs.into_iter().flatten();
    Ok(Validated {
        replicas: replicas.map_or(1, clamp::limit),
        effective: configs
            .filter_map(|config| Some((config.name.to_string(), config.value?.to_string())))
            .collect(),
    })
}

fn is_refused(validated: &Result<Validated, ClientError>, code: ErrorCode) -> bool {
    validated.as_ref().is_err_and(|error| error.code() == Some(code))
}

/// Removes the settings that the target rejects as unknown or invalid, and returns them.
async fn remove_rejected(cluster: &Cluster, topic: &mut NewTopic) -> Vec<(String, String)> {
    let mut rejected = std::mem::take(&mut topic.configs);
    // Repeat until nothing changes, because a setting may depend on a later one.
    loop {
        let before = topic.configs.len();
        for setting in std::mem::take(&mut rejected) {
            topic.configs.push(setting);
            if is_refused(&validate(cluster, topic).await, ErrorCode::InvalidConfig) {
                rejected.extend(topic.configs.pop());
            }
        }
        if topic.configs.len() == before || rejected.is_empty() {
            return rejected;
        }
    }
}
