//! Copies records: batches are read from the source and appended to the target without being re-encoded.
//!
//! ```text
//!       CopyReader          ──▶ producers::rename ──▶ copies::append ──▶ Place.next
//!        ▲                                               │ conflict, or no response
//!        └──────────── resume at the target log end ◀────┘
//! ```

mod divergence;
mod ends;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::copies::{self, Appended, Copies};
use client::copy::{CopyError, CopyReader, Fetched, Position, placeholder};
use client::{ClientError, Cluster};
use model::{ErrorCode, Uuid};
use tokio::time::Instant;

use super::copy_positions::{CopyPosition, Key, NO_EPOCH, epoch_before};
use super::producers::{Renamed, rename};
use crate::ui::Failure;

/// How long a broker in either cluster may be unavailable.
const UNAVAILABLE_TIMEOUT: Duration = Duration::from_secs(120);
const PAUSE: Duration = Duration::from_millis(200);
const FETCH_BYTES_MAX: usize = 32 << 20;

/// Copies partitions, each from its resume offset.
pub(super) struct Copier {
    from: Arc<Cluster>,
    to: Arc<Cluster>,
    reader: CopyReader,
    pub(super) copy_positions: BTreeMap<Key, Copied>,
    /// Topics that were rejected or have failed.
    pub(super) failed: BTreeSet<Arc<str>>,
    /// Failures of those topics that have not been reported yet.
    pub(super) failures: Vec<Failure>,
    /// Topics that still hold records that were deleted in the source, with the reason.
    pub(super) untrimmed: BTreeMap<Arc<str>, String>,
    pub(super) bytes: u64,
    /// When reads started failing.
    failing: Option<Instant>,
    /// Whether to keep reading after reaching the initial end offsets.
    follow: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Copied {
    pub(super) position: CopyPosition,
    pub(super) records: u64,
    /// The offset to stop at, or `None` to continue indefinitely.
    until: Option<i64>,
    /// When appends started failing or having an unknown outcome.
    unsure: Option<Instant>,
    /// The appends that may have been written since the last confirmed one, each ending after the one before.
    unconfirmed: Vec<Sent>,
}

/// A summary of the batches sent for one partition.
#[derive(Clone, Copy, Debug)]
struct Sent {
    records: u64,
    bytes: u64,
    /// The offset after the last batch.
    end: i64,
    /// The source's leader epoch of the last batch.
    epoch: i32,
}

impl Copied {
    /// Moves the position to a confirmed end of the target's log.
    fn confirm(&mut self, end: i64, epoch: i32) {
        (self.position.next, self.position.epoch, self.unsure) = (end, epoch, None);
        self.unconfirmed.clear();
    }

    /// Returns the epoch that the source must have if the target's log ends at `end`, or `None` if this import cannot have
    /// written that. The earliest append counts, because a later one may have read other records at the same offsets.
    fn epoch_at(&self, end: i64) -> Option<i32> {
        if end <= self.position.next {
            return (end == self.position.next).then_some(self.position.epoch);
        }
        self.unconfirmed.iter().find(|sent| sent.end >= end).map(|sent| sent.epoch)
    }

    pub(super) fn missing(&self) -> u64 {
        (self.position.end - self.position.next).max(0).unsigned_abs()
    }
}

impl Copier {
    /// With `follow`, the copier keeps reading after it reaches the current end offsets.
    pub(super) fn new(
        from: &Arc<Cluster>,
        to: &Arc<Cluster>,
        copy_positions: Vec<(Key, CopyPosition)>,
        follow: bool,
    ) -> Self {
        let mut copier = Self {
            from: Arc::clone(from),
            to: Arc::clone(to),
            reader: CopyReader::new(Arc::clone(from), None),
            copy_positions: BTreeMap::new(),
            failed: BTreeSet::new(),
            failures: Vec::new(),
            untrimmed: BTreeMap::new(),
            bytes: 0,
            failing: None,
            follow,
        };
        for (key, position) in copy_positions {
            copier.add(&key, position);
        }
        copier
    }

