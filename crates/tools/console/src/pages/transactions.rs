//! The page of open transactions. One that stays open blocks all `read_committed` consumers of its
//! partitions.

use std::collections::BTreeMap;

use client::admin::termination::IN_PROGRESS;
use model::ErrorCode;
use protocol::messages::describe_transactions::{DescribeTransactionsRequest, TransactionState};
use protocol::messages::list_transactions::ListTransactionsRequest;
use serde_json::{Value, json};

use crate::answer::{Failure, Page, describe_error};
use crate::ask::{all, each};
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let topology = Topology::of_all(user).await?;
    let request = ListTransactionsRequest {
        state_filters: IN_PROGRESS.map(Into::into).to_vec(),
        ..ListTransactionsRequest::default()
    };
    let mut requested = Vec::new();
    for (coordinator, response) in all(user, &topology.brokers, &request, &mut missing).await {
        let code = ErrorCode::from_code(response.error_code);
        if code.is_error() {
            missing.add(format!("transactions of broker {}", coordinator.0), describe_error(code));
        }
        let ids: Vec<_> =
            response.transaction_states.into_iter().map(|state| state.transactional_id).collect();
        if !ids.is_empty() {
            let request = DescribeTransactionsRequest {
                transactional_ids: ids,
                ..DescribeTransactionsRequest::default()
            };
            requested.push((coordinator, request));
        }
    }
    let mut found = BTreeMap::new();
    for (coordinator, response) in each(user, requested, &mut missing).await {
        // Skip transactions that have completed since they were listed.
        let open = response
            .transaction_states
            .into_iter()
            .filter(|state| IN_PROGRESS.contains(&&*state.transaction_state));
        found.extend(
            open.map(|state| {
                (state.transactional_id.to_string(), to_json(&state, coordinator.0, user.now()))
            }),
        );
    }
    let body = json!({ "transactions": found.into_values().collect::<Value>() });
    Ok(Page::new(body, user.ottla_command("txn describe"), missing))
}

fn to_json(state: &TransactionState, coordinator: i32, now: i64) -> Value {
    let age = (state.transaction_start_time_ms >= 0).then(|| (now - state.transaction_start_time_ms).max(0));
    let topics =
        state.topics.iter().map(|topic| json!({ "topic": &*topic.topic, "partitions": topic.partitions }));
    json!({
        "id": &*state.transactional_id,
        "state": &*state.transaction_state,
        "producer": state.producer_id,
        "epoch": state.producer_epoch,
        "coordinator": coordinator,
        "age_ms": age,
        "timeout_ms": state.transaction_timeout_ms,
        "topics": topics.collect::<Value>(),
    })
}
