//! Counters of deletions by retention.

use replication::counters::Counter;
use storage::log::Expired;

/// Segments that retention has selected for deletion since startup.
#[derive(Debug, Default)]
pub struct RetentionCounters {
    pub by_time: Counter,
    pub by_size: Counter,
    pub bytes: Counter,
}

impl RetentionCounters {
    pub fn add(&self, expired: &Expired) {
        self.by_time.add(expired.by_time);
        self.by_size.add(expired.by_size);
        self.bytes.add(expired.bytes);
    }
}
