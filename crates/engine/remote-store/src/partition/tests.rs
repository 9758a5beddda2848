use model::{BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use storage::epoch_cache::LeaderEpochCache;

use super::{RemotePartition, ReplayError};
use crate::metadata_record::{PartitionDeleteState, RemoteEvent, SegmentUpdate};
use crate::segment::{RemoteSegment, SegmentState};
use crate::testing::segment;

fn epochs(entries: &[(i32, i64)]) -> LeaderEpochCache {
    let mut epochs = LeaderEpochCache::default();
    for (epoch, start) in entries {
        assert!(epochs.assign(LeaderEpoch(*epoch), Offset(*start)));
    }
    epochs
}

fn started(id: u8, start: i64, end: i64) -> RemoteEvent {
    RemoteEvent::Segment(RemoteSegment { state: SegmentState::CopyStarted, ..segment(id, start, end) })
}

fn update(id: u8, state: SegmentState) -> RemoteEvent {
    RemoteEvent::Update(SegmentUpdate {
        segment_id: Uuid([id; 16]),
        state,
        broker_id: BrokerId(2),
        event_timestamp: Millis(5),
        custom_metadata: None,
    })
}

fn ids(segments: &[std::sync::Arc<RemoteSegment>]) -> Vec<u8> {
    segments.iter().map(|it| it.id.0[0]).collect()
}

#[test]
fn a_segment_is_read_between_the_end_of_its_copy_and_the_beginning_of_its_deletion() {
    let (mut partition, epochs) = (RemotePartition::default(), epochs(&[(0, 0)]));
    for (event, is_read, is_unfinished) in [
        (started(1, 0, 10), false, true),
        (update(1, SegmentState::CopyFinished), true, false),
        (update(1, SegmentState::DeleteStarted), false, true),
        (update(1, SegmentState::DeleteFinished), false, false),
    ] {
        partition.replay(&event).unwrap();
        assert_eq!(!partition.log(&epochs).is_empty(), is_read, "{event:?}");
        assert_eq!(!partition.unfinished(|_| false).is_empty(), is_unfinished, "{event:?}");
    }
    assert!(!partition.is_known(Uuid([1; 16])));
}

#[test]
fn late_events_of_a_former_leader_are_ignored() {
    let mut partition = RemotePartition::default();
    let id = Uuid([1; 16]);
    assert_eq!(
        partition.replay(&update(1, SegmentState::CopyFinished)),
        Err(ReplayError::Unknown(id)),
        "before it is known"
    );
    partition.replay(&started(1, 0, 10)).unwrap();
    assert_eq!(partition.replay(&started(1, 0, 10)), Err(ReplayError::Known(id)));
    partition.replay(&update(1, SegmentState::DeleteStarted)).unwrap();
    let (from, to) = (SegmentState::DeleteStarted, SegmentState::CopyFinished);
    assert_eq!(
        partition.replay(&update(1, SegmentState::CopyFinished)),
        Err(ReplayError::State { id, from, to })
    );
    partition.replay(&update(1, SegmentState::DeleteFinished)).unwrap();
    assert_eq!(partition.replay(&update(1, SegmentState::CopyFinished)), Err(ReplayError::Unknown(id)));
}

#[test]
fn uploads_in_progress_do_not_count_as_failed() {
    let mut partition = RemotePartition::default();
    for event in [started(2, 10, 20), started(1, 0, 10), started(3, 0, 10)] {
        partition.replay(&event).unwrap();
    }
    partition.replay(&update(3, SegmentState::DeleteStarted)).unwrap();
    assert_eq!(ids(&partition.unfinished(|id| id == Uuid([2; 16]))), [1, 3]);
}

#[test]
fn a_duplicate_is_superseded_and_a_diverged_upload_only_below_the_log_start() {
    let mut partition = RemotePartition::default();
    // Segments 1 and 2 are identical; 3 has epoch 0 where the log has epoch 1; 4 comes from a newer leader.
    let mut segments = [segment(1, 0, 10), segment(2, 0, 10), segment(3, 10, 20), segment(4, 10, 20)];
    segments[3].leader_epochs[0].epoch = LeaderEpoch(2);
    for segment in segments {
        partition.replay(&RemoteEvent::Segment(segment)).unwrap();
    }
    let epochs = epochs(&[(0, 0), (1, 10)]);
    let log = partition.log(&epochs);
    assert_eq!((log.pieces().len(), log.end_offset()), (1, Some(Offset(10))));
    assert_eq!(ids(&partition.superseded(&log, &epochs, Offset(19))), [2]);
    assert_eq!(ids(&partition.superseded(&log, &epochs, Offset(20))), [2, 3]);
    assert_eq!(partition.newest_end(), Some((LeaderEpoch(2), Offset(20))));
    assert_eq!(partition.copied_end(&epochs), Some(Offset(10)));
}

#[test]
fn a_partition_that_is_deleted_has_no_segments_at_the_end() {
    let mut partition = RemotePartition::default();
    partition.replay(&started(1, 0, 10)).unwrap();
    for state in [PartitionDeleteState::Marked, PartitionDeleteState::Finished, PartitionDeleteState::Started]
    {
        let (broker_id, event_timestamp) = (BrokerId(1), Millis(0));
        partition.replay(&RemoteEvent::PartitionDelete { state, broker_id, event_timestamp }).unwrap();
    }
    assert_eq!(partition.deletion(), Some(PartitionDeleteState::Finished));
    assert!(partition.segments().is_empty());
}

#[test]
fn deleted_segment_is_distinguished_from_a_failed_upload() {
    let mut partition = RemotePartition::default();
    for (event, deleted_up_to) in [
        (started(1, 0, 10), 0),
        (started(2, 10, 20), 0),
        (update(1, SegmentState::CopyFinished), 0),
        (update(2, SegmentState::DeleteStarted), 0),
        (update(2, SegmentState::DeleteFinished), 0),
        (update(1, SegmentState::DeleteStarted), 10),
        (update(1, SegmentState::DeleteFinished), 10),
    ] {
        partition.replay(&event).unwrap();
        assert_eq!(partition.deleted_up_to(), Offset(deleted_up_to), "{event:?}");
    }
}

#[test]
fn only_an_upload_that_was_started_and_deleted_is_garbage() {
    use SegmentState::{CopyFinished, DeleteFinished, DeleteStarted};
    let mut partition = RemotePartition::default();
    let abandoned =
        |partition: &RemotePartition| [1, 2, 3, 4].map(|id| partition.is_abandoned(Uuid([id; 16])));
    // Segment 4 stands for a segment that the live cluster uploaded after this metadata was backed up.
    for event in [
        started(1, 0, 10),
        started(2, 0, 10),
        started(3, 10, 20),
        update(2, CopyFinished),
        update(1, DeleteStarted),
    ] {
        partition.replay(&event).unwrap();
    }
    assert_eq!(abandoned(&partition), [false; 4]);
    partition.replay(&update(1, DeleteFinished)).unwrap();
    assert_eq!(abandoned(&partition), [true, false, false, false]);
    let (state, broker_id, event_timestamp) = (PartitionDeleteState::Finished, BrokerId(2), Millis(5));
    partition.replay(&RemoteEvent::PartitionDelete { state, broker_id, event_timestamp }).unwrap();
    assert_eq!(abandoned(&partition), [true, false, true, false]);
}

/// Comparing each segment with each piece would take 20 billion steps.
#[test]
fn a_duplicate_is_found_among_very_many_segments() {
    let (mut partition, epochs) = (RemotePartition::default(), epochs(&[(0, 0)]));
    for (id, start) in (1..).zip((0..200_000).chain([7])) {
        let segment = RemoteSegment { id: Uuid::from_u128(id), ..segment(0, start, start + 1) };
        partition.replay(&RemoteEvent::Segment(segment)).unwrap();
    }
    let superseded = partition.superseded(&partition.log(&epochs), &epochs, Offset(0));
    assert_eq!(superseded.iter().map(|it| it.start_offset).collect::<Vec<_>>(), [Offset(7)]);
}
