//! Aborts transactions.
//!
//! A transaction that its coordinator knows is aborted there, in all its partitions. A marker in only some of them would let the
//! producer commit the others. Markers are for *hanging* transactions, which no coordinator is going to end.

use std::collections::HashSet;

use client::admin::termination::{self, IN_PROGRESS, OpenTransaction};
use client::admin::transactions;
use client::text::plural;
use client::{ClientError, Cluster, Topics};
use model::ErrorCode;
use protocol::messages::describe_producers::ProducerState;
use protocol::messages::describe_transactions::TransactionState;

use crate::words::list;
use crate::{Operation, Permission, Plan};

/// The abort of a transactional id's open transaction.
#[derive(Debug)]
pub struct Termination {
    pub plan: Plan,
    pub state: TransactionState,
    /// Sorted.
    pub partitions: Vec<(String, i32)>,
}

/// A producer that has an open transaction in a partition.
#[derive(Clone, Debug)]
pub struct Open {
    pub partition: (String, i32),
    pub producer: ProducerState,
}

/// The abort of the open transactions in some partitions.
#[derive(Debug, Default)]
pub struct Abort {
    pub plan: Plan,
    pub open: Vec<Open>,
    /// The transactions that their coordinators abort, with their transactional ids.
    pub live: Vec<(String, OpenTransaction)>,
    pub hanging: Vec<Open>,
    /// The reasons why some partitions could not be checked.
    pub errors: Vec<ClientError>,
}

pub async fn plan_termination(cluster: &Cluster, id: &str) -> Result<Termination, ClientError> {
    let state = termination::describe(cluster, id).await?;
    let mut plan = Plan::new(format!("abort the transaction of {id}"));
    let mut partitions = Vec::new();
    for topic in &state.topics {
        partitions.extend(topic.partitions.iter().map(|index| (topic.topic.to_string(), *index)));
    }
    partitions.sort();
    if OpenTransaction::of(&state).is_none() {
        let message = format!("transactional id {id} has no open transaction ({})", state.transaction_state);
        plan.refuse(ErrorCode::InvalidTxnState, message);
    }
    plan.require(cluster, Permission::TransactionalId(Operation::Write, id)).await;
    plan.destroys(format!(
        "This discards the records of transaction {id} in {} ({}) and fences its producer, which usually has to be restarted.",
        plural(partitions.len(), "partition"),
        list(partitions.iter().map(|(topic, index)| format!("{topic}-{index}")))
    ));
    Ok(Termination { plan, state, partitions })
}

/// Plans the abort of the open transactions in `partitions`, or only of those of one producer.
pub async fn plan_abort(
    cluster: &Cluster,
    partitions: &[(String, i32)],
    producer_id: Option<i64>,
) -> Result<Abort, ClientError> {
    let mut abort = Abort::default();
    (abort.open, abort.errors) = open_in(cluster, partitions).await;
    abort.open.retain(|open| producer_id.is_none_or(|id| id == open.producer.producer_id));
    if abort.open.is_empty() {
        return Ok(abort);
    }
    let producers: HashSet<i64> = abort.open.iter().map(|open| open.producer.producer_id).collect();
    let mut unexplained = abort.open.clone();
    for (_, listed) in transactions::list(cluster).await? {
        if !producers.contains(&listed.producer_id) {
            continue;
        }
        let id = listed.transactional_id.to_string();
        let Termination { plan, state, partitions } = plan_termination(cluster, &id).await?;
        let is_its = |open: &Open| {
            open.producer.producer_id == state.producer_id
                && partitions.binary_search(&open.partition).is_ok()
        };
        let is_in_progress = IN_PROGRESS.contains(&&*state.transaction_state)
            || state.transaction_state == *"PrepareEpochFence";
        if !is_in_progress || !unexplained.iter().any(is_its) {
            continue;
        }
        unexplained.retain(|open| !is_its(open));
        match OpenTransaction::of(&state) {
            Some(open) => {
                abort.live.push((id, open));
                abort.plan.include(plan);
            }
            None => abort.plan.refuse(
                ErrorCode::ConcurrentTransactions,
                format!(
                    "transaction {id} is already ending ({}); if it stays so, repair its partitions",
                    state.transaction_state
                ),
            ),
        }
    }
    // A transaction that has simply ended since the first request is no longer open.
    abort.hanging = still_open(cluster, &unexplained).await?;
    if !abort.hanging.is_empty() {
        check_markers(cluster, &mut abort.plan).await;
        let names = abort.hanging.iter().map(|Open { partition: (topic, index), producer }| {
            format!("producer {} in {topic}-{index}", producer.producer_id)
        });
        abort.plan.destroys(format!(
            "This discards the uncommitted records of {}, which no coordinator knows.",
            list(names)
        ));
    }
    abort.plan.action =
        format!("abort {}", plural(abort.live.len() + abort.hanging.len(), "open transaction"));
    Ok(abort)
}

/// Refuses markers unless the user may write them, and the list of transactions was complete.
async fn check_markers(cluster: &Cluster, plan: &mut Plan) {
    if Permission::Cluster(Operation::ClusterAction).refusal(cluster).await.is_some() {
        plan.require(cluster, Permission::Cluster(Operation::Alter)).await;
    }
    // Brokers silently leave out the ids that the user may not describe. Only a wildcard ACL covers the name `*`.
    let code = termination::describe(cluster, "*").await.err().and_then(|error| error.code());
    if let Some(code @ ErrorCode::TransactionalIdAuthorizationFailed) = code {
        plan.refuse(code, "you need the Describe permission on all transactional ids, to rule out that the producer can still commit");
    }
    let state = cluster.metadata(Topics::Named(&["__transaction_state"])).await;
    if state
        .iter()
        .flat_map(|it| &it.topics)
        .flat_map(|topic| &topic.partitions)
        .any(|it| it.leader.is_none())
    {
        plan.refuse(
            ErrorCode::CoordinatorNotAvailable,
            "a transaction coordinator is offline, and may still commit the transaction",
        );
    }
}

/// Returns those of the transactions that are still open.
pub async fn still_open(cluster: &Cluster, transactions: &[Open]) -> Result<Vec<Open>, ClientError> {
    let mut partitions: Vec<_> = transactions.iter().map(|open| open.partition.clone()).collect();
    partitions.dedup();
    let (mut open, errors) = open_in(cluster, &partitions).await;
    let identity = |open: &Open| {
        (open.partition.clone(), open.producer.producer_id, open.producer.current_txn_start_offset)
    };
    let wanted: HashSet<_> = transactions.iter().map(identity).collect();
    open.retain(|open| wanted.contains(&identity(open)));
    errors.into_iter().next().map_or(Ok(open), Err)
}

async fn open_in(cluster: &Cluster, partitions: &[(String, i32)]) -> (Vec<Open>, Vec<ClientError>) {
    let mut open = Vec::new();
    let mut errors = Vec::new();
    let found = transactions::producers(cluster, partitions).await;
    for (partition, producers) in partitions.iter().zip(found) {
        let producers = producers.map_err(|error| errors.push(error)).unwrap_or_default();
        let producers = producers.into_iter().filter(|producer| producer.current_txn_start_offset >= 0);
        open.extend(producers.map(|producer| Open { partition: partition.clone(), producer }));
    }
    (open, errors)
}
