//! `--describe`: prints a line for each topic and one for each partition.

use std::collections::{BTreeMap, BTreeSet};

use model::Uuid;

use super::{REPORTS, existing, opt};
use crate::admin::{
    Admin, ConfigEntry, PARTITIONS_IN_RESPONSE_MAX, Partition, PartitionInfo, Reassignment, Resource,
    ResourceType, TopicInfo,
};
use crate::console::Console;
use crate::options::Options;
use crate::text::join;
use crate::throwable::Throwable;

pub(super) async fn describe(
    options: &Options,
    admin: &Admin,
    console: &mut Console,
) -> Result<(), Throwable> {
    let topics = found(options, admin).await?;
    let resources: Vec<Resource> =
        topics.iter().map(|topic| Resource::new(ResourceType::Topic, &topic.name)).collect();
    let configs = match resources.is_empty() {
        true => BTreeMap::new(),
        false => admin.describe_configs(&resources, false).await?,
    };
    let live_brokers = admin.nodes().await?.iter().map(|node| node.id).collect();
    let reassignments = reassignments(admin, &topics).await?;
    for (topic, resource) in topics.iter().zip(&resources) {
        let configs = configs.get(resource).map_or(&[][..], Vec::as_slice);
        let seen = TopicReport {
            options,
            topic,
            configs,
            live_brokers: &live_brokers,
            reassignments: &reassignments,
        };
        seen.print_line(console);
    }
    Ok(())
}

/// Describes the topics selected by `--topic-id` or `--topic`.
async fn found(options: &Options, admin: &Admin) -> Result<Vec<TopicInfo>, Throwable> {
    let id = match options.text(&opt::TOPIC_ID)? {
        Some(text) => text.parse().map_err(|_| {
            let message = format!(
                "Input string `{text}` decoded incorrectly, which is not equal to the expected 16 bytes"
            );
            Throwable::illegal_argument(message)
        })?,
        None => Uuid::ZERO,
    };
    if id.is_zero() {
        let names = existing(options, admin).await?;
        let limit = options.integer(&opt::PARTITION_SIZE_LIMIT_PER_RESPONSE)?;
        let limit = limit.unwrap_or(PARTITIONS_IN_RESPONSE_MAX);
        return admin.describe_topics(&names, limit).await?.into_values().collect();
    }
    if admin.topics().await?.iter().any(|topic| topic.id == id) {
        return Ok(vec![admin.topic_with_id(id).await?]);
    }
    if options.has(&opt::IF_EXISTS) {
        return Ok(Vec::new());
    }
    Err(Throwable::illegal_argument(format!("TopicId '{id}' does not exist as expected")))
}

async fn reassignments(
    admin: &Admin,
    topics: &[TopicInfo],
) -> Result<BTreeMap<Partition, Reassignment>, Throwable> {
    let of_topic = |topic: &TopicInfo| {
        let partitions = topic.partitions.iter();
        partitions.map(|partition| Partition::new(&topic.name, partition.index)).collect::<Vec<_>>()
    };
    let partitions: Vec<Partition> = topics.iter().flat_map(of_topic).collect();
    match admin.reassignments(Some(&partitions)).await {
        // If reassignments cannot be listed, still describe the topics.
        Err(error)
            if ["UnsupportedVersionException", "ClusterAuthorizationException"]
                .iter()
                .any(|one| error.is(one)) =>
        {
            Ok(BTreeMap::new())
        }
        found => found,
    }
}

/// One topic, with the context that decides which of its lines are printed.
struct TopicReport<'a> {
    options: &'a Options,
    topic: &'a TopicInfo,
    configs: &'a [ConfigEntry],
    live_brokers: &'a BTreeSet<i32>,
    reassignments: &'a BTreeMap<Partition, Reassignment>,
}

