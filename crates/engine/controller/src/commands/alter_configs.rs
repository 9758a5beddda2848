//! Sets, extends and removes configuration of topics, brokers, groups and client metrics.

use std::collections::BTreeSet;

use metadata::{
    ConfigImage, ConfigResource, ConfigResourceKind, ELIGIBLE_LEADER_REPLICAS_VERSION, METADATA_VERSION,
    MetadataImage, MetadataRecord, MetadataVersion, MinIsrMode,
};
use model::{ApiError, BrokerId, ErrorCode};
use protocol::records::metadata::config_record::ConfigRecord;

pub use crate::config_operation::ConfigOperation;
use crate::config_rules::ConfigRules;
use crate::partition_change::{change_all, image_with};
use crate::topic_layers::TopicLayers;

/// One change of one setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigChange {
    pub name: String,
    pub operation: ConfigOperation,
    pub value: Option<String>,
}

/// The cluster state against which a change is validated.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Nodes<'a> {
    pub(crate) image: &'a MetadataImage,
    /// The quorum's voters. A controller-only node is configured in the same way as a broker.
    pub(crate) controllers: &'a [BrokerId],
}

pub(crate) type Alter = fn(
    &Nodes<'_>,
    &ConfigResource,
    &[ConfigChange],
    &dyn ConfigRules,
) -> Result<Vec<MetadataRecord>, ApiError>;

/// Changes only the named settings.
pub(crate) fn incremental(
    nodes: &Nodes<'_>,
    resource: &ConfigResource,
    changes: &[ConfigChange],
    rules: &dyn ConfigRules,
) -> Result<Vec<MetadataRecord>, ApiError> {
    let old = nodes.current(resource)?;
    let mut new = Draft::new(nodes.image, rules, resource, &old);
    for change in changes {
        let name = change.name.as_str();
        let value = match change.operation {
            ConfigOperation::Set | ConfigOperation::Inherit => change.value.clone(),
            ConfigOperation::Delete | ConfigOperation::Reset => None,
            ConfigOperation::Append | ConfigOperation::Subtract => {
                let set = new.stored().get(name).map(str::to_owned);
                let set = set.or_else(|| rules.default_value(resource, name));
                Some(changed_list(resource, change, &set.unwrap_or_default(), rules)?)
            }
        };
        // Like Kafka, allow the deletion of keys that are unknown or not set.
        if value.is_some() {
            rules.validate(resource, name, value.as_deref())?;
        }
        new.change(name, change.operation, value.as_deref());
    }
    finish(nodes.image, resource, changes, [&old, new.stored()], rules)
}

/// Replaces the resource's own settings with the given ones.
pub(crate) fn replace(
    nodes: &Nodes<'_>,
    resource: &ConfigResource,
    changes: &[ConfigChange],
    rules: &dyn ConfigRules,
) -> Result<Vec<MetadataRecord>, ApiError> {
    let old = nodes.current(resource)?;
    let mut new = Draft::new(nodes.image, rules, resource, &old);
    let named: BTreeSet<&str> = changes.iter().map(|change| change.name.as_str()).collect();
    for (name, _) in old.iter().filter(|(name, _)| !named.contains(name)) {
        new.change(name, ConfigOperation::Delete, None);
    }
    for change in changes {
        rules.validate(resource, &change.name, change.value.as_deref())?;
        new.change(&change.name, ConfigOperation::Set, change.value.as_deref());
    }
    // This request must repeat every value that is to stay, so that is no choice of the operator's.
    let changed: Vec<_> =
        changes.iter().filter(|it| old.get(&it.name) != it.value.as_deref()).cloned().collect();
    finish(nodes.image, resource, &changed, [&old, new.stored()], rules)
}

/// The settings of a resource while they are being changed.
enum Draft {
    Topic(TopicLayers),
    Other(ConfigImage),
}

impl Draft {
    fn new(
        image: &MetadataImage,
        rules: &dyn ConfigRules,
        resource: &ConfigResource,
        old: &ConfigImage,
    ) -> Self {
        match resource.kind {
            ConfigResourceKind::Topic => Self::Topic(TopicLayers::of(image, rules, &resource.name)),
            _ => Self::Other(old.clone()),
        }
    }

    fn change(&mut self, name: &str, operation: ConfigOperation, value: Option<&str>) {
        match self {
            Self::Topic(layers) => layers.change(name, operation, value),
            Self::Other(settings) => settings.set(name, value),
        }
    }

    fn stored(&self) -> &ConfigImage {
        match self {
            Self::Topic(layers) => layers.stored(),
            Self::Other(settings) => settings,
        }
    }
}

