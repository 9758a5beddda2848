//! Finds intact copies of damaged records, on the other replicas and in remote storage. Blocks, and holds one response at a time.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use model::batch::check_crc;
use model::{Batches, BrokerId, ErrorCode, LeaderEpoch, Offset};
use network::peer::PeerPool;
use node::Node;
use node::log_tail::{FETCH_VERSION, Position, fetch_request};
use protocol::damaged_records::state;
use protocol::tags;
use protocol::{Bytes, Records};
use replication::{PartitionError, RemoteReadRequest};
use storage::scrub::{Copies, RepairError, check_copy};
use storage::{Damage, ManagedLog};
use tokio::runtime::Handle;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const REMOTE_READ_BYTES: usize = 1 << 20;
const REMOTE_POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Replica(BrokerId),
    RemoteStorage,
}

/// The reason that a source returned no batches.
#[derive(Clone, Copy, Debug)]
enum Miss {
    /// The source has no copy, nor one of any later offset before this one.
    NoCopy(Offset),
    /// The source may have a copy.
    Unreachable,
}

#[derive(Debug)]
pub(super) struct CopyFinder {
    node: Arc<Node>,
    replicas: PeerPool,
}

impl CopyFinder {
    pub(super) fn new(node: &Arc<Node>) -> Self {
        Self { node: Arc::clone(node), replicas: node.live.broker_pool("repair", REQUEST_TIMEOUT) }
    }

