//! The maker of a call, and the ways in which a change can fail.

pub use node::caller::Caller;
use schema_store::Error;

/// A failed attempt at a change.
#[derive(Debug)]
pub(crate) enum Failure {
    /// Nothing was written, and another attempt may succeed.
    Transient(Error),
    /// The change may or may not take effect.
    Uncertain(Error),
    /// Nothing was written, and another attempt would fail too.
    Permanent(Error),
}

impl Failure {
    pub(crate) fn no_leader() -> Self {
        Self::Transient(Error::no_leader(
            "failed to reach a leader of _schemas-0: retry, and run `ottla doctor` if this persists",
        ))
    }

    pub(crate) fn queued_too_long() -> Self {
        Self::Transient(Error::timed_out("timed out behind other changes; nothing was written: retry"))
    }

    pub(crate) fn into_error(self) -> Error {
        let (Self::Transient(error) | Self::Uncertain(error) | Self::Permanent(error)) = self;
        error
    }
}
