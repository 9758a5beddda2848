//! The steps of producers and transaction coordinators.

use bytes::Bytes;
use model::{
    BatchBuilder, BatchHeader, Compression, EndTxnMarker, LeaderEpoch, Millis, ProducerEpoch, ProducerId,
    TransactionMarker,
};
use storage::fs::serving::while_serving;
use storage::producer_state::ProducerError;
use storage::validate::ValidBatch;
use storage::{AppendError, AppendInfo};

use super::list::{Batch, Kind, Producer, Record};
use super::replica::{Failure, Outcome};
use super::script::{DAY_MS, MINUTE_MS, Role, TRANSACTIONAL, Timestamps};
use super::world::World;

const KEYS: u8 = 5;
/// A producer is sure to be remembered for this long, even if its timestamps are old.
const RETRY_WITHIN_MS: i64 = 30 * MINUTE_MS;

impl World {
    pub(super) fn write(&mut self, id: i64, commits: bool, dice: u8) -> Outcome {
        let open = self.list.open_transaction(id);
        let kind = if id < TRANSACTIONAL {
            Kind::Transactional { commits: open.unwrap_or(commits) }
        } else {
            Kind::Plain
        };
        let records = self.new_records(dice);
        let mut producer = (id <= TRANSACTIONAL).then(|| self.list.next_of(id));
        loop {
            let bytes = encode(&records, kind, producer);
            match (self.append(&bytes), producer) {
                (Ok(info), _) => {
                    self.push(info, kind, producer, records, bytes);
                    return Ok(());
                }
                (Err(AppendError::TooLargeForSegment { .. }), _) => return Ok(()),
                // The log knows the producer only from a later marker, or its last batch was damaged and then deleted before its
                // repair. So the client takes a new epoch.
                (Err(AppendError::Producer(ProducerError::OutOfOrderSequence { .. })), Some(it))
                    if it.sequence > 0
                        && open.is_none()
                        && (id < TRANSACTIONAL || self.nodes[Role::Leader as usize].harmed.is_some())
                        && self.may_forget_data_of(id) =>
                {
                    producer = Some(Producer { id, epoch: it.epoch + 1, sequence: 0 });
                }
                (Err(error), _) => return Err(refused(error)),
            }
        }
    }

    /// Producers with odd ids use transaction version 2, whose markers raise the epoch.
    pub(super) fn end(&mut self, id: i64) -> Outcome {
        let Some(commits) = self.list.open_transaction(id) else { return Ok(()) };
        let version = if id % 2 == 1 { 2 } else { 1 };
        let producer = Producer { id, epoch: self.list.next_of(id).epoch + version - 1, sequence: -1 };
        let info = self.append_marker(producer, commits, version).map_err(refused)?;
        self.push(info, Kind::Marker, Some(producer), Vec::new(), Bytes::new());
        self.list.decide(id);
        Ok(())
    }

    /// A batch that the log must remember is a duplicate.
    pub(super) fn retry(&mut self, id: i64, back: usize) -> Outcome {
        let epoch = self.list.next_of(id).epoch;
        let is_current =
            |it: &&Batch| it.kind != Kind::Marker && it.producer.is_some_and(|it| it.epoch == epoch);
        let Some(batch) = self.list.latest_of(id).take_while(is_current).nth(back) else { return Ok(()) };
        // Snapshots and compaction keep only each producer's last batch.
        let leader = &self.nodes[Role::Leader as usize];
        let is_local = batch.base >= leader.replica.lock().log_start_offset().0;
        let has_earlier_batches = is_local && !self.rules.has_compacted() && leader.harmed.is_none();
        if !self.is_remembered(batch) || back > 0 && !has_earlier_batches {
            return Ok(());
        }
        let info = match self.append(&batch.bytes) {
            Err(AppendError::TooLargeForSegment { .. }) => return Ok(()),
            appended => appended.map_err(refused)?,
        };
        assert_eq!((info.base_offset.0, info.is_duplicate), (batch.base, true), "the verdict on a retry");
        let damage = leader.replica.lock().damage();
        let lost = damage.iter().find(|it| (it.from.0..it.to.0).contains(&(batch.end - 1)));
        assert_eq!(lost, None, "a retry was acknowledged, although its first copy is damaged");
        Ok(())
    }

