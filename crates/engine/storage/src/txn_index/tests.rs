use std::path::{Path, PathBuf};

use super::*;
use crate::fs::{Fs as _, Open};
use crate::sim_fs::SimFs;

/// Two full blocks and a partial one.
const ENTRIES: i64 = 300;

fn entry(number: i64) -> AbortedTxn {
    let [first_offset, last_offset, last_stable_offset] = [0, 5, 6].map(|it| Offset(number * 10 + it));
    AbortedTxn { producer_id: ProducerId(number % 3), first_offset, last_offset, last_stable_offset }
}

fn entries(numbers: std::ops::Range<i64>) -> Vec<AbortedTxn> {
    numbers.map(entry).collect()
}

fn written(fs: &SimFs) -> (TxnIndex, PathBuf) {
    fs.create_dir_all(Path::new("/log")).unwrap();
    let location = Arc::new(LogLocation::new(Arc::new(fs.clone()), "/log".into()));
    let path = location.path(Offset(0), TXN_INDEX_SUFFIX);
    let index = TxnIndex::existing(location, Offset(0));
    (0..ENTRIES).for_each(|number| drop(index.push(entry(number)).unwrap()));
    (index, path)
}

fn reopened(index: &TxnIndex) -> TxnIndex {
    TxnIndex::existing(Arc::clone(&index.location), Offset(0))
}

fn is_corrupt<T>(result: &Result<T, StorageError>) -> bool {
    matches!(result, Err(StorageError::Corrupt { .. }))
}

#[test]
fn finds_the_same_entries_across_blocks_and_after_reopening() {
    let (index, _) = written(&SimFs::new());
    for index in [&index, &reopened(&index)] {
        for first in 0..ENTRIES - 2 {
            let mut found = Vec::new();
            assert!(index.find(Offset(first * 10 + 5), Offset(first * 10 + 21), &mut found).unwrap());
            assert_eq!(found, entries(first..first + 3));
        }
    }
}

#[test]
fn truncates_at_any_entry_whether_or_not_the_file_has_been_read() {
    for (kept, is_reopened) in
        [0, 1, 119, 120, 121, 240, 299, 300].into_iter().flat_map(|it| [(it, false), (it, true)])
    {
        let (index, _) = written(&SimFs::new());
        let index = if is_reopened { reopened(&index) } else { index };
        index.truncate_to(Offset(kept * 10 + 5)).unwrap();
        index.push(entry(kept)).unwrap();
        assert_eq!(index.load().unwrap(), entries(0..kept + 1));
        assert_eq!(reopened(&index).load().unwrap(), entries(0..kept + 1));
    }
}

#[test]
fn no_change_makes_an_index_accept_damage() {
    let changes: [fn(TxnIndex) -> TxnIndex; 4] = [
        |index| index,
        |index| index.at(Arc::clone(&index.location)),
        |index| {
            drop(index.truncate_to(entry(ENTRIES - 1).last_offset));
            index
        },
        |index| {
            index.push(entry(ENTRIES)).unwrap();
            index
        },
    ];
    for (change, damaged) in changes.into_iter().flat_map(|change| [0, 130, 290].map(|it| (change, it))) {
        let fs = SimFs::new();
        let (index, path) = written(&fs);
        fs.flip_bits(&path, damaged * ENTRY_BYTES + 9, 4).unwrap();
        assert!(is_corrupt(&change(index).load()), "entry {damaged}");
    }
}

#[test]
fn a_file_that_is_cut_or_gone_is_damage() {
    let fs = SimFs::new();
    let (index, path) = written(&fs);
    fs.open(&path, Open::Write).unwrap().set_len(BLOCK_BYTES as u64).unwrap();
    assert!(is_corrupt(&index.load()));
    index.close();
    fs.remove_file(&path).unwrap();
    assert!(is_corrupt(&index.load()));
    assert!(is_corrupt(&index.truncate_to(Offset(0))));
}

#[test]
fn a_repeated_push_replaces_the_entry_of_a_write_that_was_reported_as_failed() {
    let fs = SimFs::new();
    let (index, _) = written(&fs);
    let (file, end) = (index.file().unwrap().unwrap(), index.blocks().unwrap().bytes());
    file.write_at(&[IoSlice::new(&entry(ENTRIES).encode())], end).unwrap();
    assert_eq!(index.load().unwrap(), entries(0..ENTRIES));
    index.push(entry(ENTRIES)).unwrap();
    assert_eq!(reopened(&index).load().unwrap(), entries(0..ENTRIES + 1));
}
