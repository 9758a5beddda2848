//! Converts records to rows, and evolves the schema as it meets new ones.

use std::sync::Arc;

use config::table::{Decoding, OnInvalid, TableSettings};
use hashbrown::HashMap;
use model::Record;
use schema_formats::Format;
use schema_formats::json::Json;
use schema_formats::shape::{Member, Shape};
use schema_formats::value::{Event, Scalar, Visitor};

use crate::batch::{Batch, Upserts};
use crate::checkpoint::Origin;
use crate::debezium::{self, Operation};
use crate::evolution::Binding;
use crate::extra::{self, EXTRA_COLUMN};
use crate::key_map::{KeyHash, Stamp};
use crate::metadata::{OFFSET_COLUMN, PARTITION_COLUMN, TableMetadata};
use crate::partition::{Partition, Spec, Specs, Transform};
use crate::shred::RowWriter;
use crate::source::{KEY_COLUMN, Part, Payload, Schemas, Sources, as_object};
use crate::toast::Unresolved;
use crate::tree::Tree;

pub(crate) const KEY_HASH_COLUMN: &str = "_kafka_key_hash";
/// A batch is full when its partitions have this many columns together, because each becomes a file.
const FILE_COLUMNS_MAX: usize = 20_000;
/// A batch may grow by this much, so that it does not end in the middle of a change of a key.
const KEY_CHANGE_BYTES: usize = 4_096;
const REASON_CHARS_MAX: usize = 300;
/// Values that inference sees before it adds columns: a table's first ones, and further ones after each change.
const SAMPLES_MAX: usize = 1_000;

/// Ottla's own columns.
struct Own {
    partition: Binding,
    offset: Binding,
    time: Binding,
    headers: Binding,
    /// The key, value and reason of a kept invalid record.
    invalid: [Binding; 3],
    key_hash: Option<Binding>,
}

pub struct Converter {
    settings: TableSettings,
    pub(crate) sources: Sources,
    samples_left: usize,
    /// Records were sampled since the last one was pushed.
    has_sampled: bool,
    pub(crate) specs: Specs,
    pub(crate) spec: Spec,
    /// The spec's transforms, each with the position of its column.
    transforms: Vec<(usize, Transform)>,
    own: Arc<Own>,
    writer: RowWriter,
    partitions: HashMap<Partition, u32>,
    /// The partition of the last row, whose memory the next one reuses.
    partition: Partition,
    groups: Vec<Option<u32>>,
    upserts: Upserts,
    /// Batches that a change of the schema has ended.
    sealed: Vec<Batch>,
    /// Why `ottla.table.partition.by` does not fully apply.
    pub problems: Vec<String>,
    /// All records so far, and the invalid ones.
    pub records: u64,
    pub invalid_records: u64,
    /// Describes the latest invalid record.
    pub last_invalid: Option<String>,
    /// The latest record that has a value in the extra column.
    last_extra: Option<Origin>,
    /// The highest timestamp of a record that has deleted its key.
    pub last_deletion_ms: Option<i64>,
    /// The topic has one partition, so that a truncation has a place in the order of all records.
    pub is_totally_ordered: bool,
}

impl std::fmt::Debug for Converter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Converter").field("table", &self.settings.name).finish_non_exhaustive()
    }
}

