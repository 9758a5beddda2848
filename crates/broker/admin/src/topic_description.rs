//! The settings of a topic, as DescribeConfigs and CreateTopics report them.

use config::{ConfigSource, DescribedConfig, Synonym, TopicConfig, describe_topic, keys};
use controller::TopicLayers;
use metadata::MinIsr;
use node::Node;
use protocol::tags::INHERITED_SYNONYM;

/// Kafka has no source for the inherited layer. With this one, tools that apply a file ignore a value, but MirrorMaker still copies it.
const INHERITED_SOURCE: ConfigSource = ConfigSource::DynamicDefaultBroker;
const TENANT_SYNONYM: &str = "ottla.tenant.default.";

/// Describes a topic with these settings. `factor` is the smallest replication factor of its partitions, which decides an automatic
/// `min.insync.replicas`.
pub(crate) fn describe(node: &Node, layers: &TopicLayers, factor: usize) -> Vec<DescribedConfig> {
    let overrides = layers.stored();
    let image = node.image();
    let dynamic = image.dynamic_broker_configs(node.node_id);
    let mut described = describe_topic(&node.config, &dynamic, overrides);
    let minimum = image.min_isr(overrides, TopicConfig::new(&node.config, &dynamic, overrides).min_isr());
    if minimum == MinIsr::Automatic
        && let Some(entry) =
            described.iter_mut().find(|it| it.name == keys::topic::MIN_INSYNC_REPLICAS.name())
    {
        entry.value = Some(minimum.for_factor(factor).to_string());
        entry.synonyms.iter_mut().for_each(|synonym| synonym.value.clone_from(&entry.value));
    }
    for entry in described.iter_mut().filter(|entry| entry.source == ConfigSource::Topic) {
        add_layers(entry, layers);
    }
    described
}

/// Completes the description of a stored value, which is its own first synonym. The second is the value that a reset gives the key.
fn add_layers(entry: &mut DescribedConfig, layers: &TopicLayers) {
    let key = &entry.name;
    let synonym =
        |prefix: &str, value| Synonym { name: [prefix, key].concat(), value, source: INHERITED_SOURCE };
    if let Some(default) = layers.tenant_default(key) {
        entry.synonyms.insert(1, synonym(TENANT_SYNONYM, Some(default.to_owned())));
    }
    if layers.is_inherited(key) {
        entry.synonyms[0] = synonym(INHERITED_SYNONYM, entry.value.clone());
        entry.source = INHERITED_SOURCE;
    }
}
