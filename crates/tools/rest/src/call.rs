//! A route, and what its handler gets.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use serde::Deserialize;
use tokio::time::Instant;

use crate::caller::Client;
use crate::failure::Failure;
use crate::json::{self, ITEMS_MAX};
use crate::message::{JSON, Response};
use crate::resources::Reservation;
use crate::target;

/// Estimated memory of any request with a body.
pub(crate) const REQUEST_BYTES: usize = 2 << 10;
/// Estimated memory of one record beside its bytes, from its parsed form to its part of the response.
pub(crate) const RECORD_BYTES: usize = 512;

/// A handler's future is dropped if the caller disconnects.
type Handler = for<'a> fn(Call<'a>) -> BoxFuture<'a, Result<Response, Failure>>;

pub(crate) struct Route {
    pub(crate) method: &'static str,
    /// As in the OpenAPI description: a segment in braces is a parameter.
    pub(crate) path: &'static str,
    /// The label of the request metric.
    pub(crate) operation: &'static str,
    pub(crate) handler: Handler,
    is_parsed: bool,
}

impl Route {
    pub(crate) const fn get(path: &'static str, operation: &'static str, handler: Handler) -> Self {
        Self { method: "GET", path, operation, handler, is_parsed: false }
    }

    pub(crate) const fn post(path: &'static str, operation: &'static str, handler: Handler) -> Self {
        Self { method: "POST", path, operation, handler, is_parsed: true }
    }

    /// Declares that the handler only copies the body, which takes less memory than parsing it.
    pub(crate) const fn with_opaque_body(self) -> Self {
        Self { is_parsed: false, ..self }
    }

    /// Returns the estimated memory for handling a body.
    pub(crate) fn memory_bytes(&self, body_bytes: usize) -> usize {
        if self.is_parsed {
            REQUEST_BYTES + 8 * body_bytes + RECORD_BYTES * (body_bytes / "{},".len()).min(ITEMS_MAX)
        } else {
            REQUEST_BYTES + RECORD_BYTES + 3 * body_bytes
        }
    }

    pub(crate) fn matches(&self, segments: &[Cow<'_, str>]) -> bool {
        let mut patterns = self.patterns();
        let fits =
            |segment: &Cow<'_, str>| patterns.next().is_some_and(|it| it.starts_with('{') || it == segment);
        segments.iter().all(fits) && patterns.next().is_none()
    }

    fn patterns(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.path.split('/').filter(|pattern| !pattern.is_empty())
    }
}

/// A request that has reached its route.
pub(crate) struct Call<'a> {
    pub(crate) client: Arc<Client>,
    pub(crate) route: &'static Route,
    pub(crate) segments: Vec<Cow<'a, str>>,
    pub(crate) query: &'a str,
    pub(crate) content_type: &'a str,
    pub(crate) accept: Option<&'static str>,
    pub(crate) body: Bytes,
    /// Covers the body and its parsed form.
    pub(crate) memory: Reservation,
    /// The time by which a request that does not ask to wait must be answered.
    pub(crate) deadline: Instant,
}

impl Call<'_> {
    /// Returns a decoded parameter of the path, or nothing if the route has none of this name.
    pub(crate) fn parameter(&self, name: &str) -> &str {
        let is_named =
            |pattern: &str| pattern.strip_prefix('{').and_then(|it| it.strip_suffix('}')) == Some(name);
        self.route.patterns().position(is_named).and_then(|at| self.segments.get(at)).map_or("", |it| it)
    }

    pub(crate) fn partition(&self) -> Result<i32, Failure> {
        target::number("partition", self.parameter("partition"))
    }

    /// Checks that the body is declared as JSON, or not at all.
    pub(crate) fn check_json(&self) -> Result<(), Failure> {
        let given = self.content_type;
        if given.is_empty() || given.eq_ignore_ascii_case(JSON) || given.ends_with("+json") {
            return Ok(());
        }
        Err(Failure::of_status(415, format!("Content-Type {given:?} is not supported: use {JSON}")))
    }

    /// Parses the body as a JSON object.
    pub(crate) fn json<'a, T: Deserialize<'a>>(&'a self) -> Result<T, Failure> {
        self.check_json()?;
        json::parse(&self.body)
    }
}
