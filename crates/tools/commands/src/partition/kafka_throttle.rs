//! Throttles moves with Kafka's settings (KIP-73), for a cluster whose controller cannot.
//!
//! Operators and other tools use the same settings. So a broker that has a rate keeps it, a topic's lists are only extended, and
//! the removal takes out exactly what was added.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::time::Duration;

use client::admin::configs::{self, Change, Details, KeyChange, Resource, ResourceKind};
use client::{ClientError, Metadata, Topics};
use model::{BrokerId, ErrorCode};
use plans::moves::Assignment;
use tokio::time::Instant;

use crate::common::Session;
use crate::interrupt::Interrupts;
use crate::modes::is_transient;
use crate::throttle::rate;
use crate::ui::{Failure, escape, print_stderr};
use crate::words::plural;

const LEADER_RATE: &str = "leader.replication.throttled.rate";
const FOLLOWER_RATE: &str = "follower.replication.throttled.rate";
const LEADER_REPLICAS: &str = "leader.replication.throttled.replicas";
const FOLLOWER_REPLICAS: &str = "follower.replication.throttled.replicas";
/// `DEFAULT_CONFIG` in DescribeConfigs: the value has not been set.
const DEFAULT_SOURCE: i8 = ::config::ConfigSource::Default as i8;
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// The items of each key's value, by resource. A rate is a value with one item.
type Settings = BTreeMap<Resource, BTreeMap<&'static str, Vec<String>>>;

pub(super) struct KafkaThrottle {
    rate: i64,
    /// The settings to add, and afterwards those that may be in place.
    added: Settings,
    /// Brokers that keep a rate of their own.
    kept: Vec<String>,
}

impl KafkaThrottle {
    /// Works out which settings `moves` need and do not have yet. Changes nothing.
    pub(super) async fn plan(session: &Session, moves: &[Assignment], rate: i64) -> Result<Self, Failure> {
        let topics: BTreeSet<&str> = moves.iter().map(|one| &*one.topic).collect();
        let topics: Vec<&str> = topics.into_iter().collect();
        let mut added = needed(&session.cluster.metadata(Topics::Named(&topics)).await?, moves, rate);
        let mut kept = Vec::new();
        for (resource, current) in read(session, &added).await {
            let (current, Some(keys)) = (current?, added.get_mut(&resource)) else { continue };
            if resource.kind == ResourceKind::Broker && !current.is_empty() {
                kept.push(resource.name.clone());
            }
            keys.retain(|key, items| {
                match current.get(*key) {
                    None => {}
                    Some(theirs) if resource.kind == ResourceKind::Broker || theirs == &["*"] => {
                        items.clear();
                    }
                    Some(theirs) => *items = without(items, theirs),
                }
                !items.is_empty()
            });
        }
        added.retain(|_, keys| !keys.is_empty());
        Ok(Self { rate, added, kept })
    }

    /// Adds the settings. After a failure, some of them may be in place.
    pub(super) async fn add(&mut self, session: &Session) -> Result<(), Failure> {
        let changes = self.added.iter().map(|(resource, keys)| {
            let change = if resource.kind == ResourceKind::Broker { Change::Set } else { Change::Append };
            let keys = keys.iter().map(|(key, items)| ((*key).to_owned(), change, Some(items.join(","))));
            (resource.clone(), keys.collect())
        });
        let changes: Vec<(Resource, Vec<KeyChange>)> = changes.collect();
        let answers = configs::alter(&session.cluster, &changes, false).await;
        for (resource, answer) in &answers {
            if answer.as_ref().is_err_and(has_changed_nothing) {
                self.added.remove(resource);
            }
        }
        answers.into_iter().try_for_each(|(_, answer)| answer)?;
        if !self.kept.is_empty() {
            print_stderr(&format!(
                "warning: the throttled rate that is set on broker {} stays in effect",
                self.kept.join(", ")
            ));
        }
        if !session.common.quiet && !self.added.is_empty() {
            print_stderr(&format!(
                "set Kafka's replication throttle of {} on {}",
                rate(self.rate),
                self.summary()
            ));
        }
        Ok(())
    }

