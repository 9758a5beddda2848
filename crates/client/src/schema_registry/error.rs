//! Errors of registry calls.

use model::ErrorCode;
use serde_json::Value;

use crate::ClientError;

/// A failed registry call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RegistryError {
    /// No URL is configured, and the broker has no registry: it is not Ottla, or its registry is
    /// turned off.
    #[error("{0}; set schema.registry.url to the URL of your registry")]
    Absent(String),
    /// The broker connection failed.
    #[error(transparent)]
    Broker(ClientError),
    /// None of the URLs responded. A change may have been applied.
    #[error("failed to reach the schema registry at {url}: {reason}")]
    Unreachable { url: String, reason: String },
    /// The registry responded with an error.
    #[error("schema registry {path}: {message}")]
    Refused {
        /// The path of the call, without its query.
        path: String,
        /// The HTTP status.
        status: u16,
        /// The `error_code`, such as 40401, or else the status.
        code: i64,
        message: String,
    },
    /// The request or the response is invalid, or exceeds a limit.
    #[error("{0}")]
    Invalid(String),
}

impl RegistryError {
    /// Returns the HTTP status of a refusal.
    #[must_use]
    pub fn status(&self) -> Option<u16> {
        match self {
            Self::Refused { status, .. } => Some(*status),
            _ => None,
        }
    }

    /// Returns the registry's error code, such as 40401 for an unknown subject.
    #[must_use]
    pub fn code(&self) -> Option<i64> {
        match self {
            Self::Refused { code, .. } => Some(*code),
            _ => None,
        }
    }

    pub(super) fn refused(target: &str, status: u16, body: &Value) -> Self {
        let message = body["message"].as_str().map_or_else(|| format!("HTTP status {status}"), str::to_owned);
        let path = target.split('?').next().unwrap_or_default().to_owned();
        Self::Refused { path, status, code: body["error_code"].as_i64().unwrap_or(status.into()), message }
    }

    pub(super) fn from_broker(error: ClientError) -> Self {
        match error {
            ClientError::Refused { code: ErrorCode::UnsupportedVersion, message: Some(reason), .. } => {
                Self::Absent(reason)
            }
            other => Self::Broker(other),
        }
    }

    pub(super) fn unexpected(missing: &str) -> Self {
        Self::Invalid(format!("the server is not a schema registry: expected {missing} in its response"))
    }
}

impl From<RegistryError> for ClientError {
    fn from(error: RegistryError) -> Self {
        match error {
            RegistryError::Broker(error) => error,
            RegistryError::Unreachable { url, reason } => Self::Unreachable { address: url, reason },
            other => Self::Invalid(other.to_string()),
        }
    }
}
