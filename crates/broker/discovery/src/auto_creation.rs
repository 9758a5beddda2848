//! Creates the topics that a Metadata request names but that do not exist (`auto.create.topics.enable`).

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use config::keys;
use controller::NewTopic;
use diagnosis::clients::{Occurrence, Reason, Resource};
use model::ErrorCode;
use node::context::RequestContext;
use node::internal_topics::schemas_topic;
use node::topics::SCHEMAS;

/// Auto-creates topics for the client, with the broker's defaults, and returns the errors by topic name.
///
/// A topic that another request created concurrently is not an error. Neither is one that exceeds the client's
/// mutation quota: it is reported as unknown, as in Kafka, and the client retries.
pub(crate) async fn create_missing_topics(
    context: &RequestContext,
    names: BTreeSet<Arc<str>>,
) -> HashMap<Arc<str>, ErrorCode> {
    let node = &context.node;
    // This broker's settings take precedence over those of the controller, which may be another node.
    let is_set = node.config.is_set(keys::NUM_PARTITIONS);
    let partitions = if is_set { node.config.get_int(keys::NUM_PARTITIONS) } else { -1 };
    let factor = node.config.default_replication_factor();
    let topic = |name: &Arc<str>| match &**name {
        // With the defaults, retention would delete the schemas that a mirror writes.
        SCHEMAS => schemas_topic::new_topic(&node.image()),
        _ => NewTopic {
            partitions,
            replication_factor: factor.unwrap_or(-1),
            ..NewTopic::with_defaults(Arc::clone(name))
        },
    };
    let topics: Vec<NewTopic> = names.iter().map(topic).collect();
    let created = node.controller_channel.create_topics_for(&context.requester(), &topics).await;
    for (name, _) in names.iter().zip(&created).filter(|(_, result)| result.is_ok()) {
        context.note_trouble(Occurrence::new(Reason::TopicAutoCreated, Resource::Topic(name), &""));
    }
    let has_tenants = node.image().tenants().count() > 0;
    let reported = |error| match error {
        ErrorCode::TopicAlreadyExists | ErrorCode::ThrottlingQuotaExceeded => None,
        // Clients would retry POLICY_VIOLATION until their records time out. This error fails the records at once.
        ErrorCode::PolicyViolation if has_tenants => Some(ErrorCode::InvalidTopicException),
        error => Some(error),
    };
    names
        .into_iter()
        .zip(created)
        .filter_map(|(name, result)| Some((name, reported(result.err()?.code)?)))
        .collect()
}
