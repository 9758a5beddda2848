//! CreateTopics, versions 0 to 7.
//!
//! - Version 4 (KIP-464): −1 partitions or replicas selects the broker's default.
//! - Version 5 (KIP-525): the response describes the new topic, including its configuration.
//! - Version 6 (KIP-599): requests that exceed the client's quota are rejected.
//! - Version 7 (KIP-516): topic ids.
//!
//! Responds once the topics are committed and this broker serves them. Ottla's own tagged fields undelete
//! deleted topics (`undelete.rs`).

mod undelete;

use std::collections::{HashMap, HashSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use controller::{CreatedTopic, NewTopic, TenantRules};
use model::{ApiError, BrokerId, ErrorCode, clamp};
use network::connection::Reply;
use node::context::RequestContext;
use node::responses::response_budget::ResponseBudget;
use node::topics::{CLUSTER_METADATA, validate_topic_name};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfigs, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::{Decoder, Str, tags};
use security::acl::{Operation, ResourceType};

use super::config_permissions::check_export;
use super::mutation_quota::MutationQuota;
use crate::config_rules::KeyRules;
use crate::topic_description;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=7;
const STRICT_QUOTA_SINCE: i16 = 6;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, create)
}

async fn create(context: RequestContext, request: CreateTopicsRequest) -> CreateTopicsResponse {
    if let Some(answer) = undelete::answer(&context, &request).await {
        return answer;
    }
    let mut seen = HashSet::new();
    let twice: HashSet<Str> = request
        .topics
        .iter()
        .filter(|topic| !seen.insert(&topic.name))
        .map(|topic| topic.name.clone())
        .collect();
    let creates_any = context.may_on_cluster(Operation::Create) || is_from_broker(&context);
    let is_allowed = |name: &str| context.may_or(creates_any, Operation::Create, ResourceType::Topic, name);
    let mut refused: HashMap<usize, ApiError> = HashMap::new();
    let mut wanted = Vec::new();
    for (index, topic) in request.topics.iter().enumerate() {
        let values = topic.configs.iter().map(|config| (&*config.name, config.value.as_deref()));
        match check(topic, &twice, &is_allowed).and_then(|()| check_export(&context, &topic.name, values)) {
            Ok(()) => wanted.push(new_topic(topic)),
            Err(error) => drop(refused.insert(index, error)),
        }
    }
    let mut quota = MutationQuota::new(&context, STRICT_QUOTA_SINCE);
    let mut created =
        create_within_quota(&mut quota, &context, wanted, request.validate_only).await.into_iter();
    let mut answered = HashSet::new();
    let mut budget = ResponseBudget::new(&context);
    let mut topics = Vec::with_capacity(request.topics.len());
    for (index, topic) in request.topics.iter().enumerate() {
        let missing =
            || Err(ApiError::new(ErrorCode::UnknownServerError, "the controller returned no result"));
        let result = match refused.remove(&index) {
            Some(error) => Err(error),
            None => created.next().unwrap_or_else(missing),
        };
        // A name that was given twice is answered once.
        if answered.insert(&topic.name) {
            topics.push(answer(&context, topic, result, &mut budget));
        }
    }
    let throttle_time_ms = quota.throttle_time_ms();
    let response = CreateTopicsResponse { topics, throttle_time_ms, ..CreateTopicsResponse::default() };
    // A broker that has forwarded the request records its refusals itself.
    if !request.validate_only && !context.on_controller {
        context.node.controller_channel.refused_topics.note_response(&context.principal, &response);
    }
    response
}

/// Creates the topics that the quota allows. Only valid topics count against it.
async fn create_within_quota(
    quota: &mut MutationQuota<'_>,
    context: &RequestContext,
    wanted: Vec<NewTopic>,
    validate_only: bool,
) -> Vec<Result<CreatedTopic, ApiError>> {
    let controller = &context.node.controller;
    if !quota.is_set() {
        return controller.create_topics(wanted, validate_only).await;
    }
    let mut results = controller.create_topics(wanted.clone(), true).await;
    let mut allowed = Vec::new();
    for (topic, result) in wanted.into_iter().zip(&mut results) {
        let Ok(possible) = result else { continue };
        match quota.take(clamp::limit(possible.partitions)) {
            Ok(()) => allowed.push(topic),
            Err(error) => *result = Err(error),
        }
    }
    if validate_only {
        return results;
    }
    let mut created = controller.create_topics(allowed, false).await.into_iter();
    results
        .into_iter()
        .map(|result| result.and_then(|possible| created.next().unwrap_or(Ok(possible))))
        .collect()
}

