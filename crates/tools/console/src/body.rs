//! Request and response bodies, within their user's share of the memory budget.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody as _, to_bytes};
use axum::http::{StatusCode, header};
use axum::response::Response;
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use tokio::time::timeout;

use crate::answer::Failure;
use crate::identity::Holder;
use crate::memory::{Memory, Purpose, Reservation};

/// Maximum size of a request body. The largest is a record with its headers.
const BODY_BYTES_MAX: usize = 4 << 20;
/// The same for a sender who has not logged in. SASL allows no more either.
const LOGIN_BYTES_MAX: usize = 16 << 10;
/// Time limit for receiving a request body, because connections are limited.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// Memory per byte of a body: the body, its parsed strings, the request to the brokers, and the command in the response.
const BYTES_PER_BYTE: usize = 8;
/// Further memory for each element or member, and for each object, once the JSON is parsed.
const VALUE_BYTES: usize = 160;
const OBJECT_BYTES: usize = 640;
/// A response is handed to the HTTP server, which copies it, in pieces of this size. One piece needs no reservation.
const PIECE_BYTES: usize = 64 << 10;

/// Receives a login form, which is too small to need a reservation.
pub(crate) async fn receive_login(body: Body) -> Result<Bytes, Failure> {
    read(body, LOGIN_BYTES_MAX).await
}

/// Receives a JSON body, and reserves the memory for handling it.
pub(crate) async fn receive(
    body: Body,
    memory: &Arc<Memory>,
    holder: &Holder,
) -> Result<(Bytes, Reservation), Failure> {
    let claimed = body.size_hint().exact().and_then(|len| usize::try_from(len).ok());
    let bytes = claimed.unwrap_or(BODY_BYTES_MAX).min(BODY_BYTES_MAX);
    let arriving = memory.reserve(holder, Purpose::Request, bytes).await?;
    let json = read(body, BODY_BYTES_MAX).await?;
    let (needed, allowed) = (handling_bytes(&json), memory.body_bytes_max());
    if needed > allowed {
        let message = format!(
            "the request would take {} MiB of memory, but the limit is {} MiB; split it, or raise ottla.memory.budget.bytes",
            needed.div_ceil(1 << 20),
            allowed >> 20
        );
        return Err(Failure::new(StatusCode::PAYLOAD_TOO_LARGE, message));
    }
    let handling = memory.reserve(holder, Purpose::Request, needed).await?;
    drop(arriving);
    Ok((json, handling))
}

async fn read(body: Body, bytes_max: usize) -> Result<Bytes, Failure> {
    let too_long = |_| {
        Failure::new(StatusCode::PAYLOAD_TOO_LARGE, format!("the request body exceeds {bytes_max} bytes"))
    };
    let too_late = |_| Failure::new(StatusCode::REQUEST_TIMEOUT, "timed out reading the request body");
    timeout(BODY_TIMEOUT, to_bytes(body, bytes_max)).await.map_err(too_late)?.map_err(too_long)
}

/// Estimates the memory for handling `json`, without parsing it. Five bytes of text can become a whole map.
fn handling_bytes(json: &[u8]) -> usize {
    let (mut bytes, mut is_in_string, mut is_escaped) = (json.len() * BYTES_PER_BYTE, false, false);
    for byte in json {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'"' => is_in_string = !is_in_string,
            _ if is_in_string => is_escaped = *byte == b'\\',
            b',' | b'[' => bytes = bytes.saturating_add(VALUE_BYTES),
            b'{' => bytes = bytes.saturating_add(OBJECT_BYTES + VALUE_BYTES),
            _ => {}
        }
    }
    bytes
}

/// Returns the size of a finished response, if it is so large that it needs a reservation.
pub(crate) fn large_response_bytes(response: &Response) -> Option<usize> {
    usize::try_from(response.body().size_hint().exact()?).ok().filter(|len| *len > PIECE_BYTES)
}

/// Keeps `reservation` until the client has read the response, or has disconnected.
pub(crate) fn hold(mut response: Response, reservation: Reservation) -> Response {
    if let Some(len) = response.body().size_hint().exact() {
        response.headers_mut().insert(header::CONTENT_LENGTH, len.into());
    }
    response.map(|body| {
        Body::from_stream(body.into_data_stream().flat_map(move |chunk| {
            let _held = &reservation;
            let pieces = match chunk {
                Ok(chunk) => chunk.chunks(PIECE_BYTES).map(|piece| Ok(chunk.slice_ref(piece))).collect(),
                Err(error) => vec![Err(error)],
            };
            stream::iter(pieces)
        }))
    })
}

#[test]
fn only_the_structure_of_json_counts_beyond_its_length() {
    let structure = |json: &str| handling_bytes(json.as_bytes()) - json.len() * BYTES_PER_BYTE;
    assert_eq!(structure(r#""{[,\"{[,\\""#), 0);
    assert_eq!(structure(r#"["\\",{}]"#), 3 * VALUE_BYTES + OBJECT_BYTES);
}
