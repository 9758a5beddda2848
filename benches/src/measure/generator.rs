//! Runs the load generator of `benches/generator`, which is cheap enough to leave the broker as the bottleneck.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};

use anyhow::{Context as _, ensure};

use crate::c_program::GENERATOR;
use crate::server::ClusterServers;

/// The generator's figures, by the names in `benches/generator/main.c`.
pub type GeneratorReport = BTreeMap<String, f64>;

/// Returns a command that runs the generator on `cluster`, with a replica on every node. `options` are
/// separated by spaces.
///
/// # Errors
/// The generator cannot be compiled.
pub fn generator(cluster: &ClusterServers, options: &str) -> anyhow::Result<Command> {
    let pids: Vec<String> = cluster.pids().iter().map(u32::to_string).collect();
    let mut command = Command::new(GENERATOR.path()?);
    command.args(["-j", "-b", &cluster.address(1).to_string(), "-x", &pids.join(",")]);
    command.args(["-R", &pids.len().to_string()]);
    command.args(["-o", &format!("min.insync.replicas={}", pids.len().min(2))]);
    for dir in cluster.disks() {
        command.arg("-D").arg(dir);
    }
    command.args(options.split_ascii_whitespace());
    Ok(command)
}

/// Runs a command that prints the generator's report. The generator exits when its brokers do, so an
/// interruption need not kill it.
///
/// # Errors
/// The load fails. The generator prints the reason to standard error.
pub fn run_generator(mut command: Command) -> anyhow::Result<GeneratorReport> {
    let output = command.stdin(Stdio::null()).stderr(Stdio::inherit()).output();
    let output = output.with_context(|| format!("failed to run {}", command.get_program().display()))?;
    let report = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "failed to run the load: {} {report}", output.status);
    serde_json::from_str(&report).with_context(|| format!("failed to parse the generator's report: {report}"))
}
