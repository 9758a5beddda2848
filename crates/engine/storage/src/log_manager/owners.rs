//! Opens logs for the manager's background work: recovery, retention, the scrub and retries.
//!
//! An open log needs its owner, which advances its high watermark and knows whether its topic still exists. So this work has the owner
//! open a log, as a request would.

use std::sync::Arc;

use model::{Millis, TopicPartition, Uuid};

use super::{LogManager, ManagedLog};
use crate::shared_config::SharedConfig;

/// The owners of the logs: in a broker, its partitions. Both methods may wait for a thread that is opening a log.
pub trait LogOwners: Sync {
    /// Returns the id and the settings of the log's topic, or `None` if the log has no owner.
    fn topic_of(&self, partition: &TopicPartition) -> Option<(Uuid, SharedConfig)>;

    /// Has the owner open its log in `logs`. Returns `None` if that fails, or the topic is gone.
    fn open(
        &self,
        logs: &LogManager,
        partition: &TopicPartition,
        topic_id: Uuid,
        now: Millis,
    ) -> Option<Arc<ManagedLog>>;
}

impl LogManager {
    /// Returns the log after its owner has opened it. It is recovered first, so that the owner's lock is not held meanwhile.
    pub(crate) fn open_by_owner(
        &self,
        owners: &dyn LogOwners,
        partition: &TopicPartition,
        (topic_id, config): &(Uuid, SharedConfig),
        now: Millis,
    ) -> Option<Arc<ManagedLog>> {
        self.check_readable(partition, *topic_id, now).ok()?;
        self.recover_one(partition, *topic_id, config, now).ok()?;
        let log = owners.open(self, partition, *topic_id, now)?;
        self.note_opening(partition, *topic_id, Ok(log), now).ok()
    }
}

/// In tests, a lookup of topics stands for the owners.
#[cfg(test)]
impl<F: Fn(&TopicPartition) -> Option<(Uuid, log_config::LogConfig)> + Sync> LogOwners for F {
    fn topic_of(&self, partition: &TopicPartition) -> Option<(Uuid, SharedConfig)> {
        self(partition).map(|(topic_id, config)| (topic_id, config.into()))
    }

    fn open(
        &self,
        logs: &LogManager,
        partition: &TopicPartition,
        topic_id: Uuid,
        now: Millis,
    ) -> Option<Arc<ManagedLog>> {
        let (_, config) = self(partition).filter(|(found, _)| *found == topic_id)?;
        logs.get_or_create(partition, topic_id, config, now).ok()
    }
}
