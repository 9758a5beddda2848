//! Finds out how a record's key or value is read, and binds that to the table's columns.

use std::sync::Arc;

use config::table::{Decoding, FieldTypes, TableSettings};
use hashbrown::HashMap;
use model::Record;
use schema_formats::connect_envelope::{ConnectType, open_envelope};
use schema_formats::framing::{Frame, KEY_HEADER, SchemaId, VALUE_HEADER};
use schema_formats::json::Json;
use schema_formats::shape::Shape;
use schema_formats::value::{Event, Scalar, Visitor};
use schema_formats::{Format, Schema, parse_json, parse_json_with_nan};

use crate::debezium::{self, Operation, Unwrapper};
use crate::evolution::{Binding, Columns, Target};
use crate::extra::EXTRA_COLUMN;
use crate::inference::Inference;
use crate::key_map::KeyHash;
use crate::shapes;
use crate::shred::{JsonSource, RowWriter};
use crate::tree::Tree;

pub(crate) const KEY_COLUMN: &str = "_kafka_key";
const SOURCES_MAX: usize = 1_024;

/// The schema registry, with everything that was registered before the records were read.
pub trait Schemas: Send + Sync {
    /// # Errors
    /// There is no such schema, or it is unusable.
    fn get(&self, id: SchemaId) -> Result<Arc<Schema>, String>;
    fn latest(&self, subject: &str) -> Option<SchemaId>;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Part {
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
    /// JSON that stays as it was written.
    JsonText,
    JsonSchema,
    Inferred,
    Connect(ConnectType),
    /// Avro or Protobuf, with the path of the message.
    Schema(Arc<Schema>, Vec<u32>),
}

/// The schema of Connect's envelope. Every record repeats it, and it is usually far longer than the payload.
struct Envelope {
    schema: Json,
    /// The text before the payload.
    head: Option<Vec<u8>>,
    source: Arc<Source>,
}

impl Envelope {
    fn head_of(data: &[u8]) -> Option<Vec<u8>> {
        let mut last = None;
        values::json::for_each_field(str::from_utf8(data).ok()?, |name, value| {
            last = (name == "payload").then_some(value);
        });
        data.strip_suffix(b"}")?.strip_suffix(last?.as_bytes()).map(<[u8]>::to_vec)
    }

    /// Parses only the payload, if the text around it is the same as before.
    fn payload_of(&self, data: &[u8]) -> Option<Json> {
        let payload = data.strip_prefix(self.head.as_deref()?)?.strip_suffix(b"}")?;
        parse_json_with_nan(payload).ok().filter(|payload| *payload != Json::Null)
    }
}

/// A part, with its schema and message path if it has them.
type SourceId = (Part, Option<SchemaId>, Vec<u32>);

/// A key or value without its framing, ready to be written.
pub(crate) struct Payload<'r> {
    source: Arc<Source>,
    content: Content<'r>,
}

enum Content<'r> {
    Bytes(&'r [u8]),
    /// A change event in Avro or Protobuf.
    Event(&'r [u8]),
    Json(Operation, Json),
}

pub(crate) struct Sources {
    decodings: [Decoding; 2],
    unwraps_debezium: bool,
    types: FieldTypes,
    schemas: Box<dyn Schemas>,
    /// The latest schemas of the key's and the value's subject.
    latest: [Option<SchemaId>; 2],
    known: HashMap<SourceId, Result<Arc<Source>, String>>,
    /// By part, the last envelope.
    envelopes: [Option<Envelope>; 2],
    pub(crate) inference: Inference,
    /// The source of plain JSON, and the shape that it was bound for.
    inferred: Option<(Shape, Arc<Source>)>,
    /// Inference has changed its shape since this was taken.
    pub(crate) has_inferred: bool,
    pub(crate) columns: Columns,
    /// Set once a source has JSON, or a value has needed it.
    pub(crate) extra: Option<Binding>,
    /// The layout of the columns, if a source has changed them since this was taken.
    pub(crate) new_tree: Option<Tree>,
}

impl Part {
    fn of<'r>(self, record: &Record<'r>) -> Option<&'r [u8]> {
        [record.key, record.value][self as usize]
    }

    /// Returns the header with the schema id. Like Java's deserializers, it takes the last of that name.
    fn header<'r>(self, record: &Record<'r>) -> Option<&'r [u8]> {
        let name = [KEY_HEADER, VALUE_HEADER][self as usize];
        record.headers.filter(|(known, _)| *known == name.as_bytes()).last()?.1
    }
}

