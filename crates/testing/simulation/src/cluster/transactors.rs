//! Transactional producers. Each transaction writes to both partitions of one topic and is committed or
//! aborted. In the end, committed transactions must be fully visible and aborted ones invisible.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use coordinator::txn::{InitProducerId, Producer, TransactionVersion, TxnRequest, TxnResponse};
use model::{BatchHeader, ErrorCode, Offset, ProducerId, TopicPartition};
use storage::producer_state::VerificationGuard;
use testkit::raw_batch::RawBatch;

use super::coordinators::TRANSACTION_STATE;
use super::process::Process;
use super::wire::{Asker, Message, PartitionKey, Produced, Reply};
use super::{Event, World};

/// The transactions' topic. Like `__transaction_state`, it has `PARTITIONS` partitions.
pub(super) const TRANSACTED: &str = "transacted";
pub(super) const PARTITIONS: i32 = 2;
const REQUEST_TIMEOUT_MS: i64 = 900;
const TRANSACTION_TIMEOUT_MS: i32 = 5_000;
/// The transactional bit in a batch's attributes.
const TRANSACTIONAL: i16 = 1 << 4;

/// A transaction's outcome, as far as its producer knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Committed,
    Aborted,
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Init,
    Write,
    End { is_commit: bool },
}

#[derive(Debug)]
struct Write {
    partition: i32,
    batch: Bytes,
    attempt: u32,
    sent_at: Option<i64>,
    is_done: bool,
}

/// One transactional id.
#[derive(Debug)]
pub(super) struct Transactor {
    id: String,
    /// The coordinator partition that its ID belongs to.
    partition: i32,
    producer: Option<Producer>,
    step: Step,
    writes: Vec<Write>,
    count: u32,
    /// The number and start time of the coordinator request in flight.
    asked: Option<(u64, i64)>,
    /// The batch checksums and outcome of each ended transaction.
    ended: Vec<(Vec<u32>, Fate)>,
}

impl Transactor {
    pub(super) fn new(number: i32) -> Self {
        Self {
            id: format!("transactor-{number}"),
            partition: number % PARTITIONS,
            producer: None,
            step: Step::Init,
            writes: Vec::new(),
            count: 0,
            asked: None,
            ended: Vec::new(),
        }
    }

    fn begin(&mut self, now: i64) {
        let (id, epoch) = self.producer.unwrap();
        self.count += 1;
        self.step = Step::Write;
        self.writes = (0..PARTITIONS)
            .map(|partition| {
                let value = format!("{}:{}:{partition}", self.id, self.count);
                let values = vec![&*value; 1 + self.count as usize % 3];
                let batch = RawBatch::of(&values, now).by(id.0, epoch.0, 0);
                let batch = RawBatch { attributes: TRANSACTIONAL, ..batch }.encode();
                Write { partition, batch, attempt: 0, sent_at: None, is_done: false }
            })
            .collect();
    }

    fn end(&mut self, fate: Fate) {
        let crc = |write: &Write| BatchHeader::parse(&write.batch).unwrap().crc;
        let crcs: Vec<u32> = self.writes.drain(..).map(|write| crc(&write)).collect();
        if !crcs.is_empty() {
            self.ended.push((crcs, fate));
        }
    }

    /// Restarts as a new producer instance.
    fn reinitialize(&mut self) {
        self.end(Fate::Unknown);
        (self.producer, self.step, self.asked) = (None, Step::Init, None);
    }

    pub(super) fn is_idle(&self) -> bool {
        self.writes.is_empty() && self.step != Step::Init
    }

    pub(super) fn committed(&self) -> usize {
        self.ended.iter().filter(|(_, fate)| *fate == Fate::Committed).count()
    }
}

/// A transactional batch that waits for the coordinator to add its partition.
#[derive(Debug)]
pub(super) struct Unverified {
    number: u64,
    guard: VerificationGuard,
    key: PartitionKey,
    batch: Bytes,
    to: Reply,
}

impl World {
    pub(super) fn transact(&mut self) {
        let Some(topic) = self.oracle.image().topic(TRANSACTED).cloned() else { return };
        if self.oracle.image().topic(TRANSACTION_STATE).is_none() {
            return;
        }
        let now = self.now;
        for client in 0..self.transactors.len() {
            let starts = !self.faults_stopped && self.rng.one_in(4);
            let is_commit = !self.rng.one_in(4);
            let transactor = &mut self.transactors[client];
            let is_waiting = transactor.asked.is_some_and(|(_, since)| now - since < REQUEST_TIMEOUT_MS);
            match transactor.step {
                Step::Init | Step::End { .. } if is_waiting => {}
                Step::Init | Step::End { .. } => self.ask_coordinator(client),
                Step::Write if transactor.writes.is_empty() => {
                    if starts {
                        transactor.begin(now);
                    }
                }
                Step::Write if transactor.writes.iter().all(|write| write.is_done) => {
                    transactor.step = Step::End { is_commit };
                    self.ask_coordinator(client);
                }
                Step::Write => self.write(client, topic.id),
            }
        }
    }

