//! The request context that a handler receives, and helpers for responding.

mod fatal_errors;
mod origin;
mod permissions;
mod resources;
mod routine_errors;
mod service_context;
mod troubles;
mod unknown_errors;
mod usage;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use diagnosis::clients::Resource;
use model::clamp;
use network::api_id::ApiId;
use network::connection::Reply;
use network::counters::requests::RequestStamp;
use network::file_work;
use network::response::{Part, Response};
use protocol::header::end_frame;
use protocol::{Decoder, Encoder, Message, Str};
use security::Principal;
use storage::log::LogSlice;

use crate::authorization::Authorization;
use crate::authorization::audit::AuditTrail;
use crate::controller_channel::Requester;
use crate::node::Node;

pub use origin::{Origin, client_id_of, java_host};
pub use permissions::denial;
pub use resources::{FREE_BYTES_MAX, HANDLER_BYTES_PER_DECODED_BYTE, Resources, Scheduler};
pub use service_context::ServiceContext;
pub use usage::Usage;

/// Everything that a handler knows about a request apart from its body.
#[derive(Clone, Debug)]
pub struct RequestContext {
    pub node: Arc<Node>,
    pub listener_name: Arc<str>,
    /// Whether the request arrived on a controller listener.
    pub on_controller: bool,
    /// Whether a broker forwarded the request for its client.
    pub is_forwarded: bool,
    pub api_key: ApiId,
    pub api_version: i16,
    pub correlation_id: i32,
    /// Empty if the client sent none.
    pub client_id: Str,
    pub stamp: RequestStamp,
    pub origin: Arc<Origin>,
    /// The principal that the listener authenticated.
    pub principal: Arc<Principal>,
    /// `None` allows everything: there is no authorizer, or this is the node's own request.
    pub authorization: Option<Arc<Authorization>>,
    /// Records authorization decisions. `None` if the request is not audited.
    pub audit: Option<Arc<AuditTrail>>,
    /// Whether the request is audited with its outcome, which replaces the records of allowed decisions.
    pub audits_outcome: bool,
    /// Connection id, which is never reused.
    pub connection: u64,
    /// `None` if no quota applies to the request.
    pub usage: Option<Arc<Usage>>,
    pub resources: Arc<Resources>,
    /// The group or transactional id under which the response's errors count as the client's troubles. Set by the handler.
    pub subject: Option<Resource<Str>>,
}

/// Drives a reply to completion and returns its response.
pub async fn settle(mut reply: Reply) -> Option<Response> {
    loop {
        match reply {
            Reply::Now(response) => return Some(response),
            Reply::Deferred(deferred) => reply = deferred.await,
            Reply::Overlapping { response, .. } | Reply::Exclusive(response) | Reply::Parked(response) => {
                return response.await;
            }
            Reply::Nothing { .. } | Reply::Close(_) | Reply::CloseQuietly(_) => return None,
        }
    }
}

impl RequestContext {
    /// Returns the client's identity, for requests that this node makes on its behalf.
    #[must_use]
    pub fn requester(&self) -> Requester {
        // Copied, because the id is a slice of the request's frame and would keep it in memory.
        let client_id = Str::from(&*self.client_id);
        Requester { principal: Arc::clone(&self.principal), host: self.origin.ip, client_id }
    }

    /// Decodes the body, and releases the memory that was reserved for the worst case.
    ///
    /// # Errors
    /// The bytes are not a valid request of this type.
    pub fn decode<Q: Message>(&self, mut input: Decoder) -> protocol::wire::Result<Q> {
        let (encoded_bytes, budget) = (input.remaining(), input.budget_left());
        let request = Q::read(&mut input, self.api_version)?;
        self.resources.fit_to_decoded(encoded_bytes + self.client_id.len(), budget - input.budget_left());
        Ok(request)
    }

    /// Decodes, handles and answers a request that needs no wait.
    ///
    /// # Errors
    /// When the request cannot be decoded.
    pub fn answer<Q: Message, S: Message>(
        &self,
        input: Decoder,
        handle: impl FnOnce(&Self, Q) -> S,
    ) -> protocol::wire::Result<Reply> {
        let request = self.decode(input)?;
        Ok(self.reply(&handle(self, request)))
    }

    /// Like [`Self::answer`], but runs the handler on a thread that may block on the disk. The connection's
    /// next request starts after it.
    ///
    /// # Errors
    /// When the request cannot be decoded.
    pub fn answer_blocking<Q, S>(
        self,
        input: Decoder,
        handle: impl FnOnce(&Self, Q) -> S + Send + 'static,
    ) -> protocol::wire::Result<Reply>
    where
        Q: Message + Send + 'static,
        S: Message + Send + 'static,
    {
        let request = self.decode(input)?;
        let answer = move || {
            let response = self.work(|| handle(&self, request));
            self.encode(&response, Vec::new())
        };
        Ok(Reply::Exclusive(Box::pin(file_work::run(answer))))
    }

    /// Like [`Self::answer`], for an async handler. The connection's next request starts after it.
    ///
    /// # Errors
    /// When the request cannot be decoded.
    pub fn answer_later<Q: Message, S: Message, F>(
        self,
        input: Decoder,
        handle: impl FnOnce(Self, Q) -> F,
    ) -> protocol::wire::Result<Reply>
    where
        F: Future<Output = S> + Send + 'static,
    {
        let request = self.decode(input)?;
        Ok(self.clone().reply_later(handle(self, request)))
    }

