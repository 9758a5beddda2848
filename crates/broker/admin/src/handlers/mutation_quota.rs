//! The controller mutation quota: the number of partitions that a client may create or delete per second
//! (KIP-599).
//!
//! While a client's bucket is overdrawn, versions that know THROTTLING_QUOTA_EXCEEDED are rejected. Older
//! versions are executed, and the client is throttled afterwards.

use std::time::Duration;

use model::{ApiError, ErrorCode, clamp};
use node::client_quotas::QuotaKind;
use node::context::RequestContext;

/// Applies the client's mutation quota to one request.
pub(super) struct MutationQuota<'a> {
    /// `None` if no quota applies.
    context: Option<&'a RequestContext>,
    is_strict: bool,
    wait: Duration,
}

impl<'a> MutationQuota<'a> {
    pub(super) fn new(context: &'a RequestContext, strict_since: i16) -> Self {
        // Exempt are brokers' own requests, which belong to no client, and direct requests to a controller,
        // which come from administrators.
        let is_for_client = context.is_forwarded || !context.on_controller;
        let is_set =
            is_for_client && context.node.live.client_quotas.is_any_set(&[QuotaKind::ControllerMutation]);
        let is_strict = context.api_version >= strict_since;
        Self { context: is_set.then_some(context), is_strict, wait: Duration::ZERO }
    }

    /// Returns whether the quota needs to be checked.
    pub(super) fn is_set(&self) -> bool {
        self.context.is_some()
    }

    /// Takes one token per partition.
    ///
    /// # Errors
    /// THROTTLING_QUOTA_EXCEEDED: the client has to wait first.
    pub(super) fn take(&mut self, partitions: usize) -> Result<(), ApiError> {
        let Some(context) = self.context else { return Ok(()) };
        let (quotas, client) = (&context.node.live.client_quotas, context.client());
        if !self.is_strict {
            self.wait = self.wait.max(quotas.record_mutations_unchecked(client, partitions));
            return Ok(());
        }
        quotas.change(client, partitions).map_err(|wait| {
            self.wait = self.wait.max(wait);
            ErrorCode::ThrottlingQuotaExceeded.into()
        })
    }

    /// Records and returns the throttle time for the response.
    pub(super) fn throttle_time_ms(self) -> i32 {
        if let Some(context) = self.context.filter(|_| !self.wait.is_zero()) {
            let quotas = &context.node.live.client_quotas;
            quotas.throttled(QuotaKind::ControllerMutation, context.client(), self.wait);
        }
        clamp::millis_i32(self.wait)
    }
}
