//! Signs of a working quorum, which `node/contact.rs` monitors.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use openraft::alias::InstantOf;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::connect_failures::ConnectFailures;
use super::types::{Meta, ReplicaKey, Vote};

/// This node's contact with the rest of the quorum.
#[derive(Debug, Default)]
pub(super) struct Contact {
    /// Number of messages received from a leader that had not resigned.
    pub(super) leader_messages: AtomicU64,
    /// The vote of the last of those messages.
    pub(super) last_leader: Mutex<Option<Vote>>,
    /// The last activity, once it is older than the timeout.
    pub(super) expired: watch::Sender<Option<Activity>>,
    /// The time at which a majority last acknowledged this leader, as of the last tick. `None` if it needs no other voter.
    pub(super) quorum_acked: Mutex<Option<InstantOf<Meta>>>,
    /// The vote with which this node has asked another to take over. That one is elected without waiting for a timeout.
    pub(super) handed_over: Mutex<Option<Vote>>,
    /// The vote of a leader to which this follower cannot connect.
    pub(super) unreachable_leader: Mutex<Option<Vote>>,
    /// The members that cannot connect to this leader, according to their last responses.
    pub(super) unreachable_from: Mutex<BTreeSet<ReplicaKey>>,
    pub(super) connect_failures: ConnectFailures,
}

/// A value that changes with every sign of a working quorum.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Activity {
    pub(super) vote: Vote,
    pub(super) quorum_acked: Option<InstantOf<Meta>>,
    pub(super) leader_messages: u64,
}

impl Contact {
    /// Returns whether another leader may have been elected. Unlike [`Self::has_expired`], this counts pauses of the process.
    pub(super) fn may_be_deposed(&self, fetch_timeout: Duration) -> bool {
        self.quorum_acked.lock().is_some_and(|at| openraft::Instant::elapsed(&at) > fetch_timeout)
    }

    /// Returns whether the timeout had expired at the last tick.
    pub(super) fn has_expired(&self) -> bool {
        self.expired.borrow().is_some()
    }
}
