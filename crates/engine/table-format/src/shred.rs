//! Writes the events of a payload into columns, with Parquet's definition and repetition levels.
//!
//! A value of another type than its column is converted if nothing is lost. Otherwise it is null there, and is returned for the [extra column](crate::extra).

mod json;
mod text;

use std::ops::ControlFlow;

use hashbrown::HashSet;
use schema_formats::json::Json;
use schema_formats::value::{Event, JsonWriter, Scalar, Visitor};
use schema_formats::{Format, parse_json};

use crate::casts::{self, Cast};
use crate::evolution::{Binding, Members, ROW, Target};
use crate::rows::Rows;
use crate::schema::Primitive;
use crate::tree::{Node, Tree};
use crate::{extra, scalars};
pub(crate) use json::JsonSource;

/// Memory of one row. A few bytes can stand for very many nulls and zeros.
const ROW_BYTES_MAX: usize = 64 << 20;
const EVENTS_MAX: usize = 20_000_000;

/// Writes one row after another. Each column that a row leaves out is null.
#[derive(Debug)]
pub(crate) struct RowWriter {
    pub(crate) tree: Tree,
    pub(crate) rows: Rows,
    /// By field id, the number of the struct value in which the field was last written.
    written_in: Vec<u64>,
    /// The last number that a struct value or row was given.
    structs: u64,
    /// The current row's number, and the memory before it.
    row: (u64, usize),
    scratch: Vec<u8>,
    /// Hashes of the keys of the open maps.
    map_keys: Vec<u64>,
    /// The ids of the columns that have received a parsed JSON integer above 2^53, so that inference has seen one.
    large_integers: HashSet<i32>,
}

impl RowWriter {
    pub(crate) fn new(tree: Tree) -> Self {
        let (rows, written_in) = (Rows::new(&tree.schema), vec![0; tree.id_count()]);
        Self {
            tree,
            rows,
            written_in,
            structs: 1,
            row: (1, 0),
            scratch: Vec::new(),
            map_keys: Vec::new(),
            large_integers: HashSet::new(),
        }
    }

    /// Writes a column of the row, or all that a value's members are bound to. `walk` passes the value to the visitor. Returns the parts
    /// that fit no column.
    pub(crate) fn write(
        &mut self,
        binding: &Binding,
        format: Format,
        walk: impl FnOnce(&mut dyn Visitor) -> Result<(), String>,
    ) -> Result<Option<Json>, String> {
        let mut shredder = Shredder::new(self, binding, format);
        walk(&mut shredder)?;
        shredder.error.map_or(Ok(shredder.extra), Err)
    }

    pub(crate) fn write_scalar(&mut self, binding: &Binding, scalar: Scalar<'_>) -> Result<(), String> {
        self.written_in[binding.id as usize] = self.row.0;
        self.scalar(binding.id, 0, scalar).ok_or_else(|| mismatch(self.tree.node(binding.id)))
    }

    pub(crate) fn write_empty_list(&mut self, binding: &Binding) {
        self.written_in[binding.id as usize] = self.row.0;
        self.fill_empty(binding.id, 0);
    }

    /// Writes nulls for the columns that the row has left out. It can still be discarded.
    pub(crate) fn fill_row(&mut self) {
        self.fill_struct(ROW, self.row.0, 0);
    }

    /// Ends a row after [`Self::fill_row`].
    pub(crate) fn finish_row(&mut self) {
        self.rows.count += 1;
        self.begin_row();
    }

    pub(crate) fn discard_row(&mut self) {
        self.rows.discard_incomplete();
        self.rows.bytes = self.row.1;
        self.map_keys.clear();
        self.begin_row();
    }

    pub(crate) fn take_rows(&mut self) -> Rows {
        self.row.1 = 0;
        std::mem::replace(&mut self.rows, Rows::new(&self.tree.schema))
    }

    fn begin_row(&mut self) {
        self.structs += 1;
        self.row = (self.structs, self.rows.bytes);
    }

    /// Returns `None`, and writes nothing, if the column cannot hold the value.
    #[inline]
    fn scalar(&mut self, id: i32, repetition: i16, scalar: Scalar<'_>) -> Option<()> {
        let node = self.tree.node(id);
        if matches!(scalar, Scalar::Null) {
            fill(&mut self.rows, node, node.defined - 1, repetition);
            return Some(());
        }
        let cell = scalars::cell(node.primitive?, scalar, &mut self.scratch)?;
        self.rows.bytes += self.rows.columns[node.columns.start].push(node.defined, repetition, Some(cell));
        Some(())
    }

