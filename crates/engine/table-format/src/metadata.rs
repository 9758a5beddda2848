//! A table's metadata, and its commits. The built-in catalog applies a commit here, and an external one receives it as a request.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::checkpoint::Checkpoint;
use crate::evolution::Columns;
use crate::partition::{Spec, Specs};
use crate::schema::Schema;

pub(crate) const PARTITION_COLUMN: &str = "_kafka_partition";
pub(crate) const OFFSET_COLUMN: &str = "_kafka_offset";
/// The property that tells Ottla's table from another one of the same name.
const TABLE_ID: &str = "ottla.table-id";
/// The property with [`Columns::keys`].
const COLUMN_KEYS: &str = "ottla.column-keys";
/// The property with [`Columns::large_integers`].
const LARGE_INTEGERS: &str = "ottla.large-integers";
/// The property with [`Columns::misfits`].
const MISFITS: &str = "ottla.misfits";
/// The property with the id of the schema that the last rewrite has added.
pub(crate) const REWRITE_SCHEMA: &str = "ottla.rewrite-schema-id";
/// The properties with which an external catalog deletes the metadata files that a table does not list.
const DELETES_METADATA: &str = "write.metadata.delete-after-commit.enabled";
const LISTED_METADATA: &str = "write.metadata.previous-versions-max";
const MAIN: &str = "main";
/// Earlier metadata files that are listed, and therefore kept.
const METADATA_LOG_MAX: usize = 10;
/// Partition fields count from 1000.
const NO_PARTITION_FIELD: i32 = 999;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct TableMetadata {
    format_version: i32,
    table_uuid: String,
    pub location: String,
    pub(crate) last_sequence_number: i64,
    pub(crate) last_updated_ms: i64,
    last_column_id: i32,
    pub(crate) schemas: Vec<Schema>,
    pub(crate) current_schema_id: i32,
    partition_specs: Vec<Spec>,
    pub(crate) default_spec_id: i32,
    last_partition_id: i32,
    #[serde(default)]
    pub(crate) properties: BTreeMap<String, String>,
    /// −1 also stands for none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    current_snapshot_id: Option<i64>,
    #[serde(default)]
    pub snapshots: Vec<Snapshot>,
    #[serde(default)]
    pub(crate) refs: BTreeMap<String, Json>,
    #[serde(default)]
    snapshot_log: Vec<Json>,
    #[serde(default)]
    metadata_log: Vec<Json>,
    #[serde(default)]
    sort_orders: Vec<Json>,
    #[serde(default)]
    default_sort_order_id: i32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Snapshot {
    pub snapshot_id: i64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) parent_snapshot_id: Option<i64>,
    #[serde(default)]
    pub(crate) sequence_number: i64,
    pub(crate) timestamp_ms: i64,
    pub manifest_list: String,
    #[serde(default)]
    pub(crate) summary: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) schema_id: Option<i32>,
}

/// One new snapshot, with the changes that go with it.
#[derive(Debug)]
pub struct Commit {
    /// Another current schema, and the last field id.
    pub(crate) schema: Option<(Schema, i32)>,
    pub(crate) specs: Specs,
    pub(crate) default_spec_id: i32,
    pub(crate) snapshot: Snapshot,
    pub(crate) properties: BTreeMap<String, String>,
    pub(crate) expired: Vec<i64>,
}

impl Commit {
    #[must_use]
    pub fn snapshot_id(&self) -> i64 {
        self.snapshot.snapshot_id
    }
}

impl TableMetadata {
    /// Returns the body of a request that creates a table. It has only two columns, because a catalog assigns the field ids anew.
    #[must_use]
    pub fn creation_request(name: &str, id: &str, location: &str) -> Json {
        let column =
            |id: i32, name: &str, of: &str| json!({ "id": id, "name": name, "required": false, "type": of });
        let columns = [column(1, PARTITION_COLUMN, "int"), column(2, OFFSET_COLUMN, "long")];
        json!({
            "name": name,
            "location": location,
            "schema": { "type": "struct", "schema-id": 0, "fields": columns },
            "properties": { TABLE_ID: id, "format-version": "2" },
        })
    }