/// Returns the records that remove all settings of a resource.
pub(crate) fn remove_all(image: &MetadataImage, resource: &ConfigResource) -> Vec<MetadataRecord> {
    let set = image.configs(resource).into_iter().flat_map(|configs| configs.iter());
    set.map(|(name, _)| record(resource, name, None)).collect()
}

impl Nodes<'_> {
    /// Checks that a resource exists and returns its settings.
    fn current(&self, resource: &ConfigResource) -> Result<ConfigImage, ApiError> {
        let Self { image, controllers } = self;
        let name = &*resource.name;
        let refuse = |message: &str| Err(ApiError::new(ErrorCode::InvalidRequest, message));
        match resource.kind {
            ConfigResourceKind::Topic if name.is_empty() => {
                return refuse("Default topic resources are not allowed.");
            }
            ConfigResourceKind::Group if name.is_empty() => {
                return refuse("Default group resources are not allowed.");
            }
            ConfigResourceKind::ClientMetrics if name.is_empty() => {
                return refuse("Subscription name can't be empty");
            }
            ConfigResourceKind::Topic if image.topic(name).is_none() => {
                let message = format!("The topic '{name}' does not exist.");
                return Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message));
            }
            ConfigResourceKind::Broker if !name.is_empty() => {
                let id: i32 = name.parse().map_err(|_| {
                    ApiError::new(
                        ErrorCode::InvalidRequest,
                        format!("Invalid broker name {name}: not a number."),
                    )
                })?;
                if image.broker(BrokerId(id)).is_none() && !controllers.contains(&BrokerId(id)) {
                    let message = format!("No node with id {id} found.");
                    return Err(ApiError::new(ErrorCode::BrokerIdNotRegistered, message));
                }
            }
            _ => {}
        }
        Ok(image.configs(resource).cloned().unwrap_or_default())
    }
}

fn changed_list(
    resource: &ConfigResource,
    change: &ConfigChange,
    set: &str,
    rules: &dyn ConfigRules,
) -> Result<String, ApiError> {
    let name = &change.name;
    if !rules.is_list(resource.kind, name) {
        let operation = if change.operation == ConfigOperation::Append { "APPEND to" } else { "SUBTRACT to" };
        let message = format!("Can't {operation} key {name} because its type is not LIST.");
        return Err(ApiError::new(ErrorCode::InvalidConfig, message));
    }
    let parts = |text: &str| -> Vec<String> {
        text.split(',').map(str::trim).filter(|part| !part.is_empty()).map(str::to_owned).collect()
    };
    let mut list = parts(set);
    let changed = parts(change.value.as_deref().unwrap_or_default());
    if change.operation == ConfigOperation::Append {
        let mut present: BTreeSet<String> = list.iter().cloned().collect();
        list.extend(changed.into_iter().filter(|part| present.insert(part.clone())));
    } else {
        let removed: BTreeSet<String> = changed.into_iter().collect();
        list.retain(|part| !removed.contains(part));
    }
    Ok(list.join(","))
}

fn finish(
    image: &MetadataImage,
    resource: &ConfigResource,
    changes: &[ConfigChange],
    [old, new]: [&ConfigImage; 2],
    rules: &dyn ConfigRules,
) -> Result<Vec<MetadataRecord>, ApiError> {
    // Another release may have stored a setting that is invalid now, such as a key that Kafka 4.0 removed. It must not block other changes.
    // Broker settings are validated by comparing old and new values, so none is left out.
    let is_obsolete = |name: &str, value: &str| {
        resource.kind != ConfigResourceKind::Broker
            && old.get(name) == Some(value)
            && rules.validate(resource, name, Some(value)).is_err()
    };
    let is_mark = |name: &str| resource.kind == ConfigResourceKind::Topic && TopicLayers::is_mark(name);
    let list: Vec<_> =
        new.iter().filter(|(name, value)| !is_mark(name) && !is_obsolete(name, value)).collect();
    rules.validate_together(image, resource, &list)?;
    check_min_insync_replicas(image, resource, old, new)?;
    check_cordons(image, resource, old, new)?;
    let removed = old.iter().filter(|(name, _)| new.get(name).is_none());
    let removed = removed.map(|(name, _)| record(resource, name, None));
    let set = new.iter().filter(|(name, value)| old.get(name) != Some(*value));
    let mut records: Vec<_> =
        removed.chain(set.map(|(name, value)| record(resource, name, Some(value)))).collect();
    if *resource == ConfigResource::default_broker() {
        records.extend(min_isr_mode_after(image, changes, new).map(MinIsrMode::record));
    }
    Ok(records)
}