impl Sources {
    pub(crate) fn new(
        columns: Columns,
        topic: &str,
        settings: &TableSettings,
        schemas: Box<dyn Schemas>,
    ) -> Self {
        Self {
            decodings: [settings.key, settings.value],
            unwraps_debezium: settings.unwraps_debezium,
            latest: ["key", "value"].map(|part| schemas.latest(&format!("{topic}-{part}"))),
            schemas,
            known: HashMap::new(),
            envelopes: [None, None],
            types: settings.types.clone(),
            inference: Inference::of(&columns, settings.types.clone()),
            has_inferred: false,
            inferred: None,
            columns,
            extra: None,
            new_tree: None,
        }
    }

    /// Binds what the settings and the subjects' latest schemas imply.
    pub(crate) fn bind_expected(&mut self) {
        for part in [Part::Key, Part::Value] {
            let latest = self.latest[part as usize];
            // Each record chooses a message of its Protobuf file, so the first one's fields may never occur.
            let has_choice = |id: &SchemaId| {
                self.schemas
                    .get(*id)
                    .is_ok_and(|it| it.format() == Format::Protobuf && it.shape(&[1]).is_ok())
            };
            let id = match self.decodings[part as usize] {
                Decoding::Schema => latest.filter(|id| !has_choice(id)).map(Some),
                Decoding::Latest => Some(latest),
                Decoding::Json => None,
                Decoding::String | Decoding::Bytes => Some(None),
            };
            // The records that need this source will report its error.
            drop(id.map(|id| self.source((part, id, Vec::new()))));
        }
    }

    /// Returns the decoding of this record's key or value. JSON never starts like a schema id.
    fn decoding(&self, part: Part, record: &Record<'_>) -> Decoding {
        let has_id = || matches!(part.of(record), Some([0 | 1, ..])) || part.header(record).is_some();
        match self.decodings[part as usize] {
            Decoding::Json if has_id() => Decoding::Schema,
            decoding => decoding,
        }
    }

    /// Returns what identifies a record's row: its key, without a schema id or an envelope.
    pub(crate) fn key_hash(&self, record: &Record<'_>) -> Option<KeyHash> {
        let hash = |bytes: &[u8]| twox_hash::XxHash3_128::oneshot(bytes).to_be_bytes();
        let key = record.key?;
        let of_payload = || match self.decoding(Part::Key, record) {
            Decoding::Schema => {
                let frame = Frame::read(Part::Key.header(record), key).ok()?;
                Some(hash(frame.split(self.schemas.get(frame.id).ok()?.format()).ok()?.1))
            }
            Decoding::Json => Some(hash(open_envelope(parse_json(key).ok()?).ok()?.1.to_string().as_bytes())),
            _ => None,
        };
        Some(of_payload().unwrap_or_else(|| hash(key)))
    }

    /// Lets inference see a value before any column is added for it.
    pub(crate) fn sample(&mut self, value: &[u8]) {
        let plain = parse_json_with_nan(value).ok().and_then(|json| open_envelope(json).err());
        if let Some(Ok((Operation::Write, row))) = plain.map(|json| self.row_of(Part::Value, json)) {
            self.inference.observe(&as_object(row), self.columns.last_id);
        }
    }

    /// Writes a value of plain JSON that needs no change of the columns. Otherwise it returns false, and the value must be located.
    pub(crate) fn write_plain(&self, record: &Record<'_>, writer: &mut RowWriter) -> bool {
        let Some((_, source)) = self.inferred.as_ref().filter(|_| self.inference.is_settled()) else {
            return false;
        };
        let Target::Struct(members) = &source.binding.target else { return false };
        let Some(text) = record.value.and_then(|value| str::from_utf8(value).ok()) else { return false };
        let may_be_envelope = || text.contains("\"payload\"") && text.contains("\"schema\"");
        !self.unwraps_debezium
            && self.decoding(Part::Value, record) == Decoding::Json
            && !may_be_envelope()
            && writer.write_json_text(members, text)
    }