    /// Returns a table without snapshots. Its `id` is a UUID.
    pub fn new(id: &str, location: &str, now_ms: i64) -> Result<Self, String> {
        Self::parse(json!({
            "format-version": 2, "table-uuid": id, "location": location, "last-sequence-number": 0, "last-updated-ms": now_ms,
            "last-column-id": 2, "schemas": [Self::creation_request("", id, location)["schema"]], "current-schema-id": 0,
            "partition-specs": [Spec::default()], "default-spec-id": 0, "last-partition-id": NO_PARTITION_FIELD,
            "sort-orders": [{ "order-id": 0, "fields": [] }], "properties": { TABLE_ID: id },
        }))
    }

    pub fn parse(json: Json) -> Result<Self, String> {
        if json["format-version"] != 2 {
            return Err(format!(
                "the table has format version {}, and Ottla writes only version 2",
                json["format-version"]
            ));
        }
        serde_json::from_value(json).map_err(|error| format!("the table's metadata is invalid: {error}"))
    }

    /// Returns the id with which Ottla created the table.
    #[must_use]
    pub fn id(&self) -> Option<&str> {
        self.properties.get(TABLE_ID).map(String::as_str)
    }

    /// Like [`Self::id`], for metadata of any format version.
    #[must_use]
    pub fn id_in(metadata: &Json) -> Option<&str> {
        metadata["properties"][TABLE_ID].as_str()
    }

    /// Returns the columns that the next commit starts from.
    pub(crate) fn columns(&self) -> Result<Columns, String> {
        // A rollback keeps the current schema. If it undoes a rewrite, the files have only the columns of the snapshot's own schema.
        let rewrite_id: Option<i32> = self.json_property(REWRITE_SCHEMA)?;
        let own_id = self.current_snapshot().and_then(|snapshot| snapshot.schema_id);
        let id = own_id.filter(|_| own_id < rewrite_id).unwrap_or(self.current_schema_id);
        let schema =
            self.schemas.iter().find(|schema| schema.id == id).ok_or("the table has no current schema")?;
        Ok(Columns {
            schema: schema.clone(),
            last_id: self.last_column_id,
            keys: self.json_property(COLUMN_KEYS)?,
            partition_names: self.specs().names(),
            large_integers: self.json_property(LARGE_INTEGERS)?,
            misfits: self.json_property(MISFITS)?,
        })
    }

    fn json_property<T: DeserializeOwned + Default>(&self, key: &str) -> Result<T, String> {
        let value = self.properties.get(key).map(|json| serde_json::from_str(json)).transpose();
        Ok(value
            .map_err(|error| format!("the table's property {key} is invalid: {error}"))?
            .unwrap_or_default())
    }

    /// Returns the properties that must change, so that the table remembers these columns.
    pub(crate) fn properties_for(&self, columns: &Columns) -> impl Iterator<Item = (String, String)> {
        let all = [
            (COLUMN_KEYS, json!(columns.keys)),
            (LARGE_INTEGERS, json!(columns.large_integers)),
            (MISFITS, json!(columns.misfits)),
        ];
        let all = all.map(|(key, value)| (key.to_owned(), value.to_string()));
        all.into_iter().filter(|(key, value)| self.properties.get(key) != Some(value))
    }

    /// Returns the ids of the fields that a sort order or the identity of a row depends on. Other engines set those.
    pub(crate) fn ordering_ids(&self, schema: &Schema) -> BTreeSet<i32> {
        let sorted = self.sort_orders.iter().filter_map(|order| order["fields"].as_array()).flatten();
        let identifiers =
            schema.other.get("identifier-field-ids").and_then(Json::as_array).into_iter().flatten();
        let ids = sorted.map(|field| &field["source-id"]).chain(identifiers);
        ids.filter_map(|id| id.as_i64()?.try_into().ok()).collect()
    }

    pub(crate) fn specs(&self) -> Specs {
        Specs {
            all: self.partition_specs.clone(),
            last_field_id: self.last_partition_id.max(NO_PARTITION_FIELD),
        }
    }

    #[must_use]
    pub fn current_snapshot(&self) -> Option<&Snapshot> {
        self.snapshots.iter().rfind(|snapshot| Some(snapshot.snapshot_id) == self.current_snapshot_id)
    }

