//! Enforces `retention.ms` while this broker has not verified the store since startup, and so neither copies
//! nor deletes there.
//!
//! `__remote_log_metadata` records the age of the copies. Once the log start offset is past them, local
//! retention handles the rest of the log. The objects are deleted when the store is back.

use std::sync::Arc;

use network::file_work;
use node::clock;
use remote_store::Retention;
use replication::Partition;

use crate::failure::Failure;
use crate::{Tiering, id_of, key_of, log_start};

impl Tiering {
    /// Advances the start offset of a log that this broker leads past its expired copies.
    pub(super) async fn expire_without_store(&self, partition: &Arc<Partition>) {
        if let Err(error) = self.advance_past_expired_copies(partition).await {
            tracing::debug!(partition = %partition.id(), %error, "failed to delete expired records; will retry");
        }
    }

    async fn advance_past_expired_copies(&self, partition: &Arc<Partition>) -> Result<(), Failure> {
        let Some(node) = self.node.upgrade() else { return Ok(()) };
        let (_, epoch) = partition.leader();
        let inspected = Arc::clone(partition);
        let inspect = move || {
            inspected.with_log(epoch, clock::now(), |log, offsets| {
                Ok((offsets, log.epochs().clone(), log.config().clone()))
            })
        };
        let (offsets, epochs, config) = file_work::run(inspect).await?;
        let start = offsets.log_start_offset;
        let retention_ms = Some(config.retention_ms).filter(|ms| config.cleanup_policy.delete && *ms >= 0);
        if retention_ms.is_none() || start >= offsets.local_log_start_offset {
            return Ok(());
        }
        let id = id_of(partition);
        let replayed = self.catch_up(&node, &id).await?;
        let log = self.remote_state.log(key_of(partition), &epochs);
        // Segments that are not known may be too recent to expire.
        if log.holding(start).is_none() {
            return Ok(());
        }
        let expired = log.expired(&Retention {
            retention_ms,
            retention_bytes: None,
            now: node.retention_now().for_ages(),
            log_start_offset: start,
            local_only_bytes: 0,
        });
        let is_possible = |to: &_| *to > start && *to <= offsets.high_watermark;
        let Some(to) = expired.log_start_offset.filter(is_possible) else { return Ok(()) };
        if log_start::releasable(&node, partition, epoch, to).await? < to
            || !log_start::may_expire(&node, &id, epoch, &config).await?
            || !self.position.is_still_valid(replayed)
        {
            return Ok(());
        }
        log_start::raise(partition, to).await
    }
}
