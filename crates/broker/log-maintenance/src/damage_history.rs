//! Ends the reports of past damage. Damage that awaits its repair has a finding of its own, for as long as it lasts.

use std::collections::BTreeMap;
use std::time::Duration;

use model::{TopicPartition, Uuid, clamp};
use node::failures::RECENT;
use storage::log_manager::{FoundDamage, LogDir};
use storage::{LogManager, MissingRecords};
use timebase::Monotonic;

/// How long lost records are reported. Nothing repairs them, and an operator must not miss them.
const LOSS_REPORTED: Duration = Duration::from_hours(24);

/// When this node first saw each damage. The logs have no clock to tell.
#[derive(Debug, Default)]
pub(crate) struct DamageHistory {
    /// The count of damaged files, by the id of their log directory.
    damaged_files: BTreeMap<Uuid, (u64, Monotonic)>,
    losses: BTreeMap<TopicPartition, (MissingRecords, Monotonic)>,
}

impl DamageHistory {
    /// Notes new damage, and forgets old losses. Call this about once a second.
    pub(crate) fn update(&mut self, logs: &LogManager, now: Monotonic) {
        for dir in logs.dirs() {
            self.recent_damage(dir, now);
        }
        let before = std::mem::take(&mut self.losses);
        for (partition, missing) in logs.logs_missing_records() {
            let since = before.get(&partition).filter(|it| it.0 == missing).map_or(now, |it| it.1);
            if clamp::timeout(now.ms_since(since)) < LOSS_REPORTED {
                self.losses.insert(partition, (missing, since));
            } else {
                logs.forget_missing_records(&partition, missing);
            }
        }
    }

    /// Returns the damage that was found in `dir`, if the latest is recent.
    pub(crate) fn recent_damage(&mut self, dir: &LogDir, now: Monotonic) -> Option<FoundDamage> {
        let found = Some(dir.found_damage()).filter(|found| found.count > 0)?;
        let (count, since) = self.damaged_files.entry(dir.id()).or_default();
        if std::mem::replace(count, found.count) != found.count {
            *since = now;
        }
        (clamp::timeout(now.ms_since(*since)) < RECENT).then_some(found)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::{BrokerId, Offset};
    use storage::log_manager::{LogManagerOptions, Random};
    use storage::sim_fs::SimFs;

    use super::*;

    #[derive(Debug)]
    struct Fixed;

    impl Random for Fixed {
        fn next_u128(&mut self) -> u128 {
            1 << 100
        }
    }

    fn logs() -> LogManager {
        let options = LogManagerOptions {
            log_dirs: vec!["/a".into()],
            metadata_log_dir: None,
            node_id: BrokerId(1),
            cluster_id: None,
            random: &mut Fixed,
        };
        LogManager::open(Arc::new(SimFs::new()), options).unwrap()
    }

    fn minute(minute: i64) -> Monotonic {
        Monotonic(minute * 60_000)
    }

    #[test]
    fn a_damaged_file_is_reported_for_ten_minutes() {
        let logs = logs();
        let dir = &logs.dirs()[0];
        let mut history = DamageHistory::default();
        assert!(history.recent_damage(dir, minute(0)).is_none());
        for found_at in [5, 60] {
            dir.note_damage(&"an index", "rebuilt it");
            history.update(&logs, minute(found_at));
            assert!(history.recent_damage(dir, minute(found_at + 9)).is_some());
            assert!(history.recent_damage(dir, minute(found_at + 10)).is_none());
        }
    }

    #[test]
    fn a_loss_is_reported_for_a_day() {
        let logs = logs();
        let mut history = DamageHistory::default();
        let lose = |to| {
            logs.note_missing_records(&TopicPartition::new("t", 0), MissingRecords { from: Offset(0), to });
        };
        let mut is_reported = |hour: i64| {
            history.update(&logs, minute(60 * hour));
            !logs.logs_missing_records().is_empty()
        };
        lose(Offset(5));
        assert!(is_reported(1));
        lose(Offset(9));
        assert_eq!([10, 33, 34].map(is_reported), [true, true, false]);
    }
}
