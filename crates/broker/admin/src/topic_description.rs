//! The settings of a topic, as DescribeConfigs and CreateTopics report them.

use config::{DescribedConfig, TopicConfig, describe_topic, keys};
use metadata::{ConfigImage, MinIsr};
use node::Node;

/// Describes a topic with these overrides. `factor` returns the smallest replication factor of its partitions, which decides an automatic
/// `min.insync.replicas`.
pub(crate) fn describe(
    node: &Node,
    overrides: &ConfigImage,
    factor: impl FnOnce() -> usize,
) -> Vec<DescribedConfig> {
    let image = node.image();
    let dynamic = image.dynamic_broker_configs(node.node_id);
    let mut described = describe_topic(&node.config, &dynamic, overrides);
    let minimum = image.min_isr(overrides, TopicConfig::new(&node.config, &dynamic, overrides).min_isr());
    if minimum == MinIsr::Automatic
        && let Some(entry) =
            described.iter_mut().find(|it| it.name == keys::topic::MIN_INSYNC_REPLICAS.name())
    {
        entry.value = Some(minimum.for_factor(factor()).to_string());
        entry.synonyms.iter_mut().for_each(|synonym| synonym.value.clone_from(&entry.value));
    }
    described
}
