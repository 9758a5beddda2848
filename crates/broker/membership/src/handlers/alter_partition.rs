//! AlterPartition, versions 2 and 3 (KIP-497): a partition leader requests an ISR change. Served on
//! controller listeners.
//!
//! - Version 2 (KIP-841): topic ids; INELIGIBLE_REPLICA for brokers that are fenced or shutting down.
//! - Version 3 (KIP-903): broker epochs, which keep a broker that has since restarted out of the ISR.
//!
//! With a private tagged field, a leader that its followers cannot reach offers to hand over (docs/development/formats.md).
//! With another, a leader with damaged records names its successor.

use std::ops::RangeInclusive;

use controller::{Controller, IsrChange, IsrChanged};
use metadata::LeaderRecoveryState;
use model::{ApiError, BrokerEpoch, BrokerId, LeaderEpoch};
use network::connection::Reply;
use node::context::RequestContext;
use protocol::Decoder;
use protocol::messages::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, RequestPartitionData, RequestTopicData,
    ResponsePartitionData, ResponseTopicData,
};
use protocol::tags;

pub(super) const VERSIONS: RangeInclusive<i16> = 2..=3;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, async |context: RequestContext, request: AlterPartitionRequest| {
        alter(&context.node.controller, &request).await
    })
}

/// Applies the request on this process's controller.
async fn alter(controller: &Controller, request: &AlterPartitionRequest) -> AlterPartitionResponse {
    let node = (BrokerId(request.broker_id), BrokerEpoch(request.broker_epoch));
    let changes: Vec<IsrChange> = request.topics.iter().flat_map(changes).collect();
    let mut results = match controller.alter_partitions(node, changes).await {
        Ok(results) => results.into_iter(),
        Err(error) => {
            return AlterPartitionResponse { error_code: error.code.code(), ..Default::default() };
        }
    };
    let topics = request.topics.iter().map(|topic| ResponseTopicData {
        topic_id: topic.topic_id,
        partitions: topic
            .partitions
            .iter()
            .zip(results.by_ref())
            .map(|(requested, result)| answer(requested, result))
            .collect(),
        ..ResponseTopicData::default()
    });
    AlterPartitionResponse { topics: topics.collect(), ..AlterPartitionResponse::default() }
}

fn changes(topic: &RequestTopicData) -> Vec<IsrChange> {
    let change = |requested: &RequestPartitionData| {
        let with_epochs = requested.new_isr_with_epochs.iter();
        let with_epochs =
            with_epochs.map(|state| (BrokerId(state.broker_id), BrokerEpoch(state.broker_epoch)));
        let without = requested.new_isr.iter().map(|id| (BrokerId(*id), BrokerEpoch(-1)));
        IsrChange {
            topic_id: topic.topic_id,
            partition: requested.partition_index,
            leader_epoch: LeaderEpoch(requested.leader_epoch),
            partition_epoch: requested.partition_epoch,
            isr: with_epochs.chain(without).collect(),
            recovery: if requested.leader_recovery_state == 1 {
                LeaderRecoveryState::Recovering
            } else {
                LeaderRecoveryState::Recovered
            },
            may_hand_over: requested.unknown_tags.has(tags::HAND_OVER),
            successor: requested.unknown_tags.read(tags::SUCCESSOR),
        }
    };
    topic.partitions.iter().map(change).collect()
}

fn answer(requested: &RequestPartitionData, result: Result<IsrChanged, ApiError>) -> ResponsePartitionData {
    let partition_index = requested.partition_index;
    match result {
        Ok(changed) => ResponsePartitionData {
            partition_index,
            leader_id: changed.leader.map_or(-1, |id| id.0),
            leader_epoch: changed.leader_epoch.0,
            isr: changed.isr.iter().map(|id| id.0).collect(),
            leader_recovery_state: changed.recovery as i8,
            partition_epoch: changed.partition_epoch,
            ..ResponsePartitionData::default()
        },
        Err(error) => ResponsePartitionData {
            partition_index,
            error_code: error.code.code(),
            ..ResponsePartitionData::default()
        },
    }
}
