//! Log compaction metrics.

use model::Millis;

use super::super::catalog;
use super::super::families::Families;
use crate::broker::Broker;
use crate::broker::log_cleaner::LastRun;

pub(super) fn collect(broker: &Broker, now: Millis, families: &mut Families) {
    let report = broker.log_cleaning.report();
    let figures = broker.log_cleaning.figures();
    let percent = |share: f64| (share * 100.0).round();
    families.set(catalog::CLEANER_MAX_DIRTY, &[], percent(report.max_dirty_ratio));
    let since = report.last_look.map_or(0, |last| now.0.saturating_sub(last.0).max(0));
    families.set(catalog::CLEANER_SINCE_LAST_RUN, &[], since);
    families.set(catalog::CLEANER_MAX_DELAY, &[], report.max_compaction_delay_ms / 1000);
    let largest = |of: fn(&LastRun) -> f64| figures.last.values().map(of).fold(0.0, f64::max);
    families.set(catalog::CLEANER_BUFFER, &[], percent(largest(|run| run.buffer_utilization)));
    families.set(catalog::CLEANER_RECOPY, &[], percent(largest(|run| run.recopied)));
    families.set(catalog::CLEANER_MAX_CLEAN_TIME, &[], largest(|run| run.seconds));
    families.set(catalog::CLEANER_DEAD_THREADS, &[], figures.dead_threads);
    families.set(catalog::CLEANER_RUNS, &[], figures.runs);
    families.set(catalog::CLEANER_BYTES, &["read"], figures.bytes_read);
    families.set(catalog::CLEANER_BYTES, &["written"], figures.bytes_written);
    for dir in broker.log_manager.dirs() {
        let (path, uncleanable) = (dir.path().to_string_lossy(), broker.log_cleaning.uncleanable(dir.path()));
        families.set(catalog::UNCLEANABLE_PARTITIONS, &[&path], uncleanable.partitions);
        families.set(catalog::UNCLEANABLE_BYTES, &[&path], uncleanable.bytes);
    }
}
