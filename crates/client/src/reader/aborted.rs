//! Filters a `read_committed` fetch response. Pure: no I/O.

use std::collections::BTreeSet;

use model::{BATCH_HEADER_LEN, BatchHeader, ControlRecordType, Records};
use protocol::messages::fetch::AbortedTransaction;

/// Tracks the aborted transactions of one partition in a fetch response.
#[derive(Debug)]
pub struct AbortedTransactions {
    /// First offset and producer ID of each transaction not yet reached, in descending order of offset.
    ahead: Vec<(i64, i64)>,
    producers: BTreeSet<i64>,
}

impl AbortedTransactions {
    #[must_use]
    pub fn new(aborted: &[AbortedTransaction]) -> Self {
        let mut ahead: Vec<_> = aborted.iter().map(|it| (it.first_offset, it.producer_id)).collect();
        ahead.sort_unstable_by(|a, b| b.cmp(a));
        Self { ahead, producers: BTreeSet::new() }
    }

    /// Returns whether a consumer skips the batch, because it is aborted or a control batch. Must be called for
    /// every batch, in order.
    pub fn skips(&mut self, header: &BatchHeader, batch: &[u8]) -> bool {
        while let Some((_, producer)) = self.ahead.pop_if(|(first, _)| *first <= header.last_offset().0) {
            self.producers.insert(producer);
        }
        if header.attributes.is_control() {
            if is_abort(header, batch) {
                self.producers.remove(&header.producer_id.0);
            }
            return true;
        }
        header.attributes.is_transactional() && self.producers.contains(&header.producer_id.0)
    }
}

/// Returns whether a control batch is an abort marker. Control batches are never compressed, and the type is
/// the key's second field.
fn is_abort(header: &BatchHeader, batch: &[u8]) -> bool {
    let block = batch.get(BATCH_HEADER_LEN..).unwrap_or_default();
    let record = Records::new(block, header.records_count).next().and_then(Result::ok);
    record.is_some_and(|record| ControlRecordType::of_key(record.key) == Ok(ControlRecordType::Abort))
}
