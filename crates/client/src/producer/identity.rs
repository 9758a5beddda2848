//! The producer ID and epoch, for idempotence and transactions.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use model::{ErrorCode, ProducerEpoch, ProducerId, clamp};
use parking_lot::Mutex;
use protocol::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use protocol::messages::add_partitions_to_txn::{AddPartitionsToTxnRequest, AddPartitionsToTxnTopic};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use protocol::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::{Key, ProducerOptions};
use crate::admin::fan_out::by_topic;
use crate::admin::groups::GroupOffset;
use crate::cluster::Target;
use crate::{ClientError, Cluster, CoordinatorKind};

/// In later versions, brokers add partitions to a transaction implicitly, and every EndTxn bumps the epoch.
const END_TXN_VERSION_MAX: i16 = 4;
/// In later versions, TxnOffsetCommit replaces AddOffsetsToTxn.
const OFFSET_COMMIT_VERSION_MAX: i16 = 4;
/// The last Produce version for transactional producers that send AddPartitionsToTxn themselves.
pub(super) const PRODUCE_VERSION_MAX: i16 = 11;
const PAUSE: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProducerIdentity {
    pub(super) id: ProducerId,
    pub(super) epoch: ProducerEpoch,
}

#[derive(Debug)]
pub(super) struct Identity {
    is_needed: bool,
    transactional_id: Option<String>,
    transaction_timeout: Duration,
    current: Mutex<Arc<OnceCell<ProducerIdentity>>>,
    /// Partitions added to the current transaction. A group whose offsets were added has the partition −1.
    added: Mutex<HashSet<Key>>,
}

impl Identity {
    pub(super) fn new(options: &ProducerOptions) -> Self {
        Self {
            is_needed: options.idempotent && options.acks == -1 || options.transactional_id.is_some(),
            transactional_id: options.transactional_id.clone(),
            transaction_timeout: options.transaction_timeout,
            current: Mutex::default(),
            added: Mutex::default(),
        }
    }

    pub(super) fn transactional_id(&self) -> Option<&str> {
        self.transactional_id.as_deref()
    }

    /// Returns the producer ID and epoch, fetching them on first use, or `None` if this producer needs none.
    pub(super) async fn current(&self, cluster: &Cluster) -> Result<Option<ProducerIdentity>, ClientError> {
        if !self.is_needed {
            return Ok(None);
        }
        let cell = Arc::clone(&self.current.lock());
        cell.get_or_try_init(|| self.ask(cluster)).await.copied().map(Some)
    }

    /// Discards the identity after a lost batch has left a gap in the sequence numbers. Later batches use a
    /// new one.
    pub(super) fn renew(&self) {
        *self.current.lock() = Arc::default();
    }

    async fn ask(&self, cluster: &Cluster) -> Result<ProducerIdentity, ClientError> {
        let request = InitProducerIdRequest {
            transactional_id: self.transactional_id.as_deref().map(Into::into),
            transaction_timeout_ms: clamp::millis_i32(self.transaction_timeout),
            ..InitProducerIdRequest::default()
        };
        let target = match &self.transactional_id {
            Some(id) => Target::Coordinator(CoordinatorKind::Transaction, id),
            None => Target::Any,
        };
        let response: InitProducerIdResponse = until_settled(cluster, || async {
            let response = cluster.send(target, &request).await?;
            Ok((response.error_code, response))
        })
        .await?;
        ClientError::check(response.error_code, None, || "a producer id".to_owned())?;
        Ok(ProducerIdentity {
            id: ProducerId(response.producer_id),
            epoch: ProducerEpoch(response.producer_epoch),
        })
    }

