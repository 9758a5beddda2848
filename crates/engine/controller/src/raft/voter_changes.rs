//! Voter changes, executed on the leader one at a time. Each is one log entry.
//!
//! ```text
//! add      non-member ── hello ──▶ learner ── catches up ──▶ voter
//! remove   voter ──▶ learner, or dropped if it is dead;  the leader first transfers leadership to remove itself
//! update   voter ──▶ voter with new listeners
//! ```
//!
//! When only one voter is added or removed, the old and new majorities overlap, so no joint configuration is
//! needed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{ApiError, BrokerId, ErrorCode, Uuid};
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError as OpenRaftError};
use openraft::raft::Precondition;
use openraft::{ChangeMembers, EntryPayload};
use tokio::time::Instant;

use super::RaftNode;
use super::members::{Members, info_of, key_of, voter, voters};
use super::types::{Meta, ReplicaKey, StoredMembership, VoterInfo};
use crate::voters::{Voter, VoterListener, check_add, check_remove, check_update, kraft_version};

const RETRY_INTERVAL: Duration = Duration::from_millis(20);
const REMOVED_VOTERS_MAX: usize = 16;
const BUSY: &str = "Request timed out waiting for leader to handle previous voter change request";

type Written<T> = Result<T, OpenRaftError<Meta, ClientWriteError<Meta>>>;

impl RaftNode {
    /// Returns this node's identity and listeners.
    pub(crate) fn as_voter(&self) -> Voter {
        voter(self.key(), Some(&VoterInfo::at(self.network.options.listeners.clone())))
    }

    /// Returns the voters according to the latest membership entry.
    pub(crate) fn voter_set(&self) -> Vec<Voter> {
        voters(self.membership().membership())
    }

    /// Returns the controller's address, if it is a member.
    pub(crate) fn address_of(&self, id: BrokerId) -> Option<(String, u16)> {
        let members = self.raft.voter_ids().chain(self.raft.learner_ids());
        members.filter(|key| key.id == id).find_map(|key| self.network.address(key))
    }

    #[cfg(test)]
    pub(super) fn membership_keys(&self) -> Vec<ReplicaKey> {
        self.membership().nodes().map(|(key, _)| *key).collect()
    }

    fn membership(&self) -> StoredMembership {
        StoredMembership::clone(&self.raft.metrics().borrow_watched().membership_config)
    }

    /// Makes a controller a voter once it has the whole log. When this returns, the change is committed.
    pub(crate) async fn add_voter(&self, new: Voter, timeout: Duration) -> Result<(), ApiError> {
        let deadline = Instant::now() + timeout;
        let _turn = self.turn(deadline).await?;
        let listener_name = &self.network.options.listener_name;
        check_add(&self.voter_set(), &new, listener_name)?;
        self.find(&new, listener_name).await?;
        let key = key_of(&new);
        self.catch_up(key, info_of(&new), deadline).await?;
        self.change_voters(deadline, |voters| voters.insert(key), None).await
    }

    /// Makes a learner that is listed in `controller.quorum.voters` a voter. A voter with the same id and another directory is removed
    /// first, in an entry of its own: it is down, so the intermediate quorum needs no more running voters than before.
    pub(super) async fn promote(&self, key: ReplicaKey, timeout: Duration) -> Result<(), ApiError> {
        let deadline = Instant::now() + timeout;
        let _turn = self.turn(deadline).await?;
        let voters = self.voter_set();
        let old = voters.iter().map(key_of).find(|voter| voter.id == key.id);
        let info = self.membership().get_node(&key).cloned();
        let Some(info) = info.filter(|_| old != Some(key)) else { return Ok(()) };
        // With `kraft.version` 0 the configuration has the address, and the entry must not raise the level.
        let info = if kraft_version(&voters) == 0 { VoterInfo::default() } else { info };
        self.catch_up(key, info, deadline).await?;
        if let Some(old) = old {
            self.change_voters(deadline, |voters| voters.remove(&old), Some(old)).await?;
        }
        self.change_voters(deadline, |voters| voters.insert(key), None).await?;
        let replaced = old.map(|old| tracing::field::display(old.directory_id));
        tracing::info!(controller = %key.id, directory = %key.directory_id, replaced, "controller is now a voter");
        Ok(())
    }

    /// Makes `key` a learner with `info`, and waits until it has every committed entry.
    async fn catch_up(&self, key: ReplicaKey, info: VoterInfo, deadline: Instant) -> Result<(), ApiError> {
        if self.membership().get_node(&key) != Some(&info) {
            let change = || ChangeMembers::SetNodes([(key, info.clone())].into());
            self.until_done(deadline, || self.raft.change_membership(change(), true)).await?;
        }
        if wait_until(deadline, || self.has_caught_up(key)).await {
            return Ok(());
        }
        let new = voter(key, None);
        Err(timed_out(format!("Aborted add voter operation for {new} since it is lagging behind")))
    }

