//! Converts records to rows, and evolves the schema as it meets new ones.

use std::sync::Arc;

use config::table::{Decoding, OnInvalid, TableSettings};
use hashbrown::HashMap;
use model::Record;
use schema_formats::framing::{Frame, KEY_HEADER, SchemaId, VALUE_HEADER};
use schema_formats::shape::{Member, Shape};
use schema_formats::value::{Event, Scalar, Visitor};
use schema_formats::{Format, Schema, visit_json};

use crate::debezium::{self, Unwrapper};
use crate::evolution::{Binding, Columns};
use crate::metadata::{OFFSET_COLUMN, PARTITION_COLUMN, TableMetadata};
use crate::partition::{Partition, Spec, Specs, Transform};
use crate::rows::Rows;
use crate::shred::RowWriter;
use crate::tree::Tree;

pub(crate) const KEY_HASH_COLUMN: &str = "_kafka_key_hash";
/// A batch is full when its partitions have this many columns together, because each becomes a file.
const FILE_COLUMNS_MAX: usize = 20_000;
const SOURCES_MAX: usize = 1_024;
const REASON_CHARS_MAX: usize = 300;

/// The 128-bit XXH3 hash of a key.
pub(crate) type KeyHash = [u8; 16];

/// The schema registry, with everything that was registered before the records were read.
pub trait Schemas: Send + Sync {
    /// # Errors
    /// There is no such schema, or it is unusable.
    fn get(&self, id: SchemaId) -> Result<Arc<Schema>, String>;
    fn latest(&self, subject: &str) -> Option<SchemaId>;
}

/// Where a record is in its topic.
#[derive(Clone, Copy, Debug)]
pub struct Origin {
    pub partition: i32,
    pub offset: i64,
    pub timestamp_ms: i64,
}

/// Rows with one schema.
#[derive(Debug)]
pub struct Batch {
    pub(crate) rows: Rows,
    pub(crate) partitions: Vec<Partition>,
    /// For each row, its position in `partitions`.
    pub(crate) groups: Vec<Option<u32>>,
    /// For upserts, each key's last row, or `None` after a tombstone.
    pub(crate) keys: HashMap<KeyHash, Option<usize>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Part {
    Key,
    Value,
}

/// How a key or value is read, and where it goes.
struct Source {
    reader: Reader,
    binding: Binding,
}

enum Reader {
    Bytes,
    String,
    Json,
    Schema(Arc<Schema>, Vec<u32>),
}

/// The bytes of a key or value without their framing, and their source.
type Payload<'r> = (Arc<Source>, &'r [u8]);

