use std::path::Path;

use bytes::Bytes;
use model::{LeaderEpoch, Offset};

use super::batches::{BatchOf, NOW, new_log};
use crate::fs::Fs;
use crate::log::{AppendError, CopiedBatches, InvalidCopy, Log, LogConfig};
use crate::sim_fs::SimFs;

const EPOCH: LeaderEpoch = LeaderEpoch(3);

fn log() -> Log {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    new_log(&fs, &LogConfig::default())
}

fn at(base_offset: i64, records: i32) -> BatchOf {
    // Another cluster has its own leader epochs.
    BatchOf { base_offset, records, epoch: 90, ..BatchOf::default() }
}

fn copies(batches: &[BatchOf], log_start_offset: i64) -> CopiedBatches {
    let bytes: Vec<Bytes> = batches.iter().map(BatchOf::bytes).collect();
    CopiedBatches::check(bytes.concat().into(), Offset(log_start_offset)).unwrap()
}

fn import(log: &mut Log, copies: &CopiedBatches) {
    if let Some(start) = log.start_of_copies(copies) {
        log.truncate_fully_and_start_at(start, NOW).unwrap();
    }
    log.append_copies(copies, EPOCH, NOW).unwrap();
}

#[test]
fn copies_keep_their_offsets_and_get_the_epoch_of_this_leader() {
    let mut log = log();
    import(&mut log, &copies(&[at(1_000, 3), at(1_007, 2)], 1_000));
    assert_eq!((log.log_start_offset(), log.log_end_offset()), (Offset(1_000), Offset(1_009)));
    assert_eq!(log.latest_epoch(), Some(EPOCH));
    let own = log.append_as_leader(&BatchOf::default().valid(), EPOCH, NOW).unwrap();
    assert_eq!(own.base_offset, Offset(1_009), "producers go on behind them");
    log.check();
}

#[test]
fn empty_log_adopts_the_source_log_start_even_within_a_batch() {
    let mut log = log();
    import(&mut log, &copies(&[], 1_002));
    assert_eq!((log.log_start_offset(), log.log_end_offset()), (Offset(1_002), Offset(1_002)));
    import(&mut log, &copies(&[at(1_000, 5)], 1_002));
    assert_eq!((log.log_start_offset(), log.log_end_offset()), (Offset(1_002), Offset(1_005)));
    import(&mut log, &copies(&[], 2_000));
    assert_eq!(log.log_end_offset(), Offset(1_005), "one with records does not begin anew");
}

#[test]
fn copies_cannot_reuse_an_offset() {
    let mut log = log();
    import(&mut log, &copies(&[at(0, 3)], 0));
    let again = log.append_copies(&copies(&[at(2, 3)], 0), EPOCH, NOW);
    assert!(matches!(again, Err(AppendError::OffsetTaken { log_end_offset: Offset(3), .. })), "{again:?}");
}

#[test]
fn corrupt_or_out_of_order_copies_are_rejected() {
    let check = |bytes: Vec<u8>| CopiedBatches::check(bytes.into(), Offset(0)).map(|_| ());
    let (first, second) = (at(0, 2).bytes(), at(2, 2).bytes());
    assert_eq!(check([&first[..], &second[..]].concat()), Ok(()));
    assert!(matches!(check([&second[..], &first[..]].concat()), Err(InvalidCopy::Offsets { .. })));
    assert!(matches!(check(first[..first.len() - 1].to_vec()), Err(InvalidCopy::Batch(_))));
    let mut damaged = first.to_vec();
    damaged[70] ^= 1;
    assert!(matches!(check(damaged), Err(InvalidCopy::Batch(_))));
    assert!(matches!(check(at(i64::MAX - 1, 1).bytes().to_vec()), Err(InvalidCopy::Offsets { .. })));
    assert!(CopiedBatches::check(Bytes::new(), Offset(-1)).is_err());
}
