//! ISR maintenance: checks for lagging and silent replicas, and sends the partitions' ISR proposals to the controller.
//! One request is in flight at a time; it carries the oldest proposals, up to a limit.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use config::keys;
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Uuid};
use node::{Node, clock};
use protocol::UnknownTags;
use protocol::messages::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, BrokerState, RequestPartitionData, RequestTopicData,
    ResponsePartitionData,
};
use protocol::tags;
use replication::{IsrProposal, IsrResponse, Partition};

/// Timeout for reaching an active controller.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// AlterPartition version.
const VERSION: i16 = 3;
/// Pauses after requests in which a proposal failed.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(1));
/// Interval of the check for followers that are fenced or cannot reach this broker.
const CONTACT_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The proposals of one request, by topic id and partition index.
type Proposals = BTreeMap<(Uuid, i32), (Arc<Partition>, IsrProposal)>;

/// Proposes the ISR changes of the partitions that this broker leads.
#[derive(Debug)]
pub(crate) struct IsrUpdater {
    pub(crate) node: Arc<Node>,
}

impl IsrUpdater {
    /// Maintains the ISRs until the broker stops.
    pub(crate) async fn maintain_isrs(self: Arc<Self>) {
        tokio::select! {
            () = self.check_lagging_followers() => {}
            () = self.check_contacts() => {}
            () = self.propose() => {}
            () = self.node.shutdown.cancelled() => {}
        }
    }

    async fn check_lagging_followers(&self) {
        // Check twice per lag period, as Kafka does.
        let lag_time_max_ms = self.node.config.get_long(keys::REPLICA_LAG_TIME_MAX_MS).unsigned_abs();
        let interval = Duration::from_millis((lag_time_max_ms / 2).clamp(10, 60_000));
        loop {
            tokio::time::sleep(interval).await;
            self.node.replicas.check_lagging_followers(clock::now());
        }
    }

    async fn check_contacts(&self) {
        loop {
            tokio::time::sleep(CONTACT_CHECK_INTERVAL).await;
            self.node.replicas.check_contacts(clock::monotonic());
        }
    }

    async fn propose(&self) {
        let changes = &self.node.replicas.host().isr_changes;
        let batch_max = self.node.config.get_size(keys::OTTLA_CONTROLLER_BATCH_PARTITIONS);
        let mut backoff = BACKOFF;
        loop {
            let partitions = changes.next(batch_max).await;
            let with_proposals = partitions.into_iter().filter_map(|partition| {
                let proposal = partition.isr_proposal()?;
                Some(((proposal.topic_id, proposal.partition), (partition, proposal)))
            });
            let with_proposals: Proposals = with_proposals.collect();
            if with_proposals.is_empty() {
                continue;
            }
            let request = self.request(&with_proposals);
            let (to_repeat, is_any_refused) = match self.send_to_controller(&request).await {
                Ok(response) => deliver(with_proposals, &response),
                Err(error) => {
                    tracing::warn!(%error, "failed to send ISR changes to the controller");
                    (with_proposals.into_values().map(|(partition, _)| partition).collect(), false)
                }
            };
            if to_repeat.is_empty() && !is_any_refused {
                backoff = BACKOFF;
                continue;
            }
            // A follower's next fetch renews a refused proposal, so a refusal needs a pause too.
            tokio::time::sleep(backoff.next_pause()).await;
            changes.submit_again(&to_repeat);
        }
    }

    async fn send_to_controller(
        &self,
        request: &AlterPartitionRequest,
    ) -> Result<AlterPartitionResponse, ApiError> {
        self.node.controller_channel.send(ATTEMPT_TIMEOUT, VERSION, request).await
    }

    fn request(&self, proposals: &Proposals) -> AlterPartitionRequest {
        let mut topics: Vec<RequestTopicData> = Vec::new();
        for (_, proposal) in proposals.values() {
            let data = self.partition_data(proposal);
            match topics.last_mut().filter(|topic| topic.topic_id == proposal.topic_id) {
                Some(topic) => topic.partitions.push(data),
                None => topics.push(RequestTopicData {
                    topic_id: proposal.topic_id,
                    partitions: vec![data],
                    ..RequestTopicData::default()
                }),
            }
        }
        AlterPartitionRequest {
            broker_id: self.node.node_id.0,
            broker_epoch: self.node.broker_epoch().0,
            topics,
            ..AlterPartitionRequest::default()
        }
    }

    fn partition_data(&self, proposal: &IsrProposal) -> RequestPartitionData {
        let state = |(id, epoch): &(BrokerId, BrokerEpoch)| BrokerState {
            broker_id: id.0,
            broker_epoch: if *id == self.node.node_id { self.node.broker_epoch().0 } else { epoch.0 },
            ..BrokerState::default()
        };
        let mut unknown_tags = UnknownTags::default();
        if proposal.may_hand_over {
            unknown_tags.mark(tags::HAND_OVER);
        }
        RequestPartitionData {
            unknown_tags,
            partition_index: proposal.partition,
            leader_epoch: proposal.leader_epoch.0,
            new_isr_with_epochs: proposal.isr.iter().map(state).collect(),
            partition_epoch: proposal.partition_epoch,
            ..RequestPartitionData::default()
        }
    }
}

/// Passes the controller's response to the partitions. Returns those whose outcome is unknown, and whether any proposal
/// was refused.
fn deliver(proposals: Proposals, response: &AlterPartitionResponse) -> (Vec<Arc<Partition>>, bool) {
    let top_level_error = ErrorCode::from_code(response.error_code);
    let results = response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(move |result| ((topic.topic_id, result.partition_index), result))
    });
    let results: HashMap<(Uuid, i32), &ResponsePartitionData> = results.collect();
    let (mut to_repeat, mut is_any_refused) = (Vec::new(), false);
    for (key, (partition, proposal)) in proposals {
        let found = results.get(&key).copied();
        let error = match found {
            _ if top_level_error.is_error() => top_level_error,
            Some(found) => ErrorCode::from_code(found.error_code),
            None => ErrorCode::UnknownServerError,
        };
        match (error, found) {
            (ErrorCode::None, Some(found)) => partition.apply_isr_response(&proposal, agreed(found)),
            (ErrorCode::IneligibleReplica | ErrorCode::OperationNotAttempted, _) => {
                tracing::info!(partition = %partition.id(), isr = ?proposal.isr, "failed to change the ISR: {error}");
                partition.apply_isr_response(&proposal, IsrResponse::Refused);
                is_any_refused = true;
            }
            (
                ErrorCode::UnknownTopicOrPartition
                | ErrorCode::UnknownTopicId
                | ErrorCode::FencedLeaderEpoch
                | ErrorCode::InvalidUpdateVersion
                | ErrorCode::InvalidRequest
                | ErrorCode::NewLeaderElected,
                _,
            ) => {
                tracing::debug!(partition = %partition.id(), isr = ?proposal.isr, "failed to change the ISR: {error}");
                partition.apply_isr_response(&proposal, IsrResponse::Outdated);
            }
            _ => {
                tracing::debug!(partition = %partition.id(), "failed to change the ISR: {error}");
                to_repeat.push(partition);
            }
        }
    }
    (to_repeat, is_any_refused)
}

fn agreed(found: &ResponsePartitionData) -> IsrResponse {
    IsrResponse::Accepted {
        leader_epoch: LeaderEpoch(found.leader_epoch),
        isr: found.isr.iter().copied().map(BrokerId).collect(),
        partition_epoch: found.partition_epoch,
    }
}
