//! Collects replica sizes and disk capacities on the active controller, only when it needs them for a plan.
//!
//! ```text
//! controller ── heartbeat response: "report your usage" ─▶ broker ── REPORT_DISK_USAGE ─▶ controller
//! ```
//!
//! The brokers send their reports, because a dedicated controller may have neither a route nor credentials to broker listeners.

use std::collections::{BTreeMap, HashMap};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use config::keys;
use model::{BrokerId, ErrorCode, Uuid};
use network::file_work;
use node::Node;
use node::controller_channel::REQUEST_TIMEOUT;
use parking_lot::Mutex;
use protocol::balancing::{BalancingRequest, VERSION, operation};
use protocol::tags;
use replication::{LogSize, Partition};
use tokio::sync::Notify;
use tokio::time::Instant;

/// Time that a broker gets to measure, after its next heartbeat.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(3);
/// A plan waits no longer for reports, whatever the heartbeat interval.
const WAIT_MAX: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A broker's capacity in bytes, and the size of each of its replicas.
pub type Usage = (u64, Vec<((Uuid, i32), u64)>);

/// Both sides of the exchange: the controller's reports, and the broker's task that sends its own.
#[derive(Debug)]
pub struct DiskUsage {
    node: Arc<Node>,
    reports: Mutex<BTreeMap<BrokerId, Report>>,
    report_requested: Notify,
}

#[derive(Debug)]
struct Report {
    requested_at: Instant,
    is_pending: bool,
    /// The newest report.
    content: Option<Arc<Usage>>,
}

/// The merged reports. Brokers that have not reported are missing.
#[derive(Debug, Default)]
pub struct Sizes {
    /// Bytes that each broker's replicas may occupy: their size plus the free space.
    pub capacities: BTreeMap<BrokerId, u64>,
    /// The largest replica of each partition, in bytes.
    pub partitions: HashMap<(Uuid, i32), u64>,
}

impl DiskUsage {
    pub(crate) fn new(node: &Arc<Node>) -> Self {
        Self { node: Arc::clone(node), reports: Mutex::default(), report_requested: Notify::new() }
    }