    /// Removes the settings of [`Self::add`], except those that were changed since. A second signal aborts the removal.
    pub(super) async fn remove(
        mut self,
        session: &Session,
        interrupts: &mut Interrupts,
    ) -> Result<(), Failure> {
        if self.added.is_empty() {
            return Ok(());
        }
        let summary = self.summary();
        let cause = match interrupts.until_repeated(Box::pin(self.remove_with_retries(session))).await {
            Some(Ok(())) => {
                if !session.common.quiet {
                    print_stderr(&format!("removed the throttle from {summary}"));
                }
                return Ok(());
            }
            Some(Err(error)) => error.to_string(),
            None => "interrupted".to_owned(),
        };
        let name = |resource: &Resource| match resource.kind {
            ResourceKind::Broker => format!("broker:{}", resource.name),
            _ => format!("topic:{}", resource.name),
        };
        let names: Vec<String> = self.added.keys().map(name).collect();
        let message = format!("failed to remove the throttle from {}: {cause}", names.join(", "));
        Err(Failure::new("THROTTLE_NOT_REMOVED", message).with_hint(
            "remove their leader. and follower.replication.throttled.* keys with `ottla config unset`",
        ))
    }

    /// Retries for the duration of `--timeout`, in which a broker may return or a controller be elected.
    async fn remove_with_retries(&mut self, session: &Session) -> Result<(), ClientError> {
        let (started, mut has_warned) = (Instant::now(), session.common.quiet);
        loop {
            // A rate has no effect without the topics' lists. They go first, so that an unresponsive broker does not delay them.
            let mut errors = self.remove_from(session, ResourceKind::Topic).await;
            errors.extend(self.remove_from(session, ResourceKind::Broker).await);
            let has_time = started.elapsed() < session.cluster.options().request_timeout;
            let Some(error) = errors.iter().find(|error| has_time && is_transient(error)) else {
                return errors.into_iter().next().map_or(Ok(()), Err);
            };
            if !std::mem::replace(&mut has_warned, true) {
                print_stderr(&format!(
                    "warning: retrying to remove the throttle: {}",
                    escape(&error.to_string())
                ));
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Removes the settings from the resources of one kind. Those that fail stay in `added`.
    async fn remove_from(&mut self, session: &Session, kind: ResourceKind) -> Vec<ClientError> {
        let mut settings = self.added.clone();
        settings.retain(|resource, _| resource.kind == kind);
        let (mut changes, mut answers) = (Vec::new(), Vec::new());
        for (resource, current) in read(session, &settings).await {
            let Some(added) = settings.get(&resource) else { continue };
            match current.map(|current| removals(added, &current)) {
                Ok(keys) if !keys.is_empty() => changes.push((resource, keys)),
                answer => answers.push((resource, answer.map(drop))),
            }
        }
        answers.extend(configs::alter(&session.cluster, &changes, false).await);
        let mut errors = Vec::new();
        for (resource, answer) in answers {
            match answer {
                // The settings of a deleted topic are gone with it.
                Err(error) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => errors.push(error),
                _ => drop(self.added.remove(&resource)),
            }
        }
        errors
    }

    fn summary(&self) -> String {
        let brokers = self.added.keys().filter(|resource| resource.kind == ResourceKind::Broker).count();
        format!("{} and {}", plural(brokers, "broker"), plural(self.added.len() - brokers, "topic"))
    }
}

/// Returns whether a request that failed with `error` was certainly not applied.
fn has_changed_nothing(error: &ClientError) -> bool {
    matches!(error, ClientError::Unreachable { .. })
        || matches!(
            error.code(),
            Some(
                ErrorCode::ClusterAuthorizationFailed
                    | ErrorCode::TopicAuthorizationFailed
                    | ErrorCode::PolicyViolation
                    | ErrorCode::InvalidConfig
                    | ErrorCode::InvalidRequest
                    | ErrorCode::UnsupportedVersion
            )
        )
}

/// Returns the settings that limit the copying of `moves` to `rate`. A broker that is down cannot be configured.
fn needed(metadata: &Metadata, moves: &[Assignment], rate: i64) -> Settings {
    let mut settings = Settings::new();
    for one in moves {
        let Some(partition) = metadata.topic(&one.topic).and_then(|topic| topic.partition(one.index)) else {
            continue;
        };
        let targets = one.replicas.iter().copied().map(BrokerId);
        let targets: Vec<BrokerId> = targets.filter(|id| !partition.isr.contains(id)).collect();
        if targets.is_empty() {
            continue;
        }
        let sides =
            [(LEADER_REPLICAS, LEADER_RATE, &partition.isr), (FOLLOWER_REPLICAS, FOLLOWER_RATE, &targets)];
        for (list_key, rate_key, brokers) in sides {
            let topic = settings.entry(Resource::new(ResourceKind::Topic, &one.topic)).or_default();
            topic.entry(list_key).or_default().extend(brokers.iter().map(|id| format!("{}:{id}", one.index)));
            for id in brokers.iter().filter(|id| metadata.broker(**id).is_some()) {
                let broker =
                    settings.entry(Resource::new(ResourceKind::Broker, &id.to_string())).or_default();
                broker.insert(rate_key, vec![rate.to_string()]);
            }
        }
    }
    settings
}

/// Returns the items of those keys of `settings` that are set. Some versions of Apache Kafka hide a rate, which then has no item.
async fn read(
    session: &Session,
    settings: &Settings,
) -> configs::ConfigAnswers<HashMap<String, Vec<String>>> {
    let resources: Vec<Resource> = settings.keys().cloned().collect();
    let mut answers = Vec::new();
    for (resource, entries) in configs::describe_with(&session.cluster, &resources, Details::default()).await
    {
        let is_wanted = |key: &str| settings.get(&resource).is_some_and(|keys| keys.contains_key(key));
        let values = entries.map(|entries| {
            let set = entries
                .iter()
                .filter(|entry| entry.config_source != DEFAULT_SOURCE && is_wanted(&entry.name));
            set.map(|entry| (entry.name.to_string(), items(entry.value.as_deref()))).collect()
        });
        answers.push((resource, values));
    }
    answers
}

fn items(value: Option<&str>) -> Vec<String> {
    let items = value.unwrap_or_default().split(',').map(str::trim);
    items.filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

fn without(items: &[String], others: &[String]) -> Vec<String> {
    let others: HashSet<&String> = others.iter().collect();
    items.iter().filter(|item| !others.contains(item)).cloned().collect()
}

fn removals(added: &BTreeMap<&str, Vec<String>>, current: &HashMap<String, Vec<String>>) -> Vec<KeyChange> {
    let removal = |(key, ours): (&&str, &Vec<String>)| {
        let theirs = current.get(*key).map_or_default(|items| without(items, ours));
        match *key {
            _ if theirs.is_empty() => Some(((*key).to_owned(), Change::Delete, None)),
            LEADER_RATE | FOLLOWER_RATE => None,
            _ => Some(((*key).to_owned(), Change::Subtract, Some(ours.join(",")))),
        }
    };
    added.iter().filter_map(removal).collect()
}

#[test]
fn the_removal_leaves_what_others_have_set_meanwhile() {
    let keys = [FOLLOWER_RATE, FOLLOWER_REPLICAS, LEADER_RATE, LEADER_REPLICAS];
    let values = |values: [&str; 4]| values.map(|value| items(Some(value)));
    let added = keys.into_iter().zip(values(["10", "0:2", "10", "0:1"])).collect();
    let current = keys.map(str::to_owned).into_iter().zip(values(["99", "5:3, 0:2", "10", "0:1"])).collect();
    assert_eq!(
        removals(&added, &current),
        [
            (FOLLOWER_REPLICAS.to_owned(), Change::Subtract, Some("0:2".to_owned())),
            (LEADER_RATE.to_owned(), Change::Delete, None),
            (LEADER_REPLICAS.to_owned(), Change::Delete, None),
        ]
    );
}
