//! The progress of a [`CopyReader`](super::CopyReader) in one partition, and what each response means for it. Pure: time is an argument.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use model::{Batches, BrokerId, ErrorCode, Uuid};
use protocol::Records;
use protocol::messages::fetch::PartitionData;
use tokio::time::Instant;

use super::session::Asked;
use super::{EMPTY_FETCHES_MAX, Key, placeholder};
use crate::error::is_leader_change;
use crate::reader::DAMAGE_HINT;
use crate::reader::outage::leader_of;
use crate::{ClientError, FetchedEpochs, Topic, Truncation};

const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// A topic counts as deleted once it has been missing for this long. A broker may not have heard of a new one yet.
const MISSING_MIN: Duration = Duration::from_secs(3);
/// For this long, a leader that is older than the copied records counts as outdated metadata, and not as a divergence.
const OUTDATED_MAX: Duration = Duration::from_secs(60);
/// A partition has a backlog once this many responses in a row have left it behind. One may just have been full of other partitions.
const SHORT_FETCHES_MAX: u32 = 2;

/// Where to read a partition.
#[derive(Clone, Debug)]
pub struct Position {
    /// Zero stands for the [pinned](crate::Cluster::pin_topic) id, or else the first one that is seen.
    pub topic_id: Uuid,
    pub offset: i64,
    /// The epochs of the records before `offset`. The leader checks that it still has them.
    pub epochs: FetchedEpochs,
    /// Whether offsets at the log's end that have no records are covered with a [`placeholder`].
    pub fills_gaps: bool,
}

/// One partition's part of a fetch response.
#[derive(Clone, Debug)]
pub struct Chunk {
    /// Complete batches, possibly none. The first may start before `offsets`.
    pub batches: Bytes,
    /// Up to the offset after the last batch. It starts after the previous chunk's end if the source has deleted the records between.
    pub offsets: Range<i64>,
    pub log_start_offset: i64,
    pub high_watermark: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CopyError {
    /// The reader tries again.
    #[error("{0}")]
    Transient(ClientError),
    /// The source has lost records that were read. The partition is no longer read.
    #[error("{0}")]
    Diverged(ClientError),
    /// The topic was deleted or recreated, a permission is missing, or a batch is corrupt. The partition is no longer read.
    #[error("{0}")]
    Permanent(ClientError),
}

/// The request that a partition needs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    Metadata,
    Fetch {
        leader: BrokerId,
        leader_epoch: i32,
    },
    /// The log start offset, to tell why the position is out of range.
    LogStart,
    /// The first local offset, to tell a gap from slow remote storage.
    LocalStart,
}

#[derive(Debug)]
pub(super) struct Cursor {
    pub(super) position: Position,
    pub(super) need: Need,
    /// Changes whenever responses to earlier requests no longer apply.
    pub(super) serial: u64,
    pub(super) not_before: Option<Instant>,
    /// The latest time at which the source had no record that has not been read since.
    pub(super) caught_up_at: Option<Instant>,
    /// A high watermark that has not been reached yet, and when it was current.
    chased: Option<(i64, Instant)>,
    /// The log start offset and high watermark in the last response.
    bounds: Option<(i64, i64)>,
    failing_since: Option<Instant>,
    missing_since: Option<Instant>,
    empty_fetches: u32,
    /// Responses in a row that have not reached the high watermark.
    short_fetches: u32,
    /// When it last received a part of its present backlog.
    pub(super) served_at: Option<Instant>,
    /// The size of the largest batch in the last response that had any.
    pub(super) batch_bytes: usize,
    pub(super) is_in_flight: bool,
}

impl Cursor {
    pub(super) fn new(position: Position, serial: u64) -> Self {
        Self {
            position,
            need: Need::Metadata,
            serial,
            not_before: None,
            caught_up_at: None,
            chased: None,
            bounds: None,
            failing_since: None,
            missing_since: None,
            empty_fetches: 0,
            // The first response decides.
            short_fetches: SHORT_FETCHES_MAX - 1,
            served_at: None,
            batch_bytes: 0,
            is_in_flight: false,
        }
    }

