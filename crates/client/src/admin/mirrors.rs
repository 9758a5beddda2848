//! Mirrors, with which an Ottla cluster keeps a live copy of another cluster. Requests and responses travel as JSON.

mod connection;

use std::collections::BTreeMap;

use protocol::mirroring::{MirroringRequest, operation};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use connection::Connection;

use crate::{ClientError, Cluster, Target};

/// A change to one mirror.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Change {
    pub mirror: String,
    pub action: Action,
    /// Regular expressions that match whole topic names. None selects all topics.
    pub patterns: Vec<String>,
    pub dry_run: bool,
    /// Lets the change open a source that needs credentials to anonymous clients of its target.
    #[serde(default)]
    pub allows_exposure: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Action {
    Create {
        connection: Connection,
        settings: BTreeMap<String, String>,
        /// Turns the topics that the source has taken over from this cluster into mirror topics.
        failback: bool,
    },
    /// An empty value restores a setting's default.
    Set {
        settings: BTreeMap<String, String>,
        connection: Option<Connection>,
    },
    Delete,
    Pause,
    Resume,
    Forward {
        is_on: bool,
    },
    /// `reverse` is how the source connects to this cluster, to mirror the topics back.
    Promote {
        timeout_ms: u64,
        reverse: Option<Connection>,
    },
    Failover,
    Resync,
    /// Makes topics that were failed over or promoted copies of the same source again.
    Revert,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MirrorReport {
    pub name: String,
    /// The source's bootstrap servers.
    pub source: String,
    pub source_cluster_id: String,
    /// `mirroring`, `paused` or `ended`.
    pub state: String,
    /// All settings, including defaults.
    pub settings: BTreeMap<String, String>,
    /// `None` until there is a recovery point, and after a promotion.
    pub recovery_point_age_ms: Option<u64>,
    pub problems: Vec<String>,
    pub topics: Vec<TopicReport>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicReport {
    pub name: String,
    /// `aligning`, `first-copy`, `mirroring`, `forwarding`, `paused`, `excluded`, `failed`, `promoting`, `stopping`, `promoted`, `failed-over`, or
    /// `read-only` for an original that is moving to the source.
    pub state: String,
    pub partitions: i32,
    /// Offsets that the source has beyond the copy. `None` unless that is known for all partitions.
    pub lag: Option<i64>,
    /// Whether a promotion or failover has finished.
    pub is_writable: bool,
    /// Whether the recovery point covers all of its partitions.
    pub is_in_recovery_point: bool,
    /// Transactions that a failover has aborted.
    pub aborted_transactions: usize,
    /// Offsets that the source was last seen to have when the copy ended.
    pub uncopied: i64,
    /// Why the last promotion was abandoned.
    pub promotion_error: Option<String>,
    /// Failures of its partitions.
    pub errors: Vec<String>,
}

impl MirrorReport {
    /// Returns the lag of all topics that are not writable, if it is known.
    #[must_use]
    pub fn lag(&self) -> Option<i64> {
        self.topics.iter().filter(|topic| !topic.is_writable).map(|topic| topic.lag).sum()
    }
}

/// One bounded part of the comparison of a mirror with its source.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Verify {
    /// Compares topics, partition counts, settings, ACLs and quotas.
    Metadata { mirror: String, patterns: Vec<String> },
    /// Compares records from offset `from` on, up to `until` or else the source's present end. Must be sent to the partition's leader.
    Records { topic: String, partition: i32, from: i64, until: Option<i64> },
    /// Lists the warnings about access rules that the mirror leaves out. `Metadata` reports those that an operator must resolve.
    Omissions { mirror: String },
    /// Summarizes all access rules that a mirror with this source and these settings leaves out, and warns if the source limits
    /// its rate. The mirror need not exist.
    PlannedOmissions { mirror: String, connection: Connection, settings: BTreeMap<String, String> },
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Verified {
    pub differences: Vec<String>,
    /// For metadata: the topics whose records remain to be compared.
    pub topics: Vec<String>,
    /// For metadata: group, topic, partition and the source's offset, for the groups that have no members there and have not moved here.
    pub group_offsets: Vec<(String, String, i32, i64)>,
    /// For records: the `from` and `until` of the next request, unless the partition is finished.
    pub rest: Option<(i64, i64)>,
}

/// Describes one mirror, or all.
///
/// # Errors
/// There is no such mirror. The code is `UNSUPPORTED_VERSION` if the cluster is Apache Kafka.
pub async fn describe(cluster: &Cluster, name: Option<&str>) -> Result<Vec<MirrorReport>, ClientError> {
    call(cluster, Target::Any, operation::DESCRIBE, &name).await
}

/// Starts a change, and returns the topics that it concerns. A promotion or failover continues in the cluster.
///
/// # Errors
/// The change is refused, in which case nothing has changed, or no broker responds.
pub async fn change(cluster: &Cluster, change: &Change) -> Result<Vec<String>, ClientError> {
    call(cluster, Target::Any, operation::CHANGE, change).await
}

/// # Errors
/// The source or the broker cannot be read.
pub async fn verify(cluster: &Cluster, target: Target<'_>, part: &Verify) -> Result<Verified, ClientError> {
    call(cluster, target, operation::VERIFY, part).await
}

/// Returns whether the cluster reads groups from tokens, or `None` if it is not Ottla.
///
/// # Errors
/// The cluster is unreachable, or the caller may not describe it.
pub async fn reads_groups(cluster: &Cluster) -> Result<Option<bool>, ClientError> {
    let query = serde_json::json!({ "Links": [] });
    match call::<serde_json::Value>(cluster, Target::Any, operation::ASK_SOURCE, &query).await {
        Err(ClientError::UnsupportedVersion { .. }) => Ok(None),
        state => Ok(state?["ignores_groups"].as_bool().map(|ignores| !ignores)),
    }
}

/// Makes any call of the Mirroring API.
///
/// # Errors
/// The broker refuses, or does not respond.
pub async fn call<T: DeserializeOwned>(
    cluster: &Cluster,
    target: Target<'_>,
    operation: i8,
    body: &impl Serialize,
) -> Result<T, ClientError> {
    super::private::call::<MirroringRequest, T>(cluster, target, "mirroring", (operation, body)).await
}
