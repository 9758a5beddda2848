//! The steps that remove records from a disk: deletions, retention, compaction and uploads.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::sync::Arc;

use model::{Millis, Offset};
use storage::ManagedLog;
use storage::cleaner::{CleanerOptions, LogCleaner};
use storage::log::SegmentToCopy;
use storage::scrub::check_before_upload;

use super::list::{Batch, Kind, Record};
use super::replica::{Failure, Outcome, Owner, Unpaced};
use super::script::{Role, Setting, Timestamps};
use super::world::{World, changed};

impl World {
    pub(super) fn delete_records(&mut self, share: u8) -> Outcome {
        // Deleting batches that are lost together with the next snapshot also gives up their producers' sequences.
        if !self.replica(Role::Leader).log.lock()?.knows_all_producers() {
            return Ok(());
        }
        let offset = self.committed * (i64::from(share) + 1) / 256;
        self.rules.deleted_below = self.rules.deleted_below.max(offset);
        let leader = self.replica(Role::Leader);
        leader.lock().delete_records_before(Offset(offset))?;
        Ok(ManagedLog::store_log_starts(vec![Arc::clone(&leader.log)])?)
    }

    pub(super) fn enforce_retention(&mut self, role: Role) -> Outcome {
        let before = self.view(role).records();
        let replica = self.replica(role);
        let copied = self.bucket.end().min(replica.log.high_watermark());
        replica.lock().set_copied_up_to(copied);
        let old_start = replica.lock().earliest_offset().0;
        let old_bytes = replica.lock().size_bytes();
        let owner = Owner(self.config.clone());
        let held_from = (role == Role::Leader).then_some(Offset(i64::MAX));
        replica.logs.enforce_retention(&owner, &|_| held_from, Millis(self.now));
        let start = replica.log.lock()?.earliest_offset().0;
        let node = &self.nodes[role as usize];
        if role == Role::Leader && self.is_all_expired() && !node.may_fail() && node.harmed.is_none() {
            assert_eq!(start, self.list.end(), "retention kept expired records");
        }
        if start == old_start {
            return Ok(());
        }
        assert!(
            self.config.cleanup_policy.delete && start <= self.committed,
            "retention deleted up to {start}"
        );
        let age_min = if self.config.retention_ms < 0 { i64::MAX } else { self.config.retention_ms };
        let young = match before {
            Ok(records) => records.into_iter().find(|it| it.offset < start && self.is_younger(it, age_min)),
            // A damaged log can only go by the time of the appends, if that is earlier.
            Err(_) => {
                let deleted = self.list.records().filter(|(_, it)| (old_start..start).contains(&it.offset));
                let mut young = deleted.filter(|(batch, _)| self.now - batch.appended_at < age_min);
                young
                    .find(|(_, it)| !self.rules.has_compacted() && self.is_younger(it, age_min))
                    .map(|it| *it.1)
            }
        };
        // Time and size can each delete some segments.
        let bytes = if self.config.retention_ms < 0 { replica.lock().size_bytes() } else { old_bytes };
        let is_too_large = u64::try_from(self.config.retention_bytes).is_ok_and(|limit| bytes >= limit);
        assert!(young.is_none() || is_too_large, "retention deleted {young:?} too early");
        self.rules.deleted_below = self.rules.deleted_below.max(start);
        Ok(())
    }

    fn is_all_expired(&self) -> bool {
        let is_old = |time: i64| self.now - time > self.config.retention_ms;
        let is_expired =
            |batch: &Batch| is_old(batch.appended_at) && batch.records.iter().all(|it| is_old(it.timestamp));
        self.config.cleanup_policy.delete
            && self.config.retention_ms >= 0
            && self.topic.timestamps != Timestamps::Missing
            && self.committed == self.list.end()
            && self.list.batches.iter().all(is_expired)
    }

    /// Compacts once. `change` is a new setting, and the number of the run's reads and writes that precede it.
    pub(super) fn compact(&mut self, role: Role, change: Option<(Setting, u8)>) -> Outcome {
        if self.rules.has_unclean_election {
            return Ok(());
        }
        // Only records in the log's own files are compacted.
        let now = Millis(self.now);
        self.node(role).replica.sync(now);
        self.rules.note_compaction(&self.config);
        let replica = self.replica(role);
        drop(replica.log.lock()?);
        let clean_below = replica.clean_below();
        let before = RefCell::new(self.view(role).records());
        let pending = Cell::new(change);
        let has_changed = Cell::new(false);
        let count_io = || match pending.take() {
            Some((setting, 0)) => {
                replica.lock().update_config(changed(&self.config, setting));
                *before.borrow_mut() = self.view(role).records();
                has_changed.set(true);
            }
            later => pending.set(later.map(|(setting, count)| (setting, count - 1))),
        };
        // The smallest map holds only a part of the dirty keys.
        let dedupe_buffer_bytes = if self.list.end() % 2 == 0 { 0 } else { 1 << 12 };
        let options = CleanerOptions { dedupe_buffer_bytes, ..CleanerOptions::default() };
        let cleaner = LogCleaner::new(Arc::clone(&replica.logs), options, 0);
        let cleaned = cleaner.clean_filthiest(&Unpaced(now, &count_io));
        let before = before.into_inner();
        if let Some((setting, _)) = change.filter(|_| has_changed.get()) {
            self.set(setting);
        }
        let (Ok(before), Ok(after)) = (before, self.view(role).records()) else { return Ok(()) };
        let lag_ms = self.config.min_compaction_lag_ms;
        // As in Kafka, the lag holds back only the part of a log that has never been compacted.
        let is_young = |it: &Record| lag_ms > 0 && it.offset >= clean_below && self.is_younger(it, lag_ms);
        let mut removed = before.iter().filter(|record| !after.contains(record));
        let young = removed.find(|it| !self.config.cleanup_policy.compact || is_young(it));
        assert_eq!(young, None, "compaction removed a record too early");
        let clean =
            after.iter().filter(|it| cleaned.as_ref().is_some_and(|run| it.offset < run.end_offset.0));
        let mut keys = HashSet::new();
        let repeated =
            clean.filter(|it| !self.list.holding(it.offset).is_aborted()).find(|it| !keys.insert(it.key));
        assert_eq!(repeated, None, "compaction kept an earlier record of this key");
        Ok(())
    }

    /// A record without a timestamp is as old as its append. As in Kafka, a timestamp in its segment overrules that, and markers have one.
    fn is_younger(&self, record: &Record, age_ms: i64) -> bool {
        if record.timestamp >= 0 {
            return self.now - record.timestamp < age_ms;
        }
        let is_old_marker = |it: &Batch| it.kind == Kind::Marker && self.now - it.appended_at >= age_ms;
        self.now - self.list.holding(record.offset).appended_at < age_ms
            && !self.list.batches.iter().any(is_old_marker)
    }

    pub(super) fn upload(&mut self) -> Outcome {
        if self.config.tiered.is_none() {
            return Ok(());
        }
        let now = Millis(self.now);
        self.node(Role::Leader).replica.sync(now);
        while let Some(segment) = self.next_to_copy()? {
            check_before_upload(&segment)?;
            self.bucket.add(segment);
        }
        Ok(())
    }

    fn next_to_copy(&self) -> Result<Option<SegmentToCopy>, Failure> {
        let mut log = self.replica(Role::Leader).log.lock()?;
        let committed = Offset(self.committed);
        let stable = log.first_unstable_offset(committed).map_or(committed, |first| first.min(committed));
        while !log.prepare_copy(self.bucket.end())? {}
        Ok(log.next_to_copy(self.bucket.end(), stable, Millis(self.now))?)
    }
}