impl TopicReport<'_> {
    fn print_line(&self, console: &mut Console) {
        let has_own = self.configs.iter().any(|entry| !entry.is_default());
        let is_overview = self.options.count(&REPORTS) == 0;
        let only_own = self.options.has(&opt::TOPICS_WITH_OVERRIDES);
        if is_overview && (!only_own || has_own) {
            console.print_line(self.head());
        }
        for partition in self.topic.partitions.iter().filter(|_| !only_own) {
            if is_overview || self.is_reported(partition) {
                console.print_line(self.line(partition));
            }
        }
    }

    fn head(&self) -> String {
        let TopicInfo { name, id, partitions } = self.topic;
        let id = if id.is_zero() { String::new() } else { format!("\tTopicId: {id}") };
        let factor = partitions.first().map_or(0, |first| self.replication_factor(first));
        let own = self.configs.iter().filter(|entry| !entry.is_default());
        let configs = join(
            own.map(|entry| format!("{}={}", entry.name, entry.value.as_deref().unwrap_or("null"))),
            ",",
        );
        let count = partitions.len();
        format!("Topic: {name}{id}\tPartitionCount: {count}\tReplicationFactor: {factor}\tConfigs: {configs}")
    }

    fn line(&self, partition: &PartitionInfo) -> String {
        let name = &self.topic.name;
        let leader = partition.leader.map_or_else(|| "none".to_owned(), |id| id.to_string());
        let (replicas, isr) = (join(&partition.replicas, ","), join(&partition.isr, ","));
        let mut line = format!(
            "\tTopic: {name}\tPartition: {}\tLeader: {leader}\tReplicas: {replicas}\tIsr: {isr}",
            partition.index
        );
        if let Some(moving) = self.reassignment(partition) {
            let (adding, removing) = (join(&moving.adding, ","), join(&moving.removing, ","));
            line.push_str(&format!("\tAdding Replicas: {adding}\tRemoving Replicas: {removing}"));
        }
        let shown =
            |ids: &Option<Vec<i32>>| ids.as_ref().map_or_else(|| "N/A".to_owned(), |ids| join(ids, ","));
        let (elr, last_known) = (shown(&partition.elr), shown(&partition.last_known_elr));
        line.push_str(&format!("\tElr: {elr}\tLastKnownElr: {last_known}"));
        line
    }

    fn reassignment(&self, partition: &PartitionInfo) -> Option<&Reassignment> {
        self.reassignments.get(&Partition::new(&self.topic.name, partition.index))
    }

    /// Returns the replication factor, excluding replicas that a reassignment is adding.
    fn replication_factor(&self, partition: &PartitionInfo) -> usize {
        let moves = |moving: &&Reassignment| {
            let mut changing = moving.adding.iter().chain(&moving.removing);
            changing.any(|id| partition.replicas.contains(id))
        };
        let moving = self.reassignment(partition).filter(moves);
        moving.map_or(partition.replicas.len(), |moving| {
            moving.replicas.len().saturating_sub(moving.adding.len())
        })
    }

    /// Returns whether the partition matches one of the requested reports.
    fn is_reported(&self, partition: &PartitionInfo) -> bool {
        let min_isr = self.configs.iter().find(|entry| entry.name == "min.insync.replicas");
        let min_isr: usize =
            min_isr.and_then(|entry| entry.value.as_deref()?.parse().ok()).unwrap_or_default();
        let in_sync = partition.isr.len();
        let is_live = |leader| self.live_brokers.contains(&leader);
        let reports = [
            (opt::UNDER_REPLICATED_PARTITIONS, in_sync < self.replication_factor(partition)),
            (opt::UNAVAILABLE_PARTITIONS, !partition.leader.is_some_and(is_live)),
            (opt::UNDER_MIN_ISR_PARTITIONS, partition.leader.is_none() || in_sync < min_isr),
            (opt::AT_MIN_ISR_PARTITIONS, in_sync == min_isr),
        ];
        reports.iter().any(|(report, holds)| *holds && self.options.has(report))
    }
}
