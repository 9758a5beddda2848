//! Creates topics, adds partitions to them, and deletes them.

use client::admin::topics::{NewPartitions, NewTopic};

use super::{existing, opt};
use crate::admin::Admin;
use crate::console::Console;
use crate::options::Options;
use crate::text::{duplicates, integer, join};
use crate::throwable::Throwable;

const COLLISION_WARNING: &str = "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore \
                                 ('_') could collide. To avoid issues it is best to use either, but not both.";

pub(super) async fn create(options: &Options, admin: &Admin, console: &mut Console) -> Result<(), Throwable> {
    let name = options.text_or_empty(&opt::TOPIC)?;
    let partitions = options.integer(&opt::PARTITIONS)?;
    let factor = options.integer(&opt::REPLICATION_FACTOR)?;
    let assignments = assignments(options)?;
    let configs = configs(options)?;
    if name.contains(['.', '_']) {
        console.print_line(COLLISION_WARNING);
    }
    let factor = factor.map(|factor| i16::try_from(factor).ok().filter(|factor| *factor > 0));
    if factor == Some(None) {
        let message = "The replication factor must be between 1 and 32767 inclusive";
        return Err(Throwable::illegal_argument(message));
    }
    if partitions.is_some_and(|partitions| partitions < 1) {
        return Err(Throwable::illegal_argument("The partitions must be greater than 0"));
    }
    let topic =
        NewTopic { name: name.to_owned(), partitions, replicas: factor.flatten(), assignments, configs };
    match admin.create_topic(topic).await {
        Err(error) if error.is("TopicExistsException") && options.has(&opt::IF_NOT_EXISTS) => Ok(()),
        created => created.map(|()| console.print_line(format!("Created topic {name}."))),
    }
}

/// Parses the `--config KEY=VALUE` options. Values must not be empty.
fn configs(options: &Options) -> Result<Vec<(String, String)>, Throwable> {
    let config = |pair: &str| {
        let (name, value) =
            pair.split_once('=').filter(|(_, value)| !value.is_empty() && !value.contains('='))?;
        Some((name.trim().to_owned(), value.trim().to_owned()))
    };
    let configs = options.all(&opt::CONFIG)?.into_iter().map(config).collect::<Option<_>>();
    configs.ok_or_else(|| {
        let message = "requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".";
        Throwable::illegal_argument(message)
    })
}

/// Parses `--replica-assignment`, such as `1:2,2:3`, into the replicas of each partition.
fn assignments(options: &Options) -> Result<Vec<Vec<i32>>, Throwable> {
    let mut assignments: Vec<Vec<i32>> = Vec::new();
    let list = options.text_or_empty(&opt::REPLICA_ASSIGNMENT)?;
    for part in list.split(',').filter(|_| !list.is_empty()) {
        let brokers = part.split(':').map(|id| integer(id.trim())).collect::<Result<Vec<_>, _>>()?;
        let doubled = duplicates(&brokers);
        if !doubled.is_empty() {
            let message =
                format!("Partition replica lists may not contain duplicate entries: {}", join(doubled, ","));
            return Err(Throwable::new("org.apache.kafka.tools.AdminCommandFailedException", message));
        }
        if assignments.first().is_some_and(|first| first.len() != brokers.len()) {
            let message =
                format!("Partition {} has different replication factor: {brokers:?}", assignments.len());
            return Err(Throwable::new("org.apache.kafka.tools.AdminOperationException", message));
        }
        assignments.push(brokers);
    }
    Ok(assignments)
}

pub(super) async fn alter(options: &Options, admin: &Admin) -> Result<(), Throwable> {
    let count = options.integer(&opt::PARTITIONS)?.unwrap_or_default();
    let assignments = assignments(options)?;
    let names = existing(options, admin).await?;
    if names.is_empty() {
        return Ok(());
    }
    let mut topics = Vec::new();
    if assignments.is_empty() {
        topics.extend(names.into_iter().map(|topic| NewPartitions { topic, count, assignments: None }));
    } else {
        // Skip the assignments of existing partitions.
        for topic in admin.topics_named(&names).await? {
            let new = assignments.iter().skip(topic.partitions.len()).cloned().collect();
            topics.push(NewPartitions { topic: topic.name, count, assignments: Some(new) });
        }
    }
    admin.create_partitions(&topics).await
}

pub(super) async fn delete(options: &Options, admin: &Admin) -> Result<(), Throwable> {
    let names = existing(options, admin).await?;
    if names.is_empty() { Ok(()) } else { admin.delete_topics(&names).await }
}
