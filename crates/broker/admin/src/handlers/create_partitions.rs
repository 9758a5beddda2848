//! CreatePartitions, versions 0 to 3: topics can only grow. Version 3 rejects requests that exceed the
//! client's quota (KIP-599).

use std::collections::HashSet;
use std::ops::RangeInclusive;

use controller::MorePartitions;
use model::{ApiError, BrokerId, ErrorCode, clamp};
use network::connection::Reply;
use node::context::RequestContext;
use protocol::Decoder;
use protocol::messages::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic, CreatePartitionsTopicResult,
};
use security::acl::ResourceType;

use super::mutation_quota::MutationQuota;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=3;
const STRICT_QUOTA_SINCE: i16 = 3;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, create)
}

async fn create(context: RequestContext, request: CreatePartitionsRequest) -> CreatePartitionsResponse {
    let mut seen = HashSet::new();
    let twice: HashSet<_> = request
        .topics
        .iter()
        .filter(|topic| !seen.insert(&topic.name))
        .map(|topic| topic.name.clone())
        .collect();
    let single = request.topics.iter().filter(|topic| !twice.contains(&topic.name));
    let (single, denied): (Vec<&CreatePartitionsTopic>, Vec<_>) =
        single.partition(|topic| context.may(ResourceType::Topic, &topic.name));
    let wanted = single.iter().map(|topic| more(topic)).collect();
    let mut quota = MutationQuota::new(&context, STRICT_QUOTA_SINCE);
    let grown = create_within_quota(&mut quota, &context, wanted, request.validate_only).await;
    let mut results: Vec<CreatePartitionsTopicResult> = twice
        .iter()
        .map(|name| result(name, Err(ApiError::new(ErrorCode::InvalidRequest, "Duplicate topic name."))))
        .collect();
    let refused = || Err(ErrorCode::TopicAuthorizationFailed.into());
    results.extend(denied.into_iter().map(|topic| result(&topic.name, refused())));
    results.extend(single.iter().zip(grown).map(|(topic, grown)| result(&topic.name, grown)));
    let throttle_time_ms = quota.throttle_time_ms();
    CreatePartitionsResponse { results, throttle_time_ms, ..CreatePartitionsResponse::default() }
}

/// Creates the partitions that the quota allows. Only valid requests count against it.
async fn create_within_quota(
    quota: &mut MutationQuota<'_>,
    context: &RequestContext,
    wanted: Vec<MorePartitions>,
    validate_only: bool,
) -> Vec<Result<(), ApiError>> {
    let controller = &context.node.controller;
    if !quota.is_set() {
        return controller.create_partitions(wanted, validate_only).await;
    }
    let image = controller.image();
    let mut results = controller.create_partitions(wanted.clone(), true).await;
    let mut allowed = Vec::new();
    for (topic, result) in wanted.into_iter().zip(&mut results).filter(|(_, result)| result.is_ok()) {
        let before = image.topic(&topic.topic).map_or(0, |topic| topic.partitions.len());
        match quota.take(clamp::limit(topic.count).saturating_sub(before)) {
            Ok(()) => allowed.push(topic),
            Err(error) => *result = Err(error),
        }
    }
    if validate_only {
        return results;
    }
    let mut grown = controller.create_partitions(allowed, false).await.into_iter();
    results.into_iter().map(|result| result.and_then(|()| grown.next().unwrap_or(Ok(())))).collect()
}

fn more(topic: &CreatePartitionsTopic) -> MorePartitions {
    let assignments = topic.assignments.as_ref().map(|assignments| {
        let ids = |ids: &Vec<i32>| ids.iter().map(|id| BrokerId(*id)).collect();
        assignments.iter().map(|assignment| ids(&assignment.broker_ids)).collect()
    });
    MorePartitions { topic: topic.name.to_string(), count: topic.count, assignments }
}

fn result(name: &protocol::Str, result: Result<(), ApiError>) -> CreatePartitionsTopicResult {
    let error = result.err();
    CreatePartitionsTopicResult {
        name: name.clone(),
        error_code: error.as_ref().map_or(0, |error| error.code.code()),
        error_message: error.and_then(|error| error.message).map(Into::into),
        ..CreatePartitionsTopicResult::default()
    }
}