    /// Like [`Self::scalar`], for text that is converted to the column's type. Without a cast, nothing may be lost.
    fn convert(&mut self, binding: &Binding, repetition: i16, text: &str) -> Option<()> {
        let primitive = self.tree.node(binding.id).primitive?;
        let cast = match binding.target {
            Target::Cast(cast) => cast,
            _ => casts::is_lossless(primitive, text).then(Cast::default)?,
        };
        self.scalar(binding.id, repetition, cast.parse(primitive, text, &mut Vec::new())?)
    }

    /// Returns whether an object or array is stored as JSON text there.
    fn takes_json_text(&self, binding: &Binding) -> bool {
        self.tree.node(binding.id).primitive == Some(Primitive::String)
    }

    /// Writes a list or map without entries.
    fn fill_empty(&mut self, id: i32, repetition: i16) {
        let node = self.tree.node(id);
        fill(&mut self.rows, node, node.defined, repetition);
    }

    /// Ends a map with this many entries. Some engines refuse to read a file in which a map has a key twice.
    fn check_map_keys(&mut self, id: i32, entries: usize) -> Result<(), String> {
        let first = self.map_keys.len() - entries;
        let keys = &mut self.map_keys[first..];
        keys.sort_unstable();
        if keys.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(format!("map {} has a key twice", self.tree.node(id).name));
        }
        self.map_keys.truncate(first);
        Ok(())
    }

    fn map_key(&mut self, id: i32, repetition: i16, name: &str) -> Result<(), String> {
        let key = self.tree.node(id).primitive.and_then(|primitive| scalars::of_key(primitive, name));
        key.and_then(|key| self.scalar(id, repetition, key)).ok_or_else(|| mismatch(self.tree.node(id)))?;
        self.map_keys.push(twox_hash::XxHash3_64::oneshot(name.as_bytes()));
        Ok(())
    }

    fn is_row_too_large(&self) -> bool {
        self.rows.bytes - self.row.1 > ROW_BYTES_MAX
    }

    /// Writes nulls for the fields that the struct value with this number has left out.
    fn fill_struct(&mut self, id: i32, number: u64, repetition: i16) {
        let node = self.tree.node(id);
        for child in node.children.iter().filter(|child| self.written_in[**child as usize] != number) {
            fill(&mut self.rows, self.tree.node(*child), node.defined, repetition);
        }
    }
}

/// Adds an entry without a value to each column of a field.
fn fill(rows: &mut Rows, node: &Node, definition: i16, repetition: i16) {
    for column in &mut rows.columns[node.columns.clone()] {
        rows.bytes += column.push(definition, repetition, None);
    }
}

fn mismatch(node: &Node) -> String {
    match node.primitive {
        Some(primitive) => format!("field {} has a value that is not a valid {primitive}", node.name),
        None => format!("field {} has a value of another type than its schema", node.name),
    }
}

/// An open struct, list or map.
struct Frame<'a> {
    binding: &'a Binding,
    /// The repetition level of its first entries.
    repetition: i16,
    /// For a struct, the position of the next member; otherwise the number of entries so far.
    position: usize,
    /// The number of a struct value.
    number: u64,
    /// The name of the current member, if the binding does not have it.
    key: Option<String>,
    /// The members that fit no column, or their parts that do not.
    extra: Vec<(String, Json)>,
}

/// A value whose events are collected as JSON text, or skipped.
struct Subtree<'a> {
    writer: Option<JsonWriter>,
    /// Its binding and repetition level, unless it is a member that has none.
    place: Option<(&'a Binding, i16)>,
    depth: usize,
}

struct Shredder<'a> {
    out: &'a mut RowWriter,
    format: Format,
    frames: Vec<Frame<'a>>,
    /// The binding and repetition level of the next value, unless it is a list's element or is skipped.
    next: Option<(&'a Binding, i16)>,
    /// The branch that the next value takes, if it belongs to a union.
    branch: Option<&'a Binding>,
    subtree: Option<Subtree<'a>>,
    /// The parts of the whole value that fit no column.
    extra: Option<Json>,
    events: usize,
    error: Option<String>,
}

impl Visitor for Shredder<'_> {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()> {
        let handled = self.check_size().and_then(|()| self.handle(event));
        let Err(error) = handled else { return ControlFlow::Continue(()) };
        self.error = Some(error);
        ControlFlow::Break(())
    }
}

fn too_large() -> String {
    format!("its row would take more than {} MiB", ROW_BYTES_MAX >> 20)
}

impl<'a> Shredder<'a> {
    fn new(out: &'a mut RowWriter, binding: &'a Binding, format: Format) -> Self {
        let next = Some((binding, 0));
        Self {
            out,
            format,
            frames: Vec::new(),
            next,
            branch: None,
            subtree: None,
            extra: None,
            events: 0,
            error: None,
        }
    }

