//! What the commands that write many records share: batch sizes that the topic accepts, and an orderly end.

use std::time::Duration;

use client::admin::configs::{self, Details, Resource, ResourceKind};
use client::{ClientError, Cluster, DeliveryStatus, Producer, ProducerOptions};
use tokio::time::timeout;

use crate::common::Common;
use crate::interrupt::Interrupts;
use crate::ui::Output;

/// Time limits after a signal, for sending the queued records and then for the responses. Together they are below the ten seconds
/// after which Docker kills a process.
const DRAIN_TIME: Duration = Duration::from_secs(3);
const RESPONSE_TIME: Duration = Duration::from_secs(5);

/// Returns a topic's `max.message.bytes`, unless the topic does not exist yet or the user may not read its settings.
pub async fn message_bytes_max(cluster: &Cluster, topic: &str) -> Option<usize> {
    let resource = [Resource::new(ResourceKind::Topic, topic)];
    usize::try_from(setting(cluster, &resource, "max.message.bytes").await?).ok()
}

/// Returns a numeric setting of a resource, if it can be read.
pub async fn setting(cluster: &Cluster, resource: &[Resource; 1], key: &str) -> Option<u64> {
    let (_, settings) = configs::describe_with(cluster, resource, Details::default()).await.pop()?;
    settings.ok()?.into_iter().find(|setting| &*setting.name == key)?.value?.parse().ok()
}

/// Returns options with which batches fit `message_bytes_max`, and a record is retried for twice the request timeout.
pub fn producer_options(cluster: &Cluster, message_bytes_max: Option<usize>) -> ProducerOptions {
    let usual = ProducerOptions::default();
    ProducerOptions {
        // The producer estimates sizes, and compression can enlarge a batch.
        batch_bytes: message_bytes_max.map_or(usual.batch_bytes, |max| usual.batch_bytes.min(max / 4 * 3)),
        delivery_timeout: cluster
            .options()
            .request_timeout
            .saturating_mul(2)
            .min(Duration::from_secs(86_400)),
        ..usual
    }
}

/// Gives the queued records a moment to be written, and stops the producer. A delivery that is still pending afterwards is in flight,
/// and its outcome is unknown.
pub async fn wind_down(producer: &Producer, interrupts: &mut Interrupts) {
    _ = interrupts.until_repeated(timeout(DRAIN_TIME, producer.flush())).await;
    producer.stop();
    _ = interrupts.until_repeated(timeout(RESPONSE_TIME, producer.flush())).await;
}

/// Returns the error with which a delivery failed. One that was cancelled has none.
pub fn error_of(status: DeliveryStatus) -> Option<ClientError> {
    match status {
        DeliveryStatus::Rejected(error) | DeliveryStatus::Failed(error) => Some(error),
        DeliveryStatus::Unknown(error) => error,
        DeliveryStatus::Pending | DeliveryStatus::Written(_) | DeliveryStatus::Cancelled => None,
    }
}

/// Returns whether stdout will lack the sentence that says how many records were written.
pub fn hides_text(common: &Common) -> bool {
    common.quiet || !matches!(common.output, Output::Table | Output::Wide)
}
