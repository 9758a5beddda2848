//! Lists and describes transactions, and aborts hanging ones.

use std::collections::BTreeMap;

use model::BrokerId;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, ProducerState, TopicRequest,
};
use protocol::messages::describe_transactions::{self as described, DescribeTransactionsRequest};
use protocol::messages::list_transactions::{ListTransactionsRequest, TransactionState};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

use super::fan_out::AtLeaders as _;
use super::{Answers, on_all_brokers};
use crate::{ClientError, Cluster, CoordinatorKind};

/// Lists all transactional IDs, sorted, each with its coordinator.
///
/// # Errors
/// A broker does not respond.
pub async fn list(cluster: &Cluster) -> Result<Vec<(BrokerId, TransactionState)>, ClientError> {
    let mut found = Vec::new();
    for (broker, answer) in on_all_brokers(cluster, &ListTransactionsRequest::default()).await? {
        let answer = answer?;
        ClientError::check(answer.error_code, None, || format!("the transactions of broker {broker}"))?;
        found.extend(answer.transaction_states.into_iter().map(|state| (broker, state)));
    }
    found.sort_by(|(_, a), (_, b)| a.transactional_id.cmp(&b.transactional_id));
    Ok(found)
}

/// Describes each transactional ID.
pub async fn describe(cluster: &Cluster, ids: &[&str]) -> Answers<described::TransactionState> {
    let mut answers = Vec::with_capacity(ids.len());
    for id in ids {
        let request = DescribeTransactionsRequest {
            transactional_ids: vec![(*id).into()],
            ..DescribeTransactionsRequest::default()
        };
        let response = cluster.send_to_coordinator(CoordinatorKind::Transaction, id, &request).await;
        let answer = response.and_then(|response| {
            let found = response.transaction_states.into_iter().next();
            let found = found.ok_or_else(|| ClientError::Invalid(format!("no response for {id}")))?;
            ClientError::check(found.error_code, None, || format!("transactional id {id}"))?;
            Ok(found)
        });
        answers.push(((*id).to_owned(), answer));
    }
    answers
}

/// Returns each partition's active producers and the start offsets of their open transactions.
pub async fn producers(
    cluster: &Cluster,
    partitions: &[(String, i32)],
) -> Vec<Result<Vec<ProducerState>, ClientError>> {
    ProducersQuery.ask(cluster, partitions).await
}

/// Aborts a hanging transaction in one partition, using the producer state that its leader reported.
///
/// # Errors
/// The leader rejects the request.
pub async fn abort(
    cluster: &Cluster,
    (topic, partition): (&str, i32),
    producer: &ProducerState,
) -> Result<(), ClientError> {
    let marker = WritableTxnMarker {
        producer_id: producer.producer_id,
        producer_epoch: i16::try_from(producer.producer_epoch).unwrap_or(i16::MAX),
        transaction_result: false,
        coordinator_epoch: producer.coordinator_epoch.max(0),
        topics: vec![WritableTxnMarkerTopic {
            name: topic.into(),
            partition_indexes: vec![partition],
            ..WritableTxnMarkerTopic::default()
        }],
        ..WritableTxnMarker::default()
    };
    let request = WriteTxnMarkersRequest { markers: vec![marker], ..WriteTxnMarkersRequest::default() };
    let leader = cluster.leader(topic, partition).await?;
    let response = cluster.send_to(leader, &request).await?;
    let partitions = response.markers.iter().flat_map(|m| &m.topics).flat_map(|topic| &topic.partitions);
    partitions.into_iter().try_for_each(|answer| {
        ClientError::check(answer.error_code, None, || format!("the transaction in {topic}-{partition}"))
    })
}

struct ProducersQuery;

impl super::fan_out::AtLeaders for ProducersQuery {
    type Item = (String, i32);
    type Request = DescribeProducersRequest;
    type Answer = Vec<ProducerState>;

    fn partition(item: &Self::Item) -> (&str, i32) {
        (&item.0, item.1)
    }

    fn request(&self, items: &[&Self::Item]) -> DescribeProducersRequest {
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        items.iter().for_each(|(topic, index)| topics.entry(topic).or_default().push(*index));
        let topic = |(name, partition_indexes): (&str, _)| TopicRequest {
            name: name.into(),
            partition_indexes,
            ..TopicRequest::default()
        };
        DescribeProducersRequest {
            topics: topics.into_iter().map(topic).collect(),
            ..DescribeProducersRequest::default()
        }
    }

    fn answer(
        response: &DescribeProducersResponse,
        item: &Self::Item,
    ) -> Option<Result<Vec<ProducerState>, ClientError>> {
        let topic = response.topics.iter().find(|topic| topic.name == *item.0)?;
        let found = topic.partitions.iter().find(|found| found.partition_index == item.1)?;
        let what = || format!("producers of {}-{}", item.0, item.1);
        let checked = ClientError::check(found.error_code, found.error_message.as_deref(), what);
        Some(checked.map(|()| found.active_producers.clone()))
    }
}
