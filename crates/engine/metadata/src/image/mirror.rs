//! Mirrors, and the state of the topics that they copy from another cluster.
//!
//! ```text
//! new topic ────────────────────────────────▶ Mirroring ◀──timeout──▶ Promoting
//!                                               ▲   │ failover            │
//! existing topic ──failback──▶ Aligning ────────┘   ▼                     │
//!       │                       ▲    ▲          Stopping ◀────────────────┘
//!       └─promote --reverse─▶ Fenced │              │
//!                                    └──revert── Stopped (writable)
//! ```
//!
//! A stopped topic keeps its state after its mirror is deleted, because the old source needs it to fail back.
//!
//! Like [node states](super::node_state), all of it is stored as configs of a broker resource that no client can name. The values are JSON.

use std::collections::BTreeMap;
use std::sync::Arc;

use config_resource::{ConfigResource, ConfigResourceKind};
use model::{ApiError, ErrorCode, Uuid};
use protocol::records::metadata::config_record::ConfigRecord;
use rpds::RedBlackTreeMapSync;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::MetadataImage;
use super::topic::TopicImage;
use crate::MetadataRecord;

const RESOURCE_NAME: &str = "ottla.mirrors";

/// A standing order to copy from one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Mirror {
    /// Random, so that a mirror is not mistaken for a deleted one of the same name.
    pub id: u64,
    pub source_cluster_id: String,
    /// The settings that differ from their defaults.
    pub settings: BTreeMap<String, String>,
    pub is_paused: bool,
    /// None of its topics is mirrored any more, so it copies nothing, not even new topics.
    pub is_ended: bool,
    /// It copies topics back from a cluster that had mirrored them.
    pub is_failback: bool,
    /// Since topics last came back, it has taken charge of the access rules and group settings that the source had copied from here.
    pub has_adopted: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MirrorTopic {
    /// The mirror's name.
    pub mirror: String,
    pub source_name: String,
    pub source_id: String,
    /// Ids of the clusters through which its records have come, the source last.
    pub origins: Vec<String>,
    pub producer_ids: ProducerIdSwap,
    /// A positive number that is unique to each time that a topic of this name became a mirror topic.
    pub generation: i64,
    /// The generation in which the source's topic had been a copy of this one when this generation began, or 0.
    pub source_generation: i64,
    /// When the mirror created the topic, in Unix milliseconds. `None` after a failback.
    pub created_ms: Option<i64>,
    pub phase: MirrorPhase,
    /// Some partition has not caught up with the source yet.
    pub is_first_copy: bool,
    pub is_paused: bool,
    /// The mirror's settings have ceased to select it. It is paused too.
    pub is_excluded: bool,
    /// Produced batches are sent to the source.
    pub is_forwarding: bool,
    /// Why the last promotion was abandoned.
    pub promotion_error: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum MirrorPhase {
    /// The topic is still the original. It accepts no new records, because its copy is being promoted.
    Fenced {
        promotion: i64,
    },
    /// Partitions are cut back to what the new source has.
    Aligning,
    #[default]
    Mirroring,
    Promoting(Promotion),
    /// Partitions store where the copy ended, and abort open transactions.
    Stopping {
        is_planned: bool,
    },
    Stopped {
        is_planned: bool,
        since_ms: i64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promotion {
    pub id: i64,
    pub timeout_ms: u64,
    /// The source is fenced, and becomes a mirror afterwards.
    pub is_reverse: bool,
    /// Forwarding is suspended, so that the lag reaches zero.
    pub is_draining: bool,
    /// It concerns the whole mirror, so nothing may be left in the source.
    #[serde(default)]
    pub is_whole: bool,
}

/// What a partition's leader has to do, or has done, apart from copying.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MirrorStep {
    /// Find the last offset in common with the source, and save the records after it.
    Align {
        /// Where the new source stopped copying this partition.
        failover: Option<StopPoint>,
        /// The log is still the original, whose open transactions this cluster's coordinators end.
        is_original: bool,
    },
    /// Every leader from `leader_epoch` on truncates its log before it serves. Nothing is appended until the ISR has followed.
    Truncate {
        offset: i64,
        leader_epoch: i32,
    },
    /// The copy began again from an empty log.
    Restarted {
        at_ms: i64,
    },
    /// Abort the open transactions. In `_schemas`, also skip the ids that the source may have issued.
    Abort(StopPoint),
    Stopped(StopPoint),
}

/// The end of a partition's copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StopPoint {
    /// The offset after the last copied record.
    pub offset: i64,
    /// The first offset of the oldest open transaction, or else `offset`. For an unaligned log, no later than where it parted from the source's.
    pub stable_offset: i64,
    pub open_transactions: usize,
    /// Offsets that the source was last seen to have beyond `offset`.
    pub uncopied: i64,
    /// The copy ended before the log had been compared with the source's, so its records may be its own.
    #[serde(default)]
    pub is_unaligned: bool,
}

/// Keeps the producer ids of two clusters apart, which both count from 0.
///
/// With its first mirror, a cluster has issued the ids below `count`. It reserves as many from `base` on, and continues after them.
/// Batches that cross to or from another cluster exchange the two ranges. The exchange is its own inverse, so a batch that is forwarded
/// and copied back, or copied and failed back, gets its own id again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProducerIdSwap {
    pub count: i64,
    pub base: i64,
}

