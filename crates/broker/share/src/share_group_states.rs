//! Initializes and deletes share partition states for share groups: calls the share coordinators and reports
//! the outcome to the group.

mod initializing;

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;

use coordinator::group::{
    DeleteStates, GroupRequest, GroupResponse, InitializeStates, ShareStatesRequest, ShareStatesResponse,
    StateToInitialize,
};
use coordinator::share::{SharePartitionKey, StateSummary};
use futures_util::{StreamExt, stream};
use model::{ApiError, ErrorCode, Uuid};
use node::topics::CONSUMER_OFFSETS;
use protocol::Str;

use crate::Share;

pub(crate) use initializing::Initializing;

/// Number of concurrent state requests for one group.
pub(crate) const CONCURRENCY_MAX: usize = 32;

/// Outcome for each state, by topic id and partition.
pub(crate) type Outcomes<T> = BTreeMap<(Uuid, i32), Result<T, ApiError>>;

impl Share {
    /// Initializes the states that members are waiting for. Skips those that another task is initializing;
    /// that task notifies the group.
    pub(crate) async fn initialize_missing_share_states(&self, mut states: InitializeStates) {
        let turn = self.initializing.begin(keys_of(&states));
        let is_free = |state: &StateToInitialize| {
            turn.keys.contains(&key(&states.group_id, state.topic_id, state.partition))
        };
        states.partitions.retain(is_free);
        self.initialize(states).await;
    }

    /// Initializes states at the start offsets that an administrator chose.
    pub(crate) async fn initialize_share_states(&self, states: InitializeStates) -> Outcomes<()> {
        let _turn = self.initializing.begin_all(keys_of(&states).collect()).await;
        let group_id = Arc::clone(&states.group_id);
        let outcomes = self.initialize(states).await;
        self.reset_everywhere(&group_id, outcomes.keys().map(|(topic_id, _)| *topic_id).collect(), false)
            .await;
        outcomes
    }

    /// Initializes the states and notifies the group, which then assigns the partitions to its members.
    async fn initialize(&self, states: InitializeStates) -> Outcomes<()> {
        let InitializeStates { group_id, state_epoch, partitions } = states;
        let initialize = partitions.into_iter().map(|state| {
            let coordinators = Arc::clone(&self.states);
            let key = key(&group_id, state.topic_id, state.partition);
            async move {
                let mut outcome = coordinators.initialize(&key, state_epoch, state.start_offset).await;
                let is_fenced = |error: &ApiError| error.code == ErrorCode::FencedStateEpoch;
                if outcome.as_ref().is_err_and(is_fenced) && self.coordinates(&key.group_id) {
                    // The state is left over from a deleted group of the same name.
                    outcome = match coordinators.delete(&key).await {
                        Ok(()) => coordinators.initialize(&key, state_epoch, state.start_offset).await,
                        error => error,
                    };
                }
                ((key.topic_id, key.partition), outcome)
            }
        });
        let outcomes = gather(initialize).await;
        let (mut initialized, mut failed) = (BTreeMap::new(), BTreeMap::new());
        for ((topic_id, partition), outcome) in &outcomes {
            let half: &mut BTreeMap<Uuid, BTreeSet<i32>> =
                if outcome.is_ok() { &mut initialized } else { &mut failed };
            half.entry(*topic_id).or_default().insert(*partition);
        }
        if let Some(error) = outcomes.values().find_map(|outcome| outcome.as_ref().err()) {
            tracing::warn!(group_id = &*group_id, %error, "failed to initialize share partitions");
        }
        if !outcomes.is_empty() {
            self.notify_share_group(&group_id, ShareStatesRequest::Initialized { initialized, failed }).await;
        }
        outcomes
    }

