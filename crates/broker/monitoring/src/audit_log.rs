//! Writes the audit trail (`ottla.audit`) to the log, or to a topic as JSON records.

use std::sync::Arc;
use std::time::Duration;

use config::keys;
use controller::NewTopic;
use metadata::{MetadataImage, TopicImage};
use model::BatchBuilder;
use node::authorization::audit::{Entry, Summary};
use node::topic_writer::TopicWriter;
use node::{Node, clock};
use replication::TopicConfigs as _;
use serde::Serialize;

const INTERVAL: Duration = Duration::from_secs(1);
/// Time for which shutdown waits for the last entries to be written.
const FINAL_WRITE_TIMEOUT: Duration = Duration::from_secs(2);
/// Size of a record apart from its value, in bytes.
const RECORD_OVERHEAD: usize = 32;
const TOPIC: &str = "topic";

/// An entry as written to the topic. The fields are documented in `docs/security.md`: do not remove one or
/// change its meaning.
#[derive(Serialize)]
struct Line<'a> {
    time: String,
    node: i32,
    principal: String,
    host: &'a str,
    client_id: &'a str,
    listener: &'a str,
    api: &'a str,
    operation: &'a str,
    resource_type: &'a str,
    resource_name: &'a str,
    allowed: bool,
    rule: String,
    count: u64,
    dropped: u64,
}

impl<'a> Line<'a> {
    fn new(entry: &'a Entry, node: i32) -> Self {
        let event = &entry.event;
        Self {
            time: model::calendar::to_rfc3339(entry.time),
            node,
            principal: event.principal_string(),
            host: &event.host,
            client_id: &event.client_id,
            listener: &event.listener,
            api: event.api,
            operation: event.operation,
            resource_type: event.resource.0,
            resource_name: &event.resource.1,
            allowed: event.is_allowed,
            rule: event.reason.to_string(),
            count: entry.count,
            dropped: entry.dropped,
        }
    }

    fn log(&self) {
        let Self { node, principal, host, client_id, listener, api, operation, .. } = self;
        let Self { resource_type, resource_name, allowed, rule, count, dropped, .. } = self;
        tracing::info!(
            target: "audit",
            node, principal, host, client_id, listener, api, operation, resource_type, resource_name, allowed, rule, count, dropped,
            "audit"
        );
    }
}

/// Writes the audit events that requests have recorded.
#[derive(Debug)]
pub(crate) struct AuditLog {
    pub(crate) node: Arc<Node>,
}

impl AuditLog {
    /// Writes recorded audit events until the broker stops.
    pub(crate) async fn write_audit(self) {
        let Some(audit) = &self.node.live.audit else { return };
        let topic =
            (self.node.config.get_str(keys::OTTLA_AUDIT) == TOPIC).then(|| AuditTopic::new(&self.node));
        let mut summary = Summary::default();
        let mut is_stopping = false;
        while !is_stopping {
            tokio::select! {
                () = tokio::time::sleep(INTERVAL) => {}
                () = self.node.shutdown.cancelled() => is_stopping = true,
            }
            let mut entries = summary.aggregate(audit.take(), clock::now());
            if is_stopping {
                entries.extend(summary.finish(clock::now()));
            }
            match &topic {
                None => entries.iter().for_each(|entry| Line::new(entry, self.node.node_id.0).log()),
                Some(topic) => {
                    let write = topic.write(&entries);
                    let written = if is_stopping {
                        tokio::time::timeout(FINAL_WRITE_TIMEOUT, write).await.unwrap_or(entries.len())
                    } else {
                        write.await
                    };
                    summary.lost(&entries[written..]);
                }
            }
        }
    }
}

struct AuditTopic {
    node_id: i32,
    name: Arc<str>,
    node: Arc<Node>,
    writer: TopicWriter,
}

impl AuditTopic {
    fn new(node: &Arc<Node>) -> Self {
        let (live, replicas) = (Arc::clone(&node.live), Arc::clone(&node.replicas));
        Self {
            node_id: node.node_id.0,
            name: node.config.get_str(keys::OTTLA_AUDIT_TOPIC).into(),
            node: Arc::clone(node),
            writer: TopicWriter::new("audit", live, replicas, Arc::clone(&node.controller_channel)),
        }
    }

    /// Writes the entries in order and returns how many were written.
    async fn write(&self, entries: &[Entry]) -> usize {
        let bytes_max = self.node.live.log_config(&self.name).max_message_bytes;
        let bytes_max = usize::try_from(bytes_max).unwrap_or(0);
        let topic = |_: &MetadataImage| Ok(NewTopic::with_defaults(Arc::clone(&self.name)));
        let mut written = 0;
        while written < entries.len() {
            let mut batch = BatchBuilder::new();
            let mut end = written;
            for entry in &entries[written..] {
                let line = serde_json::to_vec(&Line::new(entry, self.node_id)).unwrap_or_default();
                if !batch.is_empty() && batch.size_bytes() + line.len() + RECORD_OVERHEAD > bytes_max {
                    break;
                }
                batch.push(entry.time.0, None, Some(&line), &[]);
                end += 1;
            }
            if let Err(error) =
                self.writer.write(topic, |topic| self.partition_of(topic), &batch.build()).await
            {
                let (topic, lost) = (&*self.name, entries.len() - written);
                tracing::warn!(topic, lost, %error, "failed to write audit entries, which are lost; check the topic in ottla.audit.topic");
                break;
            }
            written = end;
        }
        written
    }

    /// Prefers a partition that this node leads. Writing to another node takes a request, which that node
    /// would audit in turn.
    fn partition_of(&self, topic: &TopicImage) -> i32 {
        let leads = |partition: &Arc<metadata::PartitionImage>| partition.leader == Some(self.node.node_id);
        let count = topic.partitions.len().max(1);
        let any = usize::try_from(self.node_id).unwrap_or(0) % count;
        i32::try_from(topic.partitions.iter().position(leads).unwrap_or(any)).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use model::Millis;
    use security::acl::Rule;

    use super::*;
    use node::authorization::audit::{Event, Reason};

    #[test]
    fn audit_line_has_the_documented_fields() {
        let event = Event {
            principal: ["User".into(), "a\n\"".into()],
            host: "10.0.0.9".into(),
            client_id: "c".into(),
            listener: "L".into(),
            api: "Produce",
            operation: "Write",
            resource: ("Topic", "t".into()),
            is_allowed: false,
            reason: Reason::Rule(Rule::NoAcl),
        };
        let entry = Entry { time: Millis(0), event, count: 2, dropped: 1 };
        let line = serde_json::to_string(&Line::new(&entry, 7)).unwrap();
        let expected = r#"{"time":"1970-01-01T00:00:00.000Z","node":7,"principal":"User:a\n\"","host":"10.0.0.9","client_id":"c","listener":"L","api":"Produce","operation":"Write","resource_type":"Topic","resource_name":"t","allowed":false,"rule":"the resource has no ACL","count":2,"dropped":1}"#;
        assert_eq!(line, expected);
        let page = include_str!("../../../../docs/security.md");
        let fields: serde_json::Value = serde_json::from_str(&line).unwrap();
        for field in fields.as_object().unwrap().keys() {
            assert!(page.contains(&format!("| `{field}` |")), "docs/security.md does not know {field}");
        }
    }
}