    fn ask_coordinator(&mut self, client: usize) {
        let asked = self.rng.below(self.nodes.len());
        let Some(topic) = self.oracle.image().topic(TRANSACTION_STATE).map(|topic| topic.id) else { return };
        let transactor = &self.transactors[client];
        let Some(leader) = self.known_leader(asked, (topic, transactor.partition)) else { return };
        let transactional_id = transactor.id.as_str().into();
        let request = match transactor.step {
            Step::End { is_commit } => TxnRequest::EndTransaction {
                transactional_id,
                producer: transactor.producer.unwrap(),
                is_commit,
                client_version: TransactionVersion::V2,
            },
            Step::Init | Step::Write => TxnRequest::InitProducerId(InitProducerId {
                transactional_id,
                timeout_ms: TRANSACTION_TIMEOUT_MS,
                expected: None,
                only_abort: None,
            }),
        };
        let partition = transactor.partition;
        let number = self.next_number();
        self.transactors[client].asked = Some((number, self.now));
        let asker = Asker::Client { client, number };
        self.send_from_client(leader, Message::Coordinate { partition, request: Box::new(request), asker });
    }

    /// Handles the coordinator's response to a client.
    pub(super) fn coordinated(&mut self, client: usize, number: u64, answer: Result<TxnResponse, ErrorCode>) {
        let now = self.now;
        let transactor = &mut self.transactors[client];
        if transactor.asked.take_if(|(asked, _)| *asked == number).is_none() {
            return;
        }
        match (transactor.step, answer) {
            (Step::Init, Ok(TxnResponse::InitProducerId(Ok(producer)))) => {
                (transactor.producer, transactor.step) = (Some(producer), Step::Write);
            }
            (Step::End { is_commit }, Ok(TxnResponse::EndTransaction(Ok(producer)))) => {
                transactor.end(if is_commit { Fate::Committed } else { Fate::Aborted });
                (transactor.producer, transactor.step) = (Some(producer), Step::Write);
            }
            (Step::End { .. }, Ok(TxnResponse::EndTransaction(Err(error))))
                if error != ErrorCode::ConcurrentTransactions =>
            {
                let what = format_args!("{} failed to end a transaction: {error}", transactor.id);
                self.trace.note(now, what);
                transactor.reinitialize();
            }
            // Retry shortly.
            _ => transactor.asked = Some((0, now - REQUEST_TIMEOUT_MS + 50)),
        }
    }

    fn write(&mut self, client: usize, topic: model::Uuid) {
        let asked = self.rng.below(self.nodes.len());
        let now = self.now;
        for index in 0..self.transactors[client].writes.len() {
            let key = (topic, self.transactors[client].writes[index].partition);
            let Some(leader) = self.known_leader(asked, key) else { continue };
            let transactor = &mut self.transactors[client];
            let write = &mut transactor.writes[index];
            if write.is_done || write.sent_at.is_some_and(|at| now - at < REQUEST_TIMEOUT_MS) {
                continue;
            }
            write.attempt += 1;
            write.sent_at = Some(now);
            let to = Reply::Transactor {
                client,
                transaction: transactor.count,
                partition: key.1,
                attempt: write.attempt,
            };
            let batch = write.batch.clone();
            self.send_from_client(leader, Message::Produce { key, batch, to });
        }
    }

    pub(super) fn transactor_produced(
        &mut self,
        (client, transaction, partition, attempt): (usize, u32, i32, u32),
        produced: Produced,
    ) {
        let transactor = &mut self.transactors[client];
        if transactor.count != transaction {
            return;
        }
        let Some(write) = transactor.writes.iter_mut().find(|write| write.partition == partition) else {
            return;
        };
        match produced {
            Produced::At(_) => write.is_done = true,
            Produced::Fenced if write.attempt == attempt => transactor.reinitialize(),
            Produced::Failed | Produced::OutOfOrder if write.attempt == attempt => write.sent_at = None,
            _ => {}
        }
    }

