//! The health checks that need a broker's internal state. Clients get the result through DescribeLogDirs.

use std::time::Duration;

use health::{Finding, NodeReport, checks};
use rustix::process::{Resource, getrlimit};

use super::Broker;
use crate::clock;

const DESCRIPTOR_PERCENT_MAX: u64 = 85;
/// How long a past event stays in the report.
const RECENT: Duration = Duration::from_secs(600);

impl Broker {
    /// Runs the local checks. Reads `/proc`, so it must not run on a thread that serves connections.
    pub(crate) fn node_report(&self) -> NodeReport {
        let mut findings = self.log_dir_findings();
        findings.extend(self.missing_records_finding());
        findings.extend(self.tiering_findings());
        findings.extend(self.controller_findings());
        findings.extend(self.descriptor_finding());
        findings.extend(self.dead_letter_findings());
        NodeReport { node_id: self.node_id.0, time_ms: clock::now().0, findings }
    }

    fn log_dir_findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for dir in self.log_manager.dirs().iter().filter(|dir| !dir.is_offline()) {
            let name = format!("Log directory {} of broker {}", dir.path().display(), self.node_id);
            if dir.refuses_records() {
                findings
                    .push(checks::DISK_FULL.finding(self.subject(), format!("{name} is full or read-only")));
            }
            let logs = self.log_cleaning.uncleanable(dir.path()).partitions;
            if logs > 0 {
                let message = format!("{name} has logs that cannot be compacted ({logs})");
                findings.push(checks::COMPACTION_FAILED.finding(self.subject(), message));
            }
        }
        findings
    }

    fn missing_records_finding(&self) -> Option<Finding> {
        let logs = self.log_manager.logs_missing_records();
        let (partition, missing) = logs.first()?;
        let message = format!(
            "Broker {} serves logs that have lost records ({}), such as {partition} from offset {}",
            self.node_id,
            logs.len(),
            missing.from
        );
        Some(checks::RECORDS_MISSING.finding(self.subject(), message))
    }

    fn tiering_findings(&self) -> Vec<Finding> {
        let Some(tiering) = self.tiering.get() else { return Vec::new() };
        let (id, mut findings) = (self.node_id, Vec::new());
        let age_ms = tiering.counters.last_write_error.lock().map(|time| clock::monotonic().ms_since(time));
        if let Some(age) =
            age_ms.map(|ms| Duration::from_millis(ms.unsigned_abs())).filter(|age| *age < RECENT)
        {
            let message =
                format!("Broker {id} failed to upload or delete a remote segment {} s ago", age.as_secs());
            findings.push(checks::REMOTE_WRITES_FAIL.finding(self.subject(), message));
        }
        let unknown = tiering.unknown_objects();
        if unknown > 0 {
            let message =
                format!("Broker {id} found remote objects that the cluster does not know ({unknown})");
            findings.push(checks::UNKNOWN_REMOTE_OBJECTS.finding(self.subject(), message));
        }
        findings
    }

    fn controller_findings(&self) -> Vec<Finding> {
        let (id, lost) = (self.node_id, self.controller.lost_metadata_entries());
        let mismatch = self.controller.voter_mismatch().map(|mismatch| {
            checks::VOTER_LIST_DIFFERS.finding("controllers", format!("On controller {id}, {mismatch}"))
        });
        let lost = (lost > 0).then(|| {
            let message = format!("Controller {id} started without some committed metadata entries ({lost})");
            checks::METADATA_LOST.finding("controllers", message)
        });
        mismatch.into_iter().chain(lost).collect()
    }

    fn descriptor_finding(&self) -> Option<Finding> {
        let limit = getrlimit(Resource::Nofile).current?;
        let open = std::fs::read_dir("/proc/self/fd").ok()?.count() as u64;
        let message = format!("Broker {} uses {open} of its {limit} file descriptors", self.node_id);
        (open * 100 > limit.saturating_mul(DESCRIPTOR_PERCENT_MAX))
            .then(|| checks::FILE_DESCRIPTORS_LOW.finding(self.subject(), message))
    }

    fn dead_letter_findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for status in self.dead_letters.status() {
            let (group, subject) = (&status.group_id, format!("group {}", status.group_id));
            if let Some(problem) = &status.problem {
                let message = format!("Share group {group} cannot write dead letters: {problem}");
                findings.push(checks::DEAD_LETTER_TOPIC.finding(&subject, message));
            }
            if status.since_last_drop.is_some_and(|age| age < RECENT) {
                let (dropped, node) = (status.dropped, self.node_id);
                let message =
                    format!("Share group {group} has dropped dead letters on broker {node} ({dropped})");
                findings.push(checks::DEAD_LETTERS_DROPPED.finding(&subject, message));
            }
        }
        findings
    }

    fn subject(&self) -> String {
        format!("broker {}", self.node_id)
    }
}