    /// Returns the number of offsets that are left to read, once a response has shown it.
    pub(super) fn lag(&self) -> Option<i64> {
        self.bounds.map(|(_, high_watermark)| high_watermark.saturating_sub(self.position.offset))
    }

    pub(super) fn has_backlog(&self) -> bool {
        self.short_fetches >= SHORT_FETCHES_MAX && self.bounds.is_some()
    }

    pub(super) fn asked(&self) -> Asked {
        let leader_epoch = if let Need::Fetch { leader_epoch, .. } = self.need { leader_epoch } else { -1 };
        let Position { topic_id, offset, epochs, .. } = &self.position;
        Asked {
            serial: self.serial,
            topic_id: *topic_id,
            offset: *offset,
            last_epoch: epochs.last(),
            leader_epoch,
        }
    }

    /// Starts over with the metadata, after a pause that grows with the duration of the failure.
    pub(super) fn retry(&mut self, error: ClientError, now: Instant) -> CopyError {
        let failed_for = now - *self.failing_since.get_or_insert(now);
        self.restart(Need::Metadata);
        self.not_before = Some(now + (failed_for / 2).clamp(BACKOFF_MIN, BACKOFF_MAX));
        CopyError::Transient(error)
    }

    fn restart(&mut self, need: Need) {
        (self.need, self.bounds, self.empty_fetches) = (need, None, 0);
        self.serial += 1;
    }

    pub(super) fn take_metadata(&mut self, topic: &Topic, index: i32, now: Instant) -> Result<(), CopyError> {
        let refused =
            |code, message| ClientError::Refused { code, message, what: format!("topic {}", topic.name) };
        if topic.error != ErrorCode::UnknownTopicOrPartition {
            self.missing_since = None;
        } else if now - *self.missing_since.get_or_insert(now) >= MISSING_MIN {
            return Err(CopyError::Permanent(refused(
                topic.error,
                Some("it was deleted in the source".to_owned()),
            )));
        }
        match topic.error {
            ErrorCode::None => {}
            code if is_leader_change(code) => return Err(self.retry(refused(code, None), now)),
            code => return Err(CopyError::Permanent(refused(code, None))),
        }
        let known = &mut self.position.topic_id;
        if known.is_zero() {
            *known = topic.id;
        } else if *known != topic.id && !topic.id.is_zero() {
            let message = format!("it was deleted and recreated: its id was {known} and is now {}", topic.id);
            return Err(CopyError::Permanent(refused(ErrorCode::InconsistentTopicId, Some(message))));
        }
        let leader = leader_of(topic, index).map_err(|error| self.retry(error, now))?;
        let leader_epoch = topic.partition(index).map_or(-1, |partition| partition.leader_epoch.0);
        let is_outdated = (0..self.position.epochs.last()).contains(&leader_epoch);
        if is_outdated && self.failing_since.is_none_or(|since| now - since < OUTDATED_MAX) {
            return Err(self.retry(
                refused(ErrorCode::FencedLeaderEpoch, Some("its metadata is outdated".to_owned())),
                now,
            ));
        }
        self.need = Need::Fetch { leader, leader_epoch };
        Ok(())
    }

