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
        let is_post = route.method == "POST";
        let body = if is_post { Bytes::copy_from_slice(&received) } else { Bytes::new() };
        // Before any wait: the received bytes count as a request to the broker, and the writes of earlier calls need that memory.
        drop(received);
        let memory = if is_post {
            let bytes = route.memory_bytes(body.len() + query.len());
            client.resources.reserve_holding(bytes, body.len()).await?
        } else {
            Reservation::default()
        };
        (route.handler)(Call { client, route, segments, query, content_type, accept, body, memory, deadline })
            .await
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_that_waits_for_memory_has_released_the_listeners() {
    const MEMORY_BYTES: usize = 1 << 20;
    let api = Api::new(Arc::new(crate::host::Unreachable(MEMORY_BYTES)));
    let principal = security::Principal::anonymous();
    let caller = crate::host::Caller { principal: &principal, address: [127, 0, 0, 1].into(), login: None };
    let client = api.pool.get(&caller).unwrap();
    let half = || client.resources.reserve(MEMORY_BYTES / 2);
    let _all = (half().await.unwrap(), half().await.unwrap());
    let received = Bytes::from(vec![b'1'; 100]);
    let body = received.clone();
    let request =
        Request { caller, method: "POST", target: "/records/t", content_type: "", accept: None, body };
    let mut response = Box::pin(api.respond(request));
    assert!(tokio::time::timeout(Duration::from_secs(1), &mut response).await.is_err());
    assert!(received.is_unique());
    assert_eq!(response.await.status, 503);
}
