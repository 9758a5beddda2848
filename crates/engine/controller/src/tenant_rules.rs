//! Applies the tenants' rules in the commands that change topics, and finds existing topics that break them.
//!
//! Only values that change are checked, so an existing violation blocks no other change.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;

use metadata::{ConfigImage, ConfigResource, ConfigResourceKind, MetadataImage, MetadataRecord, TopicImage};
use model::{ApiError, BrokerId, ErrorCode};
use security::acl::ResourceType;
use tenancy::api::TenantReport;
use tenancy::{PARTITIONS, Policy, REPLICAS, Tenant, as_table_name};

use crate::config_rules::ConfigRules;

const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
const TABLE_MODE: &str = "ottla.table.mode";
const TABLE_NAME: &str = "ottla.table.name";

/// The rules of all tenants, for the duration of one command or report.
pub struct TenantRules<'a> {
    pub(crate) image: &'a MetadataImage,
    pub(crate) config: &'a dyn ConfigRules,
    is_enforced: bool,
    reserved: Vec<String>,
    /// Partitions by tenant, including those that this command has already added.
    used: RefCell<BTreeMap<&'a str, usize>>,
    broker_defaults: OnceCell<Vec<BrokerDefaults>>,
}

/// The settings that topics inherit on some brokers.
struct BrokerDefaults {
    /// The first broker that has them, or `None` if they are this node's.
    broker: Option<BrokerId>,
    settings: ConfigImage,
}

impl std::fmt::Debug for TenantRules<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TenantRules").finish_non_exhaustive()
    }
}

fn violation(message: String) -> ApiError {
    ApiError::new(ErrorCode::PolicyViolation, message)
}

impl<'a> TenantRules<'a> {
    #[must_use]
    pub fn new(image: &'a MetadataImage, config: &'a dyn ConfigRules) -> Self {
        let is_enforced = image.tenants().count() > 0;
        let reserved = if is_enforced { config.reserved_topics() } else { Vec::new() };
        Self {
            image,
            config,
            is_enforced,
            reserved,
            used: RefCell::default(),
            broker_defaults: OnceCell::new(),
        }
    }

    /// Returns rules that allow everything, for the topics that a mirror creates.
    pub(crate) fn waived(image: &'a MetadataImage, config: &'a dyn ConfigRules) -> Self {
        Self { is_enforced: false, ..Self::new(image, config) }
    }

