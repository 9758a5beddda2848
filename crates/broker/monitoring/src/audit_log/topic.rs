//! Writes audit entries to `ottla.audit.topic` as JSON records.

use std::sync::Arc;

use config::keys;
use controller::NewTopic;
use metadata::{MetadataImage, TopicImage};
use model::{ApiError, BatchBuilder, clamp};
use node::Node;
use node::authorization::audit::Entry;
use node::topic_writer::TopicWriter;
use replication::TopicConfigs as _;

use super::line::Line;

/// Size of a record apart from its value, in bytes.
const RECORD_OVERHEAD: usize = 32;

pub(super) struct AuditTopic {
    node_id: i32,
    name: Arc<str>,
    node: Arc<Node>,
    writer: TopicWriter,
}

impl AuditTopic {
    pub(super) fn new(node: &Arc<Node>) -> Self {
        let (live, replicas) = (Arc::clone(&node.live), Arc::clone(&node.replicas));
        Self {
            node_id: node.node_id.0,
            name: node.config.get_str(keys::OTTLA_AUDIT_TOPIC).into(),
            node: Arc::clone(node),
            writer: TopicWriter::new("audit", live, replicas, Arc::clone(&node.controller_channel)),
        }
    }

    /// Writes the entries in order and counts the committed ones in `written`, which stays correct if the
    /// future is dropped.
    pub(super) async fn write(&self, entries: &[Entry], written: &mut usize) -> Result<(), ApiError> {
        let bytes_max = self.node.live.log_config(&self.name).max_message_bytes;
        let bytes_max = clamp::limit(bytes_max);
        let topic = |_: &MetadataImage| Ok(NewTopic::with_defaults(Arc::clone(&self.name)));
        while *written < entries.len() {
            let mut batch = BatchBuilder::new();
            let mut end = *written;
            for entry in &entries[*written..] {
                let line = serde_json::to_vec(&Line::new(entry, self.node_id)).unwrap_or_default();
                if !batch.is_empty() && batch.size_bytes() + line.len() + RECORD_OVERHEAD > bytes_max {
                    break;
                }
                batch.push(entry.time.0, None, Some(&line), &[]);
                end += 1;
            }
            self.writer.write(topic, |topic| self.partition_of(topic), &batch.build()).await?;
            *written = end;
        }
        Ok(())
    }

    /// Prefers a partition that this node leads. Writing to another node takes a request, which that node
    /// would audit in turn.
    fn partition_of(&self, topic: &TopicImage) -> i32 {
        let leads = |partition: &Arc<metadata::PartitionImage>| partition.leader == Some(self.node.node_id);
        let count = topic.partitions.len().max(1);
        let any = clamp::limit(self.node_id) % count;
        clamp::count_i32(topic.partitions.iter().position(leads).unwrap_or(any))
    }
}
