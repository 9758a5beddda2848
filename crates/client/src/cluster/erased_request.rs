//! A type-erased request with a slot for its response, so that the routing code is compiled once rather than
//! for each API.

use bytes::Bytes;
use model::ErrorCode;
use protocol::header::{decode_response, encode_request};
use protocol::{Request, Wire as _, wire};

/// The API of a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Api {
    pub(super) key: i16,
    pub(super) name: &'static str,
    pub(super) version_min: i16,
    pub(super) version_max: i16,
}

pub(super) trait ErasedRequest: Send + Sync {
    fn api(&self) -> Api;
    fn encode(&self, version: i16, correlation_id: i32, client_id: &str) -> wire::Result<Bytes>;
    /// Decodes the response from `frame` and stores it.
    fn answer(&mut self, frame: Bytes, version: i16) -> wire::Result<()>;
    /// Returns whether the response shows that the broker is not, or not yet, the controller or coordinator.
    fn has_moved(&self) -> bool;
}

pub(super) struct PendingRequest<'a, Q: Request> {
    request: &'a Q,
    pub(super) response: Option<Q::Response>,
}

impl<'a, Q: Request> PendingRequest<'a, Q> {
    pub(super) fn new(request: &'a Q) -> Self {
        Self { request, response: None }
    }
}

impl<Q: Request> ErasedRequest for PendingRequest<'_, Q> {
    fn api(&self) -> Api {
        Api {
            key: Q::API_KEY,
            name: Q::NAME.strip_suffix("Request").unwrap_or(Q::NAME),
            version_min: Q::VERSION_MIN,
            version_max: Q::VERSION_MAX,
        }
    }

    fn encode(&self, version: i16, correlation_id: i32, client_id: &str) -> wire::Result<Bytes> {
        encode_request(self.request, version, correlation_id, client_id)
    }

    fn answer(&mut self, frame: Bytes, version: i16) -> wire::Result<()> {
        self.response = Some(decode_response::<Q>(frame, version)?);
        Ok(())
    }

    fn has_moved(&self) -> bool {
        let mut has_moved = false;
        let Some(response) = &self.response else { return false };
        response.visit_error_codes(&mut |code| {
            has_moved |= matches!(
                ErrorCode::from_code(code),
                ErrorCode::NotController
                    | ErrorCode::NotCoordinator
                    | ErrorCode::CoordinatorLoadInProgress
                    | ErrorCode::CoordinatorNotAvailable
            );
        });
        has_moved
    }
}
