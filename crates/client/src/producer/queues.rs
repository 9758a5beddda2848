//! Per-partition queues of batches. Decides which batch is sent next and records its outcome.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use model::{BatchBuilder, clamp};
use tokio::sync::watch;
use tokio::time::Instant;

use super::delivery::{BatchFailure, Outcome, Outcomes};
use super::identity::ProducerIdentity;
use super::partitioner::Partitioner;
use super::{Delivery, Key, NewRecord, ProducerOptions};
use crate::reader::batches::Fetched;
use crate::{ClientError, Partition, Record, now_ms};

/// Approximate size of a record's length and delta fields.
const RECORD_OVERHEAD_BYTES: usize = 24;

#[derive(Debug, Default)]
pub(super) struct Queues {
    queues: BTreeMap<Key, Queue>,
    pub(super) partitioner: Partitioner,
    waiting_bytes: usize,
    is_flushing: bool,
    pub(super) stops_on_failure: bool,
    is_stopped: bool,
    /// Number of the group to which new records belong.
    group: u64,
    /// Whether a record was queued for a partition that had no batch in flight.
    pub(super) has_woken_partition: bool,
    /// End of the latest throttle time that a broker has reported.
    pub(super) throttled_until: Option<Instant>,
}

#[derive(Debug, Default)]
struct Queue {
    batches: VecDeque<Batch>,
    /// Whether a batch is in flight. Allowing only one per partition preserves order.
    is_busy: bool,
    sequence: i32,
    /// The producer identity to which `sequence` belongs.
    identity: Option<ProducerIdentity>,
    /// End of the backoff after an error.
    pause_until: Option<Instant>,
}

#[derive(Debug)]
pub(super) struct Batch {
    builder: BatchBuilder,
    /// The encoded batch from the first attempt. Retries must send identical bytes.
    pub(super) built: Option<Bytes>,
    bytes: usize,
    records: i32,
    pub(super) opened: Instant,
    /// Whether an attempt has ended without saying if the batch was appended.
    pub(super) may_be_written: bool,
    /// Index of the record for which the broker rejected the batch.
    pub(super) culprit: Option<i32>,
    /// In a part of a batch that was split, the index of its first record in the original.
    split_at: Option<i32>,
    /// The group of the last record.
    group: u64,
    /// The indexes at which a further group begins.
    group_starts: Vec<i32>,
    outcome: watch::Sender<Outcomes>,
}

impl Queues {
    pub(super) fn waiting_bytes(&self) -> usize {
        self.waiting_bytes
    }

    /// Makes lingering batches ready to send. Returns whether nothing is queued or in flight.
    pub(super) fn flush(&mut self) -> bool {
        let is_empty = self.queues.values().all(|queue| queue.batches.is_empty() && !queue.is_busy);
        self.is_flushing = !is_empty;
        is_empty
    }

    pub(super) fn begin_group(&mut self) {
        self.group += 1;
    }

    pub(super) fn push(
        &mut self,
        options: &ProducerOptions,
        record: &NewRecord,
        partitions: &[Partition],
    ) -> Delivery {
        if self.is_stopped {
            let (_, outcome) = watch::channel(Outcomes::from([(0, (1, Err(BatchFailure::default())))]));
            return Delivery { outcome, partition: -1, index: 0 };
        }
        let headers = record.headers.iter().map(|(name, value)| (name.as_str(), value.as_deref()));
        let headers: Vec<(&str, Option<&[u8]>)> = headers.collect();
        let header_bytes = headers.iter().map(|(name, value)| name.len() + value.map_or(0, <[u8]>::len));
        let record_bytes = RECORD_OVERHEAD_BYTES
            + [&record.key, &record.value].into_iter().flatten().map(Bytes::len).sum::<usize>()
            + header_bytes.sum::<usize>();
        let now_ms = now_ms();
        let partition =
            self.partitioner.choose(record, record_bytes, options.batch_bytes, partitions, now_ms);
        let queue = self.queues.entry((Arc::clone(&record.topic), partition)).or_default();
        self.has_woken_partition |= !queue.is_busy;
        let has_room = |batch: &Batch| {
            !batch.is_closed()
                && (batch.records == 0 || batch.builder.size_bytes() + record_bytes <= options.batch_bytes)
        };
        let batch = match queue.batches.back_mut() {
            Some(batch) if has_room(batch) => batch,
            _ => queue.batches.push_back_mut(Batch::new(options)),
        };
        let before = batch.builder.size_bytes();
        let timestamp = record.timestamp.unwrap_or(now_ms);
        batch.builder.push(timestamp, record.key.as_deref(), record.value.as_deref(), &headers);
        let added = batch.builder.size_bytes() - before;
        batch.bytes += added;
        self.partitioner.count(record, added);
        self.waiting_bytes += added;
        let index = batch.records;
        batch.records += 1;
        if std::mem::replace(&mut batch.group, self.group) != self.group && index > 0 {
            batch.group_starts.push(index);
        }
        Delivery { outcome: batch.outcome.subscribe(), partition, index }
    }

