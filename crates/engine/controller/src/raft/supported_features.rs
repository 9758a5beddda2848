//! Lets the leader learn which feature levels the other controllers support.

use std::fmt::Write as _;

use futures_util::future::join_all;
use metadata::{FeatureRange, supported_features};
use model::BrokerId;
use protocol::{UnknownTags, tags};

use super::RaftNode;
use super::types::ReplicaKey;

impl RaftNode {
    /// Adds this node's levels to the tags of a `HelloAnswer`.
    pub(super) fn report_features(&self, tags: &mut UnknownTags) {
        let mut text = String::new();
        for range in supported_features(self.feature_levels) {
            // Writing to a String cannot fail.
            let _ = writeln!(
                text,
                "{} {} {}",
                range.name, range.min_supported_version, range.max_supported_version
            );
        }
        tags.set(tags::SUPPORTED_FEATURES, &text.into());
    }

    /// Asks the other voters and the running learners for their levels, except the nodes that `is_known`. `None` stands for a controller
    /// that does not respond.
    pub(crate) async fn features_of_others(
        &self,
        is_known: impl Fn(BrokerId) -> bool,
    ) -> Vec<(BrokerId, Option<Vec<FeatureRange>>)> {
        let learners = self.raft.learner_ids().filter(|key| self.is_alive(*key));
        let others: Vec<ReplicaKey> = self
            .raft
            .voter_ids()
            .chain(learners)
            .filter(|key| *key != self.key() && !is_known(key.id))
            .collect();
        join_all(others.into_iter().map(|key| async move { (key.id, self.features_of(key).await) })).await
    }

    async fn features_of(&self, key: ReplicaKey) -> Option<Vec<FeatureRange>> {
        let text = self.network.peer(key).hello().await.ok()?.unknown_tags.read(tags::SUPPORTED_FEATURES)?;
        let parse = |line: &str| {
            let mut words = line.split(' ');
            Some(FeatureRange {
                name: words.next()?.into(),
                min_supported_version: words.next()?.parse().ok()?,
                max_supported_version: words.next()?.parse().ok()?,
            })
        };
        std::str::from_utf8(&text).ok()?.lines().map(parse).collect()
    }
}
