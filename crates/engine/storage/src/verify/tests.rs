//! Verifies real files, and counts what it costs to verify and load a backlog.

use std::io::IoSlice;
use std::sync::Arc;

use model::{BatchBuilder, Offset};

use super::{verify, verify_mapped};
use crate::extent::Extent;
use crate::fs::{File, Fs, MapCache, Open, RealFs};
use crate::gaps::GapLimits;
use crate::reader::LogSlice;
use crate::sim_fs::SimFs;

/// Enough for several views and two maps.
const BATCHES: i64 = 70;
/// Allowance for reading the counters themselves.
const COPIED_BYTES_MAX: i64 = 1000;

fn segment() -> (Arc<dyn File>, Extent) {
    // Beside the test binary, since `/tmp` may be a tmpfs, whose pages cannot be evicted.
    let dir = tempfile::tempdir_in(std::env::current_exe().unwrap().parent().unwrap()).unwrap();
    let file = RealFs::with_maps(MapCache::new(64)).open(&dir.path().join("a"), Open::CreateNew).unwrap();
    for offset in 0..BATCHES {
        let mut batch = BatchBuilder::new().with_base_offset(Offset(offset));
        batch.push(0, None, Some(&vec![7; 100_000]), &[]);
        file.write_at(&[IoSlice::new(&batch.build())], file.len().unwrap()).unwrap();
    }
    let extent = Extent::of_segment(Offset(0)..Offset(BATCHES), file.len().unwrap(), GapLimits::UNLIMITED);
    (file, extent)
}

fn evict(file: &dyn File) {
    file.sync_data().unwrap();
    platform::file::evict_from_page_cache(file.as_fd().unwrap()).unwrap();
}

/// Returns the bytes that `work` copies into this process, and its number of read calls.
fn reads_of(work: impl FnOnce()) -> (i64, i64) {
    let counters = || {
        let text = std::fs::read_to_string("/proc/thread-self/io").unwrap();
        let get =
            |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.parse::<i64>().ok()).unwrap();
        // The bytes of `sendfile` count as both read and written.
        (get("rchar: ") - get("wchar: "), get("syscr: "))
    };
    let before = counters();
    work();
    let after = counters();
    (after.0 - before.0, after.1 - before.1)
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: sendfile and memory maps")]
fn a_cold_slice_is_loaded_without_copies_and_found_cached_without_reads() {
    let ((file, _), len) = (segment(), 2 << 20);
    evict(&*file);
    let slice = LogSlice::new(Arc::clone(&file), 5000, len);
    assert!(!slice.is_cached(0, len));
    let (copied, _) = reads_of(|| slice.fill_cache(0, len).unwrap());
    assert!(copied < COPIED_BYTES_MAX, "{copied} bytes");
    let (_, calls) = reads_of(|| assert!(slice.is_cached(0, len)));
    assert!(calls < 16, "{calls} reads");
    assert!(!file.try_load(file.len().unwrap() - 1, 2), "the range passes the end of the file");
}

#[test]
fn loading_a_slice_reports_the_error_of_a_read() {
    let dir = tempfile::tempdir().unwrap();
    let unreadable = RealFs::default().open(dir.path(), Open::Read).unwrap();
    let error = LogSlice::new(unreadable, 0, 100).fill_cache(0, 100).unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::IsADirectory);
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: sendfile and memory maps")]
fn a_fetch_is_verified_without_copies_but_a_scrub_reads() {
    let (file, extent) = segment();
    evict(&*file);
    for state in ["cold", "cached"] {
        let mut offsets = Vec::new();
        let (copied, _) = reads_of(|| {
            let found = verify_mapped(&*file, &extent, &mut |header| offsets.push(header.base_offset.0));
            assert!(found.unwrap().is_empty());
        });
        assert!(copied < COPIED_BYTES_MAX, "{state}: {copied} bytes");
        assert_eq!(offsets, Vec::from_iter(0..BATCHES));
    }
    let (copied, _) = reads_of(|| assert!(verify(&*file, &extent, None).unwrap().is_empty()));
    assert!(copied >= extent.positions.end.cast_signed(), "{copied} bytes");
}

#[test]
fn a_map_hides_no_damage() {
    let (file, extent) = segment();
    let batch_bytes = extent.positions.end / BATCHES.cast_unsigned();
    let first_damaged =
        || verify_mapped(&*file, &extent, &mut |_| {}).unwrap().first().map(|it| it.from.0.cast_unsigned());
    assert_eq!(first_damaged(), None);
    file.set_len(extent.positions.end - 1).unwrap();
    assert_eq!(first_damaged(), Some(69));
    // Batch 20 crosses the end of the first view.
    for index in [45, 20, 0] {
        file.write_at(&[IoSlice::new(&[8])], (index + 1) * batch_bytes - 10).unwrap();
        assert_eq!(first_damaged(), Some(index));
    }
}

#[test]
fn both_of_two_overlapping_batches_are_damaged_unless_one_is_confirmed() {
    for (base_offsets, damaged) in [
        (&[0, 12, 11, 20][..], 3..20),
        (&[0, 12, 11], 3..23),
        // The batch at 11 ends where the next one begins, so it has not moved down.
        (&[0, 12, 11, 14, 20], 3..11),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let file = RealFs::default().open(&dir.path().join("a"), Open::CreateNew).unwrap();
        for base_offset in base_offsets {
            let mut batch = BatchBuilder::new().with_base_offset(Offset(*base_offset));
            for _ in 0..3 {
                batch.push(0, None, Some(b"value"), &[]);
            }
            file.write_at(&[IoSlice::new(&batch.build())], file.len().unwrap()).unwrap();
        }
        let extent = Extent::of_segment(Offset(0)..Offset(23), file.len().unwrap(), GapLimits::UNLIMITED);
        let found: Vec<_> =
            verify(&*file, &extent, None).unwrap().iter().map(|it| it.from.0..it.to.0).collect();
        assert_eq!(found, [damaged], "{base_offsets:?}");
    }
}

#[test]
fn damage_from_a_failed_read_names_the_error() {
    let fs = SimFs::new();
    let file = fs.open("/a".as_ref(), Open::CreateNew).unwrap();
    let mut batch = BatchBuilder::new();
    batch.push(0, None, Some(b"value"), &[]);
    file.write_at(&[IoSlice::new(&batch.build())], 0).unwrap();
    let extent = Extent::of_segment(Offset(0)..Offset(1), file.len().unwrap(), GapLimits::UNLIMITED);
    let reasons = || Vec::from_iter(verify(&*file, &extent, None).unwrap().into_iter().map(|it| it.reason));
    fs.fail_read(Some(0));
    let error = std::io::Error::from(platform::Errno::IO);
    assert_eq!(reasons(), [format!("failed to read the block at position 0: {error}")]);
    assert!(reasons().is_empty());
}
