//! The resources that the console gets from the broker in whose process it runs.

use std::fmt;

use futures_util::future::BoxFuture;
use model::BrokerId;

/// The hosting broker's memory budget, and its connections to the consoles of other brokers.
pub trait Host: fmt::Debug + Send + Sync {
    fn id(&self) -> BrokerId;

    /// Returns the part of the broker's memory budget that all console users together may hold.
    fn memory_bytes_max(&self) -> usize;

    /// Takes memory from the broker's budget until the result is dropped. Returns `None` if it is not free.
    fn reserve(&self, bytes: usize) -> Option<Box<dyn fmt::Debug + Send + Sync>>;

    /// Calls [`Console::lend_session`](crate::Console::lend_session) on another broker. Returns `None` if that broker
    /// does not have the session, or is down.
    fn borrow_session<'a>(
        &'a self,
        owner: BrokerId,
        id: &'a str,
        action: SessionAction,
    ) -> BoxFuture<'a, Result<Option<Vec<u8>>, OwnerUnavailable>>;
}

/// The owner of a session did not respond, but may still be running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnerUnavailable;

/// The reason for which a broker asks for a session of another broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SessionAction {
    /// A request has arrived, which restarts the idle timeout.
    Use,
    /// The broker checks whether the session still exists.
    Check,
    /// The user has logged out.
    End,
}

impl SessionAction {
    /// Returns the name that brokers exchange.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Use => "use",
            Self::Check => "check",
            Self::End => "end",
        }
    }

    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Use, Self::Check, Self::End].into_iter().find(|action| action.name() == name)
    }
}

/// A broker with a memory limit of this many bytes, to which no other broker responds.
#[cfg(test)]
#[derive(Debug)]
pub(crate) struct SingleBroker(pub(crate) usize);

#[cfg(test)]
impl Host for SingleBroker {
    fn id(&self) -> BrokerId {
        BrokerId(1)
    }

    fn memory_bytes_max(&self) -> usize {
        self.0
    }

    fn reserve(&self, _: usize) -> Option<Box<dyn fmt::Debug + Send + Sync>> {
        Some(Box::new(()))
    }

    fn borrow_session<'a>(
        &'a self,
        _: BrokerId,
        _: &'a str,
        _: SessionAction,
    ) -> BoxFuture<'a, Result<Option<Vec<u8>>, OwnerUnavailable>> {
        Box::pin(async { Err(OwnerUnavailable) })
    }
}
