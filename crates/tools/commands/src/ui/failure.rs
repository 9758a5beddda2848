//! Command errors, with a code for programs and a hint for people.

use client::ClientError;
use model::ErrorCode;
use serde_json::{Value, json};

use super::{EXIT_FAILED, EXIT_USAGE, escape, say};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// A Kafka error name, or one of ours such as `UNREACHABLE`.
    pub(crate) code: String,
    pub(crate) message: String,
    pub(crate) hint: Option<&'static str>,
}

const USAGE: &str = "USAGE";

impl Failure {
    pub fn new(code: &str, message: String) -> Self {
        Self { code: code.to_owned(), message, hint: None }
    }

    /// Returns a usage error, which has exit code 2.
    pub(crate) fn usage(message: String) -> Self {
        Self::new(USAGE, message)
    }

    pub fn with_hint(self, hint: &'static str) -> Self {
        Self { hint: Some(hint), ..self }
    }

    pub(crate) fn exit_code(&self) -> u8 {
        if self.code == USAGE { EXIT_USAGE } else { EXIT_FAILED }
    }

    pub(crate) fn json(&self) -> Value {
        json!({ "code": self.code, "message": self.message, "hint": self.hint })
    }

    pub(crate) fn say(&self) {
        say(&format!("error: {}", escape(&self.message)));
        if let Some(hint) = self.hint {
            say(&format!("  {hint}"));
        }
    }
}

/// Recognizes the SASL errors of `transport::peer`.
fn is_authentication_failure(reason: &str) -> bool {
    reason.contains("rejected the credentials") || reason.contains("during authentication")
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let (code, hint) = match &error {
            ClientError::Unreachable { reason, .. } if reason.contains("no token") => (
                ErrorCode::SaslAuthenticationFailed.name(),
                Some(
                    "sasl.oauthbearer.token.endpoint.url says where tokens come from, and client.id and client.secret for whom",
                ),
            ),
            ClientError::Unreachable { reason, .. } if is_authentication_failure(reason) => (
                ErrorCode::SaslAuthenticationFailed.name(),
                Some(
                    "sasl.mechanism, sasl.username and sasl.password say who it is: with -X, --config or a profile",
                ),
            ),
            ClientError::Unreachable { reason, .. } if reason.contains("TLS") => {
                ("TLS", Some("ssl.ca.location names the authority that the brokers' certificates are from"))
            }
            ClientError::Unreachable { .. } => {
                ("UNREACHABLE", Some("ottla starts a broker; -b HOST:PORT names another one"))
            }
            ClientError::Disconnected { reason, .. } if reason.contains("frame size") => {
                ("DISCONNECTED", Some("that is no answer of a Kafka broker: name one of its Kafka listeners"))
            }
            ClientError::Disconnected { .. } => (
                "DISCONNECTED",
                Some(
                    "a listener with TLS or a login does that to others: set security.protocol with -X or --config",
                ),
            ),
            ClientError::TimedOut { .. } => ("TIMED_OUT", Some("--timeout 2m waits longer")),
            ClientError::UnsupportedVersion { .. } => ("UNSUPPORTED_VERSION", None),
            ClientError::Invalid(_) => ("INVALID", None),
            ClientError::Refused { code, .. } => (code.name(), hint(*code)),
        };
        Self { code: code.to_owned(), message: error.to_string(), hint }
    }
}

fn hint(code: ErrorCode) -> Option<&'static str> {
    Some(match code {
        ErrorCode::UnknownTopicOrPartition => {
            "ottla topic list shows which there are; ottla topic create makes one"
        }
        ErrorCode::GroupIdNotFound => "ottla group list shows which there are",
        ErrorCode::NonEmptyGroup | ErrorCode::GroupSubscribedToTopic | ErrorCode::UnknownMemberId => {
            "the group must have no members for this: ottla group describe shows who they are"
        }
        ErrorCode::InvalidReplicationFactor => "there must be as many brokers as replicas: ottla broker list",
        ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::ClusterAuthorizationFailed
        | ErrorCode::TransactionalIdAuthorizationFailed => {
            "ottla acl check says which rule decides, ottla acl create allows it"
        }
        ErrorCode::DelegationTokenAuthDisabled => {
            "the brokers have no tokens: set delegation.token.secret.key on all of them"
        }
        ErrorCode::DelegationTokenRequestNotAllowed => {
            "tokens are for who has logged in, by SASL or a certificate, and not with a token"
        }
        ErrorCode::SecurityDisabled => "the brokers have no authorizer: set authorizer.class.name",
        ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => {
            "fewer replicas are in sync than min.insync.replicas: ottla doctor says which, and why"
        }
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
            "the topic's max.message.bytes decides: ottla config get topic:NAME max.message.bytes"
        }
        _ => return None,
    })
}
