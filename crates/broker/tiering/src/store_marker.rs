//! Verifies the store's identity by its marker, and writes the marker of a new store.
//!
//! ```text
//! marker present ─────────────────────────▶ verified: segments are copied, and copies count
//! no marker, but copies were made before ─▶ wrong store: no copying, no deletion, local segments are kept
//! no marker, and nothing was ever copied ─▶ the leader of __remote_log_metadata-0 writes the marker
//! ```

use std::sync::Arc;
use std::time::Duration;

use metadata::TopicImage;
use model::{ApiError, ErrorCode, Offset, TopicPartition};
use node::internal_topics::remote_log_metadata::tiered_topic;
use node::topics::REMOTE_LOG_METADATA;
use node::{Node, shards};
use remote_store::RemoteError;

use crate::failure::{Failed, Failure};
use crate::leading::random_id;
use crate::{Tiering, metadata_topic, tiered_partitions};

/// Interval between checks of a verified store, so that its disappearance is logged.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Interval between checks while the store is not verified.
const CHECK_INTERVAL_UNVERIFIED: Duration = Duration::from_secs(1);
/// An error is logged once this many checks in a row have failed. A topic that was just created has no
/// leaders yet.
const LOG_AFTER_FAILURES: u32 = 3;

impl Tiering {
    /// Checks the store periodically. Never returns.
    pub(super) async fn run_store_checks(self: Arc<Self>) {
        let (mut failures, mut last_id) = (0_u32, None);
        loop {
            let Some(node) = self.node.upgrade() else { return };
            let verified = self.verify_store(&node).await;
            let id = self.store.id();
            if id.is_none() || last_id.replace(id) != Some(id) {
                // The copies may be gone or in another store. Keep all local segments until that is known.
                tiered_partitions(&node).iter().for_each(|it| it.set_copied_up_to(Offset::ZERO));
            }
            drop(node);
            failures = if verified.is_ok() { 0 } else { failures.saturating_add(1) };
            if let (Err(error), LOG_AFTER_FAILURES) = (&verified, failures) {
                tracing::warn!(%error, "failed to verify remote storage; uploads and the deletion of uploaded local segments are paused");
            }
            let lasting = verified.as_ref().err().filter(|_| failures >= LOG_AFTER_FAILURES);
            let earlier = self.store_failure.lock().clone();
            *self.store_failure.lock() = lasting.map(|error| Failed::after(earlier.as_ref(), error));
            let is_well = verified.is_ok() && self.store.id().is_some();
            tokio::time::sleep(if is_well {
                CHECK_INTERVAL
            } else {
                self.interval.min(CHECK_INTERVAL_UNVERIFIED)
            })
            .await;
        }
    }

    async fn verify_store(&self, node: &Node) -> Result<(), Failure> {
        let error = match self.store.recheck().await {
            Err(error @ RemoteError::NoStore { .. }) => error,
            seen => return Ok(seen.map(drop)?),
        };
        let image = node.image();
        if tiered_topic(&image).is_none() {
            // No topic needs a store yet.
            return Ok(());
        }
        let Some(topic) = image.topic(REMOTE_LOG_METADATA) else {
            let topic = metadata_topic::new_topic(&node.config, &image);
            return Ok(shards::create(&node.controller_channel, topic).await?);
        };
        if !is_empty(node, topic).await? {
            return Err(error.into());
        }
        let is_leader = topic.partition(0).and_then(|partition| partition.leader) == Some(node.node_id);
        if is_leader && node.may_change_shared_state() {
            let store_id = self.store.mark(random_id()).await?;
            tracing::info!(%store_id, "marked new remote storage as belonging to this cluster");
        }
        Ok(())
    }
}

/// Returns whether the topic never had a record, which means that nothing was ever copied.
async fn is_empty(node: &Node, topic: &TopicImage) -> Result<bool, ApiError> {
    let partitions = (0..).zip(&topic.partitions);
    let partitions =
        partitions.map(|(partition, _)| TopicPartition { topic: Arc::clone(&topic.name), partition });
    let ends = node.end_offsets.get(partitions.collect()).await;
    if ends.len() < topic.partitions.len() {
        return Err(ErrorCode::LeaderNotAvailable.into());
    }
    for end in ends.into_values() {
        if end? > Offset::ZERO {
            return Ok(false);
        }
    }
    Ok(true)
}
