//! Creates and protects `_schemas`. It holds the schema registry's state, without which the records that refer to
//! its schemas cannot be decoded.
//!
//! The topic setting `ottla.registry.protect=false` lifts the protection.

use config::keys::topic;
use config::{Config, TopicConfig};
use controller::NewTopic;
use metadata::{ConfigImage, ConfigResource, MetadataImage};
use model::{ApiError, BrokerId, ErrorCode};

use crate::topics::{self, SCHEMAS};

/// The controller adds replicas up to this number as brokers join.
pub const REPLICATION_FACTOR: i16 = 3;
/// Fits the largest schema, together with the other records of its change.
const MESSAGE_BYTES_MAX: i32 = 8 << 20;
const COMPACT: &str = "compact";

/// Describes the topic, with at most one replica per broker.
#[must_use]
pub fn new_topic(image: &MetadataImage) -> NewTopic {
    let setting = |name: &str, value: &dyn ToString| (name.to_owned(), Some(value.to_string()));
    NewTopic {
        partitions: 1,
        replication_factor: topics::replication_factor(image, REPLICATION_FACTOR),
        configs: vec![
            setting(topic::CLEANUP_POLICY, &COMPACT),
            setting(topic::UNCLEAN_LEADER_ELECTION_ENABLE, &false),
            setting(topic::MAX_MESSAGE_BYTES, &MESSAGE_BYTES_MAX),
            // An id that a power loss took back would be assigned again.
            setting(topic::FLUSH_MESSAGES, &1),
        ],
        ..NewTopic::with_defaults(SCHEMAS.into())
    }
}

/// Returns whether `name` is this topic, and its protection is on.
#[must_use]
pub fn is_protected(image: &MetadataImage, name: &str) -> bool {
    name == SCHEMAS && image.configs(&ConfigResource::topic(SCHEMAS)).is_none_or(protects)
}

fn protects(overrides: &ConfigImage) -> bool {
    overrides
        .get(topic::OTTLA_REGISTRY_PROTECT)
        .is_none_or(|value| !value.trim().eq_ignore_ascii_case("false"))
}

/// Returns whether the topic itself sets `cleanup.policy=compact`, so that no broker default can change it.
#[must_use]
pub fn is_compaction_pinned(image: &MetadataImage) -> bool {
    let overrides = image.configs(&ConfigResource::topic(SCHEMAS));
    overrides.and_then(|it| it.get(topic::CLEANUP_POLICY)).is_some_and(|policy| policy.trim() == COMPACT)
}

/// Checks new settings of the topic. Creating it with any settings is allowed, because mirroring tools may set
/// them afterwards, and so is keeping a policy that was already unsafe.
///
/// # Errors
/// The change would let retention delete schemas.
pub fn check_settings(config: &Config, image: &MetadataImage, after: &ConfigImage) -> Result<(), ApiError> {
    if image.topic(SCHEMAS).is_none() || !protects(after) {
        return Ok(());
    }
    let (dynamic, none) = (image.dynamic_broker_configs(BrokerId(config.node_id())), ConfigImage::default());
    let before = image.configs(&ConfigResource::topic(SCHEMAS)).unwrap_or(&none);
    let [before, after] = [before, after]
        .map(|overrides| TopicConfig::new(config, &dynamic, overrides).list(topic::CLEANUP_POLICY));
    if after == before || after == [COMPACT] {
        return Ok(());
    }
    Err(refusal(
        ErrorCode::InvalidConfig,
        &format!("its cleanup.policy must be compact, not {}", after.join(",")),
    ))
}

/// # Errors
/// `name` is this topic, and it is protected.
pub fn check_deletion(image: &MetadataImage, name: &str) -> Result<(), ApiError> {
    if is_protected(image, name) {
        Err(refusal(ErrorCode::PolicyViolation, "it cannot be deleted"))
    } else {
        Ok(())
    }
}

/// # Errors
/// `name` is this topic, and it is protected. A registry reads only the first partition.
pub fn check_growth(image: &MetadataImage, name: &str) -> Result<(), ApiError> {
    if is_protected(image, name) {
        return Err(refusal(ErrorCode::PolicyViolation, "it cannot have more partitions"));
    }
    Ok(())
}

fn refusal(code: ErrorCode, rule: &str) -> ApiError {
    let message = format!(
        "{SCHEMAS} holds the schemas without which records cannot be decoded: {rule}. To do it anyway, first run \
         `ottla config set topic:{SCHEMAS} {}=false`.",
        topic::OTTLA_REGISTRY_PROTECT.name()
    );
    ApiError::new(code, message)
}
