//! `ottla doctor` and `ottla cluster health`: the checks of the `health` crate on the command line.

mod report;

use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use client::{ClientError, Cluster};
use health::{Area, Finding, Severity, Snapshot, checks};
use serde_json::json;
use tokio::time::Instant;

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col};
use super::words::plural;
use report::{items, lines};

const HELP: &str = "Checks controllers, brokers, partitions, disks, listeners, certificates, topic settings, groups, transactions and clients.\n\n\
    The exit code is 1 if a finding is critical or degraded. Warnings do not change it, nor do notes, which may have a harmless cause.";
/// A node that takes longer to answer a small request is reported as unresponsive.
pub(crate) const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Args, Debug)]
#[command(about = "Find problems in a cluster, and show how to fix them", after_help = HELP)]
pub(crate) struct DoctorArgs {
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(args: &DoctorArgs) -> ExitCode {
    args.common.clone().run("doctor", doctor)
}

const COLUMNS: &[Column] = &[
    col("SEVERITY", "severity"),
    col("SUBJECT", "subject"),
    col("FINDING", "finding"),
    col("REMEDY", "remedy"),
];
const HEALTH: &[Column] = &[col("HEALTHY", "healthy")];

async fn doctor(session: &Session) -> Result<Outcome, Failure> {
    let snapshot = collect(session).await?;
    let findings = health::inspect(&session.cluster, &snapshot, PROBE_TIMEOUT).await;
    let problems = health::by_cause(&snapshot, &findings);
    // The text sums up the denied checks in its last line. The items list them, so that a script can detect an incomplete check.
    let mut shown = findings.clone();
    shown.retain(|it| it.check != checks::CHECK_SKIPPED.name || !snapshot.denied.contains(&it.subject));
    let mut text = lines(&health::by_cause(&snapshot, &shown));
    let notes = shown.iter().filter(|finding| finding.severity == Severity::Note).count();
    let verdict = match (shown.len() - notes, notes) {
        (0, 0) if snapshot.denied.is_empty() => "All is well".to_owned(),
        (0, 0) => "No problem found".to_owned(),
        (0, notes) => format!("No problem found, {}", plural(notes, "note")),
        (findings, 0) => plural(findings, "finding"),
        (findings, notes) => format!("{} and {}", plural(findings, "finding"), plural(notes, "note")),
    };
    let brokers = plural(snapshot.metadata.brokers.len(), "broker");
    let topics = plural(snapshot.metadata.topics.len(), "topic");
    text.push_str(&format!("{verdict}: checked {brokers} and {topics}.\n"));
    if !snapshot.denied.is_empty() {
        text.push_str("Disks and controllers are checked only for users with Describe on the cluster.\n");
    }
    let has_failed = findings.iter().any(Finding::is_failure);
    Ok(Outcome::table(COLUMNS, items(&problems)).text(text).unhealthy_if(has_failed))
}

/// Runs the quick checks, again and again for up to `wait`, until none has failed.
pub(crate) async fn cluster_health(session: &Session, wait: Option<Duration>) -> Result<Outcome, Failure> {
    let started = Instant::now();
    loop {
        let verdict = collect(session).await.map(|snapshot| {
            let failures = health::evaluate(&snapshot)
                .into_iter()
                .filter(|finding| finding.is_failure() && finding.area != Area::Clients);
            (failures.collect::<Vec<_>>(), snapshot)
        });
        let is_healthy = verdict.as_ref().is_ok_and(|(failures, _)| failures.is_empty());
        if is_healthy || wait.is_none_or(|wait| started.elapsed() > wait) {
            let (failures, snapshot) = verdict?;
            return Ok(health_answer(&snapshot, &failures));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn health_answer(snapshot: &Snapshot, failures: &[Finding]) -> Outcome {
    let brokers = snapshot.metadata.brokers.len();
    let verdict = if failures.is_empty() { "healthy" } else { "not healthy" };
    let problems = health::by_cause(snapshot, failures);
    // These checks only warn: they do not make the cluster unhealthy.
    let names = [checks::DECOMMISSION_STUCK.name, checks::MAINTENANCE_FORGOTTEN.name];
    let mut warnings = health::evaluate(snapshot);
    warnings.retain(|finding| names.contains(&&*finding.check));
    let warnings = health::by_cause(snapshot, &warnings);
    let details = lines(&problems) + &lines(&warnings);
    let row = json!({
        "healthy": failures.is_empty(),
        "brokers": brokers,
        "without_leader": health::offline_partitions(snapshot),
        "under_replicated": health::under_replicated_partitions(snapshot),
        "findings": items(&problems),
        "warnings": items(&warnings),
    });
    let text = format!("{verdict}: {}\n{details}", plural(brokers, "broker"));
    Outcome::table(HEALTH, vec![row]).text(text).unhealthy_if(!failures.is_empty())
}

async fn collect(session: &Session) -> Result<Snapshot, ClientError> {
    let controllers = Cluster::new(session.cluster.options().clone());
    Snapshot::collect(&session.cluster, &controllers, PROBE_TIMEOUT).await
}
