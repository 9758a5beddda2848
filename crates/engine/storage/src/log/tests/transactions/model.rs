//! A naive model of a transactional log: a list of batches that every query scans from the start.

use bytes::Bytes;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    Data,
    Marker { is_commit: bool },
}

#[derive(Clone, Debug)]
pub(super) struct Batch {
    pub(super) base: i64,
    pub(super) next: i64,
    pub(super) producer: Option<(i64, i16, i32)>,
    pub(super) kind: Kind,
    pub(super) bytes: Bytes,
}

impl Batch {
    fn producer_id(&self) -> Option<i64> {
        self.producer.map(|(id, _, _)| id)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Model {
    pub(super) batches: Vec<Batch>,
    pub(super) start: i64,
}

impl Model {
    pub(super) fn end(&self) -> i64 {
        self.batches.last().map_or(0, |batch| batch.next).max(self.start)
    }

    /// Returns the marker that ends a batch's transaction.
    fn marker_of(&self, index: usize) -> Option<&Batch> {
        let id = self.batches[index].producer_id();
        let is_marker = |batch: &&Batch| matches!(batch.kind, Kind::Marker { .. });
        self.batches[index..].iter().filter(is_marker).find(|batch| batch.producer_id() == id)
    }

    /// Returns whether a read-committed consumer receives the batch.
    pub(super) fn is_committed(&self, index: usize) -> bool {
        match self.batches[index].kind {
            Kind::Plain => true,
            Kind::Marker { .. } => false,
            Kind::Data => self.marker_of(index).is_some_and(|it| it.kind == Kind::Marker { is_commit: true }),
        }
    }

    /// Returns the lower and upper bound of the last stable offset: the start of the first transaction
    /// without a marker below the high watermark. It is a range because the log may have forgotten batches
    /// before its start.
    pub(super) fn last_stable(&self, high_watermark: i64) -> (i64, i64) {
        let open = (0..self.batches.len()).filter(|index| {
            let is_open = |marker: Option<&Batch>| marker.is_none_or(|it| it.base >= high_watermark);
            self.batches[*index].kind == Kind::Data && is_open(self.marker_of(*index))
        });
        let open: Vec<i64> = open.map(|index| self.batches[index].base).collect();
        let lowest = open.first().map_or(high_watermark, |base| (*base).max(self.start));
        let highest = open.iter().find(|base| **base >= self.start).map_or(high_watermark, |base| *base);
        (lowest.min(high_watermark), highest.min(high_watermark))
    }

    pub(super) fn has_open_transaction(&self, producer_id: i64) -> bool {
        let mut of_producer = self.batches.iter().rev().filter(|it| it.producer_id() == Some(producer_id));
        of_producer.next().is_some_and(|batch| batch.kind == Kind::Data)
    }

    /// The last batch that a producer wrote in its current epoch.
    pub(super) fn last_of(&self, producer_id: i64) -> Option<&Batch> {
        self.batches.iter().rev().find(|batch| batch.producer_id() == Some(producer_id))
    }

    /// Returns a producer's epoch and next sequence number.
    pub(super) fn next_of(&self, producer_id: i64) -> (i16, i32) {
        let of_producer = || self.batches.iter().rev().filter(|it| it.producer_id() == Some(producer_id));
        let Some(epoch) = of_producer().next().and_then(|it| it.producer).map(|(_, epoch, _)| epoch) else {
            return (0, 0);
        };
        let data = of_producer().find(|batch| !matches!(batch.kind, Kind::Marker { .. }));
        let sequence = data.and_then(|batch| {
            let (_, of_batch, sequence) = batch.producer?;
            (of_batch == epoch).then_some(sequence + (batch.next - batch.base) as i32)
        });
        (epoch, sequence.unwrap_or(0))
    }

    pub(super) fn truncate(&mut self, offset: i64) {
        if let Some(first_to_go) = self.batches.iter().position(|batch| batch.next > offset) {
            // The log start offset may lie within the removed batch.
            self.start = self.start.min(self.batches[first_to_go].base);
            self.batches.truncate(first_to_go);
        }
    }
}
