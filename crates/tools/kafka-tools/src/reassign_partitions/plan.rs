//! Reassignment plan files.
//!
//! ```text
//! {"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2],"log_dirs":["any","/data"]}]}
//! ```

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::failed;
use crate::admin::{Admin, Partition, Replica};
use crate::json;
use crate::text::{duplicates, join};
use crate::throwable::Throwable;

const ANY_DIR: &str = "any";

/// The target replicas of each partition, in file order, and the explicitly named log directories.
#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) partitions: Vec<(Partition, Vec<i32>)>,
    pub(super) dirs: BTreeMap<Replica, String>,
}

pub(super) fn read(text: &str) -> Result<Plan, Throwable> {
    let file = json::parse(text).map_err(|error| json::operation_failed(error.message()).because(error))?;
    json::check_version(&file)?;
    let mut plan = Plan::default();
    for one in file.get("partitions").map(json::items).transpose()?.unwrap_or_default() {
        let topic = json::text(json::field(one, "topic")?)?;
        let partition = Partition { topic, index: json::integer(json::field(one, "partition")?)? };
        let replicas = list(json::field(one, "replicas")?, json::integer)?;
        let dirs = match one.get("log_dirs") {
            Some(dirs) => list(dirs, json::text)?,
            None => vec![ANY_DIR.to_owned(); replicas.len()],
        };
        if dirs.len() != replicas.len() {
            return Err(failed(format!(
                "Size of replicas list {replicas:?} is different from size of log dirs list [{}] for partition {partition}",
                dirs.join(", ")
            )));
        }
        for (broker, dir) in replicas.iter().zip(dirs).filter(|(_, dir)| dir != ANY_DIR) {
            plan.dirs.insert(Replica { broker: *broker, partition: partition.clone() }, dir);
        }
        plan.partitions.push((partition, replicas));
    }
    Ok(plan)
}

fn list<T>(value: &Value, item: fn(&Value) -> Result<T, Throwable>) -> Result<Vec<T>, Throwable> {
    json::items(value)?.iter().map(item).collect()
}

/// Like [`read`], but also checks that the plan can be executed.
pub(super) fn read_to_execute(text: &str) -> Result<Plan, Throwable> {
    let plan = read(text)?;
    if plan.partitions.is_empty() {
        return Err(failed("Partition reassignment list cannot be empty"));
    }
    if plan.partitions.iter().any(|(_, replicas)| replicas.is_empty()) {
        return Err(failed("Partition replica list cannot be empty"));
    }
    let partitions: Vec<&Partition> = plan.partitions.iter().map(|(partition, _)| partition).collect();
    let doubled = duplicates(&partitions);
    if !doubled.is_empty() {
        let partitions = join(doubled, ",");
        return Err(failed(format!(
            "Partition reassignment contains duplicate topic partitions: {partitions}"
        )));
    }
    let entries = plan.partitions.iter().filter_map(|(partition, replicas)| {
        let doubled = duplicates(replicas);
        (!doubled.is_empty())
            .then(|| format!("{partition} contains multiple entries for {}", join(doubled, ",")))
    });
    let entries = join(entries, ". ");
    if entries.is_empty() {
        return Ok(plan);
    }
    Err(failed(format!("Partition replica lists may not contain duplicate entries: {entries}")))
}

pub(super) fn write(partitions: &BTreeMap<Partition, Vec<i32>>, dirs: &BTreeMap<Replica, String>) -> String {
    let text = |text: &str| Value::from(text).to_string();
    let entry = |(partition, replicas): (&Partition, &Vec<i32>)| {
        let dir = |broker: &i32| {
            let replica = Replica { broker: *broker, partition: partition.clone() };
            text(dirs.get(&replica).map_or(ANY_DIR, String::as_str))
        };
        format!(
            "{{\"topic\":{},\"partition\":{},\"replicas\":[{}],\"log_dirs\":[{}]}}",
            text(&partition.topic),
            partition.index,
            join(replicas, ","),
            join(replicas.iter().map(dir), ",")
        )
    };
    format!("{{\"version\":1,\"partitions\":[{}]}}", join(partitions.iter().map(entry), ","))
}

/// Returns the replicas' current log directories. Those on brokers that are down are unknown and omitted.
pub(super) async fn current_dirs(
    partitions: &BTreeMap<Partition, Vec<i32>>,
    admin: &Admin,
) -> Result<BTreeMap<Replica, String>, Throwable> {
    let live: BTreeSet<i32> = admin.nodes().await?.iter().map(|node| node.id).collect();
    let replicas = partitions.iter().flat_map(|(partition, replicas)| {
        let of_partition = replicas.iter().filter(|id| live.contains(id));
        of_partition.map(|broker| Replica { broker: *broker, partition: partition.clone() })
    });
    let found = admin.replica_dirs(&replicas.collect()).await.map_err(Throwable::in_execution)?;
    Ok(found.into_iter().filter_map(|(replica, dirs)| Some((replica, dirs.current?))).collect())
}

/// Returns the replicas of all partitions of `topics`.
pub(super) async fn replicas_of(
    topics: &[String],
    admin: &Admin,
) -> Result<BTreeMap<Partition, Vec<i32>>, Throwable> {
    let mut replicas = BTreeMap::new();
    let described = admin.describe_topics(topics, crate::admin::PARTITIONS_IN_RESPONSE_MAX).await;
    for (name, topic) in described.map_err(Throwable::in_execution)? {
        let topic = topic.map_err(|error| match error.is("UnknownTopicOrPartitionException") {
            true => unknown(format!("Topic {name} not found.")),
            false => error.in_execution(),
        })?;
        replicas
            .extend(topic.partitions.into_iter().map(|one| (Partition::new(&name, one.index), one.replicas)));
    }
    Ok(replicas)
}

pub(super) fn unknown(message: String) -> Throwable {
    Throwable::new("org.apache.kafka.common.errors.UnknownTopicOrPartitionException", message).in_execution()
}

#[test]
fn plan_round_trips() {
    let text = r#"{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1,2],"log_dirs":["any","/d"]}]}"#;
    let plan = read_to_execute(text).unwrap();
    assert_eq!(write(&plan.partitions.into_iter().collect(), &plan.dirs), text);
    assert!(read(&text.replace("1,2", "1")).is_err() && read(&text.replace(":1,", ":2,")).is_err());
}
