//! Closes the connections of SCRAM users and delegation tokens that were deleted.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use security::scram::ScramName;

use super::{ConnectionEntry, ConnectionRegistry};

/// The name with which one connection has authenticated, and whether it is still valid.
#[derive(Debug, Default)]
pub(super) struct Revocation {
    name: Mutex<Option<ScramName>>,
    is_revoked: AtomicBool,
    /// Set while closing must wait for a response to be sent.
    is_postponed: AtomicBool,
}

impl ConnectionRegistry {
    /// Closes the connections that have authenticated with one of `names`, and returns their number. Call it after
    /// authentication has begun to refuse these names.
    pub fn revoke(&self, names: &BTreeSet<ScramName>) -> usize {
        let mut closed = 0;
        for (_, entry) in &self.inner.lock().entries {
            if entry.revocation.name.lock().as_ref().is_some_and(|name| names.contains(name)) {
                entry.revocation.is_revoked.store(true, Ordering::SeqCst);
                if !entry.revocation.is_postponed.load(Ordering::SeqCst) {
                    entry.closing.notify_one();
                }
                closed += 1;
            }
        }
        closed
    }
}

impl ConnectionEntry {
    /// Records the name that the client claims. Call it before reading the credential: then a deletion either fails the
    /// authentication, or finds this connection.
    pub fn authenticates_as(&self, name: ScramName) {
        *self.revocation.name.lock() = Some(name);
    }

    pub fn is_revoked(&self) -> bool {
        self.revocation.is_revoked.load(Ordering::SeqCst)
    }

    /// Keeps a revocation from closing the connection until [`Self::resume_revocation`].
    pub fn postpone_revocation(&self) {
        self.revocation.is_postponed.store(true, Ordering::SeqCst);
    }

    pub fn resume_revocation(&self) {
        self.revocation.is_postponed.store(false, Ordering::SeqCst);
        if self.is_revoked() {
            self.closing.notify_one();
        }
    }
}
