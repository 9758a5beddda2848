//! Console responses: a page's JSON, or an error message.

use std::fmt;

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use client::ClientError;
use client::schema_registry::RegistryError;
use model::ErrorCode;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::identity::Refusal;
use crate::missing::Missing;

const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// The JSON data of a page.
#[derive(Debug)]
pub(crate) struct Page {
    /// Must be a JSON object.
    pub(crate) body: Value,
    /// The equivalent shell command, or empty if no tool offers one.
    pub(crate) command: String,
    pub(crate) missing: Missing,
}

impl Page {
    pub(crate) fn new(body: Value, command: impl Into<String>, missing: Missing) -> Self {
        Self { body, command: command.into(), missing }
    }

    pub(crate) fn into_response(self) -> Response {
        let Self { mut body, command, missing } = self;
        body["command"] = command.into();
        body["missing"] = missing.to_json();
        respond(StatusCode::OK, &body)
    }
}

/// An error response.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) status: StatusCode,
    text: String,
    /// Whether a change may have taken effect despite the failure.
    may_be_applied: bool,
}

impl Failure {
    pub(crate) fn new(status: StatusCode, text: impl Into<String>) -> Self {
        Self { status, text: text.into(), may_be_applied: false }
    }

    /// Marks a failure after which it is unknown whether a change has taken effect.
    pub(crate) fn with_unknown_outcome(self) -> Self {
        Self { may_be_applied: true, ..self }
    }

    /// Returns a 400 Bad Request.
    pub(crate) fn bad(text: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, text)
    }

    /// Records this failure as the reason why a page lacks the detail `what`.
    pub(crate) fn add_to(self, missing: &mut Missing, what: &str) {
        missing.add_detail(what, self.status == StatusCode::FORBIDDEN, self);
    }

    pub(crate) fn into_response(self) -> Response {
        respond(self.status, &json!({ "error": self.text, "may_be_applied": self.may_be_applied }))
    }

    /// Converts a client error, with `what` as the subject if it is an error code from a broker.
    pub(crate) fn about(what: &str, error: ClientError) -> Self {
        match error {
            ClientError::Refused { code, message, .. } => failed(code, message.as_deref(), what),
            other => other.into(),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        let message = match refusal {
            Refusal::SessionEnded => {
                return Self::new(StatusCode::UNAUTHORIZED, "the session has ended; log in again");
            }
            Refusal::Barred(address) => {
                format!(
                    "the broker accepts no connections from {address}; see max.connections.per.ip.overrides"
                )
            }
            Refusal::HiddenBy(proxy) => format!(
                "your permissions depend on your address, but the request came through a proxy at {proxy} that \
                 does not reveal it; list the proxy in ottla.console.trusted.proxies, and have it set \
                 X-Forwarded-For"
            ),
        };
        Self::new(StatusCode::FORBIDDEN, message)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let status = match &error {
            ClientError::Refused { code, message, what } => return failed(*code, message.as_deref(), what),
            ClientError::TimedOut { .. } => StatusCode::GATEWAY_TIMEOUT,
            _ => StatusCode::BAD_GATEWAY,
        };
        let may_be_applied = matches!(error, ClientError::Disconnected { .. } | ClientError::TimedOut { .. });
        Self { status, text: error.to_string(), may_be_applied }
    }
}

impl From<RegistryError> for Failure {
    fn from(error: RegistryError) -> Self {
        match error {
            RegistryError::Broker(error) => error.into(),
            RegistryError::Absent(reason) => Self::new(StatusCode::CONFLICT, reason),
            RegistryError::Refused { status, message, .. } => {
                let status = StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_GATEWAY);
                Self { status, text: message, may_be_applied: status.is_server_error() }
            }
            other => Self::bad(other.to_string()),
        }
    }
}

/// Parses a request body.
pub(crate) fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, Failure> {
    serde_json::from_slice(body).map_err(|error| Failure::bad(format!("invalid request: {error}")))
}

pub(crate) fn not_found() -> Failure {
    Failure::new(StatusCode::NOT_FOUND, "not found")
}

/// Converts an error code from a broker's response into a `Result`. `what` names the subject of the request.
pub(crate) fn refused(code: i16, text: Option<&str>, what: &str) -> Result<(), Failure> {
    let code = ErrorCode::from_code(code);
    if code.is_error() { Err(failed(code, text, what)) } else { Ok(()) }
}

