//! Markers that a deleted topic needs if it is undeleted.
//!
//! A transaction must complete while one of its topics is deleted, or its producer would be blocked. The outcome is then stored as a
//! prepared transaction of its own, under a reserved transactional id that names the producer and the topic:
//!
//! ```text
//! MarkersDeferred ──▶ one batch: the deferred transaction (Prepare…), and the completion of the original
//!                       └─ NextMarkers ──▶ the topic is undeleted and marked, or purged ──▶ MarkersWritten ──▶ tombstone
//! ```
//!
//! Until the tombstone, the producer cannot add the topic to a transaction. Otherwise the deferred marker would end the later
//! transaction, or the later marker the earlier one. So there is at most one deferred transaction per producer and topic.

use std::sync::Arc;

use model::{ProducerId, TopicPartition, Uuid};

use super::TxnShard;
use crate::txn::DeferredMarkers;
use crate::txn::transaction::Transaction;

/// Start of the reserved transactional ids, which continue with `PRODUCER_ID:TOPIC_ID`.
const ID_PREFIX: &str = "__ottla_deferred_markers:";

/// Returns the producer and the topic if `transactional_id` is that of a deferred transaction.
pub(in crate::txn) fn parse_deferred_id(transactional_id: &str) -> Option<(ProducerId, Uuid)> {
    let (producer_id, topic_id) = transactional_id.strip_prefix(ID_PREFIX)?.split_once(':')?;
    Some((ProducerId(producer_id.parse().ok()?), topic_id.parse().ok()?))
}

/// Returns the id and state of the transaction that keeps the outcome of `prepared` for a deleted topic.
pub(super) fn deferral(prepared: &Transaction, markers: &DeferredMarkers) -> (Arc<str>, Transaction) {
    let transactional_id = format!("{ID_PREFIX}{}:{}", prepared.producer_id.0, markers.topic_id);
    let partitions = markers.partitions.iter().cloned().collect();
    (
        transactional_id.into(),
        Transaction { partitions, next_producer_id: ProducerId::NONE, ..prepared.clone() },
    )
}

impl TxnShard {
    /// Returns the topics that await a deferred marker of this producer.
    pub(in crate::txn) fn deferred_topics(&self, producer_id: ProducerId) -> impl Iterator<Item = Uuid> {
        let from_first = self.deferred.range((producer_id, Uuid::ZERO)..);
        from_first.take_while(move |(id, _)| *id == producer_id).map(|(_, topic_id)| *topic_id)
    }

    /// Returns whether the partition belongs to an undeleted topic that awaits a deferred marker of this producer.
    pub(in crate::txn) fn awaits_deferred_marker(
        &self,
        producer_id: ProducerId,
        partition: &TopicPartition,
    ) -> bool {
        self.deferred_topics(producer_id).any(|id| self.host.topic_id(&partition.topic) == Some(id))
    }

    /// Returns whether the producer may write to the topic that has `name` and `topic_id` on a partition's leader.
    ///
    /// Markers go to the topics that this broker's metadata has under the name, so it must agree with the leader's. A later
    /// coordinator knows at least as much, because it has seen its own election.
    pub(super) fn may_write(&self, producer_id: ProducerId, name: &str, topic_id: Uuid) -> bool {
        self.host.topic_id(name) == Some(topic_id) && !self.deferred.contains(&(producer_id, topic_id))
    }

    /// Updates the index after a transactional id's record was replayed.
    pub(in crate::txn) fn follow_deferred(
        &mut self,
        transactional_id: &Arc<str>,
        after: Option<&Transaction>,
    ) {
        let Some(key) = parse_deferred_id(transactional_id) else { return };
        // After a rollback to format 3, the log has the transaction as completed instead of removed.
        if after.is_some_and(|transaction| transaction.state.is_prepared()) {
            self.deferred.insert(key);
        } else {
            self.deferred.remove(&key);
        }
    }
}
