//! Metadata, versions 0 to 13.
//!
//! - Version 0: an empty list requests all topics. From version 1 on, null does, and an empty list requests
//!   none.
//! - Version 4: the client says whether missing topics may be auto-created; in earlier versions they always
//!   may. The response waits until such a topic exists, which takes a few milliseconds and saves the client a
//!   retry.
//! - Version 8: authorised operations of topics and, up to version 10, of the cluster.
//! - Versions 10 and 12: topic ids in the response and in the request, respectively. A topic with neither
//!   a name nor an id is ignored.
//! - Version 13: a top-level error.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use metadata::{MetadataImage, PartitionImage, TopicImage};
use model::{BrokerId, ErrorCode, Uuid};
use network::connection::Reply;
use node::context::RequestContext;
use node::responses::{endpoints, operations};
use node::topics::{
    REMOTE_LOG_METADATA, TRANSACTION_STATE, is_internal, is_listed_as_internal, validate_topic_name,
};
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic,
};
use protocol::{Decoder, Str, UnknownTags};
use security::acl::{Operation, ResourceType};

use crate::Context;
use crate::auto_creation::create_missing_topics;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=13;
/// First version that can request topics by id. Versions 10 and 11 have the field but may not use it.
const TOPIC_IDS_SINCE: i16 = 12;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: MetadataRequest = context.decode(input)?;
    if context.api_version < TOPIC_IDS_SINCE && request.topics.iter().flatten().any(is_by_id) {
        return Ok(context.reply(&refused(&request, ErrorCode::InvalidRequest)));
    }
    let image = context.node.live.applied_image();
    let missing = topics_to_create(&context, &request, &image);
    if missing.is_empty() {
        return Ok(context.reply(&respond(&context, &request, &image)));
    }
    Ok(context.request.clone().reply_later(async move {
        let errors = create_missing_topics(&context, missing).await;
        let mut response = respond(&context, &request, &context.node.live.applied_image());
        for topic in &mut response.topics {
            let name = topic.name.as_deref().unwrap_or_default();
            if let Some(error) = errors.get(name).filter(|_| topic.error_code != 0) {
                topic.error_code = error.code();
            }
        }
        response
    }))
}

fn is_by_id(topic: &MetadataRequestTopic) -> bool {
    topic.name.is_none() || !topic.topic_id.is_zero()
}

fn refused(request: &MetadataRequest, error: ErrorCode) -> MetadataResponse {
    let topics = request.topics.iter().flatten().map(|topic| MetadataResponseTopic {
        error_code: error.code(),
        name: Some(topic.name.clone().unwrap_or_default()),
        topic_id: topic.topic_id,
        ..MetadataResponseTopic::default()
    });
    MetadataResponse { topics: topics.collect(), error_code: error.code(), ..MetadataResponse::default() }
}

fn topics_to_create(
    context: &RequestContext,
    request: &MetadataRequest,
    image: &MetadataImage,
) -> BTreeSet<Arc<str>> {
    let Some(topics) = request.topics.as_ref().filter(|_| creates_topics(context, request)) else {
        return BTreeSet::new();
    };
    let names =
        topics.iter().filter(|topic| topic.topic_id.is_zero()).filter_map(|topic| topic.name.as_deref());
    names
        .filter(|name| image.topic(name).is_none() && validate_topic_name(name).is_ok())
        // Brokers create these topics themselves, with special settings.
        .filter(|name| !is_internal(name) && *name != REMOTE_LOG_METADATA)
        .filter(|name| context.may_quietly(Operation::Describe, ResourceType::Topic, name))
        .filter(|name| context.may_auto_create(name))
        .map(Arc::from)
        .collect()
}

/// Returns whether this request may auto-create topics.
fn creates_topics(context: &RequestContext, request: &MetadataRequest) -> bool {
    let is_wanted = request.allow_auto_topic_creation || context.api_version < 4;
    is_wanted && context.node.settings.auto_create_topics
}

fn respond(context: &Context, request: &MetadataRequest, image: &MetadataImage) -> MetadataResponse {
    let view = View {
        context,
        image,
        operations: request.include_topic_authorized_operations,
        creates_topics: creates_topics(context, request),
    };
    let wants_all = match &request.topics {
        None => true,
        Some(topics) => context.api_version == 0 && topics.is_empty(),
    };
    let topics = match &request.topics {
        Some(topics) if !wants_all => view.named(topics),
        _ => {
            let is_seen = |name: &str| context.may_quietly(Operation::Describe, ResourceType::Topic, name);
            image.topics().filter(|topic| is_seen(&topic.name)).map(|topic| view.topic(topic)).collect()
        }
    };
    let brokers = endpoints::alive(image, &context.listener_name);
    let mut unknown_tags = UnknownTags::default();
    context.node.report_cut_off(&request.unknown_tags, &mut unknown_tags);
    MetadataResponse {
        unknown_tags,
        // Any broker will do, because all of them forward admin requests to the controller. An idle librdkafka client keeps waiting for one
        // that has stopped, unless that was its only connection.
        controller_id: brokers
            .iter()
            .find(|it| it.node_id == context.node.node_id.0)
            .or(brokers.first())
            .map_or(-1, |it| it.node_id),
        brokers: brokers
            .into_iter()
            .chain(recently_failed(context, request, image))
            .map(|broker| MetadataResponseBroker {
                node_id: broker.node_id,
                host: broker.host,
                port: broker.port,
                rack: broker.rack,
                unknown_tags: UnknownTags::default(),
            })
            .collect(),
        cluster_id: Some(Str::from(&**image.cluster_id())),
        topics,
        cluster_authorized_operations: operations::cluster(
            context,
            request.include_cluster_authorized_operations,
        ),
        ..MetadataResponse::default()
    }
}

