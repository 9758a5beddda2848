//! Separates the settings that a user has named on a topic from those that the topic inherits.
//!
//! Tools that manage topics from a file remove every setting that DescribeConfigs reports as the topic's own and that is not in the
//! file. So whatever Ottla derives, such as a tenant's default, goes into an *inherited layer*, which a removal leaves alone.
//!
//! The effective value is always stored under its own key, so logs, release 0.5 and Apache Kafka need not know about layers. Two
//! *marks* beside it, which no client can read or change, say where it comes from:
//!
//! ```text
//! ottla.inherited.KEY   the inherited value
//! ottla.named.KEY       a user has named the effective value
//! ```
//!
//! Release 0.5 changes a value without its marks. So a mark counts only while the key is set, and a value that differs from the
//! inherited one is the topic's own.

use metadata::{ConfigImage, ConfigResource, MetadataImage};

use crate::adoption::REMOTE_STORAGE;
use crate::config_operation::ConfigOperation;
use crate::config_rules::ConfigRules;
use crate::tenant_rules::TenantRules;

const INHERITED: &str = "ottla.inherited.";
const NAMED: &str = "ottla.named.";

/// The stored settings of one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicLayers {
    /// The effective values and their marks.
    stored: ConfigImage,
    /// The `default.` rules that apply to the topic now.
    tenant_defaults: ConfigImage,
    /// Whether a mirror copies the topic, and its settings.
    is_mirrored: bool,
}

impl TopicLayers {
    #[must_use]
    pub fn of(image: &MetadataImage, rules: &dyn ConfigRules, topic: &str) -> Self {
        Self {
            stored: image.configs(&ConfigResource::topic(topic)).cloned().unwrap_or_default(),
            tenant_defaults: TenantRules::new(image, rules).defaults(topic).into_iter().collect(),
            is_mirrored: image.read_only_topic(topic).is_some(),
        }
    }

    /// Returns the layers of a new topic without settings. It keeps its tenant's defaults if those change later.
    pub(crate) fn of_new_topic(tenants: &TenantRules<'_>, topic: &str) -> Self {
        let defaults = tenants.defaults(topic);
        let mut layers = Self {
            stored: ConfigImage::default(),
            tenant_defaults: defaults.iter().copied().collect(),
            is_mirrored: false,
        };
        for (key, value) in defaults {
            layers.inherit(key, Some(value));
        }
        layers
    }

    /// Returns whether a stored key is a mark instead of a setting.
    #[must_use]
    pub fn is_mark(key: &str) -> bool {
        key.starts_with(INHERITED) || key.starts_with(NAMED)
    }

    /// Returns the effective values and their marks.
    #[must_use]
    pub fn stored(&self) -> &ConfigImage {
        &self.stored
    }

    /// Returns whether the key's effective value comes from the inherited layer.
    #[must_use]
    pub fn is_inherited(&self, key: &str) -> bool {
        self.stored.get(key).is_some_and(|value| self.mark(INHERITED, key) == Some(value))
            && self.mark(NAMED, key).is_none()
    }

    /// Returns whether it is recorded where the key's value comes from. An unmarked value counts as the topic's own.
    #[must_use]
    pub fn is_marked(stored: &ConfigImage, key: &str) -> bool {
        stored.get(key).is_some()
            && [INHERITED, NAMED].iter().any(|mark| stored.get(&[mark, key].concat()).is_some())
    }

    /// Returns the value that [`ConfigOperation::Reset`] gives a stored key.
    #[must_use]
    pub fn tenant_default(&self, key: &str) -> Option<&str> {
        self.tenant_defaults.get(key)
    }

    /// Applies one change. `value` is the key's new value, so the caller evaluates Append and Subtract.
    pub(crate) fn change(&mut self, key: &str, operation: ConfigOperation, value: Option<&str>) {
        if Self::is_mark(key) {
            return;
        }
        let current = self.stored.clone();
        match (operation, value) {
            // `ottla table enable` repeats settings that may be in a user's file.
            (ConfigOperation::Inherit, Some(_)) if is_feature_key(key) && current.get(key) == value => {}
            (ConfigOperation::Inherit, _) => self.inherit(key, value.or(current.get(key))),
            // Only a request that names the value is checked for remote segments that are still being deleted.
            (ConfigOperation::Reset, _) | (_, None) if self.would_resume_tiering(key, operation) => {
                self.inherit(key, Some("false"));
            }
            (ConfigOperation::Reset, _) => {
                let default = current.get(key).and(self.tenant_default(key)).map(str::to_owned);
                self.inherit(key, default.as_deref());
            }
            (_, Some(value)) => self.name(key, value),
            (_, None) => self.inherit(key, self.after_removal(key).as_deref()),
        }
    }

