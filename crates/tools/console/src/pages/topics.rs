//! The topic pages: all topics with their consumer groups and lag, and one topic's partitions, groups and
//! configuration.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use health::AddedReplicas;
use model::BrokerId;
use serde_json::{Value, json};

use super::configs::{Resource, cleanup_policies, configs};
use super::groups::position_json;
use super::log_dirs::{LogDir, log_dirs, sizes};
use crate::answer::{Failure, Page};
use crate::lag::{Batches, Group, groups, max_behind_ms, total_lag};
use crate::missing::Missing;
use crate::offsets::{EARLIEST, LATEST, PartitionKey, find};
use crate::topology::{Partition, Topic, Topology};
use crate::user::User;

/// The offsets that a topic's page of groups shows.
const POSITIONS_MAX: usize = 10_000;

pub(crate) async fn page(user: &Arc<User>) -> Result<Page, Failure> {
    let mut missing = Missing::ignoring_denials();
    let topology = Topology::of_all(user).await?;
    let dirs = log_dirs(user, &topology.brokers, &mut missing).await;
    let listed = groups(user, &topology.brokers, &mut missing).await;
    let mut readers = BTreeMap::<String, Vec<Value>>::new();
    let mut batches = Batches::new(user, &topology, listed, &missing).await;
    while let Some(groups) = batches.next(&mut missing).await {
        add_readers(&mut readers, &groups, user.now());
    }
    let keys = topology
        .topics
        .iter()
        .flat_map(|(name, topic)| topic.partitions.keys().map(|index| (name.clone(), *index)));
    let keys: Vec<PartitionKey> = keys.collect();
    let starts = find(user, &topology, keys.clone(), EARLIEST, &mut missing).await;
    let ends = find(user, &topology, keys, LATEST, &mut missing).await;
    let policies = cleanup_policies(user, &topology, &mut missing).await;
    let (bytes, sizes) = (bytes_by_topic(&dirs), sizes(&dirs));
    let added = topology.added_replicas(user).await;
    let row = |(name, topic): (&String, &Topic)| {
        let mut shown = summary(name, topic, &added);
        shown["name"] = name.as_str().into();
        shown["bytes"] = bytes.get(&**name).copied().into();
        shown["leader_bytes"] = leader_bytes(name, topic, &sizes).into();
        shown["cleanup_policy"] = policies.get(name).cloned().into();
        shown["records"] = records(name, topic, &starts, &ends).into();
        shown["readers"] = readers.remove(name).unwrap_or_default().into();
        shown
    };
    let body = json!({ "topics": topology.topics.iter().map(row).collect::<Value>() });
    Ok(Page::new(body, user.ottla_command("topic list"), missing))
}

/// Shows a topic's partitions with their offsets and replicas.
pub(crate) async fn topic(user: &User, name: &str) -> Result<Page, Failure> {
    let mut missing = Missing::ignoring_denials();
    let topology = Topology::of(user, name).await?;
    let topic = topology.topics.get(name).cloned().unwrap_or_default();
    let partition_keys = || topic.partitions.keys().map(|partition| (name.to_owned(), *partition));
    let dirs = log_dirs(user, &topology.brokers, &mut missing).await;
    let starts = find(user, &topology, partition_keys(), EARLIEST, &mut missing).await;
    let ends = find(user, &topology, partition_keys(), LATEST, &mut missing).await;
    let sizes = sizes(&dirs);
    let row = |(index, partition): (&i32, &Partition)| {
        let partition_key = (name.to_owned(), *index);
        let leader = partition.leader;
        let bytes = leader.and_then(|leader| sizes.get(&(name, *index))?.get(&leader).copied());
        json!({
            "partition": index,
            "leader": leader.map(|leader| leader.0),
            "replicas": partition.replicas,
            "isr": partition.isr,
            "start": starts.get(&partition_key),
            "end": ends.get(&partition_key),
            "bytes": bytes,
        })
    };
    let mut body = summary(name, &topic, &topology.added_replicas(user).await);
    body["name"] = name.into();
    body["id"] = topic.id.to_string().into();
    body["records"] = records(name, &topic, &starts, &ends).into();
    body["bytes"] = bytes_by_topic(&dirs).get(name).copied().into();
    body["leader_bytes"] = leader_bytes(name, &topic, &sizes).into();
    body["partition_list"] = topic.partitions.iter().map(row).collect();
    body["unresponsive"] =
        topology.brokers.iter().filter(|id| missing.has_broker(**id)).map(|id| id.0).collect();
    let tables = client::admin::tables::describe(&user.cluster, Some(name)).await.unwrap_or_default().tables;
    body["tenant"] =
        client::admin::governance::tenant_of(&user.cluster, name).await.unwrap_or_default().into();
    body["tables"] = tables.iter().filter(|table| table.topic == name).map(|table| json!(table)).collect();
    Ok(Page::new(body, user.ottla_command("topic describe").argument(name), missing))
}

/// Returns the topic data for the form that produces a record.
pub(crate) async fn produce(user: &User, name: &str) -> Result<Page, Failure> {
    let shown = topic(user, name).await?;
    Ok(Page { command: user.ottla_command("produce").argument(name).into(), ..shown })
}

