//! `ottla storage recover-quorum`: makes a stopped controller the only voter after a majority of the voters is lost for good.

use std::io::{self, IsTerminal as _, Write as _};
use std::sync::Arc;

use clap::Args;
use config::{CONTROLLER, Config};
use controller::QuorumRecovery;
use logging::output::answer;
use node::clock;
use server::start::active_controller;
use storage::fs::{Fs, RealFs};
use storage::log_manager::StoppedDir;

/// Number of partitions that the plan lists by name.
const PARTITIONS_SHOWN: usize = 10;

#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct RecoverOptions {
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Show where this controller's log ends and what may be lost, and change nothing
    #[arg(long)]
    dry_run: bool,
}

/// Prints the plan, asks for confirmation and recovers. Returns the next steps, line by line.
///
/// # Errors
/// The node is running or has no metadata, the quorum still works, or the operator declined. Nothing has changed then.
pub(super) fn recover(config: &Config, options: RecoverOptions) -> Result<Vec<String>, String> {
    if !config.has_role(CONTROLLER) {
        return Err(
            "process.roles does not include controller; run this on a surviving controller".to_owned()
        );
    }
    let failed = |error: io::Error| format!("failed to recover the quorum: {error}");
    let fs: Arc<dyn Fs> = Arc::new(RealFs::default());
    let dir = StoppedDir::lock(&*fs, &config.metadata_log_dir()).map_err(|error| error.to_string())?;
    let recovery = QuorumRecovery::read(&fs, dir.path(), dir.properties(), clock::now).map_err(failed)?;
    let removed = recovery.removed_voters();
    if removed.is_empty() {
        return Ok(vec![format!("Controller {} is already the only voter. Start it.", recovery.survivor())]);
    }
    let listeners = removed.iter().filter_map(|voter| voter.listeners.first());
    let addresses = listeners.map(|listener| (listener.host.to_string(), listener.port)).collect();
    if let Some(leader) =
        active_controller(config, &dir.properties().cluster_id, addresses).map_err(failed)?
    {
        return Err(format!(
            "controller {leader} is active, so the quorum has a majority and needs no recovery. Start this node, and it will catch up"
        ));
    }
    if options.dry_run {
        return Ok(plan(&recovery));
    }
    let _ = answer(&format!("{}\n\n", plan(&recovery).join("\n")));
    if !options.yes {
        confirm()?;
    }
    let next_steps = next_steps(&recovery);
    recovery.apply().map_err(failed)?;
    Ok(next_steps)
}

fn plan(recovery: &QuorumRecovery) -> Vec<String> {
    let (id, end, image) = (recovery.survivor(), recovery.log_end(), recovery.image());
    let removed: Vec<String> = recovery.removed_voters().iter().map(|voter| voter.id.to_string()).collect();
    let mut lines = vec![
        format!(
            "Controller {id} has the metadata up to epoch {}, offset {} (topics: {}, brokers: {}).",
            end.epoch,
            end.end_offset,
            image.topic_count(),
            image.brokers().count()
        ),
        format!("It becomes the only voter. Voters removed: {}.", removed.join(", ")),
        "If several controllers survive, recover only the one with the highest epoch, then the highest offset.".to_owned(),
        String::new(),
        "What may be lost:".to_owned(),
        "  - Metadata changes that this controller had not received: topics, configurations, ACLs and users.".to_owned(),
        "  - Acknowledged records, where such a change had moved a partition's leader or shrunk its ISR.".to_owned(),
    ];
    let elsewhere: Vec<String> = image
        .topics()
        .flat_map(|topic| {
            let partitions = topic.partitions.iter().enumerate();
            let elsewhere = partitions.filter(|(_, partition)| !partition.is_electable(id));
            elsewhere.map(|(index, _)| format!("{}-{index}", topic.name))
        })
        .collect();
    if !elsewhere.is_empty() {
        let more = if elsewhere.len() > PARTITIONS_SHOWN { ", ..." } else { "" };
        lines.push(format!(
            "  - Records of partitions with no in-sync replica on this node, if their brokers' disks are lost too ({} of {}): {}{more}",
            elsewhere.len(),
            image.partition_count(),
            elsewhere[..elsewhere.len().min(PARTITIONS_SHOWN)].join(", ")
        ));
    }
    lines
}

fn confirm() -> Result<(), String> {
    if !io::stdin().is_terminal() {
        return Err(
            "cannot ask for confirmation without a terminal; pass --yes. Nothing was changed".to_owned()
        );
    }
    drop(write!(io::stderr(), "This cannot be undone. Recover the quorum? [y/N] "));
    let mut reply = String::new();
    let read = io::stdin().read_line(&mut reply);
    if read.is_ok() && matches!(reply.trim().to_ascii_lowercase().as_str(), "y" | "yes") {
        Ok(())
    } else {
        Err("not confirmed. Nothing was changed".to_owned())
    }
}

fn next_steps(recovery: &QuorumRecovery) -> Vec<String> {
    let vote = if recovery.kraft_version() == 0 {
        "They become voters when they have caught up."
    } else {
        "Then add each with `ottla cluster add-controller ID --address HOST:PORT`."
    };
    vec![
        format!("Recovered: controller {} is the only voter. Next:", recovery.survivor()),
        "  1. Start this node.".to_owned(),
        "  2. Start the other controllers with empty disks, or without their __cluster_metadata-0 directories.".to_owned(),
        format!("     {vote}"),
        "  3. Start the brokers that are not controllers. One that was left running stops and must be started again.".to_owned(),
    ]
}