    /// Iterates from the current snapshot to the oldest of its ancestors that has not expired.
    pub(crate) fn ancestors(&self) -> impl Iterator<Item = &Snapshot> {
        let by_id: HashMap<i64, &Snapshot> =
            self.snapshots.iter().map(|snapshot| (snapshot.snapshot_id, snapshot)).collect();
        let parent = move |snapshot: &&Snapshot| by_id.get(&snapshot.parent_snapshot_id?).copied();
        std::iter::successors(self.current_snapshot(), parent).take(self.snapshots.len())
    }

    /// Returns the URLs of the earlier metadata files that the table lists.
    pub fn earlier_files(&self) -> impl Iterator<Item = &str> {
        self.metadata_log.iter().filter_map(|entry| entry["metadata-file"].as_str())
    }

    /// Returns the checkpoint of Ottla's last commit, or `None` before the first.
    ///
    /// # Errors
    /// Someone has changed or removed the properties.
    pub fn checkpoint(&self) -> Result<Option<Checkpoint>, String> {
        match Checkpoint::read(&self.properties) {
            None if self.snapshots.iter().all(|snapshot| Checkpoint::read(&snapshot.summary).is_none()) => {
                Ok(None)
            }
            read => read
                .flatten()
                .map(Some)
                .ok_or_else(|| "the table's properties ottla.* were changed or removed".to_owned()),
        }
    }

    /// Returns whether the current snapshot does not descend from that of `last`.
    #[must_use]
    pub fn is_rolled_back(&self, last: &Checkpoint) -> bool {
        let mut oldest = None;
        let found = self
            .ancestors()
            .inspect(|it| oldest = Some(*it))
            .find(|it| it.sequence_number <= last.sequence_number);
        match found {
            Some(snapshot) => snapshot.sequence_number < last.sequence_number,
            // With a parent, the rest of its history has expired.
            None => oldest.is_none_or(|oldest| oldest.parent_snapshot_id.is_none()),
        }
    }

    /// Returns the checkpoint for a commit without records. There is none after a rollback, which that commit would hide.
    pub fn checkpoint_to_keep(&self) -> Result<Option<Checkpoint>, String> {
        Ok(self.checkpoint()?.filter(|last| !self.is_rolled_back(last)))
    }

    /// Returns the checkpoint that the current snapshot descends from, if that has not expired.
    #[must_use]
    pub fn checkpoint_of_snapshot(&self) -> Option<Checkpoint> {
        self.ancestors().find_map(|snapshot| Checkpoint::read(&snapshot.summary))?
    }

    /// Returns the table as it was at one of Ottla's snapshots, without any other, or `None` if that has expired.
    #[must_use]
    pub fn at_snapshot(&self, id: i64) -> Option<Self> {
        let snapshot = self.snapshots.iter().find(|snapshot| snapshot.snapshot_id == id)?;
        let checkpoint = Checkpoint::read(&snapshot.summary)??;
        let (snapshots, metadata_log) = (vec![snapshot.clone()], Vec::new());
        let mut table = Self { current_snapshot_id: Some(id), snapshots, metadata_log, ..self.clone() };
        table.refs.clear();
        Some(table.with_checkpoint(&checkpoint))
    }

    #[must_use]
    pub fn with_checkpoint(mut self, checkpoint: &Checkpoint) -> Self {
        self.properties.extend(checkpoint.properties());
        self
    }

    /// Returns the base for the commit that moves the table; see [`Change::moved_from`](crate::Change::moved_from).
    #[must_use]
    pub fn at_location(&self, location: &str) -> Self {
        Self { location: location.to_owned(), metadata_log: Vec::new(), ..self.clone() }
    }

