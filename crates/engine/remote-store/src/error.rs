//! Errors between a broker and its object store, worded for operators.

use std::fmt;

use model::{Offset, Uuid};

/// The reason a remote storage operation failed. Never contains a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RemoteError {
    /// The store is slow, unreachable, overloaded or full, or the connection was lost. Worth retrying later.
    #[error("failed to {action} {object} in the object store: {reason}")]
    Unavailable { action: &'static str, object: String, reason: String },
    /// The credentials, permissions or bucket are wrong.
    #[error(
        "the object store refuses to {action} {object}: {reason}; check the bucket, the credentials and \
         their permissions"
    )]
    Refused { action: &'static str, object: String, reason: String },
    #[error("{object} is missing from the object store")]
    Missing { object: String },
    /// The stored or received data differs from the data that was uploaded.
    #[error("{object} in the object store is corrupt: {reason}")]
    Damaged { object: String, reason: String },
    /// The local segment file is unreadable or corrupt. Nothing was copied.
    #[error("failed to upload {object}: its local file is unreadable or corrupt: {reason}")]
    Local { object: String, reason: String },
    #[error(
        "{address} belongs to cluster `{found}`, but this is cluster `{cluster_id}`: give each cluster its \
         own prefix, or remove the object {marker} if the other cluster no longer exists"
    )]
    OtherCluster { address: String, marker: String, found: String, cluster_id: String },
    /// The location exists but has no store marker, because a directory is not mounted or the address is
    /// wrong.
    #[error(
        "{address} has no object {marker}, so it is not the store that holds the tiered segments: mount it, \
         or correct the address; if the store was moved, copy all of its objects, including that one"
    )]
    NoStore { address: String, marker: String },
    #[error(
        "{address} is store {found}, but the tiered segments are in a different store ({expected}): mount \
         that store, or correct the address; all brokers must use the same store"
    )]
    OtherStore { address: String, found: Uuid, expected: String },
    #[error("offset {offset} is outside the range of the remote log ({start} to {end})")]
    OffsetOutOfRange { offset: Offset, start: Offset, end: Offset },
}

/// Maximum number of characters quoted from a store's error response.
const REASON_CHARS_MAX: usize = 400;
/// Error codes of S3 and STS that come with status 400 although a retry can succeed.
const TRANSIENT_CODES: [&str; 9] = [
    "RequestTimeout",
    "ExpiredToken",
    "TokenRefreshRequired",
    "BadDigest",
    "IncompleteBody",
    "SHA256Mismatch",
    "Throttling",
    // STS returns these two while it cannot fetch the keys of the token's issuer.
    "InvalidIdentityToken",
    "IDPCommunicationError",
];

impl RemoteError {
    /// Returns whether a retry may succeed without operator action.
    #[must_use]
    pub fn is_temporary(&self) -> bool {
        matches!(self, Self::Unavailable { .. })
    }

    pub(crate) fn of(action: &'static str, object: &impl fmt::Display, error: &object_store::Error) -> Self {
        use object_store::Error::{InvalidPath, NotFound, PermissionDenied, Unauthenticated};
        let (object, reason) = (object.to_string(), reason(&error.to_string()));
        let is_transient = TRANSIENT_CODES.iter().any(|code| reason.contains(code));
        let is_wrong_region = reason.contains("redirect without LOCATION");
        match (error, http_status(error)) {
            _ if reason.contains("NoSuchBucket")
                || reason.contains("ContainerNotFound")
                || is_wrong_region =>
            {
                Self::Refused { action, object, reason }
            }
            // For a write, 404 means that the multipart upload was aborted. A list without objects is empty, so its 404 proves nothing.
            (NotFound { .. }, _) if !matches!(action, "write" | "list") => Self::Missing { object },
            (_, Some(400)) if is_transient => Self::Unavailable { action, object, reason },
            // The library reports these statuses as `Generic`.
            (PermissionDenied { .. } | Unauthenticated { .. } | InvalidPath { .. }, _)
            | (_, Some(300..=403 | 405 | 411 | 413 | 501)) => Self::Refused { action, object, reason },
            (_, Some(416)) => {
                Self::Damaged { object, reason: "the object is shorter than its metadata says".to_owned() }
            }
            _ => Self::Unavailable { action, object, reason },
        }
    }

    pub(crate) fn damaged(object: &impl fmt::Display, reason: impl Into<String>) -> Self {
        Self::Damaged { object: object.to_string(), reason: reason.into() }
    }
}

/// Returns the HTTP status of the response that caused `error`. The library keeps it private, and shows it only in the message.
pub(crate) fn http_status(error: &object_store::Error) -> Option<u16> {
    error.to_string().split_once("status code: ")?.1.get(..3)?.parse().ok()
}

/// Returns the library's error text with the response body reduced to its code and message. The response to a
/// wrong signature echoes the request, including the session token.
fn reason(text: &str) -> String {
    let mut kept = text.split('<').next().unwrap_or_default().trim_end().to_owned();
    for tag in ["Code", "Message"] {
        let content = text.split_once(&format!("<{tag}>")).and_then(|(_, rest)| rest.split_once("</"));
        if let Some((content, _)) = content {
            kept.push(' ');
            kept.push_str(content);
        }
    }
    kept.chars().filter(|c| !c.is_control()).take(REASON_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::reason;

    #[test]
    fn a_refused_request_is_not_repeated_in_the_error() {
        let text = "403 Forbidden: <?xml version=\"1.0\"?><Error><Code>SignatureDoesNotMatch</Code><Message>No.</Message>\
                    <CanonicalRequest>x-amz-security-token:geheim</CanonicalRequest></Error>";
        assert_eq!(reason(text), "403 Forbidden: SignatureDoesNotMatch No.");
    }
}
