//! Starts and ends the maintenance or the decommission of a broker.

use client::admin::balancing::{self, NodeChange, Throttle, limit};
use model::BrokerId;
use plans::moves::PERMISSION;
use protocol::balancing::BalancingResponse;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::preview::{Preview, applied, failure, outdated};
use crate::answer::{Failure, Page, not_found};
use crate::controller::balancing_report;
use crate::missing::Missing;
use crate::pages::log_dirs::log_dirs;
use crate::topology::Topology;
use crate::user::User;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    StartMaintenance,
    EndMaintenance,
    Decommission,
    CancelDecommission,
}

/// The broker's mode at the time of the preview. Both fields are absent for normal service.
#[derive(Debug, Deserialize, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    mode: Option<String>,
    since_ms: Option<i64>,
}

impl Action {
    /// Parses the path below `brokers/ID`, without `preview`.
    pub(super) fn of(path: &[&str]) -> Result<Self, Failure> {
        match path {
            ["maintenance"] => Ok(Self::StartMaintenance),
            ["maintenance", "end"] => Ok(Self::EndMaintenance),
            ["decommission"] => Ok(Self::Decommission),
            ["decommission", "cancel"] => Ok(Self::CancelDecommission),
            _ => Err(not_found()),
        }
    }

    fn change(self) -> NodeChange {
        match self {
            Self::StartMaintenance => NodeChange::StartMaintenance,
            Self::EndMaintenance => NodeChange::EndMaintenance,
            Self::Decommission => NodeChange::StartDecommission(Throttle::ClusterDefault),
            Self::CancelDecommission => NodeChange::CancelDecommission,
        }
    }
}

impl Plan {
    fn of(report: &BalancingResponse, id: BrokerId) -> Self {
        let node = balancing::node(report, id);
        Self { mode: node.map(|node| node.state.to_string()), since_ms: node.map(|node| node.since_ms) }
    }
}

pub(super) async fn preview(user: &User, id: &str, action: Action) -> Result<Page, Failure> {
    let id = parse_id(id)?;
    let (verb, option, unchanged) = match action {
        Action::StartMaintenance => ("broker maintenance", "", "is already in maintenance"),
        Action::EndMaintenance => ("broker maintenance", " --end", "is not in maintenance"),
        Action::Decommission => ("broker decommission", "", "is already leaving the cluster"),
        Action::CancelDecommission => ("broker decommission", " --cancel", "is not being decommissioned"),
    };
    let command = user.ottla_command(verb).with(&format!("{id}{option}"));
    if let Some(refusal) = PERMISSION.refusal(&user.cluster).await {
        let mut preview = Preview::default();
        preview.block(Some(refusal.sentence()));
        return Ok(preview.into_page(json!({ "broker": id.0 }), json!(null), command));
    }
    let report = report(user).await?;
    let mut planned = plans::nodes::plan(&user.controllers, &report, &[id], action.change()).await?;
    let node = planned.nodes.pop().unwrap_or_default();
    let mut preview = Preview::of(planned.plan, &format!("broker {id}"));
    preview.block(node.is_unchanged.then(|| format!("Broker {id} {unchanged}.")));
    let mut body = json!({ "broker": id.0, "leads": node.leads, "replicas": node.replicas });
    if action == Action::Decommission {
        body["bytes"] = bytes_on(user, &Topology::of_all(user).await?, id, &mut preview.missing).await.into();
        body["throttle"] = limit(report.throttle_bytes_per_second).into();
        body["is_voter"] = node.is_voter.into();
    }
    Ok(preview.into_page(body, json!(Plan::of(&report, id)), command))
}

pub(super) async fn apply(user: &User, id: &str, action: Action, plan: Plan) -> Result<Page, Failure> {
    let id = parse_id(id)?;
    if Plan::of(&report(user).await?, id) != plan {
        return Err(outdated(format_args!("the mode of broker {id} has changed since the preview")));
    }
    let changed = balancing::change(&user.controllers, &[id], action.change()).await;
    changed.map_err(|error| failure(PERMISSION, "change the broker's mode", error))?;
    Ok(applied(json!({ "broker": id.0 }), Missing::default()))
}

fn parse_id(text: &str) -> Result<BrokerId, Failure> {
    let id = text.parse().ok().filter(|id| *id >= 0);
    id.map(BrokerId).ok_or_else(|| Failure::bad(format!("{text:?} is not a broker id")))
}

async fn report(user: &User) -> Result<BalancingResponse, Failure> {
    let unsupported = || Failure::bad("the active controller does not report on maintenance and moves");
    balancing_report(user).await?.ok_or_else(unsupported)
}

/// Returns the size of a broker's logs, unless it is down.
async fn bytes_on(user: &User, topology: &Topology, id: BrokerId, missing: &mut Missing) -> Option<i64> {
    if !topology.brokers.contains(&id) {
        return None;
    }
    let dirs = log_dirs(user, &[id], missing).await;
    (!dirs.is_empty()).then(|| dirs.iter().flat_map(|dir| &dir.logs).map(|log| log.bytes).sum())
}
