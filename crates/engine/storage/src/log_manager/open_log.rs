//! Opens a log from disk: gathers the facts for its recovery, and carries out the [`Verdict`] if it turns out to be short.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use log_config::LogConfig;
use model::{Millis, TopicPartition, Uuid};

use super::log_dir::{LogDir, Suspicion};
use super::managed_log::ManagedLog;
use super::{Entry, LogManager, LogManagerError, dir_name};
use crate::journal::JournaledTail;
use crate::location::LogLocation;
use crate::log::{Log, MissingRecords, RecoveryReport};
use crate::recovery::{Facts, Origin, Redundancy, Stop, Verdict};
use crate::shared_config::SharedConfig;

impl LogManager {
    /// Records what the cluster expects of a log on disk. It takes effect when the log is opened.
    pub fn set_redundancy(&self, partition: &TopicPartition, redundancy: Redundancy) {
        if let Some(entry) = self.logs.lock().get(partition) {
            *entry.redundancy.lock() = redundancy;
            if redundancy != Redundancy::OutOfSync {
                entry.leader_has_answered.store(false, Ordering::Relaxed);
            }
            let lacking = entry.lacking.lock().take_if(|_| redundancy != Redundancy::Candidate);
            if let Some(missing @ MissingRecords { from, to }) =
                lacking.filter(|_| matches!(redundancy, Redundancy::Elected | Redundancy::OnlyReplica))
            {
                tracing::warn!(%partition, %from, %to, "a short log was elected; its last records are lost, and new ones reuse their offsets");
                self.note_missing_records(partition, missing);
            }
        }
    }

    /// Returns the logs that this process found incomplete and serves anyway, because no other replica could replace them.
    #[must_use]
    pub fn logs_missing_records(&self) -> Vec<(TopicPartition, MissingRecords)> {
        self.missing.lock().iter().map(|(partition, missing)| (partition.clone(), *missing)).collect()
    }

    /// Records that a log is served without records that no replica has.
    pub fn note_missing_records(&self, partition: &TopicPartition, missing: MissingRecords) {
        self.missing.lock().insert(partition.clone(), missing);
    }

    /// Ends the report of a loss, unless the log has had another since.
    pub fn forget_missing_records(&self, partition: &TopicPartition, missing: MissingRecords) {
        let mut all = self.missing.lock();
        if all.get(partition) == Some(&missing) {
            all.remove(partition);
        }
    }

    /// Returns whether an earlier run of this node has left partitions.
    #[must_use]
    pub fn has_own_logs(&self) -> bool {
        self.dirs.iter().any(|dir| dir.checkpointed_logs().iter().any(|log| dir.summary(log).is_some()))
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
        shared: &SharedConfig,
        now: Millis,
    ) -> Result<(Arc<ManagedLog>, RecoveryReport), LogManagerError> {
        let config = &*shared.load();
        let (dir, journaled) = (&entry.dir, entry.dir.journaled(partition));
        let failed = |source| LogManagerError::Log { partition: partition.clone(), source };
        let facts = gather_facts(entry, partition, topic_id, config, &journaled);
        let location = LogLocation::new(dir.fs_of_log(partition), dir.path().join(dir_name(partition)));
        let (mut log, report) =
            Log::open_with(location, partition.clone(), topic_id, shared.clone(), facts, &journaled, now)
                .map_err(failed)?;
        log.set_checkpointed(facts.is_checkpointed());
        let is_own = facts.origin == Origin::Own;
        if is_own && facts.stop != Stop::Clean && facts.recovery_point <= Some(log.log_start_offset()) {
            log.restore_topic_id().map_err(failed)?;
            // After a replay of the journal the records are synced, so no flush is due.
            if !journaled.is_empty() {
                log.sync_files().map_err(failed)?;
            }
        }
        // The next checkpoint must cover these gaps: after a power cut, recovery ends a log at the first gap above its recovery point.
        let has_old_gaps = facts.recovery_point.is_none() && log.has_pending_gaps();
        let has_remote_gap = log.resume_restart_after_remote_log();
        if !is_own || has_old_gaps || has_remote_gap || report.is_rebuilt {
            log.sync().map_err(failed)?;
        }
        let end = log.log_end_offset();
        let tail = MissingRecords::between(end, dir.flushed_offset(partition).max(facts.committed));
        self.judge(dir, partition, tail, report.hole, Verdict::on_short_log(&facts, config))?;
        *entry.lacking.lock() = tail.filter(|_| facts.redundancy == Redundancy::Candidate);
        report_damage(dir, &log, &report);
        // The next recovery must not find the log short again. A copy gets new checkpoints anyway.
        let committed = (is_own && config.flush_messages == 1).then(|| dir.high_watermark(partition));
        if facts.origin != Origin::Copy && facts.recovery_point.max(committed) > Some(end) {
            dir.lower_offsets_while(&*self.fs, partition, end, log.summary().digest, || Ok(()))
                .map_err(failed)?;
        }
        let log = ManagedLog::new(log, Arc::clone(dir), dir.high_watermark(partition), &self.active_logs);
        // Older versions left batches after gaps to the journal, so it is needed until the checkpoint covers the gaps.
        if log.checkpoint_gaps() && !journaled.is_empty() {
            dir.settle(&*self.fs, partition);
        }
        Ok((log, report))
    }

    /// Carries out the verdict on a log that lacks its `tail`, or has a `hole`.
    fn judge(
        &self,
        dir: &LogDir,
        partition: &TopicPartition,
        tail: Option<MissingRecords>,
        hole: Option<MissingRecords>,
        verdict: Verdict,
    ) -> Result<(), LogManagerError> {
        match tail.map(|tail| (tail, verdict)) {
            Some((missing, Verdict::Offline)) => {
                // Otherwise a log whose directory was removed would wait for an operator to put it back.
                let path = dir.path().join(dir_name(partition));
                self.fs.create_dir_all(&path).map_err(|source| LogManagerError::Io { path, source })?;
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
            self.note_missing_records(partition, missing);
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

fn gather_facts(
    entry: &Entry,
    partition: &TopicPartition,
    topic_id: Uuid,
    config: &LogConfig,
    journaled: &[JournaledTail],
) -> Facts {
    let (dir, redundancy) = (&entry.dir, *entry.redundancy.lock());
    let origin = dir.origin(partition);
    let stop = if dir.was_undeleted(partition) {
        Stop::MachineDied
    } else if dir.was_closed(partition) {
        Stop::Clean
    } else if dir.is_same_boot() {
        Stop::ProcessDied
    } else {
        Stop::MachineDied
    };
    let had_committed = match origin {
        // With `flush.messages=1`, a record commits only once every in-sync replica has fsynced it, if only in the flush journal.
        Origin::Own => {
            config.flush_messages == 1 && !matches!(redundancy, Redundancy::OutOfSync | Redundancy::Candidate)
        }
        Origin::Kafka => false,
        Origin::Copy => true,
    };
    Facts {
        origin,
        stop,
        redundancy,
        recovery_point: dir.recovery_point(partition),
        log_start_offset: dir.log_start_offset(partition),
        committed: had_committed.then(|| dir.high_watermark(partition)),
        journaled_from: journaled.iter().map(|tail| tail.from).min(),
        summary: dir.summary(partition).filter(|it| it.topic_id == topic_id && origin == Origin::Own),
        needs_digest: origin != Origin::Kafka && !dir.is_foreign(),
        has_replacement: entry.has_replacement(),
        last_known_hole: dir.last_known_hole(partition),
    }
}
