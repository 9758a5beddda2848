//! Idempotent producers with one stream of batches per partition, and consumers that read committed records.

use std::collections::VecDeque;

use bytes::Bytes;
use model::{LeaderEpoch, Offset};
use replication::{FetchIsolation, PartitionError, ReadRequest};
use storage::log::AppendError;
use storage::producer_state::ProducerError;
use storage::validate::{ValidationRules, validate};
use testkit::raw_batch::RawBatch;
use tokio::time::Instant;

use super::process::{Batch, Waiting, log_config};
use super::rng::clock;
use super::wire::{Message, PartitionKey, Produced, Reply};
use super::{Event, World};

/// `max.in.flight.requests.per.connection`. Responses arrive in request order, so the first unacknowledged
/// batch is always within this many of the last.
const IN_FLIGHT_MAX: usize = 5;
const REQUEST_TIMEOUT_MS: i64 = 900;

/// The batches that one producer writes to one partition.
#[derive(Debug)]
pub(super) struct Stream {
    pub(super) key: PartitionKey,
    pub(super) producer_id: i64,
    next_sequence: i32,
    /// Number of batches so far.
    count: usize,
    pub(super) unacked: VecDeque<Sent>,
    /// The consumer's next offset.
    read_up_to: Offset,
}

#[derive(Debug)]
pub(super) struct Sent {
    number: usize,
    sequence: i32,
    batch: Bytes,
    attempt: u32,
    sent_at: Option<i64>,
}

impl Stream {
    pub(super) fn new(key: PartitionKey, producer_id: i64) -> Self {
        Self { key, producer_id, next_sequence: 0, count: 0, unacked: VecDeque::new(), read_up_to: Offset(0) }
    }

    /// Returns whether another batch may be sent. The first batch is sent alone: as in Kafka, a leader
    /// accepts any sequence number from an unknown producer, so after a leader change a later in-flight batch
    /// could overtake the first.
    fn can_continue(&self) -> bool {
        if self.unacked.front().is_some_and(|first| first.number == 0) {
            return false;
        }
        self.unacked.front().is_none_or(|first| first.number + IN_FLIGHT_MAX > self.count)
    }

    /// Queues a batch of records with globally unique values.
    pub(super) fn produce(&mut self, count: i32, now: i64) {
        let values: Vec<String> = (self.next_sequence..self.next_sequence + count)
            .map(|number| format!("{}:{number}", self.producer_id))
            .collect();
        let values: Vec<&str> = values.iter().map(String::as_str).collect();
        let batch = RawBatch::of(&values, now).by(self.producer_id, 0, self.next_sequence).encode();
        self.unacked.push_back(Sent {
            number: self.count,
            sequence: self.next_sequence,
            batch,
            attempt: 0,
            sent_at: None,
        });
        self.next_sequence += count;
        self.count += 1;
    }
}

impl World {
    pub(super) fn clients(&mut self) {
        let is_writing = !self.faults_stopped;
        for index in 0..self.streams.len() {
            if !self.oracle.exists(self.streams[index].key) {
                continue;
            }
            if is_writing && self.streams[index].can_continue() && self.rng.one_in(3) {
                let count = 1 + self.rng.below(4_i32);
                let now = self.now;
                self.streams[index].produce(count, now);
            }
            self.send_batches(index);
            if self.rng.one_in(6) {
                self.consume(index);
            }
        }
        self.transact();
        self.commit_offsets();
        self.share();
        let wait = self.rng.between(5, 30);
        self.after(wait, Event::Clients);
    }

    fn send_batches(&mut self, index: usize) {
        let asked = self.rng.below(self.nodes.len());
        let key = self.streams[index].key;
        let Some(leader) = self.known_leader(asked, key) else { return };
        let now = self.now;
        let mut messages = Vec::new();
        for sent in &mut self.streams[index].unacked {
            if sent.sent_at.is_none_or(|at| now - at > REQUEST_TIMEOUT_MS) {
                sent.attempt += 1;
                sent.sent_at = Some(now);
                let to = Reply::Stream { stream: index, sequence: sent.sequence, attempt: sent.attempt };
                messages.push(Message::Produce { key, batch: sent.batch.clone(), to });
            }
        }
        messages.into_iter().for_each(|message| self.send_from_client(leader, message));
    }

