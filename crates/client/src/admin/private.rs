//! Shared helpers for Ottla's extensions of the protocol: calls with JSON bodies, and tagged fields.

use protocol::tags::{Tag, TagValue};
use protocol::{JsonRequest, UnknownTags};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ClientError, Cluster, Target};

/// Calls an operation of a private API. `what` names the subject in an error.
pub(crate) async fn call<Q: JsonRequest, T: DeserializeOwned>(
    cluster: &Cluster,
    target: Target<'_>,
    what: &str,
    (operation, body): (i8, &impl Serialize),
) -> Result<T, ClientError> {
    let invalid =
        |error: serde_json::Error| ClientError::Invalid(format!("invalid body in a {}: {error}", Q::NAME));
    let request = Q::new(operation, serde_json::to_vec(body).map_err(invalid)?.into());
    let body = Q::result(cluster.send(target, &request).await?).map_err(|error| ClientError::Refused {
        code: error.code,
        message: error.message,
        what: what.to_owned(),
    })?;
    serde_json::from_slice(&body).map_err(invalid)
}

/// Reads a tagged field of a response. Returns `None` if it is absent, as it is if the broker does not know it.
///
/// # Errors
/// The field is malformed.
pub fn read_tag<T: TagValue>(fields: &UnknownTags, tag: Tag<T>) -> Result<Option<T>, ClientError> {
    let malformed =
        || ClientError::Invalid(format!("tagged field {} of the response is malformed", tag.number));
    fields.has(tag).then(|| fields.read(tag).ok_or_else(malformed)).transpose()
}
