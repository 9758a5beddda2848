//! Requests and responses, and their media types.

use bytes::Bytes;
use serde::Serialize;

use crate::host::Caller;

pub const BODY_BYTES_MAX: usize = 4 << 20;

pub const JSON: &str = "application/json";
pub(crate) const V2: &str = "application/vnd.kafka.v2+json";
pub(crate) const V2_BINARY: &str = "application/vnd.kafka.binary.v2+json";
pub(crate) const V2_JSON: &str = "application/vnd.kafka.json.v2+json";
pub(crate) const V2_AVRO: &str = "application/vnd.kafka.avro.v2+json";
pub(crate) const V2_PROTOBUF: &str = "application/vnd.kafka.protobuf.v2+json";
pub(crate) const V2_JSON_SCHEMA: &str = "application/vnd.kafka.jsonschema.v2+json";

/// The media types that a caller can ask for.
pub const RESPONSE_TYPES: &[&str] = &[JSON, V2, V2_BINARY, V2_JSON, V2_AVRO, V2_PROTOBUF, V2_JSON_SCHEMA];

/// A request whose sender is authenticated.
#[derive(Debug)]
pub struct Request<'a> {
    pub caller: Caller<'a>,
    pub method: &'a str,
    /// The percent-encoded path and query.
    pub target: &'a str,
    /// The body's media type without its parameters, or empty.
    pub content_type: &'a str,
    /// The one of [`RESPONSE_TYPES`] that the caller prefers.
    pub accept: Option<&'static str>,
    /// It is dropped before the API sends any Kafka request, which may need the same part of the broker's memory.
    pub body: Bytes,
}

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    pub media_type: &'static str,
    /// Further headers, with their names in lower case.
    pub headers: Vec<(&'static str, String)>,
    pub body: Bytes,
}

impl Response {
    pub(crate) fn json(status: u16, body: impl Into<Bytes>) -> Self {
        Self { status, media_type: JSON, headers: Vec::new(), body: body.into() }
    }

    pub(crate) fn ok(body: &impl Serialize) -> Self {
        Self::json(200, serde_json::to_vec(body).unwrap_or_default())
    }

    /// Gives the response the media type of Confluent's v2 API, unless the caller prefers plain JSON.
    pub(crate) fn of_v2(self, accept: Option<&str>) -> Self {
        Self { media_type: if accept == Some(JSON) { JSON } else { V2 }, ..self }
    }
}
