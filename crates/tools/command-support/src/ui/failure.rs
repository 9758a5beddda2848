//! Command errors, with a code for programs and a hint for people.

use client::ClientError;
use model::ErrorCode;
use plans::Refusal;
use serde_json::{Value, json};

use super::{EXIT_FAILED, EXIT_INCOMPATIBLE, EXIT_USAGE, escape, print_stderr};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// A Kafka error name, or one of ours such as `UNREACHABLE`.
    pub code: String,
    pub message: String,
    pub hint: Option<&'static str>,
}

const USAGE: &str = "USAGE";
pub const INCOMPATIBLE_SCHEMA: &str = "INCOMPATIBLE_SCHEMA";
/// Codes of a command that a signal has cut short. Its exit code is 128 plus the signal's number, as if it had been killed.
pub const SIGHUP: &str = "SIGHUP";
pub const SIGINT: &str = "SIGINT";
pub const SIGTERM: &str = "SIGTERM";

impl Failure {
    pub fn new(code: &str, message: String) -> Self {
        Self { code: code.to_owned(), message, hint: None }
    }

    /// Returns a usage error, which has exit code 2.
    pub fn usage(message: String) -> Self {
        Self::new(USAGE, message)
    }

    pub fn with_hint(self, hint: &'static str) -> Self {
        Self { hint: Some(hint), ..self }
    }

    /// Adds the name that the user probably meant to the message.
    pub fn suggest(&mut self, name: &str) {
        self.message = format!("{}; did you mean {name}?", self.message.trim_end_matches('.'));
    }

    #[must_use]
    pub fn message(&self) -> &str {
        &self.message
    }

    pub fn exit_code(&self) -> u8 {
        match &*self.code {
            USAGE => EXIT_USAGE,
            INCOMPATIBLE_SCHEMA => EXIT_INCOMPATIBLE,
            SIGHUP => 129,
            SIGINT => 130,
            SIGTERM => 143,
            _ => EXIT_FAILED,
        }
    }

    pub fn json(&self) -> Value {
        json!({ "code": self.code, "message": self.message, "hint": self.hint })
    }

    pub fn print_stderr(&self) {
        print_stderr(&format!("error: {}", escape(&self.message)));
        if let Some(hint) = self.hint {
            print_stderr(&format!("  {hint}"));
        }
    }
}

/// Recognizes the SASL errors of `transport::peer`.
fn is_authentication_failure(reason: &str) -> bool {
    reason.contains("rejected the credentials") || reason.contains("during authentication")
}

/// Returns the hint for the step of `transport::connect` that has failed.
fn unreachable_hint(reason: &str) -> &'static str {
    if reason.contains("look up") || reason.contains("looking up") {
        "check the name and your DNS; it comes from -b, a profile, or the broker's advertised.listeners"
    } else if reason.contains("accepted the connection") {
        "check that the port is a Kafka listener, and that security.protocol matches it"
    } else if reason.contains("timed out while connecting") && !reason.contains("refused") {
        "check that the broker's machine is up, and that no firewall blocks the port"
    } else {
        "start a broker with ottla, or connect to another one with -b HOST:PORT"
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let (code, hint) = match &error {
            ClientError::Unreachable { reason, .. } if reason.contains("no token") => (
                ErrorCode::SaslAuthenticationFailed.name(),
                Some(
                    "check sasl.oauthbearer.token.endpoint.url, and the client.id and client.secret that are sent to it",
                ),
            ),
            // These messages include the fix.
            ClientError::Unreachable { reason, .. }
                if reason.contains("Kerberos") || reason.contains("`ottla login`") =>
            {
                (ErrorCode::SaslAuthenticationFailed.name(), None)
            }
            ClientError::Unreachable { reason, .. }
                if reason.contains("SASL mechanism GSSAPI") && is_authentication_failure(reason) =>
            {
                (ErrorCode::SaslAuthenticationFailed.name(), Some("the broker's log has the reason"))
            }
            ClientError::Unreachable { reason, .. } if reason.contains("invalid OAuth token") => (
                ErrorCode::SaslAuthenticationFailed.name(),
                Some(
                    "check the token's issuer, audience and expiry against the listener's settings; the broker's log has the reason",
                ),
            ),
            ClientError::Unreachable { reason, .. } if is_authentication_failure(reason) => (
                ErrorCode::SaslAuthenticationFailed.name(),
                Some(
                    "check sasl.mechanism, sasl.username and sasl.password; set them with -X, --config or a profile",
                ),
            ),
            ClientError::Unreachable { reason, .. } if reason.contains("not from a trusted CA") => {
                ("TLS", Some("set ssl.ca.location to the CA that signed the brokers' certificates"))
            }
            // Other TLS errors include the fix.
            ClientError::Unreachable { reason, .. } if reason.contains("TLS") => ("TLS", None),
            ClientError::Disconnected { reason, .. } if reason.contains("TLS alert") => {
                ("DISCONNECTED", None)
            }
            ClientError::Unreachable { reason, .. } => ("UNREACHABLE", Some(unreachable_hint(reason))),
            ClientError::Disconnected { reason, .. } if reason.contains("frame size") => (
                "DISCONNECTED",
                Some("the response is not from a Kafka broker: use the address of a Kafka listener"),
            ),
            ClientError::Disconnected { .. } => (
                "DISCONNECTED",
                Some("the listener may require TLS or SASL: set security.protocol with -X or --config"),
            ),
            ClientError::TimedOut { .. } => ("TIMED_OUT", Some("to wait longer, pass --timeout 2m")),
            ClientError::UnsupportedVersion { api, .. } => ("UNSUPPORTED_VERSION", private_api_hint(api)),
            ClientError::Invalid(_) => ("INVALID", None),
            ClientError::Refused { code: ErrorCode::InvalidRecord, message: Some(reason), .. }
                if reason.contains("schema") =>
            {
                (
                    ErrorCode::InvalidRecord.name(),
                    Some(
                        "the topic validates records: ottla produce encodes JSON with --value-schema latest and --key-schema latest",
                    ),
                )
            }
            ClientError::Refused { code, message, .. } => (code.name(), hint(*code, message.is_some())),
        };
        Self { code: code.to_owned(), message: error.to_string(), hint }
    }
}

