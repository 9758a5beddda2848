//! Automatic creation of dead-letter topics.
//!
//! A tenant's rule can refuse a topic long after its group was set up, for example once `partitions.total` is used up. The group's
//! settings gave no warning of that, so its letters are kept until the topic exists. Their records stay in the state Archiving, and the
//! in-flight window bounds their number.

use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use config::keys::{self, topic};
use controller::NewTopic;
use metadata::MetadataImage;
use model::ErrorCode;
use node::controller_channel::ControllerChannel;
use node::live_configs::LiveConfigs;
use node::shards;
use tokio::time::{sleep, timeout};

use super::group::GroupState;
use super::queue::{Misconfiguration, QueueRules};

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_secs(2));
/// Interval at which a queued letter checks whether its share partition has closed.
const CLOSED_CHECK_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct TopicCreator {
    pub(super) live: Arc<LiveConfigs>,
    pub(super) controller: Arc<ControllerChannel>,
}

impl TopicCreator {
    /// Creates the group's topic if necessary, and retries until that succeeds. Returns false if the share partition closes first.
    pub(super) async fn wait_for_topic(
        &self,
        group_id: &str,
        group: &GroupState,
        is_closed: &(dyn Fn() -> bool + Sync),
    ) -> bool {
        let (mut permit, mut backoff) = (None, BACKOFF);
        while self.must_wait(group_id, group) {
            if is_closed() {
                return false;
            }
            if permit.is_none() {
                permit = timeout(CLOSED_CHECK_INTERVAL, group.creation.acquire()).await.ok();
                continue;
            }
            if let Err(failure) = Box::pin(self.create(group_id)).await {
                group.set_creation_failure(Some(&failure));
            }
            sleep(backoff.next_pause()).await;
        }
        group.set_creation_failure(None);
        true
    }

    pub(super) fn must_wait(&self, group_id: &str, group: &GroupState) -> bool {
        let image = self.live.image();
        match QueueRules::new(&self.live, &image).queue_of(group_id) {
            Ok(queue) => image.topic(queue.topic).is_none(),
            Err(Misconfiguration::NoTopic | Misconfiguration::FeatureDisabled) => false,
            // An incomplete repair, such as a topic that does not accept dead letters yet, must not drop those that have waited.
            Err(_) => group.creation_failure().is_some(),
        }
    }

    async fn create(&self, group_id: &str) -> Result<(), Misconfiguration> {
        let image = self.live.image();
        let name = QueueRules::new(&self.live, &image).queue_of(group_id)?.topic;
        let wanted = self.new_topic(&image, name);
        let fitted = wanted.clone().fitted_to_rules(&image);
        let mut limited = fitted.clone();
        limited
            .configs
            .retain(|(key, _)| ![&**topic::RETENTION_MS, &**topic::RETENTION_BYTES].contains(&key.as_str()));
        limited.derived.retain(|key| limited.configs.iter().any(|(name, _)| name == key));
        // A tenant's rules can limit the partitions, the replicas and the retention.
        let mut created = Ok(());
        for topic in [wanted, fitted, limited] {
            created = shards::create(&self.controller, topic).await;
            if !created.as_ref().is_err_and(|error| error.code == ErrorCode::PolicyViolation) {
                break;
            }
        }
        created.map_err(|error| Misconfiguration::NotCreated {
            topic: name.to_owned(),
            cause: error.to_string(),
        })
    }

    /// Describes an auto-created dead-letter topic. It is replicated at least as well as the share state, because an outage of its
    /// only replica would stall every queue that uses it.
    pub(super) fn new_topic(&self, image: &MetadataImage, name: &str) -> NewTopic {
        let set = |name: &str, value: &str| (name.to_owned(), Some(value.to_owned()));
        let configs = vec![
            set(topic::ERRORS_DEADLETTERQUEUE_GROUP_ENABLE, "true"),
            set(topic::MESSAGE_TIMESTAMP_TYPE, "CreateTime"),
            // A letter can be the only copy of its job.
            set(topic::RETENTION_MS, "-1"),
            set(topic::RETENTION_BYTES, "-1"),
        ];
        let config = &self.live.config;
        let wanted = config.get_short(keys::SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR);
        let replicas = node::topics::at_least_default_factor(config, image, wanted);
        let replication_factor = node::topics::requested_factor(config, replicas);
        NewTopic { replication_factor, configs, ..NewTopic::with_defaults(name.into()) }
            .with_derived_configs()
    }
}
