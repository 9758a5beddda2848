//! Keeps a change from being applied twice. A browser repeats a request by itself if a reused connection breaks before the
//! response, and so do some proxies. The pages therefore give each change an id.

use std::collections::VecDeque;

use axum::http::{HeaderMap, StatusCode};
use parking_lot::Mutex;

use crate::answer::Failure;

const HEADER: &str = "x-ottla-request-id";
/// A repetition follows its request at once, so a few suffice.
const IDS_MAX: usize = 32;

/// The ids of one user's latest changes.
#[derive(Debug, Default)]
pub(crate) struct RequestIds(Mutex<VecDeque<u64>>);

impl RequestIds {
    /// Records the id of a request, if it has one. Fails if it has been received before.
    pub(crate) fn admit(&self, headers: &HeaderMap) -> Result<(), Failure> {
        let Some(id) = headers.get(HEADER) else { return Ok(()) };
        let id = id.to_str().ok().and_then(|id| id.parse().ok());
        let id = id.ok_or_else(|| Failure::bad(format!("{HEADER} must be an unsigned 64-bit number")))?;
        let mut ids = self.0.lock();
        if ids.contains(&id) {
            let message =
                "the request arrived twice, so its first response was lost; it was not applied again";
            return Err(Failure::new(StatusCode::CONFLICT, message).with_unknown_outcome());
        }
        ids.truncate(IDS_MAX - 1);
        ids.push_front(id);
        Ok(())
    }
}
