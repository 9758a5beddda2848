//! Copies stored rows into a table's current columns, or into those that [replace](crate::retyping) them.
//!
//! ```text
//! replaced columns ─assembly─▶ JSON, with its parts from the extra column ─shred─▶ new columns, and a new extra column
//! other columns ────────────────────────────────────────────────────────────────▶ unchanged
//! ```

use config::table::{FieldType, FieldTypes};
use schema_formats::json::Json;
use schema_formats::parse_json;
use schema_formats::shape::Shape;
use schema_formats::value::Scalar;

use crate::adapt::{adapt, split};
use crate::assembly::{self, Assembler};
use crate::casts::Cast;
use crate::evolution::{Binding, Columns, Members, ROW, Target};
use crate::extra::{self, EXTRA_COLUMN, Scope};
use crate::metadata::TableMetadata;
use crate::retyping::record_name;
use crate::rows::{Cell, Column, Rows, field_id};
use crate::schema::{Field, Primitive, Type};
use crate::shapes::member_path;
use crate::shred::{JsonSource, RowWriter};
use crate::tree::Tree;

/// Converts the rows that [`ParquetFile::copy`](crate::ParquetFile::copy) reads.
#[derive(Debug)]
pub struct Copier {
    /// The columns before any replacement.
    tree: Tree,
    pub(crate) rewrite: Option<Rewrite>,
}

#[derive(Debug)]
pub(crate) struct Rewrite {
    /// After the replacement.
    pub(crate) columns: Columns,
    /// The last field id before it.
    last_id: i32,
    replaced: assembly::Members,
    /// The replacements, with the fields that enclose them.
    binding: Binding,
    extra: Binding,
    writer: RowWriter,
}

impl Copier {
    /// Returns the copier for a compaction.
    pub fn new(table: &TableMetadata) -> Result<Self, String> {
        Self::of_columns(&table.columns()?)
    }

    pub(crate) fn of_columns(columns: &Columns) -> Result<Self, String> {
        Ok(Self { tree: Tree::new(&columns.schema.fields, columns.last_id)?, rewrite: None })
    }

    pub(crate) fn of_rewrite(
        before: &Columns,
        mut columns: Columns,
        types: &FieldTypes,
    ) -> Result<Self, String> {
        let tree = Tree::new(&before.schema.fields, before.last_id)?;
        let extra = columns.bind_own(EXTRA_COLUMN, &Shape::String);
        let writer = RowWriter::new(Tree::new(&columns.schema.fields, columns.last_id)?);
        let replaced = assembly::select(before, &tree, &before.schema.fields, &|id| !writer.tree.has(id));
        let binding = bind_stored(&columns, types, &|id| id > before.last_id);
        columns.misfits.0.retain(|id, _| writer.tree.has(*id));
        let rewrite = Rewrite { columns, last_id: before.last_id, replaced, binding, extra, writer };
        Ok(Self { tree, rewrite: Some(rewrite) })
    }

    /// Converts rows in parts, so that their added columns take about `bytes_max`.
    pub(crate) fn convert(
        &mut self,
        rows: Rows,
        bytes_max: usize,
    ) -> impl Iterator<Item = Result<Rows, String>> {
        split(rows, &self.tree, bytes_max).into_iter().map(|rows| {
            let rows = adapt(rows, &self.tree)?;
            match &mut self.rewrite {
                Some(rewrite) => rewrite.apply(rows, &self.tree),
                None => Ok(rows),
            }
        })
    }
}

