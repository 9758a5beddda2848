//! `ottla mirror verify`. The brokers compare, because only they have the source's credentials.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::mirrors::{self, Verify};
use client::admin::{Wait, groups};
use client::{ClientError, Cluster, Target};
use futures_util::{StreamExt, stream};
use serde_json::json;

use super::TopicsArgs;
use crate::common::Session;
use crate::ui::{Column, Failure, Outcome, Progress, col, escape};
use crate::words::plural;

const PARTITIONS_AT_ONCE: usize = 4;
const DIFFERENCES: &[Column] = &[col("DIFFERENCE", "difference")];

pub(super) async fn verify(session: &Session, args: &TopicsArgs) -> Result<Outcome, Failure> {
    let cluster = &*session.cluster;
    let part = Verify::Metadata { mirror: args.mirror.clone(), patterns: args.patterns.clone() };
    let found = mirrors::verify(cluster, Target::Any, &part).await?;
    let mut differences = found.differences;
    differences.extend(group_offsets(cluster, &found.group_offsets).await?);
    let mut partitions = Vec::new();
    for name in &found.topics {
        partitions.extend(cluster.topic(name).await?.partitions.iter().map(|it| (name, it.index)));
    }
    let (mut progress, mut done) = (Progress::new(session.common.quiet), 0);
    let mut compared = stream::iter(&partitions)
        .map(|(topic, index)| records(cluster, topic, *index))
        .buffered(PARTITIONS_AT_ONCE);
    while let Some(found) = compared.next().await {
        differences.extend(found?);
        done += 1;
        progress.line(&format!("{done} of {} compared", plural(partitions.len(), "partition")));
    }
    progress.clear();
    let text = if differences.is_empty() {
        format!(
            "no difference in {} with {}\n",
            plural(found.topics.len(), "topic"),
            plural(partitions.len(), "partition")
        )
    } else {
        differences.iter().map(|line| escape(line) + "\n").collect()
    };
    let items = differences.iter().map(|line| json!({ "difference": line })).collect();
    let mut outcome = Outcome::table(DIFFERENCES, items).text(text).unhealthy_if(!differences.is_empty());
    if args.patterns.is_empty() {
        warn_of_omissions(cluster, &Verify::Omissions { mirror: args.mirror.clone() }, &mut outcome).await;
    }
    Ok(outcome)
}

/// Adds a warning for each kind of access rule that the mirror leaves out.
pub(super) async fn warn_of_omissions(cluster: &Cluster, part: &Verify, outcome: &mut Outcome) {
    match mirrors::verify(cluster, Target::Any, part).await {
        Ok(found) => found.differences.iter().for_each(|line| outcome.note(&format!("warning: {line}"))),
        Err(error) => {
            outcome.note(&format!("warning: failed to check which access rules are left out: {error}"));
        }
    }
}

async fn records(cluster: &Cluster, topic: &str, partition: i32) -> Result<Vec<String>, ClientError> {
    let (mut from, mut until) = (0, None);
    loop {
        let leader = Target::Broker(cluster.leader(topic, partition).await?);
        let found = mirrors::verify(
            cluster,
            leader,
            &Verify::Records { topic: topic.to_owned(), partition, from, until },
        )
        .await?;
        match found.rest {
            Some((next, end)) => (from, until) = (next, Some(end)),
            None => return Ok(found.differences),
        }
    }
}

/// Compares the source's offsets with those in this cluster.
async fn group_offsets(
    cluster: &Cluster,
    wanted: &[(String, String, i32, i64)],
) -> Result<Vec<String>, ClientError> {
    let names: Vec<&str> =
        wanted.iter().map(|(group, ..)| &**group).collect::<BTreeSet<_>>().into_iter().collect();
    let mut here = BTreeMap::new();
    for (group, offsets) in names.iter().zip(groups::offsets_of_all(cluster, &names, Wait::ForFailover).await)
    {
        here.extend(offsets?.into_iter().map(|it| ((*group, it.topic, it.partition), it.offset)));
    }
    let differences = wanted.iter().filter_map(|(group, topic, partition, there)| {
        let here = match here.get(&(&**group, topic.clone(), *partition)) {
            Some(offset) if offset == there => return None,
            Some(offset) => format!("offset {offset}"),
            None => "no offset".to_owned(),
        };
        Some(format!("group {group} has {here} for {topic}-{partition} here, and {there} in the source"))
    });
    Ok(differences.collect())
}
