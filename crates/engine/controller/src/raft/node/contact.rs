//! Detects that the quorum has no working leader: the leader resigns when a majority of the voters has not responded for 1.5 fetch
//! timeouts, and a follower stops naming a leader that was silent for as long.
//!
//! openraft keeps an isolated leader in office and only rejects its writes. Resigning is therefore a state of this wrapper: it ends
//! with the next acknowledgement of a majority, or with the next election. Silence is counted in ticks of this task, so time
//! in which the process was not scheduled does not count.

use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;

use super::RaftNode;
use crate::raft::activity::Activity;
use crate::raft::types::Vote;

const TICK_MAX: Duration = Duration::from_millis(200);
/// The heartbeat interval has a lower bound, so the timeout needs one too.
const FETCH_TIMEOUT_MIN: Duration = Duration::from_millis(200);

impl RaftNode {
    /// Records a message that a leader sent with `vote`.
    pub(in crate::raft) fn note_leader_message(&self, vote: Vote) {
        if vote >= self.activity().vote {
            self.network.contact.leader_messages.fetch_add(1, Ordering::Relaxed);
            *self.network.contact.last_leader.lock() = Some(vote);
        }
    }

    /// Returns the vote of a leader that openraft does not report yet. It must store the vote first, which a hung disk prevents.
    pub(super) fn newer_leader(&self) -> Option<Vote> {
        let last = *self.network.contact.last_leader.lock();
        last.filter(|vote| *vote > self.activity().vote)
    }

    /// Returns whether this node must neither act as the leader nor name one.
    pub(in crate::raft) fn is_isolated(&self) -> bool {
        let expired = *self.network.contact.expired.borrow();
        expired.is_some_and(|last| last == self.activity()) || self.network.generation.superseded().is_some()
    }

    /// Returns whether another leader may have been elected: this one has handed over, or the last acknowledgement by a majority is
    /// too old. Unlike [`Self::is_isolated`], this counts the time in which the process was paused.
    pub(crate) fn may_be_replaced(&self) -> bool {
        let Activity { vote, quorum_acked, .. } = self.activity();
        let silence = quorum_acked.map(|at| openraft::Instant::elapsed(&at));
        let has_handed_over = *self.network.contact.handed_over.lock() == Some(vote);
        !self.is_only_voter() && (has_handed_over || silence > Some(self.fetch_timeout()))
    }

    /// Records that this leader is about to hand over. It does not hear of its successor if that cannot connect to it.
    pub(super) fn note_handover(&self) {
        *self.network.contact.handed_over.lock() = Some(self.activity().vote);
    }

    /// Waits until this node has lost contact with the quorum.
    pub(crate) async fn isolated(&self) {
        let mut expired = self.network.contact.expired.subscribe();
        // The sender lives as long as `self`.
        while !self.is_isolated() && expired.changed().await.is_ok() {}
    }

    /// Runs until the node stops.
    pub(in crate::raft) async fn monitor_contact(self) {
        let (tick, timeout) = ((self.fetch_timeout() / 10).min(TICK_MAX), self.contact_timeout());
        let expired = &self.network.contact.expired;
        let mut changes = self.raft.server_metrics();
        let (mut last, mut silence, mut has_resigned) = (self.activity(), Duration::ZERO, false);
        loop {
            if !self.is_only_voter() {
                tokio::time::sleep(tick).await;
            } else if changes.changed().await.is_err() {
                return;
            }
            let activity = self.activity();
            *self.network.contact.quorum_acked.lock() =
                activity.quorum_acked.filter(|_| !self.is_only_voter());
            if activity != last || self.is_only_voter() {
                (last, silence) = (activity, Duration::ZERO);
                expired.send_if_modified(|expired| expired.take().is_some());
                if std::mem::take(&mut has_resigned) {
                    tracing::info!("contact with the metadata quorum is restored");
                }
                continue;
            }
            silence = silence.saturating_add(tick);
            if silence >= timeout && !self.network.contact.has_expired() {
                expired.send_replace(Some(last));
                has_resigned = self.raft.is_leader();
                if has_resigned {
                    tracing::warn!(
                        ?timeout,
                        "resigning as the active controller: no response from a majority of the voters"
                    );
                }
            }
        }
    }

    /// Returns the silence after which contact with the quorum counts as lost.
    fn contact_timeout(&self) -> Duration {
        self.fetch_timeout() * 3 / 2
    }

    fn fetch_timeout(&self) -> Duration {
        self.network.options.fetch_timeout.max(FETCH_TIMEOUT_MIN)
    }

    fn activity(&self) -> Activity {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        Activity {
            vote: metrics.vote,
            quorum_acked: metrics.last_quorum_acked.map(|at| at.into_inner()),
            leader_messages: self.network.contact.leader_messages.load(Ordering::Relaxed),
        }
    }
}