    /// Returns the first source with a usable copy, or else the [`state`] of the range.
    pub(super) fn find(&self, log: &ManagedLog, damage: &Damage) -> Result<Source, i8> {
        let mut outcome = state::NO_COPY;
        for source in self.sources(log, damage).ok_or(state::REPAIRING)? {
            let (is_unreachable, has_skipped) = (Cell::new(false), Cell::new(false));
            let mut copies: Copies<'_> = Box::new(|offset| {
                let read = self.read(log, source, offset);
                is_unreachable.set(matches!(read, Err(Miss::Unreachable)));
                read.ok().inspect(|batches| has_skipped.set(has_skipped.get() || has_placeholder(batches)))
            });
            match check_copy(log, damage, &mut copies) {
                Ok(()) => return Ok(source),
                Err(RepairError::Interrupted | RepairError::Storage(_)) => return Err(state::REPAIRING),
                Err(_) if is_unreachable.get() => outcome = state::UNREACHABLE,
                Err(RepairError::CompactedDifferently) if !has_skipped.get() && outcome == state::NO_COPY => {
                    outcome = state::COMPACTED_DIFFERENTLY;
                }
                // An in-sync replica has the right history, so this log's epochs or batch boundaries are wrong. It is copied again too.
                Err(RepairError::Diverged(_))
                    if outcome == state::NO_COPY
                        && self.others_in_sync(log).into_iter().any(|id| source == Source::Replica(id)) =>
                {
                    outcome = state::COMPACTED_DIFFERENTLY;
                }
                Err(_) => {}
            }
        }
        Err(outcome)
    }

    /// Returns the end of the damaged offsets from `from` on that every source has declared missing too, if there are any.
    pub(super) fn lost_everywhere(&self, log: &ManagedLog, damage: &Damage, from: Offset) -> Option<Offset> {
        let end = self.sources(log, damage)?.into_iter().try_fold(damage.to, |end, source| {
            match self.read(log, source, from) {
                Err(Miss::NoCopy(next)) => Some(end.min(next)),
                _ => None,
            }
        });
        end.filter(|end| *end > from)
    }

    /// Returns the other members of the ISR.
    pub(super) fn others_in_sync(&self, log: &ManagedLog) -> Vec<BrokerId> {
        let image = self.node.image();
        let partition =
            image.topic_by_id(log.topic_id()).and_then(|topic| topic.partition(log.partition().partition));
        partition.iter().flat_map(|it| &it.isr).copied().filter(|id| *id != self.node.node_id).collect()
    }

    /// Returns an in-sync replica that can supply every committed record, so that this log may be discarded. Reads all of them.
    pub(super) fn complete_replica(&self, log: &ManagedLog) -> Option<BrokerId> {
        let (start, end) = (log.lock().ok()?.log_start_offset(), log.high_watermark());
        let is_complete = |id: &BrokerId| {
            let mut next = start;
            while next < end {
                let batches = self.read(log, Source::Replica(*id), next).unwrap_or_default();
                let intact = Batches::new(&batches)
                    .map_while(Result::ok)
                    .take_while(|(_, batch)| check_crc(batch).is_ok());
                match intact.last().map(|(header, _)| header.next_offset()).filter(|end| *end > next) {
                    Some(end) if !has_placeholder(&batches) => next = end,
                    _ => return false,
                }
            }
            true
        };
        self.others_in_sync(log).into_iter().find(is_complete)
    }

    pub(super) fn copies<'a>(&'a self, log: &'a ManagedLog, source: Source) -> Copies<'a> {
        Box::new(move |offset| self.read(log, source, offset).ok())
    }

    /// Lists in-sync replicas first, because they can take over the leadership. Returns `None` if the partition is gone.
    fn sources(&self, log: &ManagedLog, damage: &Damage) -> Option<Vec<Source>> {
        let image = self.node.image();
        let partition = image.topic_by_id(log.topic_id())?.partition(log.partition().partition)?;
        let mut others: Vec<_> = partition.replicas.iter().filter(|id| **id != self.node.node_id).collect();
        others.sort_by_key(|id| !partition.isr.contains(id));
        let is_tiered = log.lock().ok()?.copied_up_to() > Some(damage.from);
        let replicas = others.into_iter().copied().map(Source::Replica);
        Some(replicas.chain(is_tiered.then_some(Source::RemoteStorage)).collect())
    }

    fn read(&self, log: &ManagedLog, source: Source, offset: Offset) -> Result<Bytes, Miss> {
        let read = async {
            match source {
                Source::Replica(id) => self.fetch(log, id, offset).await,
                Source::RemoteStorage => self.download(log, offset).await,
            }
        };
        let read = async { tokio::time::timeout(REQUEST_TIMEOUT, read).await.ok() };
        wait_for(&self.node, read).flatten().unwrap_or(Err(Miss::Unreachable))
    }

    async fn fetch(&self, log: &ManagedLog, id: BrokerId, offset: Offset) -> Result<Bytes, Miss> {
        let image = self.node.image();
        let topic = image.topic_by_id(log.topic_id()).ok_or(Miss::Unreachable)?;
        let client = self.replicas.broker(&image, id).ok_or(Miss::Unreachable)?;
        let wanted = Position::at(offset).fetch_partition(log.partition().partition, LeaderEpoch::NONE);
        let mut request = fetch_request(topic, vec![wanted]);
        request.unknown_tags.mark(tags::COPY);
        let response = client.send(FETCH_VERSION, &request).await.map_err(|_| Miss::Unreachable)?;
        let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let data = data.ok_or(Miss::Unreachable)?;
        match (ErrorCode::from_code(data.error_code), data.records) {
            (ErrorCode::None, Records::Bytes(batches)) if !batches.is_empty() => Ok(batches),
            (ErrorCode::CorruptMessage | ErrorCode::OffsetOutOfRange, _) => {
                Err(Miss::NoCopy(Offset(data.log_start_offset)))
            }
            _ => Err(Miss::Unreachable),
        }
    }

    async fn download(&self, log: &ManagedLog, offset: Offset) -> Result<Bytes, Miss> {
        let remote = self.node.replicas.host().remote.get().ok_or(Miss::Unreachable)?;
        let topic = self.node.replicas.topic_by_id(log.topic_id());
        let partition =
            topic.and_then(|it| it.partition(log.partition().partition)).ok_or(Miss::Unreachable)?;
        let request = RemoteReadRequest { offset, max_bytes: REMOTE_READ_BYTES, needs_aborted: false };
        loop {
            match remote.read(&partition, request) {
                Ok(Some(found)) => {
                    let mut batches = Vec::new();
                    found.slice.read_unmapped_to(&mut batches).map_err(|_| Miss::Unreachable)?;
                    return Ok(batches.into());
                }
                Ok(None) => tokio::time::sleep(REMOTE_POLL_INTERVAL).await,
                Err(PartitionError::NoRemoteStorage) => return Err(Miss::Unreachable),
                Err(_) => return Err(Miss::NoCopy(Offset::NONE)),
            }
        }
    }
}

/// Returns whether the source has itself skipped some of these records, which leaves an empty batch without a timestamp.
fn has_placeholder(batches: &[u8]) -> bool {
    Batches::new(batches).map_while(Result::ok).any(|(it, _)| it.records_count == 0 && it.max_timestamp < 0)
}

/// Runs `future` on this thread of the blocking pool. Returns `None` at shutdown.
pub(super) fn wait_for<T>(node: &Node, future: impl Future<Output = T>) -> Option<T> {
    Handle::current().block_on(node.shutdown.run_until_cancelled(future))
}