impl Converter {
    /// # Errors
    /// The table's schema is one that Ottla cannot write.
    pub fn new(
        table: &TableMetadata,
        topic: &str,
        settings: TableSettings,
        schemas: Box<dyn Schemas>,
    ) -> Result<Self, String> {
        let mut columns = table.columns()?;
        columns.rename_partition_namesakes();
        let header =
            Shape::Struct(vec![Member::new("key", Shape::String), Member::new("value", Shape::Bytes)]);
        let raw_key = if settings.key == Decoding::Bytes { KEY_COLUMN } else { "_kafka_raw_key" };
        let own = Own {
            partition: columns.bind_own(PARTITION_COLUMN, &Shape::Int),
            offset: columns.bind_own(OFFSET_COLUMN, &Shape::Long),
            time: columns.bind_own("_kafka_time", &Shape::Timestamp { is_local: false }),
            headers: columns.bind_own("_kafka_headers", &Shape::List(header.into())),
            invalid: [
                (raw_key, Shape::Bytes),
                ("_kafka_value", Shape::Bytes),
                ("_kafka_error", Shape::String),
            ]
            .map(|(name, shape)| columns.bind_own(name, &shape)),
            key_hash: settings.is_upsert.then(|| columns.bind_own(KEY_HASH_COLUMN, &Shape::Bytes)),
        };
        let writer = RowWriter::new(Tree::new(&columns.schema.fields, columns.last_id)?);
        let sources = Sources::new(columns, topic, &settings, schemas);
        let needs_samples = settings.value == Decoding::Json && sources.inference.is_empty();
        let mut converter = Self {
            samples_left: if needs_samples { SAMPLES_MAX } else { 0 },
            has_sampled: false,
            writer,
            specs: table.specs(),
            own: Arc::new(own),
            settings,
            sources,
            spec: Spec::default(),
            transforms: Vec::new(),
            partitions: HashMap::new(),
            partition: Partition::default(),
            groups: Vec::new(),
            upserts: Upserts::default(),
            sealed: Vec::new(),
            problems: Vec::new(),
            records: 0,
            invalid_records: 0,
            last_invalid: None,
            last_extra: None,
            last_deletion_ms: None,
            is_totally_ordered: false,
        };
        converter.resolve_spec();
        Ok(converter)
    }

    /// Adds the columns that the settings and the subjects' latest schemas imply, so that a table without rows has them too.
    pub fn add_expected_columns(&mut self) {
        self.sources.bind_expected();
        self.follow_columns();
    }

    /// Returns whether the records ahead should go to [`Self::sample`] before the next is pushed.
    #[must_use]
    pub fn needs_samples(&self) -> bool {
        self.samples_left > 0
    }

    /// Looks ahead, so that a field's type does not depend on its first value alone, and not each new field begins a file.
    pub fn sample(&mut self, record: &Record<'_>) {
        if let Some(value) = record.value.filter(|_| self.needs_samples()) {
            (self.samples_left, self.has_sampled) = (self.samples_left - 1, true);
            self.sources.sample(value);
        }
    }

    /// Describes the values that are not in the column where a reader would expect them.
    #[must_use]
    pub fn describe_misfits(&self) -> Option<String> {
        self.last_extra.map(|Origin { partition, offset, .. }| {
            format!("the record at offset {offset} of partition {partition} has values that fit no column, and are in {EXTRA_COLUMN}")
        })
    }

    /// Returns the field ids of the key's hash, the partition and the time, if this is an upsert table.
    pub(crate) fn key_fields(&self) -> Option<[i32; 3]> {
        self.own.key_hash.as_ref().map(|hash| [hash.id, self.own.partition.id, self.own.time.id])
    }

    /// Returns the name and type of each column.
    #[must_use]
    pub fn describe_columns(&self) -> Vec<(String, String)> {
        self.sources
            .columns
            .schema
            .fields
            .iter()
            .map(|field| (field.name.clone(), field.kind.to_string()))
            .collect()
    }

    /// Converts a record.
    ///
    /// # Errors
    /// The table stops at it. The message ends with what lets the table continue.
    pub fn push(&mut self, origin: Origin, record: &Record<'_>) -> Result<(), String> {
        (self.records, self.samples_left) = (self.records + 1, 0);
        let converted = self.convert(origin, record);
        self.has_sampled = false;
        match converted {
            Ok(Operation::Truncate) => self.truncate(origin, record),
            Ok(_) => Ok(()),
            Err(reason) => self.push_invalid(origin, Some(record), record.value, &reason),
        }
    }

    /// Stops at the records whose placeholders have no value, or counts them.
    ///
    /// # Errors
    /// There is one, and the table does not skip invalid records.
    pub fn reject(&mut self, unresolved: &[Unresolved]) -> Result<(), String> {
        unresolved.iter().try_for_each(|Unresolved { origin, column }| {
            let reason = format!("Debezium has left out the unchanged value of {column:.80}, and the table has no earlier row with it");
            self.stop_unless_skipped(*origin, &reason, "set REPLICA IDENTITY FULL in the database, and have Debezium send a snapshot")
        })
    }