fn failed(code: ErrorCode, text: Option<&str>, what: &str) -> Failure {
    // Kafka's default messages for denials, such as "Topic authorization failed.", add nothing to the code.
    let is_telling =
        |text: &&str| !text.is_empty() && !text.to_lowercase().ends_with("authorization failed.");
    let text = match text.filter(is_telling) {
        // The message names only a request and its permission.
        Some(text) if code == ErrorCode::ClusterAuthorizationFailed => {
            format!("{}. {text}", describe_error(code))
        }
        Some(text) => text.to_owned(),
        None => describe_error(code),
    };
    let may_be_applied = matches!(
        code,
        ErrorCode::RequestTimedOut
            | ErrorCode::NotEnoughReplicasAfterAppend
            | ErrorCode::NetworkException
            | ErrorCode::UnknownServerError
    );
    Failure { status: status(code), text: format!("{what}: {text}"), may_be_applied }
}

/// Explains an error code to the user, falling back to the code's name.
pub(crate) fn describe_error(code: ErrorCode) -> String {
    let text = match code {
        ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => "there is no such topic",
        ErrorCode::InvalidTopicException => "invalid topic name",
        ErrorCode::GroupIdNotFound => "there is no such group",
        ErrorCode::TransactionalIdNotFound => "there is no such transactional id",
        ErrorCode::NonEmptyGroup => "the group has members; stop them first",
        ErrorCode::LeaderNotAvailable => "the partition has no leader",
        ErrorCode::TopicAuthorizationFailed => "you are not authorized to access this topic",
        ErrorCode::GroupAuthorizationFailed => "you are not authorized to access this group",
        ErrorCode::ClusterAuthorizationFailed => "you are not authorized for this cluster operation",
        ErrorCode::TransactionalIdAuthorizationFailed => {
            "you are not authorized to access this transactional id"
        }
        ErrorCode::NotLeaderOrFollower => "the partition's leader has changed",
        ErrorCode::NotEnoughReplicas => "the partition has fewer replicas in sync than min.insync.replicas",
        ErrorCode::NotEnoughReplicasAfterAppend => "too few replicas have confirmed the write",
        ErrorCode::RequestTimedOut => "the request timed out",
        ErrorCode::MessageTooLarge => "the record is larger than the topic's max.message.bytes",
        ErrorCode::InvalidRecord => "the topic does not accept this record",
        ErrorCode::OffsetNotAvailable => "not available at the moment; remote storage may be slow or down",
        ErrorCode::OffsetOutOfRange => "the records have been deleted",
        ErrorCode::KafkaStorageError => "its log directory is offline",
        _ => return code.name().to_owned(),
    };
    text.to_owned()
}

fn status(code: ErrorCode) -> StatusCode {
    match code {
        ErrorCode::UnknownTopicOrPartition
        | ErrorCode::UnknownTopicId
        | ErrorCode::GroupIdNotFound
        | ErrorCode::TransactionalIdNotFound
        | ErrorCode::ResourceNotFound
        | ErrorCode::InvalidTopicException => StatusCode::NOT_FOUND,
        ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::ClusterAuthorizationFailed
        | ErrorCode::TransactionalIdAuthorizationFailed => StatusCode::FORBIDDEN,
        ErrorCode::InvalidRequest
        | ErrorCode::InvalidConfig
        | ErrorCode::InvalidPartitions
        | ErrorCode::InvalidReplicaAssignment
        | ErrorCode::UnacceptableCredential => StatusCode::BAD_REQUEST,
        ErrorCode::NonEmptyGroup
        | ErrorCode::PolicyViolation
        | ErrorCode::TopicDeletionDisabled
        | ErrorCode::InconsistentTopicId
        | ErrorCode::NoReassignmentInProgress
        | ErrorCode::TopicAlreadyExists
        | ErrorCode::DuplicateResource
        | ErrorCode::SecurityDisabled => StatusCode::CONFLICT,
        _ => StatusCode::BAD_GATEWAY,
    }
}

/// Returns a file that browsers save, and never display.
pub(crate) fn attachment(name: &str, body: Body) -> Response {
    let name: String = name.chars().filter(|c| c.is_ascii_alphanumeric() || "._-".contains(*c)).collect();
    let disposition = HeaderValue::from_str(&format!("attachment; filename=\"{name}\""));
    let mut response = Response::new(body);
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    headers
        .insert(header::CONTENT_DISPOSITION, disposition.unwrap_or(HeaderValue::from_static("attachment")));
    response
}

pub(crate) fn respond(status: StatusCode, body: &Value) -> Response {
    let mut response = Response::new(Body::from(body.to_string() + "\n"));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, JSON);
    response
}
