//! Creates topics through the active controller, for this node or for a client.

use std::collections::HashMap;

use controller::NewTopic;
use model::{ApiError, ErrorCode, clamp};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest, CreateTopicsResponse,
};
use protocol::tags;

use super::{ATTEMPT_TIMEOUT, ControllerChannel, Requester};

/// A version in which the controller rejects topics that exceed the mutation quota.
const VERSION: i16 = 7;
/// Errors of a topic's creation that a retry alone does not fix. The authorizer logs its own.
const REFUSALS: [ErrorCode; 5] = [
    ErrorCode::PolicyViolation,
    ErrorCode::InvalidTopicException,
    ErrorCode::InvalidPartitions,
    ErrorCode::InvalidReplicationFactor,
    ErrorCode::InvalidConfig,
];

impl ControllerChannel {
    /// Creates topics that belong to the broker, without authorization or quota. The results are in the order
    /// of `topics`. If a client chose the topics, use [`Self::create_topics_for`].
    pub async fn create_topics(&self, topics: Vec<NewTopic>) -> Vec<Result<(), ApiError>> {
        if self.controller.is_active() {
            let created = self.controller.create_topics(topics, false).await;
            return created.into_iter().map(|result| result.map(drop)).collect();
        }
        results(&topics, self.send(ATTEMPT_TIMEOUT, VERSION, &request(&topics)).await)
    }

    /// Creates topics as if the client had sent CreateTopics. The results are in the order of `topics`. Logs each refusal, because
    /// a Metadata response has no field for the reason.
    pub async fn create_topics_for(
        &self,
        requester: &Requester,
        topics: &[NewTopic],
    ) -> Vec<Result<(), ApiError>> {
        let results =
            results(topics, self.send_for(requester, ATTEMPT_TIMEOUT, VERSION, &request(topics)).await);
        for (topic, result) in topics.iter().zip(&results) {
            if let Some(error) = result.as_ref().err().filter(|error| REFUSALS.contains(&error.code)) {
                let (topic, principal) = (&*topic.name, requester.principal.to_string());
                tracing::warn!(topic, principal, %error, "failed to auto-create a topic");
                if error.code == ErrorCode::PolicyViolation {
                    let reason = error.message.as_deref().unwrap_or_default();
                    self.refused_topics.note(topic, &requester.principal, reason);
                }
            }
        }
        results
    }
}

fn request(topics: &[NewTopic]) -> CreateTopicsRequest {
    CreateTopicsRequest {
        topics: topics.iter().map(creatable).collect(),
        timeout_ms: clamp::millis_i32(ATTEMPT_TIMEOUT),
        ..CreateTopicsRequest::default()
    }
}

fn creatable(topic: &NewTopic) -> CreatableTopic {
    let config = |(name, value): &(String, Option<String>)| {
        let mut config = CreatableTopicConfig {
            name: name.as_str().into(),
            value: value.as_deref().map(Into::into),
            ..CreatableTopicConfig::default()
        };
        if topic.derived.contains(name) {
            config.unknown_tags.mark(tags::INHERITED_LAYER);
        }
        config
    };
    CreatableTopic {
        name: (&*topic.name).into(),
        num_partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        configs: topic.configs.iter().map(config).collect(),
        ..CreatableTopic::default()
    }
}

fn results(
    topics: &[NewTopic],
    response: Result<CreateTopicsResponse, ApiError>,
) -> Vec<Result<(), ApiError>> {
    let response = match response {
        Ok(response) => response,
        Err(error) => return vec![Err(error); topics.len()],
    };
    let answers: HashMap<&str, _> = response.topics.iter().map(|answer| (&*answer.name, answer)).collect();
    let result = |topic: &NewTopic| -> Result<(), ApiError> {
        let answer = answers.get(&*topic.name).ok_or(ErrorCode::UnknownServerError)?;
        match (ErrorCode::from_code(answer.error_code), &answer.error_message) {
            (ErrorCode::None, _) => Ok(()),
            (code, Some(message)) => Err(ApiError::new(code, message.to_string())),
            (code, None) => Err(code.into()),
        }
    };
    topics.iter().map(result).collect()
}
