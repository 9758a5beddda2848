//! `ottla group seek`

use std::collections::HashMap;

use clap::Args;
use client::admin::groups::{self, GroupOffset};
use serde_json::json;

use crate::common::{Common, Session};
use crate::topic;
use crate::ui::{Failure, Outcome};
use crate::words::{Position, parse_partitions, plural, starts_of};

#[derive(Args, Debug)]
pub(crate) struct SeekArgs {
    group: String,
    /// The new position: start, end, -100, an offset, or a time
    #[arg(long, value_name = "POSITION", value_parser = Position::parse, allow_hyphen_values = true,
          required_unless_present_any = ["to_group", "by"])]
    to: Option<Position>,
    /// Copy the committed offsets of this group
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["to", "by"])]
    to_group: Option<String>,
    /// Shift the offsets by this many records; negative to go back
    #[arg(long, value_name = "RECORDS", allow_hyphen_values = true, conflicts_with = "to")]
    by: Option<i64>,
    /// Only these topics or partitions [default: all for which the group has committed offsets]
    #[arg(long = "topic", value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topics: Vec<(String, Option<Vec<i32>>)>,
    #[command(flatten)]
    pub(crate) common: Common,
}

pub(super) async fn run(session: &Session, args: &SeekArgs) -> Result<Outcome, Failure> {
    let cluster = &session.cluster;
    let committed = groups::offsets(cluster, &args.group).await?;
    let other = match &args.to_group {
        Some(group) => groups::offsets(cluster, group).await?,
        None => Vec::new(),
    };
    let mut partitions = topic::partitions_of_all(session, &args.topics).await?;
    if args.topics.is_empty() {
        let all = if args.to_group.is_some() { &other } else { &committed };
        partitions.extend(all.iter().map(|found| (found.topic.clone(), found.partition)));
    }
    let find = |all: &[GroupOffset], (topic, index): &(String, i32)| {
        groups::find_offset(all, topic, *index).map(|found| found.offset)
    };
    if args.to_group.is_some() {
        partitions.retain(|key| find(&other, key).is_some());
    }
    if partitions.is_empty() {
        let message =
            format!("group {} has no committed offsets: specify its topics with --topic", args.group);
        return Err(Failure::new("NO_OFFSETS", message));
    }
    let offsets = match args.to {
        Some(Position::Committed) => {
            return Err(Failure::usage("the offsets are already at that position".to_owned()));
        }
        Some(position) => topic::targets_of(session, &partitions, position).await?,
        None => {
            let firsts = starts_of(cluster, &partitions, Position::Start, false).await?;
            let ends = starts_of(cluster, &partitions, Position::End, false).await?;
            let wanted = partitions.iter().zip(firsts.iter().zip(&ends)).map(|(key, (first, end))| {
                let from = if args.by.is_some() { find(&committed, key) } else { find(&other, key) };
                from.unwrap_or(*first).saturating_add(args.by.unwrap_or(0)).clamp(*first, (*end).max(*first))
            });
            wanted.collect()
        }
    };
    let moves: Vec<(String, i32, i64)> = partitions
        .iter()
        .zip(offsets)
        .map(|((topic, index), offset)| (topic.clone(), *index, offset))
        .collect();
    let prompt =
        format!("Reset the offsets of group {} in {}?", args.group, plural(moves.len(), "partition"));
    let is_confirmed = session.confirm_destructive(&prompt)?;
    let mut outcome = Outcome::default();
    let refused = if is_confirmed { groups::commit(cluster, &args.group, &moves).await? } else { Vec::new() };
    let refused: HashMap<_, _> = refused.into_iter().collect();
    for (topic, index, offset) in &moves {
        let name = format!("{topic}-{index}");
        let before = find(&committed, &(topic.clone(), *index));
        if let Some(Err(error)) = refused.get(&name) {
            outcome.fail(error.clone());
            continue;
        }
        let from = before.map_or_else(String::new, |before| format!(" from {before}"));
        let verb = if is_confirmed { "moved" } else { "would move" };
        let item = json!({ "topic": topic, "partition": index, "from": before, "to": offset, "moved": is_confirmed });
        outcome.done(&format!("{verb} {name}{from} to {offset}"), item);
    }
    Ok(outcome)
}
