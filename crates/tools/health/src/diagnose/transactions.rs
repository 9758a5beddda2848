//! Finds the transactions that block groups, and says whether one may be aborted.

use std::collections::{BTreeSet, HashMap};

use client::admin::transactions;
use client::{ClientError, Cluster, now_ms};
use diagnosis::progress::{ExpectedDelay, Group, Partition, State};
use model::shell;
use protocol::messages::list_transactions::TransactionState;

use super::facts::{Facts, Transaction, Transactions, span_ms};
use crate::Severity;
use crate::evidence::Brokers;
use crate::naming::name;
use crate::snapshot::within;

/// Returns nothing if a lookup fails.
pub(super) async fn blocking(brokers: Brokers<'_>, groups: &[Group]) -> Transactions {
    let partitions =
        groups.iter().flat_map(|group| &group.partitions).filter(|it| it.state == State::Blocked);
    let blocked: BTreeSet<_> = partitions.map(|it| (it.topic.clone(), it.partition)).collect();
    if blocked.is_empty() {
        return Transactions::new();
    }
    within(brokers.timeout, Box::pin(look_up(brokers.cluster, Vec::from_iter(blocked))))
        .await
        .unwrap_or_default()
}

async fn look_up(cluster: &Cluster, blocked: Vec<(String, i32)>) -> Result<Transactions, ClientError> {
    // In this order, a transaction that ends between the two requests does not pass for one without a coordinator.
    let ids = unfinished_ids(transactions::list(cluster).await?.into_iter().map(|(_, it)| it));
    let producers = transactions::producers(cluster, &blocked).await;
    let found = blocked.into_iter().zip(producers).filter_map(|(partition, producers)| {
        let open = producers.ok()?.into_iter().filter(|it| it.current_txn_start_offset >= 0);
        let producer_id = open.min_by_key(|it| it.current_txn_start_offset)?.producer_id;
        Some((
            partition,
            Transaction { producer_id, id: ids.get(&producer_id).cloned(), timeout_in_ms: None },
        ))
    });
    let mut found: Transactions = found.collect();
    let named: BTreeSet<String> = found.values().filter_map(|it| it.id.clone()).collect();
    let named: Vec<&str> = named.iter().map(String::as_str).collect();
    let mut timeouts = HashMap::new();
    for (_, state) in transactions::describe(cluster, &named).await {
        if let Some(it) =
            state.ok().filter(|it| it.transaction_state == *"Ongoing" && it.transaction_start_time_ms > 0)
        {
            timeouts.insert(
                it.producer_id,
                it.transaction_start_time_ms + i64::from(it.transaction_timeout_ms) - now_ms(),
            );
        }
    }
    found.values_mut().for_each(|it| it.timeout_in_ms = timeouts.get(&it.producer_id).copied());
    Ok(found)
}

/// Returns the transactional ids of the unfinished transactions, by producer id. The remedy for any other is an abort in its partition,
/// which would discard committed records of one in `PrepareCommit`.
fn unfinished_ids(listed: impl IntoIterator<Item = TransactionState>) -> HashMap<i64, String> {
    let unfinished = listed
        .into_iter()
        .filter(|it| it.transaction_state == *"Ongoing" || it.transaction_state.starts_with("Prepare"));
    unfinished.map(|it| (it.producer_id, it.transactional_id.to_string())).collect()
}

/// What can be said about the transaction at which a group waits.
pub(super) struct Blocker {
    /// The words that follow "waits for".
    pub(super) description: String,
    pub(super) remedy: String,
    /// The severity of a wait that the group's coordinator takes for harmless.
    pub(super) severity: Severity,
}

pub(super) fn blocker(facts: &Facts, group: &Group, partition: &Partition) -> Blocker {
    let place = format!("{}:{}", partition.topic, partition.partition);
    let producers = shell::with_operand("ottla txn producers", &partition.topic, "");
    let note = |description, remedy| Blocker { description, remedy, severity: Severity::Note };
    match facts.transactions.get(&(partition.topic.clone(), partition.partition)) {
        Some(Transaction { id: Some(id), timeout_in_ms, .. }) => known(facts, id, *timeout_in_ms),
        // It has outlived the longest timeout, and no coordinator will finish it. Only a user who sees all transactions can tell.
        Some(Transaction { producer_id, .. })
            if !partition.is_note && group.expected_delay == ExpectedDelay::Unset =>
        {
            // The producer may have a healthy transaction in the topic's other partitions.
            let abort = shell::with_operand("ottla txn abort", &place, &format!(" --producer {producer_id}"));
            note(
                format!(
                    "a transaction of producer {producer_id}, which has outlived transaction.max.timeout.ms and which no coordinator lists"
                ),
                format!(
                    "If `ottla txn list` lacks it for an administrator too, run `{abort}`. That discards the transaction's records in this partition."
                ),
            )
        }
        Some(Transaction { producer_id, .. }) => note(
            format!("a transaction of producer {producer_id}"),
            format!("`{producers}` shows its producer."),
        ),
        None => note("an open transaction".to_owned(), format!("`{producers}` shows its producer.")),
    }
}

/// Describes a transaction that its coordinator will finish, so that an abort would only discard records sooner.
fn known(facts: &Facts, id: &str, timeout_in_ms: Option<i64>) -> Blocker {
    let producer =
        facts.clients.iter().filter(|it| it.transactional_id == id).max_by_key(|it| it.connections);
    let is_gone = facts.has_all_clients && producer.is_some_and(|it| it.connections == 0);
    let mut description = format!("transaction {id}");
    if let Some(producer) = producer {
        description.push_str(&format!(" of client {}", name(&producer.identity)));
    }
    let cause = if is_gone {
        description.push_str(", which is not connected to any broker");
        "Restart the producer with the same transactional.id, which ends the transaction."
    } else {
        "Either the transaction is long on purpose, or its producer hangs."
    };
    let end = match timeout_in_ms {
        Some(ms @ 1..) => format!(" Unless it is committed, the coordinator aborts it in {}.", span_ms(ms)),
        _ => String::new(),
    };
    let describe = shell::with_operand("ottla txn describe", id, "");
    let remedy = format!("{cause}{end} `{describe}` shows it.");
    Blocker { description, remedy, severity: if is_gone { Severity::Warning } else { Severity::Note } }
}

#[test]
fn a_transaction_that_is_being_committed_is_left_to_its_coordinator() {
    for (state, is_unfinished) in [("Ongoing", true), ("PrepareCommit", true), ("CompleteAbort", false)] {
        let listed =
            TransactionState { producer_id: 7, transaction_state: state.into(), ..Default::default() };
        assert_eq!(unfinished_ids([listed]).contains_key(&7), is_unfinished, "{state}");
    }
}
