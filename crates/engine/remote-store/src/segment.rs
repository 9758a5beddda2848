//! A segment in the remote tier, as `__remote_log_metadata` describes it.

use bytes::Bytes;
use model::{BrokerId, Millis, Offset, Uuid};
use storage::epoch_cache::EpochStart;

/// The progress of a segment's copy or deletion.
///
/// ```text
/// COPY_SEGMENT_STARTED ──▶ COPY_SEGMENT_FINISHED ──▶ DELETE_SEGMENT_STARTED ──▶ DELETE_SEGMENT_FINISHED
///           └──────────── the copy failed ────────────────────▲
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SegmentState {
    CopyStarted,
    /// The only state in which the segment is readable.
    CopyFinished,
    DeleteStarted,
    DeleteFinished,
}

impl SegmentState {
    /// Returns Kafka's numeric ID for the state.
    #[must_use]
    pub fn id(self) -> i8 {
        match self {
            Self::CopyStarted => 0,
            Self::CopyFinished => 1,
            Self::DeleteStarted => 2,
            Self::DeleteFinished => 3,
        }
    }

    #[must_use]
    pub fn from_id(id: i8) -> Option<Self> {
        [Self::CopyStarted, Self::CopyFinished, Self::DeleteStarted, Self::DeleteFinished]
            .into_iter()
            .find(|state| state.id() == id)
    }

    /// Returns whether a segment may change from this state to `next`.
    #[must_use]
    pub fn may_become(self, next: Self) -> bool {
        matches!(
            (self, next),
            (Self::CopyStarted, Self::CopyFinished | Self::DeleteStarted)
                | (Self::CopyFinished, Self::DeleteStarted)
                | (Self::DeleteStarted, Self::DeleteFinished)
        )
    }
}

/// One segment in the remote tier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteSegment {
    /// A new random ID for each copy attempt (`Uuid::from_random`).
    pub id: Uuid,
    /// The base offset of the local segment.
    pub start_offset: Offset,
    /// The next segment's base offset minus one. At least `start_offset`.
    pub last_offset: Offset,
    /// The largest timestamp of its records, in ms; −1: none.
    pub max_timestamp: i64,
    /// Size of the `.log` object.
    pub size_bytes: u32,
    /// The epochs of its records, see [`epochs_between`]. The first begins at `start_offset`.
    pub leader_epochs: Vec<EpochStart>,
    /// No transaction was aborted in the segment.
    pub is_txn_index_empty: bool,
    pub state: SegmentState,
    /// The broker that wrote the segment's last metadata record, at `event_timestamp`.
    pub broker_id: BrokerId,
    pub event_timestamp: Millis,
    /// Identifies the store that holds the segment; see [`RemoteSegment::store_id`].
    pub custom_metadata: Option<Bytes>,
}

impl RemoteSegment {
    /// Returns the offset after the segment's last record.
    #[must_use]
    pub fn end_offset(&self) -> Offset {
        Offset(self.last_offset.0.saturating_add(1))
    }

    /// Returns the `custom_metadata` for a segment in the store with this ID.
    #[must_use]
    pub fn metadata_of_store(store_id: Uuid) -> Option<Bytes> {
        Some(Bytes::copy_from_slice(&store_id.0))
    }

    /// Returns the ID of the store that holds the segment, or `None` if another program copied it.
    #[must_use]
    pub fn store_id(&self) -> Option<Uuid> {
        self.custom_metadata.as_deref().and_then(|id| id.try_into().ok()).map(Uuid)
    }
}

/// Returns the leader epochs of the offsets `start..end`, with the first one beginning at `start`. This
/// derives a segment's [`RemoteSegment::leader_epochs`] from the log's.
#[must_use]
pub fn epochs_between(epochs: &[EpochStart], start: Offset, end: Offset) -> Vec<EpochStart> {
    let first = epochs.partition_point(|it| it.start_offset <= start).saturating_sub(1);
    let within = epochs.iter().skip(first).take_while(|it| it.start_offset < end);
    let mut within: Vec<EpochStart> = within.copied().collect();
    // The log and its epochs may start in the middle of the segment, and after a crash the log may start
    // earlier again.
    within.first_mut().into_iter().for_each(|first| first.start_offset = start);
    within
}
