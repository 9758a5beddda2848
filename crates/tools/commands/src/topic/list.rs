//! `ottla topic list`

use clap::Args;
use client::{Topic, Topics};
use health::AddedReplicas;
use regex::Regex;
use serde_json::{Value, json};

use super::usage::Usage;
use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, Output, col, wide};

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only topics whose names match this regular expression
    #[arg(value_name = "PATTERN", value_parser = Regex::new)]
    pattern: Option<Regex>,
    /// Include internal topics
    #[arg(long)]
    internal: bool,
    /// Leave out record counts and sizes, which take requests to every broker
    #[arg(long)]
    no_sizes: bool,
    #[command(flatten)]
    pub(crate) common: Common,
}

const COLUMNS: &[Column] = &[
    col("TOPIC", "topic"),
    col("PARTITIONS", "partitions"),
    col("REPLICAS", "replicas"),
    wide("UNDER-REPLICATED", "under_replicated"),
    wide("WITHOUT-LEADER", "without_leader"),
    wide("ID", "id"),
    col("RECORDS", "records"),
    col("SIZE", "bytes").of_bytes(),
    wide("DISK", "disk_bytes").of_bytes(),
];
/// Number of columns before the record count.
const METADATA_COLUMNS: usize = 6;

pub(super) async fn run(session: &Session, args: &ListArgs) -> Result<Outcome, Failure> {
    let mut topics = session.cluster.metadata(Topics::All).await?.topics;
    topics.retain(|topic| {
        (args.internal || !topic.is_internal)
            && args.pattern.as_ref().is_none_or(|pattern| pattern.is_match(&topic.name))
    });
    let added = AddedReplicas::of_topics(&session.cluster, &topics).await;
    let mut items: Vec<Value> = topics.iter().map(|topic| item(topic, &added)).collect();
    if args.no_sizes || session.common.output == Output::Name {
        return Ok(Outcome::table(&COLUMNS[..METADATA_COLUMNS], items));
    }
    let usage = Usage::read(session, &topics, |_| false).await;
    for (item, topic) in items.iter_mut().zip(&topics) {
        usage.add_to(item, topic, &topic.partitions);
    }
    Ok(Outcome::table(COLUMNS, items))
}

fn item(topic: &Topic, added: &AddedReplicas) -> Value {
    let partitions = &topic.partitions;
    json!({
        "topic": &*topic.name,
        "partitions": partitions.len(),
        "replicas": partitions.iter().map(|partition| partition.replicas.len()).max(),
        "under_replicated": partitions.iter().filter(|p| added.is_under_replicated(&topic.name, p)).count(),
        "without_leader": partitions.iter().filter(|p| p.leader.is_none()).count(),
        "id": topic.id.to_string(),
        "internal": topic.is_internal,
    })
}
