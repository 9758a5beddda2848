//! Signs of a working quorum, which `node/contact.rs` monitors.

use std::sync::atomic::AtomicU64;

use openraft::alias::InstantOf;
use tokio::sync::watch;

use super::types::{Meta, Vote};

/// This node's contact with the rest of the quorum.
#[derive(Debug, Default)]
pub(super) struct Contact {
    /// Number of messages received from a leader that had not resigned.
    pub(super) leader_messages: AtomicU64,
    /// The last activity, once it is older than the timeout.
    pub(super) expired: watch::Sender<Option<Activity>>,
}

/// A value that changes with every sign of a working quorum.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Activity {
    pub(super) vote: Vote,
    pub(super) quorum_acked: Option<InstantOf<Meta>>,
    pub(super) leader_messages: u64,
}

impl Contact {
    /// Returns whether the timeout had expired at the last tick.
    pub(super) fn has_expired(&self) -> bool {
        self.expired.borrow().is_some()
    }
}
