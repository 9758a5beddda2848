//! Reports where this broker's logs end, when the controller has to compare replicas for an unclean election. The request and
//! the report are tagged fields of the heartbeats.

use std::sync::Arc;

use model::{BrokerEpoch, BrokerId};
use network::file_work;
use node::{Node, clock};
use parking_lot::Mutex;
use protocol::UnknownTags;
use protocol::tags;
use protocol::unclean_election::{LogEnd, LogEnds};
use tokio::sync::Notify;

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
            if !measured.is_empty() {
                *self.measured.lock() = measured;
                request_heartbeat();
            }
        }
    }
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