/// A part, with its schema and message path if it has them.
type SourceId = (Part, Option<SchemaId>, Vec<u32>);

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
    schemas: Box<dyn Schemas>,
    /// The latest schemas of the key's and the value's subject.
    latest: [Option<SchemaId>; 2],
    pub(crate) columns: Columns,
    pub(crate) specs: Specs,
    pub(crate) spec: Spec,
    /// The spec's transforms, each with the position of its column.
    transforms: Vec<(usize, Transform)>,
    own: Arc<Own>,
    sources: HashMap<SourceId, Result<Arc<Source>, String>>,
    writer: RowWriter,
    partitions: HashMap<Partition, u32>,
    groups: Vec<Option<u32>>,
    keys: HashMap<KeyHash, Option<usize>>,
    /// Batches that a change of the schema has ended.
    sealed: Vec<Batch>,
    /// Why `ottla.table.partition.by` does not fully apply.
    pub problems: Vec<String>,
    /// All records so far, and the invalid ones.
    pub records: u64,
    pub invalid_records: u64,
    /// Describes the latest invalid record.
    pub last_invalid: Option<String>,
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
        let header =
            Shape::Struct(vec![Member::new("key", Shape::String), Member::new("value", Shape::Bytes)]);
        let raw_key = if settings.key == Decoding::Bytes { "_kafka_key" } else { "_kafka_raw_key" };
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
        let mut converter = Self {
            latest: ["key", "value"].map(|part| schemas.latest(&format!("{topic}-{part}"))),
            writer: RowWriter::new(Tree::new(&columns.schema.fields, columns.last_id)?),
            specs: table.specs(),
            own: Arc::new(own),
            settings,
            schemas,
            columns,
            spec: Spec::default(),
            transforms: Vec::new(),
            sources: HashMap::new(),
            partitions: HashMap::new(),
            groups: Vec::new(),
            keys: HashMap::new(),
            sealed: Vec::new(),
            problems: Vec::new(),
            records: 0,
            invalid_records: 0,
            last_invalid: None,
        };
        converter.resolve_spec();
        Ok(converter)
    }

    /// Adds the columns that the settings and the subjects' latest schemas imply, so that a table without rows has them too.
    pub fn add_expected_columns(&mut self) {
        for (part, decoding) in [(Part::Key, self.settings.key), (Part::Value, self.settings.value)] {
            let id = self.latest[part as usize]
                .filter(|_| matches!(decoding, Decoding::Schema | Decoding::Latest));
            if id.is_some() || decoding != Decoding::Schema {
                // The records that need this source will report its error.
                drop(self.source((part, id, Vec::new())));
            }
        }
    }

    pub(crate) fn key_hash_field(&self) -> Option<i32> {
        self.own.key_hash.as_ref().map(|column| column.id)
    }

    /// Returns the name and type of each column.
    #[must_use]
    pub fn describe_columns(&self) -> Vec<(String, String)> {
        self.columns.schema.fields.iter().map(|field| (field.name.clone(), field.kind.to_string())).collect()
    }

    /// Converts a record.
    ///
    /// # Errors
    /// It is invalid, and the table stops at such records.
    pub fn push(&mut self, origin: Origin, record: &Record<'_>) -> Result<(), String> {
        self.records += 1;
        match self.convert(origin, record) {
            Ok(()) => Ok(()),
            Err(reason) => self.push_invalid(origin, Some(record), record.value, &reason),
        }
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
        let description = format!(
            "the record at offset {} of partition {} is invalid: {reason}",
            origin.offset, origin.partition
        );
        if self.settings.on_invalid == OnInvalid::Stop {
            return Err(description);
        }
        (self.invalid_records, self.last_invalid) = (self.invalid_records + 1, Some(description));
        if self.settings.on_invalid == OnInvalid::Skip {
            return Ok(());
        }
        // Its headers or timestamp may be what is wrong with it.
        let key = record.and_then(|record| record.key);
        let hash = record.and_then(|record| self.key_hash(record));
        for (origin, record) in [(origin, record), (Origin { timestamp_ms: -1, ..origin }, None)] {
            let own = Arc::clone(&self.own);
            let cells = [key.map(Scalar::Bytes), value.map(Scalar::Bytes), Some(Scalar::String(&reason))];
            let mut cells = own.invalid.iter().zip(cells);
            let written = cells.try_for_each(|(column, cell)| {
                self.writer.write_scalar(column, cell.unwrap_or(Scalar::Null))
            });
            match written.and_then(|()| self.finish_row(origin, record, hash)) {
                Ok(()) => return Ok(()),
                Err(_) => self.writer.discard_row(),
            }
        }
        Err(format!(
            "failed to keep the invalid record at offset {} of partition {}",
            origin.offset, origin.partition
        ))
    }

    /// Returns whether the batches should be taken before the next record.
    #[must_use]
    pub fn is_full(&self, bytes_max: usize) -> bool {
        let rows = &self.writer.rows;
        let bytes = rows.bytes + self.keys.len() * size_of::<(KeyHash, Option<usize>)>();
        bytes >= bytes_max
            || !self.sealed.is_empty()
            || self.partitions.len() * rows.columns.len() >= FILE_COLUMNS_MAX
    }

    pub fn take_batches(&mut self) -> Vec<Batch> {
        self.seal();
        std::mem::take(&mut self.sealed)
    }

    fn seal(&mut self) {
        if self.groups.is_empty() && self.keys.is_empty() {
            return;
        }
        let mut partitions = vec![Partition::default(); self.partitions.len()];
        self.partitions.drain().for_each(|(partition, position)| partitions[position as usize] = partition);
        let (groups, keys) = (std::mem::take(&mut self.groups), std::mem::take(&mut self.keys));
        self.sealed.push(Batch { rows: self.writer.take_rows(), partitions, groups, keys });
    }

    fn resolve_spec(&mut self) {
        let schema = &self.columns.schema;
        (self.spec, self.problems) = self.specs.resolve(&self.settings.partitioning, schema);
        let positions =
            self.spec.fields.iter().map(|field| self.writer.tree.node(field.source_id).columns.start);
        self.transforms = positions.zip(self.spec.transforms(schema).unwrap_or_default()).collect();
    }

    fn convert(&mut self, origin: Origin, record: &Record<'_>) -> Result<(), String> {
        let hash = self.key_hash(record);
        if self.settings.is_upsert && hash.is_none() {
            return Err("it has no key, which an upsert table needs".to_owned());
        } else if let (Some(hash), None) = (hash, record.value) {
            self.keys.insert(hash, None);
            return Ok(());
        }
        // Both first, because a new schema ends the batch.
        let key = self.locate(Part::Key, record).map_err(|reason| format!("its key: {reason}"))?;
        let value = self.locate(Part::Value, record).map_err(|reason| format!("its value: {reason}"))?;
        if let Some((source, payload)) = value {
            let (unwraps, mut is_delete) = (self.settings.unwraps_debezium, false);
            let walk = |row: &mut dyn Visitor| {
                if !unwraps {
                    return source.walk(payload, row);
                }
                let mut event = Unwrapper::new(row);
                source.walk(payload, &mut event)?;
                event.is_delete().map(|is_deleted| is_delete = is_deleted)
            };
            let written = match source.reader {
                Reader::Json if !unwraps => source.write_json(payload, &mut self.writer),
                _ => self.writer.write(&source.binding, source.format(), walk),
            };
            written.map_err(|reason| format!("its value: {reason}"))?;
            if is_delete {
                self.writer.discard_row();
                if let Some(hash) = hash {
                    self.keys.insert(hash, None);
                    return Ok(());
                }
            }
        }
        if let Some((source, payload)) = key {
            let written =
                self.writer.write(&source.binding, source.format(), |column| source.walk(payload, column));
            written.map_err(|reason| format!("its key: {reason}"))?;
        }
        self.finish_row(origin, Some(record), hash)
    }

    /// Returns what identifies a record's row, if this is an upsert table: its key without the schema id.
    fn key_hash(&self, record: &Record<'_>) -> Option<KeyHash> {
        let key = record.key.filter(|_| self.settings.is_upsert)?;
        let unframed = || {
            let frame = Frame::read(header(record, KEY_HEADER), key).ok()?;
            frame.split(self.schemas.get(frame.id).ok()?.format()).ok().map(|(_, payload)| payload)
        };
        let payload = (self.settings.key == Decoding::Schema).then(unframed).flatten().unwrap_or(key);
        Some(twox_hash::XxHash3_128::oneshot(payload).to_be_bytes())
    }

    /// Returns the source and payload of a key or value that is not null.
    fn locate<'r>(&mut self, part: Part, record: &Record<'r>) -> Result<Option<Payload<'r>>, String> {
        let (data, decoding, header_name) = match part {
            Part::Key => (record.key, self.settings.key, KEY_HEADER),
            Part::Value => (record.value, self.settings.value, VALUE_HEADER),
        };
        let Some(data) = data else { return Ok(None) };
        let (id, path, payload) = match decoding {
            Decoding::Schema => {
                let frame =
                    Frame::read(header(record, header_name), data).map_err(|error| error.to_string())?;
                let (path, payload) =
                    frame.split(self.schemas.get(frame.id)?.format()).map_err(|error| error.to_string())?;
                (Some(frame.id), if *path == [0] { Vec::new() } else { path.to_vec() }, payload)
            }
            Decoding::Latest => (self.latest[part as usize], Vec::new(), data),
            Decoding::String | Decoding::Bytes => (None, Vec::new(), data),
        };
        Ok(Some((self.source((part, id, path))?, payload)))
    }

    fn source(&mut self, id: SourceId) -> Result<Arc<Source>, String> {
        if let Some(known) = self.sources.get(&id) {
            return known.clone();
        } else if self.sources.len() >= SOURCES_MAX {
            self.sources.clear();
        }
        let source = self.bind(&id).map(Arc::new);
        self.sources.insert(id, source.clone());
        source
    }

    fn bind(&mut self, (part, id, path): &SourceId) -> Result<Source, String> {
        let (reader, shape) =
            match (id, if *part == Part::Key { self.settings.key } else { self.settings.value }) {
                (Some(id), _) => {
                    let schema = self.schemas.get(*id)?;
                    let shape = schema.shape(path).map_err(|error| error.0)?;
                    (Reader::Schema(schema, path.clone()), shape)
                }
                (None, Decoding::Bytes) => (Reader::Bytes, Shape::Bytes),
                (None, Decoding::String) => (Reader::String, Shape::String),
                (None, _) => (Reader::Json, Shape::Json),
            };
        let mut columns = self.columns.clone();
        let binding = match part {
            Part::Key => columns.bind_own("_kafka_key", &shape),
            Part::Value if self.settings.unwraps_debezium => columns.bind_value(&debezium::row_shape(shape)?),
            Part::Value => columns.bind_value(&shape),
        };
        let tree = (columns.schema != self.columns.schema)
            .then(|| Tree::new(&columns.schema.fields, columns.last_id))
            .transpose()?;
        self.columns = columns;
        if let Some(tree) = tree {
            self.seal();
            self.writer = RowWriter::new(tree);
            self.resolve_spec();
        }
        Ok(Source { reader, binding })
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
        if let Some(record) = record {
            writer.write(&own.headers, Format::Avro, |column| {
                _ = visit_headers(record, column);
                Ok(())
            })?;
        }
        if let Some((column, hash)) = own.key_hash.as_ref().zip(hash) {
            writer.write_scalar(column, Scalar::Bytes(&hash))?;
        }
        writer.fill_row();
        let value = |(column, transform): &(usize, Transform)| {
            writer.rows.columns[*column].last().map(|it| transform.apply(it)).transpose()
        };
        let partition = Partition {
            spec_id: self.spec.id,
            values: self.transforms.iter().map(value).collect::<Result<_, _>>()?,
        };
        let next = self.partitions.len() as u32;
        self.groups.push(Some(*self.partitions.entry(partition).or_insert(next)));
        self.keys.extend(hash.map(|hash| (hash, Some(writer.rows.count))));
        writer.finish_row();
        Ok(())
    }
}

