//! The health checks that need a broker's internal state. Clients get the result through DescribeLogDirs.

use findings::{Finding, NodeReport, checks};
use model::TopicPartition;
use node::clock;
use storage::log_manager::OfflineLog;

use crate::LogMaintenance;

const DESCRIPTOR_PERCENT_MAX: u64 = 85;
/// Further offline replicas are only counted.
const OFFLINE_REPLICAS_MAX: usize = 20;

impl LogMaintenance {
    /// Runs the local checks. Reads `/proc`, so it must not run on a thread that serves connections.
    pub(crate) fn node_report(&self) -> NodeReport {
        let mut findings = self.log_dir_findings();
        findings.extend(self.offline_replica_findings());
        findings.extend(self.scrubbing.findings());
        findings.extend(self.node.duties.findings(self.node.node_id, clock::now()));
        findings.extend(self.node.failures.findings(self.node.node_id, clock::monotonic()));
        findings.extend(self.strays.finding());
        findings.extend(self.missing_records_finding());
        findings.extend(self.controller_findings());
        findings.extend(self.descriptor_finding());
        findings.extend(self.services.get().iter().flat_map(|service| service.findings()));
        NodeReport { node_id: self.node.node_id.0, time_ms: clock::now().0, findings }
    }

    fn log_dir_findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for dir in self.node.log_manager.dirs().iter().filter(|dir| !dir.is_offline()) {
            let name = format!("Log directory {} of broker {}", dir.path().display(), self.node.node_id);
            if dir.refuses_records() {
                findings
                    .push(checks::DISK_FULL.finding(self.subject(), format!("{name} is full or read-only")));
            }
            if let Some(error) = dir.flusher().journal_failure() {
                let message = format!("{name} has lost its flush journal, so writes are slower: {error}");
                let remedy =
                    "Replace the disk of ottla.flush.journal.dir, or unset that key, and restart the broker.";
                findings.push(checks::WORK_FAILS.finding(self.subject(), message).with_remedy(remedy));
            }
            if let Some(damage) = self.damage_history.lock().recent_damage(dir, clock::monotonic()) {
                let message = format!(
                    "{name} has had damaged files ({}), most recently: {}",
                    damage.count, damage.latest
                );
                findings.push(checks::FILES_DAMAGED.finding(self.subject(), message));
            }
        }
        findings
    }

    /// Gives the reason for each offline replica. An offline log directory is a finding of its own.
    fn offline_replica_findings(&self) -> Vec<Finding> {
        let id = self.node.node_id;
        let mut logs = self.node.log_manager.offline_logs();
        logs.extend(self.logs_on_missing_disks());
        let describe = |OfflineLog { partition, reason, remedy }: &OfflineLog| {
            let message = format!("The replica of {partition} on broker {id} is offline: {reason}");
            let (first, rest) = remedy.split_at_checked(1).unwrap_or(("", remedy));
            let remedy = format!("{}{rest}.", first.to_uppercase());
            checks::REPLICA_OFFLINE.finding(self.subject(), message).with_remedy(remedy)
        };
        let mut findings: Vec<Finding> = logs.iter().take(OFFLINE_REPLICAS_MAX).map(describe).collect();
        if logs.len() > findings.len() {
            let message =
                format!("Broker {id} has further offline replicas ({})", logs.len() - findings.len());
            findings.push(checks::REPLICA_OFFLINE.finding(self.subject(), message));
        }
        findings
    }

    /// Returns the replicas that wait for their disk, because their partitions have no leader to fetch from.
    fn logs_on_missing_disks(&self) -> Vec<OfflineLog> {
        let log_manager = &self.node.log_manager;
        if log_manager.dirs().iter().any(|dir| dir.is_offline()) {
            return Vec::new();
        }
        let mut logs = Vec::new();
        for topic in self.node.image().topics() {
            for (index, replicas) in (0..).zip(&topic.partitions).filter(|(_, it)| it.leader.is_none()) {
                let partition = TopicPartition { topic: topic.name.clone(), partition: index };
                let dir = replicas.directory(self.node.node_id);
                if let Some(dir) = dir.filter(|dir| !dir.is_reserved() && !log_manager.is_online(*dir))
                    && !log_manager.has_log(&partition)
                {
                    logs.push(OfflineLog {
                        partition,
                        reason: format!("it was in the log directory with id {dir}, which the broker no longer has"),
                        remedy: "mount that disk and restart the broker, or start another replica. If their data is lost, run \
                                 `ottla partition elect TOPIC --unclean`".to_owned(),
                    });
                }
            }
        }
        logs
    }

    fn missing_records_finding(&self) -> Option<Finding> {
        let logs = self.node.log_manager.logs_missing_records();
        let (partition, missing) = logs.first()?;
        let message = format!(
            "Broker {} serves logs that have lost records ({}), such as {partition} from offset {}",
            self.node.node_id,
            logs.len(),
            missing.from
        );
        Some(checks::RECORDS_MISSING.finding(self.subject(), message))
    }

    fn controller_findings(&self) -> Vec<Finding> {
        let (id, lost) = (self.node.node_id, self.node.controller.lost_metadata_entries());
        let mismatch = self.node.controller.voter_mismatch().map(|mismatch| {
            checks::VOTER_LIST_DIFFERS.finding("controllers", format!("On controller {id}, {mismatch}"))
        });
        let lost = (lost > 0).then(|| {
            let message = format!("Controller {id} started without some committed metadata entries ({lost})");
            checks::METADATA_LOST.finding("controllers", message)
        });
        let open = self.node.config.unauthenticated_controller_listeners();
        let open = open.iter().filter(|listener| !listener.is_loopback()).map(|listener| {
            let message = format!("Controller {id} accepts connections on {listener} without authentication");
            checks::CONTROLLER_OPEN.finding("controllers", message)
        });
        mismatch.into_iter().chain(lost).chain(open).collect()
    }

    fn descriptor_finding(&self) -> Option<Finding> {
        let limit = platform::limits::descriptors()?;
        let open = platform::process::open_descriptors().ok()?;
        let message = format!("Broker {} uses {open} of its {limit} file descriptors", self.node.node_id);
        (open * 100 > limit.saturating_mul(DESCRIPTOR_PERCENT_MAX))
            .then(|| checks::FILE_DESCRIPTORS_LOW.finding(self.subject(), message))
    }

    fn subject(&self) -> String {
        format!("broker {}", self.node.node_id)
    }
}