    /// Returns whether a removal or a reset would turn a topic's remote storage on again.
    fn would_resume_tiering(&self, key: &str, operation: ConfigOperation) -> bool {
        let next = || match operation {
            ConfigOperation::Reset => self.tenant_default(key).map(str::to_owned),
            _ => self.after_removal(key),
        };
        key == REMOTE_STORAGE
            && self.stored.get(key).is_some_and(|it| !model::is_true(it))
            && next().is_some_and(|it| model::is_true(&it))
    }

    fn name(&mut self, key: &str, value: &str) {
        let needs_mark = Self::is_marked(&self.stored, key) || self.tenant_default(key).is_some();
        let inherited = self.after_removal(key).filter(|_| !self.outlasts_removal(key));
        self.store(key, Some(value), inherited.as_deref(), needs_mark);
    }

    /// With `None`, removes the key and its marks.
    fn inherit(&mut self, key: &str, value: Option<&str>) {
        self.store(key, value, value, false);
    }

    fn store(&mut self, key: &str, value: Option<&str>, inherited: Option<&str>, is_named: bool) {
        self.stored.set(key, value);
        self.stored.set(&[INHERITED, key].concat(), inherited);
        self.stored.set(&[NAMED, key].concat(), is_named.then_some("true"));
    }

    fn mark(&self, prefix: &str, key: &str) -> Option<&str> {
        self.stored.get(&[prefix, key].concat())
    }

    /// Returns the value that the key keeps if a user removes it. With `None`, the brokers' default applies.
    fn after_removal(&self, key: &str) -> Option<String> {
        let value = self.stored.get(key)?;
        let kept = if self.outlasts_removal(key) {
            Some(value)
        } else if Self::is_marked(&self.stored, key) {
            self.mark(INHERITED, key)
        } else {
            // Release 0.5 copied a tenant's default without a mark, and that default may have changed since.
            let keeps_more = |default| limits_records(key) && !is_higher_limit(default, value);
            self.tenant_default(key).map(|default| if keeps_more(default) { value } else { default })
        };
        kept.map(str::to_owned)
    }

    /// Returns whether a removal moves the key's value to the inherited layer, whoever has set it.
    fn outlasts_removal(&self, key: &str) -> bool {
        // A mirror does not copy these, and a reassignment must be able to remove its throttles.
        let is_local = key.starts_with("flush.") || key.ends_with(".throttled.replicas");
        is_feature_key(key) || (self.is_mirrored && !is_local)
    }
}

/// Returns whether the key belongs to a feature that is usually set up apart from a topic's file, and that must not stop by omission: a table,
/// validation, erasure, an import or a dead-letter topic. Removing `ottla.registry.protect` only restores the protection.
fn is_feature_key(key: &str) -> bool {
    (key.starts_with("ottla.") && key != "ottla.registry.protect")
        || key.starts_with("confluent.")
        || key == "errors.deadletterqueue.group.enable"
}

/// Returns whether another value of the key can delete records.
fn limits_records(key: &str) -> bool {
    key.contains("retention.")
        || key.ends_with("compaction.lag.ms")
        || key == "cleanup.policy"
        || key.starts_with("remote.")
}

/// Returns whether both values are numbers, and `one` is the higher. A negative limit means none.
fn is_higher_limit(one: &str, other: &str) -> bool {
    let limit = |text: &str| Some(u64::try_from(text.trim().parse::<i64>().ok()?).unwrap_or(u64::MAX));
    limit(one).zip(limit(other)).is_some_and(|(one, other)| one > other)
}

#[cfg(test)]
mod tests {
    use ConfigOperation::{Delete, Inherit, Reset, Set};

    use super::*;

    const RETENTION: &str = "retention.ms";
    const MODE: &str = "ottla.table.mode";

    /// Returns a topic without marks, whose tenant has a default retention of 10.
    fn unmarked(stored: &[(&str, &str)]) -> TopicLayers {
        TopicLayers {
            stored: stored.iter().copied().collect(),
            tenant_defaults: [(RETENTION, "10")].into_iter().collect(),
            is_mirrored: false,
        }
    }

    /// Applies a change, and describes the key.
    fn step(layers: &mut TopicLayers, key: &str, operation: ConfigOperation, value: &str) -> String {
        layers.change(key, operation, Some(value).filter(|value| !value.is_empty()));
        let layer = if layers.is_inherited(key) { "inherited" } else { "own" };
        layers.stored.get(key).map_or_else(|| "unset".to_owned(), |value| format!("{layer} {value}"))
    }

