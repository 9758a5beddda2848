//! Version-prefixed subscriptions and assignments of the classic consumer protocol.

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use protocol::Message;

use super::ClientError;

const VERSION: i16 = 3;

/// Encodes a message with its version prefix.
pub(crate) fn with_version<M: Message>(message: &M) -> Result<Bytes, ClientError> {
    let encoded = message.to_bytes(VERSION);
    let encoded = encoded.map_err(|error| ClientError::Invalid(error.to_string()))?;
    let mut bytes = BytesMut::with_capacity(encoded.len() + 2);
    bytes.put_i16(VERSION);
    bytes.put(encoded);
    Ok(bytes.freeze())
}

/// Decodes a version-prefixed message. Trailing fields of newer versions are ignored.
pub(crate) fn without_version<M: Message>(bytes: &Bytes) -> Result<M, ClientError> {
    let wrong = |error: protocol::Error| ClientError::Invalid(format!("invalid member metadata: {error}"));
    let mut rest = bytes.clone();
    let version = rest.try_get_i16().map_err(|_| wrong(protocol::Error::Truncated))?;
    let mut input = protocol::Decoder::new(rest);
    M::read(&mut input, version.clamp(M::VERSION_MIN, M::VERSION_MAX)).map_err(wrong)
}