    /// Returns the metadata after a commit. `file` is the URL of this metadata, if it is stored.
    #[must_use]
    pub fn apply(&self, commit: &Commit, file: Option<&str>) -> Self {
        let Snapshot { snapshot_id, sequence_number, timestamp_ms, .. } = commit.snapshot;
        let mut next = self.clone();
        if let Some((schema, last_id)) = &commit.schema {
            (next.current_schema_id, next.last_column_id) = (schema.id, *last_id);
            next.schemas
                .extend(self.schemas.iter().all(|known| known.id != schema.id).then(|| schema.clone()));
        }
        (next.partition_specs, next.last_partition_id) =
            (commit.specs.all.clone(), commit.specs.last_field_id);
        (next.default_spec_id, next.current_snapshot_id) = (commit.default_spec_id, Some(snapshot_id));
        (next.last_sequence_number, next.last_updated_ms) = (sequence_number, timestamp_ms);
        next.properties.extend(commit.properties.clone());
        let expired: std::collections::HashSet<i64> = commit.expired.iter().copied().collect();
        next.snapshots.retain(|snapshot| !expired.contains(&snapshot.snapshot_id));
        next.snapshots.push(commit.snapshot.clone());
        next.snapshot_log = next
            .snapshots
            .iter()
            .map(|it| json!({ "snapshot-id": it.snapshot_id, "timestamp-ms": it.timestamp_ms }))
            .collect();
        next.refs.insert(MAIN.to_owned(), json!({ "snapshot-id": snapshot_id, "type": "branch" }));
        next.metadata_log
            .extend(file.map(|file| json!({ "metadata-file": file, "timestamp-ms": self.last_updated_ms })));
        next.metadata_log.drain(..next.metadata_log.len().saturating_sub(METADATA_LOG_MAX));
        next
    }

    /// Returns the body of the request that makes an external catalog apply a commit, unless the table has changed.
    #[must_use]
    pub fn commit_request(&self, commit: &Commit) -> Json {
        let requirements = json!([
            { "type": "assert-table-uuid", "uuid": self.table_uuid },
            { "type": "assert-ref-snapshot-id", "ref": MAIN, "snapshot-id": commit.snapshot.parent_snapshot_id },
            { "type": "assert-current-schema-id", "current-schema-id": self.current_schema_id },
            { "type": "assert-last-assigned-field-id", "last-assigned-field-id": self.last_column_id },
            { "type": "assert-last-assigned-partition-id", "last-assigned-partition-id": self.last_partition_id },
            { "type": "assert-default-spec-id", "default-spec-id": self.default_spec_id },
        ]);
        let mut updates = Vec::new();
        if let Some((schema, last_id)) = &commit.schema {
            let is_known = self.schemas.iter().any(|known| known.id == schema.id);
            updates.extend(
                (!is_known)
                    .then(|| json!({ "action": "add-schema", "schema": schema, "last-column-id": last_id })),
            );
            updates.push(
                json!({ "action": "set-current-schema", "schema-id": if is_known { schema.id } else { -1 } }),
            );
        }
        let added = commit.specs.all.iter().skip(self.partition_specs.len());
        updates.extend(added.map(|spec| json!({ "action": "add-spec", "spec": spec })));
        if commit.default_spec_id != self.default_spec_id {
            updates.push(json!({ "action": "set-default-spec", "spec-id": commit.default_spec_id }));
        }
        // The branch keeps its retention settings.
        let mut main = self.refs.get(MAIN).and_then(Json::as_object).cloned().unwrap_or_default();
        let moved = json!({ "action": "set-snapshot-ref", "ref-name": MAIN, "type": "branch", "snapshot-id": commit.snapshot.snapshot_id });
        main.extend(moved.as_object().cloned().unwrap_or_default());
        updates.extend([json!({ "action": "add-snapshot", "snapshot": commit.snapshot }), main.into()]);
        let properties: BTreeMap<_, _> = self.cleanup_properties().chain(commit.properties.clone()).collect();
        updates.push(json!({ "action": "set-properties", "updates": properties }));
        // Older catalogs accept only one id in each.
        updates.extend(
            commit.expired.iter().map(|id| json!({ "action": "remove-snapshots", "snapshot-ids": [id] })),
        );
        json!({ "requirements": requirements, "updates": updates })
    }

    /// Returns the properties that make an external catalog delete old metadata files, unless the table's users have decided on that.
    fn cleanup_properties(&self) -> impl Iterator<Item = (String, String)> {
        let is_wanted = self.may_collect() && !self.properties.contains_key(DELETES_METADATA);
        [(DELETES_METADATA, true.to_string()), (LISTED_METADATA, METADATA_LOG_MAX.to_string())]
            .into_iter()
            .filter(move |(key, _)| is_wanted && !self.properties.contains_key(*key))
            .map(|(key, value)| (key.to_owned(), value))
    }

    /// Returns whether the table lets its unused files be deleted.
    pub(crate) fn may_collect(&self) -> bool {
        self.properties.get("gc.enabled").is_none_or(|value| !value.eq_ignore_ascii_case("false"))
    }
}
