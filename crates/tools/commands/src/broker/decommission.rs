//! `ottla broker decommission`

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use client::Topics;
use client::admin::balancing::{self, NodeChange};
use model::{BrokerId, clamp};
use plans::nodes::{self, Node, is_leaving};
use protocol::balancing::{BalancingResponse, NodeProgress, state};
use serde_json::json;

use crate::common::{Common, Session};
use crate::modes::{self, Pending};
use crate::throttle::{ThrottleArg, rate};
use crate::ui::{Failure, Outcome};
use crate::words::{parse_span, plural, size};

const ON_KAFKA: &str =
    "run `ottla broker drain ID --wait`, stop the broker, and run `ottla broker forget ID`";

#[derive(Args, Debug)]
pub(crate) struct DecommissionArgs {
    /// The node.id of each broker or controller
    #[arg(value_name = "ID", required = true)]
    ids: Vec<i32>,
    /// Cancel the decommission, or let a node that was removed join again
    #[arg(long, conflicts_with_all = ["throttle", "wait"])]
    cancel: bool,
    #[command(flatten)]
    rate: ThrottleArg,
    /// Wait up to this long until the nodes are removed
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    wait: Option<Duration>,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) async fn run(session: &Session, args: &DecommissionArgs) -> Result<Outcome, Failure> {
    let ids: BTreeSet<BrokerId> = args.ids.iter().copied().map(BrokerId).collect();
    let ids: Vec<BrokerId> = ids.into_iter().collect();
    // This also finds other brokers to ask, in case the bootstrap broker is one that leaves.
    session.cluster.metadata(Topics::None).await?;
    let before = modes::describe(session, ON_KAFKA).await?;
    let change = match args.cancel {
        true => NodeChange::CancelDecommission,
        false => NodeChange::StartDecommission(args.rate.throttle.unwrap_or_default()),
    };
    let planned = Box::pin(nodes::plan(&session.cluster, &before, &ids, change)).await?;
    let is_approved = session.approve(&planned.plan)?;
    if args.cancel {
        return cancel(session, &before, &ids).await;
    }
    if !is_approved {
        return Ok(preview(&before, &planned.nodes));
    }
    let mut report = balancing::change(&session.cluster, &ids, change).await?;
    let mut outcome = Outcome::default();
    if let Some(limit) = args.wait {
        let poll = async || {
            if let Some(newer) = balancing::describe(&session.cluster).await? {
                report = newer;
            }
            Ok(pending(&report, &ids))
        };
        if let Err(failure) = modes::wait(session, limit, poll).await {
            outcome.fail(failure);
        }
    }
    for id in ids {
        let Some(node) = balancing::node(&report, id).filter(|_| is_leaving(&report, id)) else {
            let message = format!("broker {id} is back in service: its decommission was cancelled");
            outcome.fail(Failure::new("CANCELLED", message));
            continue;
        };
        outcome.done(&status(node), modes::item(node));
        if let Some(obstacle) = modes::obstacle(node).filter(|_| args.wait.is_none()) {
            outcome.note(&format!("warning: {obstacle}"));
        }
    }
    Ok(outcome)
}

fn pending(report: &BalancingResponse, ids: &[BrokerId]) -> Option<Pending> {
    let nodes = ids.iter().filter_map(|id| balancing::node(report, *id));
    let running: Vec<&NodeProgress> = nodes.filter(|node| &*node.state == state::DECOMMISSIONING).collect();
    let left: i64 = running.iter().map(|node| i64::from(node.replicas)).sum();
    let total: i64 = running.iter().map(|node| i64::from(node.replicas_at_start.max(node.replicas))).sum();
    let bytes: Option<u64> = running.iter().map(|node| u64::try_from(node.bytes).ok()).sum();
    let bytes = bytes.map_or_else(String::new, |bytes| format!(", {}", size(bytes)));
    (!running.is_empty()).then(|| Pending {
        progress: format!("{left} of {total} replicas left on {}{bytes}", plural(running.len(), "broker")),
        obstacles: running.iter().copied().filter_map(modes::obstacle).collect(),
    })
}

fn status(node: &NodeProgress) -> String {
    let id = node.node_id;
    if &*node.state == state::DECOMMISSIONED {
        return format!("broker {id} is decommissioned, and can be stopped");
    }
    let replicas = plural(clamp::limit(node.replicas), "replica");
    format!(
        "broker {id} is being decommissioned: {replicas} left, throttle {}",
        rate(node.throttle_bytes_per_second)
    )
}

fn preview(report: &BalancingResponse, nodes: &[Node]) -> Outcome {
    let mut outcome = Outcome::default();
    for Node { id, replicas, is_voter, .. } in nodes {
        if modes::mode(report, *id) == state::DECOMMISSIONED {
            outcome.done(&format!("broker {id} is decommissioned"), modes::item_of(report, *id));
            continue;
        }
        let vote = if *is_voter { " and lose its vote" } else { "" };
        outcome.done(
            &format!("broker {id} would give up {}{vote}", plural(*replicas, "replica")),
            json!({ "broker": id.0, "changed": false, "replicas": replicas, "voter": is_voter }),
        );
    }
    outcome
}

async fn cancel(session: &Session, before: &BalancingResponse, ids: &[BrokerId]) -> Result<Outcome, Failure> {
    let is_dry_run = session.common.dry_run;
    if !is_dry_run {
        balancing::change(&session.cluster, ids, NodeChange::CancelDecommission).await?;
    }
    let mut outcome = Outcome::default();
    for id in ids.iter().copied() {
        let was_leaving = is_leaving(before, id);
        let result = match modes::mode(before, id) {
            _ if !was_leaving => "is not being decommissioned",
            _ if is_dry_run => "would return to service",
            state::DECOMMISSIONED => "may join the cluster again",
            _ => "stays in the cluster; replicas that have already moved do not return",
        };
        let item = json!({ "broker": id.0, "cancelled": was_leaving && !is_dry_run });
        outcome.done(&format!("broker {id} {result}"), item);
    }
    Ok(outcome)
}