    /// Returns `None` if the key or value is null.
    pub(crate) fn locate<'r>(
        &mut self,
        part: Part,
        record: &Record<'r>,
    ) -> Result<Option<Payload<'r>>, String> {
        let Some(data) = part.of(record) else { return Ok(None) };
        let (id, path, payload) = match self.decoding(part, record) {
            Decoding::Schema => {
                let frame = Frame::read(part.header(record), data).map_err(|error| error.to_string())?;
                let (path, payload) =
                    frame.split(self.schemas.get(frame.id)?.format()).map_err(|error| error.to_string())?;
                (Some(frame.id), if *path == [0] { Vec::new() } else { path.to_vec() }, payload)
            }
            Decoding::Latest => (self.latest[part as usize], Vec::new(), data),
            Decoding::Json => return self.locate_json(part, data).map(Some),
            Decoding::String | Decoding::Bytes => (None, Vec::new(), data),
        };
        let (source, is_event) = (self.source((part, id, path))?, self.is_event(part));
        let content = match source.reader {
            Reader::JsonText if !is_event => Content::Bytes(payload),
            Reader::JsonSchema | Reader::JsonText => {
                let (operation, row) =
                    self.row_of(part, parse_json_with_nan(payload).map_err(|error| error.0)?)?;
                Content::Json(operation, row)
            }
            _ if is_event => Content::Event(payload),
            _ => Content::Bytes(payload),
        };
        Ok(Some(Payload { source, content }))
    }

    fn is_event(&self, part: Part) -> bool {
        part == Part::Value && self.unwraps_debezium
    }

    fn row_of(&self, part: Part, json: Json) -> Result<(Operation, Json), String> {
        if self.is_event(part) { debezium::unwrap_json(json) } else { Ok((Operation::Write, json)) }
    }

    fn locate_json<'r>(&mut self, part: Part, data: &[u8]) -> Result<Payload<'r>, String> {
        if let Some(known) = &self.envelopes[part as usize]
            && let Some(payload) = known.payload_of(data)
        {
            let (operation, row) = self.row_of(part, payload)?;
            return Ok(Payload { source: Arc::clone(&known.source), content: Content::Json(operation, row) });
        }
        let (schema, (operation, mut row)) =
            match open_envelope(parse_json_with_nan(data).map_err(|error| error.0)?) {
                // Connect's form of a tombstone.
                Ok((_, Json::Null)) => (Json::Null, (Operation::Delete, Json::Null)),
                Ok((schema, payload)) => (schema, self.row_of(part, payload)?),
                Err(plain) => (Json::Null, self.row_of(part, plain)?),
            };
        let source = match (schema, part) {
            (Json::Null, Part::Key) => self.source((part, None, Vec::new()))?,
            (Json::Null, Part::Value) => {
                row = as_object(row);
                self.inference.observe(&row, self.columns.last_id);
                self.inferred_source()?
            }
            (schema, _) => self.envelope_source(part, schema, data)?,
        };
        Ok(Payload { source, content: Content::Json(operation, row) })
    }

    fn inferred_source(&mut self) -> Result<Arc<Source>, String> {
        let may_have_changed = self.inference.settle();
        let is_current = |(shape, _): &&(Shape, _)| !may_have_changed || *shape == self.inference.shape();
        if let Some((_, source)) = self.inferred.as_ref().filter(is_current) {
            return Ok(Arc::clone(source));
        }
        self.inferred = None;
        let shape = self.inference.shape();
        let source = self.bind(Part::Value, Reader::Inferred, shape.clone())?;
        self.inferred = Some((shape, Arc::clone(&source)));
        self.has_inferred |= may_have_changed;
        Ok(source)
    }

    fn envelope_source(&mut self, part: Part, schema: Json, data: &[u8]) -> Result<Arc<Source>, String> {
        if let Some(known) = self.envelopes[part as usize].as_ref().filter(|known| known.schema == schema) {
            return Ok(Arc::clone(&known.source));
        }
        let of = if self.is_event(part) {
            ConnectType::of_field(&schema, debezium::AFTER).ok_or_else(debezium::no_row)?
        } else {
            ConnectType::of(&schema)
        };
        let shape = of.shape();
        let source = self.bind(part, Reader::Connect(of), shape)?;
        self.envelopes[part as usize] =
            Some(Envelope { schema, head: Envelope::head_of(data), source: Arc::clone(&source) });
        Ok(source)
    }

    fn source(&mut self, id: SourceId) -> Result<Arc<Source>, String> {
        if let Some(known) = self.known.get(&id) {
            return known.clone();
        } else if self.known.len() >= SOURCES_MAX {
            self.known.clear();
        }
        let source = self.new_source(&id);
        self.known.insert(id, source.clone());
        source
    }

    fn new_source(&mut self, (part, id, path): &SourceId) -> Result<Arc<Source>, String> {
        let (reader, shape) = match (id, self.decodings[*part as usize]) {
            (Some(id), _) => {
                let schema = self.schemas.get(*id)?;
                let shape = schema.shape(path).map_err(|error| error.0)?;
                (
                    if schema.format() == Format::Json {
                        Reader::JsonSchema
                    } else {
                        Reader::Schema(schema, path.clone())
                    },
                    shape,
                )
            }
            (None, Decoding::Bytes) => (Reader::Bytes, Shape::Bytes),
            (None, Decoding::String) => (Reader::String, Shape::String),
            (None, _) => (Reader::JsonText, Shape::Json),
        };
        let shape = if self.is_event(*part) { debezium::row_shape(shape)? } else { shape };
        self.bind(*part, reader, shape)
    }

    fn bind(&mut self, part: Part, reader: Reader, shape: Shape) -> Result<Arc<Source>, String> {
        let mut columns = self.columns.clone();
        let binding = match part {
            Part::Key => columns.bind_own(KEY_COLUMN, &shapes::with_types(shape, KEY_COLUMN, &self.types)),
            Part::Value => columns.bind_value(&shapes::with_types(shape, "", &self.types)),
        };
        self.adopt(columns, matches!(reader, Reader::JsonSchema | Reader::Inferred))?;
        Ok(Arc::new(Source { reader, binding }))
    }

    pub(crate) fn add_extra_column(&mut self) -> Result<(), String> {
        self.adopt(self.columns.clone(), true)
    }

    /// Continues with these columns, unless they exceed the limits.
    fn adopt(&mut self, mut columns: Columns, needs_extra: bool) -> Result<(), String> {
        let extra = needs_extra.then(|| columns.bind_own(EXTRA_COLUMN, &Shape::String));
        if columns.schema != self.columns.schema {
            self.new_tree = Some(Tree::new(&columns.schema.fields, columns.last_id)?);
        }
        (self.columns, self.extra) = (columns, extra.or_else(|| self.extra.take()));
        Ok(())
    }
}

