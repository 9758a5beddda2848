//! Lists and undeletes deleted topics. `ottla topic undelete` requests this through Ottla's own tagged fields.

use model::{ApiError, ErrorCode, Uuid};
use node::clock;
use node::context::RequestContext;
use protocol::deleted_topics::{DeletedTopic, DeletedTopics};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::tags;
use security::acl::{Operation, ResourceType};

/// Returns the response if the request is about deleted topics.
pub(super) async fn answer(
    context: &RequestContext,
    request: &CreateTopicsRequest,
) -> Option<CreateTopicsResponse> {
    let mut response = CreateTopicsResponse::default();
    if request.unknown_tags.has(tags::DELETED_TOPICS) {
        response.unknown_tags.set(tags::DELETED_TOPICS, &list(context));
        return Some(response);
    }
    if !request.topics.iter().any(|topic| topic.unknown_tags.has(tags::UNDELETE)) {
        return None;
    }
    for topic in &request.topics {
        let mut result = CreatableTopicResult { name: topic.name.clone(), ..CreatableTopicResult::default() };
        match restore(context, topic, request.validate_only).await {
            Ok(id) => (result.topic_id, result.error_message) = (id, None),
            Err(error) => {
                result.error_code = error.code.code();
                result.error_message = error.message.map(Into::into);
            }
        }
        response.topics.push(result);
    }
    Some(response)
}

fn list(context: &RequestContext) -> DeletedTopics {
    let (image, now) = (context.node.image(), clock::expiry_time(controller::UNDELETE_STEP_DELAY_MS));
    let item = |deleted: &metadata::DeletedTopic| DeletedTopic {
        name: (&*deleted.topic.name).into(),
        topic_id: deleted.topic.id,
        partitions: deleted.topic.partition_count(),
        left_ms: deleted.until.0.saturating_sub(now.0),
        ..DeletedTopic::default()
    };
    let topics = image.deleted_topics().map(|deleted| item(deleted)).filter(|topic| {
        topic.left_ms > 0 && context.may_quietly(Operation::Describe, ResourceType::Topic, &topic.name)
    });
    let mut topics: Vec<DeletedTopic> = topics.collect();
    topics.sort_by(|a, b| (*a.name).cmp(&*b.name).then(b.left_ms.cmp(&a.left_ms)));
    DeletedTopics { topics, ..DeletedTopics::default() }
}

async fn restore(
    context: &RequestContext,
    topic: &CreatableTopic,
    validate_only: bool,
) -> Result<Uuid, ApiError> {
    // Undeleting requires permission to both create and delete the topic.
    let may = |operation| {
        context.may_or(context.may_on_cluster(operation), operation, ResourceType::Topic, &topic.name)
    };
    if !may(Operation::Create) || !may(Operation::Delete) {
        return Err(ApiError::new(ErrorCode::TopicAuthorizationFailed, "Authorization failed."));
    }
    let id = topic.unknown_tags.read(tags::UNDELETE);
    // Authorization was by name, so the id must belong to a topic of that name.
    let image = context.node.image();
    let is_named =
        |id: &Uuid| image.deleted_topic(*id).is_some_and(|deleted| *deleted.topic.name == *topic.name);
    let id = id.filter(is_named).ok_or_else(|| ApiError::from(ErrorCode::UnknownTopicId))?;
    context.node.controller.undelete_topic(id, validate_only).await.map(|created| created.id)
}
