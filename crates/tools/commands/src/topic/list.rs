//! `ottla topic list`

use clap::Args;
use client::{Topic, Topics};
use regex::Regex;
use serde_json::{Value, json};

use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, col, wide};

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only topics whose names match this regular expression
    #[arg(value_name = "PATTERN", value_parser = Regex::new)]
    pattern: Option<Regex>,
    /// Include internal topics
    #[arg(long)]
    internal: bool,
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
];

pub(super) async fn run(session: &Session, args: &ListArgs) -> Result<Outcome, Failure> {
    let topics = session.cluster.metadata(Topics::All).await?.topics;
    let is_wanted = |topic: &&Topic| {
        (args.internal || !topic.is_internal)
            && args.pattern.as_ref().is_none_or(|pattern| pattern.is_match(&topic.name))
    };
    Ok(Outcome::table(COLUMNS, topics.iter().filter(is_wanted).map(item).collect()))
}

fn item(topic: &Topic) -> Value {
    let partitions = &topic.partitions;
    json!({
        "topic": &*topic.name,
        "partitions": partitions.len(),
        "replicas": partitions.iter().map(|partition| partition.replicas.len()).max(),
        "under_replicated": partitions.iter().filter(|p| p.isr.len() < p.replicas.len()).count(),
        "without_leader": partitions.iter().filter(|p| p.leader.is_none()).count(),
        "id": topic.id.to_string(),
        "internal": topic.is_internal,
    })
}
