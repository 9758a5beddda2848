//! Reads stored rows as JSON, in a form that a [cast](crate::casts) turns back into the same values.

use std::collections::BTreeMap;

use schema_formats::json::Json;
use schema_formats::value::{Decimal, Scalar};

use crate::casts::text_of;
use crate::evolution::Columns;
use crate::retyping::record_name;
use crate::rows::{Cell, Column};
use crate::scalars;
use crate::schema::{EXACT_MAX, Field, Primitive, Type};
use crate::tree::Tree;

/// A field that is read, with the parts of it that are.
#[derive(Debug)]
pub(crate) struct Selection {
    id: i32,
    content: Content,
    /// The positions of its columns. There is at least one.
    leaves: Vec<usize>,
}

#[derive(Debug)]
enum Content {
    Scalar(Primitive),
    List(Box<Selection>),
    Map(Box<[Selection; 2]>),
    Struct(Members),
}

/// The columns of each field, by its name in the records. At most one of them has a value.
pub(crate) type Members = BTreeMap<String, Vec<Selection>>;

/// Selects the fields whose ids are wanted, with all within them, and those that enclose them.
pub(crate) fn select(
    columns: &Columns,
    tree: &Tree,
    fields: &[Field],
    is_wanted: &impl Fn(i32) -> bool,
) -> Members {
    let mut members = Members::new();
    for field in fields.iter().filter(|field| field.has_id(is_wanted)) {
        let selection = Selection::new(columns, tree, field.id, &field.kind, is_wanted);
        members.entry(record_name(columns, field).unwrap_or_default()).or_default().push(selection);
    }
    members
}

impl Selection {
    fn new(columns: &Columns, tree: &Tree, id: i32, kind: &Type, is_wanted: &impl Fn(i32) -> bool) -> Self {
        let inner = |id: &i32, kind: &Type| Self::new(columns, tree, *id, kind, is_wanted);
        let content = match kind {
            Type::Primitive(primitive) => Content::Scalar(*primitive),
            Type::List { element_id, element, .. } => Content::List(inner(element_id, element).into()),
            Type::Map { key_id, key, value_id, value, .. } => {
                Content::Map([inner(key_id, key), inner(value_id, value)].into())
            }
            Type::Struct { fields } => Content::Struct(select(columns, tree, fields, is_wanted)),
        };
        let leaves = match &content {
            Content::Scalar(_) => vec![tree.node(id).columns.start],
            Content::List(element) => element.leaves.clone(),
            Content::Map(entry) => entry.iter().flat_map(|it| it.leaves.clone()).collect(),
            Content::Struct(members) => members.values().flatten().flat_map(|it| it.leaves.clone()).collect(),
        };
        Self { id, content, leaves }
    }
}

/// Reads one row after another.
pub(crate) struct Assembler<'a> {
    tree: &'a Tree,
    columns: &'a [Column],
    /// For each column, the positions of its next entry and its next value.
    next: Vec<(usize, usize)>,
}

impl<'a> Assembler<'a> {
    pub(crate) fn new(tree: &'a Tree, columns: &'a [Column]) -> Self {
        Self { tree, columns, next: vec![(0, 0); columns.len()] }
    }

    /// Reads a row or a struct, and leaves out its nulls. Returns `None` if the columns disagree.
    pub(crate) fn object(&mut self, members: &Members) -> Option<Json> {
        let mut object = Vec::new();
        for (name, selections) in members {
            let values: Vec<Json> =
                selections.iter().map(|selection| self.value(selection)).collect::<Option<_>>()?;
            object.extend(
                values.into_iter().find(|value| *value != Json::Null).map(|value| (name.clone(), value)),
            );
        }
        Some(Json::Object(object))
    }

    fn value(&mut self, selection: &Selection) -> Option<Json> {
        let node = self.tree.node(selection.id);
        let first = *selection.leaves.first()?;
        let definition = *self.columns[first].definitions.get(self.next[first].0)?;
        let is_empty = definition < node.inner.0;
        let without_values = match &selection.content {
            _ if definition < node.defined => Json::Null,
            Content::List(_) if is_empty => Json::Array(Vec::new()),
            Content::Map(_) if is_empty => Json::Object(Vec::new()),
            Content::Scalar(primitive) => {
                let (entry, value) = self.next[first];
                self.next[first] = (entry + 1, value + 1);
                return json_of(*primitive, self.columns[first].values.get(value));
            }
            Content::Struct(members) => return self.object(members),
            Content::List(element) => {
                return self.entries(selection, |it| it.value(element)).map(Json::Array);
            }
            Content::Map(entry) => {
                let [key, value] = &**entry;
                let name = |key: Json| if let Json::String(name) = key { name } else { key.to_string() };
                return self
                    .entries(selection, |it| Some((name(it.value(key)?), it.value(value)?)))
                    .map(Json::Object);
            }
        };
        selection.leaves.iter().for_each(|leaf| self.next[*leaf].0 += 1);
        Some(without_values)
    }

    fn entries<T>(&mut self, of: &Selection, read: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let (_, repetition) = self.tree.node(of.id).inner;
        let first = of.leaves[0];
        let mut entries = vec![read(self)?];
        while self.columns[first].repetitions.get(self.next[first].0) == Some(&repetition) {
            entries.push(read(self)?);
        }
        Some(entries)
    }
}

fn json_of(primitive: Primitive, cell: Cell<'_>) -> Option<Json> {
    // With an exponent, a large double is not taken for an integer that it would round.
    let double = |number: f64| {
        if number.abs() > EXACT_MAX as f64 { format!("{number:e}") } else { number.to_string() }
    };
    Some(match (primitive, cell) {
        (Primitive::Decimal { scale, .. }, _) => {
            Json::Number(Decimal::new(&scalars::unscaled_of(cell)?.to_be_bytes(), scale)?.to_string())
        }
        (Primitive::Date, Cell::Int(days)) => Json::String(text_of(Scalar::Date(days))),
        (Primitive::Timestamp | Primitive::Timestamptz, Cell::Long(micros)) => {
            Json::String(text_of(Scalar::Timestamp { count: micros.into(), unit_ns: 1_000 }))
        }
        (Primitive::String, Cell::Bytes(text)) => Json::String(str::from_utf8(text).ok()?.to_owned()),
        (Primitive::Uuid, Cell::Bytes(bytes)) => Json::String(
            schema_formats::framing::SchemaId::Guid(u128::from_be_bytes(bytes.try_into().ok()?)).to_string(),
        ),
        (_, Cell::Bytes(bytes)) => Json::String(text_of(Scalar::Bytes(bytes))),
        (_, Cell::Bool(value)) => Json::Bool(value),
        (_, Cell::Int(number)) => Json::Number(number.to_string()),
        (_, Cell::Long(number)) => Json::Number(number.to_string()),
        (_, Cell::Float(number)) => Json::Number(double(number.into())),
        (_, Cell::Double(number)) => Json::Number(double(number)),
    })
}