    fn check_size(&mut self) -> Result<(), String> {
        self.events += 1;
        let is_too_large = self.out.is_row_too_large() || self.events > EVENTS_MAX;
        if is_too_large { Err(too_large()) } else { Ok(()) }
    }

    fn handle(&mut self, event: Event<'_>) -> Result<(), String> {
        if self.subtree.is_some() {
            return self.continue_subtree(event);
        }
        match event {
            Event::Key(name) => self.key(name),
            Event::Scalar(_) | Event::StartObject | Event::StartArray => self.begin_value(event),
            Event::EndObject | Event::EndArray => self.close().and_then(|()| self.end_value()),
            Event::Branch { name, .. } => {
                let members = self.peek().and_then(union_members);
                self.branch = members.and_then(|members| members.find(name, 0)).map(|(_, branch)| branch);
                Ok(())
            }
            Event::Meaning(scalar)
                if self
                    .branch
                    .or(self.peek())
                    .is_some_and(|it| matches!(it.target, Target::Scalar | Target::Cast(_))) =>
            {
                self.begin_value(Event::Scalar(scalar))?;
                self.subtree = Some(Subtree { writer: None, place: None, depth: 0 });
                Ok(())
            }
            Event::Meaning(_) | Event::UnknownFields => Ok(()),
        }
    }

