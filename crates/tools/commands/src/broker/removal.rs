//! `ottla broker drain`, `undrain` and `forget`.
//!
//! A drain cordons all log directories of the broker (KIP-1066), so that the controller places no new replicas on it.

use std::time::Duration;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::quorum;
use client::{ClientError, Topics};
use model::{BrokerId, ErrorCode};
use plans::{Operation, Permission, Plan};
use protocol::messages::describe_cluster::DescribeClusterRequest;
use serde_json::json;
use tokio::time::Instant;

use crate::common::Session;
use crate::partition::{Mover, Placement, placement};
use crate::throttle::ThrottleArg;
use crate::ui::{Failure, Outcome, print_stderr};
use crate::words::plural;

const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";
const HAS_REPLICAS: &str = "BROKER_HAS_REPLICAS";
/// Number of partitions that a refusal names.
const EXAMPLES_MAX: usize = 3;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(super) async fn drain(
    session: &Session,
    id: i32,
    rate: ThrottleArg,
    waits: bool,
) -> Result<Outcome, Failure> {
    // Without these, replicas would stay behind unseen, or new ones would arrive.
    for permission in [Permission::DESCRIBE_ALL_TOPICS, Permission::Cluster(Operation::AlterConfigs)] {
        if let Some(refusal) = permission.refusal(&session.cluster).await {
            return Err(refusal.into());
        }
    }
    let mover = Mover::new(session, rate, waits).await?;
    let broker = BrokerId(id);
    let plan = |current: &Placement| {
        let (mut moved, stuck) = current.drain(broker);
        if rate.throttle.is_some() {
            // Requesting the moves of an earlier drain again gives them this throttle.
            moved.extend(current.moves_off(broker));
        }
        (moved, stuck)
    };
    let mut current = placement::load(session).await?;
    let (mut moved, mut stuck) = plan(&current);
    // Not an error: Apache Kafka before version 4.0 does not list a stopped broker.
    if !current.has_broker(broker) && current.replicas_on(broker) == 0 {
        print_stderr(&format!(
            "warning: broker {id} is not in the cluster; `ottla broker list` shows the brokers"
        ));
    }
    if moved.is_empty() && !stuck.is_empty() {
        return Ok(stuck.into_iter().fold(Outcome::default(), Outcome::failed));
    }
    let is_confirmed = mover.approve(&moved).await?;
    if is_confirmed {
        cordon(session, id).await?;
        // Topics may have been created before the cordon took effect.
        current = placement::load(session).await?;
        (moved, stuck) = plan(&current);
    }
    let work = async {
        if is_confirmed {
            mover.cancel_before_reversal(current.reversals(&moved)).await?;
        }
        let mut outcome =
            stuck.into_iter().fold(mover.carry_out(&moved, is_confirmed).await?, Outcome::failed);
        if is_confirmed && waits {
            // An earlier drain may have started moves that are not in this plan.
            mover.wait(|_, moving| moving.removing_replicas.contains(&id)).await?;
            if outcome.failures_mut().is_empty()
                && let Err(failure) = await_empty(session, broker).await
            {
                outcome.fail(failure);
            }
        }
        Ok(outcome)
    };
    mover.throttled(&moved, work).await
}

