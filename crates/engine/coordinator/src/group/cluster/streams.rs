//! The effective configuration for streams groups.

use std::collections::BTreeMap;
use std::sync::Arc;

/// All times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsGroupConfig {
    /// `streams.session.timeout.ms`
    pub session_timeout_ms: i32,
    /// `streams.heartbeat.interval.ms`
    pub heartbeat_interval_ms: i32,
    /// `streams.assignment.interval.ms`
    pub assignment_interval_ms: i32,
    /// `streams.initial.rebalance.delay.ms`
    pub initial_rebalance_delay_ms: i32,
    /// `streams.num.standby.replicas`
    pub standby_replicas: i32,
    /// `streams.rack.aware.assignment.tags`
    pub rack_aware_assignment_tags: Vec<String>,
    /// `streams.task.offset.interval.ms`
    pub task_offset_interval_ms: i32,
    /// `streams.acceptable.recovery.lag`, in offsets.
    pub acceptable_recovery_lag: i64,
}

impl Default for StreamsGroupConfig {
    fn default() -> Self {
        Self {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            assignment_interval_ms: 1_000,
            initial_rebalance_delay_ms: 3_000,
            standby_replicas: 0,
            rack_aware_assignment_tags: Vec::new(),
            task_offset_interval_ms: 60_000,
            acceptable_recovery_lag: 10_000,
        }
    }
}

impl StreamsGroupConfig {
    /// Returns the settings that affect the assignment, under Kafka's names. A change in them triggers a new
    /// assignment.
    pub(in crate::group) fn of_assignment(&self) -> BTreeMap<Arc<str>, Arc<str>> {
        let replicas = ("num.standby.replicas".into(), self.standby_replicas.to_string().into());
        let tags = self.rack_aware_assignment_tags.join(",");
        let tags = (!tags.is_empty()).then(|| ("rack.aware.assignment.tags".into(), tags.into()));
        [replicas].into_iter().chain(tags).collect()
    }
}
