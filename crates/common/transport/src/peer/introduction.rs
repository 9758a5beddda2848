//! Introduces a connection as being made for a client at another address, such as a browser of the console.
//!
//! The first request is ApiVersions with a ticket in a tagged field. A broker that accepts the ticket echoes
//! the tag, and from then on treats the connection as coming from that client's address.

use std::fmt;

use bytes::Bytes;

/// Issues the tickets of one client.
pub trait Introducer: fmt::Debug + Send + Sync {
    /// Returns a ticket for one connection.
    fn issue(&self) -> Bytes;

    /// Invalidates a ticket, if it is still unused.
    fn revoke(&self, ticket: &[u8]);

    /// Returns whether a connection is unusable unless the broker has accepted its ticket. The answer may
    /// change while the connection is open.
    fn is_required(&self) -> bool;
}

/// A ticket that is revoked when the attempt to connect ends, also by cancellation.
pub(super) struct Ticket<'a> {
    introducer: &'a dyn Introducer,
    pub(super) bytes: Bytes,
}

impl<'a> Ticket<'a> {
    pub(super) fn issue(introducer: &'a dyn Introducer) -> Self {
        Self { introducer, bytes: introducer.issue() }
    }
}

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        self.introducer.revoke(&self.bytes);
    }
}