/// Confirms that the broker is empty, which it is not if a move was cancelled. The metadata may lag behind the controller.
async fn await_empty(session: &Session, id: BrokerId) -> Result<(), Failure> {
    let started = Instant::now();
    loop {
        match check_has_no_replicas(session, id).await {
            Err(_) if started.elapsed() < session.cluster.options().request_timeout => {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            Err(failure) if failure.code == HAS_REPLICAS => {
                return Err(failure
                    .with_hint("a move was cancelled, or a replica was added meanwhile: repeat the drain"));
            }
            result => return result,
        }
    }
}

/// Cordons a running broker. A failure only prints a warning: the replicas can be moved without the cordon, which older clusters
/// do not support.
async fn cordon(session: &Session, id: i32) -> Result<(), Failure> {
    let brokers = session.cluster.metadata(Topics::None).await?.brokers;
    if !brokers.iter().any(|broker| broker.id.0 == id) {
        return Ok(());
    }
    match alter_cordon(session, id, Change::Set, Some("*")).await {
        Ok(()) if session.common.quiet => {}
        Ok(()) => print_stderr(&format!(
            "broker {id} receives no new replicas; to undo this, run `ottla broker undrain {id}`"
        )),
        Err(error) => {
            print_stderr(&format!(
                "warning: failed to cordon broker {id}, so it may receive new replicas: {error}"
            ));
        }
    }
    Ok(())
}

pub(super) async fn undrain(session: &Session, id: i32) -> Result<Outcome, Failure> {
    alter_cordon(session, id, Change::Delete, None).await?;
    let is_done = !session.common.dry_run;
    let verb = if is_done { "accepts" } else { "would accept" };
    let mut outcome = Outcome::default();
    outcome.done(&format!("broker {id} {verb} new replicas"), json!({ "broker": id, "undrained": is_done }));
    Ok(outcome)
}

async fn alter_cordon(
    session: &Session,
    id: i32,
    change: Change,
    value: Option<&str>,
) -> Result<(), ClientError> {
    let resource = Resource::new(ResourceKind::Broker, &id.to_string());
    let changes = [(resource, vec![(CORDONED_LOG_DIRS.to_owned(), change, value.map(str::to_owned))])];
    let answers = configs::alter(&session.cluster, &changes, session.common.dry_run).await;
    answers.into_iter().try_for_each(|(_, outcome)| outcome)
}

pub(super) async fn forget(session: &Session, id: i32, is_forced: bool) -> Result<Outcome, Failure> {
    let mut plan = Plan::new(format!("unregister broker {id}"));
    plan.require(&session.cluster, Permission::Cluster(Operation::Alter)).await;
    if is_forced {
        plan.destroys("Any replicas on it stay offline until they are reassigned.");
    } else {
        check_has_no_replicas(session, BrokerId(id)).await?;
        // The metadata omits the topics that the user may not describe, with their replicas.
        plan.require(&session.cluster, Permission::DESCRIBE_ALL_TOPICS).await;
    }
    if is_unregistered(session, id).await? {
        plan.refuse(ErrorCode::BrokerIdNotRegistered, format!("broker {id} is not registered"));
    }
    let is_confirmed = session.ask(&plan)?;
    if is_confirmed {
        quorum::unregister(&session.cluster, BrokerId(id)).await?;
    }
    let mut outcome = Outcome::default();
    let verb = if is_confirmed { "is" } else { "would be" };
    outcome.done(
        &format!("broker {id} {verb} unregistered"),
        json!({ "broker": id, "forgotten": is_confirmed }),
    );
    Ok(outcome)
}

/// Returns false if that is unknown: Apache Kafka before version 4.0 does not list a stopped broker.
async fn is_unregistered(session: &Session, id: i32) -> Result<bool, ClientError> {
    let request =
        DescribeClusterRequest { include_fenced_brokers: true, ..DescribeClusterRequest::default() };
    match session.cluster.send_any(&request).await {
        Err(ClientError::UnsupportedVersion { .. }) => Ok(false),
        response => {
            response.map(|it| it.error_code == 0 && it.brokers.iter().all(|broker| broker.broker_id != id))
        }
    }
}

async fn check_has_no_replicas(session: &Session, id: BrokerId) -> Result<(), Failure> {
    let metadata = session.cluster.metadata(Topics::All).await?;
    let mut names = Vec::new();
    for topic in &metadata.topics {
        let hosted = topic.partitions.iter().filter(|partition| partition.replicas.contains(&id));
        names.extend(hosted.map(|partition| format!("{}-{}", topic.name, partition.index)));
    }
    if names.is_empty() {
        return Ok(());
    }
    let count = plural(names.len(), "replica");
    names.truncate(EXAMPLES_MAX);
    let message = format!("broker {id} still has {count}, including {}", names.join(", "));
    Err(Failure::new(HAS_REPLICAS, message).with_hint(
        "move them first with `ottla broker drain ID --wait`, or pass --force to leave them offline",
    ))
}
