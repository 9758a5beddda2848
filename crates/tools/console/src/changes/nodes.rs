//! Starts and ends the maintenance or the decommission of a broker.

use std::collections::BTreeSet;

use client::admin::balancing::{self, NodeChange, Throttle, limit};
use client::admin::quorum;
use client::text::plural;
use model::BrokerId;
use protocol::balancing::{BalancingResponse, state};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::preview::{Preview, applied, outdated};
use super::reassign::PERMISSION;
use crate::answer::{Failure, Page, not_found};
use crate::controller::{balancing_report, from_controller};
use crate::missing::Missing;
use crate::pages::brokers::described;
use crate::pages::log_dirs::log_dirs;
use crate::topology::{Partition, Topology};
use crate::user::User;

const STATIC_VOTER: &str = "This node is a voter of a static quorum, which the controller cannot change. Remove it from \
                            controller.quorum.voters first, or make the quorum dynamic.";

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

    /// Returns why the action makes no sense in this mode.
    fn obstacle(self, id: BrokerId, mode: Option<&str>) -> Option<String> {
        let is_leaving = matches!(mode, Some(state::DECOMMISSIONING | state::DECOMMISSIONED));
        let is_in_maintenance = mode == Some(state::MAINTENANCE);
        let reason = match self {
            Self::StartMaintenance if is_in_maintenance => "is already in maintenance",
            Self::StartMaintenance | Self::Decommission if is_leaving => "is already leaving the cluster",
            Self::EndMaintenance if !is_in_maintenance => "is not in maintenance",
            Self::CancelDecommission if !is_leaving => "is not being decommissioned",
            _ => return None,
        };
        Some(format!("Broker {id} {reason}."))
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
    let mut preview = Preview::default();
    let (verb, option) = match action {
        Action::StartMaintenance => ("broker maintenance", ""),
        Action::EndMaintenance => ("broker maintenance", " --end"),
        Action::Decommission => ("broker decommission", ""),
        Action::CancelDecommission => ("broker decommission", " --cancel"),
    };
    let command = user.ottla_command(verb).with(&format!("{id}{option}"));
    if let Some(obstacle) = PERMISSION.obstacle(user).await {
        preview.block(Some(obstacle));
        return Ok(preview.into_page(json!({ "broker": id.0 }), json!(null), command));
    }
    let report = report(user).await?;
    let plan = Plan::of(&report, id);
    let registered: BTreeSet<i32> =
        described(user).await?.brokers.iter().map(|broker| broker.broker_id).collect();
    let is_registered = registered.contains(&id.0);
    preview.block((!is_registered && plan.mode.is_none()).then(|| format!("There is no broker {id}.")));
    preview.block(action.obstacle(id, plan.mode.as_deref()));
    let topology = Topology::of_all(user).await?;
    let hosted = hosted_by(&topology, id);
    let mut body = json!({
        "broker": id.0,
        "leads": hosted.iter().filter(|partition| partition.leader == Some(id)).count(),
        "replicas": hosted.len(),
    });
    if action == Action::StartMaintenance {
        preview.warnings.extend(kept_leaderships(id, &hosted));
    } else if action == Action::Decommission {
        preview.block(too_few_brokers(remaining_brokers(&registered, &report, id), &hosted));
        preview.confirm = Some(format!("broker {id}"));
        body["bytes"] = bytes_on(user, &topology, id, &mut preview.missing).await.into();
        body["throttle"] = limit(report.throttle_bytes_per_second).into();
        match from_controller(quorum::describe(&user.controllers)).await {
            Ok((quorum, _)) => {
                let is_voter = quorum.current_voters.iter().any(|voter| voter.replica_id == id.0);
                preview.block((is_voter && quorum::is_static(&quorum)).then(|| STATIC_VOTER.to_owned()));
                body["is_voter"] = is_voter.into();
            }
            Err(error) => preview.missing.add("the quorum", error),
        }
    }
    Ok(preview.into_page(body, json!(plan), command))
}