/// Returns whether a broker sent the request for itself, to create an internal topic. A client's ClusterAction
/// permission does not count when its request is forwarded.
fn is_from_broker(context: &RequestContext) -> bool {
    context.on_controller && !context.is_forwarded && context.may_on_cluster(Operation::ClusterAction)
}

fn check(
    topic: &CreatableTopic,
    twice: &HashSet<Str>,
    is_allowed: &dyn Fn(&str) -> bool,
) -> Result<(), ApiError> {
    if twice.contains(&topic.name) {
        return Err(ApiError::new(ErrorCode::InvalidRequest, "Duplicate topic name."));
    }
    if topic.name == CLUSTER_METADATA {
        let message = format!("Creation of internal topic {CLUSTER_METADATA} is prohibited.");
        return Err(ApiError::new(ErrorCode::InvalidRequest, message));
    }
    if !is_allowed(&topic.name) {
        return Err(ApiError::new(ErrorCode::TopicAuthorizationFailed, "Authorization failed."));
    }
    validate_topic_name(&topic.name)
        .map_err(|message| ApiError::new(ErrorCode::InvalidTopicException, message))
}

fn new_topic(topic: &CreatableTopic) -> NewTopic {
    let text = |value: &Str| value.to_string();
    NewTopic {
        name: Arc::from(&*topic.name),
        partitions: topic.num_partitions,
        replication_factor: topic.replication_factor,
        assignments: topic
            .assignments
            .iter()
            .map(|list| (list.partition_index, list.broker_ids.iter().map(|id| BrokerId(*id)).collect()))
            .collect(),
        configs: topic
            .configs
            .iter()
            .map(|config| (text(&config.name), config.value.as_ref().map(text)))
            .collect(),
        derived: topic
            .configs
            .iter()
            .filter(|config| config.unknown_tags.has(tags::INHERITED_LAYER))
            .map(|config| text(&config.name))
            .collect(),
    }
}

fn answer(
    context: &RequestContext,
    topic: &CreatableTopic,
    result: Result<CreatedTopic, ApiError>,
    budget: &mut ResponseBudget<'_>,
) -> CreatableTopicResult {
    let created = match result {
        Ok(created) => created,
        Err(error) => {
            return CreatableTopicResult {
                name: topic.name.clone(),
                error_code: error.code.code(),
                error_message: error.message.map(Into::into),
                configs: Some(Vec::new()),
                ..CreatableTopicResult::default()
            };
        }
    };
    let configs = match describe_configs(context, topic, created.replication_factor, budget) {
        Ok(configs) => configs,
        Err(error) => {
            return CreatableTopicResult {
                name: topic.name.clone(),
                topic_id: created.id,
                error_message: None,
                topic_config_error_code: error.code(),
                configs: Some(Vec::new()),
                ..CreatableTopicResult::default()
            };
        }
    };
    CreatableTopicResult {
        name: topic.name.clone(),
        topic_id: created.id,
        error_message: None,
        num_partitions: created.partitions,
        replication_factor: created.replication_factor,
        configs: Some(configs),
        ..CreatableTopicResult::default()
    }
}

/// Returns the configuration that the topic has, or would have.
fn configs(
    context: &RequestContext,
    topic: &CreatableTopic,
    replication_factor: i16,
) -> Vec<CreatableTopicConfigs> {
    let node = &context.node;
    let (image, rules) = (node.image(), KeyRules::of(node));
    let layers = new_topic(topic).layers(&TenantRules::new(&image, &rules));
    topic_description::describe(node, &layers, clamp::limit(replication_factor))
        .into_iter()
        .map(|config| CreatableTopicConfigs {
            // Echo the value as it was given, although `TRUE` and ` 1 ` are parsed as `true` and `1`.
            value: layers.stored().get(&config.name).map(Into::into).or(config.value.map(Into::into)),
            name: config.name.into(),
            read_only: config.is_read_only,
            config_source: config.source as i8,
            is_sensitive: config.is_sensitive,
            ..CreatableTopicConfigs::default()
        })
        .collect()
}

/// Returns the new topic's configuration if the client may describe it and the budget covers it.
fn describe_configs(
    context: &RequestContext,
    topic: &CreatableTopic,
    replication_factor: i16,
    budget: &mut ResponseBudget<'_>,
) -> Result<Vec<CreatableTopicConfigs>, ErrorCode> {
    if !context.may_quietly(Operation::DescribeConfigs, ResourceType::Topic, &topic.name) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    let configs = configs(context, topic, replication_factor);
    let text_bytes =
        |config: &CreatableTopicConfigs| config.name.len() + config.value.as_deref().map_or(0, str::len);
    let bytes = configs.iter().map(|config| size_of_val(config) + 2 * text_bytes(config));
    budget.take(bytes.sum()).map_err(|error| error.code)?;
    Ok(configs)
}
