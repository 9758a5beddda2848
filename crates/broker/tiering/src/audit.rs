//! Reports the uploads and remote deletions that are due, and the size of each topic in remote storage.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::{Millis, Offset};
use network::file_work;
use node::duties::{Cause, Due, Duty, GRACE};
use node::topics::REMOTE_LOG_METADATA;
use node::{Node, clock};
use remote_store::{RemotePartition, RemoteSegment, SegmentState};
use replication::Partition;
use supervisor::Task;
use timebase::Now;

use crate::failure::Failed;
use crate::leading::copied_up_to;
use crate::position::Replayed;
use crate::{Tiering, id_of, key_of, tiered_partitions};

const INTERVAL_MAX: Duration = Duration::from_secs(10);

/// By topic, the bytes of the partitions that this broker leads. `None` until it has replayed their metadata.
pub(crate) type RemoteSizes = BTreeMap<Arc<str>, Option<u64>>;

impl Tiering {
    /// Never returns.
    pub(super) async fn run_audits(self: Arc<Self>) {
        let mut replayed = BTreeMap::new();
        loop {
            let Some(node) = self.node.upgrade() else { return };
            let mut led = tiered_partitions(&node);
            led.retain(|it| it.leader().0 == Some(node.node_id));
            let led = self.replay_once(&node, led, &mut replayed).await;
            let this = Arc::clone(&self);
            drop(file_work::begin(Task::restarted("tiering-audit"), move || this.audit(&node, &led)).await);
            tokio::time::sleep(self.interval.min(INTERVAL_MAX)).await;
        }
    }

    /// Returns each partition, and whether this broker knows its remote segments.
    async fn replay_once(
        &self,
        node: &Node,
        partitions: Vec<Arc<Partition>>,
        replayed: &mut BTreeMap<i32, Replayed>,
    ) -> Vec<(Arc<Partition>, bool)> {
        let image = node.image();
        let Some(topic) = image.topic(REMOTE_LOG_METADATA) else {
            return partitions.into_iter().map(|it| (it, true)).collect();
        };
        let index_of =
            |partition: &Arc<Partition>| id_of(partition).metadata_partition(topic.partition_count());
        replayed.retain(|_, it| self.position.is_still_valid(*it));
        let missing: BTreeSet<i32> =
            partitions.iter().map(index_of).filter(|it| !replayed.contains_key(it)).collect();
        if !missing.is_empty() {
            missing.iter().for_each(|index| self.position.follow(*index));
            let caught_up = self.catch_up_with(node, topic, &missing).await;
            replayed.extend(caught_up.into_iter().filter_map(|(index, it)| Some((index, it.ok()?))));
        }
        partitions.iter().map(|it| (Arc::clone(it), replayed.contains_key(&index_of(it)))).collect()
    }

    fn audit(&self, node: &Node, led: &[(Arc<Partition>, bool)]) {
        let now = Now { wall: clock::now(), monotonic: clock::monotonic() };
        let store_failure = self.store_failure.lock().clone();
        let (mut uploads, mut deletions, mut sizes) = (Vec::new(), Vec::new(), RemoteSizes::new());
        for (partition, is_known) in led {
            let size_of =
                |state: &RemotePartition| state.finished().map(|it| u64::from(it.size_bytes)).sum::<u64>();
            let own_size = is_known.then(|| self.remote_state.with(key_of(partition), size_of));
            let size = sizes.entry(Arc::clone(&partition.id().topic)).or_insert(Some(0));
            *size = size.zip(own_size).map(|(sum, own)| sum + own);
            if self.may_write(node) {
                let failed =
                    self.lag_warning.lock().failure(&key_of(partition)).or_else(|| store_failure.clone());
                uploads.extend(self.due_upload(partition, failed.as_ref(), now.wall));
                deletions.extend(failed.and_then(|failed| self.due_deletion(partition, &failed, now.wall)));
            }
        }
        let leftovers = self.failed_leftovers.lock().clone();
        deletions.extend(leftovers.into_iter().map(|(partition, failed)| Due {
            partition,
            since: failed.since,
            cause: failed.cause(),
        }));
        *self.remote_sizes.lock() = sizes;
        let patience = GRACE.saturating_add(self.interval);
        node.duties.update(Duty::Upload, uploads, patience, now);
        node.duties.update(Duty::RemoteDeletion, deletions, patience, now);
    }

    fn due_upload(&self, partition: &Partition, failed: Option<&Failed>, now: Millis) -> Option<Due> {
        if partition.copy_lag() == (0, 0) {
            return None;
        }
        let (start, epochs) = partition.local_start()?;
        let from = copied_up_to(&self.remote_state.log(key_of(partition), &epochs), start, |_| true);
        let (_, epoch) = partition.leader();
        let work =
            partition.with_log(epoch, now, |log, offsets| log.due_upload(from, offsets.high_watermark, now));
        let cause = failed.filter(|it| !it.has_uploaded).map_or(Cause::Unknown, Failed::cause);
        Some(Due::of_log(partition.id(), work.ok()??, cause))
    }

    /// Returns the oldest remote deletion that is due. Only a failure delays one, so other partitions need no check.
    fn due_deletion(&self, partition: &Partition, failed: &Failed, now: Millis) -> Option<Due> {
        let (_, epoch) = partition.leader();
        let limits = partition
            .with_log(epoch, now, |log, offsets| Ok((offsets.log_start_offset, log.config().retention_ms)));
        let (start, retention_ms): (Offset, i64) = limits.ok()?;
        let due_since = |segment: &Arc<RemoteSegment>| {
            if segment.state == SegmentState::DeleteStarted {
                return Some(segment.event_timestamp);
            }
            // The time of a deletion by size or on request is not recorded.
            let expiry =
                (retention_ms >= 0).then(|| Millis(segment.max_timestamp.saturating_add(retention_ms)));
            let since = expiry.unwrap_or(failed.since).min(failed.since).max(segment.event_timestamp);
            (segment.end_offset() <= start).then_some(since)
        };
        let segments = self.remote_state.with(key_of(partition), RemotePartition::segments);
        let since = segments.iter().filter_map(due_since).min()?;
        Some(Due { partition: partition.id().to_string(), since, cause: failed.cause() })
    }
}
