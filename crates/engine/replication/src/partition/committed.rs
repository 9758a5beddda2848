//! Waits until records appended by the leader are committed.

use std::sync::Arc;

use model::{LeaderEpoch, Offset};
use tokio::time::{Instant, timeout_at};

use super::open::OpenPartition;
use super::{Partition, PartitionError, Signal};
use crate::leader::Event;

impl Partition {
    /// If records are uncommitted only because this broker, the sole ISR member, has not fsynced them,
    /// requests a flush and returns the log end offset.
    #[must_use]
    pub fn commit_written(&self) -> Option<Offset> {
        let mut state = self.lock();
        let open = state.open.as_mut()?;
        let leader = open.leader().filter(|leader| leader.waits_for_disk_alone())?;
        let end = leader.log_end_offset();
        let effects = open.step(Event::CommitAwaited);
        self.apply_effects(&mut state, effects);
        Some(end)
    }

    /// Waits until all records before `end` are committed in the current leader epoch.
    ///
    /// # Errors
    /// `TimedOut`, or the partition was deleted, went offline or changed leader meanwhile.
    pub async fn wait_for_high_watermark(
        &self,
        end: Offset,
        deadline: Instant,
    ) -> Result<(), PartitionError> {
        let (_, leader_epoch) = self.leader();
        self.wait_until_committed((leader_epoch, end), deadline).await
    }

    /// Like [`Self::wait_until_committed`], but keeps waiting if this broker also leads the next epoch, as it does when a
    /// reassignment removes a follower. No other broker can have written in between.
    ///
    /// # Errors
    /// Same as [`Self::wait_until_committed`].
    pub async fn wait_while_leading(
        &self,
        (mut epoch, end): (LeaderEpoch, Offset),
        deadline: Instant,
    ) -> Result<(), PartitionError> {
        loop {
            let waited = self.wait_until_committed((epoch, end), deadline).await;
            match waited {
                Err(PartitionError::NotLeader { leader_id, leader_epoch })
                    if leader_id == Some(self.host.node_id) && leader_epoch.0 == epoch.0 + 1 =>
                {
                    epoch = leader_epoch;
                }
                waited => return waited,
            }
        }
    }

    /// Waits until the records appended in `leader_epoch` before `end` are committed. Fails once a new epoch
    /// begins, since other records may then have these offsets.
    ///
    /// # Errors
    /// Same as [`Self::wait_for_high_watermark`]; `NotEnoughReplicasAfterAppend` if the ISR has since become
    /// too small.
    pub async fn wait_until_committed(
        &self,
        appended: (LeaderEpoch, Offset),
        deadline: Instant,
    ) -> Result<(), PartitionError> {
        let signal = Arc::new(Signal::default());
        loop {
            if self.is_committed_or_register(appended, &signal)? {
                return Ok(());
            }
            if timeout_at(deadline, signal.notified()).await.is_err() {
                self.lock().waiters.unregister(&signal);
                return Err(PartitionError::TimedOut);
            }
        }
    }

    fn is_committed_or_register(
        &self,
        (leader_epoch, end): (LeaderEpoch, Offset),
        signal: &Arc<Signal>,
    ) -> Result<bool, PartitionError> {
        let mut state = self.lock();
        self.check_leading(&state)?;
        if state.leader_epoch() != leader_epoch {
            let (leader_id, leader_epoch) = (state.image.leader, state.leader_epoch());
            return Err(PartitionError::NotLeader { leader_id, leader_epoch });
        }
        let high_watermark = state.open.as_ref().map_or(Offset(0), OpenPartition::high_watermark);
        if high_watermark < end {
            state.waiters.register_committed(end, signal);
            return Ok(false);
        }
        let leader = state.open.as_ref().and_then(OpenPartition::leader);
        if leader.is_some_and(|leader| leader.isr().maximal_len() < leader.min_isr()) {
            return Err(PartitionError::NotEnoughReplicasAfterAppend);
        }
        Ok(true)
    }

    /// Returns whether this broker leads, and all records before `end` are committed. A former leader may have replaced the
    /// records that it appended there.
    #[must_use]
    pub fn is_committed(&self, end: Offset) -> bool {
        let state = self.lock();
        state.image.leader == Some(self.host.node_id)
            && state.open.as_ref().is_some_and(|open| open.high_watermark() >= end)
    }
}

#[cfg(test)]
mod tests;