impl Rewrite {
    /// `rows` have the columns of `before`.
    fn apply(&mut self, rows: Rows, before: &Tree) -> Result<Rows, String> {
        let mut assembler = Assembler::new(before, &rows.columns);
        let extra_column =
            before.has(self.extra.id).then(|| &rows.columns[before.node(self.extra.id).columns.start]);
        let mut extras = extra_column.into_iter().flat_map(Column::entries);
        for _ in 0..rows.count {
            let row = assembler.object(&self.replaced).ok_or("its columns have different rows")?;
            let extra =
                if let Some((.., Some(Cell::Bytes(text)))) = extras.next() { Some(text) } else { None };
            self.write_row(row, extra)?;
        }
        drop(extras);
        let mut rewritten = self.writer.take_rows();
        for (column, descriptor) in rows.columns.into_iter().zip(rows.schema.columns()) {
            if let Some(id) =
                field_id(descriptor).filter(|id| self.writer.tree.has(*id) && *id != self.extra.id)
            {
                rewritten.columns[self.writer.tree.node(id).columns.start] = column;
            }
        }
        rewritten.bytes = rewritten.columns.iter().map(Column::memory_bytes).sum();
        self.columns.note_large_integers(&rewritten);
        Ok(rewritten)
    }

    fn write_row(&mut self, mut row: Json, stored_extra: Option<&[u8]>) -> Result<(), String> {
        let parsed =
            stored_extra.map(parse_json).transpose().map_err(|error| format!("{EXTRA_COLUMN} is {error}"))?;
        let scope = Scope::NewerThan(self.last_id, &self.binding);
        let mut extra = parsed.and_then(|extra| extra::restore(&mut row, extra, scope)).unwrap_or(Json::Null);
        if let Some(misfits) = self.writer.write_json(&self.binding, &row, JsonSource::Stored)? {
            self.columns.misfits.note(&self.binding, &misfits, true);
            if extra::restore(&mut extra, misfits, Scope::All).is_some() {
                return Err(format!("a value is both in its column and in {EXTRA_COLUMN}"));
            }
        }
        if extra != Json::Null {
            self.writer.write_scalar(&self.extra, Scalar::String(&extra::text(&extra)))?;
        }
        self.writer.fill_row();
        self.writer.finish_row();
        Ok(())
    }
}

/// Binds the names in assembled rows and in the extra column to the columns with wanted ids, and to the fields that enclose them.
pub(crate) fn bind_stored(columns: &Columns, types: &FieldTypes, is_wanted: &dyn Fn(i32) -> bool) -> Binding {
    Binding { id: ROW, target: Binder { columns, types, is_wanted }.members(&columns.schema.fields, "") }
}

struct Binder<'a> {
    columns: &'a Columns,
    types: &'a FieldTypes,
    is_wanted: &'a dyn Fn(i32) -> bool,
}

impl Binder<'_> {
    fn members(&self, fields: &[Field], parent: &str) -> Target {
        let member = |field: &Field| {
            let name = record_name(self.columns, field)?;
            let path = member_path(parent, &name);
            Some((name, self.bind(field.id, &field.kind, &path, self.types.get(&path))))
        };
        let wanted = fields.iter().filter(|field| field.has_id(&self.is_wanted));
        Target::Struct(Members::new(wanted.filter_map(member).collect()))
    }

    fn bind(&self, id: i32, kind: &Type, path: &str, fixed: Option<&FieldType>) -> Binding {
        let target = match (kind, fixed) {
            (Type::Struct { fields }, _) => self.members(fields, path),
            (Type::List { element_id, element, .. }, _) => {
                Target::List(self.bind(*element_id, element, path, fixed).into())
            }
            (Type::Map { key_id, value_id, value, .. }, _) => {
                let fixed = if let Some(FieldType::Map(fixed)) = fixed { fixed.as_deref() } else { None };
                Target::Map(*key_id, self.bind(*value_id, value, path, fixed).into())
            }
            // These take what they would take from a record.
            (Type::Primitive(Primitive::Boolean | Primitive::Long | Primitive::Double), None) => {
                Target::Scalar
            }
            (_, Some(FieldType::Timestamp { unit_ns })) => {
                Target::Cast(Cast { unit_ns: *unit_ns, ..Cast::default() })
            }
            (Type::Primitive(_), _) => Target::Cast(Cast::default()),
        };
        Binding { id, target }
    }
}
