//! The modes of nodes that are out of normal service, such as maintenance: reading them, and waiting for the controller.

use std::collections::HashSet;
use std::time::Duration;

use backoff::Backoff;
use client::ClientError;
use client::admin::balancing::{self, limit};
use model::{BrokerId, ErrorCode};
use protocol::balancing::{BalancingResponse, NodeProgress};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::common::Session;
use crate::ui::{Failure, Progress, escape, print_stderr};
use crate::words::iso;

/// The mode of a node that the controller does not list.
pub(crate) const NORMAL: &str = "normal";
const POLLS: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));
/// Time that the last poll may take beyond `--wait`.
const LAST_POLL_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the controller's report. `alternative` is the hint for a cluster that lacks the feature.
pub(crate) async fn describe(
    session: &Session,
    alternative: &'static str,
) -> Result<BalancingResponse, Failure> {
    balancing::describe(&session.cluster).await?.ok_or_else(|| {
        let message = "this command needs Ottla's controller; the cluster runs Apache Kafka";
        Failure::new(ErrorCode::UnsupportedVersion.name(), message.to_owned()).with_hint(alternative)
    })
}

/// Returns the controller's report for a command that also works without it: `None` if the cluster lacks the feature, or the user
/// the permission.
pub(crate) async fn describe_if_possible(
    session: &Session,
) -> Result<Option<BalancingResponse>, ClientError> {
    match balancing::describe(&session.cluster).await {
        Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => Ok(None),
        report => report,
    }
}

pub(crate) fn mode(report: &BalancingResponse, id: BrokerId) -> &str {
    balancing::node(report, id).map_or(NORMAL, |node| &*node.state)
}

pub(crate) fn item(node: &NodeProgress) -> Value {
    json!({
        "broker": node.node_id,
        "mode": &*node.state,
        "since": iso(node.since_ms),
        "leads": node.leaders,
        "replicas": node.replicas,
        "replicas_at_start": node.replicas_at_start,
        "bytes": u64::try_from(node.bytes).ok(),
        "throttle_bytes_per_second": limit(node.throttle_bytes_per_second),
        "voter": node.is_voter,
        "stuck": node.stuck.as_deref(),
    })
}

/// Returns the item of a node in any mode.
pub(crate) fn item_of(report: &BalancingResponse, id: BrokerId) -> Value {
    balancing::node(report, id).map_or_else(|| json!({ "broker": id.0, "mode": NORMAL }), item)
}

/// Returns a line that says why the controller cannot finish with a node.
pub(crate) fn obstacle(node: &NodeProgress) -> Option<String> {
    Some(format!("broker {} is stuck: {}", node.node_id, escape(node.stuck.as_deref()?)))
}

/// The work that remains after a poll.
pub(crate) struct Pending {
    pub(crate) progress: String,
    /// Reasons why it does not advance. Each is printed once.
    pub(crate) obstacles: Vec<String>,
}

/// Repeats `poll` until nothing is pending. It outlasts restarts of brokers and elections of the controller.
pub(crate) async fn wait(
    session: &Session,
    limit: Duration,
    mut poll: impl AsyncFnMut() -> Result<Option<Pending>, ClientError>,
) -> Result<(), Failure> {
    let started = Instant::now();
    let mut polls = POLLS;
    let mut progress = Progress::new(session.common.quiet);
    let mut printed: HashSet<String> = HashSet::new();
    loop {
        let left = limit.saturating_sub(started.elapsed());
        let pending = match tokio::time::timeout(left.max(LAST_POLL_TIMEOUT), poll()).await {
            Ok(Ok(None)) => return Ok(()),
            Ok(Ok(Some(pending))) => pending,
            Ok(Err(error)) if !is_transient(&error) => return Err(error.into()),
            Ok(Err(error)) => Pending { progress: escape(&error.to_string()), obstacles: Vec::new() },
            Err(_) => {
                Pending { progress: "the controller does not respond".to_owned(), obstacles: Vec::new() }
            }
        };
        if started.elapsed() >= limit {
            let reasons = [vec![pending.progress], pending.obstacles].concat().join("; ");
            return Err(Failure::new("TIMED_OUT", format!("timed out waiting: {reasons}")).with_hint(
                "the controller continues: repeat the command to wait longer, or see `ottla cluster balance`",
            ));
        }
        for line in pending.obstacles.iter().filter(|line| !session.common.quiet && !printed.contains(*line))
        {
            progress.clear();
            print_stderr(&format!("warning: {line}"));
        }
        printed = pending.obstacles.into_iter().collect();
        progress.line(&pending.progress);
        tokio::time::sleep(polls.next_pause()).await;
    }
}

/// Returns whether a restart of a broker or an election of the controller explains the error.
pub(crate) fn is_transient(error: &ClientError) -> bool {
    error.is_broker_absent()
        || matches!(error.code(), Some(ErrorCode::NotController | ErrorCode::RequestTimedOut))
}
