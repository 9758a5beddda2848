//! Completes the topics that were created before all brokers of a new cluster had registered.
//!
//! An application often starts beside its cluster, and the first two of three nodes already form a quorum. Only the active controller
//! remembers such topics. If it fails meanwhile, they keep their replicas, and the doctor reports those with a single one.

use std::collections::VecDeque;

use metadata::MetadataImage;
use model::{ApiError, Uuid, clamp};
use timebase::Monotonic;

use super::Controller;
use crate::commands::create_topics::{CreatedTopic, NewTopic, automatic_factor_of};
use crate::commands::raise_internal_topics;
use crate::decision::Decision;
use crate::placement::AUTOMATIC_REPLICAS_MAX;

/// A broker that registers later is an addition to the cluster, and copying what the topics hold by then is the operator's decision.
const STARTUP_MS: i64 = 10 * 60 * 1000;
const TOPICS_MAX: usize = 10_000;

/// The topics with the times of their creation, oldest first.
pub(super) type EarlyTopics = VecDeque<(Monotonic, Uuid)>;

impl Controller {
    /// Remembers the topics that got fewer replicas by default than the quorum has voters.
    pub(super) fn note_early_topics(&self, topics: &[NewTopic], created: &[Result<CreatedTopic, ApiError>]) {
        if self.options.default_replication_factor.is_some() {
            return;
        }
        let expected = self.voters().len().min(AUTOMATIC_REPLICAS_MAX);
        let now = (self.options.monotonic_clock)();
        let mut early = self.early_topics.lock();
        for (topic, created) in topics.iter().zip(created) {
            if let Ok(created) = created
                && topic.replication_factor == -1
                && topic.assignments.is_empty()
                && clamp::limit(created.replication_factor) < expected
                && early.len() < TOPICS_MAX
            {
                early.push_back((now, created.id));
            }
        }
    }

    /// Starts to add the replicas for which there are brokers now. Returns the number of partitions that get more.
    pub(super) async fn complete_early_topics(&self) -> Result<usize, ApiError> {
        let now = (self.options.monotonic_clock)();
        let ids: Vec<Uuid> = {
            let mut early = self.early_topics.lock();
            early.retain(|(created_at, _)| now.ms_since(*created_at) < STARTUP_MS);
            early.iter().map(|(_, id)| *id).collect()
        };
        if ids.is_empty() {
            return Ok(0);
        }
        let decide = |image: &MetadataImage| -> Decision<usize> {
            let topics = ids.iter().filter_map(|id| image.topic_by_id(*id));
            let wanted =
                topics.map(|topic| (&**topic, clamp::limit(automatic_factor_of(image, &topic.name))));
            raise_internal_topics::add_replicas(image, self.rules(), wanted, self.options.random)
        };
        self.urgent_command(decide).await
    }
}
