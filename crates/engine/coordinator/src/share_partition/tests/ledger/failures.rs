//! Redrives, and the comparison of the stored failed jobs with the ledger's.

use super::{Job, Queue, Stage};
use crate::share::OffsetRanges;

impl Queue {
    /// Redrives all failed jobs, or those of a random range.
    pub(super) fn redrive(&mut self) {
        let start =
            if self.rng.below(2) == 0 { 0 } else { self.rng.below(self.log_end() + 1) }.max(self.log_start);
        let end = if self.rng.below(2) == 0 { i64::MAX } else { start + self.rng.below(50) };
        let failed: Vec<_> = self.stored_failures.failed.within(start..end).map(|(range, _)| range).collect();
        let mut expected = 0;
        for (_, job) in self.jobs.range_mut(start..end).filter(|(_, job)| job.has_failed) {
            *job = Job {
                stage: Stage::Open { not_before_ms: 0 },
                deliveries: 0,
                has_failed: false,
                is_redriven: true,
                ..*job
            };
            expected += 1;
        }
        let (count, effects) = self.partition.redrive(&failed);
        assert_eq!(count, expected);
        self.redriven += count;
        self.apply(effects);
    }

    pub(super) fn check_failures(&self) {
        let jobs = |is_wanted: fn(&Job) -> bool| -> Vec<i64> {
            self.jobs
                .range(self.log_start..)
                .filter(|(_, job)| is_wanted(job))
                .map(|(offset, _)| *offset)
                .collect()
        };
        assert_eq!(self.offsets(&self.stored_failures.failed), jobs(|job| job.has_failed));
        assert_eq!(
            self.offsets(&self.stored_failures.redriven),
            jobs(|job| job.is_redriven && job.stage != Stage::Ended)
        );
    }

    fn offsets<T: Copy>(&self, ranges: &OffsetRanges<T>) -> Vec<i64> {
        ranges.within(self.log_start..i64::MAX).flat_map(|(range, _)| range).collect()
    }
}
