//! Iceberg tables, through Ottla's private Tables API. A table is enabled and disabled through its topic's settings.

use std::collections::BTreeMap;

use protocol::tables::{TablesRequest, operation};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::{ClientError, Cluster, Target};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Overview {
    pub tables: Vec<TableReport>,
    pub access: Access,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TableReport {
    pub name: String,
    pub namespace: String,
    pub topic: String,
    /// `append` or `upsert`.
    pub mode: String,
    /// `starting`, `backfilling`, `running`, `retrying`, `stopped`, `resuming`, `rewriting`, `disabled`, `dropping`, `read-only`, or
    /// `waiting` in a restored cluster that is not confirmed yet.
    pub state: String,
    pub rows: u64,
    pub files: u64,
    pub bytes: u64,
    pub invalid_records: u64,
    pub lost_offsets: u64,
    /// Offsets that the topic has beyond the table. `None` while a leader does not respond.
    pub lag_records: Option<i64>,
    /// The longest that one of those records can have waited.
    pub lag_ms: Option<i64>,
    /// The longest that a file stays after a commit has replaced it, while the table runs.
    pub cleanup_ms: Option<i64>,
    /// By partition, the offset after the table's last record. Empty before the first commit.
    pub offsets: Vec<i64>,
    /// By partition, the topic's last stable offset.
    pub end_offsets: Vec<Option<i64>>,
    pub location: String,
    /// The URL of the current metadata, which engines can also read without a catalog.
    pub metadata_file: Option<String>,
    pub is_external: bool,
    /// The broker that writes the table.
    pub owner: Option<i32>,
    /// Why it is stopped or retrying.
    pub error: Option<String>,
    /// What else an operator should know, such as the latest invalid record.
    pub notes: Vec<String>,
}

/// How a query engine reaches the tables.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Access {
    /// The URL of the responding broker's catalog.
    pub url: Option<String>,
    /// Why there is none.
    pub error: Option<String>,
    pub external_url: Option<String>,
    pub warehouse: Option<String>,
    pub s3_endpoint: Option<String>,
    pub s3_region: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PreviewRequest {
    pub topic: String,
    /// Settings that replace the topic's own.
    pub settings: BTreeMap<String, String>,
}

/// What a table would make of its topic's last records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Preview {
    pub name: String,
    pub namespace: String,
    pub mode: String,
    /// Names and types.
    pub columns: Vec<(String, String)>,
    /// The subject of the values, if it exists and is used.
    pub subject: Option<String>,
    /// Offsets that the table would read first.
    pub backlog: i64,
    pub sampled: u64,
    pub invalid: u64,
    pub last_invalid: Option<String>,
    pub problems: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub table: String,
    pub action: Action,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Action {
    /// Starts the next commit now.
    Flush,
    /// Continues a stopped table. If its history and its topic's disagree, `from` is `earliest`, `latest` or `snapshot`.
    Resume { from: Option<String> },
    /// Deletes a disabled table with its files.
    Drop,
    /// Removes the deleted rows from the files, and gives each field one column with the type that `ottla.table.types` sets for it.
    Rewrite,
}

/// Describes the tables that the caller may see, or those with this name or topic.
///
/// # Errors
/// No broker responds, or it has no tables.
pub async fn describe(cluster: &Cluster, name: Option<&str>) -> Result<Overview, ClientError> {
    call(cluster, operation::DESCRIBE, &name).await
}

/// # Errors
/// The table could not be enabled with these settings.
pub async fn preview(cluster: &Cluster, request: &PreviewRequest) -> Result<Preview, ClientError> {
    call(cluster, operation::PREVIEW, request).await
}

/// Starts a change, which continues in the cluster.
///
/// # Errors
/// The change is refused, or no broker responds.
pub async fn change(cluster: &Cluster, change: &Change) -> Result<(), ClientError> {
    call(cluster, operation::CHANGE, change).await
}

async fn call<T: DeserializeOwned>(
    cluster: &Cluster,
    operation: i8,
    body: &impl Serialize,
) -> Result<T, ClientError> {
    super::private::call::<TablesRequest, T>(cluster, Target::Any, "table", (operation, body)).await
}