    pub fn reply(&self, response: &impl Message) -> Reply {
        match self.encode(response, Vec::new()) {
            Some(response) => Reply::Now(response),
            None => Reply::Close(format!("{} response cannot be encoded", self.api_key.name())),
        }
    }

    pub fn reply_later<S: Message>(self, response: impl Future<Output = S> + Send + 'static) -> Reply {
        Reply::Exclusive(Box::pin(async move { self.encode(&response.await, Vec::new()) }))
    }

    /// Like [`Self::reply_later`], for a `response` that waits for other clients and keeps nothing of the request. The wait takes
    /// nothing from the memory budget.
    pub fn park<S: Message>(mut self, response: impl Future<Output = S> + Send + 'static) -> Reply {
        self.release_frame();
        self.resources.shrink_to(0);
        Reply::Parked(Box::pin(async move { self.encode(&response.await, Vec::new()) }))
    }

    /// Replaces this context's slices of the frame, which would keep all of it in memory, with copies.
    pub fn release_frame(&mut self) {
        self.client_id = self.client_id.as_str().into();
        self.subject = self.subject.as_ref().map(|subject| subject.map(Str::from));
    }

    /// Encodes the response frame. `slices` are spliced in, in order, where the message has record
    /// placeholders. Logs an error and returns `None` if the message cannot be encoded in this version.
    pub fn encode(&self, response: &impl Message, slices: Vec<LogSlice>) -> Option<Response> {
        self.encode_and_charge(response, slices, &|out| self.charge(out.len()))
    }

    /// Like [`Self::encode`]. `charge` records the request's quota usage and returns the throttle time.
    pub fn encode_and_charge(
        &self,
        response: &impl Message,
        slices: Vec<LogSlice>,
        charge: &dyn Fn(&Encoder) -> Duration,
    ) -> Option<Response> {
        self.count_errors(response);
        let begun = self.api_key.begin_response(self.api_version, self.correlation_id);
        let written = begun.and_then(|mut out| {
            response.write(&mut out, self.api_version)?;
            Ok(out)
        });
        self.finish(written, slices, charge)
    }

    /// The non-generic part of encoding, kept separate so that it is compiled only once.
    fn finish(
        &self,
        written: protocol::wire::Result<Encoder>,
        slices: Vec<LogSlice>,
        charge: &dyn Fn(&Encoder) -> Duration,
    ) -> Option<Response> {
        let encoded = written.and_then(|mut out| {
            end_frame(&mut out)?;
            let muted_for = throttle(&mut out, charge);
            Ok((out.into_parts(), muted_for))
        });
        let ((bytes, splices), muted_for) = match encoded {
            Ok(parts) => parts,
            Err(error) => {
                let (client, client_id) = (self.origin.address(), &*self.client_id);
                let (api, version) = (self.api_key.name(), self.api_version);
                tracing::error!(client, client_id, api, version, %error, "failed to encode a response");
                return None;
            }
        };
        if splices.is_empty() {
            return Some(self.response(bytes, muted_for));
        }
        let memory = self.resources.for_response(bytes.len());
        let mut parts = Vec::with_capacity(splices.len() + slices.len() + 1);
        let (mut sent, mut slices) = (0, slices.into_iter());
        for splice in splices {
            parts.push(Part::Bytes(bytes.slice(sent..splice.position)));
            let mut filled = 0;
            while filled < splice.length
                && let Some(slice) = slices.next()
            {
                filled += slice.len();
                parts.push(slice.in_memory().map_or(Part::Slice(slice), Part::Bytes));
            }
            assert_eq!(splice.length, filled, "the slices are as long as announced");
            sent = splice.position;
        }
        if sent < bytes.len() {
            parts.push(Part::Bytes(bytes.slice(sent..)));
        }
        Some(Response { parts, stamp: Some(self.stamp), muted_for, memory, ..Response::default() })
    }

    /// Wraps a whole encoded frame as the response to this request.
    pub fn response(&self, frame: Bytes, muted_for: Duration) -> Response {
        let memory = self.resources.for_response(frame.len());
        Response { stamp: Some(self.stamp), muted_for, memory, ..Response::from_bytes(frame) }
    }

    /// Counts the error codes of a response that is not encoded. [`Self::encode`] counts them itself.
    pub fn count_errors(&self, response: &impl Message) {
        let requests = &self.node.metrics.requests;
        let mut has_error = false;
        response.visit_error_codes(&mut |code| {
            requests.error(self.stamp.kind, code);
            has_error |= code != 0;
        });
        if has_error {
            self.note_errors(response);
        }
    }
}

/// Sets the response's throttle time to the larger of the quota's and the handler's, and returns it.
fn throttle(out: &mut Encoder, charge: &dyn Fn(&Encoder) -> Duration) -> Duration {
    let handler_throttle = clamp::timeout(out.throttle_time_ms());
    let wait = handler_throttle.max(charge(out));
    if !wait.is_zero() {
        out.set_throttle_time_ms(clamp::millis_i32(wait));
    }
    wait
}