    /// Returns `None` for a topic that is exempt: the brokers' own, the read-only topic of a mirror, and the topic in which
    /// a failback saves records that the mirror never copied.
    fn policy(&self, topic: &str) -> Option<Policy<'a>> {
        let applies = self.is_enforced
            && !self.reserved.iter().any(|name| name == topic)
            && [topic, topic.trim_end_matches(".unmirrored")]
                .iter()
                .all(|topic| self.image.read_only_topic(topic).is_none());
        applies.then(|| Policy::of(self.image.tenants(), topic))
    }

    /// Returns the settings that a new topic gets unless it has its own.
    #[must_use]
    pub fn defaults(&self, topic: &str) -> Vec<(&'a str, &'a str)> {
        self.policy(topic).map_or_default(|policy| policy.defaults())
    }

    /// Checks a new topic, and counts its partitions.
    pub(crate) fn create(
        &self,
        topic: &str,
        (partitions, replicas): (usize, usize),
        settings: &ConfigImage,
    ) -> Result<(), ApiError> {
        let Some(policy) = self.policy(topic) else { return Ok(()) };
        if let Some(first) =
            self.violations(&policy, topic, (partitions, replicas), settings).into_iter().next()
        {
            return Err(violation(first));
        }
        self.add_partitions(topic, partitions)
    }

    /// Checks that a topic may grow to `count` partitions, and counts the new ones.
    pub(crate) fn grow(&self, topic: &TopicImage, count: usize) -> Result<(), ApiError> {
        self.check(&topic.name, PARTITIONS, count)?;
        self.add_partitions(&topic.name, count.saturating_sub(topic.partitions.len()))
    }

    /// Checks the rule for the number of partitions or replicas.
    pub(crate) fn check(&self, topic: &str, key: &str, count: usize) -> Result<(), ApiError> {
        self.policy(topic).map_or(Ok(()), |policy| policy.check(key, &count.to_string()).map_err(violation))
    }

    /// Counts new partitions, unless they exceed the tenant's total.
    pub(crate) fn add_partitions(&self, topic: &str, added: usize) -> Result<(), ApiError> {
        let Some((policy, tenant)) =
            self.policy(topic).and_then(|policy| Some((policy, policy.total_limited_by()?)))
        else {
            return Ok(());
        };
        let mut used = self.used.borrow_mut();
        let used = used
            .entry(&tenant.name)
            .or_insert_with(|| self.topics(tenant).map(|(topic, _)| topic.partitions.len()).sum());
        policy.check_total(*used + added).map_err(violation)?;
        *used += added;
        Ok(())
    }

    pub(crate) fn check_deletion(&self, topic: &str) -> Result<(), ApiError> {
        self.policy(topic).map_or(Ok(()), |policy| policy.check_deletion().map_err(violation))
    }

    /// Checks the records that change the settings of one resource.
    pub(crate) fn check_settings(
        &self,
        resource: &ConfigResource,
        records: &[MetadataRecord],
    ) -> Result<(), ApiError> {
        if !self.is_enforced {
            return Ok(());
        }
        let before = self.image.configs(resource).cloned().unwrap_or_default();
        let mut after = before.clone();
        for record in records {
            if let MetadataRecord::Config(record) = record {
                after.set(&record.name, record.value.as_deref());
            }
        }
        let name = &*resource.name;
        let checked = match (resource.kind, after.get(DEAD_LETTER_TOPIC)) {
            (ConfigResourceKind::Topic, _) => self.check_topic_settings(name, &before, &after),
            (ConfigResourceKind::Group, Some(topic)) if before.get(DEAD_LETTER_TOPIC) != Some(topic) => {
                self.check_dead_letters(name, topic.trim())
            }
            _ => Ok(()),
        };
        checked.map_err(violation)
    }

    fn check_topic_settings(
        &self,
        topic: &str,
        before: &ConfigImage,
        after: &ConfigImage,
    ) -> Result<(), String> {
        if table_name(topic, before) != table_name(topic, after) {
            self.check_table(topic, after)?;
        }
        let Some(policy) = self.policy(topic) else { return Ok(()) };
        policy.limited_settings().try_for_each(|key| self.check_setting(&policy, key, Some(before), after))
    }

    /// Checks a setting's effective value on every broker, because a replica can move to any. A value that is as it was `before` passes.
    fn check_setting(
        &self,
        policy: &Policy<'_>,
        key: &str,
        before: Option<&ConfigImage>,
        after: &ConfigImage,
    ) -> Result<(), String> {
        self.broker_defaults().iter().try_for_each(|defaults| {
            let value_with =
                |overrides| self.config.topic_value(&defaults.settings, overrides, key).unwrap_or_default();
            let value = value_with(after);
            if before.is_some_and(|before| value_with(before) == value) {
                return Ok(());
            }
            policy.check(key, &value).map_err(|reason| match (after.get(key), defaults.broker) {
                (None, Some(broker)) => format!("{reason} (the default of broker {broker})"),
                _ => reason,
            })
        })
    }

    /// Returns the distinct defaults of the brokers that report theirs. If none does, this node's stand in.
    fn broker_defaults(&self) -> &[BrokerDefaults] {
        self.broker_defaults.get_or_init(|| {
            let mut distinct: Vec<BrokerDefaults> = Vec::new();
            for broker in self.image.brokers().filter(|broker| !broker.topic_defaults.is_empty()) {
                let settings = self.config.topic_defaults(self.image, Some(broker));
                if distinct.iter().all(|known| known.settings != settings) {
                    distinct.push(BrokerDefaults { broker: Some(broker.id), settings });
                }
            }
            if distinct.is_empty() {
                distinct.push(BrokerDefaults {
                    broker: None,
                    settings: self.config.topic_defaults(self.image, None),
                });
            }
            distinct
        })
    }

    /// Brokers write dead letters without an ACL, so they must stay with the group's tenant.
    fn check_dead_letters(&self, group: &str, topic: &str) -> Result<(), String> {
        let tenants = self.image.tenants();
        match (tenants.of(ResourceType::Group, group), tenants.of(ResourceType::Topic, topic)) {
            (Some(own), _) if !topic.is_empty() && !topic.starts_with(&own.dead_letter_prefix()) => {
                Err(format!(
                    "tenant {} allows a dead-letter topic that starts with {}, not {topic}",
                    own.name,
                    own.dead_letter_prefix()
                ))
            }
            (None, Some(other)) => Err(format!(
                "topic {topic} takes only the dead letters of the groups of tenant {}",
                other.name
            )),
            _ => Ok(()),
        }
    }

    /// Tables share one namespace, so a table's name must belong to the tenant of its topic.
    fn check_table(&self, topic: &str, settings: &ConfigImage) -> Result<(), String> {
        let (tenants, Some(table)) = (self.image.tenants(), table_name(topic, settings)) else {
            return Ok(());
        };
        match (tenants.of(ResourceType::Topic, topic), tenants.of_table(&table)) {
            (Some(own), other) if other != Some(own) => Err(format!(
                "tenant {} allows a table name that starts with {}, not {table}",
                own.name,
                as_table_name(&own.prefix)
            )),
            (None, Some(other)) => Err(format!(
                "the table name {table} belongs to tenant {}: set another {TABLE_NAME}",
                other.name
            )),
            _ => Ok(()),
        }
    }

    fn violations(
        &self,
        policy: &Policy<'_>,
        topic: &str,
        (partitions, replicas): (usize, usize),
        settings: &ConfigImage,
    ) -> Vec<String> {
        let checks = [
            policy.check_name(topic),
            policy.check(PARTITIONS, &partitions.to_string()),
            policy.check(REPLICAS, &replicas.to_string()),
            self.check_table(topic, settings),
        ];
        let of_settings =
            policy.limited_settings().map(|key| self.check_setting(policy, key, None, settings));
        checks.into_iter().chain(of_settings).filter_map(Result::err).collect()
    }

    /// Iterates over the tenant's topics that are not exempt.
    fn topics(&self, tenant: &Tenant) -> impl Iterator<Item = (&'a TopicImage, Policy<'a>)> {
        self.image
            .topics_of_tenant(tenant)
            .into_iter()
            .filter_map(|topic| Some((&**topic, self.policy(&topic.name)?)))
    }

    /// Returns a tenant's usage, with at most `listed_max` violations. It lists only those of topics that are `is_visible`.
    #[must_use]
    pub fn report(
        &self,
        tenant: &Tenant,
        listed_max: usize,
        is_visible: &dyn Fn(&str) -> bool,
    ) -> TenantReport {
        let (mut report, mut last_policy) = (
            TenantReport {
                tenant: tenant.without_revoked_owners(self.image.acls()),
                ..TenantReport::default()
            },
            None,
        );
        let none = ConfigImage::default();
        for (topic, policy) in self.topics(tenant) {
            report.topics += 1;
            report.partitions += topic.partitions.len();
            last_policy = Some(policy);
            let settings = self.image.configs(&ConfigResource::topic(&*topic.name)).unwrap_or(&none);
            let replicas = topic.partitions.first().map_or(0, |partition| partition.target_replicas().len());
            for reason in self.violations(&policy, &topic.name, (topic.partitions.len(), replicas), settings)
            {
                report.violation_count += 1;
                if report.violations.len() < listed_max && is_visible(&topic.name) {
                    report.violations.push(format!("{}: {reason}", topic.name));
                }
            }
        }
        if let Some(Err(reason)) = last_policy.map(|policy| policy.check_total(report.partitions)) {
            report.violation_count += 1;
            report.violations.insert(0, format!("all topics: {reason}"));
        }
        report
    }
}

/// Returns the name of the topic's table, if it has one.
fn table_name(topic: &str, settings: &ConfigImage) -> Option<String> {
    settings.get(TABLE_MODE).filter(|mode| mode.trim() != "off")?;
    Some(as_table_name(
        settings.get(TABLE_NAME).map(str::trim).filter(|name| !name.is_empty()).unwrap_or(topic),
    ))
}
