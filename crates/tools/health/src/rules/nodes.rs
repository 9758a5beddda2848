//! Rules about controllers, brokers and their disks.

use std::collections::BTreeSet;

use client::text::{size, span};
use model::BrokerId;
use protocol::balancing::{NodeProgress, state};
use protocol::messages::describe_log_dirs::DescribeLogDirsResult;
use protocol::messages::describe_quorum::ReplicaState;
use protocol::tags;

use crate::Finding;
use crate::snapshot::{Quorum, Snapshot};
use crate::{VOTER_SILENCE_MAX_MS, checks};

const RUNNING_REMEDY: &str = "The controller still counts it as running. If it is at its connection limit, its log names the client with the most \
    connections. Otherwise check the network and its advertised.listeners.";
const CUT_OFF_REMEDY: &str = "Check that its name resolves on the other controllers, and that no firewall blocks its port. It then rejoins by itself.";
const VOTER_LAG_MAX: i64 = 10_000;
const FREE_PERCENT_MIN: i64 = 10;
/// Below this, a disk counts as full on a broker that does not report whether it refuses records.
const FREE_BYTES_MIN: i64 = 1 << 20;
const CLOCK_SKEW_MAX_MS: i64 = 60_000;
const MAINTENANCE_MAX_MS: i64 = 24 * 3_600_000;

pub(super) fn controllers(snapshot: &Snapshot) -> Vec<Finding> {
    let state = match &snapshot.quorum {
        Quorum::Unknown => return Vec::new(),
        Quorum::Active(state) => state,
        Quorum::Leaderless => {
            let message =
                "There is no active controller: leaders cannot be elected, and topics cannot be changed";
            let doubt = if snapshot.unreachable.is_empty() {
                ""
            } else {
                "; brokers that do not respond may still have one"
            };
            return vec![checks::NO_ACTIVE_CONTROLLER.finding("controllers", format!("{message}{doubt}"))];
        }
    };
    // The leader's own entry carries its current time, so our clock plays no part.
    let now_ms = state.current_voters.iter().map(|voter| voter.last_fetch_timestamp).max().unwrap_or(-1);
    let problem = |voter: &ReplicaState| {
        let lag = state.high_watermark.saturating_sub(voter.log_end_offset);
        let silence_ms = now_ms.saturating_sub(voter.last_fetch_timestamp);
        if voter.log_end_offset < 0 || silence_ms > VOTER_SILENCE_MAX_MS {
            Some("does not respond to the active controller".to_owned())
        } else {
            (lag > VOTER_LAG_MAX).then(|| format!("is {lag} metadata records behind"))
        }
    };
    let followers = state.current_voters.iter().filter(|voter| voter.replica_id != state.leader_id);
    let finding = |voter: &ReplicaState| {
        let id = voter.replica_id;
        // After a disk replacement the node follows as an observer, while its old directory still holds the vote.
        let is_replaced = state.observers.iter().any(|observer| {
            observer.replica_id == id && observer.last_fetch_timestamp > voter.last_fetch_timestamp
        });
        let (check, problem) = if is_replaced {
            (checks::CONTROLLER_NOT_VOTING, "has a new disk and does not vote yet".to_owned())
        } else {
            (checks::CONTROLLER_DOWN, problem(voter)?)
        };
        let failure = connect_failure(voter).filter(|_| !is_replaced);
        if let Some((true, reason)) = &failure {
            let message = format!(
                "Controller {id} is running, but the active controller cannot connect to it: {reason}"
            );
            return Some(check.finding("controllers", message).with_remedy(CUT_OFF_REMEDY));
        }
        let reason = failure.map_or_default(|(_, reason)| format!(": {reason}"));
        let finding =
            check.finding("controllers", format!("Controller {id} {problem}{reason}")).with("ID", id);
        let is_fixed = !is_replaced && snapshot.quorum.has_static_voter(BrokerId(id));
        Some(if is_fixed { finding.without_last_resort() } else { finding })
    };
    followers.filter_map(finding).collect()
}

/// Returns whether the voter is known to run, and why the active controller cannot connect to it.
fn connect_failure(voter: &ReplicaState) -> Option<(bool, String)> {
    let (is_running, reason) = voter.unknown_tags.read(tags::CONNECT_FAILURE)?;
    Some((is_running, String::from_utf8_lossy(&reason).into_owned()))
}

/// Reports a broker that is fenced because it is also a voter, and the metadata does not reach it.
fn cut_off_voter(snapshot: &Snapshot, id: BrokerId) -> Option<Finding> {
    let Quorum::Active(state) = &snapshot.quorum else { return None };
    let voter = state.current_voters.iter().find(|voter| voter.replica_id == id.0)?;
    let (_, reason) = connect_failure(voter).filter(|(is_running, _)| *is_running)?;
    let message = format!("Broker {id} is running, but the controller cannot connect to node {id}: {reason}");
    Some(checks::BROKER_DOWN.finding(subject(id), message).with_remedy(CUT_OFF_REMEDY))
}