    /// Returns `None` if another request is needed first.
    pub(super) fn take_fetched(
        &mut self,
        key: &Key,
        data: &PartitionData,
        now: Instant,
    ) -> Result<Option<Chunk>, CopyError> {
        let from = self.position.offset;
        let refused = |code, message| ClientError::Refused {
            code,
            message,
            what: format!("{}-{} at offset {from}", key.0, key.1),
        };
        match ErrorCode::from_code(data.error_code) {
            ErrorCode::None => self.failing_since = None,
            ErrorCode::OffsetOutOfRange => {
                self.restart(Need::LogStart);
                return Ok(None);
            }
            code if is_leader_change(code) || code == ErrorCode::RequestTimedOut => {
                return Err(self.retry(refused(code, None), now));
            }
            code => {
                let hint = (code == ErrorCode::CorruptMessage).then(|| DAMAGE_HINT.to_owned());
                return Err(CopyError::Permanent(refused(code, hint)));
            }
        }
        if let Some(offset) = self.position.epochs.divergence(from, data) {
            if offset < from {
                let truncation = Truncation { topic: key.0.clone(), partition: key.1, offsets: offset..from };
                return Err(CopyError::Diverged(truncation.into()));
            }
            self.position.epochs.truncate(offset);
            self.restart(self.need);
            return Ok(None);
        }
        let bytes = if let Records::Bytes(bytes) = &data.records { bytes.clone() } else { Bytes::new() };
        let (mut skipped, mut length, mut next) = (0, 0, from);
        for batch in Batches::new(&bytes) {
            let invalid =
                |error| CopyError::Permanent(ClientError::Invalid(format!("{}-{}: {error}", key.0, key.1)));
            let (header, batch) = batch.map_err(invalid)?;
            self.batch_bytes = if length == 0 { batch.len() } else { self.batch_bytes.max(batch.len()) };
            length += batch.len();
            if header.next_offset().0 <= from {
                skipped = length;
            } else {
                next = header.next_offset().0;
            }
        }
        if next > from && self.has_backlog() {
            self.served_at = Some(now);
        }
        self.position.epochs.extend(&bytes, from..next);
        self.bounds = Some((data.log_start_offset, data.high_watermark));
        Ok(self.advance(bytes.slice(skipped..length), next))
    }

    fn advance(&mut self, batches: Bytes, next: i64) -> Option<Chunk> {
        let (log_start_offset, high_watermark) = self.bounds?;
        let from = std::mem::replace(&mut self.position.offset, next);
        if next > from {
            self.empty_fetches = 0;
        }
        Some(Chunk { batches, offsets: from..next, log_start_offset, high_watermark })
    }

    /// Notes a response to a fetch from `sent_at`, which omits the partition if nothing has changed. `had_room` says that no other
    /// partition can have used up its size limit.
    pub(super) fn confirm(&mut self, sent_at: Instant, had_room: bool) {
        let Some((_, high_watermark)) = self.bounds else { return };
        let offset = self.position.offset;
        if let Some((_, at)) = self.chased.take_if(|(chased, _)| offset >= *chased) {
            self.caught_up_at = Some(at);
        }
        if offset >= high_watermark {
            (self.caught_up_at, self.short_fetches, self.served_at) = (Some(sent_at), 0, None);
            return;
        }
        self.short_fetches = self.short_fetches.saturating_add(1);
        self.chased.get_or_insert((high_watermark, sent_at));
        self.empty_fetches += u32::from(had_room && self.position.fills_gaps);
        if self.empty_fetches >= EMPTY_FETCHES_MAX {
            self.need = Need::LocalStart;
        }
    }

    /// Continues at the log start offset if the records before it were deleted meanwhile.
    pub(super) fn take_log_start(&mut self, key: &Key, start: i64) -> Result<(), CopyError> {
        if start <= self.position.offset {
            return Err(CopyError::Diverged(ClientError::Refused {
                code: ErrorCode::OffsetOutOfRange,
                message: Some("the offset is beyond the end of the log".to_owned()),
                what: format!("{}-{} at offset {}", key.0, key.1, self.position.offset),
            }));
        }
        (self.position.offset, self.position.epochs) = (start, FetchedEpochs::default());
        self.restart(Need::Metadata);
        Ok(())
    }

    /// Covers the offsets up to the high watermark, if they have turned out to be a gap.
    pub(super) fn take_gap(&mut self, is_gap: bool) -> Option<Chunk> {
        let end = self.bounds.filter(|_| is_gap).map(|(_, high_watermark)| high_watermark);
        let chunk = end.and_then(|end| self.advance(placeholder(self.position.offset, end)?, end));
        self.restart(Need::Metadata);
        chunk
    }
}

