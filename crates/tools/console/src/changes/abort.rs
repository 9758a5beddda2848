//! Aborts an open transaction in all its partitions, and fences its producer.

use std::collections::HashMap;

use axum::http::StatusCode;
use client::admin::termination::{self, OpenTransaction, Termination};
use client::admin::transactions;
use plans::transactions::plan_termination;
use plans::{Operation, Permission};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::preview::{Preview, applied, failure, outdated};
use crate::answer::{Failure, Page};
use crate::ask::BROKER_TIMEOUT;
use crate::missing::Missing;
use crate::offsets::{LATEST, PartitionKey, find};
use crate::topology::Topology;
use crate::user::User;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    producer: i64,
    epoch: i16,
    started: i64,
}

pub(super) async fn preview(user: &User, id: &str) -> Result<Page, Failure> {
    let planned = plan_termination(&user.cluster, id).await?;
    let state = planned.state;
    let mut preview = Preview::of(planned.plan, id);
    let is_open = OpenTransaction::of(&state).is_some();
    let age_ms = is_open.then(|| user.now().saturating_sub(state.transaction_start_time_ms).max(0));
    let body = json!({
        "id": id,
        "age_ms": age_ms,
        "timeout_ms": state.transaction_timeout_ms,
        "partitions": partitions(user, state.producer_id, &planned.partitions, &mut preview.missing).await?,
    });
    let plan = json!({ "producer": state.producer_id, "epoch": state.producer_epoch, "started": state.transaction_start_time_ms });
    Ok(preview.into_page(body, plan, user.ottla_command("txn terminate").argument(id)))
}

/// Returns the transaction's first offset in each partition, and the number of records from there on, which it holds back.
async fn partitions(
    user: &User,
    producer_id: i64,
    keys: &[PartitionKey],
    missing: &mut Missing,
) -> Result<Value, Failure> {
    let ends = find(user, &Topology::of_all(user).await?, keys.to_vec(), LATEST, missing).await;
    let reachable: Vec<PartitionKey> = ends.keys().cloned().collect();
    let producers = timeout(BROKER_TIMEOUT, transactions::producers(&user.cluster, &reachable)).await;
    let mut firsts = HashMap::new();
    for (key, producers) in reachable.iter().zip(producers.unwrap_or_default()) {
        match producers {
            Ok(producers) => {
                let own = producers.iter().find(|producer| producer.producer_id == producer_id);
                firsts.extend(
                    own.map(|own| (key, own.current_txn_start_offset)).filter(|(_, first)| *first >= 0),
                );
            }
            Err(error) => missing.add(format!("{}-{}", key.0, key.1), Failure::from(error)),
        }
    }
    let row = |key: &PartitionKey| {
        let first = firsts.get(key).copied();
        let held_back = first.zip(ends.get(key)).map(|(first, end)| (end - first).max(0));
        json!({ "topic": key.0, "partition": key.1, "first_offset": first, "held_back": held_back })
    };
    Ok(keys.iter().map(row).collect())
}

pub(super) async fn apply(user: &User, id: &str, plan: Plan) -> Result<Page, Failure> {
    let open =
        OpenTransaction { producer_id: plan.producer, producer_epoch: plan.epoch, started_ms: plan.started };
    let failure =
        |error| failure(Permission::TransactionalId(Operation::Write, id), "abort the transaction", error);
    match termination::terminate(&user.cluster, id, open).await.map_err(failure)? {
        Termination::Aborted => Ok(applied(json!({ "id": id }), Missing::default())),
        Termination::AlreadyEnded => Err(outdated("the transaction of the preview has ended")),
        Termination::Raced => {
            let message = "the transaction ended at the same moment, and its producer may have committed it";
            Err(Failure::new(StatusCode::CONFLICT, message))
        }
    }
}