    /// Handles a Produce request with acks=all, as the server does.
    pub(super) fn append(&mut self, node: usize, key: PartitionKey, batch: &Bytes, to: Reply) {
        let rules = ValidationRules::of(&log_config(self.settings), true);
        let process = self.process(node);
        let Some(partition) = process.partition(key).filter(|_| process.is_live) else {
            return self.answer_producer(to, Produced::Failed);
        };
        let batch = validate(batch, &rules, clock()).unwrap();
        match partition.append_as_leader(&batch, true, clock()) {
            Ok(info) => {
                let end = Offset(info.last_offset.0 + 1);
                let leader_epoch = info.leader_epoch;
                let committed = Box::pin(async move {
                    let deadline = Instant::now() + std::time::Duration::from_secs(3_600);
                    partition.wait_while_leading((leader_epoch, end), deadline).await
                });
                process.waiting.push(Waiting { committed, to, base_offset: info.base_offset });
            }
            Err(PartitionError::Append(AppendError::Producer(error))) => {
                let epoch = partition.leader().1;
                let produced = self.refused(node, key, epoch, to, error);
                self.answer_producer(to, produced);
            }
            Err(error) => {
                self.trace.note(self.now, format_args!("{node} failed to append to {partition:?}: {error}"));
                self.answer_producer(to, Produced::Failed);
            }
        }
    }

    fn refused(
        &self,
        node: usize,
        key: PartitionKey,
        epoch: LeaderEpoch,
        to: Reply,
        error: ProducerError,
    ) -> Produced {
        let Reply::Stream { stream, sequence, attempt } = to else {
            let is_fenced = matches!(error, ProducerError::InvalidProducerEpoch { .. });
            return if is_fenced { Produced::Fenced } else { Produced::OutOfOrder };
        };
        assert!(matches!(error, ProducerError::OutOfOrderSequence { .. }), "{error}");
        let first = self.streams[stream].unacked.front();
        let is_next = first.is_some_and(|first| (first.sequence, first.attempt) == (sequence, attempt));
        let leads = self.oracle.leads(self.nodes[node].id, key, epoch);
        assert!(!is_next || !leads, "{key:?}: previously acknowledged batches are unknown: {error}");
        Produced::OutOfOrder
    }

    pub(super) fn answer_producer(&mut self, to: Reply, produced: Produced) {
        if !self.faults_stopped && self.rng.one_in(50) {
            return;
        }
        let delay = self.rng.between(1, 5);
        self.after(delay, Event::Produced { to, produced });
    }

    pub(super) fn produced(&mut self, to: Reply, produced: Produced) {
        let (stream, sequence, attempt) = match to {
            Reply::Stream { stream, sequence, attempt } => (stream, sequence, attempt),
            Reply::Transactor { client, transaction, partition, attempt } => {
                return self.transactor_produced((client, transaction, partition, attempt), produced);
            }
        };
        let stream = &mut self.streams[stream];
        let Some(index) = stream.unacked.iter().position(|sent| sent.sequence == sequence) else { return };
        match produced {
            Produced::At(base_offset) => {
                let sent = stream.unacked.remove(index).unwrap();
                let header = model::BatchHeader::parse(&sent.batch).unwrap();
                let batch = Batch {
                    base_offset,
                    last_offset: Offset(base_offset.0 + i64::from(header.last_offset_delta)),
                    leader_epoch: LeaderEpoch::NONE,
                    crc: header.crc,
                };
                let key = stream.key;
                self.trace.note(self.now, format_args!("{to:?} acknowledged at {base_offset}"));
                self.acknowledged(key, batch);
            }
            Produced::OutOfOrder | Produced::Failed | Produced::Fenced => {
                if stream.unacked[index].attempt == attempt {
                    stream.unacked[index].sent_at = None;
                }
            }
        }
    }

    /// Reads from a random node. Even a stale leader must expose only records that will never be lost.
    fn consume(&mut self, index: usize) {
        let key = self.streams[index].key;
        let offset = self.streams[index].read_up_to;
        let asked = self.rng.below(self.nodes.len());
        let Some(partition) = self.opened(asked, key) else { return };
        self.set_clock_of(asked);
        let request = ReadRequest {
            offset,
            max_bytes: 500,
            min_one_batch: true,
            isolation: FetchIsolation::HighWatermark,
            current_leader_epoch: LeaderEpoch::NONE,
            last_fetched_epoch: LeaderEpoch::NONE,
        };
        let Ok(read) = partition.read_local(request, clock()) else { return };
        let mut bytes = Vec::new();
        if let Some(slice) = read.slice
            && slice.read_to(&mut bytes).is_ok()
        {
            for batch in model::Batches::new(&bytes) {
                let batch = Batch::of(&batch.unwrap().0);
                self.streams[index].read_up_to = Offset(batch.last_offset.0 + 1);
                self.committed(key, batch);
            }
        }
        self.settle(asked);
    }
}
