//! Validates the batches of topics that check their records against the schema registry.

use std::sync::Arc;

use bytes::Bytes;
use model::{BatchHeader, ErrorCode, LeaderEpoch};
use node::clock;
use node::schema_validation::Rejection;
use protocol::messages::produce::PartitionProduceResponse;
use replication::{Partition, PartitionError};
use storage::log::SchemaValidation;
use storage::producer_state::Verdict;
use storage::validate::ValidBatch;

use super::appender::{Appender, Progress};
use super::errors::{failed, not_appended, not_valid};
use super::validation;

const UNAVAILABLE: &str = "The topic validates schemas, and the schema registry is loading or its topic _schemas has no leader. Retry.";

pub(super) async fn validate(
    appender: &Appender<'_>,
    settings: SchemaValidation,
    partition: &Partition,
    records: &Bytes,
    progress: &mut Progress,
) -> Result<ValidBatch, PartitionProduceResponse> {
    let Appender { context, topic, rules, .. } = appender;
    let index = partition.id().partition;
    let mut screen = Arc::clone(&context.service.validator).screen(topic, settings);
    let validated = validation::validate(context, records, rules, &mut progress.allowance, &mut screen).await;
    let batch = validated.map_err(|invalid| not_valid(context, partition, &invalid))?;
    let is_duplicate = || {
        is_duplicate(partition, &batch.header)
            .map_err(|error| not_appended(partition, index, &error, clock::now()))
    };

    // A retry of an appended batch must get its offset, whatever has changed since: an error would report stored records as lost.
    let mut rejection = None;
    if let Some(suspect) = screen.into_suspect(records)
        && !is_duplicate()?
    {
        rejection = suspect.inspect(&context.resources, &mut progress.catch_up).await.err();
    }
    // The first attempt may have been appended meanwhile, from the producer's previous connection.
    if rejection.is_some() && is_duplicate()? {
        rejection = None;
    }
    match rejection {
        Some(Rejection::Unavailable) => Err(retry_later(index)),
        Some(Rejection::Invalid(invalid)) => Err(not_valid(context, partition, &invalid)),
        None => Ok(batch),
    }
}

/// Every client retries this error, and knows that nothing was written. Kafka uses it when it cannot verify a transaction.
fn retry_later(index: i32) -> PartitionProduceResponse {
    PartitionProduceResponse {
        error_message: Some(UNAVAILABLE.into()),
        ..failed(index, ErrorCode::NotEnoughReplicas)
    }
}

/// Fails if this broker is not the leader, which alone judges records.
fn is_duplicate(partition: &Partition, header: &BatchHeader) -> Result<bool, PartitionError> {
    partition.with_log(LeaderEpoch::NONE, clock::now(), |log, _| {
        Ok(matches!(log.producer_state().check(header), Ok(Verdict::Duplicate(_))))
    })
}
