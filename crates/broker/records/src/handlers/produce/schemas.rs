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
    let Appender { context, service, topic, rules, .. } = appender;
    let mut screen = service.validator.screen(topic, settings);
    let validated = validation::validate(context, records, rules, &mut progress.allowance, &mut screen).await;
    let batch = validated.map_err(|invalid| appender.refused(partition, index, &invalid, clock::now()))?;
    let (header, key) = (&batch.header, (topic.id, index));
    let history = || {
        History::of(partition, header).map_err(|error| not_appended(partition, index, &error, clock::now()))
    };
    if service.postponed.has_other(key, header) && history()? == History::UnknownProducer {
        return Err(retry_later(index));
    }

    // A retry of an appended batch must get its offset, whatever has changed since: an error would report stored records as lost.
    let mut rejection = None;
    if let Some(suspect) = screen.into_suspect(records)
        && history()? != History::Duplicate
    {
        let inspection = service.validator.inspect(suspect, &context.resources, &mut progress.catch_up);
        rejection = Box::pin(inspection).await.err();
    }
    // The first attempt may have been appended meanwhile, from the producer's previous connection.
    if rejection.is_some() && history()? == History::Duplicate {
        rejection = None;
    }
    match rejection {
        Some(Rejection::Unavailable) => {
            service.postponed.insert(key, header, clock::monotonic());
            Err(retry_later(index))
        }
        Some(Rejection::Invalid(invalid)) => {
            service.postponed.remove(key, header);
            Err(appender.refused(partition, index, &invalid, clock::now()))
        }
        None => {
            service.postponed.remove(key, header);
            Ok(batch)
        }
    }
}

/// Every client retries this error, and knows that nothing was written. Kafka uses it when it cannot verify a transaction.
fn retry_later(index: i32) -> PartitionProduceResponse {
    PartitionProduceResponse {
        error_message: Some(UNAVAILABLE.into()),
        ..failed(index, ErrorCode::NotEnoughReplicas)
    }
}

/// What a log knows of a batch and its producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum History {
    Duplicate,
    /// The log enforces the producer's sequence.
    KnownProducer,
    UnknownProducer,
}

impl History {
    /// Fails if this broker is not the leader, which alone judges records.
    fn of(partition: &Partition, header: &BatchHeader) -> Result<Self, PartitionError> {
        partition.with_log(LeaderEpoch::NONE, clock::now(), |log, _| {
            let producers = log.producer_state();
            Ok(match producers.check(header) {
                Ok(Verdict::Duplicate(_)) => Self::Duplicate,
                _ if producers.contains(header.producer_id) => Self::KnownProducer,
                _ => Self::UnknownProducer,
            })
        })
    }
}