/// Returns the fenced brokers that stay listed for the sake of transactional producers. Ottla's own tools, which ask whether this node is
/// cut off, get none.
fn recently_failed(
    context: &Context,
    request: &MetadataRequest,
    image: &MetadataImage,
) -> Vec<endpoints::Address> {
    if image.topic(TRANSACTION_STATE).is_none() || request.unknown_tags.has(protocol::tags::CUT_OFF) {
        return Vec::new();
    }
    let failed = context.service.failed_brokers.recent(node::clock::monotonic()).into_iter();
    let fenced = failed.filter_map(|id| image.broker(id)).filter(|broker| broker.fenced);
    fenced.filter_map(|broker| endpoints::address(broker, &context.listener_name)).collect()
}

struct View<'a> {
    context: &'a RequestContext,
    image: &'a MetadataImage,
    operations: bool,
    creates_topics: bool,
}

impl View<'_> {
    fn named(&self, topics: &[MetadataRequestTopic]) -> Vec<MetadataResponseTopic> {
        // A topic that is listed twice gets one result.
        let mut seen = BTreeSet::new();
        let mut answers = Vec::with_capacity(topics.len());
        for topic in topics {
            let name = topic.name.as_deref();
            // The name is ignored when an id is given.
            if !seen.insert((topic.topic_id.0, name.filter(|_| topic.topic_id.is_zero()))) {
                continue;
            }
            if !topic.topic_id.is_zero() {
                answers.push(self.by_id(topic.topic_id));
            } else if let Some(name) = name {
                answers.push(self.by_name(name));
            }
        }
        answers
    }

    fn by_name(&self, name: &str) -> MetadataResponseTopic {
        if !self.context.may(ResourceType::Topic, name) {
            return MetadataResponseTopic {
                is_internal: false,
                ..self.missing(Some(name), Uuid::ZERO, ErrorCode::TopicAuthorizationFailed)
            };
        }
        match self.image.topic(name) {
            Some(topic) => self.topic(topic),
            None if self.creates_topics && !self.context.may_auto_create(name) => {
                self.missing(Some(name), Uuid::ZERO, ErrorCode::TopicAuthorizationFailed)
            }
            None => {
                let is_valid = validate_topic_name(name).is_ok();
                let error = if is_valid {
                    ErrorCode::UnknownTopicOrPartition
                } else {
                    ErrorCode::InvalidTopicException
                };
                MetadataResponseTopic {
                    topic_authorized_operations: operations::topic(self.context, self.operations, name),
                    ..self.missing(Some(name), Uuid::ZERO, error)
                }
            }
        }
    }

    fn by_id(&self, id: Uuid) -> MetadataResponseTopic {
        match self.image.topic_by_id(id) {
            Some(topic) if !self.context.may(ResourceType::Topic, &topic.name) => {
                self.missing(None, id, ErrorCode::TopicAuthorizationFailed)
            }
            Some(topic) => self.topic(topic),
            None => self.missing(None, id, ErrorCode::UnknownTopicId),
        }
    }

    fn missing(&self, name: Option<&str>, topic_id: Uuid, error: ErrorCode) -> MetadataResponseTopic {
        // Before version 12 a name cannot be null.
        let name = name.map(Str::from).or_else(|| (self.context.api_version < 12).then(Str::default));
        MetadataResponseTopic {
            error_code: error.code(),
            is_internal: name.as_deref().is_some_and(is_internal),
            name,
            topic_id,
            ..MetadataResponseTopic::default()
        }
    }

    fn topic(&self, topic: &TopicImage) -> MetadataResponseTopic {
        MetadataResponseTopic {
            name: Some(Str::from(&*topic.name)),
            topic_id: topic.id,
            is_internal: is_listed_as_internal(&self.context.node.config, &topic.name),
            partitions: (0..)
                .zip(&topic.partitions)
                .map(|(index, image)| self.partition(index, image))
                .collect(),
            topic_authorized_operations: operations::topic(self.context, self.operations, &topic.name),
            ..MetadataResponseTopic::default()
        }
    }

    fn partition(&self, index: i32, partition: &PartitionImage) -> MetadataResponsePartition {
        let is_offline =
            |id: &BrokerId| !endpoints::is_reachable(self.image, *id, &self.context.listener_name);
        let leader = partition.leader.filter(|leader| !is_offline(leader));
        let error = match (partition.leader, leader) {
            (_, Some(_)) => ErrorCode::None,
            (Some(_), None) if self.context.api_version >= 6 => ErrorCode::ListenerNotFound,
            _ => ErrorCode::LeaderNotAvailable,
        };
        MetadataResponsePartition {
            error_code: error.code(),
            partition_index: index,
            leader_id: leader.map_or(-1, |leader| leader.0),
            leader_epoch: partition.leader_epoch.0,
            replica_nodes: partition.replicas.iter().map(|id| id.0).collect(),
            isr_nodes: partition.isr.iter().map(|id| id.0).collect(),
            offline_replicas: endpoints::offline_replicas(self.image, partition, is_offline),
            unknown_tags: UnknownTags::default(),
        }
    }
}
