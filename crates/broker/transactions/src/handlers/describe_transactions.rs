//! DescribeTransactions, version 0 (KIP-664): describes the transactions of transactional ids that this
//! broker coordinates.

use std::ops::RangeInclusive;

use coordinator::runtime::Submitted;
use coordinator::txn::{DescribedTransaction, TxnRequest, TxnResponse};
use futures_util::future::join_all;
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::Repeats;
use protocol::messages::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TopicData, TransactionState,
};
use protocol::{Decoder, Str, UnknownTags};
use security::acl::ResourceType;

use super::replies::{self, Outcome};
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let mut request: DescribeTransactionsRequest = context.decode(input)?;
    Repeats::default().retain(&mut request.transactional_ids);
    let transactions = &context.service.coordinator;
    let describe = |transactional_id: &Str| {
        if !context.may(ResourceType::TransactionalId, transactional_id) {
            return Submitted::Done(Err(ErrorCode::TransactionalIdAuthorizationFailed));
        }
        let request = TxnRequest::Describe { transactional_id: transactional_id.clone() };
        transactions.submit(transactional_id, request)
    };
    let submitted: Vec<_> = request.transactional_ids.iter().map(describe).collect();
    let timeout_ms = transactions.commit_timeout_ms();
    let client = context.clone();
    Ok(context.reply_later(async move {
        let outcomes = join_all(submitted.into_iter().map(|submitted| submitted.outcome(timeout_ms))).await;
        let states = request.transactional_ids.into_iter().zip(outcomes);
        DescribeTransactionsResponse {
            transaction_states: states
                .map(|(id, outcome)| filter_visible(&client, state(id, outcome)))
                .collect(),
            ..DescribeTransactionsResponse::default()
        }
    }))
}

fn filter_visible(client: &Context, mut state: TransactionState) -> TransactionState {
    state.topics.retain(|topic| client.may(ResourceType::Topic, &topic.topic));
    state
}

fn state(transactional_id: Str, outcome: Outcome) -> TransactionState {
    let error = match outcome {
        Ok(TxnResponse::Describe(Ok(described))) => return described_state(transactional_id, &described),
        Ok(TxnResponse::Describe(Err(error))) | Err(error) => error,
        Ok(other) => replies::unexpected(&other),
    };
    TransactionState { transactional_id, error_code: error.code(), ..TransactionState::default() }
}

fn described_state(transactional_id: Str, described: &DescribedTransaction) -> TransactionState {
    let mut topics: Vec<TopicData> = Vec::new();
    for id in &described.partitions {
        match topics.last_mut().filter(|last| *last.topic == *id.topic) {
            Some(last) => last.partitions.push(id.partition),
            None => topics.push(TopicData {
                topic: Str::from(&*id.topic),
                partitions: vec![id.partition],
                unknown_tags: UnknownTags::default(),
            }),
        }
    }
    let (producer_id, producer_epoch) = described.producer;
    TransactionState {
        error_code: 0,
        transactional_id,
        transaction_state: Str::from_static(described.state.name()),
        transaction_timeout_ms: described.timeout_ms,
        transaction_start_time_ms: described.started_at.map_or(-1, |at| at.0),
        producer_id: producer_id.0,
        producer_epoch: producer_epoch.0,
        topics,
        unknown_tags: UnknownTags::default(),
    }
}
