//! Orders a response's aborted transactions for KafkaJS. Other clients sort the list themselves.
//!
//! KafkaJS takes at most one entry off the list for each record. Suppose that producer A's transaction began at offset 92, B's at 95, and
//! a response begins with B's record 96. With the order A, B, it would deliver that aborted record.

use std::collections::{HashMap, VecDeque};
use std::io;
use std::ops::ControlFlow;

use storage::{AbortedTxn, LogSlice};

/// The Fetch version that KafkaJS uses.
pub(super) const VERSION: i16 = 11;

/// Returns the transactions that have a record or marker in `slice`, in the order in which they appear. Each producer's entries in
/// `aborted` must be in offset order.
pub(super) fn by_appearance(aborted: &[AbortedTxn], slice: &LogSlice) -> io::Result<Vec<AbortedTxn>> {
    let mut by_producer: HashMap<_, VecDeque<AbortedTxn>> = HashMap::new();
    aborted.iter().for_each(|it| by_producer.entry(it.producer_id).or_default().push_back(*it));
    let mut ordered = Vec::with_capacity(aborted.len());
    slice.visit_headers(|_, header| {
        if let Some(pending) = by_producer.get_mut(&header.producer_id).filter(|_| header.records_count > 0) {
            while let Some(begun) = pending.pop_front_if(|it| it.first_offset <= header.last_offset()) {
                ordered.extend((header.base_offset <= begun.last_offset).then_some(begun));
            }
        }
        if ordered.len() < aborted.len() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(ordered)
}

#[test]
fn each_transaction_is_listed_by_the_time_of_its_first_record() {
    use model::{BatchBuilder, Offset, ProducerEpoch, ProducerId};

    let batch = |(offset, producer)| {
        let batch = BatchBuilder::new().with_base_offset(Offset(offset));
        let mut batch = batch.with_producer(ProducerId(producer), ProducerEpoch(0), 0).transactional();
        batch.push(0, None, Some(b"v"), &[]);
        batch.build()
    };
    let aborted = [(1, 92, 120), (9, 93, 121), (2, 95, 98), (3, 97, 122), (2, 100, 123)].map(
        |(producer, first, last)| AbortedTxn {
            producer_id: ProducerId(producer),
            first_offset: Offset(first),
            last_offset: Offset(last),
            last_stable_offset: Offset(0),
        },
    );
    let slice = LogSlice::of_bytes([(96, 2), (97, 3), (98, 2), (99, 1), (100, 2)].map(batch).concat().into());
    assert_eq!(by_appearance(&aborted, &slice).unwrap(), [2, 3, 0, 4].map(|index| aborted[index]));
}
