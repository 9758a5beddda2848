//! The framing of internal topic records: a number (a key's type or a value's version), followed by a
//! message.

use bytes::Bytes;
use protocol::{Encoder, Message};

/// Splits off the leading number. Returns `None` if the input is too short.
pub(crate) fn split_number(bytes: &[u8]) -> Option<(i16, Bytes)> {
    let (number, rest) = bytes.split_first_chunk()?;
    Some((i16::from_be_bytes(*number), Bytes::copy_from_slice(rest)))
}

/// Decodes a value. Returns `None` if it is malformed and `Some(None)` for a tombstone.
pub(crate) fn decode_value<M: Message>(value: Option<&[u8]>) -> Option<Option<M>> {
    let Some(value) = value else { return Some(None) };
    let (version, value) = split_number(value)?;
    M::from_bytes(value, version).ok().map(Some)
}

/// Encodes a number followed by a message. This cannot fail, because every string either arrived in a message
/// with the same length limit or is kept within that limit.
pub(crate) fn encode<M: Message>(number: i16, message: &M, version: i16) -> Bytes {
    let mut out = Encoder::default();
    out.put(&number.to_be_bytes());
    if let Err(error) = message.write(&mut out, version) {
        unreachable!("failed to encode {}: {error}", M::NAME);
    }
    out.into_bytes()
}
