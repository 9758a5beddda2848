//! Opens a log from disk, and carries out the decision of [`super::trust`] if it has lost records.
//!
//! With `flush.messages=1`, an in-sync replica has fsynced every committed record, so its checkpointed high watermark is
//! evidence of a loss too. It also covers records that were only in the flush journal.

use std::sync::Arc;

use log_config::LogConfig;
use model::{Millis, TopicPartition, Uuid};

use super::log_dir::{LogDir, Suspicion};
use super::managed_log::ManagedLog;
use super::trust::{Loss, Redundancy, Verdict, decide};
use super::{Entry, LogManager, LogManagerError, dir_name};
use crate::error::StorageError;
use crate::location::LogLocation;
use crate::log::{Log, MissingRecords, OpenHint, RecoveryReport};
use crate::recovery::{Opening, Origin, Trust};

impl LogManager {
    /// Records what the cluster expects of a log on disk. It takes effect when the log is opened.
    pub fn set_redundancy(&self, partition: &TopicPartition, redundancy: Redundancy) {
        if let Some(entry) = self.logs.lock().get(partition) {
            *entry.redundancy.lock() = redundancy;
        }
    }

    /// Returns the logs that this process found incomplete and serves anyway, because no other replica could replace them.
    #[must_use]
    pub fn logs_missing_records(&self) -> Vec<(TopicPartition, MissingRecords)> {
        self.missing.lock().iter().map(|(partition, missing)| (partition.clone(), *missing)).collect()
    }

    /// Returns whether a log directory is a copy, such as a restored backup, that no controller has been told about yet.
    #[must_use]
    pub fn is_restored(&self) -> bool {
        self.dirs.iter().any(|dir| dir.is_restored())
    }

    /// Marks restored directories as originals again. Call it once the broker has registered. Waits for the disk.
    pub fn clear_restored(&self) {
        for dir in self.dirs.iter().chain(&self.metadata_dir) {
            if let Err(error) = dir.clear_restored(&*self.fs) {
                tracing::warn!(log_dir = %dir.path().display(), %error, "failed to update a restored log directory; the next start treats it as restored again");
            }
        }
    }

    pub(super) fn open_log(
        &self,
        entry: &Entry,
        partition: &TopicPartition,
        topic_id: Uuid,
        config: &LogConfig,
        now: Millis,
    ) -> Result<(Arc<ManagedLog>, RecoveryReport), LogManagerError> {
        let (dir, redundancy) = (&entry.dir, *entry.redundancy.lock());
        let failed = |source| LogManagerError::Log { partition: partition.clone(), source };
        let can_refetch = decide(redundancy, Loss::Corrupt) == Verdict::Refetch;
        let summary = dir
            .summary(partition)
            .filter(|it| it.topic_id == topic_id && dir.origin(partition) == Origin::Own);
        let (hint, trust) = hint_and_trust(dir, partition);
        let journaled = dir.journaled(partition);
        let open = |origin| {
            let location = LogLocation::new(dir.fs_of_log(partition), dir.path().join(dir_name(partition)));
            Log::open_with(
                location,
                (partition.clone(), topic_id),
                config.clone(),
                Opening { hint, trust, origin, summary },
                &journaled,
                now,
            )
        };
        let origin = dir.origin(partition);
        let is_copy = origin == Origin::Copy;
        // Compaction leaves gaps too, so only a leader's copy of the records after a gap justifies removing them.
        let ends_at_gap = is_copy && redundancy == Redundancy::OutOfSync;
        let opened = match open(if ends_at_gap { Origin::RefetchableCopy } else { origin }) {
            Err(error @ StorageError::Corrupt { .. }) if can_refetch => {
                tracing::warn!(%partition, %error, "log is corrupt; keeping its intact prefix");
                dir.count_damage(&error);
                open(Origin::RefetchableCopy)
                    .and_then(|(mut log, report)| log.drop_unconfirmed_epoch().map(|()| (log, report)))
            }
            opened => opened,
        };
        let (mut log, report) = opened.map_err(failed)?;
        log.set_checkpointed(hint.is_verified(origin));
        let may_be_unflushed = hint.recovery_point <= Some(log.log_start_offset());
        if origin == Origin::Own && !hint.clean_shutdown && may_be_unflushed {
            log.restore_topic_id().map_err(failed)?;
            // After a replay of the journal the records are synced, so no flush is due.
            if !journaled.is_empty() {
                log.sync_files().map_err(failed)?;
            }
        }
        // The next checkpoint must cover these gaps: after a power cut, recovery ends a log at the first gap above its recovery point.
        let has_old_gaps = hint.recovery_point.is_none() && log.has_pending_gaps();
        if origin != Origin::Own || has_old_gaps || report.is_rebuilt {
            log.sync().map_err(failed)?;
        }
        let end = log.log_end_offset();
        let commits_synced = origin == Origin::Own && config.flush_messages == 1;
        let committed = (is_copy || commits_synced && !can_refetch).then(|| dir.high_watermark(partition));
        let tail = MissingRecords::between(end, dir.flushed_offset(partition).max(committed));
        // Gaps between the segments of a compacted log are normal.
        let hole = report.hole.filter(|_| !config.cleanup_policy.compact);
        let verdict = decide(redundancy, if is_copy { Loss::Outdated } else { Loss::Short });
        self.judge(dir, partition, (tail, hole), verdict)?;
        report_damage(dir, &log, &report);
        if !is_copy
            && (hint.recovery_point > Some(end) || commits_synced && dir.high_watermark(partition) > end)
        {
            dir.lower_offsets_while(&*self.fs, partition, (end, log.summary().digest), || Ok(()))
                .map_err(failed)?;
        }
        let log = ManagedLog::new(log, Arc::clone(dir), dir.high_watermark(partition), &self.active_logs);
        // Older versions left batches after gaps to the journal, so it is needed until the checkpoint covers the gaps.
        if log.checkpoint_gaps() && !journaled.is_empty() {
            dir.settle(&*self.fs, partition);
        }
        log.activate();
        Ok((log, report))
    }

