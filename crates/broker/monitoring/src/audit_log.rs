//! Writes the audit trail (`ottla.audit`) to the node's log or to a topic.
//!
//! Changes and other events have a loop each, so that a flood of events does not delay changes. An event that
//! cannot be written is counted as dropped. A change that the topic does not accept goes to the node's log,
//! and is retried. Requests do not wait for the topic, because repairing it takes changes too.

mod line;
mod topic;

use std::sync::Arc;
use std::time::Duration;

use config::keys;
use node::authorization::audit::{AuditTrail, Entry, Summary};
use node::{Node, clock};
use tokio::time::{Instant, sleep};

use line::Line;
use topic::AuditTopic;

const INTERVAL: Duration = Duration::from_secs(1);
/// Time after which changes that the topic has not committed go to the node's log.
const CHANGE_WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for which shutdown waits for a write.
const FINAL_WRITE_TIMEOUT: Duration = Duration::from_secs(2);
/// Memory of the changes that are kept for another attempt. Older ones stay only in the node's log.
const RETRIED_BYTES_MAX: usize = 8 << 20;
/// Backlogs of the log output at which events and changes wait. The output itself drops lines at 8 MiB, so
/// events never use the room that changes need.
const EVENT_BACKLOG_BYTES_MAX: usize = 2 << 20;
const CHANGE_BACKLOG_BYTES_MAX: usize = 4 << 20;
const BACKLOG_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Lines that are logged before other tasks get a turn.
const LINES_PER_TURN: usize = 64;
const TOPIC: &str = "topic";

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
        let changes = Box::pin(self.write_changes(audit, topic.as_ref()));
        tokio::join!(changes, Box::pin(self.write_events(audit, topic.as_ref())));
    }

    async fn write_events(&self, audit: &AuditTrail, topic: Option<&AuditTopic>) {
        let mut summary = Summary::default();
        let mut is_stopping = false;
        while !is_stopping {
            is_stopping = self.node.shutdown.run_until_cancelled(sleep(INTERVAL)).await.is_none();
            let mut entries = summary.aggregate(audit.take(), clock::now());
            if is_stopping {
                entries.extend(summary.finish(clock::now()));
            }
            let written = match topic {
                None => self.log_events(&entries).await,
                Some(topic) => {
                    let (written, error) = self.produce(topic, &entries, Duration::MAX).await;
                    if let Some(error) = error {
                        let lost = entries.len() - written;
                        tracing::warn!(
                            lost,
                            error,
                            "failed to write audit entries, which are lost; check the topic in ottla.audit.topic"
                        );
                    }
                    written
                }
            };
            summary.lost(&entries[written..]);
        }
    }

    async fn write_changes(&self, audit: &AuditTrail, topic: Option<&AuditTopic>) {
        // Changes that are in the node's log, but not yet in the topic.
        let mut retried: Vec<Entry> = Vec::new();
        let mut is_stopping = false;
        while !is_stopping {
            tokio::select! {
                biased;
                () = self.node.shutdown.cancelled() => is_stopping = true,
                () = audit.changes.arrived() => {}
                () = sleep(INTERVAL), if !retried.is_empty() => {}
            }
            let node_id = self.node.node_id.0;
            // Requests that are still in flight at shutdown log their changes themselves.
            let changes = if is_stopping {
                audit.changes.close(move |entry| Line::new(entry, node_id).log())
            } else {
                audit.changes.take()
            };
            let Some(topic) = topic else {
                self.log_changes(&changes).await;
                continue;
            };
            let logged = retried.len();
            retried.extend(changes);
            let (written, error) = self.produce(topic, &retried, CHANGE_WRITE_TIMEOUT).await;
            if let Some(error) = error {
                tracing::warn!(
                    error,
                    "failed to write changes to the audit topic, so they are in this log; check the topic in ottla.audit.topic"
                );
            }
            self.log_changes(&retried[written.max(logged)..]).await;
            retried.drain(..written);
            audit.count_dropped(keep_newest(&mut retried, RETRIED_BYTES_MAX) as u64);
        }
    }

    /// Writes to the topic. Returns the number of committed entries, and why the others are not.
    async fn produce(
        &self,
        topic: &AuditTopic,
        entries: &[Entry],
        timeout: Duration,
    ) -> (usize, Option<String>) {
        let mut written = 0;
        let error = tokio::select! {
            result = topic.write(entries, &mut written) => result.err().map(|error| error.to_string()),
            () = sleep(timeout) => Some("timed out".to_owned()),
            () = self.final_timeout() => Some("the node is stopping".to_owned()),
        };
        if !entries.is_empty() {
            self.node.failures.note("write to the topic in ottla.audit.topic", error.as_ref());
        }
        (written, error)
    }

    /// Logs as many entries as the log's reader accepts within [`INTERVAL`], and returns their number.
    async fn log_events(&self, entries: &[Entry]) -> usize {
        let deadline = Instant::now() + INTERVAL;
        let mut written = 0;
        for turn in entries.chunks(LINES_PER_TURN) {
            if tokio::time::timeout_at(deadline, log_has_room(EVENT_BACKLOG_BYTES_MAX)).await.is_err() {
                break;
            }
            self.log(turn).await;
            written += turn.len();
        }
        written
    }

    /// Logs all entries. Waits for the log's reader, except during shutdown.
    async fn log_changes(&self, entries: &[Entry]) {
        let mut final_timeout = std::pin::pin!(self.final_timeout());
        let mut waits = true;
        for turn in entries.chunks(LINES_PER_TURN) {
            if waits {
                tokio::select! {
                    () = log_has_room(CHANGE_BACKLOG_BYTES_MAX) => {}
                    () = &mut final_timeout => waits = false,
                }
            }
            self.log(turn).await;
        }
    }

    async fn log(&self, entries: &[Entry]) {
        entries.iter().for_each(|entry| Line::new(entry, self.node.node_id.0).log());
        tokio::task::yield_now().await;
    }

    async fn final_timeout(&self) {
        self.node.shutdown.cancelled().await;
        sleep(FINAL_WRITE_TIMEOUT).await;
    }
}