    /// Removes a voter. One that is running stays a learner.
    pub(crate) async fn remove_voter(
        &self,
        id: BrokerId,
        directory_id: Uuid,
        timeout: Duration,
    ) -> Result<(), ApiError> {
        let deadline = Instant::now() + timeout;
        let _turn = self.turn(deadline).await?;
        check_remove(&self.voter_set(), id, directory_id)?;
        self.demote(ReplicaKey { id, directory_id }, deadline).await
    }

    /// Removes a voter that was dropped from `controller.quorum.voters`.
    pub(super) async fn remove_unlisted(&self, key: ReplicaKey, timeout: Duration) -> Result<(), ApiError> {
        let deadline = Instant::now() + timeout;
        let _turn = self.turn(deadline).await?;
        self.demote(key, deadline).await?;
        tracing::info!(controller = %key.id, "voter removed: it is no longer in controller.quorum.voters");
        Ok(())
    }

    /// A membership takes effect before it is committed, so a removal that leaves no running majority could not be undone.
    async fn demote(&self, key: ReplicaKey, deadline: Instant) -> Result<(), ApiError> {
        let keeps_majority = || {
            let remaining: Vec<ReplicaKey> = self.raft.voter_ids().filter(|voter| *voter != key).collect();
            let running = remaining.iter().filter(|voter| **voter == self.key() || self.is_alive(**voter));
            running.count() > remaining.len() / 2
        };
        if !wait_until(deadline, keeps_majority).await {
            return Err(timed_out(format!(
                "Without voter {}, no majority of the voters would be running. Start or remove the voters that are down first",
                key.id
            )));
        }
        if key == self.key() {
            self.resign().await;
            return Err(if self.raft.is_leader() {
                timed_out(
                    "Timed out waiting for another voter to take over from the leader being removed"
                        .to_owned(),
                )
            } else {
                ErrorCode::NotController.into()
            });
        }
        let forgotten = (!self.is_alive(key)).then_some(key);
        self.change_voters(deadline, |voters| voters.remove(&key), forgotten).await?;
        if forgotten.is_some() {
            let mut removed = self.removed_voters.lock();
            removed.truncate(REMOVED_VOTERS_MAX - 1);
            removed.push_front(key.id);
        }
        Ok(())
    }

