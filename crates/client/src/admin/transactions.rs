//! Lists and describes transactions, and aborts hanging ones.

use std::collections::BTreeMap;

use model::BrokerId;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState, TopicRequest,
};
use protocol::messages::describe_transactions::{self as described, DescribeTransactionsRequest};
use protocol::messages::list_transactions::{ListTransactionsRequest, TransactionState};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

use super::coordinators::AtCoordinators;
use super::fan_out::{AtLeaders as _, Entries};
use super::{Answers, Wait, on_all_brokers};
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
    let api = AtCoordinators::<DescribeTransactionsRequest, described::TransactionState> {
        kind: CoordinatorKind::Transaction,
        version_max: i16::MAX,
        request: |transactional_ids| DescribeTransactionsRequest {
            transactional_ids,
            ..DescribeTransactionsRequest::default()
        },
        entries: |response| response.transaction_states,
        status: |state| (state.transactional_id.clone(), state.error_code),
    };
    let found = api.ask(cluster, ids, Wait::ForFailover).await;
    let answers = ids.iter().zip(found).map(|(id, found)| {
        let answer = found.and_then(|(_, state)| {
            ClientError::check(state.error_code, None, || format!("transactional id {id}"))?;
            Ok(state)
        });
        ((*id).to_owned(), answer)
    });
    answers.collect()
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
/// The producer's epoch is out of range, or the leader rejects the request.
pub async fn abort(
    cluster: &Cluster,
    (topic, partition): (&str, i32),
    producer: &ProducerState,
) -> Result<(), ClientError> {
    let epoch = producer.producer_epoch;
    let producer_epoch = i16::try_from(epoch)
        .map_err(|_| ClientError::Invalid(format!("producer epoch {epoch} is out of range")))?;
    let marker = WritableTxnMarker {
        producer_id: producer.producer_id,
        producer_epoch,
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
    type Entry = PartitionResponse;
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

    fn entries<'a>(
        response: &'a DescribeProducersResponse,
        _: &[&'a Self::Item],
    ) -> Entries<'a, Self::Entry> {
        let topics = response.topics.iter();
        topics
            .flat_map(|topic| {
                topic.partitions.iter().map(|entry| ((&*topic.name, entry.partition_index), entry))
            })
            .collect()
    }

    fn answer(found: &Self::Entry, item: &Self::Item) -> Result<Vec<ProducerState>, ClientError> {
        let what = || format!("producers of {}-{}", item.0, item.1);
        ClientError::check(found.error_code, found.error_message.as_deref(), what)?;
        Ok(found.active_producers.clone())
    }
}