async fn log_has_room(backlog_bytes_max: usize) {
    while logging::output::backlog_bytes() > backlog_bytes_max {
        sleep(BACKLOG_POLL_INTERVAL).await;
    }
}

/// Removes the oldest entries until the rest fit in `bytes_max`, and returns how many it removed.
fn keep_newest(entries: &mut Vec<Entry>, bytes_max: usize) -> usize {
    let mut bytes = 0;
    let newest_removed = entries.iter().rposition(|entry| {
        bytes += entry.size_bytes();
        bytes > bytes_max
    });
    entries.drain(..newest_removed.map_or(0, |index| index + 1)).count()
}

#[cfg(test)]
mod tests {
    use model::Millis;
    use node::authorization::audit::{Change, Event, Reason};

    use super::*;

    #[test]
    fn retried_changes_are_bounded() {
        let event = Event {
            principal: ["User", "alice"],
            host: "10.0.0.9",
            client_id: "c",
            listener: "L",
            api: "DeleteTopics",
            operation: "Delete",
            resource: ("Topic", "t"),
            is_allowed: true,
            reason: Reason::NoAuthorizer,
        };
        let change = Change { description: "delete topic".to_owned(), error: None };
        let all: Vec<Entry> =
            (0..5).map(|time| Entry::of_change(Millis(time), &event, change.clone())).collect();
        let (mut kept, size) = (all.clone(), all[0].size_bytes());
        assert_eq!(keep_newest(&mut kept, 5 * size), 0);
        assert_eq!(keep_newest(&mut kept, 2 * size + 1), 3);
        assert_eq!(kept, all[3..]);
    }
}
