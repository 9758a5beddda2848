//! Compares a topic's effective retention in both clusters. A topic inherits what it does not set from its brokers, and a new cluster's
//! defaults could delete the records right after they were imported.

use std::collections::BTreeMap;

use protocol::messages::describe_configs::DescribeConfigsResourceResult;

/// `config_source` of a setting made on the topic itself.
const TOPIC_SOURCE: i8 = 1;

const LIMITS: [&str; 4] = ["retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms"];
const POLICY: &str = "cleanup.policy";

/// Setting names and their values.
pub(super) type Settings = BTreeMap<String, String>;

/// A topic's settings, by where they come from.
#[derive(Debug, Default)]
pub(super) struct TopicSettings {
    pub(super) own: Settings,
    pub(super) inherited: Settings,
}

impl TopicSettings {
    pub(super) fn of(described: Vec<DescribeConfigsResourceResult>) -> Self {
        let mut settings = Self::default();
        for config in described {
            let target = if config.config_source == TOPIC_SOURCE {
                &mut settings.own
            } else {
                &mut settings.inherited
            };
            target.extend(config.value.map(|value| (config.name.to_string(), value.to_string())));
        }
        settings
    }

    /// Returns the inherited settings that decide what is deleted.
    pub(super) fn inherited_retention(&self) -> Settings {
        let keys = LIMITS.into_iter().chain([POLICY]);
        keys.filter_map(|key| Some((key.to_owned(), self.inherited.get(key)?.clone()))).collect()
    }

    /// Returns those of these settings under which records are kept that `target` would delete.
    pub(super) fn keeping_more_than(&self, target: &Settings) -> Settings {
        let all = self.own.iter().chain(&self.inherited);
        let kept =
            all.filter(|(key, value)| target.get(*key).is_some_and(|other| deletes_more(key, other, value)));
        kept.map(|(key, value)| (key.clone(), value.clone())).collect()
    }
}

/// Returns `key=value` for each setting.
pub(super) fn assignments(settings: &Settings) -> Vec<String> {
    settings.iter().map(|(key, value)| format!("{key}={value}")).collect()
}

fn deletes_more(key: &str, value: &str, than: &str) -> bool {
    // A negative limit means none.
    let limit = |text: &str| text.parse::<u64>().unwrap_or(u64::MAX);
    let adds_policy =
        || ["delete", "compact"].iter().any(|policy| value.contains(policy) && !than.contains(policy));
    LIMITS.contains(&key) && limit(value) < limit(than) || key == POLICY && adds_policy()
}

#[test]
fn only_a_setting_that_deletes_more_counts() {
    for (key, value, than) in [
        ("retention.ms", "604800000", "-1"),
        ("retention.bytes", "5", "6"),
        ("cleanup.policy", "compact,delete", "compact"),
    ] {
        assert!(
            deletes_more(key, value, than)
                && !deletes_more(key, than, value)
                && !deletes_more(key, value, value)
        );
    }
    assert!(deletes_more("cleanup.policy", "compact", "delete") && !deletes_more("segment.ms", "1", "2"));
}
