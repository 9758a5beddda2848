//! Opens a log from the result of its recovery.

use std::path::PathBuf;
use std::sync::Arc;

use model::{Millis, Offset, TopicPartition, Uuid};

use super::durability::Durability;
use super::epochs::Epochs;
use super::stored::Stored;
use super::tiered::Tiered;
use super::{Log, LogConfig, OpenHint, RecoveryReport, StorageError};
use crate::fs::Fs;
use crate::gaps::{GapLimits, Gaps};
use crate::journal::JournaledTail;
use crate::location::LogLocation;
use crate::recovery::{Facts, Loaded, Stop, load};
use crate::shared_config::SharedConfig;

impl Log {
    /// Opens the log in `dir`, or an empty log if the directory does not exist. After an unclean shutdown,
    /// batches past the recovery point are verified, and the log is truncated at the first invalid one. A log
    /// that ends before its recovery point opens too: the caller must check [`RecoveryReport::missing`]. So does one with
    /// earlier [damage](Self::damage).
    ///
    /// # Errors
    /// `Io`.
    pub fn open(
        fs: Arc<dyn Fs>,
        dir: PathBuf,
        partition: TopicPartition,
        topic_id: Uuid,
        config: LogConfig,
        hint: OpenHint,
        now: Millis,
    ) -> Result<(Self, RecoveryReport), StorageError> {
        Self::open_with(
            LogLocation::new(fs, dir),
            partition,
            topic_id,
            config,
            Facts::of(hint, Stop::MachineDied),
            &[],
            now,
        )
    }

    /// Like `open`, for when the process died but the machine stayed up. All its writes are then present,
    /// durable or not, except that the last may be partial. The time taken does not depend on the length of
    /// the log.
    ///
    /// # Errors
    /// Same as `open`.
    pub fn open_after_kill(
        fs: Arc<dyn Fs>,
        dir: PathBuf,
        partition: TopicPartition,
        topic_id: Uuid,
        config: LogConfig,
        hint: OpenHint,
        now: Millis,
    ) -> Result<(Self, RecoveryReport), StorageError> {
        Self::open_with(
            LogLocation::new(fs, dir),
            partition,
            topic_id,
            config,
            Facts::of(hint, Stop::ProcessDied),
            &[],
            now,
        )
    }

    /// Like `open`, for the future log of a move between directories. Data that recovery removes is not
    /// preserved.
    ///
    /// # Errors
    /// Same as `open`.
    pub(crate) fn open_copy(
        fs: Arc<dyn Fs>,
        dir: PathBuf,
        partition: TopicPartition,
        topic_id: Uuid,
        config: LogConfig,
        hint: OpenHint,
        now: Millis,
    ) -> Result<Self, StorageError> {
        Self::open_with(
            LogLocation::of_copy(fs, dir),
            partition,
            topic_id,
            config,
            Facts::of(hint, Stop::MachineDied),
            &[],
            now,
        )
        .map(|(log, _)| log)
    }

    /// Recovers the log from its own files, and then from the `journaled` tails of the previous process.
    pub(crate) fn open_with(
        location: LogLocation,
        partition: TopicPartition,
        topic_id: Uuid,
        config: impl Into<SharedConfig>,
        facts: Facts,
        journaled: &[JournaledTail],
        now: Millis,
    ) -> Result<(Self, RecoveryReport), StorageError> {
        let (location, config) = (Arc::new(location), config.into().view());
        let own_tails: Vec<_> = journaled.iter().filter(|tail| tail.topic_id == topic_id).collect();
        let Loaded {
            log_start_offset,
            log_end_offset,
            recovery_point,
            gaps,
            segments_adjoin_from,
            epochs,
            producers,
            files,
            report,
            ..
        } = load(&location, &config, facts, &own_tails, now)?;
        let checkpointed_start = facts.log_start_offset.unwrap_or(Offset(0));
        let tiered = config.tiered.map(|_| Tiered::beginning_at(checkpointed_start));
        let declared_limits = GapLimits {
            // Without a summary, nothing tells which of the gaps are legitimate.
            contiguous_from: facts.summary.map_or(log_end_offset, |it| it.contiguous_from),
            segments_adjoin_from: segments_adjoin_from.unwrap_or_default(),
        };
        let mut log = Self {
            location,
            partition,
            topic_id,
            config,
            log_start_offset,
            log_end_offset,
            durability: Durability::synced_up_to(recovery_point),
            gaps: Gaps::new(declared_limits, gaps),
            epochs: Epochs::new(epochs, files.as_ref().is_some_and(|files| files.epochs_changed)),
            producers,
            stored: files.map(|files| Box::new(Stored::recovered(files, log_end_offset))),
            failed: false,
            is_closed: false,
            side_files_are_hints: false,
            may_pad: true,
            held: None,
            trusted: super::TrustedOffsets::default(),
            is_checkpointed: true,
            tiered,
        };
        log.accept_unrecorded_holes(segments_adjoin_from.is_some());
        log.find_emptied_segments()?;
        if !journaled.is_empty() {
            log.is_checkpointed = facts.is_checkpointed();
            log.append_journaled(journaled, checkpointed_start, now)?;
        }
        log.forget_deleted_transactions();
        log.check();
        Ok((log, report))
    }

    /// Raises `segments_adjoin_from`, so that holes which the checkpointed summary could not record do not count as damage.
    ///
    /// `is_recorded` means that recovery knew this limit. Then only holes within the pending gaps are accepted: if
    /// those span 200 to 300, a hole before the segment at 250 raises the limit to 250, and one before the segment at
    /// 100 does not raise it. Otherwise all existing holes up to `contiguous_from` are accepted, which reads the end of every segment once.
    fn accept_unrecorded_holes(&mut self, is_recorded: bool) {
        let from = match self.gaps.pending() {
            Some(gaps) if is_recorded => gaps.from,
            None if is_recorded => return,
            _ => self.log_start_offset,
        };
        let to = self.gap_limits().contiguous_from;
        let segments = self.stored.as_ref().map_or(&[][..], |it| &it.segments);
        let last_hole = segments.array_windows().rev().find(|[segment, next]| {
            let end = next.base_offset;
            from < end && end <= to && segment.damage.is_empty() && segment.end_before(end).ok() != Some(end)
        });
        self.gaps.count_as_holes(last_hole.map_or(Offset(0), |[_, next]| next.base_offset));
    }
}
