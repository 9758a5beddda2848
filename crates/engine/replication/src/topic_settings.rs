//! The settings that a topic shares with its partitions and their logs.

use arc_swap::ArcSwap;
use storage::{LogConfig, SharedConfig};

use crate::throttle::TopicThrottles;

/// A topic's effective settings, derived from the metadata. They keep their last values after the topic is deleted, because its
/// logs may still be undeleted.
#[derive(Debug)]
pub struct TopicSettings {
    pub(crate) config: SharedConfig,
    pub(crate) throttles: ArcSwap<TopicThrottles>,
}

impl From<LogConfig> for TopicSettings {
    fn from(config: LogConfig) -> Self {
        Self { config: config.into(), throttles: ArcSwap::default() }
    }
}
