//! The messages between the nodes of a cluster: changes that a broker asks of the active controller, and results that brokers exchange.
//!
//! A sender repeats a change whose response was lost, so each has no further effect the second time.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::mirrors::Connection;
use metadata::{Mirror, MirrorTopic, StopPoint};
use serde::{Deserialize, Serialize};

use crate::checkpoint::StoredPoint;
use crate::objects::{Content, Object};

/// Names a mirror topic. It does not match one that has replaced it under the same name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct TopicRef {
    pub(crate) name: String,
    pub(crate) generation: i64,
}

impl TopicRef {
    pub(crate) fn of(name: &str, state: &MirrorTopic) -> Self {
        Self { name: name.to_owned(), generation: state.generation }
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Update {
    pub(crate) mirror: String,
    pub(crate) mirror_id: u64,
    pub(crate) dry_run: bool,
    pub(crate) change: Change,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Change {
    /// Creates the mirror unless it exists, and makes existing topics read-only.
    Create {
        definition: Mirror,
        connection: Connection,
        topics: Vec<Existing>,
    },
    Set {
        settings: BTreeMap<String, String>,
        connection: Option<Connection>,
    },
    Delete,
    /// `None` stands for the mirror as a whole.
    Pause {
        is_paused: bool,
        topics: Option<Vec<TopicRef>>,
    },
    Forward {
        is_on: bool,
        topics: Vec<TopicRef>,
    },
    Promote {
        promotion: metadata::Promotion,
        topics: Vec<TopicRef>,
    },
    CancelPromotion {
        id: i64,
        reason: String,
    },
    Failover {
        topics: Vec<TopicRef>,
    },
    Resync {
        partitions: Vec<(TopicRef, i32)>,
    },
    /// From partition leaders.
    Steps(Vec<StepReport>),
    /// From partition leaders: descriptions of the offsets that the source has deleted before they were copied.
    Losses(Vec<String>),
    /// Applies only while `broker` leads the mirror.
    Lead {
        broker: i32,
        change: LeadChange,
    },
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum LeadChange {
    CreateTopics(Vec<NewTopic>),
    AddPartitions(Vec<(TopicRef, i32)>),
    /// Begins to mirror fenced topics, whose copies have been promoted.
    Reverse(Vec<Existing>),
    /// Makes fenced topics writable, whose promotion with this id was abandoned.
    Unfence(Vec<(TopicRef, i64)>),
    CaughtUp(Vec<TopicRef>),
    Settings(Vec<(TopicRef, SettingChanges)>),
    /// Each with its content in the source, if it exists there.
    Objects(Vec<(Object, Option<Content>)>),
    Adopt(Vec<Adoption>),
    /// All objects have been adopted.
    Adopted,
    /// See [`crate::checkpoint::Checkpoint`].
    Progress {
        recovery_point: Option<StoredPoint>,
        source_ends: BTreeMap<String, (i64, i64)>,
    },
    /// For each selected topic that cannot be mirrored, the reason.
    Conflicts(Vec<String>),
    /// A summary of the access rules that are left out.
    Omissions(Vec<String>),
    Drain {
        promotion: i64,
        is_draining: bool,
    },
    Stop {
        promotion: i64,
    },
}

/// An object that the source had copied from this cluster.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Adoption {
    pub(crate) object: Object,
    /// The digest of what it copied last, if it is known.
    pub(crate) copied: Option<u32>,
    /// The digest of what it has, if anything.
    pub(crate) current: Option<u32>,
}

/// New values by key. `None` removes the setting.
pub(crate) type SettingChanges = Vec<(String, Option<String>)>;

/// Precedes a key in [`SettingChanges`], without a value, to move its setting to the topic's inherited layer. For a controller of release 0.5,
/// that removes a key that is not set.
pub(crate) const TO_INHERITED: &str = "inherit/";

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct NewTopic {
    pub(crate) name: String,
    pub(crate) partitions: i32,
    pub(crate) replication_factor: i16,
    pub(crate) settings: BTreeMap<String, String>,
    /// The keys of `settings` that no user has named in the source.
    #[serde(default)]
    pub(crate) derived: BTreeSet<String>,
    /// Only what identifies the source is used.
    pub(crate) state: MirrorTopic,
}

/// A topic of this cluster that becomes a mirror topic.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Existing {
    pub(crate) name: String,
    pub(crate) id: String,
    /// Its phase is `Fenced` or `Aligning`.
    pub(crate) state: MirrorTopic,
    /// Where the last copy of each partition ended, in whichever cluster.
    pub(crate) stops: BTreeMap<i32, StopPoint>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StepReport {
    pub(crate) topic: TopicRef,
    pub(crate) partition: i32,
    pub(crate) leader_epoch: i32,
    pub(crate) done: Done,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Done {
    /// The surplus is saved. The log must be truncated to this offset, if there is one.
    Aligned(Option<i64>),
    Truncated {
        is_empty: bool,
    },
    Ended(StopPoint),
    Aborted,
}

/// The controller's response to an [`Update`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Updated {
    /// A metadata offset that includes the change.
    pub(crate) offset: i64,
    /// Topics, settings and access rules that the cluster does not accept.
    pub(crate) refusals: Vec<String>,
}

/// What one broker's round of the group sync has covered.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Coverage {
    /// Its partitions of `__consumer_offsets`.
    pub(crate) shards: Vec<i32>,
    /// For each topic, why some group's offsets are not final.
    pub(crate) obstacles: BTreeMap<String, String>,
    /// The errors from reading or storing the offsets of groups.
    pub(crate) failures: Vec<String>,
    /// For each partition, the group that is furthest behind of those that have members in the source.
    pub(crate) readers: Vec<Reader>,
    /// The groups, topics and partitions whose offsets are this cluster's own.
    pub(crate) own_commits: Vec<(String, String, i32)>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Reader {
    pub(crate) group: String,
    /// The name in this cluster.
    pub(crate) topic: String,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
}