impl ProducerIdSwap {
    #[must_use]
    pub fn apply(self, id: i64) -> i64 {
        if (0..self.count).contains(&id) {
            id.saturating_add(self.base)
        } else if id >= self.base && id.saturating_sub(self.base) < self.count {
            id.saturating_sub(self.base)
        } else {
            id
        }
    }
}

impl MirrorTopic {
    /// Returns whether clients may write to the topic again.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        matches!(self.phase, MirrorPhase::Stopped { .. })
    }

    /// Returns whether the topic became writable without having caught up.
    #[must_use]
    pub fn has_failed_over(&self) -> bool {
        matches!(self.phase, MirrorPhase::Stopped { is_planned: false, .. })
    }

    /// Returns whether records and group offsets are copied, unless that is paused.
    #[must_use]
    pub fn is_copying(&self) -> bool {
        matches!(self.phase, MirrorPhase::Mirroring | MirrorPhase::Promoting(_))
    }

    /// Returns the error for a change to the topic `name`, which is read-only.
    #[must_use]
    pub fn refusal(&self, name: &str) -> ApiError {
        let mirror = &self.mirror;
        let message = match self.phase {
            MirrorPhase::Fenced { .. } => {
                format!(
                    "Topic {name} is read-only, because it is moving to the source of mirror {mirror}. Write to that cluster."
                )
            }
            _ if self.is_excluded => format!(
                "Topic {name} is a read-only copy that mirror {mirror} has stopped updating. To write to it, run `ottla mirror failover {mirror} {name}`."
            ),
            _ => format!(
                "Topic {name} is a read-only copy that mirror {mirror} maintains. Write to its source, or run `ottla mirror promote {mirror}`."
            ),
        };
        ApiError::new(ErrorCode::PolicyViolation, message)
    }
}

/// The name of one stored value.
#[derive(Clone, Copy, Debug)]
pub enum MirrorKey<'a> {
    /// Holds a [`Mirror`].
    Mirror(&'a str),
    /// Holds a mirror's client properties, which include secrets.
    Connection(&'a str),
    /// Holds the cluster's [`ProducerIdSwap`], which outlives its mirrors.
    ProducerIds,
    /// Holds a [`MirrorTopic`].
    Topic(Uuid),
    /// Holds a [`MirrorStep`].
    Step(Uuid, i32),
    /// Holds how an ACL, quota, user or group setting relates to the source's.
    Copied { mirror: &'a str, object: &'a str },
    /// Holds the part of a mirror's status that outlasts a restart.
    Checkpoint(&'a str),
}

impl MirrorKey<'_> {
    /// Builds the record that stores `value`.
    #[must_use]
    pub fn set(self, value: &impl Serialize) -> MetadataRecord {
        // Serializing fails only for maps whose keys are not strings, and no stored type has one.
        self.record(serde_json::to_string(value).ok())
    }

    #[must_use]
    pub fn remove(self) -> MetadataRecord {
        self.record(None)
    }

    fn record(self, value: Option<String>) -> MetadataRecord {
        let record = ConfigRecord {
            resource_type: ConfigResourceKind::Broker.id(),
            resource_name: RESOURCE_NAME.into(),
            name: self.name().into(),
            value: value.map(Into::into),
            ..ConfigRecord::default()
        };
        record.into()
    }

    fn name(self) -> String {
        match self {
            Self::Mirror(name) => format!("mirror/{name}"),
            Self::Connection(name) => format!("connection/{name}"),
            Self::ProducerIds => "producer-ids".to_owned(),
            Self::Topic(id) => format!("topic/{id}"),
            Self::Step(id, index) => format!("step/{id}/{index}"),
            Self::Copied { mirror, object } => format!("copied/{mirror}/{object}"),
            Self::Checkpoint(name) => format!("checkpoint/{name}"),
        }
    }
}

/// The parsed configs of [`Mirror::resource`] that are read often.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct MirrorIndex {
    mirrors: RedBlackTreeMapSync<Arc<str>, Arc<Mirror>>,
    topics: RedBlackTreeMapSync<Uuid, Arc<MirrorTopic>>,
    steps: RedBlackTreeMapSync<(Uuid, i32), MirrorStep>,
}

