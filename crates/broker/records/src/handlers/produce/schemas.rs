//! Validates the batches of topics that check their records against the schema registry.

use bytes::Bytes;
use model::{BatchHeader, ErrorCode, LeaderEpoch};
use node::clock;
use protocol::messages::produce::PartitionProduceResponse;
use registry::Rejection;
use replication::{Partition, PartitionError};
use storage::log::SchemaValidation;
use storage::producer_state::Verdict;
use storage::validate::ValidBatch;

use super::{Appender, Progress, failed, not_appended, validation};

const UNAVAILABLE: &str = "The topic validates schemas, and the schema registry is loading or its topic _schemas has no leader. Retry.";

pub(super) async fn validate(
    appender: &Appender<'_>,
    settings: SchemaValidation,
    (partition, index): (&Partition, i32),
    records: &Bytes,
    progress: &mut Progress,
) -> Result<ValidBatch, PartitionProduceResponse> {
    let Appender { context, validator, topic, rules, .. } = appender;
    let mut screen = validator.screen(topic, settings);
    let validated = validation::validate(context, records, rules, &mut progress.allowance, &mut screen).await;
    let batch = validated.map_err(|invalid| appender.refused(partition, index, &invalid, clock::now()))?;
    let Some(suspect) = screen.into_suspect(records) else { return Ok(batch) };

    // A retry of an appended batch must get its offset, whatever has changed since: an error would report stored records as lost.
    let is_retry = || {
        is_duplicate(partition, &batch.header)
            .map_err(|error| not_appended(partition, index, &error, clock::now()))
    };
    if is_retry()? {
        return Ok(batch);
    }
    let inspected = Box::pin(validator.inspect(suspect, &context.resources, &mut progress.catch_up)).await;
    let Err(rejection) = inspected else { return Ok(batch) };
    // The first attempt may have been appended meanwhile, from the producer's previous connection.
    if is_retry()? {
        return Ok(batch);
    }
    Err(match rejection {
        Rejection::Invalid(invalid) => appender.refused(partition, index, &invalid, clock::now()),
        // Every client retries this error, and knows that nothing was written. Kafka uses it when it cannot verify a transaction.
        Rejection::Unavailable => PartitionProduceResponse {
            error_message: Some(UNAVAILABLE.into()),
            ..failed(index, ErrorCode::NotEnoughReplicas)
        },
    })
}

/// Returns whether the log already has the batch. Fails if this broker is not the leader, which alone judges records.
fn is_duplicate(partition: &Partition, header: &BatchHeader) -> Result<bool, PartitionError> {
    partition.with_log(LeaderEpoch::NONE, clock::now(), |log, _| {
        Ok(matches!(log.producer_state().check(header), Ok(Verdict::Duplicate(_))))
    })
}
