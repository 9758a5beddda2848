//! One user's cache of the timestamps of the records that groups will read next.

use std::collections::HashMap;

use parking_lot::Mutex;

/// Topic, partition and offset of a record.
pub(crate) type RecordLocation = (String, i32, i64);

#[derive(Debug, Default)]
pub(crate) struct LagTimestamps(Mutex<Cache>);

#[derive(Debug, Default)]
struct Cache {
    /// Version of the user's ACLs with which the records were read.
    acl_version: u64,
    timestamps: HashMap<RecordLocation, i64>,
}

impl LagTimestamps {
    /// Clears the cache unless it was read with this version of the user's ACLs.
    pub(crate) fn clear_unless_read_with(&self, acl_version: u64) {
        let mut cache = self.0.lock();
        if cache.acl_version != acl_version {
            *cache = Cache { acl_version, ..Cache::default() };
        }
    }

    /// Returns the record's cached timestamp, if any.
    pub(crate) fn date(&self, record_location: &RecordLocation) -> Option<i64> {
        self.0.lock().timestamps.get(record_location).copied()
    }

    /// Replaces the cache, so that it holds only the records of the latest check.
    pub(crate) fn remember(&self, timestamps: HashMap<RecordLocation, i64>) {
        self.0.lock().timestamps = timestamps;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_read_with_other_acls_is_cleared() {
        let (cache, record) = (LagTimestamps::default(), ("t".to_owned(), 0, 7));
        cache.remember(HashMap::from([(record.clone(), 9)]));
        cache.clear_unless_read_with(0);
        assert_eq!(cache.date(&record), Some(9));
        cache.clear_unless_read_with(1);
        assert_eq!(cache.date(&record), None);
    }
}
