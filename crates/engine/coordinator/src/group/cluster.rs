//! A shard's view of the cluster: topics and group configuration. The code that follows the metadata supplies
//! it at the start and after every change.

mod share;
mod streams;

use std::collections::HashMap;
use std::sync::Arc;

use metadata::MetadataImage;

pub use share::ShareGroupConfig;
pub use streams::StreamsGroupConfig;

/// The cluster as of one metadata image.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Cluster {
    pub image: Arc<MetadataImage>,
    pub consumer: Arc<GroupConfigs<ConsumerGroupConfig>>,
    pub share: Arc<GroupConfigs<ShareGroupConfig>>,
    pub streams: Arc<GroupConfigs<StreamsGroupConfig>>,
}

/// The effective configuration for groups of one type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupConfigs<Config> {
    pub default: Config,
    /// Configuration of the groups that have overrides.
    pub by_group: HashMap<Arc<str>, Config>,
}

/// All times in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsumerGroupConfig {
    /// `consumer.session.timeout.ms`
    pub session_timeout_ms: i32,
    /// `consumer.heartbeat.interval.ms`
    pub heartbeat_interval_ms: i32,
    /// `consumer.assignment.interval.ms`
    pub assignment_interval_ms: i32,
}

impl Default for ConsumerGroupConfig {
    fn default() -> Self {
        Self { session_timeout_ms: 45_000, heartbeat_interval_ms: 5_000, assignment_interval_ms: 1_000 }
    }
}

impl<Config> GroupConfigs<Config> {
    pub(super) fn of(&self, group_id: &str) -> &Config {
        self.by_group.get(group_id).unwrap_or(&self.default)
    }
}
