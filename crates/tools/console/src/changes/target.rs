//! The topic that a change applies to, and the facts about it that several previews show.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use client::admin::configs::{self, Resource, ResourceKind};
use model::{BrokerId, Uuid};
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use serde_json::{Value, json};

use super::preview::outdated;
use crate::answer::{Failure, Page};
use crate::lag::{Position, groups, measured};
use crate::missing::Missing;
use crate::offsets::{EARLIEST, LATEST, find};
use crate::pages::log_dirs::{LogDir, log_dirs_of, sizes};
use crate::topology::{Partition, Topology};
use crate::user::User;

/// The schema registry's topic, which brokers do not mark as internal.
const SCHEMAS: &str = "_schemas";

#[derive(Debug)]
pub(super) struct Target<'a> {
    pub(super) user: &'a User,
    pub(super) name: &'a str,
    pub(super) id: Uuid,
    pub(super) partitions: BTreeMap<i32, Partition>,
    /// Whether the cluster itself depends on the topic.
    pub(super) is_protected: bool,
    pub(super) topology: Topology,
}

/// Start and end offsets by partition, for the partitions whose leaders responded.
pub(super) type Ranges = BTreeMap<i32, (i64, i64)>;

/// The configuration of a topic or broker, by key.
#[derive(Debug, Default)]
pub(super) struct Settings(pub(super) BTreeMap<String, DescribeConfigsResourceResult>);

/// Returns the data for the forms that change a topic.
pub(crate) async fn page(user: &User, name: &str) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?;
    let body = json!({
        "name": name,
        "partitions": target.partitions.len(),
        "replicas": target.partitions.values().map(|partition| partition.replicas.len()).min(),
        "is_protected": target.is_protected,
        "brokers": target.topology.brokers.iter().map(|broker| broker.0).collect::<Vec<_>>(),
    });
    Ok(Page::new(body, user.ottla_command("topic describe").argument(name), Missing::default()))
}

impl<'a> Target<'a> {
    pub(super) async fn load(user: &'a User, name: &'a str) -> Result<Self, Failure> {
        let topology = Topology::of(user, name).await?;
        let topic = topology.topics.get(name).cloned().unwrap_or_default();
        let is_protected =
            topic.is_internal || name.starts_with("__") || name == SCHEMAS || user.is_audit_topic(name);
        Ok(Self { user, name, id: topic.id, partitions: topic.partitions, is_protected, topology })
    }

    /// Fails if the topic is protected.
    pub(super) fn unprotected(self) -> Result<Self, Failure> {
        if !self.is_protected {
            return Ok(self);
        }
        let message = format!("{} is an internal topic, which the console does not change", self.name);
        Err(Failure::new(StatusCode::FORBIDDEN, message))
    }

    /// Fails unless this is the topic that was previewed.
    pub(super) fn previewed_as(self, id: &str) -> Result<Self, Failure> {
        if self.id.to_string() == id {
            return Ok(self);
        }
        Err(outdated(format_args!("topic {} was deleted and created again after the preview", self.name)))
    }

    /// Returns each partition's first offset at or after `time`, or −1 if there is none.
    pub(super) async fn offsets(&self, time: i64, missing: &mut Missing) -> BTreeMap<i32, i64> {
        let keys: Vec<_> = self.partitions.keys().map(|index| (self.name.to_owned(), *index)).collect();
        let found = find(self.user, &self.topology, keys, time, missing).await;
        found.into_iter().map(|((_, index), offset)| (index, offset)).collect()
    }

    pub(super) async fn ranges(&self, missing: &mut Missing) -> Ranges {
        let starts = self.offsets(EARLIEST, missing).await;
        let ends = self.offsets(LATEST, missing).await;
        starts.into_iter().filter_map(|(index, start)| Some((index, (start, *ends.get(&index)?)))).collect()
    }

    /// Returns the brokers' log directories, with only this topic's logs.
    pub(super) async fn log_dirs(&self, missing: &mut Missing) -> Vec<LogDir> {
        let wanted = vec![(self.name, self.partitions.keys().copied().collect())];
        log_dirs_of(self.user, &self.topology.brokers, wanted, missing).await
    }

    /// Returns the size in bytes of each partition's largest replica.
    pub(super) fn partition_sizes(dirs: &[LogDir]) -> BTreeMap<i32, i64> {
        let largest = |replicas: BTreeMap<BrokerId, i64>| replicas.into_values().max().unwrap_or_default();
        sizes(dirs).into_iter().map(|((_, index), replicas)| (index, largest(replicas))).collect()
    }