    /// Asks the active brokers that were not asked within `age_max`, waits briefly for them, and returns the reports of all brokers.
    pub async fn collect(&self, age_max: Duration) -> Vec<(BrokerId, Arc<Usage>)> {
        self.request_reports(age_max);
        let interval_ms = self.node.config.get_int(keys::BROKER_HEARTBEAT_INTERVAL_MS).unsigned_abs();
        let timeout = (Duration::from_millis(interval_ms.into()) + MEASURE_TIMEOUT).min(WAIT_MAX);
        let is_waiting = || {
            self.reports
                .lock()
                .values()
                .any(|report| report.is_pending && report.requested_at.elapsed() < timeout)
        };
        // Other callers may keep renewing the request to a broker that never reports.
        let deadline = Instant::now() + timeout;
        while is_waiting() && Instant::now() < deadline {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.reports.lock().iter().filter_map(|(id, report)| Some((*id, report.content.clone()?))).collect()
    }

    fn request_reports(&self, age_max: Duration) {
        let image = self.node.controller.image();
        let mut reports = self.reports.lock();
        reports.retain(|id, _| image.broker(*id).is_some_and(|broker| broker.is_active()));
        for broker in image.brokers().filter(|broker| broker.is_active()) {
            let known = reports.get(&broker.id);
            if known.is_none_or(|report| report.requested_at.elapsed() >= age_max) {
                let content = known.and_then(|report| report.content.clone());
                reports.insert(broker.id, Report { requested_at: Instant::now(), is_pending: true, content });
            }
        }
    }

    /// Returns the number of brokers whose usage is known.
    pub fn reported_count(&self) -> usize {
        self.reports.lock().values().filter(|report| report.content.is_some()).count()
    }

    pub(crate) fn is_wanted(&self, id: BrokerId) -> bool {
        self.reports.lock().get(&id).is_some_and(|report| report.is_pending)
    }

    /// Stores a broker's report, if one was requested.
    pub fn record(&self, id: BrokerId, content: Usage) {
        if let Some(report) = self.reports.lock().get_mut(&id) {
            (report.is_pending, report.content) = (false, Some(Arc::new(content)));
        }
    }

    /// Drops all reports.
    pub fn clear(&self) {
        self.reports.lock().clear();
    }

    /// Makes this broker send its report.
    pub(crate) fn report_soon(&self) {
        self.report_requested.notify_one();
    }

    /// Sends this broker's report whenever the controller asks for it. After a failure, the next heartbeat asks again.
    pub(crate) async fn send_reports(&self) {
        loop {
            self.report_requested.notified().await;
            let node = Arc::clone(&self.node);
            let content = file_work::run(move || measure(&node)).await;
            if self.node.controller.is_active() {
                self.record(self.node.node_id, content);
                continue;
            }
            let mut request = BalancingRequest {
                operation: operation::REPORT_DISK_USAGE,
                node_ids: vec![self.node.node_id.0],
                ..BalancingRequest::default()
            };
            request.unknown_tags.set(tags::DISK_USAGE, &content);
            let sent = self.node.controller_channel.send(REQUEST_TIMEOUT, VERSION, &request).await;
            match sent.map_or_else(|error| error.code, |response| ErrorCode::from_code(response.error_code)) {
                ErrorCode::None | ErrorCode::NotController => {}
                code => tracing::warn!(%code, "failed to report the disk usage to the controller"),
            }
        }
    }
}

/// Measures this broker's replicas without opening a log. Accesses the file system.
fn measure(node: &Node) -> Usage {
    let (image, mut replicas) = (node.image(), Vec::new());
    let is_here = |partition: &Arc<Partition>| {
        let state = image
            .topic_by_id(partition.topic_id())
            .and_then(|topic| topic.partition(partition.id().partition));
        state.is_some_and(|state| state.replicas.contains(&node.node_id))
    };
    for partition in node.replicas.topics().iter().flat_map(|topic| topic.partitions()).filter(is_here) {
        let size = match partition.status().map(|status| status.size) {
            Some(LogSize::Known(bytes)) => bytes,
            Some(LogSize::OnDisk(log)) => node.log_manager.closed_size_bytes(&log).unwrap_or(0),
            None => continue,
        };
        replicas.push(((partition.topic_id(), partition.id().partition), size));
    }
    let usable = node.log_manager.dirs().iter().filter(|dir| dir.is_responsive() && !dir.is_cordoned());
    let free = free_bytes_by_device(usable.map(|dir| dir.path())).into_values();
    let capacity = free.chain(replicas.iter().map(|(_, size)| *size)).fold(0, u64::saturating_add);
    (capacity, replicas)
}

/// Returns the free space of the file systems that hold `dirs`. Directories on one file system share it.
fn free_bytes_by_device<'a>(dirs: impl Iterator<Item = &'a Path>) -> BTreeMap<u64, u64> {
    let measure = |dir: &Path| {
        Some((dir.metadata().ok()?.dev(), platform::file_system::space(dir).ok()?.available_bytes))
    };
    dirs.filter_map(measure).collect()
}

impl Sizes {
    pub fn of(reports: &[(BrokerId, Arc<Usage>)]) -> Self {
        let mut sizes = Self::default();
        for (id, usage) in reports {
            let (capacity, replicas) = &**usage;
            sizes.capacities.insert(*id, *capacity);
            for &(key, size) in replicas {
                let largest = sizes.partitions.entry(key).or_default();
                *largest = size.max(*largest);
            }
        }
        sizes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_on_one_file_system_count_its_free_space_once() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let dirs = [root.to_owned(), root.join("src"), root.join("missing")];
        assert_eq!(free_bytes_by_device(dirs.iter().map(AsRef::as_ref)).len(), 1);
    }

    #[test]
    fn the_largest_replica_counts_and_truncated_reports_are_tolerated() {
        let topic = Uuid([7; 16]);
        let whole =
            protocol::UnknownTags::of(tags::DISK_USAGE, &(200, vec![((topic, 0), 30), ((topic, 2), 9)]));
        let (bytes, mut second) =
            (whole.get(tags::DISK_USAGE.number).unwrap(), protocol::UnknownTags::default());
        second.push(tags::DISK_USAGE.number, bytes.slice(..bytes.len() - 1));
        let sizes = Sizes::of(&[
            (BrokerId(1), Arc::new((100, vec![((topic, 0), 40), ((topic, 1), 5)]))),
            (BrokerId(2), Arc::new(second.read(tags::DISK_USAGE).unwrap())),
        ]);
        assert_eq!(sizes.capacities, BTreeMap::from([(BrokerId(1), 100), (BrokerId(2), 200)]));
        assert_eq!(sizes.partitions, HashMap::from([((topic, 0), 40), ((topic, 1), 5)]));
    }
}
