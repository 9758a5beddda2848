//! What the API gets from the broker in whose process it runs.

use std::fmt;
use std::net::IpAddr;

use client::ClientOptions;
use model::Millis;
use security::{Mechanism, Principal};

/// The hosting broker's listener and memory budget.
pub trait Host: Send + Sync {
    /// Returns how to reach the cluster as `caller`.
    ///
    /// # Errors
    /// The listener's TLS settings are unusable.
    fn bootstrap(&self, caller: &Caller<'_>) -> Result<Bootstrap, String>;

    /// Returns whether brokers use a caller's address, for ACLs or the audit log.
    fn needs_addresses(&self) -> bool;

    /// Returns the part of the broker's memory budget that all requests together may hold.
    fn memory_bytes_max(&self) -> usize;

    /// Counts memory against the broker's budget until the result is dropped.
    fn count_memory(&self, bytes: usize) -> Box<dyn Send + Sync>;
}

/// The settings of one caller's connections.
#[derive(Debug)]
pub struct Bootstrap {
    pub options: ClientOptions,
    /// The address that the cluster's metadata has for the bootstrap server.
    pub advertised: (String, u16),
}

/// The authenticated sender of a request.
#[derive(Clone, Copy, Debug)]
pub struct Caller<'a> {
    pub principal: &'a Principal,
    pub address: IpAddr,
    /// `None` unless the listener has SASL.
    pub login: Option<Login<'a>>,
}

/// Credentials that the host has verified for this request.
#[derive(Clone, Copy)]
pub struct Login<'a> {
    pub mechanism: Mechanism,
    /// The `Authorization` header without its scheme.
    pub text: &'a str,
    /// The end of a token's validity.
    pub expires: Option<Millis>,
}

impl fmt::Debug for Login<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.mechanism.fmt(f)
    }
}

/// A host with this many bytes of memory, and without a broker.
#[cfg(test)]
pub(crate) struct Unreachable(pub(crate) usize);

#[cfg(test)]
impl Host for Unreachable {
    fn bootstrap(&self, _: &Caller<'_>) -> Result<Bootstrap, String> {
        let options = ClientOptions { bootstrap: Vec::new(), ..ClientOptions::new("", 0) };
        Ok(Bootstrap { options, advertised: Default::default() })
    }

    fn needs_addresses(&self) -> bool {
        true
    }

    fn memory_bytes_max(&self) -> usize {
        self.0
    }

    fn count_memory(&self, _: usize) -> Box<dyn Send + Sync> {
        Box::new(())
    }
}