    /// Adds the partitions to the transaction, if this producer is transactional.
    pub(super) async fn add(&self, cluster: &Cluster, keys: &[Key]) -> Result<(), ClientError> {
        let Some(id) = &self.transactional_id else { return Ok(()) };
        let missing: Vec<Key> = {
            let added = self.added.lock();
            keys.iter().filter(|key| !added.contains(key)).cloned().collect()
        };
        let Some(identity) = self.current(cluster).await?.filter(|_| !missing.is_empty()) else {
            return Ok(());
        };
        let topic = |(name, partition): &Key| AddPartitionsToTxnTopic {
            name: (&**name).into(),
            partitions: vec![*partition],
            ..AddPartitionsToTxnTopic::default()
        };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: id.as_str().into(),
            v3_and_below_producer_id: identity.id.0,
            v3_and_below_producer_epoch: identity.epoch.0,
            v3_and_below_topics: missing.iter().map(topic).collect(),
            ..AddPartitionsToTxnRequest::default()
        };
        let target = Target::Coordinator(CoordinatorKind::Transaction, id);
        let response = until_settled(cluster, || async {
            let response = cluster.send(target, &request).await?;
            let results = response.results_by_topic_v3_and_below.iter();
            let codes = results.flat_map(|topic| &topic.results_by_partition).map(|p| p.partition_error_code);
            Ok((codes.clone().find(|code| *code != 0).unwrap_or(0), ()))
        });
        response.await?;
        self.added.lock().extend(missing);
        Ok(())
    }

    /// Adds offsets of a group without members to the transaction.
    pub(super) async fn add_offsets(
        &self,
        cluster: &Cluster,
        group: &str,
        offsets: &[GroupOffset],
    ) -> Result<(), ClientError> {
        let Some((id, identity)) = self.transactional_id.as_deref().zip(self.current(cluster).await?) else {
            return Err(needs_id());
        };
        let request = AddOffsetsToTxnRequest {
            transactional_id: id.into(),
            producer_id: identity.id.0,
            producer_epoch: identity.epoch.0,
            group_id: group.into(),
            ..AddOffsetsToTxnRequest::default()
        };
        let target = Target::Coordinator(CoordinatorKind::Transaction, id);
        until_settled(cluster, || async { Ok((cluster.send(target, &request).await?.error_code, ())) })
            .await?;
        self.added.lock().insert((group.into(), -1));
        let partition = |offset: &GroupOffset| TxnOffsetCommitRequestPartition {
            partition_index: offset.partition,
            committed_offset: offset.offset,
            committed_leader_epoch: offset.leader_epoch,
            committed_metadata: Some(offset.metadata.as_str().into()),
            ..TxnOffsetCommitRequestPartition::default()
        };
        let topic = |(name, partitions): (&str, _)| TxnOffsetCommitRequestTopic {
            name: name.into(),
            partitions,
            ..TxnOffsetCommitRequestTopic::default()
        };
        let topics = by_topic(offsets.iter().map(|offset| (&*offset.topic, partition(offset))));
        let request = TxnOffsetCommitRequest {
            transactional_id: id.into(),
            group_id: group.into(),
            producer_id: identity.id.0,
            producer_epoch: identity.epoch.0,
            topics: topics.into_iter().map(topic).collect(),
            ..TxnOffsetCommitRequest::default()
        };
        let target = Target::Coordinator(CoordinatorKind::Group, group);
        let committed = until_settled(cluster, || async {
            let response = cluster.send_at_most(target, OFFSET_COMMIT_VERSION_MAX, &request).await?;
            let mut codes =
                response.topics.iter().flat_map(|topic| &topic.partitions).map(|it| it.error_code);
            Ok((codes.find(|code| *code != 0).unwrap_or(0), ()))
        });
        committed.await
    }

    pub(super) async fn end(&self, cluster: &Cluster, is_committed: bool) -> Result<(), ClientError> {
        let Some(id) = &self.transactional_id else { return Err(needs_id()) };
        if self.added.lock().is_empty() {
            return Ok(());
        }
        let Some(identity) = self.current(cluster).await? else { return Ok(()) };
        let request = EndTxnRequest {
            transactional_id: id.as_str().into(),
            producer_id: identity.id.0,
            producer_epoch: identity.epoch.0,
            committed: is_committed,
            ..EndTxnRequest::default()
        };
        let target = Target::Coordinator(CoordinatorKind::Transaction, id);
        let deadline = Instant::now() + cluster.options().request_timeout;
        let mut lost = None;
        loop {
            let ended = until_settled(cluster, || async {
                let response = cluster.send_at_most(target, END_TXN_VERSION_MAX, &request).await?;
                Ok((response.error_code, ()))
            });
            match ended.await {
                Ok(()) => break,
                // EndTxn is idempotent, so repeating it reveals the outcome of a request whose response was lost.
                Err(error) if error.is_of_network() && Instant::now() < deadline => lost = Some(error),
                // A refusal does not prove that an earlier request had no effect.
                Err(error) => return Err(lost.unwrap_or(error)),
            }
            tokio::time::sleep(PAUSE).await;
        }
        self.added.lock().clear();
        if !is_committed {
            // Failed batches may have left gaps in the partitions' sequence numbers.
            self.renew();
        }
        Ok(())
    }
}

fn needs_id() -> ClientError {
    ClientError::Invalid("a transaction needs a transactional id".to_owned())
}

/// Retries while the previous transaction is still completing, or the cluster has only just started.
async fn until_settled<T, F>(cluster: &Cluster, mut ask: impl FnMut() -> F) -> Result<T, ClientError>
where
    F: Future<Output = Result<(i16, T), ClientError>>,
{
    let deadline = Instant::now() + cluster.options().request_timeout;
    loop {
        let (code, answer) = ask().await?;
        let may_pass = matches!(
            ErrorCode::from_code(code),
            ErrorCode::ConcurrentTransactions
                | ErrorCode::CoordinatorLoadInProgress
                | ErrorCode::CoordinatorNotAvailable
        );
        if !may_pass || Instant::now() > deadline {
            ClientError::check(code, None, || "a transaction".to_owned())?;
            return Ok(answer);
        }
        tokio::time::sleep(PAUSE).await;
    }
}
