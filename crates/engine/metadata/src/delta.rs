//! The changes made by one step of the metadata log, so that a broker can react without comparing images.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::BrokerId;
use security::scram::ScramName;

use crate::image::MetadataImage;
use crate::image::node_state::holds_node_states;
use crate::image::topic::TopicImage;
use config_resource::ConfigResource;

/// The difference between two images. A topic appears in only one of `topics_created`, `topics_changed` and
/// `topics_deleted`, in its latest state.
#[derive(Clone, Debug, Default)]
pub struct MetadataDelta {
    pub topics_created: Vec<Arc<TopicImage>>,
    pub topics_changed: Vec<TopicDelta>,
    pub topics_deleted: Vec<Arc<TopicImage>>,
    /// Topics, deleted in this step or earlier, that can no longer be undeleted as they were. Nothing of them
    /// needs to be kept.
    pub topics_gone: Vec<Arc<TopicImage>>,
    /// Brokers that were registered, unregistered, fenced, unfenced or otherwise changed.
    pub brokers_changed: BTreeSet<BrokerId>,
    /// Resources whose configs changed, including deleted topics that had configs.
    pub configs_changed: BTreeSet<ConfigResource>,
    pub client_quotas_changed: bool,
    /// ACLs or the members of roles have changed.
    pub acls_changed: bool,
    pub scram_credentials_changed: bool,
    pub delegation_tokens_changed: bool,
    /// Users whose last SCRAM credential was removed, and delegation tokens that were removed.
    pub revoked: BTreeSet<ScramName>,
    pub features_changed: bool,
    /// The delta compares two images instead of replaying records. What the newer image lacks may have been deleted, or may never have
    /// existed in its history.
    pub is_from_snapshot: bool,
}

/// A topic that exists in both images, with the ids of its new or changed partitions.
#[derive(Clone, Debug)]
pub struct TopicDelta {
    pub topic: Arc<TopicImage>,
    pub partitions: BTreeSet<i32>,
}

impl MetadataDelta {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.topics_created.is_empty()
            && self.topics_changed.is_empty()
            && self.topics_deleted.is_empty()
            && self.topics_gone.is_empty()
            && self.brokers_changed.is_empty()
            && self.configs_changed.is_empty()
            && !self.client_quotas_changed
            && !self.acls_changed
            && !self.scram_credentials_changed
            && !self.delegation_tokens_changed
            && !self.features_changed
    }

    /// Returns whether a node's state may have changed in this step, even if it has changed back.
    #[must_use]
    pub fn may_change_node_states(&self) -> bool {
        self.is_from_snapshot || self.configs_changed.iter().any(holds_node_states)
    }
}

impl MetadataImage {
    /// Returns the delta from an empty image to this one.
    #[must_use]
    pub fn as_delta(&self) -> MetadataDelta {
        MetadataDelta {
            topics_created: self.topics().cloned().collect(),
            brokers_changed: self.brokers().map(|broker| broker.id).collect(),
            configs_changed: self.config_resources().map(|(resource, _)| resource.clone()).collect(),
            client_quotas_changed: true,
            acls_changed: true,
            scram_credentials_changed: true,
            delegation_tokens_changed: true,
            features_changed: true,
            ..MetadataDelta::default()
        }
    }
}