impl From<Refusal> for Failure {
    fn from(Refusal { code, message }: Refusal) -> Self {
        Self { code: code.name().to_owned(), message: format!("{message} ({code})"), hint: hint(code, true) }
    }
}

fn private_api_hint(api: &str) -> Option<&'static str> {
    matches!(api, "Balancing" | "Governance" | "Mirroring" | "Tables")
        .then_some("this command needs Ottla; the cluster runs Apache Kafka, or a release without it")
}

fn hint(code: ErrorCode, has_reason: bool) -> Option<&'static str> {
    Some(match code {
        ErrorCode::UnknownTopicOrPartition => {
            "ottla topic list shows the existing topics; ottla topic create creates one"
        }
        ErrorCode::InvalidTopicException if !has_reason => {
            "if the topic was to be created automatically, ottla topic create NAME --dry-run shows why it is refused"
        }
        ErrorCode::GroupIdNotFound => "ottla group list shows the existing groups",
        ErrorCode::NonEmptyGroup | ErrorCode::GroupSubscribedToTopic | ErrorCode::UnknownMemberId => {
            "the group must have no members: ottla group describe lists them"
        }
        ErrorCode::InvalidReplicationFactor => {
            "the replication factor cannot exceed the number of brokers: see ottla broker list"
        }
        // `ottla whoami` needs no permission. `ottla acl check` would be denied to most users who get these errors.
        ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::TransactionalIdAuthorizationFailed => {
            "ask its owner or an administrator for access; on an Ottla cluster, ottla whoami shows your groups and roles"
        }
        ErrorCode::ClusterAuthorizationFailed => {
            "ask an administrator; on an Ottla cluster, ottla whoami shows your groups and roles"
        }
        ErrorCode::DelegationTokenAuthDisabled => {
            "delegation tokens are disabled: set delegation.token.secret.key on all brokers"
        }
        ErrorCode::DelegationTokenRequestNotAllowed => {
            "token requests require authentication by SASL or a client certificate, and not by a token; a user whose group has a deny ACL cannot create one"
        }
        ErrorCode::SecurityDisabled => "the brokers have no authorizer: set authorizer.class.name",
        ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => {
            "fewer replicas are in sync than min.insync.replicas: ottla doctor shows which, and why"
        }
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
            "the limit is the topic's max.message.bytes: ottla config get topic:NAME max.message.bytes"
        }
        _ => return None,
    })
}

#[test]
fn the_hint_names_the_step_that_failed() {
    for (reason, hint) in [
        ("failed to look up a: Name or service not known", "DNS"),
        ("timed out while connecting", "firewall"),
        ("failed to connect to 192.0.2.1: timed out while connecting", "firewall"),
        (
            "failed to connect to 192.0.2.1: Connection refused; ::1: timed out while connecting",
            "start a broker",
        ),
        (
            "timed out while connecting: 192.0.2.1 accepted the connection, but did not respond",
            "security.protocol",
        ),
    ] {
        assert!(unreachable_hint(reason).contains(hint), "{reason}");
    }
}