    /// Has the leader ask the coordinator to add the partition before a transaction's first batch there.
    /// Returns the batch if it can be appended now, or `None` if it must wait.
    pub(super) fn verified(
        &mut self,
        node: usize,
        key: PartitionKey,
        batch: Bytes,
        to: Reply,
    ) -> Option<Bytes> {
        let Reply::Transactor { client, .. } = to else { return Some(batch) };
        let header = BatchHeader::parse(&batch).unwrap();
        let number = self.next_number();
        let process_id = self.process_id(node);
        let process = self.process(node);
        let partition = process.partition(key)?;
        let guard = match partition.begin_verification(&header, true, super::rng::clock()) {
            Ok(Some(guard)) => guard,
            // Either no verification is needed, or the append will fail anyway.
            Ok(None) | Err(_) => return Some(batch),
        };
        let transactor = &self.transactors[client];
        let request = TxnRequest::AddPartitions {
            transactional_id: transactor.id.as_str().into(),
            producer: (header.producer_id, header.producer_epoch),
            partitions: vec![partition.id().clone()],
            client_version: TransactionVersion::V2,
        };
        let coordinating = transactor.partition;
        let topic = self.oracle.image().topic(TRANSACTION_STATE)?.id;
        let leader = self.known_leader(node, (topic, coordinating));
        self.process(node).unverified.push(Unverified { number, guard, key, batch, to });
        if let Some(leader) = leader {
            let asker = Asker::Leader { number };
            let to = self.process_id(leader);
            let message = Message::Coordinate { partition: coordinating, request: Box::new(request), asker };
            self.send(process_id, to, message);
        }
        None
    }

    /// Handles the coordinator's response to a leader.
    pub(super) fn add_answered(&mut self, node: usize, number: u64, answer: &Result<TxnResponse, ErrorCode>) {
        let process = self.process(node);
        let Some(index) = process.unverified.iter().position(|waiting| waiting.number == number) else {
            return;
        };
        let Unverified { guard, key, batch, to, .. } = process.unverified.remove(index);
        let code = match answer {
            Ok(TxnResponse::AddPartitions(code)) => *code,
            Ok(_) => ErrorCode::UnknownServerError,
            Err(code) => *code,
        };
        let is_fenced = matches!(code, ErrorCode::ProducerFenced | ErrorCode::InvalidProducerIdMapping);
        if code == ErrorCode::None || is_fenced {
            let producer_id = BatchHeader::parse(&batch).unwrap().producer_id;
            if let Some(partition) = process.partition(key) {
                partition.end_verification(producer_id, guard, code == ErrorCode::None, super::rng::clock());
            }
        }
        match code {
            ErrorCode::None => self.append(node, key, &batch, to),
            _ if is_fenced => self.answer_producer(to, Produced::Fenced),
            _ => self.answer_producer(to, Produced::Failed),
        }
    }

    pub(super) fn send_from_client(&mut self, node: usize, message: Message) {
        let is_lost = !self.faults_stopped && self.rng.one_in(50);
        if is_lost {
            return;
        }
        let to = self.process_id(node);
        if !self.faults_stopped && self.rng.one_in(60) {
            let delay = self.rng.between(5, 2_000);
            self.after(delay, Event::Message { from: to, to, message: message.clone() });
        }
        let delay = self.rng.between(1, 5);
        self.after(delay, Event::Message { from: to, to, message });
    }

    /// Checks that a read-committed consumer ends up seeing exactly the committed transactions, in full.
    pub(super) fn check_transactions(&self) {
        let Some(topic) = self.oracle.image().topic(TRANSACTED) else { return };
        let mut visible = BTreeSet::new();
        for index in 0..PARTITIONS {
            let leader = topic.partitions[index as usize].leader.unwrap();
            let process = self.nodes[leader.0 as usize].process.as_ref().unwrap();
            visible.extend(committed_in(
                process,
                &TopicPartition { topic: topic.name.clone(), partition: index },
            ));
        }
        for transactor in &self.transactors {
            for (crcs, fate) in &transactor.ended {
                let there = crcs.iter().filter(|crc| visible.contains(crc)).count();
                let is_right = match fate {
                    Fate::Committed => there == crcs.len(),
                    Fate::Aborted => there == 0,
                    Fate::Unknown => there == 0 || there == crcs.len(),
                };
                assert!(
                    is_right,
                    "{there} of {} batches of a transaction of {} are there: {fate:?}",
                    crcs.len(),
                    transactor.id
                );
            }
        }
    }
}

/// Returns the checksums of the batches of committed transactions.
pub(super) fn committed_in(process: &Process, id: &TopicPartition) -> Vec<u32> {
    let (mut committed, mut open) = (Vec::new(), BTreeMap::<ProducerId, Vec<u32>>::new());
    for (header, marker) in process.headers(id, Offset(0)).unwrap() {
        match marker {
            None => open.entry(header.producer_id).or_default().push(header.crc),
            Some(is_commit) => {
                let ended = open.remove(&header.producer_id).unwrap_or_default();
                if is_commit {
                    committed.extend(ended);
                }
            }
        }
    }
    assert!(open.is_empty(), "{id}: unfinished transactions: {open:?}");
    committed
}