impl MirrorIndex {
    pub(crate) fn apply(&mut self, record: &ConfigRecord) {
        if record.resource_type != ConfigResourceKind::Broker.id() || &*record.resource_name != RESOURCE_NAME
        {
            return;
        }
        let value = record.value.as_deref();
        match record.name.split_once('/') {
            Some(("mirror", name)) => put(&mut self.mirrors, Some(name.into()), parse(value).map(Arc::new)),
            Some(("topic", id)) => put(&mut self.topics, id.parse().ok(), parse(value).map(Arc::new)),
            Some(("step", key)) => {
                let key = key.split_once('/').and_then(|(id, index)| id.parse().ok().zip(index.parse().ok()));
                put(&mut self.steps, key, parse(value));
            }
            _ => {}
        }
    }
}

fn parse<T: DeserializeOwned>(value: Option<&str>) -> Option<T> {
    serde_json::from_str(value?).ok()
}

fn put<K: Ord, V>(map: &mut RedBlackTreeMapSync<K, V>, key: Option<K>, value: Option<V>) {
    match (key, value) {
        (Some(key), Some(value)) => map.insert_mut(key, value),
        (Some(key), None) => _ = map.remove_mut(&key),
        (None, _) => {}
    }
}

impl Mirror {
    /// Returns the resource whose configs hold all mirrors.
    #[must_use]
    pub fn resource() -> ConfigResource {
        ConfigResource::new(ConfigResourceKind::Broker, RESOURCE_NAME)
    }

    #[must_use]
    pub fn is_stored_in(resource: &ConfigResource) -> bool {
        resource.kind == ConfigResourceKind::Broker && &*resource.name == RESOURCE_NAME
    }
}

impl MetadataImage {
    #[must_use]
    pub fn mirror(&self, name: &str) -> Option<&Arc<Mirror>> {
        self.mirrors.mirrors.get(name)
    }

    /// Iterates over the mirrors in name order.
    pub fn mirrors(&self) -> impl Iterator<Item = (&Arc<str>, &Arc<Mirror>)> {
        self.mirrors.mirrors.iter()
    }

    #[must_use]
    pub fn has_mirrors(&self) -> bool {
        !self.mirrors.mirrors.is_empty()
    }

    #[must_use]
    pub fn mirror_topic(&self, id: Uuid) -> Option<&Arc<MirrorTopic>> {
        self.mirrors.topics.get(&id)
    }

    /// Like [`Self::mirror_topic`], but only while the topic is read-only.
    #[must_use]
    pub fn read_only_topic(&self, name: &str) -> Option<&Arc<MirrorTopic>> {
        self.mirror_topic(self.topic(name)?.id).filter(|state| !state.is_stopped())
    }

    /// Iterates over the states of all mirror topics, including deleted ones.
    pub fn mirror_topic_states(&self) -> impl Iterator<Item = (Uuid, &Arc<MirrorTopic>)> {
        self.mirrors.topics.iter().map(|(id, state)| (*id, state))
    }