/// Returns the new mode, if these cluster-wide settings change it. An operator's 1 must be told from the one that was stored unasked.
fn min_isr_mode_after(
    image: &MetadataImage,
    changes: &[ConfigChange],
    new: &ConfigImage,
) -> Option<MinIsrMode> {
    let is_named = changes.iter().any(|change| change.name == MIN_INSYNC_REPLICAS);
    let is_now_one = new.get(MIN_INSYNC_REPLICAS).is_some_and(is_one);
    match image.min_isr_mode() {
        MinIsrMode::Explicit => (!is_now_one).then_some(MinIsrMode::Plain),
        MinIsrMode::Plain | MinIsrMode::Automatic => (is_named && is_now_one).then_some(MinIsrMode::Explicit),
    }
}

pub(super) fn is_one(text: &str) -> bool {
    text.trim().parse() == Ok(1)
}

pub(super) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";
pub(super) const CORDONED_LOG_DIRS: &str = "cordoned.log.dirs";

/// Refuses to set cordons while `metadata.version` has no records for them.
fn check_cordons(
    image: &MetadataImage,
    resource: &ConfigResource,
    old: &ConfigImage,
    new: &ConfigImage,
) -> Result<(), ApiError> {
    let is_set = new.get(CORDONED_LOG_DIRS).is_some_and(|value| old.get(CORDONED_LOG_DIRS) != Some(value));
    let is_supported = image.feature_level(METADATA_VERSION) >= MetadataVersion::CORDONED_LOG_DIRS;
    if resource.kind != ConfigResourceKind::Broker || !is_set || is_supported {
        return Ok(());
    }
    let message = "cordoned.log.dirs requires metadata.version 4.3-IV0 or later; raise it with kafka-features.sh upgrade.";
    Err(ApiError::new(ErrorCode::InvalidConfig, message))
}

/// Eligible leader replicas (ELR) require one cluster-wide `min.insync.replicas`.
fn check_min_insync_replicas(
    image: &MetadataImage,
    resource: &ConfigResource,
    old: &ConfigImage,
    new: &ConfigImage,
) -> Result<(), ApiError> {
    let (before, after) = (old.get(MIN_INSYNC_REPLICAS), new.get(MIN_INSYNC_REPLICAS));
    let keeps_eligible = image.feature_level(ELIGIBLE_LEADER_REPLICAS_VERSION) > 0;
    if !keeps_eligible || resource.kind != ConfigResourceKind::Broker || before == after {
        return Ok(());
    }
    let refuse = |message: &str| Err(ApiError::new(ErrorCode::InvalidConfig, message));
    if !resource.name.is_empty() {
        return refuse("Broker-level min.insync.replicas cannot be altered while ELR is enabled.");
    }
    if after.is_none() {
        return refuse("Cluster-level min.insync.replicas cannot be removed while ELR is enabled.");
    }
    Ok(())
}

/// Returns the records needed to enable ELR: they set a cluster-wide `min.insync.replicas` and remove
/// per-broker values.
pub(crate) fn one_min_insync_replicas(image: &MetadataImage, rules: &dyn ConfigRules) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    for (resource, configs) in image.config_resources() {
        // The mode of the minimum is stored under this key too, in a resource that is no broker's.
        let is_one_broker =
            resource.kind == ConfigResourceKind::Broker && resource.name.parse::<i32>().is_ok();
        if is_one_broker && configs.get(MIN_INSYNC_REPLICAS).is_some() {
            records.push(record(resource, MIN_INSYNC_REPLICAS, None));
        }
    }
    let cluster = ConfigResource::default_broker();
    if image.configs(&cluster).and_then(|configs| configs.get(MIN_INSYNC_REPLICAS)).is_none() {
        // The value for a topic without overrides.
        let value = rules.topic_rules(image, "").min_insync_replicas.for_factor(1).to_string();
        records.push(record(&cluster, MIN_INSYNC_REPLICAS, Some(&value)));
    }
    records
}

/// Returns the changes that clear eligible leader replicas which become obsolete because these records lower
/// `min.insync.replicas`.
pub(crate) fn eligible_after(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    records: &[MetadataRecord],
) -> Vec<MetadataRecord> {
    let is_minimum = |record: &MetadataRecord| match record {
        MetadataRecord::Config(record) => record.name == MIN_INSYNC_REPLICAS,
        _ => false,
    };
    if image.feature_level(ELIGIBLE_LEADER_REPLICAS_VERSION) < 1 || !records.iter().any(is_minimum) {
        return Vec::new();
    }
    let after = image_with(image, records);
    change_all(&after, rules, |partition| !partition.elr.is_empty(), |change| change)
}

pub(super) fn record(resource: &ConfigResource, name: &str, value: Option<&str>) -> MetadataRecord {
    let record = ConfigRecord {
        resource_type: resource.kind.id(),
        resource_name: (&*resource.name).into(),
        name: name.into(),
        value: value.map(Into::into),
        ..ConfigRecord::default()
    };
    record.into()
}
