//! DescribeProducers, version 0 (KIP-664): returns a partition's producer state, on the leader or a follower.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use model::{ApiError, ErrorCode, Offset};
use node::clock;
use node::context::{RequestContext, denial};
use node::responses::entries::{Repeats, truncate_topic_name};
use node::responses::response_budget::ResponseBudget;
use node::topics::validate_topic_name;
use protocol::Str;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState, TopicResponse,
};
use replication::{Partition, Topic};
use security::acl::ResourceType;
use storage::producer_state::ProducerEntry;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(
    context: &RequestContext,
    request: DescribeProducersRequest,
) -> DescribeProducersResponse {
    let mut budget = ResponseBudget::new(context);
    let mut answered: HashMap<Str, Repeats<i32>> = HashMap::new();
    let topics = request.topics.into_iter().map(|mut topic| {
        answered.entry(topic.name.clone()).or_default().retain(&mut topic.partition_indexes);
        let indexes = topic.partition_indexes.iter().copied();
        let partitions = match find_topic(context, truncate_topic_name(&topic.name)) {
            Ok(local) => {
                indexes.map(|index| describe(local.partition(index).as_deref(), index, &mut budget)).collect()
            }
            Err(ApiError { code, message }) => {
                // The message may quote the name, and is encoded once per partition.
                let message =
                    message.filter(|text| budget.take(text.len() * indexes.len()).is_ok()).map(Str::from);
                indexes.map(|index| failed(index, code, message.clone())).collect()
            }
        };
        TopicResponse { name: topic.name, partitions, ..TopicResponse::default() }
    });
    DescribeProducersResponse { topics: topics.collect(), ..DescribeProducersResponse::default() }
}

fn find_topic(context: &RequestContext, name: &str) -> Result<Arc<Topic>, ApiError> {
    validate_topic_name(name).map_err(|message| ApiError::new(ErrorCode::InvalidTopicException, message))?;
    if !context.may(ResourceType::Topic, name) {
        return Err(denial(ResourceType::Topic));
    }
    let message = "This server does not host this topic-partition.";
    context
        .node
        .replicas
        .topic(name)
        .ok_or_else(|| ApiError::new(ErrorCode::UnknownTopicOrPartition, message))
}

fn failed(partition_index: i32, error: ErrorCode, error_message: Option<Str>) -> PartitionResponse {
    PartitionResponse {
        partition_index,
        error_code: error.code(),
        error_message,
        ..PartitionResponse::default()
    }
}

fn describe(
    partition: Option<&Partition>,
    partition_index: i32,
    budget: &mut ResponseBudget<'_>,
) -> PartitionResponse {
    let Some(partition) = partition else {
        return failed(partition_index, ErrorCode::UnknownTopicOrPartition, None);
    };
    let producers = partition.open_local(clock::now()).and_then(|log| Ok(log.lock()?.producers()));
    match producers {
        Ok(mut producers) => {
            if let Err(error) = budget.take(2 * size_of::<ProducerState>() * producers.len()) {
                return failed(partition_index, error.code, error.message.map(Str::from));
            }
            producers.sort_by_key(|producer| producer.producer_id);
            let active_producers = producers.iter().map(state).collect();
            PartitionResponse { partition_index, active_producers, ..PartitionResponse::default() }
        }
        Err(error) => failed(partition_index, error.error_code(), None),
    }
}

fn state(producer: &ProducerEntry) -> ProducerState {
    ProducerState {
        producer_id: producer.producer_id.0,
        producer_epoch: i32::from(producer.producer_epoch.0),
        last_sequence: producer.last_sequence(),
        last_timestamp: producer.last_timestamp,
        coordinator_epoch: producer.coordinator_epoch,
        current_txn_start_offset: producer.current_txn_first_offset.unwrap_or(Offset::NONE).0,
        ..ProducerState::default()
    }
}