    /// Iterates over the existing topics of one mirror.
    pub fn topics_of_mirror<'a>(
        &'a self,
        mirror: &'a str,
    ) -> impl Iterator<Item = (&'a Arc<TopicImage>, &'a Arc<MirrorTopic>)> {
        let own = self.mirror_topic_states().filter(move |(_, state)| state.mirror == mirror);
        own.filter_map(|(id, state)| Some((self.topic_by_id(id)?, state)))
    }

    #[must_use]
    pub fn mirror_step(&self, topic_id: Uuid, partition: i32) -> Option<MirrorStep> {
        self.mirrors.steps.get(&(topic_id, partition)).copied()
    }

    /// Iterates over the steps of a topic's partitions.
    pub fn mirror_steps(&self, topic_id: Uuid) -> impl Iterator<Item = (i32, MirrorStep)> {
        self.mirrors
            .steps
            .range((topic_id, 0)..=(topic_id, i32::MAX))
            .map(|((_, index), step)| (*index, *step))
    }

    /// Returns whether every offset before `end` that the partition has, or gets in its current leader epoch, is a copy of the source's.
    #[must_use]
    pub fn is_copied_until(&self, topic_id: Uuid, partition: i32, end: i64) -> bool {
        match self.mirror_step(topic_id, partition) {
            Some(MirrorStep::Abort(stop) | MirrorStep::Stopped(stop)) => end <= stop.offset,
            Some(MirrorStep::Align { .. } | MirrorStep::Truncate { .. }) => false,
            Some(MirrorStep::Restarted { .. }) | None => self.mirror_topic(topic_id).is_some(),
        }
    }

    /// Reads a value that has no accessor of its own.
    #[must_use]
    pub fn mirror_value<T: DeserializeOwned>(&self, key: MirrorKey<'_>) -> Option<T> {
        parse(self.configs(&Mirror::resource())?.get(&key.name()))
    }

    /// Returns the objects that are marked with [`MirrorKey::Copied`], and the stored values.
    #[must_use]
    pub fn copied_by_mirror(&self, mirror: &str) -> Vec<(&str, &str)> {
        let prefix = MirrorKey::Copied { mirror, object: "" }.name();
        let configs = self.configs(&Mirror::resource()).into_iter().flat_map(|configs| configs.iter());
        configs.filter_map(|(name, value)| Some((name.strip_prefix(&prefix)?, value))).collect()
    }
}

#[cfg(test)]
mod tests {
    use model::Offset;

    use super::*;

    #[test]
    fn swap_is_its_own_inverse_and_frees_the_issued_ids() {
        let swap = ProducerIdSwap { count: 2_000, base: 1 << 40 };
        for id in
            [-1, 0, 1_999, 2_000, (1 << 40) - 1, 1 << 40, (1 << 40) + 1_999, (1 << 40) + 2_000, i64::MAX]
        {
            assert_eq!(swap.apply(swap.apply(id)), id);
            assert_eq!(ProducerIdSwap::default().apply(id), id);
        }
        assert_eq!([-1, 5, 2_000].map(|id| swap.apply(id)), [-1, (1 << 40) + 5, 2_000]);
    }

    #[test]
    fn snapshot_keeps_mirrors_and_their_steps() {
        let (mut image, id) = (MetadataImage::new("c"), Uuid::from_u128(7 << 64));
        let stop = StopPoint { offset: 9, ..StopPoint::default() };
        let records = [
            MirrorKey::Mirror("main").set(&Mirror::default()),
            MirrorKey::Topic(id).set(&MirrorTopic::default()),
            MirrorKey::Step(id, 3).set(&MirrorStep::Stopped(stop)),
            MirrorKey::Copied { mirror: "main", object: "acl/x" }.set(&()),
        ];
        image.apply(&records, Offset(0)).unwrap();
        let mut restored = MetadataImage::new("c");
        restored.apply(&image.records().collect::<Vec<_>>(), Offset(0)).unwrap();
        assert_eq!(restored, image);
        assert_eq!([9, 10].map(|end| restored.is_copied_until(id, 3, end)), [true, false]);
        assert_eq!(
            (restored.copied_by_mirror("main"), restored.copied_by_mirror("mai")),
            (vec![("acl/x", "null")], vec![])
        );

        image
            .apply(&[MirrorKey::Mirror("main").remove(), MirrorKey::Step(id, 3).remove()], Offset(1))
            .unwrap();
        assert!(!image.has_mirrors() && image.mirror_steps(id).next().is_none());
    }

    /// Stored metadata must open in every later release.
    #[test]
    fn stored_form_is_stable() {
        let text = r#"{"mirror":"m","source_name":"t","generation":4,"phase":{"Stopped":{"is_planned":true,"since_ms":5}},"later":1}"#;
        let topic: MirrorTopic = parse(Some(text)).unwrap();
        assert_eq!(
            (topic.generation, topic.phase),
            (4, MirrorPhase::Stopped { is_planned: true, since_ms: 5 })
        );
        let step = parse(Some(r#"{"Truncate":{"offset":3,"leader_epoch":2}}"#));
        assert_eq!(step, Some(MirrorStep::Truncate { offset: 3, leader_epoch: 2 }));
    }
}