pub(super) fn brokers(snapshot: &Snapshot) -> Vec<Finding> {
    let metadata = &snapshot.metadata;
    let alive: BTreeSet<BrokerId> = metadata.brokers.iter().map(|broker| broker.id).collect();
    // Replica lists also reveal a broker that was unregistered, and work where fenced brokers cannot be listed.
    let replicas = metadata.topics.iter().flat_map(|topic| &topic.partitions).flat_map(|p| &p.replicas);
    let down: BTreeSet<&BrokerId> =
        replicas.chain(&snapshot.fenced).filter(|id| !alive.contains(id)).collect();
    let mut findings = Vec::new();
    // A partition with more replicas than there are running brokers cannot give one up.
    let partitions = metadata.topics.iter().flat_map(|topic| &topic.partitions);
    let needed: BTreeSet<&BrokerId> =
        partitions.filter(|p| p.replicas.len() > alive.len()).flat_map(|p| &p.replicas).collect();
    for id in down {
        if let Some(finding) = cut_off_voter(snapshot, *id) {
            findings.push(finding);
            continue;
        }
        let finding =
            checks::BROKER_DOWN.finding(subject(*id), format!("Broker {id} is down")).with("ID", id);
        let can_leave = !needed.contains(id) && !snapshot.quorum.has_static_voter(*id);
        findings.push(if can_leave { finding } else { finding.without_last_resort() });
    }
    for (id, error) in &snapshot.unreachable {
        let message = format!("Broker {id} does not respond: {error}");
        let finding = checks::BROKER_UNREACHABLE.finding(subject(*id), message);
        // An active controller would have fenced a broker that is down.
        findings.push(if matches!(snapshot.quorum, Quorum::Active(_)) {
            finding.with_remedy(RUNNING_REMEDY)
        } else {
            finding
        });
    }
    for (id, report) in snapshot.brokers.iter().filter_map(|(id, state)| Some((*id, state.report.as_ref()?)))
    {
        if report.node_id == id.0 {
            findings.extend(report.findings.iter().cloned());
        } else {
            let message = format!("The advertised address of broker {id} leads to broker {}", report.node_id);
            findings.push(checks::WRONG_ADDRESS.finding(subject(id), message));
        }
    }
    findings
}

/// Finds decommissions that cannot finish, and maintenance that nobody has ended.
pub(super) fn modes(snapshot: &Snapshot) -> Vec<Finding> {
    let finding = |node: &NodeProgress| {
        let id = BrokerId(node.node_id);
        let age_ms = snapshot.time_ms.saturating_sub(node.since_ms);
        let (check, message) = match &*node.state {
            state::DECOMMISSIONING => {
                let reason = node.stuck.as_ref()?;
                (checks::DECOMMISSION_STUCK, format!("The decommission of broker {id} is stuck: {reason}"))
            }
            state::MAINTENANCE if age_ms > MAINTENANCE_MAX_MS => {
                let age = span(age_ms.unsigned_abs() / 1000);
                (checks::MAINTENANCE_FORGOTTEN, format!("Broker {id} has been in maintenance for {age}"))
            }
            _ => return None,
        };
        Some(check.finding(subject(id), message).with("ID", id))
    };
    snapshot.modes.iter().filter_map(finding).collect()
}

pub(super) fn disks(snapshot: &Snapshot) -> Vec<Finding> {
    let dirs = snapshot.brokers.iter().flat_map(|(id, state)| {
        state.log_dirs.iter().filter_map(|dir| disk(*id, dir, state.report.is_some()))
    });
    dirs.collect()
}

fn disk(id: BrokerId, dir: &DescribeLogDirsResult, has_report: bool) -> Option<Finding> {
    let name = format!("Log directory {} of broker {id}", dir.log_dir);
    if dir.error_code != 0 {
        return Some(checks::LOG_DIR_OFFLINE.finding(subject(id), format!("{name} is offline")));
    }
    if dir.total_bytes <= 0 || dir.usable_bytes < 0 {
        return None;
    }
    let percent = dir.usable_bytes.saturating_mul(100) / dir.total_bytes;
    let is_full = !has_report && dir.usable_bytes < FREE_BYTES_MIN;
    let check = if is_full { checks::DISK_FULL } else { checks::DISK_SPACE_LOW };
    let message = format!("{name} has {} free ({percent} %)", size(dir.usable_bytes.unsigned_abs()));
    (percent < FREE_PERCENT_MIN).then(|| check.finding(subject(id), message))
}

pub(super) fn clock_skew(snapshot: &Snapshot) -> Option<Finding> {
    let offsets = || snapshot.brokers.iter().filter_map(|(id, state)| Some((state.clock_offset_ms?, *id)));
    let ((earliest, behind), (latest, ahead)) = (offsets().min()?, offsets().max()?);
    let skew_ms = latest.saturating_sub(earliest);
    let skew = span(skew_ms.unsigned_abs() / 1000);
    let message = format!("The clock of broker {ahead} is {skew} ahead of the clock of broker {behind}");
    (skew_ms > CLOCK_SKEW_MAX_MS).then(|| checks::CLOCK_SKEW.finding("brokers", message))
}

fn subject(id: BrokerId) -> String {
    format!("broker {id}")
}
