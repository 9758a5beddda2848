//! `--verify` and `--list`: report the progress of reassignments.

use std::collections::BTreeSet;

use super::moves::{self, Move};
use super::{plan, throttles};
use crate::admin::{Admin, PARTITIONS_IN_RESPONSE_MAX, Partition};
use crate::console::Console;
use crate::text::join;
use crate::throwable::Throwable;

pub(super) async fn verify(
    text: &str,
    keeps_throttles: bool,
    admin: &Admin,
    console: &mut Console,
) -> Result<(), Throwable> {
    let plan = plan::read(text)?;
    let is_moving = print_partitions(&plan.partitions, admin, console).await?;
    let states = moves::states(&plan.dirs, admin).await?;
    let lines = states.iter().map(|(replica, state)| moves::line(replica, &plan.dirs[replica], state));
    console.print_line(join(lines, "\n"));
    let is_done = |state: &Move| matches!(state, Move::Completed | Move::Idle { .. });
    if !is_moving && !keeps_throttles && states.values().all(is_done) {
        throttles::clear(&plan.partitions, admin, console).await?;
    }
    Ok(())
}

/// Prints a line for each partition. Returns whether any reassignment in the cluster is ongoing.
async fn print_partitions(
    wanted: &[(Partition, Vec<i32>)],
    admin: &Admin,
    console: &mut Console,
) -> Result<bool, Throwable> {
    let moving = admin.reassignments(None).await.map_err(Throwable::in_execution)?;
    let still = wanted.iter().map(|(partition, _)| partition).filter(|one| !moving.contains_key(one));
    let topics: BTreeSet<&String> = still.map(|partition| &partition.topic).collect();
    let topics: Vec<String> = topics.into_iter().cloned().collect();
    let described = admin.describe_topics(&topics, PARTITIONS_IN_RESPONSE_MAX).await;
    let described = described.map_err(Throwable::in_execution)?;
    let mut wanted: Vec<&(Partition, Vec<i32>)> = wanted.iter().collect();
    wanted.sort();
    let mut lines = vec!["Status of partition reassignment:".to_owned()];
    for (partition, wanted) in wanted {
        if moving.contains_key(partition) {
            lines.push(format!("Reassignment of partition {partition} is still in progress."));
            continue;
        }
        let known = match described.get(&partition.topic) {
            Some(Ok(topic)) => topic.partitions.iter().find(|one| one.index == partition.index),
            Some(Err(error)) if !error.is("UnknownTopicOrPartitionException") => {
                return Err(error.clone().in_execution());
            }
            _ => None,
        };
        let current = known.map_or(&[][..], |partition| &partition.replicas);
        lines.push(if current == wanted {
            format!("Reassignment of partition {partition} is completed.")
        } else {
            format!(
                "There is no active reassignment of partition {partition}, but replica set is {} rather than {}.",
                join(current, ","),
                join(wanted, ",")
            )
        });
    }
    console.print_line(lines.join("\n"));
    Ok(!moving.is_empty())
}

/// Prints all ongoing reassignments.
pub(super) async fn list(admin: &Admin, console: &mut Console) -> Result<(), Throwable> {
    let moving = admin.reassignments(None).await.map_err(Throwable::in_execution)?;
    if moving.is_empty() {
        console.print_line("No partition reassignments found.");
        return Ok(());
    }
    let part = |what: &str, ids: &[i32]| match ids {
        [] => String::new(),
        _ => format!(" {what}: {}.", join(ids, ",")),
    };
    let lines = moving.iter().map(|(partition, moving)| {
        let (adding, removing) = (part("adding", &moving.adding), part("removing", &moving.removing));
        format!("{partition}: replicas: {}.{adding}{removing}", join(&moving.replicas, ","))
    });
    console.print_line(format!("Current partition reassignments:\n{}", join(lines, "\n")));
    Ok(())
}
