//! The findings and metrics about damaged records and stalled disks. Nothing here touches a disk or locks a log.

use findings::{Finding, checks};
use metric_catalog::catalog;
use metric_catalog::families::Families;
use model::Millis;
use protocol::damaged_records::{DamagedRange, state};
use storage::scrub::Scrubber;

use super::{ScrubbedDir, Scrubbing};

/// Number of damaged ranges that get a finding each.
const FINDINGS_MAX: usize = 20;

impl Scrubbing {
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let (id, mut ranges) = (self.node.node_id, self.damaged_ranges());
        ranges.sort_by_key(|range| range.state != state::NO_COPY);
        let more = ranges.len().saturating_sub(FINDINGS_MAX);
        let damaged = ranges.iter().take(FINDINGS_MAX).map(|range| {
            let DamagedRange { topic, partition, first_offset, last_offset, .. } = range;
            let message = format!(
                "Offsets {first_offset} to {last_offset} of {topic}-{partition} are damaged on broker {id}: {}",
                cause(range.state)
            );
            Finding { remedy: remedy(range), ..checks::RECORDS_DAMAGED.finding(&**topic, message) }
        });
        let more = (more > 0).then(|| {
            let message = format!("Broker {id} has further damaged ranges of records ({more})");
            checks::RECORDS_DAMAGED.finding(format!("broker {id}"), message)
        });
        self.dirs.iter().filter_map(|dir| dir.stall_finding()).chain(damaged).chain(more).collect()
    }

    pub(crate) fn collect(&self, now: Millis, families: &mut Families) {
        for scrubbed in &self.dirs {
            let path = scrubbed.dir.path().to_string_lossy();
            families.set(catalog::LOG_DIR_STALLED, &[&path], scrubbed.is_stalled());
            if let Some(at) = scrubbed.scrubber.get().and_then(Scrubber::completed_at) {
                families.set(catalog::SCRUB_AGE, &[&path], now.0.saturating_sub(at.0).max(0) / 1000);
            }
            let status = scrubbed.status.lock();
            families.set(catalog::DAMAGED_RANGES, &[&path], status.ranges.len());
            families.set(catalog::REPAIRED_RANGES, &[&path], status.repaired);
            families.set(catalog::SKIPPED_RANGES, &[&path], status.skipped);
        }
    }
}

impl ScrubbedDir {
    fn is_stalled(&self) -> bool {
        !self.dir.is_offline() && (self.dir.device().is_stalled() || self.dir.device().is_hung())
    }

    fn stall_finding(&self) -> Option<Finding> {
        self.is_stalled().then(|| {
            let (id, path) = (self.node.node_id, self.dir.path().display());
            let device = self.device.get().and_then(Option::as_deref).unwrap_or("an unknown device");
            let symptom = if self.dir.device().is_hung() {
                "does not respond"
            } else {
                "is very slow, or recently was"
            };
            let message = format!("Log directory {path} of broker {id}, on {device}, {symptom}");
            checks::DISK_STALLED.finding(format!("broker {id}"), message)
        })
    }
}

pub(super) fn cause(state: i8) -> &'static str {
    match state {
        state::NO_COPY => "there is no intact copy",
        state::UNREACHABLE => "a replica or the object store may have a copy, but does not respond",
        state::COMPACTED_DIFFERENTLY => "the intact replicas are compacted differently",
        state::FAILED => "the segment cannot be rewritten",
        _ => "a repair is pending",
    }
}

pub(super) fn remedy(range: &DamagedRange) -> String {
    let partition = format!("{}:{}", range.topic, range.partition);
    let command = |verb: &str, options| model::shell::with_operand(verb, &partition, options);
    match range.state {
        state::NO_COPY => format!(
            "To let consumers continue, give the records up with `{}`.",
            command("ottla partition skip-damaged", "")
        ),
        state::UNREACHABLE => format!(
            "Start the other replicas. If one is gone for good, remove it with `{}`.",
            command("ottla partition move", " --to BROKERS")
        ),
        state::COMPACTED_DIFFERENTLY => format!(
            "The log is copied again once an in-sync replica can supply all of it. Otherwise move this replica to another broker with `{}`.",
            command("ottla partition move", " --to BROKERS")
        ),
        state::FAILED => {
            "Remove the cause that the broker's log gives. The broker keeps retrying.".to_owned()
        }
        _ => "Wait for the repair. It needs a copy of every damaged range in the segment.".to_owned(),
    }
}
