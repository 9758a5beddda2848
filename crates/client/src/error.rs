//! Client errors.

use std::time::Duration;

use model::ErrorCode;
use transport::peer::PeerError;

/// A failed operation. The message names the operation, the value seen and, where possible, the likely fix.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// Nothing was sent.
    #[error("failed to connect to {address}: {}", .reason.trim_start_matches("failed to connect to "))]
    Unreachable { address: String, reason: String },
    /// The request may have been applied.
    #[error("lost the connection to {address}: {reason}")]
    Disconnected { address: String, reason: String },
    /// The cluster returned an error code.
    #[error("{what}: {code}{}", message_suffix(message.as_deref()))]
    Refused {
        code: ErrorCode,
        /// The error message from the response.
        message: Option<String>,
        /// The subject of the request, such as `topic orders`.
        what: String,
    },
    #[error(
        "{address} supports no version of {api} that this client does ({}): the broker is too old or too new",
        versions(*theirs)
    )]
    UnsupportedVersion { api: &'static str, address: String, theirs: Option<(i16, i16)> },
    /// The request may have been applied.
    #[error("{address} did not respond within {after:?}")]
    TimedOut { address: String, after: Duration },
    /// The request or the response is invalid.
    #[error("{0}")]
    Invalid(String),
}

/// The reason why a broker that the metadata no longer lists is unreachable.
pub(crate) const DEPARTED: &str = "it is no longer in the cluster";

/// The beginnings of the reasons, other than system errors, for which an absent broker is unreachable.
const ABSENCES: [&str; 6] = [
    DEPARTED,
    "timed out while",
    "failed to look up",
    "failed to connect to",
    "the peer closed the connection",
    "unexpected end of file",
];

fn message_suffix(message: Option<&str>) -> String {
    message.filter(|text| !text.is_empty()).map_or_else(String::new, |text| format!(": {text}"))
}

fn versions(theirs: Option<(i16, i16)>) -> String {
    theirs.map_or_else(|| "it supports none".to_owned(), |(min, max)| format!("it supports {min} to {max}"))
}

/// Returns whether `code` can result from a leader change, in which case a read can be retried. The old
/// leader knows that it no longer leads. The new one may not yet know that it leads, that the topic exists,
/// or the high watermark.
pub(crate) fn is_leader_change(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NotLeaderOrFollower
            | ErrorCode::LeaderNotAvailable
            | ErrorCode::ReplicaNotAvailable
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::UnknownLeaderEpoch
            | ErrorCode::OffsetNotAvailable
            | ErrorCode::KafkaStorageError
            | ErrorCode::InconsistentTopicId
            | ErrorCode::UnknownTopicId
            | ErrorCode::UnknownTopicOrPartition
    )
}

impl ClientError {
    /// Converts an error code from a response into a `Result`.
    ///
    /// # Errors
    /// The code is not `NONE`.
    pub fn check(code: i16, message: Option<&str>, what: impl FnOnce() -> String) -> Result<(), Self> {
        match ErrorCode::from_code(code) {
            ErrorCode::None => Ok(()),
            code => Err(Self::Refused { code, message: message.map(str::to_owned), what: what() }),
        }
    }

    /// Returns the Kafka error code, if there is one.
    #[must_use]
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Refused { code, .. } => Some(*code),
            Self::UnsupportedVersion { .. } => Some(ErrorCode::UnsupportedVersion),
            _ => None,
        }
    }

    /// Returns whether this is a network failure or timeout, which may be transient.
    #[must_use]
    pub fn is_of_network(&self) -> bool {
        matches!(self, Self::Unreachable { .. } | Self::Disconnected { .. } | Self::TimedOut { .. })
    }

    /// Returns whether the same request may succeed later, because the network, a leader or a coordinator has failed.
    #[must_use]
    pub fn is_retriable(&self) -> bool {
        let Self::Refused { code, .. } = self else { return self.is_of_network() };
        is_leader_change(*code) && *code != ErrorCode::UnknownTopicOrPartition
            || matches!(
                code,
                ErrorCode::NotEnoughReplicas
                    | ErrorCode::NotEnoughReplicasAfterAppend
                    | ErrorCode::RequestTimedOut
                    | ErrorCode::NetworkException
                    | ErrorCode::BrokerNotAvailable
                    | ErrorCode::NotController
                    | ErrorCode::NotCoordinator
                    | ErrorCode::CoordinatorNotAvailable
                    | ErrorCode::CoordinatorLoadInProgress
            )
    }

    /// Returns whether the broker has left the cluster's metadata, so that another has its work.
    pub(crate) fn is_broker_departed(&self) -> bool {
        matches!(self, Self::Unreachable { reason, .. } if reason.starts_with(DEPARTED))
    }

    /// Returns whether no broker answered, so that the same settings may work later. A failure of TLS or authentication is
    /// not an absence.
    #[must_use]
    pub fn is_broker_absent(&self) -> bool {
        match self {
            Self::Unreachable { reason, .. } => {
                let cause = reason.strip_prefix("TLS handshake failed: ").unwrap_or(reason);
                // A bare system error comes from the socket. One with a prefix is about a file or an identity provider.
                let is_of_socket = cause.contains("(os error") && !cause.contains(": ");
                is_of_socket || ABSENCES.iter().any(|start| cause.starts_with(start))
            }
            // A port forwarder, such as Docker's, accepts and closes connections until the broker listens.
            Self::Disconnected { reason, .. } => !reason.contains("TLS") && !reason.contains("frame size"),
            Self::TimedOut { .. } => true,
            _ => false,
        }
    }

    pub(crate) fn from_peer_error(error: PeerError, address: &str) -> Self {
        match error {
            PeerError::Unreachable { address, reason } => Self::Unreachable { address, reason },
            PeerError::Disconnected { address, reason } => Self::Disconnected { address, reason },
            PeerError::TimedOut { address, timeout } => Self::TimedOut { address, after: timeout },
            PeerError::Busy(..) => Self::Invalid(error.to_string()),
            PeerError::Protocol(error) => Self::Invalid(format!("{address}: {error}")),
        }
    }
}

#[test]
fn rejected_settings_are_not_an_absent_broker() {
    for (reason, is_absent) in [
        ("Connection refused (os error 111)", true),
        ("TLS handshake failed: unexpected end of file", true),
        ("failed to look up a: Name or service not known", true),
        ("failed to connect to 192.0.2.1: Connection refused (os error 111)", true),
        ("TLS handshake failed: the certificate is not from a trusted CA", false),
        ("the peer rejected the credentials: Authentication failed", false),
        ("no token in /token: No such file or directory (os error 2)", false),
    ] {
        let error = ClientError::Unreachable { address: "a:1".to_owned(), reason: reason.to_owned() };
        assert_eq!(error.is_broker_absent(), is_absent, "{reason}");
    }
}

#[test]
fn a_failed_connection_is_stated_once() {
    let reason = "failed to connect to 192.0.2.1: Connection refused".to_owned();
    let error = ClientError::Unreachable { address: "a:1".to_owned(), reason };
    assert_eq!(error.to_string(), "failed to connect to a:1: 192.0.2.1: Connection refused");
}
