//! Server-sent events.

use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, header};
use axum::response::Response;
use serde::Serialize;

/// A comment, sent when there is no event, so that each side notices when the other is gone.
pub(crate) const KEEP_ALIVE: &str = ": still here\n\n";
pub(crate) const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) fn event(data: &impl Serialize) -> String {
    // Compact JSON contains no line feed, which would end the event.
    format!("data: {}\n\n", serde_json::to_string(data).unwrap_or_default())
}

pub(crate) fn respond(events: Body) -> Response {
    let mut response = Response::new(events);
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
    // Stops nginx from buffering events.
    headers.insert(HeaderName::from_static("x-accel-buffering"), HeaderValue::from_static("no"));
    response
}
