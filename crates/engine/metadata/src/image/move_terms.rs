//! The reason and the throttle of a running reassignment.
//!
//! They are a tagged field of the record that starts the reassignment, and end with it, so nothing is left to clean up. Apache Kafka
//! ignores the field and sees an unthrottled manual reassignment.

use protocol::UnknownTags;
use protocol::tags;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MoveTerms {
    pub reason: MoveReason,
    /// Rate limit for copying the new replicas. `i64::MAX` is no limit.
    pub bytes_per_second: i64,
}

/// Why a partition moves. The discriminant is stored in the metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum MoveReason {
    /// A client asked for it. The controller never changes or cancels such a move.
    Manual = 0,
    Decommission = 1,
    /// Replaces a replica on a broker that is gone.
    Rebuild = 2,
    Rack = 3,
    Disk = 4,
    /// Changes only the preferred leader.
    Leader = 5,
    ReplicaCount = 6,
}

impl MoveReason {
    pub const ALL: [Self; 7] = [
        Self::Manual,
        Self::Decommission,
        Self::Rebuild,
        Self::Rack,
        Self::Disk,
        Self::Leader,
        Self::ReplicaCount,
    ];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Manual => "manual",
            Self::Decommission => "decommission",
            Self::Rebuild => "rebuild",
            Self::Rack => "rack",
            Self::Disk => "disk",
            Self::Leader => "leader",
            Self::ReplicaCount => "replicas",
        }
    }
}

impl Default for MoveTerms {
    /// Returns the terms of a reassignment in Apache Kafka: manual and unthrottled.
    fn default() -> Self {
        Self { reason: MoveReason::Manual, bytes_per_second: i64::MAX }
    }
}

impl MoveTerms {
    /// Adds the field to a partition's record.
    pub fn write(self, tags: &mut UnknownTags) {
        tags.set(tags::MOVE_TERMS, &(self.reason as u8, self.bytes_per_second));
    }

    /// A reason from a later release reads as manual, so the controller leaves that move alone.
    pub(super) fn read(tags: &UnknownTags) -> Option<Self> {
        let (code, bytes_per_second) = tags.read(tags::MOVE_TERMS)?;
        let reason = MoveReason::ALL.into_iter().find(|reason| *reason as u8 == code);
        Some(Self { reason: reason.unwrap_or(MoveReason::Manual), bytes_per_second })
    }
}