/// Shows the groups that consume the topic.
pub(crate) async fn topic_groups(user: &User, name: &str) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let topology = Topology::of(user, name).await?;
    let listed = groups(user, &topology.brokers, &mut missing).await;
    let mut shown: Vec<Group> = Vec::new();
    let mut total = 0;
    let mut batches = Batches::new(user, &topology, listed, &missing).await;
    while let Some(mut groups) = batches.next(&mut missing).await {
        groups.iter_mut().for_each(|group| group.positions.retain(|position| position.topic == name));
        groups.retain(|group| !group.positions.is_empty());
        total += groups.len();
        shown.extend(groups);
        keep_worst(&mut shown);
    }
    shown.sort_by(|a, b| a.id.cmp(&b.id));
    let row = |group: &Group| {
        let positions: Value =
            group.positions.iter().map(|it| position_json(group, it, user.now())).collect();
        json!({ "group": group.id, "state": group.state, "positions": positions })
    };
    let body = json!({ "name": name, "groups": shown.iter().map(row).collect::<Value>(), "total": total });
    Ok(Page::new(body, user.ottla_command("group lag").with("--partitions").option("--topic", name), missing))
}

/// Keeps the groups with findings, then those with members, then those with the most lag, up to [`POSITIONS_MAX`] in all.
fn keep_worst(groups: &mut Vec<Group>) {
    groups
        .sort_by_cached_key(|it| (it.findings.is_empty(), it.state == "Empty", std::cmp::Reverse(it.lag())));
    let mut positions = 0;
    groups.retain(|group| {
        let fits = positions < POSITIONS_MAX;
        positions += group.positions.len();
        fits
    });
}

pub(crate) async fn topic_configs(user: &User, name: &str) -> Result<Page, Failure> {
    let configs = configs(user, Resource::Topic(name.to_owned())).await?;
    let command = user.ottla_command("config get").with("--all").argument(&format!("topic:{name}"));
    Ok(Page::new(json!({ "name": name, "configs": configs }), command, Missing::default()))
}

fn summary(name: &str, topic: &Topic, added: &AddedReplicas) -> Value {
    let under_replicated = topic
        .partitions
        .iter()
        .filter(|(index, it)| it.isr.len() < added.replication_factor(name, **index, it.replicas.len()));
    let partitions = || topic.partitions.values();
    json!({
        "is_internal": topic.is_internal,
        "partitions": topic.partitions.len(),
        "replicas": partitions().map(|partition| partition.replicas.len()).min(),
        "offline": partitions().filter(|partition| partition.leader.is_none()).count(),
        "under_replicated": under_replicated.count(),
    })
}

/// Counts a topic's records by their offsets. Returns `None` unless every partition's offsets are known.
fn records(
    name: &str,
    topic: &Topic,
    starts: &HashMap<PartitionKey, i64>,
    ends: &HashMap<PartitionKey, i64>,
) -> Option<i64> {
    topic.partitions.keys().try_fold(0, |sum: i64, index| {
        let key = (name.to_owned(), *index);
        Some(sum.saturating_add((ends.get(&key)? - starts.get(&key)?).max(0)))
    })
}

/// Returns the size that `ottla topic list` shows: of each partition's leader or, if that is unknown, its largest in-sync replica.
fn leader_bytes(
    name: &str,
    topic: &Topic,
    sizes: &BTreeMap<(&str, i32), BTreeMap<BrokerId, i64>>,
) -> Option<i64> {
    let bytes = topic.partitions.iter().map(|(index, partition)| {
        let size = |broker: BrokerId| sizes.get(&(name, *index))?.get(&broker).copied();
        partition
            .leader
            .and_then(size)
            .or_else(|| partition.isr.iter().copied().map(BrokerId).filter_map(size).max())
    });
    bytes.sum()
}

/// Returns each topic's size in all replicas.
fn bytes_by_topic(dirs: &[LogDir]) -> BTreeMap<&str, i64> {
    let mut bytes = BTreeMap::new();
    for ((topic, _), replicas) in sizes(dirs) {
        *bytes.entry(topic).or_default() += replicas.values().sum::<i64>();
    }
    bytes
}

/// Adds a row for each group to the topics in which it has offsets, and keeps the largest lag first.
fn add_readers(by_topic: &mut BTreeMap<String, Vec<Value>>, groups: &[Group], now: i64) {
    for group in groups {
        // Positions are sorted by topic.
        for own in group.positions.chunk_by(|a, b| a.topic == b.topic) {
            let mut row = json!({ "group": group.id, "lag": total_lag(own.iter()), "behind_ms": max_behind_ms(own, now) });
            health::evidence::add_progress(&mut row, own.iter().filter_map(|it| group.state_of(it)));
            let rows = by_topic.entry(own[0].topic.clone()).or_default();
            let lag = |row: &Value| row["lag"].as_i64().unwrap_or(0);
            rows.insert(rows.partition_point(|it| lag(it) >= lag(&row)), row);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lag::Position;

    #[test]
    fn a_topic_names_its_readers_with_their_lag() {
        let position = |topic: &str, committed| Position {
            topic: topic.to_owned(),
            committed,
            end: Some(10),
            unread_since: Some(500),
            ..Position::default()
        };
        let group = |id: &str, positions| Group { id: id.to_owned(), positions, ..Group::default() };
        let groups = [
            group("quick", vec![position("orders", 10)]),
            group("slow", vec![position("orders", 3), position("orders", 9), position("other", 0)]),
            group("stranger", vec![position("other", 0)]),
        ];
        let expected = json!([
            { "group": "slow", "lag": 8, "behind_ms": 500, "progress": null, "lost": null, "needs_attention": null },
            { "group": "quick", "lag": 0, "behind_ms": 0, "progress": null, "lost": null, "needs_attention": null },
        ]);
        let mut readers = BTreeMap::new();
        add_readers(&mut readers, &groups, 1000);
        assert_eq!(json!(readers["orders"]), expected);
    }
}