    /// Handles a record without which the table would have wrong rows. `remedy` says how to get the right ones.
    fn stop_unless_skipped(&mut self, origin: Origin, reason: &str, remedy: &str) -> Result<(), String> {
        let description = describe_invalid(origin, reason);
        if self.settings.on_invalid != OnInvalid::Skip {
            return Err(format!(
                "{description}; for correct rows, {remedy}; to continue without this record, set ottla.table.invalid to skip"
            ));
        }
        self.invalid_records += 1;
        self.last_invalid = Some(description);
        Ok(())
    }

    /// Keeps, skips or refuses what cannot be converted. Without a `record`, `value` is a whole batch.
    ///
    /// # Errors
    /// The table stops at invalid records.
    pub fn push_invalid(
        &mut self,
        origin: Origin,
        record: Option<&Record<'_>>,
        value: Option<&[u8]>,
        reason: &str,
    ) -> Result<(), String> {
        self.writer.discard_row();
        let reason: String = reason.chars().take(REASON_CHARS_MAX).collect();
        let description = describe_invalid(origin, &reason);
        if self.settings.on_invalid == OnInvalid::Stop {
            return Err(format!("{description}; set ottla.table.invalid to keep or skip"));
        }
        self.upserts.old_key = None;
        (self.invalid_records, self.last_invalid) = (self.invalid_records + 1, Some(description));
        let key = record.and_then(|record| record.key);
        // A key has one row, and keeps its good one.
        if self.settings.on_invalid == OnInvalid::Skip || self.settings.is_upsert && key.is_some() {
            return Ok(());
        }
        // Its headers or timestamp may be what is wrong with it.
        for (origin, record) in [(origin, record), (Origin { timestamp_ms: -1, ..origin }, None)] {
            let own = Arc::clone(&self.own);
            let cells = [key.map(Scalar::Bytes), value.map(Scalar::Bytes), Some(Scalar::String(&reason))];
            let mut cells = own.invalid.iter().zip(cells);
            let written = cells.try_for_each(|(column, cell)| {
                self.writer.write_scalar(column, cell.unwrap_or(Scalar::Null))
            });
            match written.and_then(|()| self.finish_row(origin, record, None)) {
                Ok(()) => return Ok(()),
                Err(_) => self.writer.discard_row(),
            }
        }
        Err(format!(
            "failed to keep the invalid record at offset {} of partition {}; set ottla.table.invalid to skip",
            origin.offset, origin.partition
        ))
    }

    /// Returns whether the last record is the first half of a change of a key. A commit now would delete values that the second half needs.
    #[must_use]
    pub fn is_changing_key(&self) -> bool {
        self.upserts.old_key.is_some()
    }

    /// Returns whether the batches should be taken before the next record.
    #[must_use]
    pub fn is_full(&self, bytes_max: usize) -> bool {
        let rows = &self.writer.rows;
        let bytes = rows.bytes + self.upserts.memory_bytes();
        let grace_bytes = if self.is_changing_key() { KEY_CHANGE_BYTES } else { 0 };
        bytes >= bytes_max.saturating_add(grace_bytes)
            || !self.sealed.is_empty()
            || self.partitions.len() * rows.columns.len() >= FILE_COLUMNS_MAX
    }

    pub fn take_batches(&mut self) -> Vec<Batch> {
        self.seal();
        std::mem::take(&mut self.sealed)
    }

    fn seal(&mut self) {
        if self.groups.is_empty() && self.upserts.keys.is_empty() && !self.upserts.truncates {
            return;
        }
        let mut partitions = vec![Partition::default(); self.partitions.len()];
        self.partitions.drain().for_each(|(partition, position)| partitions[position as usize] = partition);
        let (groups, upserts) = (std::mem::take(&mut self.groups), std::mem::take(&mut self.upserts));
        let rows = self.writer.take_rows();
        self.sources.columns.note_rows(&rows);
        self.sealed.push(Batch { rows, partitions, groups, upserts });
    }

