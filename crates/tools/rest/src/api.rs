//! Takes a request to its handler, and counts the responses.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::call::Call;
use crate::failure::Failure;
use crate::host::Host;
use crate::message::{Request, Response};
use crate::pool::Pool;
use crate::resources::Reservation;
use crate::{routes, target};

const TIMEOUT: Duration = Duration::from_secs(30);
/// The operation of requests that reach no route.
const OTHER: &str = "other";

/// The HTTP API of one broker.
pub struct Api {
    pool: Pool,
    /// The number of responses by status and operation.
    counts: Mutex<BTreeMap<(u16, &'static str), u64>>,
}

impl fmt::Debug for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Api").finish_non_exhaustive()
    }
}

impl Api {
    #[must_use]
    pub fn new(host: Arc<dyn Host>) -> Self {
        Self { pool: Pool::new(host), counts: Mutex::default() }
    }

    /// Answers a request. Dropping the future cancels it, except that records which are queued may still be stored.
    pub async fn respond(&self, request: Request<'_>) -> Response {
        let mut operation = OTHER;
        let response = self.call(request, &mut operation).await.unwrap_or_else(|failure| failure.response());
        self.count(operation, response)
    }

    /// Returns the response to a request that the listener has refused.
    pub fn refusal(&self, status: u16, message: &str) -> Response {
        self.count(OTHER, Failure::of_status(status, message).response())
    }

    /// Returns the number of responses by status and operation.
    pub fn counts(&self) -> BTreeMap<(u16, &'static str), u64> {
        self.counts.lock().clone()
    }

    fn count(&self, operation: &'static str, response: Response) -> Response {
        *self.counts.lock().entry((response.status, operation)).or_default() += 1;
        response
    }

    async fn call(&self, request: Request<'_>, operation: &mut &'static str) -> Result<Response, Failure> {
        let Request { caller, method, target, content_type, accept, body: received } = request;
        let deadline = Instant::now() + TIMEOUT;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        // Confluent Server has the v3 API below this prefix.
        let path = path.strip_prefix("/kafka").filter(|rest| rest.starts_with("/v3")).unwrap_or(path);
        let segments = target::segments(path)?;
        let route = match routes::find(method, &segments) {
            Ok(route) => route,
            Err(response) => return Ok(response),
        };
        *operation = route.operation;
        let client = self.pool.get(&caller)?;
        let (memory, body) = if route.method == "POST" {
            let bytes = route.memory_bytes(received.len() + query.len());
            (
                client.resources.reserve_holding(bytes, received.len()).await?,
                Bytes::copy_from_slice(&received),
            )
        } else {
            (Reservation::default(), Bytes::new())
        };
        drop(received);
        (route.handler)(Call { client, route, segments, query, content_type, accept, body, memory, deadline })
            .await
    }
}