    /// Carries out the verdict on a log that lacks its `tail`, or has a `hole`.
    fn judge(
        &self,
        dir: &LogDir,
        partition: &TopicPartition,
        (tail, hole): (Option<MissingRecords>, Option<MissingRecords>),
        verdict: Verdict,
    ) -> Result<(), LogManagerError> {
        match tail.map(|tail| (tail, verdict)) {
            Some((missing, Verdict::Offline)) => {
                return Err(LogManagerError::Short { partition: partition.clone(), missing });
            }
            Some((MissingRecords { from, to }, Verdict::Refetch)) => {
                tracing::warn!(%partition, %from, %to, "log is missing records; refetching them from the leader");
                if dir.origin(partition) == Origin::Own {
                    dir.count_damage(&format_args!("{partition} lacked offsets {from} to {}", to.0 - 1));
                }
            }
            Some((_, Verdict::Serve)) | None => {}
        }
        if let Some(missing @ MissingRecords { from, to }) =
            tail.filter(|_| verdict == Verdict::Serve).or(hole)
        {
            tracing::error!(
                %partition, %from, %to,
                "log is missing records that no replica can supply; serving the rest, and new records may reuse the lost offsets"
            );
            self.missing.lock().insert(partition.clone(), missing);
        }
        Ok(())
    }
}

/// Reports the damage that recovery has repaired, and hands the rest to the scrubber.
fn report_damage(dir: &LogDir, log: &Log, report: &RecoveryReport) {
    let partition = log.partition();
    if report.had_damaged_index {
        dir.note_damage(
            &format_args!("an index or the leader epochs of {partition}"),
            "rebuilt them from the log",
        );
    }
    log.damage().iter().for_each(|damage| dir.suspect(partition, damage.segment, Suspicion::Invalid));
}

fn hint_and_trust(dir: &LogDir, partition: &TopicPartition) -> (OpenHint, Trust) {
    let was_undeleted = dir.was_undeleted(partition);
    let hint = OpenHint {
        recovery_point: dir.recovery_point(partition),
        log_start_offset: dir.log_start_offset(partition),
        clean_shutdown: !was_undeleted && dir.was_closed(partition),
    };
    let trust = if hint.clean_shutdown {
        Trust::Closed
    } else if dir.is_same_boot() && !was_undeleted {
        Trust::Written
    } else {
        Trust::Flushed
    };
    (hint, trust)
}
