//! Requests that a broker makes on a client's behalf. The controller authorizes, throttles and audits them as
//! if the client had sent them.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use model::ApiError;
use protocol::balancing::{self, BalancingRequest, BalancingResponse, operation};
use protocol::header::{decode_response, encode_request};
use protocol::{Request, Str};
use security::Principal;

use super::{Caller, ControllerChannel, Failed, Forwarded, Purpose, retry, without_size};

/// The identity of a client, which may outlive its request and its connection.
#[derive(Clone, Debug)]
pub struct Requester {
    pub principal: Arc<Principal>,
    pub host: IpAddr,
    pub client_id: Str,
}

impl ControllerChannel {
    /// Like [`Self::send`], with the client's identity instead of this node's.
    ///
    /// # Errors
    /// NOT_CONTROLLER if no active controller responded in time; INVALID_REQUEST if it cannot decode the
    /// request.
    pub async fn send_for<Q: Request>(
        &self,
        requester: &Requester,
        timeout: Duration,
        version: i16,
        request: &Q,
    ) -> Result<Q::Response, ApiError> {
        self.send_on(Purpose::Clients, requester, timeout, version, request).await
    }

    /// Like [`Self::send_for`], on connections that carry only this API. A dry run can take many seconds, and would hold up the
    /// other forwarded requests.
    ///
    /// # Errors
    /// See [`Self::send_for`].
    pub async fn send_balancing(
        &self,
        requester: &Requester,
        timeout: Duration,
        request: &BalancingRequest,
    ) -> Result<BalancingResponse, ApiError> {
        let is_report = request.operation == operation::DESCRIBE;
        let purpose = if is_report { Purpose::Progress } else { Purpose::Balancing };
        self.send_on(purpose, requester, timeout, balancing::VERSION, request).await
    }

    async fn send_on<Q: Request>(
        &self,
        purpose: Purpose,
        requester: &Requester,
        timeout: Duration,
        version: i16,
        request: &Q,
    ) -> Result<Q::Response, ApiError> {
        let frame = encode_request(request, version, 0, &requester.client_id)
            .map_err(|error| Failed::Permanent(error.to_string()))?;
        let frame = &without_size(&frame);
        let attempt = || async move {
            let answer = if self.controller.is_active() {
                let principal = Some(Arc::clone(&requester.principal));
                let caller = Caller { host: requester.host, principal };
                let answer = self.handle_in_process(caller, frame.clone()).await;
                answer.map_or(Forwarded::Malformed, Forwarded::Answered)
            } else {
                self.forward_on(purpose, frame, requester.host, &requester.principal).await
            };
            match answer {
                Forwarded::Answered(answer) => decode_response::<Q>(answer, version)
                    .map_err(|error| Failed::Permanent(error.to_string())),
                Forwarded::Malformed => {
                    Err(Failed::Permanent("the active controller cannot handle the request".to_owned()))
                }
                Forwarded::Failed => Err(Failed::Retriable("no active controller responded".to_owned())),
            }
        };
        retry(timeout, attempt).await
    }
}
