//! Reports the topics that keep their records on one broker although nobody has asked for that.

use config::keys;
use controller::automatic_replication_factor;
use findings::{Finding, checks};
use metadata::{ConfigResource, MetadataImage, TopicImage};
use node::{Node, topics};

/// The number of topics that a finding names.
const NAMES_MAX: usize = 5;

/// The finding concerns the whole cluster, so only one broker reports it.
pub(crate) fn finding(node: &Node) -> Option<Finding> {
    let image = node.image();
    let factor = automatic_replication_factor(&image);
    let reporter = image.brokers().find(|broker| !broker.fenced)?;
    if reporter.id != node.node_id || factor == 1 || node.config.default_replication_factor() == Some(1) {
        return None;
    }
    // These get more replicas by themselves, or have a check of their own.
    let is_internal = |name: &str| {
        topics::is_internal(name) || [topics::SCHEMAS, topics::REMOTE_LOG_METADATA].contains(&name)
    };
    let single =
        image.topics().filter(|topic| has_one_replica_unasked(&image, topic) && !is_internal(&topic.name));
    let mut names: Vec<&str> = single.map(|topic| &*topic.name).collect();
    names.sort_unstable();
    let first = *names.first()?;
    let mut listed = names[..names.len().min(NAMES_MAX)].join(", ");
    if names.len() > NAMES_MAX {
        listed = format!("{listed} and {} more", names.len() - NAMES_MAX);
    }
    let brokers = image.brokers().count();
    let message = format!(
        "Topics with one replica in a cluster of {brokers} brokers lose their records with one disk: {listed}"
    );
    Some(checks::SINGLE_REPLICA.finding("topics", message).with("TOPIC", first).with("FACTOR", factor))
}

fn has_one_replica_unasked(image: &MetadataImage, topic: &TopicImage) -> bool {
    let accepts_one = || {
        let overrides = image.configs(&ConfigResource::topic(&*topic.name));
        overrides.is_some_and(|it| it.get(keys::topic::MIN_INSYNC_REPLICAS).is_some())
    };
    topic.partitions.iter().any(|partition| partition.replicas.len() == 1)
        && !topic
            .partitions
            .iter()
            .any(|partition| partition.replicas.len() == 1 && partition.is_placed_by_operator)
        && !accepts_one()
}
