//! The health checks that need a broker's internal state. Clients get the result through DescribeLogDirs.

use findings::{Finding, NodeReport, checks};
use node::clock;

use crate::LogMaintenance;

const DESCRIPTOR_PERCENT_MAX: u64 = 85;

impl LogMaintenance {
    /// Runs the local checks. Reads `/proc`, so it must not run on a thread that serves connections.
    pub(crate) fn node_report(&self) -> NodeReport {
        let mut findings = self.log_dir_findings();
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
