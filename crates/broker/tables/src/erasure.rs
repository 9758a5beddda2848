//! Applies a compacted topic's deadline for erasure, `max.compaction.lag.ms`, to its upsert table.
//!
//! ```text
//! tombstone ─commit─▶ position delete ─purge─▶ file without the row ─expiry─▶ no snapshot has the old file ─sweep─▶ deleted
//! ```
//!
//! The steps share the deadline, and leave a part of it for the work itself.

use std::time::Duration;

use config::table::TableSettings;
use metadata::MetadataImage;
use model::clamp;
use node::{Node, table_topics};

/// A shorter deadline is a way to have a topic compacted at once, and would keep the table busy with copying itself.
const DEADLINE_MIN: Duration = Duration::from_secs(30);
const COMMITS_PER_DEADLINE: u32 = 16;
/// The divisor for the time between purges, and for the snapshots' retention.
const STEPS_PER_DEADLINE: u32 = 4;

pub(crate) fn deadline(node: &Node, topic: &str) -> Option<Duration> {
    table_topics::erasure_deadline(&node.config, &node.image(), topic)
        .map(|deadline| deadline.max(DEADLINE_MIN))
}

/// Returns the settings of an enabled table, with its times shortened to meet the deadline.
pub(crate) fn settings(node: &Node, image: &MetadataImage, topic: &str) -> Option<TableSettings> {
    let settings = table_topics::settings(&node.config, image, topic)?;
    Some(match deadline(node, topic).filter(|_| settings.is_upsert) {
        Some(deadline) => within(settings, deadline),
        None => settings,
    })
}

/// Returns how often the files with deleted rows must be replaced, if at all.
pub(crate) fn purge_interval(node: &Node, topic: &str, settings: &TableSettings) -> Option<Duration> {
    deadline(node, topic).filter(|_| settings.is_upsert).map(|deadline| deadline / STEPS_PER_DEADLINE)
}

/// Returns how long a table may put off a commit, if that is limited.
pub(crate) fn delay_max(node: &Node, topic: &str) -> Option<Duration> {
    deadline(node, topic).map(|deadline| deadline / COMMITS_PER_DEADLINE)
}

fn within(settings: TableSettings, deadline: Duration) -> TableSettings {
    let retention_ms = clamp::millis_i64(deadline / STEPS_PER_DEADLINE);
    TableSettings {
        commit_interval: settings.commit_interval.min(deadline / COMMITS_PER_DEADLINE),
        snapshot_retention_ms: settings.snapshot_retention_ms.min(retention_ms),
        ..settings
    }
}

#[test]
fn all_steps_together_meet_the_deadline() {
    let day = Duration::from_hours(24);
    for deadline in [DEADLINE_MIN, Duration::from_hours(1), 30 * day] {
        let slow = TableSettings {
            commit_interval: day,
            snapshot_retention_ms: i64::MAX,
            ..crate::testing::settings()
        };
        let settings = within(slow, deadline);
        let until_committed = settings.commit_interval + deadline / COMMITS_PER_DEADLINE;
        let until_purged = until_committed + deadline / STEPS_PER_DEADLINE + settings.commit_interval;
        assert!(until_purged + crate::sweep::cleanup_time(&settings) < deadline, "{deadline:?}");
    }
}
