//! Topic name validation, and the names and replication factor of internal topics.

use config::{Config, CruiseControlConfig, keys};
use controller::{accepts_replicas, automatic_replication_factor};
use metadata::MetadataImage;

/// Longest topic name, in bytes: with `-<partition>` and a suffix it must fit into a file name.
const TOPIC_NAME_LEN_MAX: usize = 249;
/// Topics that clients may read but not write.
const INTERNAL: [&str; 3] = [CONSUMER_OFFSETS, TRANSACTION_STATE, SHARE_GROUP_STATE];

/// The topic of groups and their committed offsets.
pub const CONSUMER_OFFSETS: &str = "__consumer_offsets";
/// The topic of transaction state.
pub const TRANSACTION_STATE: &str = "__transaction_state";
/// The topic of share partition state.
pub const SHARE_GROUP_STATE: &str = "__share_group_state";
/// The topic that describes remote storage. Clients may write to it, since brokers may write to it as
/// ordinary clients.
pub const REMOTE_LOG_METADATA: &str = "__remote_log_metadata";
/// The topic of the schema registry. Clients may write to it, since mirrors and other registries do.
pub const SCHEMAS: &str = "_schemas";
/// The controllers' metadata log, which is not a regular topic.
pub const CLUSTER_METADATA: &str = "__cluster_metadata";

#[must_use]
pub fn is_internal(name: &str) -> bool {
    INTERNAL.contains(&name)
}

/// Returns whether a topic may use remote storage. The remote log metadata and the coordinators' topics may
/// not.
#[must_use]
pub fn may_be_tiered(name: &str) -> bool {
    name != REMOTE_LOG_METADATA && !is_internal(name)
}

/// Returns `wanted`, capped at the number of unfenced brokers that accept new replicas.
#[must_use]
pub fn replication_factor(image: &MetadataImage, wanted: i16) -> i16 {
    let alive = image.brokers().filter(|broker| !broker.fenced && accepts_replicas(image, broker)).count();
    wanted.min(i16::try_from(alive.max(1)).unwrap_or(i16::MAX))
}

/// Returns the replication factor of a topic that a broker creates for its users: `wanted` or the default, whichever is higher, as far as
/// there are brokers. Fenced brokers count, so that a restart at the wrong moment does not leave the topic with fewer replicas for good.
#[must_use]
pub fn at_least_default_factor(config: &Config, image: &MetadataImage, wanted: i16) -> i16 {
    let brokers = image.brokers().filter(|broker| accepts_replicas(image, broker)).count();
    let default = config.default_replication_factor().unwrap_or_else(|| automatic_replication_factor(image));
    wanted.max(default).min(i16::try_from(brokers).unwrap_or(i16::MAX)).max(1)
}

/// Returns the factor with which to request `replicas`. One replica in a cluster of one broker is left to the default, so that it does not
/// count as somebody's choice when the cluster grows.
#[must_use]
pub fn requested_factor(config: &Config, replicas: i16) -> i16 {
    if replicas == 1 && config.default_replication_factor().is_none() { -1 } else { replicas }
}

/// Returns whether this node writes its audit log to the topic.
#[must_use]
pub fn is_audit_topic(config: &Config, name: &str) -> bool {
    config.get_str(keys::OTTLA_AUDIT) == "topic" && config.get_str(keys::OTTLA_AUDIT_TOPIC) == name
}

/// Returns whether clients see the topic as internal, so that tools which delete unlisted topics skip it.
#[must_use]
pub fn is_listed_as_internal(config: &Config, name: &str) -> bool {
    is_internal(name) || is_audit_topic(config, name)
}

/// Returns whether a topic may validate its records against the schema registry. Those that brokers write to may not.
#[must_use]
pub fn may_validate_schemas(config: &Config, name: &str) -> bool {
    !written_by_brokers(config).iter().any(|topic| topic == name)
}

/// Returns the topics that brokers write their own records to.
#[must_use]
pub fn written_by_brokers(config: &Config) -> Vec<String> {
    let audit = Some(config.get_str(keys::OTTLA_AUDIT_TOPIC)).filter(|name| is_audit_topic(config, name));
    INTERNAL
        .into_iter()
        .chain([SCHEMAS, REMOTE_LOG_METADATA])
        .map(str::to_owned)
        .chain([CruiseControlConfig::new(config).topic])
        .chain(audit)
        .collect()
}

/// # Errors
/// The name is invalid. The message matches Kafka's.
pub fn validate_topic_name(name: &str) -> Result<(), String> {
    if name.is_empty() {
        return Err("Topic name is invalid: the empty string is not allowed".to_owned());
    }
    if name == "." || name == ".." {
        return Err(format!("Topic name is invalid: '{name}' is not allowed"));
    }
    if name.len() > TOPIC_NAME_LEN_MAX {
        return Err(format!(
            "Topic name is invalid: the length of '{name}' is longer than the max allowed length {TOPIC_NAME_LEN_MAX}"
        ));
    }
    if !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte)) {
        return Err(format!(
            "Topic name is invalid: '{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use metadata::{NodeState, node_state_record};
    use model::{BrokerId, Millis, Offset};
    use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;

    use super::*;

    #[test]
    fn a_decommissioning_broker_does_not_count_towards_the_replication_factor() {
        let mut image = MetadataImage::default();
        let register = |broker_id| RegisterBrokerRecord { broker_id, fenced: false, ..Default::default() };
        image.apply(&[1, 2, 3].map(|id| register(id).into()), Offset(1)).unwrap();
        assert_eq!(replication_factor(&image, 3), 3);
        let state =
            NodeState::Decommissioning { since: Millis(0), replicas_at_start: 0, bytes_per_second: None };
        image.apply(&[node_state_record(BrokerId(3), Some(&state))], Offset(2)).unwrap();
        assert_eq!(replication_factor(&image, 3), 2);
    }

    #[test]
    fn names_are_checked_as_kafka_checks_them() {
        let long = "x".repeat(250);
        assert!(["a", "a.b_c-D9", &long[1..]].into_iter().all(|name| validate_topic_name(name).is_ok()));
        assert!(
            ["", ".", "..", "a b", "ä", "a/b", &long]
                .into_iter()
                .all(|name| validate_topic_name(name).is_err())
        );
    }
}
