//! Decides when this voter campaigns, in place of openraft's timer, which adds an election timeout to the lease.
//!
//! A voter that hears no leader asks for pre-votes at random intervals. openraft ignores the request until the leader's lease has
//! expired, so a silent leader is replaced shortly after `controller.quorum.fetch.timeout.ms`. The intervals grow with each election
//! that has no winner, because two candidates on a slow link must start further apart.

use std::ops::Range;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver as _;

use super::RaftNode;

const DOUBLINGS_MAX: u32 = 2;

impl RaftNode {
    /// Runs until the node stops.
    pub(super) async fn run_elections(self) {
        self.survey_voters().await;
        let mut changes = self.raft.server_metrics();
        let vote = || self.raft.server_metrics().borrow_watched().vote;
        let mut undecided = 0;
        loop {
            if self.raft.is_leader() {
                // A copy can only have been elected at the request of a leader whose whole log it had, or as a founder.
                self.regain_vote();
                undecided = 0;
                // A single node must not wake up while it is idle.
                if changes.changed().await.is_err() {
                    return;
                }
                continue;
            }
            let before = (vote(), self.heard.load(Ordering::Relaxed));
            let delays = delays(self.network.options.heartbeat_interval(), undecided);
            tokio::time::sleep(rand::random_range(delays)).await;
            if before != (vote(), self.heard.load(Ordering::Relaxed)) {
                undecided = if vote().committed { 0 } else { undecided + u32::from(before.0 != vote()) };
            } else if self.may_campaign() && self.raft.trigger().elect(true).await.is_err() {
                return;
            }
        }
    }
}

/// Returns the range of the delay before the next attempt, after `undecided` elections without a winner.
fn delays(heartbeat_interval: Duration, undecided: u32) -> Range<Duration> {
    let shortest = heartbeat_interval * (1 << undecided.min(DOUBLINGS_MAX));
    shortest..shortest * 4
}