    /// Returns the groups that have offsets in the topic, with the number of records in `ranges` that they have not read.
    pub(super) async fn readers(&self, ranges: &Ranges, missing: &mut Missing) -> Vec<Value> {
        let listed = groups(self.user, &self.topology.brokers, missing).await;
        let mut readers = Vec::new();
        for group in measured(self.user, &self.topology, listed, missing).await {
            let own = group.positions.iter().filter(|position| position.topic == self.name);
            // Count as if a share group had finished its records in order.
            let next = |it: &Position| it.end.zip(it.lag()).map_or(it.oldest(), |(end, lag)| end - lag);
            let own: BTreeMap<i32, i64> = own.map(|position| (position.partition, next(position))).collect();
            if !own.is_empty() {
                readers
                    .push(json!({ "group": group.id, "state": group.state, "unread": unread(ranges, &own) }));
            }
        }
        readers
    }

    /// Describes the data that emptying or deleting the topic destroys.
    pub(super) async fn contents(&self, ranges: &Ranges, missing: &mut Missing) -> Value {
        let dirs = self.log_dirs(missing).await;
        let bytes = dirs.iter().flat_map(|dir| &dir.logs).map(|log| log.bytes).sum::<i64>();
        json!({
            "topic": self.name,
            "partitions": self.partitions.len(),
            "records": records(ranges),
            "bytes": (!dirs.is_empty()).then_some(bytes),
            "groups": self.readers(ranges, missing).await,
        })
    }

    /// Returns the topic's settings, or none if the user may not describe them.
    pub(super) async fn settings(&self, missing: &mut Missing) -> Settings {
        let settings = Settings::of(self.user, Resource::new(ResourceKind::Topic, self.name)).await;
        settings.map_err(|error| missing.add("the topic's settings", error)).unwrap_or_default()
    }

    /// Returns the settings of one broker, or none if the user may not describe them.
    pub(super) async fn broker_settings(&self, missing: &mut Missing) -> Settings {
        let Some(broker) = self.topology.brokers.first() else { return Settings::default() };
        let settings =
            Settings::of(self.user, Resource::new(ResourceKind::Broker, &broker.to_string())).await;
        settings.map_err(|error| missing.add("the brokers' settings", error)).unwrap_or_default()
    }
}

impl Settings {
    pub(super) async fn of(user: &User, resource: Resource) -> Result<Self, Failure> {
        let described = configs::describe(&user.cluster, &[resource], false).await.pop();
        let configs = described.map(|(_, configs)| configs).transpose()?.unwrap_or_default();
        Ok(Self(configs.into_iter().map(|config| (config.name.to_string(), config)).collect()))
    }

    pub(super) fn text(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.value.as_deref()
    }

    pub(super) fn number(&self, key: &str) -> Option<i64> {
        self.text(key)?.parse().ok()
    }
}

/// Returns whether a value of `cleanup.policy` includes `policy`.
pub(super) fn has_policy(policies: Option<&str>, policy: &str) -> bool {
    policies.is_some_and(|policies| policies.split(',').any(|known| known.trim() == policy))
}

/// Returns the number of offsets in `ranges`. Compaction and transaction markers can make the number of records smaller.
pub(super) fn records(ranges: &Ranges) -> i64 {
    ranges.values().map(|(start, end)| (end - start).max(0)).sum()
}

fn unread(ranges: &Ranges, committed: &BTreeMap<i32, i64>) -> i64 {
    let unread = |(index, offset): (&i32, &i64)| {
        ranges.get(index).map(|(start, end)| (end - start.max(offset)).max(0))
    };
    committed.iter().filter_map(unread).sum()
}

/// Formats partitions as the `ottla` commands take them: `orders:0-2,5`. `indexes` must be sorted.
pub(super) fn partitions_operand(topic: &str, indexes: &[i32]) -> String {
    let runs = indexes.chunk_by(|a, b| a.checked_add(1) == Some(*b)).map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => join(run),
    });
    format!("{topic}:{}", runs.collect::<Vec<_>>().join(","))
}

pub(super) fn join(numbers: &[i32]) -> String {
    numbers.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unread_records_are_counted_within_the_log() {
        let ranges = Ranges::from([(0, (10, 20)), (1, (0, 5)), (2, (0, 7))]);
        assert_eq!(records(&ranges), 22);
        assert_eq!(unread(&ranges, &BTreeMap::from([(0, 3), (1, 9), (2, 6), (3, 0)])), 11);
    }

    #[test]
    fn consecutive_partitions_become_a_range() {
        assert_eq!(partitions_operand("t", &[0, 1, 2, 5, 7, 8]), "t:0-2,5,7-8");
    }
}
