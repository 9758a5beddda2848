//! The truth: every batch that the leader has appended and no election has lost, whatever was deleted or compacted since.

use bytes::Bytes;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) offset: i64,
    pub(super) key: u8,
    /// Decides the value and the headers. `None` is a tombstone.
    pub(super) payload: Option<u8>,
    pub(super) timestamp: i64,
}

impl Record {
    pub(super) fn is_tombstone(&self) -> bool {
        self.payload.is_none()
    }

    pub(super) fn value(&self) -> Option<Vec<u8>> {
        self.payload.map(|payload| vec![payload; 5 + usize::from(payload)])
    }

    pub(super) fn headers(&self) -> usize {
        usize::from(self.payload.unwrap_or(0) % 2)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    /// The outcome is fixed from the start, because a coordinator repeats it if an election loses the marker.
    Transactional {
        commits: bool,
    },
    Marker,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Producer {
    pub(super) id: i64,
    pub(super) epoch: i16,
    pub(super) sequence: i32,
}

#[derive(Clone, Debug)]
pub(super) struct Batch {
    pub(super) base: i64,
    pub(super) end: i64,
    pub(super) kind: Kind,
    pub(super) producer: Option<Producer>,
    pub(super) leader_epoch: i32,
    pub(super) appended_at: i64,
    /// It is in no transaction, or a marker has followed it. That marker may be lost: as in Kafka, a log that restarts from a
    /// snapshot does not wait for the markers before it to be committed.
    pub(super) is_decided: bool,
    pub(super) records: Vec<Record>,
    /// As the producer has sent it.
    pub(super) bytes: Bytes,
}

impl Batch {
    fn is_of(&self, producer_id: i64) -> bool {
        self.producer.is_some_and(|it| it.id == producer_id)
    }

    pub(super) fn is_aborted(&self) -> bool {
        self.kind == Kind::Transactional { commits: false }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct List {
    pub(super) batches: Vec<Batch>,
}

impl List {
    pub(super) fn end(&self) -> i64 {
        self.batches.last().map_or(0, |batch| batch.end)
    }

    pub(super) fn truncate(&mut self, end: i64) {
        self.batches.retain(|batch| batch.end <= end);
        assert_eq!(self.end(), end, "the log ends within a batch, or after the list");
    }

    /// Continues as `other` does, which has the same batches below `offset`.
    pub(super) fn switch_to(&mut self, mut other: Self, offset: i64) {
        let shared = other.batches.iter_mut().zip(&self.batches).take_while(|(it, _)| it.end <= offset);
        shared.for_each(|(batch, known)| batch.is_decided |= known.is_decided);
        *self = other;
    }

    pub(super) fn decide(&mut self, producer_id: i64) {
        self.batches
            .iter_mut()
            .filter(|batch| batch.is_of(producer_id))
            .for_each(|batch| batch.is_decided = true);
    }

    pub(super) fn holding(&self, offset: i64) -> &Batch {
        let index = self.batches.partition_point(|batch| batch.end <= offset);
        self.batches.get(index).unwrap_or_else(|| panic!("offset {offset} was never written"))
    }

    pub(super) fn records(&self) -> impl Iterator<Item = (&Batch, &Record)> {
        self.batches.iter().flat_map(|batch| batch.records.iter().map(move |record| (batch, record)))
    }

    /// Returns the offset of the marker that ends the transaction of a transactional batch.
    pub(super) fn marker_of(&self, batch: &Batch) -> Option<i64> {
        let id = batch.producer?.id;
        let is_its_marker = |it: &&Batch| it.kind == Kind::Marker && it.base > batch.base && it.is_of(id);
        self.batches.iter().find(is_its_marker).map(|marker| marker.base)
    }

    /// Returns whether the batch belongs to a transaction that has no marker below `end`.
    pub(super) fn is_open_at(&self, batch: &Batch, end: i64) -> bool {
        matches!(batch.kind, Kind::Transactional { .. }) && self.marker_of(batch).is_none_or(|at| at >= end)
    }

    /// Returns the producer's batches, the latest first.
    pub(super) fn latest_of(&self, producer_id: i64) -> impl Iterator<Item = &Batch> {
        self.batches.iter().rev().filter(move |batch| batch.is_of(producer_id))
    }

    /// Returns whether the producer's open transaction will commit, if it has one.
    pub(super) fn open_transaction(&self, producer_id: i64) -> Option<bool> {
        match self.latest_of(producer_id).next()?.kind {
            Kind::Transactional { commits } => Some(commits),
            Kind::Plain | Kind::Marker => None,
        }
    }

    /// Returns the epoch and sequence number of the producer's next batch.
    pub(super) fn next_of(&self, id: i64) -> Producer {
        let epoch = self.latest_of(id).next().and_then(|it| it.producer).map_or(0, |it| it.epoch);
        let data = self.latest_of(id).find(|batch| batch.kind != Kind::Marker);
        let sequence = data.and_then(|batch| {
            let producer = batch.producer.filter(|it| it.epoch == epoch)?;
            Some(producer.sequence + i32::try_from(batch.end - batch.base).unwrap())
        });
        Producer { id, epoch, sequence: sequence.unwrap_or(0) }
    }
}