    /// Forgets a controller that is not a voter. One that is still running joins again as a learner.
    pub(crate) async fn unregister(&self, id: BrokerId, timeout: Duration) -> Result<(), ApiError> {
        let deadline = Instant::now() + timeout;
        let _turn = self.turn(deadline).await?;
        if id == self.key().id {
            let message = "Controller cannot unregister itself while it is active.";
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
        if self.raft.voter_ids().any(|voter| voter.id == id) {
            let message = format!(
                "Controller {id} is a voter. Remove it first with `ottla cluster remove-controller {id}`."
            );
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
        let learners: BTreeSet<ReplicaKey> = self.raft.learner_ids().filter(|key| key.id == id).collect();
        if !learners.is_empty() {
            let change = || self.raft.change_membership(ChangeMembers::RemoveNodes(learners.clone()), true);
            self.until_done(deadline, change).await?;
        } else if !self.removed_voters.lock().contains(&id) {
            let message = format!("Controller ID {id} is not currently registered.");
            return Err(ApiError::new(ErrorCode::ControllerIdNotRegistered, message));
        }
        self.removed_voters.lock().retain(|removed| *removed != id);
        Ok(())
    }

    /// Records a voter's new listeners in the log.
    pub(crate) async fn update_voter(
        &self,
        changed: Voter,
        supported: (i16, i16),
        timeout: Duration,
    ) -> Result<(), ApiError> {
        let deadline = Instant::now() + timeout;
        let _turn = self.turn(deadline).await?;
        check_update(&self.voter_set(), &changed, &self.network.options.listener_name, supported)?;
        // Use the new address right away, because committing the entry may require this very voter.
        self.network.addresses.record_self_reported(&changed);
        let nodes = || [(key_of(&changed), info_of(&changed))].into();
        let change = || self.raft.change_membership(ChangeMembers::SetNodes(nodes()), true);
        self.until_done(deadline, change).await
    }

    /// Writes the addresses of the voters in `controller.quorum.voters` to the log, which raises
    /// `kraft.version` to 1.
    pub(crate) async fn raise_kraft_version(&self, timeout: Duration) -> Result<(), ApiError> {
        let deadline = Instant::now() + timeout;
        let _turn = self.turn(deadline).await?;
        let voters = self.voter_set();
        if kraft_version(&voters) > 0 {
            return Ok(());
        }
        let located: BTreeMap<_, _> =
            voters.iter().map(|voter| (key_of(voter), self.locate(key_of(voter)))).collect();
        let change = || self.raft.change_membership(ChangeMembers::SetNodes(located.clone()), true);
        self.until_done(deadline, change).await
    }

    fn locate(&self, key: ReplicaKey) -> VoterInfo {
        let options = &self.network.options;
        if key == self.key() {
            return VoterInfo::at(options.listeners.clone());
        }
        // The voter reports its full listeners when it reads this entry.
        let listener = |(host, port): (String, u16)| VoterListener {
            name: std::sync::Arc::clone(&options.listener_name),
            host: host.into(),
            port,
        };
        VoterInfo::at(self.network.address(key).map(listener).into_iter().collect())
    }

    async fn turn(&self, deadline: Instant) -> Result<tokio::sync::OwnedSemaphorePermit, ApiError> {
        let turn = std::sync::Arc::clone(&self.voter_changes).acquire_owned();
        match tokio::time::timeout_at(deadline, turn).await {
            Ok(Ok(turn)) if self.raft.is_leader() => Ok(turn),
            Ok(_) => Err(ErrorCode::NotController.into()),
            Err(_) => Err(timed_out(BUSY.to_owned())),
        }
    }

    /// Checks that the controller at the new voter's address has the expected identity.
    async fn find(&self, new: &Voter, listener_name: &str) -> Result<(), ApiError> {
        let Some((host, port)) = new.address(listener_name) else { return Ok(()) };
        let answer = self.network.peer_at((host.to_owned(), port)).hello().await;
        let answer = answer.map_err(|error| {
            timed_out(format!("New voter {new} is not ready to receive requests at {host}:{port}: {error}"))
        })?;
        if (answer.id, answer.directory_id) == (new.id.0, new.directory_id) {
            return Ok(());
        }
        let message = format!(
            "The controller at {host}:{port} has node.id {} and directory id {}, so it is not {new}: use the ids \
             from its meta.properties",
            answer.id, answer.directory_id
        );
        Err(ApiError::new(ErrorCode::InvalidRequest, message))
    }

    fn has_caught_up(&self, key: ReplicaKey) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let matched = metrics.replication.as_ref().and_then(|replicas| replicas.get(&key)?.as_ref());
        let committed = metrics.cluster_committed.as_ref().map(|committed| committed.index());
        matched.is_some_and(|matched| Some(matched.index()) >= committed)
    }

    async fn change_voters(
        &self,
        deadline: Instant,
        change: impl Fn(&mut BTreeSet<ReplicaKey>) -> bool,
        forgotten: Option<ReplicaKey>,
    ) -> Result<(), ApiError> {
        self.until_done(deadline, || {
            let before = self.membership();
            let mut voters: BTreeSet<ReplicaKey> = before.voter_ids().collect();
            change(&mut voters);
            let nodes = before.nodes().filter(|(key, _)| Some(**key) != forgotten);
            let nodes: BTreeMap<_, _> = nodes.map(|(key, info)| (*key, info.clone())).collect();
            // If openraft rejects the new membership as invalid, the previous one is proposed again.
            let after = Members::new(vec![voters], nodes).unwrap_or_else(|_| before.membership().clone());
            let unchanged = Precondition::LastMembershipLogId { last_membership_log_id: *before.log_id() };
            self.raft.append_membership(after, EntryPayload::Blank, [unchanged])
        })
        .await
    }

    /// Retries as long as another membership change is in progress.
    async fn until_done<T, F: Future<Output = Written<T>>>(
        &self,
        deadline: Instant,
        change: impl Fn() -> F,
    ) -> Result<(), ApiError> {
        loop {
            let Ok(written) = tokio::time::timeout_at(deadline, change()).await else {
                return Err(timed_out("Timed out waiting for the voters to commit the change".to_owned()));
            };
            match written {
                Ok(_) => return Ok(()),
                Err(error) if is_transient(&error) && Instant::now() < deadline => {
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
                Err(error) if is_transient(&error) => return Err(timed_out(BUSY.to_owned())),
                Err(OpenRaftError::APIError(ClientWriteError::ForwardToLeader(_))) => {
                    return Err(ErrorCode::NotController.into());
                }
                Err(error) => return Err(ApiError::new(ErrorCode::UnknownServerError, error.to_string())),
            }
        }
    }
}

/// Returns whether `condition` became true before the deadline.
async fn wait_until(deadline: Instant, condition: impl Fn() -> bool) -> bool {
    while !condition() {
        if Instant::now() >= deadline {
            return false;
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
    true
}

fn is_transient(error: &OpenRaftError<Meta, ClientWriteError<Meta>>) -> bool {
    use ChangeMembershipError::{InProgress, UncommittedLeaderLog};
    matches!(
        error,
        OpenRaftError::APIError(
            ClientWriteError::PreconditionFailed(_)
                | ClientWriteError::ChangeMembershipError(InProgress(_) | UncommittedLeaderLog(_))
        )
    )
}

fn timed_out(message: String) -> ApiError {
    ApiError::new(ErrorCode::RequestTimedOut, message)
}
