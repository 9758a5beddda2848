//! The append path.
//!
//! ```text
//! check ─▶ make files, or roll ─▶ store a new epoch ─▶ one pwritev ─▶ note it in memory
//! ```
//!
//! A failure before or during the write leaves the log unchanged. Nothing can fail after the write.

use std::io::IoSlice;
use std::sync::Arc;

use bytes::Bytes;
use model::batch::{BATCH_HEADER_LEN, BatchHeader, Batches, check_crc};
use model::{LeaderEpoch, Millis, Offset, clamp};

use super::active_file::Load;
use super::stored::Stored;
use super::{AppendError, Log, StorageError};
use crate::batch_cursor::BatchCursor;
use crate::epoch_cache::LeaderEpochCache;
use crate::fs::serving::run_blocking;
use crate::fs::{File, Open, read_exact_at, remove_if_exists};
use crate::location::LOG_SUFFIX;
use crate::partition_metadata::{PARTITION_METADATA, encode_topic_id, load_topic_id};
use crate::producer_state::expiry::Appended;
use crate::segment::Segment;
use crate::validate::ValidBatch;

/// The result of an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppendInfo {
    pub base_offset: Offset,
    pub last_offset: Offset,
    pub log_append_time: Option<Millis>,
    pub log_start_offset: Offset,
    /// Epoch of the leader that appended the batch.
    pub leader_epoch: LeaderEpoch,
    /// The batch is a producer's retry of an earlier one, so nothing was appended.
    pub is_duplicate: bool,
}

/// Size of the batch prefix that the leader fills in: base offset, length and leader epoch. The checksum does
/// not cover it.
const PREFIX_BYTES: usize = 16;

