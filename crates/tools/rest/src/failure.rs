//! Errors, with the statuses and error codes of Confluent's REST Proxy.

use std::time::Duration;

use client::schema_registry::RegistryError;
use client::{ClientError, Topic};
use model::ErrorCode;
use record_codec::LoadError;
use serde_json::json;

use crate::message::Response;

pub(crate) const KAFKA_BAD_REQUEST: u32 = 40002;
pub(crate) const NOT_AUTHORIZED: u32 = 40301;
pub(crate) const TOPIC_NOT_FOUND: u32 = 40401;
const PARTITION_NOT_FOUND: u32 = 40402;
pub(crate) const KEY_SCHEMA_MISSING: u32 = 42201;
pub(crate) const VALUE_SCHEMA_MISSING: u32 = 42202;
pub(crate) const CONVERSION_FAILED: u32 = 42203;
pub(crate) const INVALID_SCHEMA: u32 = 42205;
pub(crate) const INVALID_PAYLOAD: u32 = 42206;
pub(crate) const KAFKA_ERROR: u32 = 50002;
pub(crate) const KAFKA_RETRIABLE_ERROR: u32 = 50003;

/// Messages quote their input, so they are truncated to this length.
const MESSAGE_BYTES_MAX: usize = 600;

/// The reason why a request, or one of its records, has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) status: u16,
    pub(crate) code: u32,
    pub(crate) message: String,
    retry_after_s: u64,
}

impl Failure {
    pub(crate) fn new(status: u16, code: u32, message: impl Into<String>) -> Self {
        let mut message = message.into();
        if message.len() > MESSAGE_BYTES_MAX {
            message = format!("{}…", &message[..message.floor_char_boundary(MESSAGE_BYTES_MAX)]);
        }
        Self { status, code, message, retry_after_s: 1 }
    }

    /// Returns a failure whose error code is its status.
    pub(crate) fn of_status(status: u16, message: impl Into<String>) -> Self {
        Self::new(status, status.into(), message)
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::of_status(422, message)
    }

    /// Returns a failure that has changed nothing, and that a retry may not have.
    pub(crate) fn unavailable(message: impl Into<String>) -> Self {
        Self::new(503, KAFKA_RETRIABLE_ERROR, message)
    }

    pub(crate) fn no_partition(topic: &Topic, index: i32) -> Self {
        let message =
            format!("topic {} has no partition {index}: it has {}", topic.name, topic.partitions.len());
        Self::new(404, PARTITION_NOT_FOUND, message)
    }

    pub(crate) fn throttled(time: Duration) -> Self {
        let retry_after_s = time.as_secs() + 1;
        let message = format!("your quota is exceeded; try again in {retry_after_s} s");
        Self { retry_after_s, ..Self::of_status(429, message) }
    }

    /// Prefixes the message with the part of the request that it is about.
    pub(crate) fn within(self, place: impl std::fmt::Display) -> Self {
        Self { message: format!("{place}: {}", self.message), ..self }
    }

    /// Returns this failure's status and headers with another body.
    pub(crate) fn response_with(&self, body: Vec<u8>) -> Response {
        let mut response = Response::json(self.status, body);
        if matches!(self.status, 429 | 503) {
            response.headers.push(("retry-after", self.retry_after_s.to_string()));
        }
        response
    }

    pub(crate) fn response(&self) -> Response {
        self.response_with(
            json!({ "error_code": self.code, "message": self.message }).to_string().into_bytes(),
        )
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let (status, code) = match error.code() {
            _ if error.is_retriable() => (503, KAFKA_RETRIABLE_ERROR),
            // The producer has taken a new ID since.
            Some(
                ErrorCode::OutOfOrderSequenceNumber
                | ErrorCode::UnknownProducerId
                | ErrorCode::InvalidProducerEpoch,
            ) => (503, KAFKA_RETRIABLE_ERROR),
            Some(
                ErrorCode::TopicAuthorizationFailed
                | ErrorCode::GroupAuthorizationFailed
                | ErrorCode::ClusterAuthorizationFailed,
            ) => (403, NOT_AUTHORIZED),
            Some(ErrorCode::UnknownTopicOrPartition) => (404, TOPIC_NOT_FOUND),
            Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge) => (413, 413),
            Some(ErrorCode::InvalidRecord | ErrorCode::InvalidTimestamp) => (422, INVALID_PAYLOAD),
            Some(ErrorCode::ThrottlingQuotaExceeded) => (429, 429),
            None | Some(ErrorCode::UnknownServerError | ErrorCode::CorruptMessage) => (500, KAFKA_ERROR),
            Some(_) => (400, KAFKA_BAD_REQUEST),
        };
        Self::new(status, code, error.to_string())
    }
}

impl From<LoadError> for Failure {
    fn from(error: LoadError) -> Self {
        let message = error.to_string();
        match error {
            LoadError::Registry(RegistryError::Broker(error)) => error.into(),
            LoadError::Registry(RegistryError::Absent(reason)) => Self::new(422, INVALID_SCHEMA, reason),
            LoadError::Registry(RegistryError::Refused { status: 401 | 403, .. }) => {
                Self::new(403, NOT_AUTHORIZED, message)
            }
            LoadError::Registry(RegistryError::Refused { status: 408 | 429 | 500.., .. }) => {
                Self::unavailable(message)
            }
            _ => Self::new(422, INVALID_SCHEMA, message),
        }
    }
}
