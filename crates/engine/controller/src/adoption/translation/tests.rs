use model::{BatchBuilder, Batches, LeaderEpoch};
use protocol::records::metadata::abort_transaction_record::AbortTransactionRecord;
use protocol::records::metadata::begin_transaction_record::BeginTransactionRecord;
use protocol::records::metadata::end_transaction_record::EndTransactionRecord;
use protocol::records::metadata::no_op_record::NoOpRecord;
use protocol::records::metadata::register_controller_record::RegisterControllerRecord;

use super::*;
use crate::adoption::written_by_kafka::feature;

/// Returns the offsets that carry records, with the feature levels that they set.
fn read(batches: &[&[MetadataRecord]]) -> (Vec<(i64, Vec<i16>)>, Translation) {
    let (mut translation, mut next, mut found) = (Translation::default(), Offset(4), Vec::new());
    for records in batches {
        let mut batch = BatchBuilder::new().with_base_offset(next).with_leader_epoch(LeaderEpoch(2));
        for record in *records {
            batch.push(
                7,
                None,
                Some(&MetadataRecord::encode_all(std::slice::from_ref(record)).unwrap()),
                &[],
            );
        }
        let bytes = batch.build();
        let (header, batch) = Batches::new(&bytes).next().unwrap().unwrap();
        let entries = translation.batch(&header, batch).unwrap();
        assert_eq!(entries.len(), records.len(), "one entry for each offset");
        for entry in entries {
            assert_eq!((entry.offset, entry.epoch, entry.time), (next, LeaderEpoch(2), Millis(7)));
            next.0 += 1;
            if let EntryPayloadKind::Records(records) = entry.meaning {
                let level = |record: &MetadataRecord| match record {
                    MetadataRecord::FeatureLevel(level) => level.feature_level,
                    other => panic!("{other:?}"),
                };
                found.push((entry.offset.0, records.iter().map(level).collect()));
            }
        }
    }
    (found, translation)
}

#[test]
fn batch_applies_atomically_at_its_last_offset() {
    let no_op = || MetadataRecord::NoOp(NoOpRecord::default());
    let controller = || MetadataRecord::RegisterController(RegisterControllerRecord::default());
    let (found, _) = read(&[
        &[feature("a", 1), feature("a", 2)],
        &[no_op()],
        &[feature("a", 3), controller()],
        &[no_op()],
    ]);
    assert_eq!(found, [(5, vec![1, 2]), (8, vec![3])]);
}

#[test]
fn transaction_applies_only_when_it_ends() {
    let begin = || MetadataRecord::BeginTransaction(BeginTransactionRecord::default());
    let end = || MetadataRecord::EndTransaction(EndTransactionRecord::default());
    let abort = || MetadataRecord::AbortTransaction(AbortTransactionRecord::default());
    let (found, _) = read(&[
        &[feature("a", 1), begin(), feature("a", 2)],
        &[feature("a", 3)],
        &[end(), feature("a", 4)],
        &[begin(), feature("a", 5)],
        &[feature("a", 6), abort(), feature("a", 7)],
        &[begin(), feature("a", 8)],
    ]);
    assert_eq!(found, [(6, vec![1]), (9, vec![2, 3, 4]), (14, vec![7])]);
}

#[test]
fn unknown_records_are_reported() {
    let mut batch = BatchBuilder::new();
    for value in [[1, 99, 0], [1, 99, 0], [1, 29, 0], [1, 20, 9]] {
        batch.push(7, None, Some(&value), &[]);
    }
    let bytes = batch.build();
    let (header, batch) = Batches::new(&bytes).next().unwrap().unwrap();
    let mut translation = Translation::default();
    translation.batch(&header, batch).unwrap();
    let unknown: Vec<(&str, usize)> =
        translation.unknown.iter().map(|(what, count)| (&**what, *count)).collect();
    assert_eq!(
        unknown,
        [
            ("NoOpRecord version 9 is not supported by this version of Ottla", 1),
            ("metadata record type 99 is not supported by this version of Ottla", 2),
        ]
    );
}

#[test]
fn unchecked_maximum_offset_does_not_overflow() {
    let mut batch = BatchBuilder::new().with_base_offset(Offset(i64::MAX));
    for level in 0..2 {
        batch.push(7, None, Some(&MetadataRecord::encode_all(&[feature("a", level)]).unwrap()), &[]);
    }
    let bytes = batch.build();
    let (header, batch) = Batches::new(&bytes).next().unwrap().unwrap();
    assert_eq!(Translation::default().batch(&header, batch).unwrap().len(), 2);
}
