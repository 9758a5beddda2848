//! The cluster under test with its disks, clocks and load, and the two views of its health: the checks', and the nodes' own.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::Value;
use testkit::requests::assigned_topic;
use tests::cluster::Cluster;
use tests::disk::SmallDisk;
use tests::fake_clock::FakeClocks;
use tests::wait;

use super::ledger::{Ledger, TOPICS};

const SETTINGS: [&str; 7] = [
    "broker.session.timeout.ms=3000",
    "broker.heartbeat.interval.ms=300",
    "controller.quorum.fetch.timeout.ms=1000",
    "replica.lag.time.max.ms=4000",
    "min.insync.replicas=2",
    "leader.imbalance.check.interval.seconds=2",
    "log.segment.bytes=1048576",
];

/// The fields are in the order in which they must be dropped.
pub(super) struct Deployment {
    pub(super) ledger: Ledger,
    /// By node. Empty if this process may not mount file systems.
    pub(super) disks: BTreeMap<i32, SmallDisk>,
    pub(super) cluster: Cluster,
    pub(super) clocks: FakeClocks,
}

impl Deployment {
    pub(super) fn start() -> Self {
        // One more clock than nodes, for the broker that is added.
        let clocks = FakeClocks::new(4);
        let environment = clocks.environment();
        let environment: Vec<(&str, &str)> =
            environment.iter().map(|(name, value)| (&**name, &**value)).collect();
        let mut disks = BTreeMap::new();
        let mount = |id, data_dir: &Path| disks.extend(SmallDisk::mount(data_dir).map(|disk| (id, disk)));
        let cluster = Cluster::start_subject(3, &SETTINGS, &environment, mount);
        for (topic, replicas) in TOPICS.iter().zip([[1, 2, 3], [2, 3, 1], [3, 1, 2]]) {
            cluster.create_topic(assigned_topic(topic, &[&replicas]));
        }
        let deployment = Self { ledger: Ledger::open(&cluster.bootstrap()), disks, cluster, clocks };
        deployment.await_recovery();
        deployment
    }

    /// Starts a node again, waits until it has caught up, and asserts that this is true.
    pub(super) fn restart(&mut self, id: i32) {
        self.cluster.restart(id);
        self.cluster.await_caught_up(id);
        for topic in TOPICS {
            let partition = self.cluster.partitions(id, topic).remove(0);
            assert!(partition.isr_nodes.contains(&id), "{topic}: {partition:?}");
        }
    }

    /// Asserts that `cluster health` fails right now.
    pub(super) fn assert_unhealthy(&self) {
        let finished = self.cluster.ottla(&["cluster", "health"]).run();
        assert_eq!(finished.code, Some(1), "{finished}");
    }

    /// Waits until the doctor reports `check` with a message that contains `text`.
    pub(super) fn await_finding(&self, check: &str, text: &str) {
        let is_it =
            |finding: &Value| finding["check"] == check && finding["finding"].to_string().contains(text);
        self.await_findings(check, |findings| findings.iter().any(is_it));
    }

    /// Waits until the doctor finds nothing, and until the nodes confirm that this is true.
    pub(super) fn await_recovery(&self) {
        self.await_findings("no finding", <[Value]>::is_empty);
        self.ledger.await_progress(5);
        wait::until("every node sees full redundancy", || self.is_fully_redundant());
    }

    pub(super) fn await_findings(&self, what: &str, is_expected: impl Fn(&[Value]) -> bool) {
        let mut last = String::new();
        wait::until(what, || {
            let answer: Value =
                serde_json::from_str(&self.cluster.ottla(&["doctor", "-o", "json"]).run().stdout).unwrap();
            let mut findings = answer["items"].as_array().cloned().unwrap_or_default();
            // A node without a disk of its own shares the machine's, which may really be almost full.
            let has_own_disk = |finding: &Value| {
                self.disks
                    .keys()
                    .any(|id| finding["finding"].to_string().contains(&format!("of broker {id} ")))
            };
            findings.retain(|finding| finding["check"] != "KafkaDiskFillsUp" || has_own_disk(finding));
            let messages = findings.iter().map(|finding| format!("\n    {}", finding["finding"])).collect();
            if last != messages {
                last = messages;
                println!("  doctor:{last}");
            }
            answer["errors"].as_array().is_none_or(Vec::is_empty) && is_expected(&findings)
        });
    }

    fn is_fully_redundant(&self) -> bool {
        let cluster = &self.cluster;
        let is_in_sync = |id, topic| cluster.partitions(id, topic).iter().any(|p| p.isr_nodes.len() == 3);
        let quorum = cluster.quorum(cluster.active_controller());
        let voters =
            quorum.current_voters.iter().filter(|voter| voter.log_end_offset >= quorum.high_watermark);
        voters.count() == 3
            && quorum.observers.iter().all(|observer| observer.replica_id > 3)
            && cluster.ids().all(|id| TOPICS.iter().all(|topic| is_in_sync(id, topic)))
    }
}
