//! Writes the events of a payload into columns, with Parquet's definition and repetition levels.

use std::ops::ControlFlow;

use schema_formats::Format;
use schema_formats::value::{Event, JsonWriter, Scalar, Visitor};

use crate::evolution::{Binding, Members, ROW, Target};
use crate::rows::Rows;
use crate::scalars;
use crate::tree::{Node, Tree};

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
    /// The last value has a member that its binding lacks.
    pub(crate) has_skipped: bool,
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
            has_skipped: false,
        }
    }

    /// Writes a column of the row, or all that a value's members are bound to. `walk` passes the value to the visitor.
    pub(crate) fn write(
        &mut self,
        binding: &Binding,
        format: Format,
        walk: impl FnOnce(&mut dyn Visitor) -> Result<(), String>,
    ) -> Result<(), String> {
        self.has_skipped = false;
        let mut shredder = Shredder::new(self, binding, format);
        walk(&mut shredder)?;
        shredder.error.map_or(Ok(()), Err)
    }

    pub(crate) fn write_scalar(&mut self, binding: &Binding, scalar: Scalar<'_>) -> Result<(), String> {
        self.written_in[binding.id as usize] = self.row.0;
        self.scalar(binding.id, 0, scalar)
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

    fn scalar(&mut self, id: i32, repetition: i16, scalar: Scalar<'_>) -> Result<(), String> {
        let node = self.tree.node(id);
        if matches!(scalar, Scalar::Null) {
            fill(&mut self.rows, node, node.defined - 1, repetition);
            return Ok(());
        }
        let cell = node.primitive.and_then(|primitive| scalars::cell(primitive, scalar, &mut self.scratch));
        let cell = Some(cell.ok_or_else(|| mismatch(node))?);
        self.rows.bytes += self.rows.columns[node.columns.start].push(node.defined, repetition, cell);
        Ok(())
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
        None if node.name.is_empty() => "it is not an object".to_owned(),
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
}

/// A value that is written as JSON text, or skipped.
struct Subtree {
    /// The writer, the field id and the repetition level.
    json: Option<(JsonWriter, i32, i16)>,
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
    subtree: Option<Subtree>,
    events: usize,
    error: Option<String>,
}

impl Visitor for Shredder<'_> {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()> {
        self.events += 1;
        let is_too_large = self.out.rows.bytes - self.out.row.1 > ROW_BYTES_MAX || self.events > EVENTS_MAX;
        let handled = if is_too_large { Err(too_large()) } else { self.handle(event) };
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
        Self { out, format, frames: Vec::new(), next, branch: None, subtree: None, events: 0, error: None }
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
            Event::UnknownFields => Ok(()),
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
        if frame.position == 1 { frame.repetition } else { self.out.tree.node(frame.binding.id).repeated }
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
                self.out.has_skipped |= self.next.is_none();
            }
            Target::Map(key_id, value) => {
                let repetition = self.begin_entry();
                let node = self.out.tree.node(*key_id);
                let key = node
                    .primitive
                    .and_then(|primitive| scalars::of_key(primitive, name))
                    .ok_or_else(|| mismatch(node))?;
                self.out.scalar(*key_id, repetition, key)?;
                self.out.map_keys.push(twox_hash::XxHash3_64::oneshot(name.as_bytes()));
                self.next = Some((value, repetition));
            }
            _ => {}
        }
        Ok(())
    }

    fn begin_value(&mut self, event: Event<'_>) -> Result<(), String> {
        let Some(mut binding) = self.peek() else {
            self.subtree = Some(Subtree { json: None, depth: 0 });
            return self.continue_subtree(event);
        };
        let (repetition, branch) =
            (self.next.take().map_or_else(|| self.begin_entry(), |(_, level)| level), self.branch.take());
        if self.frames.is_empty() {
            self.out.written_in[binding.id as usize] = self.out.row.0;
        }
        let is_null = matches!(event, Event::Scalar(Scalar::Null));
        if let Some(members) = union_members(binding).filter(|_| !is_null) {
            let branch = branch.or_else(|| Some(members.find(json_type(event), 0)?.1));
            let branch = branch.ok_or_else(|| mismatch(self.out.tree.node(binding.id)))?;
            self.out.written_in[branch.id as usize] = self.open(binding, repetition);
            binding = branch;
        }
        match (&binding.target, event) {
            (Target::Json, _) if !is_null => {
                let json = Some((JsonWriter::new(self.format, ROW_BYTES_MAX), binding.id, repetition));
                self.subtree = Some(Subtree { json, depth: 0 });
                self.continue_subtree(event)
            }
            (_, Event::Scalar(scalar)) => {
                self.out.scalar(binding.id, repetition, scalar).and_then(|()| self.end_value())
            }
            (Target::Struct(_) | Target::Map(..), Event::StartObject)
            | (Target::List(_), Event::StartArray) => {
                self.open(binding, repetition);
                Ok(())
            }
            _ => Err(mismatch(self.out.tree.node(binding.id))),
        }
    }

    /// Returns the new frame's number.
    fn open(&mut self, binding: &'a Binding, repetition: i16) -> u64 {
        self.out.structs += 1;
        let number = if binding.id == ROW { self.out.row.0 } else { self.out.structs };
        self.frames.push(Frame { binding, repetition, position: 0, number });
        number
    }

    fn close(&mut self) -> Result<(), String> {
        let Some(Frame { binding, repetition, position, number }) = self.frames.pop() else { return Ok(()) };
        let node = self.out.tree.node(binding.id);
        match binding.target {
            // The row is filled once Ottla's own columns are written too.
            _ if binding.id == ROW => {}
            Target::Struct(_) | Target::Union(_) => self.out.fill_struct(binding.id, number, repetition),
            _ if position == 0 => fill(&mut self.out.rows, node, node.defined, repetition),
            Target::Map(..) => {
                let first = self.out.map_keys.len() - position;
                let keys = &mut self.out.map_keys[first..];
                keys.sort_unstable();
                // Some engines refuse to read a file with such a map.
                if keys.windows(2).any(|pair| pair[0] == pair[1]) {
                    return Err(format!("map {} has a key twice", node.name));
                }
                self.out.map_keys.truncate(first);
            }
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
        if subtree.json.as_mut().is_some_and(|(writer, ..)| writer.visit(event).is_break()) {
            return Err(too_large());
        }
        match event {
            Event::StartObject | Event::StartArray => subtree.depth += 1,
            Event::EndObject | Event::EndArray => subtree.depth -= 1,
            _ => {}
        }
        let Some((writer, id, repetition)) =
            self.subtree.take_if(|subtree| subtree.depth == 0).and_then(|it| it.json)
        else {
            return Ok(());
        };
        self.out.scalar(id, repetition, Scalar::String(&writer.finish().text))?;
        self.end_value()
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
        Event::Scalar(Scalar::Bool(_)) => "boolean",
        Event::Scalar(Scalar::String(_)) => "string",
        _ => "number",
    }
}