    #[test]
    fn a_removal_uncovers_the_inherited_value_and_a_reset_the_tenants_current_default() {
        let mut layers = unmarked(&[]);
        for (operation, value, expected) in [
            (Inherit, "20", "inherited 20"),
            (Delete, "", "inherited 20"),
            (Set, "20", "own 20"),
            (Set, "30", "own 30"),
            (Delete, "", "inherited 20"),
            (Reset, "", "inherited 10"),
        ] {
            assert_eq!(step(&mut layers, RETENTION, operation, value), expected, "{operation:?} {value}");
        }
    }

    #[test]
    fn a_topic_that_is_older_than_its_tenants_default_does_not_take_it() {
        let mut layers = unmarked(&[]);
        for (operation, value, expected) in
            [(Delete, "", "unset"), (Reset, "", "unset"), (Set, "30", "own 30"), (Delete, "", "unset")]
        {
            assert_eq!(step(&mut layers, RETENTION, operation, value), expected);
        }
        assert!(layers.stored.is_empty());
    }

    #[test]
    fn removing_an_unmarked_value_never_lowers_it() {
        for (stored, expected) in [("10", "10"), ("30", "30"), ("-1", "-1"), ("5", "10")] {
            let mut layers = unmarked(&[(RETENTION, stored)]);
            assert_eq!(step(&mut layers, RETENTION, Delete, ""), format!("inherited {expected}"));
        }
    }

    #[test]
    fn removing_an_unmarked_value_that_limits_no_records_gives_the_tenants_default() {
        for (key, stored, default) in
            [("unclean.leader.election.enable", "true", "false"), ("flush.messages", "1000", "1")]
        {
            let tenant_defaults = [(key, default)].into_iter().collect();
            let mut layers = TopicLayers { tenant_defaults, ..unmarked(&[(key, stored)]) };
            assert_eq!(step(&mut layers, key, Delete, ""), format!("inherited {default}"));
        }
    }

    #[test]
    fn only_a_value_turns_remote_storage_on_again() {
        let tenant_defaults = [(REMOTE_STORAGE, "true")].into_iter().collect();
        let mut layers = TopicLayers { tenant_defaults, ..unmarked(&[]) };
        for (operation, value, expected) in [
            (Inherit, "true", "inherited true"),
            (Set, "false", "own false"),
            (Delete, "", "inherited false"),
            (Reset, "", "inherited false"),
            (Set, "true", "own true"),
        ] {
            assert_eq!(
                step(&mut layers, REMOTE_STORAGE, operation, value),
                expected,
                "{operation:?} {value}"
            );
        }
    }

    #[test]
    fn a_feature_changes_only_by_a_value_or_a_reset() {
        let mut layers = unmarked(&[(MODE, "append")]);
        for (operation, value, expected) in [
            (Inherit, "append", "own append"),
            (Delete, "", "inherited append"),
            (Delete, "", "inherited append"),
            (Set, "off", "own off"),
            (Delete, "", "inherited off"),
            (Set, "append", "own append"),
            (Delete, "", "inherited append"),
            (Reset, "", "unset"),
        ] {
            assert_eq!(step(&mut layers, MODE, operation, value), expected, "{operation:?} {value}");
        }
        assert!(layers.stored.is_empty());
    }

    #[test]
    fn a_mirror_topic_keeps_what_was_copied_but_not_its_throttles() {
        const THROTTLE: &str = "leader.replication.throttled.replicas";
        let stored = [("cleanup.policy", "compact"), (THROTTLE, "*")];
        let mut layers = TopicLayers { is_mirrored: true, ..unmarked(&stored) };
        assert_eq!(step(&mut layers, "cleanup.policy", Delete, ""), "inherited compact");
        assert_eq!(step(&mut layers, THROTTLE, Delete, ""), "unset");
    }

    #[test]
    fn changes_by_a_release_without_layers_prevail_over_the_marks() {
        let mut layers = unmarked(&[]);
        step(&mut layers, RETENTION, Inherit, "10");
        assert_eq!(step(&mut layers, "ottla.inherited.retention.ms", Delete, ""), "own 10");
        layers.stored.set(RETENTION, Some("30"));
        assert!(!layers.is_inherited(RETENTION));
        layers.stored.set(RETENTION, None);
        assert_eq!(step(&mut layers, RETENTION, Delete, ""), "unset");
    }
}
