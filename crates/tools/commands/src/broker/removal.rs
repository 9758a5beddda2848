//! `ottla broker drain`, `undrain` and `forget`.
//!
//! A drain cordons all log directories of the broker (KIP-1066), so that the controller places no new replicas on it.

use std::time::Duration;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::quorum;
use client::{ClientError, Topics};
use model::BrokerId;
use serde_json::json;
use tokio::time::Instant;

use crate::common::Session;
use crate::partition::{Assignment, Mover, Placement, placement};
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
    warn_before_drain(&current, broker, &moved);
    let is_confirmed = if moved.is_empty() {
        !session.common.dry_run
    } else {
        session.confirm_destructive(&format!("Move {}?", plural(moved.len(), "partition")))?
    };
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

fn warn_before_drain(current: &Placement, id: BrokerId, moved: &[Assignment]) {
    // Not an error: Apache Kafka before version 4.0 does not list a stopped broker.
    if !current.has_broker(id) && current.replicas_on(id) == 0 {
        print_stderr(&format!(
            "warning: broker {id} is not in the cluster; `ottla broker list` shows the brokers"
        ));
    }
    let losses = current.rack_losses(moved);
    if losses > 0 {
        print_stderr(&format!(
            "warning: {} will be in fewer racks, because no broker in another rack is available",
            plural(losses, "partition")
        ));
    }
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
    if !is_forced {
        check_has_no_replicas(session, BrokerId(id)).await?;
    }
    let prompt = format!("Unregister broker {id}?");
    let is_confirmed = session.confirm_destructive(&prompt)?;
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
