//! ListTransactions, versions 0 to 2 (KIP-664): lists the transactional ids that this broker coordinates.
//!
//! Version 1 (KIP-994) filters by minimum duration, and version 2 (KIP-1152) by a pattern that must match the
//! whole id. While a shard is loading, the response has an error and no transactions, because a partial list
//! would be mistaken for a complete one.

use std::collections::HashSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::txn::{ListFilter, ListedTransaction, TransactionState, TxnRequest, TxnResponse};
use futures_util::future::join_all;
use model::{ErrorCode, ProducerId};
use network::connection::Reply;
use protocol::messages::list_transactions::{
    ListTransactionsRequest, ListTransactionsResponse, TransactionState as State,
};
use protocol::{Decoder, Str, UnknownTags};
use regex::Regex;
use security::acl::ResourceType;
use topic_pattern::compile_within_limits;

use super::replies::{self, Outcome};
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: ListTransactionsRequest = context.decode(input)?;
    let Ok(pattern) = compile(request.transactional_id_pattern.as_deref().unwrap_or_default()) else {
        return Ok(context.reply(&failed(ErrorCode::InvalidRegularExpression)));
    };
    let mut unknown_state_filters = request.state_filters.clone();
    // Report each unknown state only once.
    let mut named = HashSet::new();
    unknown_state_filters
        .retain(|name| TransactionState::from_name(name).is_none() && named.insert(name.clone()));
    let is_requested =
        |state: &TransactionState| request.state_filters.iter().any(|name| *name == state.name());
    let states = TransactionState::ALL.into_iter().filter(is_requested);
    let filter = ListFilter {
        states: (!request.state_filters.is_empty()).then(|| states.collect()),
        producer_ids: Arc::new(request.producer_id_filters.iter().copied().map(ProducerId).collect()),
        longer_than_ms: Some(request.duration_filter).filter(|&ms| ms >= 0),
    };
    let transactions = &context.service.coordinator;
    let submitted = transactions.submit_to_all(&TxnRequest::List(filter));
    let timeout_ms = transactions.commit_timeout_ms();
    let client = context.clone();
    Ok(context.reply_later(async move {
        let outcomes = join_all(submitted.into_iter().map(|submitted| submitted.outcome(timeout_ms))).await;
        match collect(outcomes, pattern.as_ref()) {
            Ok(mut transaction_states) => {
                let is_seen = |id: &Str| client.may(ResourceType::TransactionalId, id);
                transaction_states.retain(|state| is_seen(&state.transactional_id));
                ListTransactionsResponse {
                    unknown_state_filters,
                    transaction_states,
                    ..ListTransactionsResponse::default()
                }
            }
            Err(error) => failed(error),
        }
    }))
}

/// Compiles a pattern that must match a whole id. An empty pattern gives `None`, which matches all ids.
fn compile(pattern: &str) -> Result<Option<Regex>, String> {
    if pattern.is_empty() {
        return Ok(None);
    }
    // Compile it on its own first, so that it cannot break out of the enclosing group.
    compile_within_limits(pattern)?;
    compile_within_limits(&format!("^(?:{pattern})$")).map(Some)
}

fn collect(outcomes: Vec<Outcome>, pattern: Option<&Regex>) -> Result<Vec<State>, ErrorCode> {
    let mut all: Vec<ListedTransaction> = Vec::new();
    for outcome in outcomes {
        match outcome {
            Ok(TxnResponse::List(listed)) => all.extend(listed),
            Ok(other) => return Err(replies::unexpected(&other)),
            // Leadership moved during the request, so another broker lists those transactions.
            Err(ErrorCode::NotCoordinator) => {}
            Err(error) => return Err(error),
        }
    }
    all.retain(|of| pattern.is_none_or(|pattern| pattern.is_match(&of.transactional_id)));
    all.sort_by(|a, b| a.transactional_id.cmp(&b.transactional_id));
    let state = |of: ListedTransaction| State {
        transactional_id: Str::from(&*of.transactional_id),
        producer_id: of.producer_id.0,
        transaction_state: Str::from_static(of.state.name()),
        unknown_tags: UnknownTags::default(),
    };
    Ok(all.into_iter().map(state).collect())
}

fn failed(error: ErrorCode) -> ListTransactionsResponse {
    ListTransactionsResponse { error_code: error.code(), ..ListTransactionsResponse::default() }
}

#[cfg(test)]
mod tests {
    use super::compile;

    #[test]
    fn a_pattern_matches_ids_as_a_whole() {
        let matches = |pattern: &str, id: &str| compile(pattern).unwrap().unwrap().is_match(id);
        assert!(matches("a|bc", "bc"));
        assert!(!matches("a|bc", "ab"));
        assert!(!matches("a", "xa\n"));
        assert!(matches("a.*", "abc"));
        assert!(compile("").unwrap().is_none());
        for bad in ["(", "a)(", "[", "x{1000000}", &format!("a{}", "{1,}".repeat(240))] {
            assert!(compile(bad).is_err(), "{bad}");
        }
    }
}
