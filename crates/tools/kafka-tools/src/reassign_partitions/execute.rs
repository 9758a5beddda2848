//! `--execute`: starts a reassignment.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{failed, moves, plan, terse_exception, throttles};
use crate::admin::{Admin, Partition};
use crate::console::Console;
use crate::text::join;
use crate::throwable::Throwable;

const IS_MOVING_ALREADY: &str = "Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a \
     new partition assignment in addition to the existing one. The --additional flag can also be used to change the \
     throttle by resubmitting the current reassignment.";

/// Options for a reassignment.
#[derive(Debug)]
pub(super) struct ExecuteOptions {
    pub(super) is_additional: bool,
    pub(super) allows_other_factor: bool,
    /// Inter-broker throttle in bytes per second. `dir_throttle` applies between log directories.
    pub(super) throttle: Option<i64>,
    pub(super) dir_throttle: Option<i64>,
    /// Time limit for starting the moves between log directories.
    pub(super) time_limit: Duration,
}

pub(super) async fn execute(
    text: &str,
    execute_options: &ExecuteOptions,
    admin: &Admin,
    console: &mut Console,
) -> Result<(), Throwable> {
    let plan = plan::read_to_execute(text)?;
    let moving = admin.reassignments(None).await.map_err(Throwable::in_execution)?;
    if !execute_options.is_additional && !moving.is_empty() {
        return Err(terse_exception(IS_MOVING_ALREADY));
    }
    let wanted: BTreeMap<Partition, Vec<i32>> = plan.partitions.into_iter().collect();
    check_brokers(&wanted, admin).await?;
    let current = current(&wanted, admin).await?;
    let dirs = plan::current_dirs(&current, admin).await?;
    console.print_line(format!(
        "Current partition replica assignment\n\n{}\n\nSave this to use as the --reassignment-json-file option during \
         rollback",
        plan::write(&current, &dirs)
    ));
    if execute_options.throttle.is_some() || execute_options.dir_throttle.is_some() {
        console.print_line(
            "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is \
             removed.",
        );
    }
    if let Some(rate) = execute_options.throttle {
        throttles::set(rate, &throttles::Moves::new(&moving, &wanted, &current), admin).await?;
        console.print_line(format!("The inter-broker throttle limit was set to {rate} B/s"));
    }
    if let Some(rate) = execute_options.dir_throttle {
        throttles::set_for_dirs(rate, &plan.dirs, admin).await?;
        console.print_line(format!("The replica-alter-dir throttle limit was set to {rate} B/s"));
    }
    let replicas = wanted.iter().map(|(partition, replicas)| (partition.clone(), Some(replicas.clone())));
    let refused = admin.reassign(&replicas.collect(), execute_options.allows_other_factor).await?;
    if !refused.is_empty() {
        let lines = refused.iter().map(|(partition, error)| format!("{partition}: {}", error.message()));
        return Err(terse_exception(format!("Error reassigning partition(s):\n{}", join(lines, "\n"))));
    }
    let plural = if wanted.len() == 1 { "" } else { "s" };
    let partitions = join(wanted.keys(), ",");
    console.print_line(format!("Successfully started partition reassignment{plural} for {partitions}"));
    moves::begin(plan.dirs, execute_options.time_limit, admin, console).await
}

async fn check_brokers(wanted: &BTreeMap<Partition, Vec<i32>>, admin: &Admin) -> Result<(), Throwable> {
    let known: BTreeSet<i32> =
        admin.nodes().await.map_err(Throwable::in_execution)?.iter().map(|node| node.id).collect();
    let wanted: BTreeSet<i32> = wanted.values().flatten().copied().collect();
    match wanted.difference(&known).next() {
        Some(unknown) => Err(failed(format!("Unknown broker id {unknown}"))),
        None => Ok(()),
    }
}

/// Returns the current replicas of the `wanted` partitions.
async fn current(
    wanted: &BTreeMap<Partition, Vec<i32>>,
    admin: &Admin,
) -> Result<BTreeMap<Partition, Vec<i32>>, Throwable> {
    let topics: BTreeSet<&String> = wanted.keys().map(|partition| &partition.topic).collect();
    let mut current = plan::replicas_of(&topics.into_iter().cloned().collect::<Vec<_>>(), admin).await?;
    current.retain(|partition, _| wanted.contains_key(partition));
    let missing: Vec<_> = wanted.keys().filter(|partition| !current.contains_key(partition)).collect();
    if missing.is_empty() {
        return Ok(current);
    }
    Err(plan::unknown(format!("Unable to find partition: {}", join(missing, ", "))))
}