impl Log {
    /// Appends a batch, assigning its offsets and leader epoch. The batch is visible to readers on return and
    /// durable after the next flush.
    ///
    /// # Errors
    /// Nothing was appended.
    pub fn append_as_leader(
        &mut self,
        batch: &ValidBatch,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<AppendInfo, AppendError> {
        self.check_size(batch)?;
        self.check_producers_known(&batch.header)?;
        if let Some(duplicate) = self.check_producer(&batch.header)? {
            self.check_first_copy(&batch.header, duplicate.last_offset)?;
            return Ok(AppendInfo { leader_epoch, ..duplicate });
        }
        self.append_checked(batch, leader_epoch, now)
    }

    pub(super) fn check_size(&self, batch: &ValidBatch) -> Result<(), AppendError> {
        let (bytes, segment_bytes) = (batch.bytes.len(), self.config.segment_bytes);
        if bytes > clamp::limit(segment_bytes) {
            return Err(AppendError::TooLargeForSegment { bytes, segment_bytes });
        }
        Ok(())
    }

    /// Appends a batch that has passed the producer state checks.
    pub(super) fn append_checked(
        &mut self,
        batch: &ValidBatch,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<AppendInfo, AppendError> {
        let base_offset = self.log_end_offset;
        let header = BatchHeader { base_offset, partition_leader_epoch: leader_epoch, ..batch.header };
        let mut prefix = [0; PREFIX_BYTES];
        prefix[..8].copy_from_slice(&base_offset.0.to_be_bytes());
        prefix[8..12].copy_from_slice(&header.batch_length.to_be_bytes());
        prefix[12..].copy_from_slice(&leader_epoch.0.to_be_bytes());
        let rest = batch.bytes.get(PREFIX_BYTES..).unwrap_or_default();
        self.write(&[header], &[IoSlice::new(&prefix), IoSlice::new(rest)], now)?;
        self.note_producer(&header, &batch.bytes, Appended::By(now))?;
        self.maybe_store_small_snapshot();
        Ok(AppendInfo {
            base_offset,
            last_offset: header.last_offset(),
            log_append_time: batch.log_append_time,
            log_start_offset: self.log_start_offset,
            leader_epoch,
            is_duplicate: false,
        })
    }

    /// Appends batches exactly as fetched from the leader. A trailing partial batch is ignored, so without a
    /// whole batch this does nothing.
    ///
    /// # Errors
    /// `Corrupt` if a batch is damaged or does not follow the log's end; nothing was appended. After `Io`,
    /// some batches may have been appended; check `log_end_offset`.
    pub fn append_as_follower(&mut self, batches: Bytes, now: Millis) -> Result<AppendInfo, StorageError> {
        self.append_fetched(batches, Offset::ZERO, now)
    }

    /// Like [`Self::append_as_follower`], for a replica that may be catching up. The batches below the source's `high_watermark` were
    /// committed without this replica, so they can have any age, and do not show that their producers are active.
    ///
    /// # Errors
    /// Same as [`Self::append_as_follower`].
    #[expect(clippy::needless_pass_by_value, reason = "the log may keep the bytes some day")]
    pub fn append_fetched(
        &mut self,
        batches: Bytes,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<AppendInfo, StorageError> {
        let start = self.log_end_offset;
        let Some(base_offset) = self.begins_within(&batches) else {
            return self.append_following(&batches, high_watermark, now);
        };
        run_blocking(|| self.truncate_fully_and_start_at(base_offset, now))?;
        let appended = self.append_following(&batches, high_watermark, now);
        // Even after a failure the log must start where it did, because its high watermark is there.
        if self.log_end_offset < start {
            run_blocking(|| self.truncate_fully_and_start_at(start, now))?;
        }
        self.delete_records_before(start)?;
        Ok(AppendInfo { log_start_offset: self.log_start_offset, ..appended? })
    }

    /// Returns the first batch's base offset if this log is empty and starts inside that batch. That happens
    /// when DeleteRecords moved the leader's log start into the middle of a batch.
    pub(super) fn begins_within(&self, batches: &Bytes) -> Option<Offset> {
        let (header, _) = Batches::new(batches).next()?.ok()?;
        let is_empty = self.log_start_offset == self.log_end_offset && self.size_bytes() == 0;
        let is_within =
            header.base_offset < self.log_end_offset && self.log_end_offset <= header.last_offset();
        (is_empty && is_within && header.base_offset >= Offset(0)).then_some(header.base_offset)
    }

    fn append_following(
        &mut self,
        batches: &Bytes,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<AppendInfo, StorageError> {
        let headers = self.check_batches(batches)?;
        let info = AppendInfo {
            base_offset: headers.first().map_or(self.log_end_offset, |first| first.base_offset),
            last_offset: headers.last().map_or(Offset(self.log_end_offset.0 - 1), BatchHeader::last_offset),
            log_append_time: None,
            log_start_offset: self.log_start_offset,
            leader_epoch: headers.last().map_or(LeaderEpoch::NONE, |last| last.partition_leader_epoch),
            is_duplicate: false,
        };
        let earlier = Appended::Earlier { now, expiration_ms: self.config.producer_id_expiration_ms };
        let mut rest = &batches[..];
        let mut headers = &headers[..];
        while !headers.is_empty() {
            let (count, bytes) = self.fitting(headers);
            let (group, later) = headers.split_at(count);
            let (data, behind) = rest.split_at(bytes);
            self.write(group, &[IoSlice::new(data)], now)?;
            let mut batches = data;
            for header in group {
                let (batch, next) = batches.split_at(header.size());
                let appended = if header.base_offset < high_watermark { earlier } else { Appended::By(now) };
                self.note_producer(header, batch, appended)?;
                batches = next;
            }
            (headers, rest) = (later, behind);
        }
        if high_watermark > Offset::ZERO {
            // On a leader, reads do this. A follower may have no reader.
            self.producers.forget_stable_transactions(high_watermark);
        }
        self.maybe_store_small_snapshot();
        Ok(info)
    }

    /// Verifies that the whole batches are intact and follow each other and the log's end. Returns their
    /// headers.
    fn check_batches(&self, batches: &Bytes) -> Result<Vec<BatchHeader>, StorageError> {
        let mut headers = Vec::with_capacity(batches.len().div_ceil(64 << 10));
        let epoch = self.epochs.latest().unwrap_or(LeaderEpoch(i32::MIN));
        let (mut position, mut cursor) =
            (0, BatchCursor::starting_at(self.log_end_offset).epochs_from(epoch));
        for batch in Batches::new(batches) {
            let refuse = |reason: String| StorageError::Corrupt {
                path: self.location.dir.join("(from the leader)"),
                position,
                reason,
            };
            let (header, bytes) = batch.map_err(|error| refuse(error.to_string()))?;
            check_crc(bytes).map_err(|error| refuse(error.to_string()))?;
            headers.push(cursor.accept(header).map_err(refuse)?);
            position += bytes.len() as u64;
        }
        Ok(headers)
    }

    /// Returns the number and total size of the leading batches that fit into one segment, counting at least
    /// one.
    fn fitting(&self, headers: &[BatchHeader]) -> (usize, usize) {
        let room = clamp::limit(self.config.segment_bytes);
        let (mut count, mut bytes) = (0, 0);
        for header in headers {
            let span = header.last_offset().0 - headers.first().map_or(0, |first| first.base_offset.0);
            if count > 0 && (bytes + header.size() > room || span > i64::from(i32::MAX)) {
                break;
            }
            count += 1;
            bytes += header.size();
        }
        (count, bytes)
    }

    /// Appends `parts`, which hold the batches described by `headers`.
    fn write(
        &mut self,
        headers: &[BatchHeader],
        parts: &[IoSlice<'_>],
        now: Millis,
    ) -> Result<(), StorageError> {
        self.check_open()?;
        if self.failed {
            return Err(StorageError::Failed { partition: self.partition.clone() });
        }
        let refused = |error| StorageError::io(&self.location.dir, error);
        self.location.fs.check_accepts_records().map_err(refused)?;
        let (Some(first), Some(last)) = (headers.first(), headers.last()) else { return Ok(()) };
        self.catch_up()?;
        let bytes = parts.iter().map(|part| part.len() as u64).sum();
        if self.stored.is_none() {
            let base_offset = self.base_of_new_segment(first, last);
            run_blocking(|| self.create(base_offset, now))?;
        } else if self.must_roll(headers, bytes, now)? && (self.may_roll() || !self.has_room(last, bytes)) {
            let base_offset = self.base_of_new_segment(first, last);
            run_blocking(|| self.roll(base_offset, now))?;
        }
        self.note_compacted_batches(headers)?;
        let epochs_before = self.assign_epochs(headers);
        let written = self.write_in_segment(headers, parts, bytes, now);
        if let Some(epochs) = epochs_before.filter(|_| written.is_err()) {
            // Restore the epochs, or a retry of the same batches would be rejected.
            self.epochs.replace(epochs);
        }
        written?;
        self.log_end_offset = last.next_offset();
        let Some(stored) = &mut self.stored else { return Ok(()) };
        if let Some(files) = stored.active_mut().maybe_write_out() {
            files.into_iter().for_each(|file| stored.unsynced.grown_index(last.base_offset, file));
        }
        Ok(())
    }

    /// Returns the base offset of a new segment for these batches, which is normally the log end offset.
    ///
    /// If the log ends at 100 and the first batch begins at 150, the segment begins at 100. One at 150 would suggest
    /// that a segment with 100 to 149 was lost. The exception is a gap too large for the indexes' 32-bit relative
    /// offsets: the segment then begins at its first batch, and the hole is declared legitimate.
    fn base_of_new_segment(&mut self, first: &BatchHeader, last: &BatchHeader) -> Offset {
        if last.last_offset().0 - self.log_end_offset.0 <= i64::from(i32::MAX) {
            return self.log_end_offset;
        }
        self.gaps.count_as_holes(first.base_offset);
        first.base_offset
    }

    /// Writes the batches at the end of the active segment.
    fn write_in_segment(
        &mut self,
        headers: &[BatchHeader],
        parts: &[IoSlice<'_>],
        bytes: u64,
        now: Millis,
    ) -> Result<(), StorageError> {
        self.store_epochs()?;
        let Some(stored) = &mut self.stored else { return Ok(()) };
        let load = Load { config: &self.config, bytes_per_sync: stored.backlog.bytes_per_sync(), now };
        let (file, segment) = stored.file_and_segment();
        file.write(segment, parts, self.may_pad.then_some(load), self.config.flush_messages != i64::MAX)?;
        file.keep_copy(segment, parts, self.durability.end() < self.log_end_offset);
        if segment.size == 0 {
            segment.created = now;
        }
        self.trusted.note_written(self.log_end_offset, now);
        let mut next = self.log_end_offset;
        for header in headers {
            self.gaps.note_batch(next, header);
            file.note_batch(next, segment.size, now);
            next = header.next_offset();
            segment.add(header, self.config.index_interval_bytes);
        }
        stored.backlog.add(bytes);
        stored.derived.add(bytes);
        Ok(())
    }

    /// Records the epochs that begin in `headers`. If there are any, returns the previous epoch cache.
    fn assign_epochs(&mut self, headers: &[BatchHeader]) -> Option<LeaderEpochCache> {
        if headers.last().map(|last| last.partition_leader_epoch) <= self.epochs.latest() {
            return None;
        }
        let before = self.epochs.clone();
        for header in headers {
            let epoch = header.partition_leader_epoch;
            if self.epochs.latest() < Some(epoch) {
                self.epochs.assign(epoch, header.base_offset);
            }
        }
        Some(before)
    }

    /// Replaces the epoch checkpoint if the epochs have changed. Does not sync: a checkpoint lost in a crash
    /// is rebuilt from the batches.
    pub(super) fn store_epochs(&mut self) -> Result<(), StorageError> {
        let Some(stored) = &mut self.stored else { return Ok(()) };
        if let Some(file) = self.epochs.store(&self.location)?.filter(|_| !self.side_files_are_hints) {
            stored.unsynced.file(self.log_end_offset, file);
            stored.unsynced.dir(self.log_end_offset);
        }
        Ok(())
    }

    /// Creates the directory and the first segment, without syncing.
    pub(super) fn create(&mut self, base_offset: Offset, now: Millis) -> Result<(), StorageError> {
        let (fs, dir) = (&*self.location.fs, &self.location.dir);
        fs.create_dir_all(dir).map_err(|error| StorageError::io(dir, error))?;
        let metadata = self.topic_id_file()?;
        let segment = Segment::new(&self.location, base_offset, now);
        let file_len = segment.create_file_of(self.config.file_bytes())?;
        let mut stored = Stored::new(vec![segment], file_len);
        if let Some(file) = metadata.filter(|_| !self.side_files_are_hints) {
            stored.unsynced.file(self.log_end_offset, file);
        }
        stored.unsynced.dir(self.log_end_offset);
        stored.unsynced.parent(self.log_end_offset);
        self.epochs.mark_changed();
        self.stored = Some(Box::new(stored));
        Ok(())
    }

    /// Returns the file with the topic ID, which may not be synced yet. Writes it if it is missing.
    pub(super) fn topic_id_file(&self) -> Result<Option<Arc<dyn File>>, StorageError> {
        let (fs, path) = (&*self.location.fs, self.location.dir.join(PARTITION_METADATA));
        let open = || {
            if load_topic_id(fs, &path).is_ok_and(|found| found.is_some()) {
                // After a failed sync, the contents stay readable, but no later sync writes them unless they are written again.
                let file = fs.open(&path, Open::Write)?;
                let mut text = vec![0; usize::try_from(file.len()?).map_err(std::io::Error::other)?];
                read_exact_at(&*file, &mut text, 0)?;
                file.write_at(&[IoSlice::new(&text)], 0)?;
                return Ok(file);
            }
            // A failed attempt may have left the file behind.
            remove_if_exists(fs, &path)?;
            let file = fs.open(&path, Open::CreateNew)?;
            file.write_at(&[IoSlice::new(encode_topic_id(self.topic_id).as_bytes())], 0)?;
            Ok(file)
        };
        let file = (!self.topic_id.is_zero()).then(open).transpose();
        file.map_err(|error| StorageError::io(&self.location.dir, error))
    }

    /// Makes the next flush sync the topic ID. A crash before a log's first flush may have left it missing or unsynced.
    pub(crate) fn restore_topic_id(&mut self) -> Result<(), StorageError> {
        if self.stored.is_some()
            && let Some(file) = self.topic_id_file()?
            && let Some(stored) = &mut self.stored
        {
            stored.unsynced.file(Offset(self.log_end_offset.0 - 1), file);
        }
        Ok(())
    }

    /// Returns whether the last purge has just started a segment, which is still small. Kafka Streams deletes all records of its
    /// repartition topics twice a minute, and a roll for each would cost several syncs and free little.
    fn is_purged_often(&self, now: Millis) -> bool {
        const INTERVAL_MS: u64 = 600_000;
        const SMALL_BYTES: u64 = 16 << 20;
        let small = self.stored.as_ref().filter(|stored| stored.active().size < SMALL_BYTES);
        small.and_then(|stored| stored.file.purged_at()).is_some_and(|at| now.0.abs_diff(at.0) < INTERVAL_MS)
    }

    /// Applies Kafka's roll conditions: the segment is too large or too old, an index is full, or the offsets
    /// exceed the range of the indexes.
    fn must_roll(&mut self, headers: &[BatchHeader], bytes: u64, now: Millis) -> Result<bool, StorageError> {
        let (config, jitter) = (&self.config, self.roll_jitter_ms());
        let is_deleted = self.is_active_segment_deleted() && !self.is_purged_often(now);
        let Some(stored) = &mut self.stored else { return Ok(false) };
        let Some(last) = headers.last() else { return Ok(false) };
        let active = stored.active_mut();
        let span = last.last_offset().0 - active.base_offset.0;
        if span > i64::from(i32::MAX) || active.size + bytes > clamp::unsigned(config.segment_bytes) {
            return Ok(active.size > 0 || span > i64::from(i32::MAX));
        }
        if active.size == 0 || is_deleted {
            return Ok(is_deleted);
        }
        let max_timestamp = headers.iter().map(|header| header.max_timestamp).max().unwrap_or(-1);
        let age = match active.first_timestamp()? {
            Some(first) if first >= 0 => max_timestamp.saturating_sub(first),
            _ => now.0.saturating_sub(active.created.0),
        };
        if age > config.roll_ms().saturating_sub(jitter) {
            return Ok(true);
        }
        let index_bytes = u32::try_from(config.segment_index_bytes).unwrap_or(0);
        let failed = |error| StorageError::io(&self.location.path(active.base_offset, LOG_SUFFIX), error);
        let offsets_full = active.index.len().map_err(failed)? >= index_bytes / 8;
        let times_full = active.time_index.len().map_err(failed)? >= (index_bytes / 12).saturating_sub(1);
        Ok(offsets_full || times_full)
    }

    /// Returns whether these batches need a new segment, although the checkpoints do not know the log. Recovery would then not notice
    /// the loss of a segment. Unless [`LogManager::note_in_checkpoints`](crate::LogManager::note_in_checkpoints) is called first, the
    /// batches may go into the first segment and make it oversized.
    pub fn awaits_checkpoint(&mut self, batches: &[u8], now: Millis) -> bool {
        if self.is_checkpointed {
            return false;
        }
        let headers = Batches::new(batches).map_while(|batch| Some(batch.ok()?.0));
        let headers: Vec<BatchHeader> = headers.collect();
        let (count, bytes) = self.fitting(&headers);
        let (first, later) = headers.split_at(count);
        // An error can be ignored here: the append will report it.
        !later.is_empty() || self.must_roll(first, bytes as u64, now).unwrap_or(false)
    }

    /// Returns whether the log may roll. Without a checkpoint entry, recovery would take a torn or lost segment for a compacted one.
    pub(super) fn may_roll(&self) -> bool {
        self.is_checkpointed
    }

    /// Returns whether the batches fit the format's limits in the active segment, regardless of its
    /// configured size.
    fn has_room(&self, last: &BatchHeader, bytes: u64) -> bool {
        let Some(stored) = &self.stored else { return false };
        let (span, size) =
            (last.last_offset().0 - stored.active().base_offset.0, stored.active().size + bytes);
        let positions = i32::MAX.unsigned_abs();
        span <= i64::from(i32::MAX) && size <= u64::from(positions)
    }

    /// Returns the jitter that spreads the rolls of many partitions. It varies between segments and is stable
    /// for each.
    fn roll_jitter_ms(&self) -> i64 {
        let jitter = self.config.segment_jitter_ms.min(self.config.segment_ms);
        let jitter = clamp::unsigned(jitter);
        let base_offset = self.stored.as_ref().map_or(0, |stored| stored.active().base_offset.0);
        let mut mixed =
            base_offset.unsigned_abs() ^ (u64::from(self.partition.partition.unsigned_abs()) << 40);
        mixed = (mixed ^ (mixed >> 31)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        i64::try_from((mixed >> 20).checked_rem(jitter).unwrap_or(0)).unwrap_or(0)
    }

    /// Seals the active segment and starts a new one at `base_offset`, without syncing.
    pub fn roll(&mut self, base_offset: Offset, now: Millis) -> Result<(), StorageError> {
        self.check_open()?;
        self.catch_up()?;
        self.store_snapshot(base_offset)?;
        let purged_at = self.is_active_segment_deleted().then_some(now);
        // An empty segment there is as good as a new one, which would have the same file.
        let stored = self.stored.as_mut().filter(|stored| stored.active().base_offset < base_offset);
        let Some(stored) = stored else { return Ok(()) };
        // Sealing needs space, so it comes before the new file exists.
        stored.seal_active(base_offset)?;
        let segment = Segment::new(&self.location, base_offset, now);
        let created = segment.create_file_of(self.config.file_bytes()).and_then(|new_len| {
            // An empty segment is replaced rather than kept.
            if stored.active().size == 0 {
                stored.active().remove()?;
                stored.segments.pop();
            }
            Ok(new_len)
        });
        // Appends may continue past `base_offset` in the old segment, and recovery would take the new file for the rest of the log.
        let new_len = created.inspect_err(|_| self.failed |= segment.remove().is_err())?;
        stored.segments.push(segment);
        stored.unsynced.dir(base_offset);
        stored.file.restart(new_len, purged_at);
        self.maybe_check_deeply();
        Ok(())
    }
}

impl Stored {
    /// Completes the active segment's indexes and cuts off its padding. It can still be appended to.
    fn seal_active(&mut self, end: Offset) -> Result<(), StorageError> {
        let (file, segment) = self.file_and_segment();
        file.forget_zeros();
        if segment.size == 0 {
            return Ok(());
        }
        let mut files = segment.seal()?;
        files.push(file.trim(segment)?);
        files.into_iter().for_each(|file| self.unsynced.file(end, file));
        Ok(())
    }
}

// The prefix that the leader fills in lies within the batch header.
const _: () = assert!(BATCH_HEADER_LEN > PREFIX_BYTES);