impl Source {
    fn format(&self) -> Format {
        if let Reader::Schema(schema, _) = &self.reader { schema.format() } else { Format::Json }
    }

    fn walk(&self, payload: &[u8], visitor: &mut dyn Visitor) -> Result<(), String> {
        let scalar = match &self.reader {
            Reader::Bytes => Scalar::Bytes(payload),
            Reader::String => Scalar::String(str::from_utf8(payload).map_err(|error| error.to_string())?),
            Reader::Schema(schema, path) if schema.format() != Format::Json => {
                return schema.visit(path, payload, visitor).map_err(|error| error.0);
            }
            Reader::Schema(..) | Reader::Json => {
                return visit_json(payload, visitor).map_err(|error| error.0);
            }
        };
        _ = visitor.visit(Event::Scalar(scalar));
        Ok(())
    }

    /// Writes JSON without a schema as it is, so that its numbers keep their digits.
    fn write_json(&self, payload: &[u8], writer: &mut RowWriter) -> Result<(), String> {
        serde_json::from_slice::<serde::de::IgnoredAny>(payload)
            .map_err(|error| format!("not valid JSON: {error}"))?;
        writer.write_scalar(
            &self.binding,
            Scalar::String(str::from_utf8(payload).map_err(|error| error.to_string())?),
        )
    }
}

/// Like Java's deserializers, it takes the last header of that name.
fn header<'r>(record: &Record<'r>, name: &str) -> Option<&'r [u8]> {
    record.headers.filter(|(known, _)| *known == name.as_bytes()).last()?.1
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