#[cfg(test)]
mod tests {
    use model::{BatchBuilder, LeaderEpoch, Offset};
    use protocol::messages::fetch::EpochEndOffset;

    use super::*;

    fn cursor(offset: i64, epoch: i32) -> Cursor {
        let epochs = FetchedEpochs::since(epoch, offset - 1);
        Cursor::new(Position { topic_id: Uuid::from_u128(1 << 70), offset, epochs, fills_gaps: true }, 0)
    }

    fn topic(id: u128, leader_epoch: i32) -> Topic {
        let partition = crate::Partition {
            index: 0,
            error: ErrorCode::None,
            leader: Some(BrokerId(1)),
            leader_epoch: LeaderEpoch(leader_epoch),
            replicas: Vec::new(),
            isr: Vec::new(),
            offline: Vec::new(),
        };
        Topic {
            name: "t".into(),
            id: Uuid::from_u128(id),
            is_internal: false,
            error: ErrorCode::None,
            partitions: vec![partition],
        }
    }

    #[test]
    fn outdated_metadata_is_retried_and_another_topic_is_refused() {
        let (mut cursor, now) = (cursor(5, 3), Instant::now());
        assert!(matches!(cursor.take_metadata(&topic(1 << 70, 2), 0, now), Err(CopyError::Transient(_))));
        assert!(matches!(cursor.take_metadata(&topic(1 << 71, 3), 0, now), Err(CopyError::Permanent(_))));
        let missing = Topic { error: ErrorCode::UnknownTopicOrPartition, ..topic(0, 0) };
        assert!(matches!(cursor.take_metadata(&missing, 0, now), Err(CopyError::Transient(_))));
        assert!(matches!(cursor.take_metadata(&missing, 0, now + MISSING_MIN), Err(CopyError::Permanent(_))));
        assert_eq!(cursor.take_metadata(&topic(1 << 70, 3), 0, now), Ok(()));
    }

    #[test]
    fn lost_records_are_a_divergence_and_deleted_ones_are_skipped() {
        let (key, now) = (("t".into(), 0), Instant::now());
        let diverging_epoch = EpochEndOffset { epoch: 3, end_offset: 4, ..EpochEndOffset::default() };
        let data = PartitionData { diverging_epoch, ..PartitionData::default() };
        assert!(matches!(cursor(5, 3).take_fetched(&key, &data, now), Err(CopyError::Diverged(_))));
        assert!(matches!(cursor(5, 3).take_log_start(&key, 5), Err(CopyError::Diverged(_))));
        let mut behind = cursor(5, 3);
        behind.take_log_start(&key, 8).unwrap();
        assert_eq!((behind.position.offset, behind.position.epochs.last()), (8, -1));
    }

    #[test]
    fn reader_that_is_always_behind_is_as_current_as_the_last_end_that_it_reached() {
        let (key, start, mut cursor) = (("t".into(), 0), Instant::now(), cursor(0, -1));
        for offset in 0..3 {
            let mut batch = BatchBuilder::new().with_base_offset(Offset(offset));
            batch.push(0, None, None, &[]);
            let data = PartitionData {
                high_watermark: offset + 2,
                records: Records::Bytes(batch.build()),
                ..PartitionData::default()
            };
            assert_eq!(cursor.take_fetched(&key, &data, start).unwrap().unwrap().offsets, offset..offset + 1);
            cursor.confirm(start + Duration::from_secs(offset.unsigned_abs()), false);
        }
        assert_eq!(cursor.caught_up_at, Some(start + Duration::from_secs(1)));
        (0..EMPTY_FETCHES_MAX).for_each(|_| cursor.confirm(start, true));
        assert_eq!(cursor.need, Need::LocalStart);
        assert_eq!(cursor.take_gap(true).unwrap().offsets, 3..4);
    }
}
