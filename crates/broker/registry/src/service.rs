//! The registry's public methods.

use std::sync::Arc;

use bytes::Bytes;
use node::Node;

use crate::call::{Caller, Response};

/// The registry has not been loaded, or the leader of `_schemas-0` did not respond. A retry may succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unavailable;

/// The schema registry of one broker. `server` has it as `Services::registry`.
#[derive(Debug)]
pub struct Registry {}

impl Registry {
    #[must_use]
    pub fn new(_node: &Arc<Node>) -> Arc<Self> {
        Arc::new(Self {})
    }

    /// Authorizes and answers one call. `method` is in upper case, and `target` is the percent-encoded path and query.
    /// It never blocks its thread, and ends within 30 seconds. A change continues if the future is dropped.
    pub async fn call(
        self: &Arc<Self>,
        _method: &str,
        _target: &str,
        _body: Bytes,
        _caller: Caller,
    ) -> Response {
        unimplemented!()
    }

    /// Loads the registry if this is its first use, and waits until this broker has applied everything that was
    /// committed before the call. Concurrent callers share one round trip. It waits for at most five seconds.
    ///
    /// # Errors
    /// See [`Unavailable`].
    pub async fn catch_up(self: &Arc<Self>) -> Result<(), Unavailable> {
        unimplemented!()
    }
}
