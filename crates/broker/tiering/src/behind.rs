//! Rate-limits the warning about partitions whose remote storage lags. An unreachable store fails thousands
//! of them at once.

use std::collections::HashSet;
use std::time::Duration;

use tokio::time::Instant;

use crate::Key;

/// Interval between warnings while any partition lags.
const BETWEEN: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Behind {
    partitions: HashSet<Key>,
    told: Option<Instant>,
}

impl Behind {
    /// Records a failure. Returns the number of lagging partitions if a warning is due.
    pub(super) fn failed(&mut self, partition: Key, now: Instant) -> Option<usize> {
        self.partitions.insert(partition);
        if self.told.is_some_and(|told| now < told + BETWEEN) {
            return None;
        }
        self.told = Some(now);
        Some(self.partitions.len())
    }

    pub(super) fn caught_up(&mut self, partition: &Key) {
        self.partitions.remove(partition);
        if self.partitions.is_empty() {
            self.told = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use model::Uuid;

    use super::*;

    #[test]
    fn a_thousand_partitions_that_fail_all_the_time_are_a_line_every_half_a_minute() {
        let (mut behind, begun) = (Behind::default(), Instant::now());
        let key = |index| (Uuid([1; 16]), index);
        let mut told = Vec::new();
        for second in 0..60 {
            let now = begun + Duration::from_secs(second);
            told.extend((0..1_000).filter_map(|index| behind.failed(key(index), now)));
        }
        assert_eq!(told, [1, 1_000]);
        (0..1_000).for_each(|index| behind.caught_up(&key(index)));
        assert_eq!(behind.failed(key(5), begun + Duration::from_secs(60)), Some(1), "that is news again");
    }
}
