//! The exchange of a replica fetcher with its leader.

use bytes::Bytes;
use model::{BatchHeader, Millis, Offset};
use storage::epoch_cache::LeaderEpochCache;
use storage::log::TieredStart;
use storage::producer_state::ProducerState;
use storage::{CopyPosition, StorageError};
use timebase::Monotonic;

use super::checks::{Bucket, read_local};
use super::damage::Harmed;
use super::replica::{Outcome, partition};
use super::script::Role;
use super::world::World;

impl World {
    pub(super) fn fetch(&mut self, max_bytes: usize) -> Outcome {
        let now = Millis(self.now);
        let is_in_sync = self.is_in_sync(Role::Follower);
        let [leader, node] = &mut self.nodes;
        let follower = &node.replica;
        if let Some(offset) = node.diverges_at() {
            let truncated = follower.log.truncate_to(Offset(offset));
            if matches!(truncated, Err(StorageError::Damaged { .. })) {
                node.harmed.iter_mut().for_each(Harmed::condemn);
            }
            truncated?;
            node.divergence = None;
            return Ok(());
        }
        let is_harmed = leader.harmed.is_some();
        let leader = &leader.replica;
        let offset = follower.lock().log_end_offset();
        let start = leader.lock().earliest_offset();
        let local_start = leader.lock().log_start_offset();
        if offset < start {
            return Ok(follower.log.restart_at(start, now)?);
        }
        if offset < local_start {
            let tiered_start = tiered_start(&self.bucket, start, local_start);
            return Ok(follower.log.restart_after_remote_log(tiered_start, now)?);
        }
        let is_empty = follower.lock().latest_epoch().is_none() || offset == Offset(0);
        let session = (self.leader_epoch, follower.starts);
        let copy = CopyPosition { reader: 2, session, offset, is_empty };
        if is_in_sync {
            leader.lock().release_copy(copy.reader);
        } else if !leader.log.admit_copy(copy, Monotonic(now.0))? {
            if follower.logs.restart_move(&partition()).is_err() {
                follower.logs.discard_future(&partition());
            }
            return Ok(follower.log.restart_at(Offset(0), now)?);
        }
        let mut records = match read_local(&leader.log, offset..Offset(i64::MAX), max_bytes, is_harmed) {
            Err(error) if is_harmed => {
                leader.log.check_disk(&error);
                return Ok(());
            }
            read => read.unwrap(),
        };
        let ends_within_first = BatchHeader::parse(&records).is_ok_and(|first| first.base_offset < offset);
        if ends_within_first && follower.lock().size_bytes() > 0 {
            assert_eq!(offset, start, "the follower ends within a batch");
            follower.log.restart_at(offset, now)?;
        }
        // Kafka's responses can end within a batch.
        records.extend([0; 3]);
        let records = Bytes::from(records);
        if follower.lock().awaits_checkpoint(&records, now) {
            follower.logs.note_in_checkpoints(&follower.log)?;
        }
        let mut log = follower.lock();
        log.delete_records_before(start)?;
        log.append_fetched(records, Offset(self.committed), now)?;
        follower.log.set_high_watermark(log.log_end_offset().min(Offset(self.committed)));
        Ok(())
    }
}

fn tiered_start(bucket: &Bucket, log_start_offset: Offset, leader_local_start: Offset) -> TieredStart {
    let segment = bucket.holding(Offset(leader_local_start.0 - 1));
    let mut epochs = LeaderEpochCache::default();
    for entry in &segment.epochs {
        epochs.assign(entry.epoch, entry.start_offset);
    }
    let producers = ProducerState::decode(&segment.producer_snapshot).unwrap();
    TieredStart { local_log_start_offset: segment.end_offset, log_start_offset, epochs, producers }
}
