//! The rules that apply to one topic: those of its tenant, and then those of the default tenant.

use std::collections::BTreeSet;

use security::acl::ResourceType;

use crate::index::{Entry, Tenants};
use crate::rule::{DEFAULT_PREFIX, DELETABLE, EXCEPT, NAME, PARTITIONS_TOTAL, Rule, is_setting, show_value};
use crate::tenant::{Tenant, without_dead_letter_prefix};

/// The rules for one topic. Each error names the tenant, the rule, the allowed values and the refused one.
#[derive(Clone, Copy, Debug)]
pub struct Policy<'a> {
    /// The topic's tenant, or the default tenant if it has none. The topic's partitions count towards its total.
    counted_in: Option<&'a Entry>,
    /// The tenants whose other rules apply, in order of precedence. None apply to a topic that `except` matches.
    layers: [Option<&'a Entry>; 2],
}

impl<'a> Policy<'a> {
    #[must_use]
    pub fn of(tenants: &'a Tenants, topic: &str) -> Self {
        let (own, default) = (tenants.entry_of(ResourceType::Topic, topic), tenants.default_entry());
        let policy = Self { counted_in: own.or(default), layers: [own, default] };
        let is_excepted = policy.rule(EXCEPT).is_some_and(|(_, pattern)| pattern.allows(EXCEPT, topic));
        if is_excepted { Self { layers: [None; 2], ..policy } } else { policy }
    }

    fn rule(&self, key: &str) -> Option<(&'a Tenant, &'a Rule)> {
        self.layers.into_iter().flatten().find_map(|entry| Some((&entry.tenant, entry.rules().get(key)?)))
    }

    fn keys(&self) -> BTreeSet<&'a str> {
        self.layers.into_iter().flatten().flat_map(|entry| entry.rules().keys()).map(String::as_str).collect()
    }

    /// Iterates over the topic settings that have a rule.
    pub fn limited_settings(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        self.keys().into_iter().filter(|key| is_setting(key))
    }

    /// Returns the settings that a new topic gets unless it has its own.
    #[must_use]
    pub fn defaults(&self) -> Vec<(&'a str, &'a str)> {
        let default = |key: &'a str| match (key.strip_prefix(DEFAULT_PREFIX), self.rule(key)) {
            (Some(setting), Some((_, Rule::Value(value)))) => Some((setting, value.as_str())),
            _ => None,
        };
        self.keys().into_iter().filter_map(default).collect()
    }

    /// Checks the number of partitions or replicas, or the effective value of a setting.
    ///
    /// # Errors
    /// The rule for `key` does not allow the value.
    pub fn check(&self, key: &str, value: &str) -> Result<(), String> {
        self.rule(key).map_or(Ok(()), |(tenant, rule)| check(tenant, (key, rule), value))
    }

    /// Checks a topic's name. That of a tenant's dead-letter topic counts without `dlq.`.
    ///
    /// # Errors
    /// It does not match the rule `name`.
    pub fn check_name(&self, topic: &str) -> Result<(), String> {
        self.check(NAME, if self.layers[0].is_some() { without_dead_letter_prefix(topic) } else { topic })
    }

    /// # Errors
    /// The rule `deletable` is false.
    pub fn check_deletion(&self) -> Result<(), String> {
        match self.rule(DELETABLE) {
            Some((tenant, Rule::Value(value))) if value == "false" => {
                Err(format!("tenant {} does not allow deleting topics (deletable=false)", tenant.name))
            }
            _ => Ok(()),
        }
    }

    /// Returns the tenant whose `partitions.total` limits the topic, if any does.
    #[must_use]
    pub fn total_limited_by(&self) -> Option<&'a Tenant> {
        self.counted_in
            .filter(|entry| entry.rules().contains_key(PARTITIONS_TOTAL))
            .map(|entry| &entry.tenant)
    }

    /// # Errors
    /// The tenant may not have this many partitions.
    pub fn check_total(&self, partitions: usize) -> Result<(), String> {
        let rule =
            self.counted_in.and_then(|entry| Some((&entry.tenant, entry.rules().get(PARTITIONS_TOTAL)?)));
        rule.map_or(Ok(()), |(tenant, rule)| check(tenant, (PARTITIONS_TOTAL, rule), &partitions.to_string()))
    }
}

fn check(tenant: &Tenant, (key, rule): (&str, &Rule), value: &str) -> Result<(), String> {
    if rule.allows(key, value) {
        return Ok(());
    }
    let allowed = rule.describe(key, tenant.rules.get(key).map_or("", String::as_str));
    let subject = if key == NAME { "a name" } else { key };
    Err(format!("tenant {} allows {subject} {allowed}, not {}", tenant.name, show_value(key, value)))
}
