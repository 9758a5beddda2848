//! Keeps two partitions from sharing a directory on a file system that ignores case, as those of macOS do by default.
//!
//! `Orders` and `orders` are different topics. Without this guard the second would find the first one's directory under its own
//! name, and quarantine it or write to it. Looking at the disk is not enough, because a log has no directory until it is written.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::path::Path;

use model::TopicPartition;
use parking_lot::Mutex;

use crate::fs::Fs;
use crate::log_manager::{METADATA_TOPIC, dir_name};

/// The lock file, in the wrong case. It exists only where case is ignored.
const PROBE: &str = ".LOCK";

/// The owners of a log directory's names, by the name in lower case. `None` if the file system distinguishes case.
#[derive(Debug, Default)]
pub(super) struct CaseGuard(Option<Mutex<HashMap<String, Owner>>>);

#[derive(Debug)]
struct Owner {
    partition: TopicPartition,
    /// More than one while a new log replaces a deleted one.
    logs: usize,
}

impl CaseGuard {
    /// Creates the guard for `dir`, which must have its lock file.
    pub(super) fn of(fs: &dyn Fs, dir: &Path) -> Self {
        Self(fs.exists(&dir.join(PROBE)).then(|| {
            let metadata = TopicPartition::new(METADATA_TOPIC, 0);
            Mutex::new(HashMap::from([(key(&metadata), Owner { partition: metadata, logs: 1 })]))
        }))
    }

    /// Reserves the partition's name for one log.
    ///
    /// # Errors
    /// The other partition that has the name.
    pub(super) fn claim(&self, partition: &TopicPartition) -> Result<(), TopicPartition> {
        let Some(owners) = &self.0 else { return Ok(()) };
        let mut owners = owners.lock();
        let owner =
            owners.entry(key(partition)).or_insert_with(|| Owner { partition: partition.clone(), logs: 0 });
        if owner.partition != *partition {
            return Err(owner.partition.clone());
        }
        owner.logs += 1;
        Ok(())
    }

    /// Reverts one successful [`Self::claim`].
    pub(super) fn release(&self, partition: &TopicPartition) {
        let Some(owners) = &self.0 else { return };
        if let Entry::Occupied(mut owner) = owners.lock().entry(key(partition))
            && owner.get().partition == *partition
        {
            owner.get_mut().logs -= 1;
            if owner.get().logs == 0 {
                owner.remove();
            }
        }
    }
}

/// Topic names are ASCII.
fn key(partition: &TopicPartition) -> String {
    dir_name(partition).to_ascii_lowercase()
}
