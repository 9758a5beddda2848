//! Request and response headers, and framing.

use protocol_derive::Wire;

use crate::api_key::ApiKey;
use crate::request::Request;
use crate::wire::{Context, Decoder, Encoder, Error, Message, Result, Str, UnknownTags, Wire as _};

/// Version 2 is the first with tagged fields; the client id keeps its two-byte length in every version (KIP-511).
#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "1-2", flexible = "2+", inline)]
pub struct RequestHeader {
    #[kafka(versions = "0+")]
    pub request_api_key: i16,
    #[kafka(versions = "0+")]
    pub request_api_version: i16,
    #[kafka(versions = "0+")]
    pub correlation_id: i32,
    #[kafka(versions = "1+", nullable = "1+", flexible = "none", default = Some(Str::default()))]
    pub client_id: Option<Str>,
    pub unknown_tags: UnknownTags,
}

/// Version 1 is the first with tagged fields.
#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0-1", flexible = "1+", inline)]
pub struct ResponseHeader {
    #[kafka(versions = "0+")]
    pub correlation_id: i32,
    pub unknown_tags: UnknownTags,
}

/// The first bytes of a request, which determine how to decode the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestPrefix {
    pub api_key: i16,
    pub api_version: i16,
    pub correlation_id: i32,
}

impl RequestPrefix {
    /// Reads the prefix without consuming it. Returns `None` if the frame is shorter than eight bytes.
    pub fn peek(frame: &[u8]) -> Option<Self> {
        let [a, b, c, d, e, f, g, h] = *frame.first_chunk::<8>()?;
        Some(Self {
            api_key: i16::from_be_bytes([a, b]),
            api_version: i16::from_be_bytes([c, d]),
            correlation_id: i32::from_be_bytes([e, f, g, h]),
        })
    }
}

impl ApiKey {
    /// Returns the request header version that goes with `api_version`.
    pub fn request_header_version(self, api_version: i16) -> i16 {
        if api_version >= self.flexible_from() { 2 } else { 1 }
    }

    /// Returns the response header version that goes with `api_version`. ApiVersions always uses 0, so that a
    /// client can read the response before it knows anything about the broker.
    pub fn response_header_version(self, api_version: i16) -> i16 {
        i16::from(self != ApiKey::ApiVersions && api_version >= self.flexible_from())
    }

    /// Reads the header in front of a request.
    ///
    /// # Errors
    /// When the bytes are not a header.
    pub fn read_header(self, input: &mut Decoder, api_version: i16) -> Result<RequestHeader> {
        RequestHeader::read(input, self.request_header_version(api_version))
    }
}

/// Starts a response frame with a placeholder for its size, followed by the header.
///
/// # Errors
/// None in practice: every header can be written.
pub fn begin_response(api_key: ApiKey, api_version: i16, correlation_id: i32) -> Result<Encoder> {
    let mut out = Encoder::with_capacity(128);
    0i32.encode(&mut out, Context { version: 0, flexible: false })?;
    let header = ResponseHeader { correlation_id, ..ResponseHeader::default() };
    header.write(&mut out, api_key.response_header_version(api_version))?;
    Ok(out)
}

/// Completes a frame started by [`begin_response`] by filling in its size.
///
/// # Errors
/// When the frame is longer than 2 GiB.
pub fn end_frame(out: &mut Encoder) -> Result<()> {
    let length = out.len().saturating_sub(4);
    let size = i32::try_from(length).map_err(|_| Error::Length(i64::try_from(length).unwrap_or(i64::MAX)))?;
    out.patch_i32(0, size);
    Ok(())
}

/// Encodes a complete request frame: size, header and body.
///
/// # Errors
/// When a field is set that `version` cannot carry, or the frame is longer than 2 GiB.
pub fn encode_request<Q: Message>(
    request: &Q,
    version: i16,
    correlation_id: i32,
    client_id: &str,
) -> Result<bytes::Bytes> {
    let mut out = Encoder::with_capacity(128);
    out.put(&[0; 4]);
    let header = RequestHeader {
        request_api_key: Q::API_KEY,
        request_api_version: version,
        correlation_id,
        client_id: Some(Str::from(client_id)),
        ..RequestHeader::default()
    };
    header.write(&mut out, if version >= Q::FLEXIBLE_FROM { 2 } else { 1 })?;
    request.write(&mut out, version)?;
    end_frame(&mut out)?;
    Ok(out.into_bytes())
}

/// Encodes a complete frame with the response to a request of type `Q`.
///
/// # Errors
/// When a field is set that `version` cannot carry.
pub fn encode_response_of<Q: Request>(
    response: &Q::Response,
    version: i16,
    correlation_id: i32,
) -> Result<bytes::Bytes> {
    let mut out = Encoder::with_capacity(128);
    out.put(&[0; 4]);
    let header = ResponseHeader { correlation_id, ..ResponseHeader::default() };
    let plain = Q::API_KEY == ApiKey::ApiVersions.code() || version < Q::FLEXIBLE_FROM;
    header.write(&mut out, i16::from(!plain))?;
    response.write(&mut out, version)?;
    end_frame(&mut out)?;
    Ok(out.into_bytes())
}

/// Decodes a request frame (without its size prefix) in the version given by its header. Intended for APIs
/// that are not in [`ApiKey`].
///
/// # Errors
/// When the bytes are not such a request.
pub fn read_request_of<Q: Request>(frame: bytes::Bytes) -> Result<Q> {
    let prefix = RequestPrefix::peek(&frame).ok_or(Error::Truncated)?;
    let mut input = Decoder::new(frame);
    let version = prefix.api_version;
    RequestHeader::read(&mut input, if version >= Q::FLEXIBLE_FROM { 2 } else { 1 })?;
    let request = Q::read(&mut input, version)?;
    input.finish()?;
    Ok(request)
}

/// Decodes a response frame (without its size prefix) for a request of type `Q`. Trailing bytes are an error.
///
/// # Errors
/// When the bytes are not such a response.
pub fn decode_response<Q: Request>(frame: bytes::Bytes, version: i16) -> Result<Q::Response> {
    let mut input = Decoder::new(frame);
    let plain = Q::API_KEY == ApiKey::ApiVersions.code() || version < Q::FLEXIBLE_FROM;
    ResponseHeader::read(&mut input, i16::from(!plain))?;
    let response = Q::Response::read(&mut input, version)?;
    input.finish()?;
    Ok(response)
}
