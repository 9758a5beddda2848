//! Forecasts what retention deletes.

mod incoming;
pub(crate) mod stored;

use client::{ClientError, Cluster};

pub use incoming::Incoming;

use crate::Settings;

/// The settings that decide how long a topic keeps its records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// `retention.ms`, if it is a limit and `cleanup.policy` includes `delete`.
    pub ms: Option<i64>,
    /// `retention.bytes`, likewise. It applies to each partition.
    pub bytes: Option<i64>,
    pub compacts: bool,
    /// Whether the broker replaces each record's timestamp with the time of its append.
    pub uses_append_time: bool,
}

impl Retention {
    /// Reads a topic's effective settings, which needs the DescribeConfigs permission.
    pub async fn of_topic(cluster: &Cluster, topic: &str) -> Result<Self, ClientError> {
        let settings = Settings::of_topic(cluster, topic).await?;
        Ok(Self::from_settings(|key| settings.text(key)))
    }

    /// Converts a topic's effective settings, which `value_of` returns by key.
    pub fn from_settings<'a>(value_of: impl Fn(&str) -> Option<&'a str>) -> Self {
        let policies = value_of("cleanup.policy").unwrap_or_default();
        let has_policy = |policy: &str| policies.split(',').any(|known| known.trim() == policy);
        let limit = |key: &str| {
            value_of(key)?.trim().parse().ok().filter(|limit: &i64| *limit >= 0 && has_policy("delete"))
        };
        Self {
            ms: limit("retention.ms"),
            bytes: limit("retention.bytes"),
            compacts: has_policy("compact"),
            uses_append_time: value_of("message.timestamp.type") == Some("LogAppendTime"),
        }
    }
}