pub(super) async fn apply(user: &User, id: &str, action: Action, plan: Plan) -> Result<Page, Failure> {
    let id = parse_id(id)?;
    if Plan::of(&report(user).await?, id) != plan {
        return Err(outdated(format_args!("the mode of broker {id} has changed since the preview")));
    }
    let (change, what) = match action {
        Action::StartMaintenance => (NodeChange::StartMaintenance, "start the maintenance"),
        Action::EndMaintenance => (NodeChange::EndMaintenance, "end the maintenance"),
        Action::Decommission => {
            (NodeChange::StartDecommission(Throttle::ClusterDefault), "decommission the broker")
        }
        Action::CancelDecommission => (NodeChange::CancelDecommission, "cancel the decommission"),
    };
    balancing::change(&user.controllers, &[id], change)
        .await
        .map_err(|error| PERMISSION.failure(what, error))?;
    Ok(applied(json!({ "broker": id.0 }), Missing::default()))
}

fn parse_id(text: &str) -> Result<BrokerId, Failure> {
    let id = text.parse().ok().filter(|id| *id >= 0);
    id.map(BrokerId).ok_or_else(|| Failure::bad(format!("{text:?} is not a broker id")))
}

async fn report(user: &User) -> Result<BalancingResponse, Failure> {
    let too_old = || Failure::bad("the active controller runs an older release; finish the upgrade first");
    balancing_report(user).await?.ok_or_else(too_old)
}

fn hosted_by(topology: &Topology, id: BrokerId) -> Vec<&Partition> {
    let all = topology.topics.values().flat_map(|topic| topic.partitions.values());
    all.filter(|partition| partition.replicas.contains(&id.0)).collect()
}

/// Returns the size of a broker's logs, unless it is down.
async fn bytes_on(user: &User, topology: &Topology, id: BrokerId, missing: &mut Missing) -> Option<i64> {
    if !topology.brokers.contains(&id) {
        return None;
    }
    let dirs = log_dirs(user, &[id], missing).await;
    (!dirs.is_empty()).then(|| dirs.iter().flat_map(|dir| &dir.logs).map(|log| log.bytes).sum())
}

fn kept_leaderships(id: BrokerId, hosted: &[&Partition]) -> Option<String> {
    let count =
        hosted.iter().filter(|partition| partition.leader == Some(id) && partition.isr.len() < 2).count();
    (count > 0).then(|| {
        format!("It keeps leading {}, because no other replica is in sync.", plural(count, "partition"))
    })
}

/// Counts the brokers that would be left without `id` and the others that are leaving.
fn remaining_brokers(registered: &BTreeSet<i32>, report: &BalancingResponse, id: BrokerId) -> usize {
    let is_leaving = |other: BrokerId| {
        other == id
            || balancing::node(report, other).is_some_and(|node| &*node.state == state::DECOMMISSIONING)
    };
    registered.iter().filter(|other| !is_leaving(BrokerId(**other))).count()
}

/// A moving partition lists its old and new replicas together, so only in-sync replicas count. The controller checks the rest.
fn too_few_brokers(remaining: usize, hosted: &[&Partition]) -> Option<String> {
    let needed = hosted.iter().map(|partition| partition.isr.len()).max().unwrap_or(0).max(1);
    (remaining < needed).then(|| {
        let remaining = plural(remaining, "broker");
        format!("{remaining} would remain, and the cluster needs {needed}. Add a broker, or lower the replication factor.")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cannot_leave_the_broker_is_warned_of() {
        let partition = |replicas: &[i32], isr: &[i32]| Partition {
            leader: Some(BrokerId(1)),
            replicas: replicas.to_vec(),
            isr: isr.to_vec(),
        };
        let hosted = [&partition(&[1, 2], &[1, 2]), &partition(&[1, 2, 3], &[1])];
        assert!(kept_leaderships(BrokerId(1), &hosted).unwrap().contains("1 partition"));
        assert_eq!(kept_leaderships(BrokerId(1), &hosted[..1]), None);
        assert!(
            too_few_brokers(1, &hosted)
                .unwrap()
                .starts_with("1 broker would remain, and the cluster needs 2")
        );
        assert_eq!(too_few_brokers(2, &hosted), None);
    }
}