/// Puts a value that has no fields into the field `value`.
pub(crate) fn as_object(json: Json) -> Json {
    if matches!(json, Json::Object(_)) { json } else { Json::Object(vec![("value".to_owned(), json)]) }
}

impl Payload<'_> {
    /// Writes its columns. Returns what the record does to its row, and the parts that have no column.
    pub(crate) fn write(self, writer: &mut RowWriter) -> Result<(Operation, Option<Json>), String> {
        let Source { reader, binding } = &*self.source;
        let format = if let Reader::Schema(schema, _) = reader { schema.format() } else { Format::Json };
        let mut operation = Operation::Write;
        let extra = match self.content {
            Content::Json(found, json) => {
                operation = found;
                match reader {
                    Reader::Connect(of) => {
                        writer.write(binding, format, |visitor| of.visit(&json, visitor))?
                    }
                    Reader::JsonSchema => writer.write_json(binding, &json, JsonSource::Declared)?,
                    _ => writer.write_json(binding, &json, JsonSource::Plain)?,
                }
            }
            // The text is stored unchanged, so that its numbers keep their digits.
            Content::Bytes(text) if matches!(reader, Reader::JsonText) => {
                let checked = str::from_utf8(text).ok().filter(|text| values::json::checked(text).is_some());
                let reason = || parse_json_with_nan(text).err().map_or_else(String::new, |error| error.0);
                writer.write_scalar(binding, Scalar::String(checked.ok_or_else(reason)?))?;
                None
            }
            Content::Bytes(payload) => {
                writer.write(binding, format, |visitor| reader.walk(payload, visitor))?
            }
            Content::Event(payload) => writer.write(binding, format, |row| {
                let mut event = Unwrapper::new(row);
                reader.walk(payload, &mut event)?;
                event.operation().map(|found| operation = found)
            })?,
        };
        Ok((operation, extra))
    }
}

impl Reader {
    fn walk(&self, payload: &[u8], visitor: &mut dyn Visitor) -> Result<(), String> {
        let scalar = match self {
            Self::Schema(schema, path) => {
                return schema.visit(path, payload, visitor).map_err(|error| error.0);
            }
            Self::Bytes => Scalar::Bytes(payload),
            _ => Scalar::String(str::from_utf8(payload).map_err(|error| error.to_string())?),
        };
        _ = visitor.visit(Event::Scalar(scalar));
        Ok(())
    }
}
