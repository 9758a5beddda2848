//! Finds the [misfits](crate::misfits) in the extra column of new and of stored rows.

use std::collections::HashSet;
use std::sync::Arc;

use config::table::FieldTypes;
use schema_formats::json::Json;
use schema_formats::parse_json;

use crate::evolution::{Binding, Columns, Target};
use crate::extra::{EXTRA_COLUMN, has_positions};
use crate::index::KeyIndex;
use crate::misfits::{Misfits, Needs};
use crate::reader::{ParquetFile, Span};
use crate::rewrite::bind_stored;
use crate::rows::{Cell, Column, Rows, field_id};

/// Finds the values that stored rows have in the extra column although their field has a column.
#[derive(Debug)]
pub struct MisfitSearch {
    extra_id: i32,
    binding: Binding,
    pub(crate) found: Misfits,
}

impl MisfitSearch {
    pub(crate) fn new(columns: &Columns) -> Option<Self> {
        let extra_id = columns.extra_id()?;
        let binding = bind_stored(columns, &FieldTypes::default(), &|_| true);
        Some(Self { extra_id, binding, found: Misfits::default() })
    }

    /// Returns the bytes that [`Self::search`] needs, or `None` if the file lacks the column.
    #[must_use]
    pub fn range(&self, file: &ParquetFile, group: usize) -> Option<std::ops::Range<u64>> {
        Some(file.range_of(group, std::iter::once(self.extra_id))).filter(|range| !range.is_empty())
    }

    /// Searches the rows of a row group that are not deleted.
    pub fn search(
        &mut self,
        file: &ParquetFile,
        (group, span): (usize, Span),
        index: Option<&KeyIndex>,
    ) -> Result<(), String> {
        let Some(extra) = file.column(group, &Arc::new(span), self.extra_id)? else { return Ok(()) };
        let live = index.map(|index| index.live_rows(&file.info.url, file.positions(group)));
        let is_live = |row| live.as_ref().is_none_or(|live| matches!(live.get(row), Some(Some(_))));
        self.found.note_column(&self.binding, &extra, false, is_live);
        Ok(())
    }
}

impl Columns {
    /// Returns the field id of the extra column, if the table has it.
    pub(crate) fn extra_id(&self) -> Option<i32> {
        self.schema.fields.iter().rfind(|field| field.name == EXTRA_COLUMN).map(|field| field.id)
    }

    /// Notes what the rows of new records mean for a later rewrite: their large integers, and the values that their columns have refused.
    pub(crate) fn note_rows(&mut self, rows: &Rows) {
        self.note_large_integers(rows);
        let ids: Vec<Option<i32>> = rows.schema.columns().iter().map(|column| field_id(column)).collect();
        let position = self.extra_id().and_then(|extra| ids.iter().position(|id| *id == Some(extra)));
        let extra = position.map(|position| &rows.columns[position]);
        if let Some(extra) = extra.filter(|extra| extra.definitions.contains(&extra.defined)) {
            let ids: HashSet<i32> = ids.into_iter().flatten().collect();
            let binding = bind_stored(self, &FieldTypes::default(), &|id| ids.contains(&id));
            self.misfits.note_column(&binding, extra, true, |_| true);
        }
    }
}

impl Misfits {
    /// Notes the cells of an extra column that are in rows for which `is_live` holds.
    pub(crate) fn note_column(
        &mut self,
        binding: &Binding,
        extra: &Column,
        is_refused: bool,
        is_live: impl Fn(usize) -> bool,
    ) {
        for (row, (.., cell)) in extra.entries().enumerate() {
            if let Some(Cell::Bytes(text)) = cell.filter(|_| is_live(row))
                && let Ok(json) = parse_json(text)
            {
                self.note(binding, &json, is_refused);
            }
        }
    }

    /// Notes the parts of `extra` that have a column.
    pub(crate) fn note(&mut self, binding: &Binding, extra: &Json, is_refused: bool) {
        match (&binding.target, extra) {
            (_, Json::Null) => {}
            (Target::Struct(members), Json::Object(parts)) => {
                for (name, part) in parts {
                    members.find(name, 0).inspect(|(_, member)| self.note(member, part, is_refused));
                }
            }
            (Target::Map(_, inner), Json::Object(parts)) => {
                parts.iter().for_each(|(_, part)| self.note(inner, part, is_refused));
            }
            (Target::List(inner), Json::Object(parts)) if parts.is_empty() || has_positions(extra) => {
                parts.iter().for_each(|(_, part)| self.note(inner, part, is_refused));
            }
            (Target::List(inner), Json::Array(items)) => {
                items.iter().for_each(|item| self.note(inner, item, is_refused));
            }
            // PHP writes an empty object in this way. It has no value that a wider column would gain.
            (Target::Struct(_) | Target::Map(..), Json::Array(items)) if items.is_empty() => {}
            _ => {
                let needs = Needs::of(extra, is_refused);
                self.0.entry(binding.id).and_modify(|known| *known = known.and(needs)).or_insert(needs);
            }
        }
    }
}
