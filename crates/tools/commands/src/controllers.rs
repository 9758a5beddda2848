//! `ottla cluster add-controller` and `remove-controller`: change the voters of a quorum with `kraft.version` 1.

use std::process::ExitCode;

use clap::Args;
use client::ClientError;
use client::admin::quorum;
use config::listeners::split_address;
use model::ErrorCode;
use plans::{Operation, Permission, Plan};
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::describe_quorum::{Node, ReplicaState, ResponsePartitionData};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Failure, Outcome};

/// Time for the new controller to catch up; below the default of `--timeout`.
const CATCH_UP_TIMEOUT_MS: i32 = 25_000;

#[derive(Args, Debug)]
pub(crate) struct AddArgs {
    /// The node.id of a running controller
    id: i32,
    /// Its controller listener [default: that of the voter with the same id, after a disk replacement]
    #[arg(long, value_name = "HOST:PORT", value_parser = address)]
    address: Option<(String, u16)>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct RemoveArgs {
    /// The node.id of a voter
    id: i32,
    #[command(flatten)]
    common: Common,
}

fn address(text: &str) -> Result<(String, u16), String> {
    let address = split_address(text).filter(|(host, _)| !host.is_empty());
    address.ok_or_else(|| "expected HOST:PORT, such as host-4:9093".to_owned())
}

pub(crate) fn run_add(args: &AddArgs) -> ExitCode {
    args.common.clone().run("cluster add-controller", async |session| add(session, args).await)
}

pub(crate) fn run_remove(args: &RemoveArgs) -> ExitCode {
    args.common.clone().run("cluster remove-controller", async |session| remove(session, args.id).await)
}

async fn add(session: &Session, args: &AddArgs) -> Result<Outcome, Failure> {
    let id = args.id;
    let (state, nodes) = describe_dynamic(session).await?;
    let old = state.current_voters.iter().find(|voter| voter.replica_id == id);
    // Earlier disks of the same node stay listed for a few minutes; the running one was heard from last.
    let observers = state.observers.iter().filter(|observer| observer.replica_id == id);
    let new = observers.max_by_key(|observer| observer.last_fetch_timestamp);
    let new = new.filter(|new| new.last_fetch_timestamp > old.map_or(-1, |old| old.last_fetch_timestamp));
    let Some(new) = new else {
        return Err(if old.is_some() {
            Failure::new("DUPLICATE_VOTER", format!("controller {id} is already a voter"))
        } else {
            let message = format!("controller {id} does not follow the metadata log");
            Failure::new("NOT_FOUND", message)
                .with_hint("start it, and wait until `ottla cluster quorum` lists it as an observer")
        });
    };
    let listener = listener(&nodes, args)?;
    let mut plan =
        Plan::new(format!("make controller {id} with directory {} a voter", new.replica_directory_id));
    plan.require(&session.cluster, Permission::Cluster(Operation::Alter)).await;
    if let Some(old) = old {
        check_removal(&mut plan, &state, id);
        plan.destroys(format!("Its earlier directory {} loses its vote.", old.replica_directory_id));
    }
    let proceed = session.approve(&plan)?;
    if proceed {
        if let Some(old) = old {
            remove_voter(session, old).await?;
        }
        let request = AddRaftVoterRequest {
            timeout_ms: CATCH_UP_TIMEOUT_MS,
            voter_id: id,
            voter_directory_id: new.replica_directory_id,
            listeners: vec![listener],
            cluster_id: None,
            ..AddRaftVoterRequest::default()
        };
        let response = session.cluster.send_to_controller(&request).await?;
        ClientError::check(response.error_code, response.error_message.as_deref(), || {
            format!("controller {id}")
        })?;
    }
    let mut outcome = Outcome::default();
    let verb = if proceed { "is now" } else { "would become" };
    let item =
        json!({ "controller": id, "directory": new.replica_directory_id.to_string(), "added": proceed });
    outcome.done(&format!("controller {id} {verb} a voter"), item);
    Ok(outcome)
}

/// Returns the new voter's endpoint, under the listener name that the other voters use.
fn listener(nodes: &[Node], args: &AddArgs) -> Result<Listener, Failure> {
    let old = nodes.iter().find(|node| node.node_id == args.id).and_then(|node| node.listeners.first());
    let address = args.address.clone().or_else(|| old.map(|old| (old.host.to_string(), old.port)));
    let Some((host, port)) = address else {
        return Err(Failure::usage(format!(
            "pass --address HOST:PORT, the controller listener of node {}",
            args.id
        )));
    };
    let name = nodes.iter().find_map(|node| node.listeners.first()).map(|listener| listener.name.clone());
    Ok(Listener {
        name: name.unwrap_or_else(|| "CONTROLLER".into()),
        host: host.into(),
        port,
        ..Listener::default()
    })
}

async fn remove(session: &Session, id: i32) -> Result<Outcome, Failure> {
    let (state, _) = describe_dynamic(session).await?;
    let Some(voter) = state.current_voters.iter().find(|voter| voter.replica_id == id) else {
        let failure = Failure::new("VOTER_NOT_FOUND", format!("controller {id} is not a voter"));
        return Err(failure.with_hint("`ottla cluster quorum` lists the voters"));
    };
    let remaining = state.current_voters.len() - 1;
    let mut plan = Plan::new(format!("remove voter {id} from the metadata quorum, leaving {remaining}"));
    plan.require(&session.cluster, Permission::Cluster(Operation::Alter)).await;
    check_removal(&mut plan, &state, id);
    let proceed = session.ask(&plan)?;
    if proceed {
        remove_voter(session, voter).await?;
    }
    let mut outcome = Outcome::default();
    let verb = if proceed { "is no longer" } else { "would no longer be" };
    outcome.done(&format!("controller {id} {verb} a voter"), json!({ "controller": id, "removed": proceed }));
    Ok(outcome)
}

/// Refuses the removal of a voter unless a majority of the others is running.
fn check_removal(plan: &mut Plan, state: &ResponsePartitionData, id: i32) {
    // The leader's own entry carries its current time, so our clock plays no part.
    let now_ms = state.current_voters.iter().map(|voter| voter.last_fetch_timestamp).max().unwrap_or(-1);
    let others = state.current_voters.iter().filter(|voter| voter.replica_id != id);
    let (running, silent): (Vec<_>, Vec<_>) = others
        .partition(|voter| now_ms.saturating_sub(voter.last_fetch_timestamp) <= health::VOTER_SILENCE_MAX_MS);
    if running.len() <= silent.len() {
        let fix = if silent.is_empty() { "add another one" } else { "start or remove those that are down" };
        let message = format!("without voter {id}, no majority of the voters would be running: {fix} first");
        plan.refuse(ErrorCode::InvalidRequest, message);
    }
}

async fn remove_voter(session: &Session, voter: &ReplicaState) -> Result<(), ClientError> {
    let request = RemoveRaftVoterRequest {
        voter_id: voter.replica_id,
        voter_directory_id: voter.replica_directory_id,
        cluster_id: None,
        ..RemoveRaftVoterRequest::default()
    };
    let response = session.cluster.send_to_controller(&request).await?;
    let what = || format!("controller {}", voter.replica_id);
    ClientError::check(response.error_code, response.error_message.as_deref(), what)
}

/// Describes the quorum, and refuses one with `kraft.version` 0.
async fn describe_dynamic(session: &Session) -> Result<(ResponsePartitionData, Vec<Node>), Failure> {
    let (state, nodes) = quorum::describe(&session.cluster).await?;
    if quorum::is_static(&state) {
        let message = "the voters are set by controller.quorum.voters (kraft.version is 0)".to_owned();
        return Err(Failure::new("UNSUPPORTED_VERSION", message).with_hint(
            "change that list on every controller and restart them one at a time, or first run `ottla feature upgrade \
             kraft.version=1`",
        ));
    }
    Ok((state, nodes))
}

#[test]
fn a_voter_is_removed_only_if_a_majority_of_the_others_runs() {
    let is_refused = |last_fetches: &[i64], id| {
        let voter = |(replica_id, last_fetch_timestamp): (i32, &i64)| ReplicaState {
            replica_id,
            last_fetch_timestamp: *last_fetch_timestamp,
            ..ReplicaState::default()
        };
        let current_voters = (1..).zip(last_fetches).map(voter).collect();
        let mut plan = Plan::default();
        check_removal(&mut plan, &ResponsePartitionData { current_voters, ..Default::default() }, id);
        plan.refusal.is_some()
    };
    assert!(!is_refused(&[90_000, 89_000, -1], 3));
    assert!(is_refused(&[90_000, 89_000, -1], 2));
    assert!(is_refused(&[90_000], 1));
}
