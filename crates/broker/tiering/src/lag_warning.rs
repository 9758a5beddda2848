//! Rate-limits the warning about partitions whose remote storage lags. An unreachable store fails thousands
//! of them at once.

use std::collections::HashMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::Key;
use crate::failure::{Failed, Failure};

/// Interval between warnings while any partition lags.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct LagWarning {
    partitions: HashMap<Key, Failed>,
    warned_at: Option<Instant>,
}

impl LagWarning {
    /// Records a failure. Returns the number of lagging partitions if a warning is due.
    pub(super) fn failed(&mut self, partition: Key, failure: &Failure, now: Instant) -> Option<usize> {
        let failed = Failed::after(self.partitions.get(&partition), failure);
        self.partitions.insert(partition, failed);
        if self.warned_at.is_some_and(|warned_at| now < warned_at + WARNING_INTERVAL) {
            return None;
        }
        self.warned_at = Some(now);
        Some(self.partitions.len())
    }

    /// Returns the number of partitions whose last attempt failed.
    pub(super) fn failing_partitions(&self) -> usize {
        self.partitions.len()
    }

    pub(super) fn failure(&self, partition: &Key) -> Option<Failed> {
        self.partitions.get(partition).cloned()
    }

    pub(super) fn uploaded(&mut self, partition: &Key) {
        if let Some(failed) = self.partitions.get_mut(partition) {
            failed.has_uploaded = true;
        }
    }

    pub(super) fn caught_up(&mut self, partition: &Key) {
        self.partitions.remove(partition);
        if self.partitions.is_empty() {
            self.warned_at = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use model::Uuid;

    use super::*;

    #[test]
    fn failing_partitions_log_one_warning_per_interval() {
        let (mut lag_warning, begun) = (LagWarning::default(), Instant::now());
        let key = |index| (Uuid([1; 16]), index);
        let mut warned_at = Vec::new();
        for second in 0..60 {
            let now = begun + Duration::from_secs(second);
            warned_at.extend(
                (0..1_000).filter_map(|index| lag_warning.failed(key(index), &Failure::Forgotten, now)),
            );
        }
        assert_eq!(warned_at, [1, 1_000]);
        (0..1_000).for_each(|index| lag_warning.caught_up(&key(index)));
        assert_eq!(
            lag_warning.failed(key(5), &Failure::Forgotten, begun + Duration::from_secs(60)),
            Some(1),
            "that is reported again"
        );
    }
}
