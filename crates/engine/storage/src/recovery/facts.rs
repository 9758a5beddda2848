//! The facts about a log that are known before any of its batches is read.

use model::Offset;

use crate::summary::Summary;

/// Checkpointed facts about a log that speed up opening it. A missing hint costs time, never records.
#[derive(Clone, Copy, Debug)]
pub struct OpenHint {
    /// All records below this offset were durable, and there was no offset gap after it.
    pub recovery_point: Option<Offset>,
    /// Exactly the records below this offset are deleted.
    pub log_start_offset: Option<Offset>,
    /// The log was closed by `close_clean` and has not been modified since.
    pub clean_shutdown: bool,
}

/// The input of a recovery's decisions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Facts {
    pub(crate) origin: Origin,
    pub(crate) stop: Stop,
    pub(crate) redundancy: Redundancy,
    /// See [`OpenHint`].
    pub(crate) recovery_point: Option<Offset>,
    pub(crate) log_start_offset: Option<Offset>,
    /// The checkpointed high watermark, if this replica had every record below it durably.
    pub(crate) committed: Option<Offset>,
    /// The first offset of this log in the previous process's flush journal.
    pub(crate) journaled_from: Option<Offset>,
    pub(crate) summary: Option<Summary>,
    /// The last writer keeps a digest, so transaction indexes without one cannot be trusted. Apache Kafka keeps none.
    pub(crate) needs_digest: bool,
    /// A leader has answered with a replacement, so a log that cannot be opened may be discarded.
    pub(crate) has_replacement: bool,
    /// All that a copy keeps of its summary: `segments_adjoin_from`. It can be older than the segments, but holes are rarely added.
    pub(crate) last_known_hole: Option<Offset>,
}

impl Facts {
    /// Describes a log of this broker of which only `hint` is known. Unless it was closed, it ended in `crash`.
    pub(crate) fn of(hint: OpenHint, crash: Stop) -> Self {
        Self {
            origin: Origin::Own,
            stop: if hint.clean_shutdown { Stop::Clean } else { crash },
            redundancy: Redundancy::default(),
            recovery_point: hint.recovery_point,
            log_start_offset: hint.log_start_offset,
            committed: None,
            journaled_from: None,
            summary: None,
            needs_digest: false,
            has_replacement: false,
            last_known_hole: None,
        }
    }

    /// Returns whether the checkpoints describe the log. Until they do, a recovery would take a lost end of a segment for a gap that
    /// compaction left.
    pub(crate) fn is_checkpointed(&self) -> bool {
        self.recovery_point.is_some() && self.log_start_offset.is_some() && self.origin == Origin::Own
    }
}

/// The last writer of a log's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// This broker, which checkpoints a recovery point above every gap before it acknowledges later records.
    Own,
    /// Apache Kafka, whose followers have gaps above the recovery point.
    Kafka,
    /// A backup tool, which may have copied each file at another time.
    Copy,
}

/// The way in which the last writer stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// It closed the log.
    Clean,
    /// The kernel still has all its writes, but the last one may be partial.
    ProcessDied,
    /// Any write that was not synced may be lost or torn.
    MachineDied,
}

/// A replica's standing among the other replicas of its partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Redundancy {
    OnlyReplica,
    /// An unclean election has chosen this replica. The others will truncate their logs to its end, but can fill its holes.
    Elected,
    /// The cluster counts on this replica to have every committed record.
    #[default]
    InSync,
    /// This replica cannot lead before it has caught up with another.
    OutOfSync,
    /// Out of sync, in a partition without a leader. An unclean election may find that this replica has the longest log.
    Candidate,
}
