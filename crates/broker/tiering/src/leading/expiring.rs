//! Retention in remote storage: advances the log start offset and deletes the segments below it.

use std::sync::Arc;

use model::Offset;
use network::file_work;
use node::clock;
use remote_store::{RemoteLog, RemotePartition, Retention};
use replication::PartitionOffsets;

use super::{Failure, LeaderPass, View};
use crate::{key_of, log_start};

impl LeaderPass<'_> {
    /// Deletes the segments made obsolete by `retention.*` or DeleteRecords.
    pub(super) async fn delete_expired(&self, view: &View) -> Result<(), Failure> {
        let log = self.remote_log(&view.epochs);
        self.repair_start(view.offsets, &log).await?;
        let (offsets, config) = (view.offsets, &view.config);
        let Some(end) = log.end_offset() else { return Ok(()) };
        let now = self.node.retention_now().for_ages();
        let is_limited = config.cleanup_policy.delete;
        let retention_bytes = u64::try_from(config.retention_bytes).ok().filter(|_| is_limited);
        let local_only_bytes = match retention_bytes {
            Some(_) => self.committed_bytes_from(end, offsets.high_watermark).await?,
            None => 0,
        };
        let mut expired = log.expired(&Retention {
            retention_ms: Some(config.retention_ms).filter(|ms| is_limited && *ms >= 0),
            retention_bytes,
            now,
            log_start_offset: offsets.log_start_offset,
            local_only_bytes,
        });
        if let Some(wanted) = expired.log_start_offset
            && let up_to = log_start::releasable(&self.node, self.partition, self.epoch, wanted).await?
            && up_to < wanted
        {
            let log_start_offset = up_to.max(offsets.log_start_offset);
            expired = log.expired(&Retention {
                retention_ms: None,
                retention_bytes: None,
                now,
                log_start_offset,
                local_only_bytes,
            });
        }
        match expired.log_start_offset {
            // A new leader's high watermark may still be too low, and the log cannot start above it.
            Some(start) if start > offsets.high_watermark => Ok(()),
            Some(start) => {
                if !log_start::may_expire(&self.node, &self.id, self.epoch, config).await? {
                    // The next pass uses the current leadership and settings.
                    return Ok(());
                }
                self.raise_start(start).await?;
                self.delete(&expired.segments).await
            }
            None => Ok(()),
        }
    }

    /// Repairs a stale log start offset. If this broker became leader without learning of another broker's
    /// deletions, its log claims records that no longer exist, and their readers would wait forever.
    async fn repair_start(&self, offsets: PartitionOffsets, log: &RemoteLog) -> Result<(), Failure> {
        let (from, local_start) = (offsets.log_start_offset, offsets.local_log_start_offset);
        let first = log.start_offset().map_or(local_start, |start| start.min(local_start));
        if from >= first {
            return Ok(());
        }
        // Advance only over recorded deletions: further copies may exist whose metadata was lost.
        let deleted_up_to =
            self.tiering.remote_state.with(key_of(self.partition), RemotePartition::deleted_up_to);
        let start = first.min(deleted_up_to);
        if from < start && !self.has_copies_between(from, start) {
            self.raise_start(start).await?;
        }
        if start < first {
            tracing::warn!(partition = %self.id, from = %start.max(from), to = %first, "records are neither on this disk nor known to be in remote storage; to start the log after them, \
                 use kafka-delete-records.sh");
        }
        Ok(())
    }

    /// Returns whether any known copy overlaps the range, even one from a divergent history.
    fn has_copies_between(&self, from: Offset, to: Offset) -> bool {
        self.tiering.remote_state.with(key_of(self.partition), |remote_state| {
            remote_state.finished().any(|it| it.start_offset < to && it.end_offset() > from)
        })
    }

    async fn committed_bytes_from(&self, offset: Offset, high_watermark: Offset) -> Result<u64, Failure> {
        let (partition, epoch) = (Arc::clone(self.partition), self.epoch);
        let sum = move || {
            partition.with_log(epoch, clock::now(), |log, _| log.committed_bytes_from(offset, high_watermark))
        };
        Ok(file_work::run(sum).await?)
    }

    /// Raises the log start offset and waits until that is durable.
    pub(super) async fn raise_start(&self, offset: Offset) -> Result<(), Failure> {
        self.check()?;
        log_start::raise(self.partition, offset).await
    }
}
