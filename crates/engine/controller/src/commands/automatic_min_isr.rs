//! Turns the automatic `min.insync.replicas` on and off.
//!
//! The controller takes a replica that leaves an ISR below the minimum for complete, so its minimum must never exceed the leader's. A
//! leader of release 0.5 knows only the stored value. The mode is therefore part of the metadata, and the controller also
//! disregards it while such a broker is registered.

use metadata::{BrokerImage, ConfigImage, ConfigResource, MetadataImage, MinIsr, MinIsrMode};
use protocol::FeatureLevel;

use super::alter_configs::{MIN_INSYNC_REPLICAS, eligible_after, is_one};
use crate::config_rules::ConfigRules;
use crate::decision::Decision;

/// Returns the minimum on which the controller may rely for a topic with these overrides.
#[must_use]
pub fn for_elections(image: &MetadataImage, overrides: &ConfigImage, configured: MinIsr) -> MinIsr {
    match image.min_isr(overrides, configured) {
        MinIsr::Automatic if !image.brokers().all(|it| it.has_level(FeatureLevel::SAFE_DEFAULTS)) => {
            configured
        }
        minimum => minimum,
    }
}

/// Returns the mode to which the cluster should change now, if any. `is_one_here` is whether this node's file sets the minimum to 1.
pub(crate) fn due_mode(image: &MetadataImage, is_one_here: bool) -> Option<MinIsrMode> {
    let stored = image.configs(&ConfigResource::default_broker()).and_then(|it| it.get(MIN_INSYNC_REPLICAS));
    let is_wanted = !is_one_here
        && stored.is_none_or(is_one)
        && image.brokers().all(|broker| takes_automatic_minimum(image, broker));
    match image.min_isr_mode() {
        MinIsrMode::Automatic if !is_wanted => Some(MinIsrMode::Plain),
        MinIsrMode::Plain if is_wanted && !would_stop_writes(image) => Some(MinIsrMode::Automatic),
        _ => None,
    }
}

/// Changes to the [`due_mode`], and returns it.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    is_one_here: bool,
) -> Decision<Option<MinIsrMode>> {
    let answer = due_mode(image, is_one_here);
    let mut records: Vec<_> = answer.iter().map(|mode| mode.record()).collect();
    records.extend(eligible_after(image, rules, &records));
    Decision { records, answer }
}

/// A broker that has the feature registers its `min.insync.replicas` only if its file sets one.
fn takes_automatic_minimum(image: &MetadataImage, broker: &BrokerImage) -> bool {
    let dynamic = image.dynamic_broker_configs(broker.id).broker;
    broker.has_level(FeatureLevel::SAFE_DEFAULTS)
        && ![&broker.topic_defaults, &dynamic]
            .iter()
            .any(|it| it.get(MIN_INSYNC_REPLICAS).is_some_and(is_one))
}

/// Returns whether a partition takes writes that the automatic minimum would refuse.
fn would_stop_writes(image: &MetadataImage) -> bool {
    let has_own_minimum = |name: &str| {
        image.configs(&ConfigResource::topic(name)).is_some_and(|it| it.get(MIN_INSYNC_REPLICAS).is_some())
    };
    image.topics().any(|topic| {
        let mut led = topic.partitions.iter().filter(|partition| partition.leader.is_some());
        led.any(|partition| partition.isr.len() < partition.effective_min_isr(MinIsr::Automatic))
            && !has_own_minimum(&topic.name)
    })
}
