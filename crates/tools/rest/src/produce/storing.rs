//! Stores the encoded records of a request, and finds out what has happened to each.

use std::sync::Arc;

use bytes::Bytes;
use client::{Delivered, Delivery, DeliveryStatus, NewRecord, Topic};
use supervisor::Task;
use tokio::runtime::Handle;
use tokio::time::timeout_at;

use crate::call::{Call, RECORD_BYTES, REQUEST_BYTES};
use crate::caller::Client;
use crate::failure::{Failure, KAFKA_RETRIABLE_ERROR, TOPIC_NOT_FOUND};
use crate::resources::Reservation;

pub(super) type Outcome = Result<Delivered, Failure>;

/// Whether a request's records depend on each other.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Grouping {
    /// A record without a partition fails all. One that a broker rejects fails those of its batch.
    Together,
    Separate,
}

/// Queued records. Their memory stays reserved until they have an outcome, even if the request has ended.
struct InFlight {
    client: Arc<Client>,
    deliveries: Vec<Delivery>,
    memory: Reservation,
}

/// Writes records with `acks=all`, and returns the outcome of each. If this fails as a whole, nothing was sent.
pub(super) async fn store(
    mut call: Call<'_>,
    records: Vec<NewRecord>,
    grouping: Grouping,
) -> Result<Vec<Outcome>, Failure> {
    let client = Arc::clone(&call.client);
    let Some(name) = records.first().map(|record| Arc::clone(&record.topic)) else { return Ok(Vec::new()) };
    if let Some(time) = client.writer.producer().throttle_time() {
        return Err(Failure::throttled(time));
    }
    // The records exist in a batch and in a request frame, and briefly as they are now.
    let bytes: usize = records.iter().map(size_bytes).sum();
    let needed = REQUEST_BYTES + RECORD_BYTES * records.len() + 3 * bytes;
    call.body = Bytes::new();
    client.resources.resize(&mut call.memory, needed, bytes).await?;
    let cached = client.writer.cached_topic(&name);
    let topic =
        match cached.filter(|topic| records.iter().all(|record| check_partition(topic, record).is_ok())) {
            Some(topic) => topic,
            None => timeout_at(call.deadline, Box::pin(client.writer.load_topic(&name))).await.map_err(
                |_| Failure::unavailable(format!("timed out looking up topic {name}; nothing was stored")),
            )??,
        };
    let checks: Vec<_> = records.iter().map(|record| check_partition(&topic, record)).collect();
    let producer = client.writer.producer();
    let deliveries = if grouping == Grouping::Together {
        if let Some((index, Err(failure))) = checks.iter().enumerate().find(|(_, check)| check.is_err()) {
            return Err(failure.clone().within(format_args!("record {index}")));
        }
        producer.send_group(&topic, &records)
    } else {
        let valid = records.chunks(1).zip(&checks).filter(|(_, check)| check.is_ok());
        valid.flat_map(|(record, _)| producer.send_group(&topic, record)).collect()
    };
    drop(records);
    let mut in_flight = InFlight { client, deliveries, memory: call.memory };
    _ = timeout_at(call.deadline, settle(&mut in_flight.deliveries)).await;
    let mut statuses = in_flight.deliveries.iter().map(Delivery::status);
    let outcomes: Vec<Outcome> =
        checks.into_iter().map(|check| check.and_then(|()| outcome(statuses.next()))).collect();
    if outcomes.iter().any(|outcome| outcome.as_ref().is_err_and(|failure| failure.code == TOPIC_NOT_FOUND)) {
        in_flight.client.writer.forget_topic(&name);
    }
    Ok(outcomes)
}

/// Returns the failure that decides a request's status: one whose record may be stored, or else one that a retry may not have.
pub(super) fn decisive_failure(outcomes: &[Outcome]) -> Option<&Failure> {
    outcomes.iter().filter_map(|outcome| outcome.as_ref().err()).max_by_key(|failure| failure.status)
}

pub(super) fn size_bytes(record: &NewRecord) -> usize {
    let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    let headers = record.headers.iter().map(|header| size_of_val(header) + header.0.len() + len(&header.1));
    len(&record.key) + len(&record.value) + headers.sum::<usize>()
}

fn check_partition(topic: &Topic, record: &NewRecord) -> Result<(), Failure> {
    let missing = record.partition.filter(|index| topic.partition(*index).is_none());
    missing.map_or(Ok(()), |index| Err(Failure::no_partition(topic, index)))
}

async fn settle(deliveries: &mut [Delivery]) {
    for delivery in deliveries {
        delivery.settled().await;
    }
}

fn outcome(status: Option<DeliveryStatus>) -> Outcome {
    let cause = match status {
        Some(DeliveryStatus::Written(delivered)) => return Ok(delivered),
        Some(DeliveryStatus::Rejected(error) | DeliveryStatus::Failed(error)) => return Err(error.into()),
        Some(DeliveryStatus::Unknown(Some(error))) => error.to_string(),
        _ => "timed out waiting for the brokers".to_owned(),
    };
    Err(Failure::new(504, KAFKA_RETRIABLE_ERROR, format!("the record may have been stored: {cause}")))
}

impl Drop for InFlight {
    fn drop(&mut self) {
        let is_pending = self.deliveries.iter().any(|delivery| delivery.status() == DeliveryStatus::Pending);
        if is_pending && Handle::try_current().is_ok() {
            let mut deliveries = std::mem::take(&mut self.deliveries);
            let held = (Arc::clone(&self.client), std::mem::take(&mut self.memory));
            Task::isolated("rest-delivery").spawn(async move {
                settle(&mut deliveries).await;
                drop(held);
            });
        }
    }
}