    /// Takes the batches that are ready, of the partitions that `may_send`. Also returns the time at which the next one
    /// becomes ready if no further record arrives.
    pub(super) fn take(
        &mut self,
        options: &ProducerOptions,
        now: Instant,
        may_send: impl Fn(&Key) -> bool,
    ) -> (Vec<(Key, Batch)>, Option<Instant>) {
        let (mut ready, mut wake_at) = (Vec::new(), None);
        for (key, queue) in self.queues.iter_mut().filter(|(_, queue)| !queue.is_busy) {
            let Some(batch) = queue.batches.front().filter(|_| may_send(key)) else { continue };
            let waits_no_longer = self.is_flushing
                || batch.is_closed()
                || queue.batches.len() > 1
                || batch.builder.size_bytes() >= options.batch_bytes;
            let lingers_until = if waits_no_longer { now } else { batch.opened + options.linger };
            let at = lingers_until.max(queue.pause_until.unwrap_or(now));
            if at > now {
                wake_at = Some(wake_at.map_or(at, |wake_at: Instant| wake_at.min(at)));
            } else if let Some(batch) = queue.batches.pop_front() {
                queue.is_busy = true;
                ready.push((key.clone(), batch));
            }
        }
        (ready, wake_at)
    }

    /// Encodes the batch with its partition's next sequence number.
    pub(super) fn build(
        &mut self,
        key: &Key,
        batch: &mut Batch,
        identity: Option<ProducerIdentity>,
        is_in_transaction: bool,
    ) -> Bytes {
        if let Some(built) = &batch.built {
            return built.clone();
        }
        let mut builder = std::mem::take(&mut batch.builder);
        if let (Some(identity), Some(queue)) = (identity, self.queues.get_mut(key)) {
            if queue.identity != Some(identity) {
                (queue.identity, queue.sequence) = (Some(identity), 0);
            }
            builder = builder.with_producer(identity.id, identity.epoch, queue.sequence);
            queue.sequence = queue.sequence.wrapping_add(batch.records) & i32::MAX;
            if is_in_transaction {
                builder = builder.transactional();
            }
        }
        let built = builder.build();
        batch.built = Some(built.clone());
        built
    }

    /// Requeues a batch, to be retried at `pause_until`.
    pub(super) fn put_back(&mut self, key: &Key, batch: Batch, pause_until: Instant) {
        if self.is_stopped {
            self.complete(key, &batch, Err(batch.failure(None)));
        } else if let Some(queue) = self.queues.get_mut(key) {
            queue.batches.push_front(batch);
            (queue.is_busy, queue.pause_until) = (false, Some(pause_until));
        }
    }

    /// Requeues the halves of a batch that was rejected. They take over its sequence numbers.
    pub(super) fn put_back_halves(&mut self, key: &Key, [first, second]: [Batch; 2], now: Instant) {
        self.release_sequences(key, &first);
        self.release_sequences(key, &second);
        self.put_back(key, second, now);
        self.put_back(key, first, now);
    }

    /// Lets the next batch use the sequence numbers of the one in flight, which must not have been appended.
    pub(super) fn release_sequences(&mut self, key: &Key, batch: &Batch) {
        if let Some(queue) = self.queues.get_mut(key) {
            queue.sequence = queue.sequence.wrapping_sub(batch.records) & i32::MAX;
        }
    }

    /// Completes a batch that was written or has failed permanently.
    pub(super) fn settle(&mut self, key: &Key, batch: &Batch, result: Result<i64, ClientError>) {
        if result.is_err() && self.stops_on_failure {
            self.stop();
        }
        self.complete(key, batch, result.map_err(|error| batch.failure(Some(error))));
    }

    /// Cancels the batches that are not in flight.
    pub(super) fn stop(&mut self) {
        self.is_stopped = true;
        for batch in self.queues.values_mut().flat_map(|queue| queue.batches.drain(..)) {
            self.waiting_bytes = self.waiting_bytes.saturating_sub(batch.bytes);
            batch.report(Err(batch.failure(None)));
        }
    }

    fn complete(&mut self, key: &Key, batch: &Batch, outcome: Outcome) {
        self.waiting_bytes = self.waiting_bytes.saturating_sub(batch.bytes);
        if let Some(queue) = self.queues.get_mut(key) {
            (queue.is_busy, queue.pause_until) = (false, None);
        }
        batch.report(outcome);
    }
}

impl Batch {
    fn new(options: &ProducerOptions) -> Self {
        let builder = BatchBuilder::new().with_compression(options.compression, options.compression_level);
        let (outcome, _) = watch::channel(Outcomes::new());
        Self {
            builder,
            built: None,
            bytes: 0,
            records: 0,
            opened: Instant::now(),
            may_be_written: false,
            culprit: None,
            split_at: None,
            group: 0,
            group_starts: Vec::new(),
            outcome,
        }
    }

    /// Returns whether the batch takes no more records.
    fn is_closed(&self) -> bool {
        self.built.is_some() || self.split_at.is_some()
    }