    fn peek(&self) -> Option<&'a Binding> {
        match self.frames.last().map(|frame| &frame.binding.target) {
            Some(Target::List(element)) => Some(element),
            _ => self.next.map(|(binding, _)| binding),
        }
    }

    /// Begins the next entry of the innermost list or map, and returns its repetition level.
    fn begin_entry(&mut self) -> i16 {
        let Some(frame) = self.frames.last_mut() else { return 0 };
        frame.position += 1;
        if frame.position == 1 { frame.repetition } else { self.out.tree.node(frame.binding.id).inner.1 }
    }

    fn key(&mut self, name: &str) -> Result<(), String> {
        let Some(frame) = self.frames.last_mut() else { return Ok(()) };
        match &frame.binding.target {
            Target::Struct(members) => {
                self.next = members.find(name, frame.position).map(|(position, member)| {
                    frame.position = position + 1;
                    self.out.written_in[member.id as usize] = frame.number;
                    (member, frame.repetition)
                });
                frame.key = self.next.is_none().then(|| name.to_owned());
            }
            Target::Map(key_id, value) => {
                name.clone_into(frame.key.get_or_insert_default());
                let repetition = self.begin_entry();
                self.out.map_key(*key_id, repetition, name)?;
                self.next = Some((value, repetition));
            }
            _ => {}
        }
        Ok(())
    }

    /// Begins the next value, and returns where it goes. If that is a union, it opens the branch that has been announced, or else the one
    /// that is named `json_type`.
    fn enter(&mut self, json_type: &str) -> Option<(&'a Binding, i16)> {
        let binding = self.peek()?;
        let repetition = self.next.take().map_or_else(|| self.begin_entry(), |(_, level)| level);
        if self.frames.is_empty() {
            self.out.written_in[binding.id as usize] = self.out.row.0;
        }
        let announced = self.branch.take();
        let members = union_members(binding).filter(|_| json_type != "null");
        let Some(branch) =
            members.and_then(|members| announced.or_else(|| Some(members.find(json_type, 0)?.1)))
        else {
            return Some((binding, repetition));
        };
        self.out.written_in[branch.id as usize] = self.open(binding, repetition);
        Some((branch, repetition))
    }

    fn begin_value(&mut self, event: Event<'_>) -> Result<(), String> {
        let place = self.enter(json_type(event));
        match (place.map(|(binding, repetition)| (binding, &binding.target, repetition)), event) {
            (Some((binding, Target::Struct(_) | Target::Map(..), repetition)), Event::StartObject)
            | (Some((binding, Target::List(_), repetition)), Event::StartArray) => {
                self.open(binding, repetition);
                return Ok(());
            }
            (Some((binding, _, _)), Event::Scalar(Scalar::Null)) if binding.id == ROW => return Ok(()),
            (Some((_, Target::Json, _)), Event::Scalar(scalar)) if scalar != Scalar::Null => {}
            (Some((binding, _, repetition)), Event::Scalar(scalar)) => {
                if self.out.scalar(binding.id, repetition, scalar).is_some() {
                    return self.end_value();
                }
                let text = casts::text_of(scalar);
                if self.out.convert(binding, repetition, &text).is_some() {
                    return self.end_value();
                }
                // The JSON of a payload would not say what these are.
                match scalar {
                    Scalar::Decimal(_) => {
                        return self.reject(place, Json::Number(values::decimal::trimmed(&text).to_owned()));
                    }
                    Scalar::Date(_) | Scalar::Timestamp { .. } => {
                        return self.reject(place, Json::String(text));
                    }
                    _ => {}
                }
            }
            _ => {}
        }
        self.subtree =
            Some(Subtree { writer: Some(JsonWriter::new(self.format, ROW_BYTES_MAX)), place, depth: 0 });
        self.continue_subtree(event)
    }

    /// Ends a value that fits no column.
    fn reject(&mut self, place: Option<(&Binding, i16)>, json: Json) -> Result<(), String> {
        // In the extra column, this object would stand for elements of the list.
        let is_ambiguous = place.is_some_and(|(binding, _)| matches!(binding.target, Target::List(_)))
            && extra::has_positions(&json);
        self.keep_extra(if is_ambiguous { Json::String(extra::text(&json)) } else { json });
        let Some((binding, repetition)) = place else { return Ok(()) };
        if binding.id == ROW {
            return Err("it is not an object".to_owned());
        }
        self.out.scalar(binding.id, repetition, Scalar::Null);
        self.end_value()
    }

    /// Keeps what fits no column of the current value.
    fn keep_extra(&mut self, json: Json) {
        let Some(frame) = self.frames.iter_mut().rfind(|frame| union_members(frame.binding).is_none()) else {
            self.extra = Some(json);
            return;
        };
        let name = match (&frame.key, &frame.binding.target) {
            (Some(key), _) => key.clone(),
            (None, Target::Struct(members)) => members.name(frame.position - 1).to_owned(),
            (None, _) => (frame.position - 1).to_string(),
        };
        frame.extra.push((name, json));
    }

    /// Returns the new frame's number.
    fn open(&mut self, binding: &'a Binding, repetition: i16) -> u64 {
        self.out.structs += 1;
        let number = if binding.id == ROW { self.out.row.0 } else { self.out.structs };
        self.frames.push(Frame { binding, repetition, position: 0, number, key: None, extra: Vec::new() });
        number
    }

    fn close(&mut self) -> Result<(), String> {
        let Some(Frame { binding, repetition, position, number, extra, .. }) = self.frames.pop() else {
            return Ok(());
        };
        extra::object(extra).into_iter().for_each(|extra| self.keep_extra(extra));
        match binding.target {
            // The row is filled once Ottla's own columns are written too.
            _ if binding.id == ROW => {}
            Target::Struct(_) | Target::Union(_) => self.out.fill_struct(binding.id, number, repetition),
            _ if position == 0 => self.out.fill_empty(binding.id, repetition),
            Target::Map(..) => self.out.check_map_keys(binding.id, position)?,
            _ => {}
        }
        Ok(())
    }

    /// A union ends with its only value.
    fn end_value(&mut self) -> Result<(), String> {
        if self.frames.last().is_some_and(|frame| union_members(frame.binding).is_some()) {
            self.close()
        } else {
            Ok(())
        }
    }

    fn continue_subtree(&mut self, event: Event<'_>) -> Result<(), String> {
        let Some(subtree) = &mut self.subtree else { return Ok(()) };
        if subtree.writer.as_mut().is_some_and(|writer| writer.visit(event).is_break()) {
            return Err(too_large());
        }
        match event {
            Event::StartObject | Event::StartArray => subtree.depth += 1,
            Event::EndObject | Event::EndArray => subtree.depth -= 1,
            _ => {}
        }
        let Some(Subtree { writer: Some(writer), place, .. }) =
            self.subtree.take_if(|subtree| subtree.depth == 0)
        else {
            return Ok(());
        };
        let text = writer.finish().text;
        match place.filter(|(binding, _)| self.out.takes_json_text(binding)) {
            Some((binding, repetition)) => {
                self.out.scalar(binding.id, repetition, Scalar::String(&text));
                self.end_value()
            }
            None => self.reject(place, parse_json(text.as_bytes()).map_err(|error| error.0)?),
        }
    }
}

fn union_members(binding: &Binding) -> Option<&Members> {
    if let Target::Union(members) = &binding.target { Some(members) } else { None }
}

/// Names the JSON type of the value that `event` begins.
fn json_type(event: Event<'_>) -> &'static str {
    match event {
        Event::StartObject => "object",
        Event::StartArray => "array",
        Event::Scalar(Scalar::Null) => "null",
        Event::Scalar(Scalar::Bool(_)) => "boolean",
        Event::Scalar(Scalar::String(_)) => "string",
        _ => "number",
    }
}