    /// Sends a batch of the producer's previous epoch, and a marker that is meant for its previous transaction.
    pub(super) fn act_as_zombie(&mut self, id: i64) -> Outcome {
        let leader = &self.nodes[Role::Leader as usize];
        let last = self.list.latest_of(id).next();
        if leader.harmed.is_some()
            || self.rules.has_compacted()
            || !last.is_some_and(|it| self.is_remembered(it))
        {
            return Ok(());
        }
        let current = self.list.next_of(id);
        let mut results = Vec::new();
        if current.epoch > 0 {
            let zombie = Producer { id, epoch: current.epoch - 1, sequence: 1_000 };
            let bytes = encode(&self.new_records(0), Kind::Transactional { commits: true }, Some(zombie));
            results.push(self.append(&bytes));
        }
        if self.list.open_transaction(id).is_some() {
            results.push(self.append_marker(current, true, 2));
        }
        for result in results {
            match result.expect_err("a zombie was not fenced") {
                AppendError::Producer(ProducerError::InvalidProducerEpoch { .. })
                | AppendError::TooLargeForSegment { .. } => {}
                error => return Err(refused(error)),
            }
        }
        Ok(())
    }

    fn append(&self, bytes: &Bytes) -> Result<AppendInfo, AppendError> {
        let leader = self.replica(Role::Leader);
        let now = Millis(self.now);
        if leader.lock().awaits_checkpoint(bytes, now) {
            leader.logs.note_in_checkpoints(&leader.log)?;
        }
        let header = BatchHeader::parse(bytes).unwrap();
        let batch = ValidBatch { header, bytes: bytes.clone(), log_append_time: None };
        while_serving(|| leader.lock().append_as_leader(&batch, LeaderEpoch(self.leader_epoch), now))
    }

    fn append_marker(&self, of: Producer, commits: bool, version: i16) -> Result<AppendInfo, AppendError> {
        let marker = if commits { TransactionMarker::Commit } else { TransactionMarker::Abort };
        let marker = EndTxnMarker { marker, coordinator_epoch: self.leader_epoch };
        let producer = (ProducerId(of.id), ProducerEpoch(of.epoch));
        let mut log = self.replica(Role::Leader).lock();
        log.append_marker(producer, marker, version, LeaderEpoch(self.leader_epoch), Millis(self.now))
    }

    fn push(
        &mut self,
        info: AppendInfo,
        kind: Kind,
        producer: Option<Producer>,
        records: Vec<Record>,
        bytes: Bytes,
    ) {
        assert_eq!((info.base_offset.0, info.is_duplicate), (self.list.end(), false));
        self.list.batches.push(Batch {
            base: info.base_offset.0,
            end: info.last_offset.0 + 1,
            kind,
            producer,
            leader_epoch: self.leader_epoch,
            appended_at: self.now,
            is_decided: kind == Kind::Plain,
            records,
            bytes,
        });
    }

    fn new_records(&self, dice: u8) -> Vec<Record> {
        let record = |index: u8| {
            let dice = dice.wrapping_mul(2 * index + 1).wrapping_add(index);
            let timestamp = match self.topic.timestamps {
                Timestamps::Ordered => self.now,
                Timestamps::Unordered => {
                    self.now + [0, 0, -3 * DAY_MS, -MINUTE_MS, 0, DAY_MS, 0][usize::from(dice % 7)]
                }
                Timestamps::Missing => -1,
            };
            Record {
                offset: self.list.end() + i64::from(index),
                key: dice % KEYS,
                payload: (dice % 4 != 3).then_some(self.payload),
                timestamp,
            }
        };
        (0..=dice % 3).map(record).collect()
    }

    fn may_forget_data_of(&self, producer: i64) -> bool {
        let data = self.list.latest_of(producer).find(|batch| batch.kind != Kind::Marker);
        data.is_none_or(|batch| !self.is_remembered(batch))
    }

    fn is_remembered(&self, batch: &Batch) -> bool {
        let start = self.replica(Role::Leader).lock().earliest_offset().0;
        batch.base >= start && self.now - batch.appended_at < RETRY_WITHIN_MS
    }
}

/// The model's producers are correct, so only a disk may refuse their batches.
fn refused(error: AppendError) -> Failure {
    match error {
        AppendError::Storage(error) => error.into(),
        error => panic!("a valid batch was refused: {error}"),
    }
}

fn encode(records: &[Record], kind: Kind, producer: Option<Producer>) -> Bytes {
    let payload = records.iter().find_map(|it| it.payload).unwrap_or(0);
    let mut builder = BatchBuilder::new().with_compression(Compression::from_id(payload % 5).unwrap(), None);
    if let Some(Producer { id, epoch, sequence }) = producer {
        builder = builder.with_producer(ProducerId(id), ProducerEpoch(epoch), sequence);
    }
    if kind != Kind::Plain {
        builder = builder.transactional();
    }
    for record in records {
        let headers = [("name", Some(&b"header"[..]))];
        let value = record.value();
        builder.push(record.timestamp, Some(&[record.key]), value.as_deref(), &headers[..record.headers()]);
    }
    builder.build()
}
