//! Gaps between the segments of a compacted log: those of a lost segment are damage, and legitimate ones are not.

use log_config::CleanupPolicy;

use super::*;
use crate::checkpoint::{load_checked, store_text, with_checksum};

fn compacted(partition: &TopicPartition) -> Option<(Uuid, LogConfig)> {
    let (id, config) = known(partition)?;
    Some((id, LogConfig { cleanup_policy: CleanupPolicy { compact: true, delete: false }, ..config }))
}

fn open(fs: SimFs) -> Replica {
    Replica::open_as(fs, compacted)
}

/// Returns the batch at or after `offset` in a log that has lost every other batch to compaction.
fn remaining(offset: Offset) -> Option<Bytes> {
    Some(batch((offset.0 + 2) / 4 * 4, 3))
}

/// Returns a follower that has copied three segments of that log.
fn follower() -> Replica {
    let replica = open(SimFs::new());
    replica.scrubber.logs.write_checkpoints();
    append(&replica, (0..18).map(|index| 4 * index));
    replica
}

fn append(replica: &Replica, offsets: impl IntoIterator<Item = i64>) {
    let mut log = replica.log.lock().unwrap();
    offsets.into_iter().for_each(|offset| _ = log.append_as_follower(batch(offset, 3), NOW).unwrap());
    log.sync().unwrap();
    drop(log);
    replica.scrubber.logs.write_checkpoints();
}

/// Returns the disk after a power cut, without any file of one segment.
fn without_segment(replica: &Replica, base_offset: i64) -> SimFs {
    let (fs, dir) = (replica.fs.only_synced(), Path::new("/a/t-0"));
    let names = fs.read_dir(dir).unwrap();
    assert!(names.contains(&format!("{base_offset:020}.log")), "{names:?}");
    for name in names.iter().filter(|name| name.starts_with(&format!("{base_offset:020}"))) {
        fs.remove_file(&dir.join(name)).unwrap();
    }
    fs.sync_all();
    fs
}

fn first_offset_read_at(replica: &Replica, offset: i64) -> Result<Offset, StorageError> {
    let read = replica.log.lock().unwrap().read(Offset(offset), Offset(i64::MAX), 1, true)?;
    let mut bytes = Vec::new();
    read.slice.unwrap().read_to(&mut bytes).unwrap();
    Ok(model::BatchHeader::parse(&bytes).unwrap().base_offset)
}

#[test]
fn a_lost_segment_is_found_by_readers_the_scrub_and_compaction() {
    let replica = open(without_segment(&follower(), 22));
    assert!(matches!(first_offset_read_at(&replica, 30), Err(StorageError::Corrupt { .. })));
    // A reader that continues at `next_offset` would skip the hole.
    let read = replica.log.lock().unwrap().read(Offset(0), Offset(i64::MAX), usize::MAX, true).unwrap();
    assert!(check_read(&replica.log, &read.slice.unwrap(), &read.extent.unwrap()).is_err());
    assert!(replica.log.lock().unwrap().allow_compaction(Offset(0), Offset(46)).is_err());
    assert_eq!(replica.scrub(), [(22, 46)]);
    assert_eq!(open(without_segment(&follower(), 0)).scrub(), [(0, 22)]);
}

#[test]
fn an_empty_copy_replaces_a_lost_segment_only_if_this_log_has_compacted_that_far() {
    let replica = open(without_segment(&follower(), 22));
    replica.scrub();
    let repair_with_nothing = || {
        let copy = |_: &Damage| Ok(Some(Box::new(|_| remaining(Offset(46))) as Copies<'_>));
        repair(&replica.log, Offset(0), &mut { copy }, &Fixed)
    };
    // The segment may have held the tombstone of an earlier record.
    assert!(matches!(repair_with_nothing(), Err(RepairError::CompactedDifferently)));
    replica.log.note_cleaned(Offset(46)).unwrap();
    repair_with_nothing().unwrap();
    for replica in [open(replica.fs.only_synced()), replica] {
        assert_eq!((replica.scrub(), first_offset_read_at(&replica, 30).unwrap()), (vec![], Offset(48)));
    }
}

#[test]
fn the_holes_of_an_earlier_release_are_accepted_but_no_later_ones() {
    let fs = without_segment(&follower(), 22);
    let state = load_checked(&fs, Path::new("/a/.log-state")).unwrap().unwrap();
    let earlier = format!("{}\n", state.trim_end().rsplit_once(' ').unwrap().0);
    store_text(&fs, Path::new("/a/.log-state"), &with_checksum(earlier)).unwrap();
    let replica = open(fs);
    assert_eq!(first_offset_read_at(&replica, 30).unwrap(), Offset(48));
    append(&replica, (18..30).map(|index| 4 * index));
    assert_eq!(open(replica.fs.only_synced()).scrub(), []);
    assert_eq!(open(without_segment(&replica, 70)).scrub(), [(70, 94)]);
}

#[test]
fn a_gap_that_no_index_can_span_is_a_legitimate_hole() {
    let (replica, far) = (follower(), 1 << 32);
    append(&replica, [far]);
    for replica in [open(replica.fs.only_synced()), replica] {
        assert_eq!((replica.scrub(), first_offset_read_at(&replica, 100).unwrap()), (vec![], Offset(far)));
    }
}
