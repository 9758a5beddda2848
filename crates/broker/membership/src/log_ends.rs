//! Reports where this broker's logs end, when the controller has to compare replicas for an unclean election. The request and
//! the report are tagged fields of the heartbeats.

use std::sync::Arc;
use std::time::Duration;

use controller::RemoteEnd;
use futures_util::future::join_all;
use model::{BrokerEpoch, BrokerId};
use network::file_work;
use node::{Node, clock};
use parking_lot::Mutex;
use protocol::UnknownTags;
use protocol::tags;
use protocol::unclean_election::{LogEnd, LogEnds};
use replication::Partition;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout_at};

/// Time to learn the end of remote storage. The controller asks again for an unknown one.
const REMOTE_END_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct LogEndReporter {
    node: Arc<Node>,
    /// The logs that the controller asked for last.
    wanted: Mutex<Vec<LogEnd>>,
    wanted_changed: Notify,
    /// Reports for the next heartbeat. If that is lost, the controller asks again.
    measured: Mutex<Vec<LogEnd>>,
}

impl LogEndReporter {
    pub(crate) fn new(node: &Arc<Node>) -> Self {
        Self {
            node: Arc::clone(node),
            wanted: Mutex::default(),
            wanted_changed: Notify::new(),
            measured: Mutex::default(),
        }
    }

    /// Adds the reports to a heartbeat request.
    pub(crate) fn write_request(&self, tags: &mut UnknownTags) {
        write(tags, self.take_measured());
    }

    /// Starts to measure the logs that a heartbeat response asks for.
    pub(crate) fn read_response(&self, tags: &UnknownTags) {
        self.measure_soon(read(tags).unwrap_or_default());
    }

    /// Does both for the active controller in this process.
    pub(crate) fn exchange_in_process(&self) {
        let broker = (self.node.node_id, self.node.broker_epoch());
        self.measure_soon(self.node.controller.exchange_log_ends(broker, Some(&self.take_measured())));
    }

    fn take_measured(&self) -> Vec<LogEnd> {
        std::mem::take(&mut *self.measured.lock())
    }

    fn measure_soon(&self, wanted: Vec<LogEnd>) {
        if !wanted.is_empty() {
            *self.wanted.lock() = wanted;
            self.wanted_changed.notify_one();
        }
    }

    /// Measures the logs that the controller asks for, and calls `request_heartbeat` when there are reports. Never returns.
    pub(crate) async fn measure_on_request(&self, request_heartbeat: impl Fn()) {
        loop {
            self.wanted_changed.notified().await;
            let (node, wanted) = (Arc::clone(&self.node), std::mem::take(&mut *self.wanted.lock()));
            let measure_all = move || wanted.into_iter().filter_map(|log| measure(&node, log)).collect();
            let measured: Vec<LogEnd> = file_work::run(measure_all).await;
            let report = |logs: Vec<LogEnd>| {
                if !logs.is_empty() {
                    self.measured.lock().extend(logs);
                    request_heartbeat();
                }
            };
            // The others do not wait, because the tiered ones may depend on an election in `__remote_log_metadata`.
            let (tiered, others): (Vec<_>, Vec<_>) =
                measured.into_iter().partition(|log| tiered_partition(&self.node, log).is_some());
            report(others);
            report(join_all(tiered.into_iter().map(|log| add_remote_end(&self.node, log))).await);
        }
    }
}

fn tiered_partition(node: &Node, log: &LogEnd) -> Option<Arc<Partition>> {
    let topic = node.replicas.topic_by_id(log.topic_id)?;
    topic.partition(log.partition).filter(|_| topic.config().tiered.is_some())
}

async fn add_remote_end(node: &Node, log: LogEnd) -> LogEnd {
    let Some((remote, partition)) = node.reader.remote_tier().zip(tiered_partition(node, &log)) else {
        return log;
    };
    let deadline = Instant::now() + REMOTE_END_TIMEOUT;
    let end = if let Ok(Ok(end)) = timeout_at(deadline, remote.remote_end(&partition)).await {
        end.map_or(RemoteEnd::Empty, |(epoch, offset)| RemoteEnd::At(epoch, offset))
    } else {
        // The response to this report asks again at once.
        sleep_until(deadline).await;
        RemoteEnd::Unknown
    };
    controller::with_remote_end(log, end)
}

/// Opens the log and fills in its end. A log that cannot be opened is not reported; its replica goes offline instead.
fn measure(node: &Node, log: LogEnd) -> Option<LogEnd> {
    let partition = node.replicas.topic_by_id(log.topic_id)?.partition(log.partition)?;
    let (last_epoch, offsets) = partition.leaderless_log(log.partition_epoch, clock::now())?;
    let report = LogEnd { last_epoch: last_epoch.0, end_offset: offsets.end.0, ..log };
    Some(controller::with_log_start(report, offsets.start))
}

/// The controller's side: records the reports of an accepted heartbeat, and asks for the missing ones in the response.
pub(crate) fn answer(
    node: &Node,
    broker: (BrokerId, BrokerEpoch),
    request: &UnknownTags,
    response: &mut UnknownTags,
) {
    let wanted = node.controller.exchange_log_ends(broker, read(request).as_deref());
    if !wanted.is_empty() {
        write(response, wanted);
    }
}

fn write(fields: &mut UnknownTags, logs: Vec<LogEnd>) {
    fields.set(tags::LOG_ENDS, &LogEnds { logs, ..LogEnds::default() });
}

fn read(fields: &UnknownTags) -> Option<Vec<LogEnd>> {
    Some(fields.read(tags::LOG_ENDS)?.logs)
}
