//! Copies the sealed segments of a log that this broker leads to remote storage.
//!
//! ```text
//! found ─▶ CopyStarted ─▶ objects written ─▶ CopyFinished ─▶ the next one
//! ```

use std::sync::Arc;

use bytes::Bytes;
use model::{Offset, Uuid};
use network::file_work;
use node::clock;
use remote_store::{RemoteEvent, RemoteSegment, SegmentFiles, SegmentState, epochs_between};
use replication::PartitionOffsets;
use storage::log::{Log, SegmentToCopy};
use storage::scrub::check_before_upload;

use super::{Failure, LeaderPass, random_id};
use crate::key_of;

impl LeaderPass<'_> {
    /// Copies all segments that are due.
    pub(super) async fn copy_all(&self) -> Result<(), Failure> {
        loop {
            self.note_copied().await?;
            if self.partition.copy_lag() == (0, 0) {
                return Ok(());
            }
            // No file or producer state is held while waiting.
            let _permit = self.tiering.copying.acquire().await;
            let from = self.note_copied().await?;
            let (partition, epoch) = (Arc::clone(self.partition), self.epoch);
            let find = move || {
                let now = clock::now();
                while !partition.with_log(epoch, now, |log, _| log.prepare_copy(from))? {}
                let next = |log: &mut Log, offsets: PartitionOffsets| {
                    log.next_to_copy(from, offsets.last_stable_offset, now)
                };
                let segment = partition.with_log(epoch, now, next)?;
                match segment.as_ref().map(check_before_upload) {
                    // The log has the damage examined.
                    Some(Err(error)) => partition.with_log(epoch, now, |_, _| Err(error)),
                    Some(Ok(())) | None => Ok(segment),
                }
            };
            let Some(segment) = file_work::run(find).await? else { return Ok(()) };
            self.copy(segment).await?;
            // A backlog can take hours, in which an earlier failure must not be reported.
            self.tiering.lag_warning.lock().uploaded(&key_of(self.partition));
        }
    }

    async fn copy(&self, segment: SegmentToCopy) -> Result<(), Failure> {
        let SegmentToCopy { base_offset, end_offset, last_written, epochs, file, size_bytes, .. } = segment;
        let store_id = self.tiering.store_of(self.partition).await?;
        let copy = RemoteSegment {
            id: random_id(),
            start_offset: base_offset,
            last_offset: Offset(end_offset.0 - 1),
            max_timestamp: last_written.0,
            size_bytes: u32::try_from(size_bytes).unwrap_or(u32::MAX),
            leader_epochs: epochs_between(&epochs, base_offset, end_offset),
            is_txn_index_empty: segment.aborted.is_empty(),
            state: SegmentState::CopyStarted,
            broker_id: self.node.node_id,
            event_timestamp: clock::now(),
            custom_metadata: RemoteSegment::metadata_of_store(store_id),
        };
        let files = SegmentFiles {
            log: file,
            aborted: segment.aborted,
            producer_snapshot: Bytes::from(segment.producer_snapshot),
            leader_epochs: epochs,
        };
        let counters = &self.tiering.counters;
        counters.copy_requests.add(1);
        self.check()?;
        let copy = if let Some(id) = self.unfinished_copy(&copy) {
            RemoteSegment { id, ..copy }
        } else {
            self.tiering.write(&self.node.config, &self.id, RemoteEvent::Segment(copy.clone())).await?;
            copy
        };
        match self.tiering.store.copy(&self.id, &copy, files).await {
            Ok(bytes) => counters.copy_bytes.add(bytes),
            Err(error) => {
                counters.copy_errors.add(1);
                return Err(error.into());
            }
        }
        self.check()?;
        self.tiering.update(&self.node, &self.id, copy.id, SegmentState::CopyFinished).await?;
        tracing::debug!(partition = %self.id, %base_offset, %end_offset, size_bytes, "segment copied to remote storage");
        Ok(())
    }

    /// Returns the id of an identical copy that this broker started but failed to finish. Without reusing it,
    /// a store that rejects all writes would add a permanent metadata record for every attempt.
    fn unfinished_copy(&self, copy: &RemoteSegment) -> Option<Uuid> {
        self.tiering.remote_state.with(key_of(self.partition), |remote_state| {
            let is_same = |begun: &RemoteSegment| {
                *copy == RemoteSegment { id: copy.id, event_timestamp: copy.event_timestamp, ..begun.clone() }
            };
            remote_state.unfinished(|_| false).iter().find(|begun| is_same(begun)).map(|begun| begun.id)
        })
    }
}
