//! The request context of a handler that needs its service's state.

use std::ops::Deref;
use std::sync::Arc;

use network::connection::Reply;
use protocol::{Decoder, Message};

use super::RequestContext;

/// A [`RequestContext`], to which it dereferences, and the service that handles the request.
#[derive(Debug)]
pub struct ServiceContext<S> {
    pub request: RequestContext,
    pub service: Arc<S>,
}

impl<S: Send + Sync + 'static> ServiceContext<S> {
    /// See [`RequestContext::answer_blocking`].
    ///
    /// # Errors
    /// The request cannot be decoded.
    pub fn answer_blocking<Q, R>(
        self,
        input: Decoder,
        handle: impl FnOnce(&Self, Q) -> R + Send + 'static,
    ) -> protocol::wire::Result<Reply>
    where
        Q: Message + Send + 'static,
        R: Message + Send + 'static,
    {
        self.request.clone().answer_blocking(input, move |_, request| handle(&self, request))
    }

    /// See [`RequestContext::answer_later`].
    ///
    /// # Errors
    /// The request cannot be decoded.
    pub fn answer_later<Q: Message, R: Message, F>(
        self,
        input: Decoder,
        handle: impl FnOnce(Self, Q) -> F,
    ) -> protocol::wire::Result<Reply>
    where
        F: Future<Output = R> + Send + 'static,
    {
        let Self { request, service } = self;
        request.answer_later(input, |request, body| handle(Self { request, service }, body))
    }

    /// See [`RequestContext::reply_later`].
    pub fn reply_later<R: Message>(self, response: impl Future<Output = R> + Send + 'static) -> Reply {
        self.request.reply_later(response)
    }
}

impl<S> Clone for ServiceContext<S> {
    fn clone(&self) -> Self {
        Self { request: self.request.clone(), service: Arc::clone(&self.service) }
    }
}

impl<S> Deref for ServiceContext<S> {
    type Target = RequestContext;

    fn deref(&self) -> &RequestContext {
        &self.request
    }
}

impl<S> From<ServiceContext<S>> for RequestContext {
    fn from(context: ServiceContext<S>) -> Self {
        context.request
    }
}
