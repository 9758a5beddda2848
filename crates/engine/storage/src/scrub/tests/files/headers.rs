//! Flipped bits in the header fields on which a search relies. Each answer must be right or an error, before any repair.

use super::*;

/// The last byte of the base offset, the leader epoch, the last offset delta and the largest timestamp.
const FIELDS: [usize; 4] = [7, 15, 26, 42];

fn read(log: &ManagedLog, from: i64, bound: i64, max_bytes: usize) -> Option<Vec<u8>> {
    let read = log.lock().unwrap().read(Offset(from), Offset(bound), max_bytes, true).ok()?;
    let mut bytes = Vec::new();
    if let Some((slice, extent)) = read.slice.zip(read.extent) {
        check_read(log, &slice, &extent).ok()?;
        slice.read_to(&mut bytes).unwrap();
    }
    Some(bytes)
}

/// Returns the file and position of a batch in the last segment of a log without gaps.
fn place_of(case: &Case, disk: &SimFs, offset: usize) -> (PathBuf, usize) {
    let path =
        files(disk).into_iter().filter(|it| it.extension().is_some_and(|it| it == "log")).max().unwrap();
    let base = parse_file_name(path.file_name().unwrap().to_str().unwrap()).unwrap().0.0 as usize;
    (path, case.batches[base..offset].concat().len())
}

#[test]
fn no_read_or_lookup_is_misled_by_a_flipped_header() {
    for is_compacted in [false, true] {
        let case = Case::new(is_compacted);
        let [_, disk] = case.disks();
        let (_, _logs, intact) = opened(&case, &disk);
        let flips = FIELDS.into_iter().flat_map(|field| [8, 16].map(|mask| (field, mask)));
        for ((field, mask), offset) in flips.flat_map(|flip| (8..20).map(move |offset| (flip, offset))) {
            let (fs, _logs, log) = opened(&case, &disk);
            let extent = log.lock().unwrap().read(Offset(offset), END, 1, true).unwrap().extent.unwrap();
            let path = format!("/a/t-0/{:020}.log", extent.segment.0);
            fs.flip_bits(Path::new(&path), extent.positions.start as usize + field, mask).unwrap();
            for from in offset - 3..offset + 3 {
                let name = format!(
                    "compacted: {is_compacted}, byte {field} ^ {mask} at offset {offset}, from {from}"
                );
                for (bound, max_bytes) in [(END.0, 1), (END.0, 300), (from + 2, 1_000)] {
                    let [found, expected] = [&log, &intact].map(|it| read(it, from, bound, max_bytes));
                    // A read may end early, if it makes progress.
                    let is_right = |(found, expected): (Vec<u8>, Vec<u8>)| {
                        expected.starts_with(&found) && found.is_empty() == expected.is_empty()
                    };
                    assert!(found.zip(expected).is_none_or(is_right), "{name}, {max_bytes} bytes");
                }
                let [found, expected] =
                    [&log, &intact].map(|it| it.lock().unwrap().offset_for_timestamp(NOW.0 + from, END).ok());
                assert!(found.is_none() || found == expected, "{name}: {found:?}");
            }
        }
    }
}

/// A batch of several records can move and still hold the requested offset, or that of its index entry.
#[test]
fn no_read_or_lookup_is_misled_by_a_batch_that_moves_by_any_distance() {
    for (batches_per_timestamp, may_have_gaps) in [(1, false), (2, false), (1, true), (2, true)] {
        let batch = |index: i64| {
            let mut builder =
                BatchBuilder::new().with_base_offset(Offset(5 * index)).with_leader_epoch(LeaderEpoch(1));
            (0..5).for_each(|_| builder.push(NOW.0 + index / batches_per_timestamp, None, Some(b"a"), &[]));
            builder.build()
        };
        let case = Case { batches: (0..12).map(batch).collect(), ..Case::new(false) };
        let [_, disk] = case.disks();
        let (_, _logs, intact) = opened(&case, &disk);
        for (index, bit) in (0..12).flat_map(|index| (0..8).map(move |bit| (index, bit))) {
            let (fs, _logs, log) = opened(&case, &disk);
            let extent =
                log.lock().unwrap().read(Offset(5 * index + 4), END, 1, true).unwrap().extent.unwrap();
            let path = format!("/a/t-0/{:020}.log", extent.segment.0);
            fs.flip_bits(Path::new(&path), extent.positions.start as usize + 7, 1 << bit).unwrap();
            if may_have_gaps {
                log.lock().unwrap().gaps_mut().allow_gaps(END);
            }
            for (from, max_bytes) in (START.0..END.0).flat_map(|from| [(from, 1), (from, 1_000)]) {
                let Some(found) = read(&log, from, END.0, max_bytes) else { continue };
                let expected = read(&intact, from, END.0, max_bytes).unwrap();
                assert!(
                    !found.is_empty() && expected.starts_with(&found),
                    "bit {bit} of batch {index}, from {from}"
                );
            }
            for timestamp in NOW.0..NOW.0 + 13 {
                let [found, expected] =
                    [&log, &intact].map(|it| it.lock().unwrap().offset_for_timestamp(timestamp, END).ok());
                assert!(
                    found.is_none() || found == expected,
                    "bit {bit} of batch {index}: {found:?}, not {expected:?}"
                );
            }
        }
    }
}

#[test]
fn a_flipped_epoch_in_the_last_batch_does_not_become_the_logs_epoch() {
    let case = Case::new(false);
    let [_, disk] = case.disks();
    let (path, position) = place_of(&case, &disk, 59);
    disk.flip_bits(&path, position + 15, 64).unwrap();
    let (_, _logs, log) = opened(&case, &disk);
    let log = log.lock().unwrap();
    assert_eq!(
        (log.latest_epoch(), log.log_end_offset(), log.damage().len()),
        (Some(LeaderEpoch(4)), END, 1)
    );
}

#[test]
fn a_flipped_epoch_in_an_unsynced_batch_does_not_hide_the_journal() {
    let case = Case::new(false);
    let [disk, _] = case.disks();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    // Of the three batches in the journal, the first has reached its segment too.
    let ((path, position), mut batch) = (place_of(&case, &disk, 57), case.batches[57].to_vec());
    batch[15] ^= 1;
    disk.open(&path, Open::Write)
        .unwrap()
        .write_at(&[std::io::IoSlice::new(&batch)], position as u64)
        .unwrap();
    disk.sync_all();
    let (_, logs, log) = opened(&case, &disk);
    assert!(case.serve(&logs, &log).unwrap().0 == intact);
}

#[test]
fn the_journal_continues_after_a_flipped_header_of_the_last_synced_batch() {
    let case = Case::new(false);
    let [disk, _] = case.disks();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    let (path, position) = place_of(&case, &disk, 56);
    for field in [7, 15] {
        let fs = disk.only_synced();
        fs.flip_bits(&path, position + field, 2).unwrap();
        let (_, logs, log) = opened(&case, &fs);
        assert!(case.serve(&logs, &log).unwrap().0 == intact, "byte {field}");
    }
}