    pub(super) fn has_several_groups(&self) -> bool {
        !self.group_starts.is_empty()
    }

    /// Splits a batch that was sent, between two groups if it has several. Returns `None` if it has one record, or if the halves
    /// could duplicate an earlier attempt.
    pub(super) fn halves(&self, key: &Key, options: &ProducerOptions) -> Option<[Self; 2]> {
        let bytes = self.built.clone().filter(|_| self.records > 1 && !self.may_be_written)?;
        let mut records = Vec::new();
        let sent =
            Fetched { topic: &key.0, partition: key.1, bytes, wanted: 0..i64::MAX, aborted: Vec::new() };
        sent.decode(&mut records).ok()?;
        let part = |records: &[Record], index: i32, bytes: usize| {
            let (split_at, outcome) = (Some(self.split_at.unwrap_or(0) + index), self.outcome.clone());
            let mut part = Self { bytes, opened: self.opened, split_at, outcome, ..Self::new(options) };
            for record in records {
                let headers = record
                    .headers
                    .iter()
                    .map(|(name, value)| Some((std::str::from_utf8(name).ok()?, value.as_deref())));
                let headers = headers.collect::<Option<Vec<_>>>()?;
                part.builder.push(record.timestamp, record.key.as_deref(), record.value.as_deref(), &headers);
                part.records += 1;
            }
            let starts = self.group_starts.iter().map(|start| start - index);
            part.group_starts = starts.filter(|start| (1..part.records).contains(start)).collect();
            Some(part)
        };
        let middle = self.group_starts.get(self.group_starts.len() / 2);
        let (first, second) =
            records.split_at(middle.map_or(records.len() / 2, |start| clamp::limit(*start)));
        let first = part(first, 0, self.bytes / 2)?;
        let second = part(second, first.records, self.bytes - first.bytes)?;
        Some([first, second])
    }

    fn report(&self, outcome: Outcome) {
        self.outcome.send_modify(|outcomes| {
            outcomes.insert(self.split_at.unwrap_or(0), (self.records, outcome));
        });
    }

    fn failure(&self, error: Option<ClientError>) -> BatchFailure {
        let culprit = if self.records == 1 { Some(0) } else { self.culprit };
        BatchFailure { error, may_be_written: self.may_be_written, culprit }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::DeliveryStatus;

    #[test]
    fn a_batch_is_split_only_between_its_groups_while_it_has_several() {
        let options = ProducerOptions::default();
        let mut queues = Queues::default();
        for count in [5, 1, 2] {
            queues.begin_group();
            for _ in 0..count {
                queues.push(&options, &NewRecord { partition: Some(0), ..NewRecord::default() }, &[]);
            }
        }
        let (key, batch) = queues.take(&options, Instant::now(), |_| true).0.remove(0);
        let mut pending = vec![batch];
        let mut parts = Vec::new();
        while let Some(mut batch) = pending.pop() {
            if batch.has_several_groups() {
                queues.build(&key, &mut batch, None, false);
                pending.extend(batch.halves(&key, &options).unwrap().into_iter().rev());
            } else {
                parts.push((batch.split_at, batch.records));
            }
        }
        assert_eq!(parts, [(Some(0), 5), (Some(5), 1), (Some(6), 2)]);
    }

    #[test]
    fn failure_stops_the_queues_and_each_record_has_its_own_status() {
        let options = ProducerOptions::default();
        let mut queues = Queues { stops_on_failure: true, ..Queues::default() };
        let push = |queues: &mut Queues, partition| {
            queues.push(&options, &NewRecord { partition: Some(partition), ..NewRecord::default() }, &[])
        };
        let sent = [0, 0, 1, 2].map(|partition| push(&mut queues, partition));
        let (mut in_flight, _) = queues.take(&options, Instant::now(), |_| true);
        in_flight.sort_by_key(|(key, _)| std::cmp::Reverse(key.1));
        let queued = push(&mut queues, 0);

        let error = ClientError::Invalid("rejected".to_owned());
        let (key, mut batch) = in_flight.pop().unwrap();
        batch.culprit = Some(1);
        queues.settle(&key, &batch, Err(error.clone()));
        let (key, mut batch) = in_flight.pop().unwrap();
        batch.may_be_written = true;
        queues.put_back(&key, batch, Instant::now());

        let expected = [
            DeliveryStatus::Failed(error.clone()),
            DeliveryStatus::Rejected(error),
            DeliveryStatus::Unknown(None),
            DeliveryStatus::Pending,
        ];
        assert_eq!(sent.each_ref().map(Delivery::status), expected);
        assert_eq!(queued.status(), DeliveryStatus::Cancelled);
        assert_eq!(push(&mut queues, 1).status(), DeliveryStatus::Cancelled);
        let (key, batch) = in_flight.pop().unwrap();
        queues.settle(&key, &batch, Ok(7));
        assert!(queues.flush() && queues.waiting_bytes() == 0);
    }
}
