//! Tests of batch merging. `tests/subjects/coordinators/share_state.rs` obtains the table from Kafka's own
//! class.

use model::Offset;

use super::batch;
use crate::share::{DeliveryState, StateBatch, combine};

/// Each line holds the start offset, the batches (first-last:state:deliveries) from oldest to newest, `=>`,
/// and Kafka's result.
const TABLE: &str = include_str!("../../../testdata/share/batches.tsv");

#[test]
fn batches_are_merged_as_apache_kafka_merges_them() {
    let mut compared = 0;
    for line in TABLE.lines() {
        let (question, answer) = line.split_once("\t=>\t").unwrap();
        let (start, batches) = question.split_once('\t').unwrap();
        let combined = combine(batches.split(' ').map(parsed), Offset(start.parse().unwrap()));
        let combined: Vec<String> = combined.iter().map(shown).collect();
        assert_eq!(combined.join(" "), answer, "{question}");
        compared += 1;
    }
    assert!(compared > 50);
}

#[test]
fn maximum_offset_does_not_overflow() {
    assert_eq!(combine([batch(0, i64::MAX, DeliveryState::Archived, 1)], Offset(0)), []);
}

fn parsed(text: &str) -> StateBatch {
    let numbers: Vec<i64> = text.split(['-', ':']).map(|number| number.parse().unwrap()).collect();
    let state = DeliveryState::from_id(numbers[2].try_into().unwrap()).unwrap();
    batch(numbers[0], numbers[1], state, numbers[3].try_into().unwrap())
}

fn shown(batch: &StateBatch) -> String {
    let StateBatch { first_offset, last_offset, state, delivery_count } = batch;
    format!("{first_offset}-{last_offset}:{}:{delivery_count}", state.id())
}