    pub(super) fn add(&mut self, key: &Key, position: CopyPosition) {
        let until = (!self.follow).then_some(position.end);
        let copied = Copied { position, records: 0, until, unsure: None, unconfirmed: Vec::new() };
        self.copy_positions.insert(key.clone(), copied);
        self.seek_to_target_end(key);
    }

    /// Moves the reader to the target's log end offset.
    fn seek_to_target_end(&mut self, key: &Key) {
        if let Some(known) = self.copy_positions.get(key).filter(|_| !self.failed.contains(&key.0)) {
            let (offset, epochs) = known.position.in_source();
            if known.until.is_some_and(|until| offset >= until) {
                return self.reader.remove(key);
            }
            self.reader.start(key, Position { topic_id: Uuid::ZERO, offset, epochs, fills_gaps: true });
        }
    }

    /// Advances target logs that end before the source's start offset to that offset, because a group may
    /// have committed it.
    pub(super) async fn fill(&mut self) {
        loop {
            let is_behind = |(key, known): &(&Key, &Copied)| {
                known.position.next < known.position.start && !self.failed.contains(&key.0)
            };
            let behind = self.copy_positions.iter().filter(is_behind);
            let copies = behind.filter_map(|((topic, partition), Copied { position, .. })| {
                let batches = placeholder(position.next, position.start)?;
                let (topic, partition) = (topic.to_string(), *partition);
                Some(Copies { topic, partition, log_start_offset: position.start, batches })
            });
            let copies: Vec<Copies> = copies.collect();
            let answers = copies::append(&self.to, &copies).await;
            let mut must_wait = false;
            for (copies, outcome) in copies.into_iter().zip(answers) {
                let sent = Sent { records: 0, bytes: 0, end: copies.log_start_offset, epoch: NO_EPOCH };
                must_wait |= self.settle(&(copies.topic.into(), copies.partition), &sent, outcome);
            }
            if !must_wait {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Returns whether all records that existed at the start are copied. In follow mode the copy never
    /// finishes, even while there are no topics, unless all topics have failed.
    pub(super) fn is_done(&self) -> bool {
        self.reader.is_empty() && !(self.follow && self.failed.is_empty())
    }

    /// Returns the number of source records not yet copied, including those of failed topics.
    pub(super) fn lag(&self) -> u64 {
        self.copy_positions.values().map(Copied::missing).sum()
    }

    /// Returns whether all topics that have not failed are fully copied.
    pub(super) fn is_caught_up(&self) -> bool {
        let mut copied = self.copy_positions.iter().filter(|((topic, _), _)| !self.failed.contains(topic));
        copied.all(|(_, known)| known.missing() == 0)
    }

    pub(super) fn records(&self) -> u64 {
        self.copy_positions.values().map(|known| known.records).sum()
    }

    /// Fetches once. Pass the result to [`Self::write`]. Cancel safe.
    ///
    /// # Errors
    /// Fails if the source has not responded for `UNAVAILABLE_TIMEOUT`.
    pub(super) async fn read(&mut self) -> Result<Vec<Fetched>, Failure> {
        if self.reader.is_empty() {
            // There is no topic to read yet.
            tokio::time::sleep(PAUSE).await;
            return Ok(Vec::new());
        }
        let read = self.reader.next(FETCH_BYTES_MAX).await;
        for item in &read {
            let Err(CopyError::Transient(error)) = &item.result else {
                self.failing = None;
                break;
            };
            if self.failing.get_or_insert_with(Instant::now).elapsed() > UNAVAILABLE_TIMEOUT {
                return Err(error.clone().into());
            }
        }
        Ok(read)
    }

    pub(super) fn fail(&mut self, topic: &Arc<str>, failure: Failure) {
        for key in self.copy_positions.keys().filter(|(name, _)| name == topic) {
            self.reader.remove(key);
        }
        if self.failed.insert(Arc::clone(topic)) {
            self.failures.push(failure);
        }
    }

    /// Appends the fetched batches and waits until they are committed.
    pub(super) async fn write(&mut self, read: Vec<Fetched>) {
        let (mut sent, mut copies) = (Vec::new(), Vec::new());
        for Fetched { key, result, .. } in read {
            let chunk = match result {
                Ok(chunk) => chunk,
                Err(CopyError::Transient(_)) => continue,
                Err(CopyError::Diverged(error) | CopyError::Permanent(error)) => {
                    self.fail(&key.0, divergence::read_failure(&key, error));
                    continue;
                }
            };
            let Some(known) = self.copy_positions.get_mut(&key) else { continue };
            let end = chunk.offsets.end;
            if known.until.is_some_and(|until| end >= until) {
                self.reader.remove(&key);
            }
            known.position.end = chunk.high_watermark.max(end);
            known.position.start = known.position.start.max(chunk.log_start_offset);
            match rename(&chunk.batches) {
                Ok(renamed) if renamed.batches.is_empty() => {}
                Ok(Renamed { batches, records }) => {
                    // The first batch may start before the requested offset.
                    let records = records.min((end - chunk.offsets.start).max(0).unsigned_abs());
                    let (topic, partition, log_start_offset) =
                        (key.0.to_string(), key.1, known.position.start);
                    sent.push((
                        key,
                        Sent {
                            records,
                            bytes: batches.len() as u64,
                            end,
                            epoch: epoch_before(&batches, end),
                        },
                    ));
                    copies.push(Copies { topic, partition, log_start_offset, batches });
                }
                Err(reason) => {
                    self.fail(&key.0, Failure::new("UNREADABLE", format!("{}-{}: {reason}", key.0, key.1)));
                }
            }
        }
        let answers = copies::append(&self.to, &copies).await;
        let mut must_wait = false;
        for ((key, sent), outcome) in sent.iter().zip(answers) {
            must_wait |= self.settle(key, sent, outcome);
        }
        if must_wait {
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Records the outcome of one partition's append. Returns true if it should be retried after a pause.
    fn settle(&mut self, key: &Key, sent: &Sent, outcome: Result<Appended, ClientError>) -> bool {
        let Some(known) = self.copy_positions.get_mut(key) else { return false };
        if known.unconfirmed.last().is_none_or(|last| last.end < sent.end) {
            known.unconfirmed.push(*sent);
        }
        let failure = match outcome {
            Ok(Appended::Until(end)) => {
                known.confirm(end, sent.epoch);
                known.records += sent.records;
                self.bytes += sent.bytes;
                return false;
            }
            // An earlier attempt was written, but its response was lost or the leader changed. Without such
            // an earlier error, the records are from another writer.
            Ok(Appended::Taken(end)) if known.unsure.is_some() && known.epoch_at(end).is_some() => {
                known.confirm(end, known.epoch_at(end).unwrap_or(NO_EPOCH));
                known.records += sent.records;
                self.seek_to_target_end(key);
                return false;
            }
            Ok(Appended::Taken(end)) => {
                let (topic, index) = key;
                let message = format!(
                    "{topic}-{index} ends at {end} in the target, where {} was expected",
                    known.position.next
                );
                Failure::new("OTHER_WRITERS", message).with_hint(
                    "other producers are writing to the copy: stop them until the import has ended",
                )
            }
            Err(error)
                if is_retriable(&error)
                    && known.unsure.is_none_or(|since| since.elapsed() < UNAVAILABLE_TIMEOUT) =>
            {
                known.unsure.get_or_insert_with(Instant::now);
                self.to.forget_topic(&key.0);
                self.seek_to_target_end(key);
                return true;
            }
            Err(error) => error.into(),
        };
        self.fail(&key.0, failure);
        false
    }
}

fn is_retriable(error: &ClientError) -> bool {
    error.is_of_network()
        || matches!(
            error.code(),
            Some(
                ErrorCode::NotLeaderOrFollower
                    | ErrorCode::LeaderNotAvailable
                    | ErrorCode::FencedLeaderEpoch
                    | ErrorCode::NotEnoughReplicas
                    | ErrorCode::NotEnoughReplicasAfterAppend
                    | ErrorCode::RequestTimedOut
                    | ErrorCode::KafkaStorageError
                    | ErrorCode::UnknownTopicOrPartition
                    | ErrorCode::UnknownTopicId
            )
        )
}
