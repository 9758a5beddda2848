//! Topics whose deletion this process has seen in the metadata.
//!
//! A topic's absence does not prove that it was deleted: after a restore or a quorum recovery, the metadata may be older than the topic.

use std::collections::{HashSet, VecDeque};

use model::Uuid;

/// Older deletions are forgotten.
const TOPICS_MAX: usize = 1 << 16;

#[derive(Debug, Default)]
pub(crate) struct SeenDeletions {
    ids: HashSet<Uuid>,
    oldest_first: VecDeque<Uuid>,
}

impl SeenDeletions {
    pub(crate) fn insert(&mut self, topic_id: Uuid) {
        if self.ids.insert(topic_id) {
            self.oldest_first.push_back(topic_id);
        }
        if self.oldest_first.len() > TOPICS_MAX
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.ids.remove(&oldest);
        }
    }

    pub(crate) fn contains(&self, topic_id: Uuid) -> bool {
        self.ids.contains(&topic_id)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use metadata::{MetadataImage, MetadataRecord};
    use model::{BatchBuilder, Offset};
    use protocol::records::metadata::partition_record::PartitionRecord;
    use protocol::records::metadata::remove_topic_record::RemoveTopicRecord;
    use protocol::records::metadata::topic_record::TopicRecord;
    use storage::fs::Fs;
    use storage::log::LogConfig;
    use storage::sim_fs::SimFs;
    use storage::validate::{ValidationRules, validate};

    use crate::ReplicaManager;
    use crate::testing::{NOW, TOPIC_ID, host, log_manager};

    #[test]
    fn a_log_is_deleted_for_a_removal_record_but_kept_if_a_snapshot_merely_lacks_its_topic() {
        for is_removed in [true, false] {
            let (fs, config) = (SimFs::new(), LogConfig::default());
            let host = host(log_manager(&fs), &config);
            let replicas = ReplicaManager::new(Arc::clone(&host));
            let (topic_id, directories) = (TOPIC_ID, vec![model::Uuid::UNASSIGNED_DIR]);
            let records: [MetadataRecord; 2] = [
                TopicRecord { name: "t".into(), topic_id, ..Default::default() }.into(),
                PartitionRecord {
                    topic_id,
                    replicas: vec![1],
                    isr: vec![1],
                    leader: 1,
                    directories,
                    partition_id: 0,
                    ..Default::default()
                }
                .into(),
            ];
            let mut image = MetadataImage::default();
            replicas.apply(&image.apply(&records, Offset(1)).unwrap());
            let mut batch = BatchBuilder::new();
            batch.push(NOW.0, None, Some(b"x"), &[]);
            let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
            replicas.topic("t").unwrap().partition(0).unwrap().append_as_leader(&batch, false, NOW).unwrap();

            let delta = if is_removed {
                image
                    .apply(&[RemoveTopicRecord { topic_id, ..Default::default() }.into()], Offset(2))
                    .unwrap()
            } else {
                MetadataImage::default().delta_from(&image)
            };
            replicas.apply(&delta);
            host.log_manager.remove_deleted();
            let names = fs.read_dir(host.log_manager.dirs()[0].path()).unwrap();
            let kept =
                names.iter().filter(|name| name.starts_with("t-0")).map(|name| name.ends_with("-stray"));
            assert_eq!(kept.collect::<Vec<_>>(), if is_removed { vec![] } else { vec![true] });
            assert_eq!(replicas.has_seen_deletion(topic_id), is_removed);
        }
    }
}
