//! The state of Iceberg tables.
//!
//! Like [node states](super::node_state), each table is stored as the configs of a broker resource that no client can name. The values are JSON.

use config_resource::{ConfigResource, ConfigResourceKind};
use protocol::records::metadata::config_record::ConfigRecord;
use serde::{Deserialize, Serialize};

use super::MetadataImage;
use crate::MetadataRecord;

/// The directory for the tables of a single node, in its first log directory.
pub const LOCAL_TABLES_DIR: &str = "tables";
const RESOURCE_PREFIX: &str = "ottla.table/";
/// A table's JSON is cut into values of this length, because a config's value is limited.
const PART_BYTES: usize = 30_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TableState {
    /// Random, so that a table is not mistaken for a dropped one of the same name.
    pub id: String,
    /// Rises with each change. A change names the version that it is based on, which fences a former owner.
    pub version: u64,
    pub namespace: String,
    pub topic: String,
    pub topic_id: String,
    pub mode: String,
    /// The value of `ottla.table.key`, which decides what identifies the rows of an upsert table. Empty in a table of format 4.
    pub key: String,
    /// The URL below which its files are.
    pub location: String,
    /// The only broker that can reach `location`, if that is in its log directory.
    pub local_broker: Option<i32>,
    /// An external catalog has the table, and decides what is committed.
    pub is_external: bool,
    /// The URL of the current metadata file. For the built-in catalog, changing it is the commit.
    pub metadata_file: Option<String>,
    /// By partition, the offset after the last committed record, or −1. Empty before the first commit.
    pub offsets: Vec<i64>,
    /// Every record that was committed before this time, in Unix milliseconds, is in the table. Initially the time of its creation.
    pub complete_ms: i64,
    /// The last commit left records for the next.
    pub is_behind: bool,
    pub totals: TableTotals,
    /// Why the table waits for an operator.
    pub stop: Option<String>,
    /// The operator's answer to the last stop, until a commit has applied it.
    pub resume: Option<String>,
    /// Files of attempts up to this number are never deleted, because they may belong to a history that a restored backup lacks.
    pub kept_attempts: u64,
    /// The metadata offset at which an operator last resumed it. That confirms the table on the brokers that were restored before.
    pub resumed_at: i64,
    pub is_dropping: bool,
    /// An operator has asked for a rewrite.
    pub is_rewrite_requested: bool,
    /// The value of `ottla.table.types` with which its columns were last checked, and the flaws that they had.
    pub checked_types: Option<String>,
    pub column_flaws: Vec<ColumnFlaw>,
}

/// A field that does not have one column of the right type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ColumnFlaw {
    /// With the remedy.
    pub description: String,
    /// A query of the column may give a wrong result.
    pub is_misleading: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TableTotals {
    pub rows: u64,
    pub files: u64,
    pub bytes: u64,
    pub invalid_records: u64,
    /// Offsets that were deleted from the topic before the table had them.
    pub lost_offsets: u64,
}

impl TableState {
    /// Returns the name of the table whose state the resource holds.
    #[must_use]
    pub fn name_in(resource: &ConfigResource) -> Option<&str> {
        resource.name.strip_prefix(RESOURCE_PREFIX).filter(|_| resource.kind == ConfigResourceKind::Broker)
    }

    /// Returns whether its files or its catalog are outside the cluster's disks, so that a copy of the cluster has the same.
    #[must_use]
    pub fn is_shared(&self) -> bool {
        self.is_external || self.local_broker.is_none()
    }
}

fn resource(name: &str) -> ConfigResource {
    ConfigResource::new(ConfigResourceKind::Broker, [RESOURCE_PREFIX, name].concat())
}

impl MetadataImage {
    #[must_use]
    pub fn table(&self, name: &str) -> Option<TableState> {
        serde_json::from_str(&self.configs(&resource(name))?.iter().map(|(_, part)| part).collect::<String>())
            .ok()
    }

    /// Iterates over the names of the tables, in order.
    pub fn table_names(&self) -> impl Iterator<Item = &str> {
        self.configs.range(resource("")..).map_while(|(resource, _)| TableState::name_in(resource))
    }

    /// Returns the records that replace a table's state, or remove it.
    #[must_use]
    pub fn table_records(&self, name: &str, state: Option<&TableState>) -> Vec<MetadataRecord> {
        // Serializing fails only for maps whose keys are not strings, and the state has none.
        let json = state.and_then(|state| serde_json::to_string(state).ok()).unwrap_or_default();
        let (resource, mut rest, mut records) = (resource(name), json.as_str(), Vec::new());
        let stored_parts = self.configs(&resource).map_or(0, |parts| parts.len());
        while !rest.is_empty() || records.len() < stored_parts {
            let part;
            (part, rest) = rest.split_at(rest.floor_char_boundary(PART_BYTES));
            let record = ConfigRecord {
                resource_type: resource.kind.id(),
                resource_name: (&*resource.name).into(),
                name: format!("{:04}", records.len()).into(),
                value: (!part.is_empty()).then(|| part.into()),
                ..ConfigRecord::default()
            };
            records.push(record.into());
        }
        records
    }
}
