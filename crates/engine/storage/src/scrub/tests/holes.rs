//! Gaps between the segments of a log: those of a lost segment are damage, and legitimate ones are not.

use log_config::CleanupPolicy;

use super::*;
use crate::checkpoint::{load_checked, store_text, with_checksum};
use crate::log::Log;
use crate::recovery::{Facts, OpenHint, Stop};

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
    let fs = replica.fs.only_synced();
    remove_segment(&fs, base_offset);
    fs.sync_all();
    fs
}

fn remove_segment(fs: &SimFs, base_offset: i64) {
    let dir = Path::new("/a/t-0");
    let names = fs.read_dir(dir).unwrap();
    assert!(names.contains(&format!("{base_offset:020}.log")), "{names:?}");
    for name in names.iter().filter(|name| name.starts_with(&format!("{base_offset:020}"))) {
        fs.remove_file(&dir.join(name)).unwrap();
    }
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

/// Returns a replica whose batches at these offsets lie after its checkpointed recovery point, once its process was killed.
fn killed_after(offsets: impl IntoIterator<Item = i64>) -> SimFs {
    let fs = SimFs::new();
    crate::log_manager::tests::journal::boot(&fs, 1);
    let replica = Replica::open(fs);
    append(&replica, [0]);
    let mut log = replica.log.lock().unwrap();
    offsets.into_iter().for_each(|offset| _ = log.append_as_follower(batch(offset, 3), NOW).unwrap());
    replica.fs.crash_of_process()
}

#[test]
fn a_segment_after_the_recovery_point_that_is_removed_after_a_kill_is_damage() {
    let fs = killed_after((1..18).map(|index| 2 * index));
    remove_segment(&fs, 12);
    let replica = Replica::open(fs);
    assert!(matches!(first_offset_read_at(&replica, 12), Err(StorageError::Damaged { .. })));
    assert_eq!(first_offset_read_at(&replica, 34).unwrap(), Offset(34));
    assert_eq!(replica.examine(), [(12, 24)]);
    repair(&replica.log, Offset(0), &mut intact_copy, &Fixed).unwrap();
    assert_eq!((replica.scrub(), first_offset_read_at(&replica, 12).unwrap()), (vec![], Offset(12)));
}

#[test]
fn a_kill_does_not_turn_gaps_after_the_recovery_point_into_damage() {
    let far = 1 << 32;
    let replica = Replica::open(killed_after((1..18).map(|index| 4 * index).chain([far])));
    let reads = [2, 22, 100].map(|offset| first_offset_read_at(&replica, offset).unwrap().0);
    assert_eq!((replica.scrub(), reads), (vec![], [4, 24, far]));
}

#[test]
fn a_log_that_had_no_summary_notices_a_later_loss() {
    let fs = killed_after((1..18).map(|index| 2 * index));
    fs.remove_file(Path::new("/a/.log-state")).unwrap();
    let replica = Replica::open(fs);
    append(&replica, [36]);
    assert_eq!(Replica::open(without_segment(&replica, 12)).scrub(), [(12, 24)]);
}

#[test]
fn a_first_segment_that_only_the_journal_vouches_for_is_damage_if_it_is_removed_after_a_kill() {
    let fs = killed_after((1..18).map(|index| 2 * index));
    let (partition, location) =
        (TopicPartition::new("t", 0), LogLocation::new(Arc::new(fs.clone()), "/a/t-0".into()));
    let ((id, config), start) = (known(&partition).unwrap(), Some(Offset(0)));
    let summary =
        Summary { topic_id: id, contiguous_from: Offset(0), segments_adjoin_from: start, digest: None };
    let hint = OpenHint { recovery_point: start, log_start_offset: start, clean_shutdown: false };
    let facts = Facts { summary: Some(summary), journaled_from: start, ..Facts::of(hint, Stop::ProcessDied) };
    remove_segment(&fs, 0);
    let (log, _) = Log::open_with(location, partition, id, config, facts, &[], NOW).unwrap();
    let damage: Vec<_> = log.damage().iter().map(|it| (it.from.0, it.to.0)).collect();
    assert_eq!((log.log_start_offset().0, damage, log.log_end_offset().0), (0, vec![(0, 12)], 36));
}
