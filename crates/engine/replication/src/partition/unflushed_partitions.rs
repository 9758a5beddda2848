//! Queues partitions with records that no client waits for and that no flush has been requested for yet.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::Partition;

/// The queue. A partition appears in it at most once until it is taken.
#[derive(Debug, Default)]
pub struct UnflushedPartitions(Mutex<Vec<Weak<Partition>>>);

impl UnflushedPartitions {
    pub(super) fn add(&self, partition: &Weak<Partition>) {
        self.0.lock().push(Weak::clone(partition));
    }

    /// Returns the partitions queued since the last call that still exist.
    pub(crate) fn take(&self) -> Vec<Arc<Partition>> {
        let waiting = std::mem::take(&mut *self.0.lock());
        waiting.iter().filter_map(Weak::upgrade).collect()
    }
}

#[cfg(test)]
mod tests {
    use metadata::PartitionImage;
    use model::{BatchBuilder, BrokerId, TopicPartition};
    use storage::log::LogConfig;
    use storage::sim_fs::SimFs;
    use storage::validate::{ValidationRules, validate};

    use super::*;
    use crate::testing::{NOW, TOPIC_ID, host, log_manager};

    #[test]
    fn partition_is_queued_once_until_its_flush_is_requested() {
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
        let host = host(log_manager(&fs), &config);
        let image = PartitionImage {
            replicas: vec![BrokerId(1)],
            isr: vec![BrokerId(1)],
            leader: Some(BrokerId(1)),
            ..PartitionImage::default()
        };
        let (id, settings) = (TopicPartition::new("orders", 0), Arc::new(config.clone().into()));
        let partition = Partition::new(id, TOPIC_ID, Arc::clone(&host), Arc::new(image), settings);
        let mut batch = BatchBuilder::new();
        batch.push(NOW.0, None, Some(b"x"), &[]);
        let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
        let append = |is_awaited| partition.append_as_leader(&batch, is_awaited, NOW).unwrap();
        let left_over = || host.unflushed_partitions.take().len();

        append(true);
        assert_eq!(left_over(), 0, "the flush was asked for");
        append(false);
        append(false);
        let waiting = host.unflushed_partitions.take();
        assert_eq!(waiting.len(), 1);
        append(false);
        assert_eq!(left_over(), 0, "whoever has it flushes this too");
        waiting.iter().for_each(|partition| partition.flush_unrequested());
        assert_eq!(left_over(), 0);
        append(false);
        assert_eq!(left_over(), 1);
    }
}