    fn resolve_spec(&mut self) {
        let schema = &self.sources.columns.schema;
        (self.spec, self.problems) = self.specs.resolve(&self.settings.partitioning, schema);
        let positions =
            self.spec.fields.iter().map(|field| self.writer.tree.node(field.source_id).columns.start);
        self.transforms = positions.zip(self.spec.transforms(schema).unwrap_or_default()).collect();
        self.sources.columns.partition_names = self.specs.names();
    }

    /// Ends the batch if a source has changed the columns.
    fn follow_columns(&mut self) {
        if let Some(tree) = self.sources.new_tree.take() {
            self.seal();
            self.writer = RowWriter::new(tree);
            self.resolve_spec();
        }
    }

    fn locate<'r>(&mut self, part: Part, record: &Record<'r>) -> Result<Option<Payload<'r>>, String> {
        let payload = self.sources.locate(part, record);
        // One change of the shape is often the first of many.
        if std::mem::take(&mut self.sources.has_inferred) && !self.has_sampled {
            self.samples_left = SAMPLES_MAX;
        }
        self.follow_columns();
        payload
    }

    /// Applies a record, unless it is a truncation.
    fn convert(&mut self, origin: Origin, record: &Record<'_>) -> Result<Operation, String> {
        let (of_key, of_value) =
            (|it: String| format!("its key: {it}"), |it: String| format!("its value: {it}"));
        let no_key = || "it has no key, which an upsert table needs".to_owned();
        let hash = self.key_hash(record);
        let lacks_key = self.settings.is_upsert && hash.is_none();
        // A truncation has no key.
        if lacks_key && !self.settings.unwraps_debezium {
            return Err(no_key());
        } else if let (Some(hash), None) = (hash, record.value) {
            self.delete(origin, record, hash);
            return Ok(Operation::Delete);
        }
        // Both first, because a new schema ends the batch.
        let key = self.locate(Part::Key, record).map_err(of_key)?;
        let is_written = self.sources.write_plain(record, &mut self.writer);
        let value = if is_written { None } else { self.locate(Part::Value, record).map_err(of_value)? };
        let written = value.map(|value| value.write(&mut self.writer)).transpose().map_err(of_value)?;
        let (operation, extra) = written.unwrap_or((Operation::Write, None));
        if operation != Operation::Write {
            self.writer.discard_row();
        }
        match (operation, hash) {
            (Operation::Truncate, _) => return Ok(operation),
            _ if lacks_key => return Err(no_key()),
            (Operation::Delete, Some(hash)) => {
                self.delete(origin, record, hash);
                return Ok(operation);
            }
            _ => {}
        }
        let written = key.map(|key| key.write(&mut self.writer)).transpose().map_err(of_key)?;
        let mut extra =
            if let Some(Json::Object(members)) = extra.map(as_object) { members } else { Vec::new() };
        extra.extend(written.and_then(|(_, extra)| Some((KEY_COLUMN.to_owned(), extra?))));
        match (extra::object(extra), &self.sources.extra) {
            (None, _) => {}
            (Some(extra), Some(column)) => {
                self.last_extra = Some(origin);
                self.writer.write_scalar(column, Scalar::String(&extra::text(&extra)))?;
            }
            (Some(_), None) => {
                self.writer.discard_row();
                self.sources.add_extra_column()?;
                self.follow_columns();
                return self.convert(origin, record);
            }
        }
        self.finish_row(origin, Some(record), hash).map(|()| operation)
    }

    fn delete(&mut self, origin: Origin, record: &Record<'_>, hash: KeyHash) {
        // A tombstone follows the deletion of the old key.
        if self.upserts.old_key.is_none_or(|(old, _)| old != hash) {
            let is_changed =
                self.is_totally_ordered && debezium::has_header(record, debezium::NEW_KEY_HEADER);
            self.upserts.old_key = is_changed.then(|| (hash, self.upserts.row_of(hash)));
        }
        self.upserts.put(hash, Stamp::new(origin.timestamp_ms, origin.partition), None);
        self.last_deletion_ms = self.last_deletion_ms.max(Some(origin.timestamp_ms));
    }

    fn truncate(&mut self, origin: Origin, record: &Record<'_>) -> Result<(), String> {
        if !self.settings.is_upsert {
            let reason = "it is a truncation, which applies only to an upsert table";
            return self.push_invalid(origin, Some(record), record.value, reason);
        } else if !self.is_totally_ordered {
            let reason =
                "it is a truncation, whose order among the records of the other partitions is unknown";
            let remedy =
                "drop the table, and have Debezium send a snapshot to a new topic with one partition";
            return self.stop_unless_skipped(origin, reason, remedy);
        }
        self.upserts = Upserts { truncates: true, ..Upserts::default() };
        Ok(())
    }

    /// Returns what identifies a record's row, if this is an upsert table.
    fn key_hash(&self, record: &Record<'_>) -> Option<KeyHash> {
        self.settings.is_upsert.then(|| self.sources.key_hash(record))?
    }

    /// Writes Ottla's own columns, and assigns the row to its partition.
    fn finish_row(
        &mut self,
        origin: Origin,
        record: Option<&Record<'_>>,
        hash: Option<KeyHash>,
    ) -> Result<(), String> {
        let (own, writer) = (&self.own, &mut self.writer);
        writer.write_scalar(&own.partition, Scalar::Int(origin.partition.into()))?;
        writer.write_scalar(&own.offset, Scalar::Long(origin.offset.into()))?;
        if (0..i64::MAX / 1_000).contains(&origin.timestamp_ms) {
            writer.write_scalar(
                &own.time,
                Scalar::Timestamp { count: origin.timestamp_ms.into(), unit_ns: 1_000_000 },
            )?;
        }
        if record.is_some_and(|record| record.headers.is_empty()) {
            writer.write_empty_list(&own.headers);
        } else if let Some(record) = record {
            writer.write(&own.headers, Format::Avro, |column| {
                _ = visit_headers(record, column);
                Ok(())
            })?;
        }
        if let Some((column, hash)) = own.key_hash.as_ref().zip(hash) {
            writer.write_scalar(column, Scalar::Bytes(&hash))?;
        }
        writer.fill_row();
        self.partition.spec_id = self.spec.id;
        self.partition.values.resize(self.transforms.len(), None);
        for ((column, transform), last) in self.transforms.iter().zip(&mut self.partition.values) {
            *last = writer.rows.columns[*column].last().map(|it| transform.apply(it)).transpose()?;
        }
        let next = self.partitions.len() as u32;
        let known = self.partitions.get(&self.partition).copied();
        self.groups.push(Some(
            known.unwrap_or_else(|| *self.partitions.entry(self.partition.clone()).or_insert(next)),
        ));
        if let Some(hash) = hash {
            let old_key = self.upserts.old_key.take();
            if self.settings.unwraps_debezium {
                let is_changed =
                    |_: &_| record.is_some_and(|it| debezium::has_header(it, debezium::OLD_KEY_HEADER));
                let (key, previous) =
                    old_key.filter(is_changed).unwrap_or_else(|| (hash, self.upserts.row_of(hash)));
                self.upserts.note_placeholders(&writer.rows, origin, key, previous);
            }
            self.upserts.put(
                hash,
                Stamp::new(origin.timestamp_ms, origin.partition),
                Some(writer.rows.count),
            );
        }
        writer.finish_row();
        Ok(())
    }
}

fn describe_invalid(Origin { partition, offset, .. }: Origin, reason: &str) -> String {
    format!("the record at offset {offset} of partition {partition} is invalid: {reason}")
}

fn visit_headers(record: &Record<'_>, column: &mut dyn Visitor) -> std::ops::ControlFlow<()> {
    column.visit(Event::StartArray)?;
    for (name, value) in record.headers {
        let name = String::from_utf8_lossy(name);
        let (name, value) =
            (Event::Scalar(Scalar::String(&name)), Event::Scalar(value.map_or(Scalar::Null, Scalar::Bytes)));
        let events =
            [Event::StartObject, Event::Key("key"), name, Event::Key("value"), value, Event::EndObject];
        events.into_iter().try_for_each(|event| column.visit(event))?;
    }
    column.visit(Event::EndArray)
}