    /// Deletes states and notifies the group of the topics that have none left. Returns one outcome per
    /// topic.
    pub async fn delete_share_states(&self, states: DeleteStates) -> BTreeMap<Uuid, Result<(), ApiError>> {
        let DeleteStates { group_id, partitions, .. } = states;
        let delete = each(&partitions).into_iter().map(|(topic_id, partition)| {
            let coordinators = Arc::clone(&self.states);
            let key = key(&group_id, topic_id, partition);
            async move {
                let outcome = match coordinators.delete(&key).await {
                    // The topic was deleted, and its states with it.
                    Err(error) if error.code == ErrorCode::UnknownTopicOrPartition => Ok(()),
                    outcome => outcome,
                };
                ((key.topic_id, key.partition), outcome)
            }
        });
        let mut topics: BTreeMap<Uuid, Result<(), ApiError>> = BTreeMap::new();
        for ((topic_id, _), outcome) in gather(delete).await {
            let topic_entry = topics.entry(topic_id).or_insert(Ok(()));
            if topic_entry.is_ok() {
                *topic_entry = outcome;
            }
        }
        let gone: Vec<Uuid> =
            topics.iter().filter(|(_, outcome)| outcome.is_ok()).map(|(topic_id, _)| *topic_id).collect();
        if !gone.is_empty() {
            let topic_ids = gone.iter().copied().collect();
            self.notify_share_group(&group_id, ShareStatesRequest::Deleted(gone)).await;
            self.reset_everywhere(&group_id, topic_ids, true).await;
        }
        topics
    }

    /// Returns a summary of the group's progress in each of these partitions.
    pub(crate) async fn share_state_summaries(
        &self,
        group_id: &str,
        partitions: &BTreeMap<Uuid, BTreeSet<i32>>,
    ) -> Outcomes<StateSummary> {
        let group_id: Arc<str> = Arc::from(group_id);
        let read = each(partitions).into_iter().map(|(topic_id, partition)| {
            let coordinators = Arc::clone(&self.states);
            let key = key(&group_id, topic_id, partition);
            async move { ((key.topic_id, key.partition), coordinators.read_summary(&key).await) }
        });
        gather(read).await
    }

    fn coordinates(&self, group_id: &str) -> bool {
        let image = self.node.image();
        let topic = image.topic(CONSUMER_OFFSETS);
        let partition = topic.and_then(|topic| topic.partition(self.groups.partition_for(group_id)));
        partition.is_some_and(|partition| partition.leader == Some(self.node.node_id))
    }

    /// Notifies the group. If it has moved to another coordinator, it repeats its request after a while.
    async fn notify_share_group(&self, group_id: &str, request: ShareStatesRequest) {
        let request = GroupRequest::ShareStates { group_id: Str::from(group_id), request };
        let notified = self.groups.submit(group_id, request).outcome(self.groups.commit_timeout_ms()).await;
        match notified {
            Ok(GroupResponse::ShareStates(ShareStatesResponse::Done)) => {}
            Ok(other) => tracing::error!(?other, "internal error: unexpected group coordinator response"),
            Err(ErrorCode::NotCoordinator) => {}
            Err(error) => {
                tracing::warn!(
                    group_id,
                    error = error.name(),
                    "failed to notify a share group of its partition states"
                );
            }
        }
    }
}

pub(crate) fn each(partitions: &BTreeMap<Uuid, BTreeSet<i32>>) -> Vec<(Uuid, i32)> {
    partitions.iter().flat_map(|(id, partitions)| partitions.iter().map(move |of| (*id, *of))).collect()
}

fn keys_of(states: &InitializeStates) -> impl Iterator<Item = SharePartitionKey> {
    states.partitions.iter().map(|state| key(&states.group_id, state.topic_id, state.partition))
}

pub(crate) fn key(group_id: &Arc<str>, topic_id: Uuid, partition: i32) -> SharePartitionKey {
    SharePartitionKey { group_id: Arc::clone(group_id), topic_id, partition }
}

async fn gather<T>(
    requested: impl Iterator<Item = impl Future<Output = ((Uuid, i32), Result<T, ApiError>)>>,
) -> Outcomes<T> {
    stream::iter(requested).buffer_unordered(CONCURRENCY_MAX).collect().await
}
