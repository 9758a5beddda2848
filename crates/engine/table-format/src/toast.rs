//! Keeps the stored value of a column that a change event leaves out.
//!
//! PostgreSQL does not log a large value that an update leaves unchanged, and Debezium sends a placeholder instead. The value is then in
//! the key's previous row: earlier in the batch, or in a file, which the caller fetches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::batch::{Batch, Upserts};
use crate::index::KeyIndex;
use crate::key_map::KeyHash;
use crate::reader::{ParquetFile, Span};
use crate::rows::{Cell, Column, Rows, field_id};

/// A batch is full with this many such rows, because their values are large, and their size is not known yet.
pub(crate) const ROWS_MAX: usize = 128;
const PLACEHOLDER: &[u8] = b"__debezium_unavailable_value";
/// The placeholder in JSON without a schema if the column has bytes, and in an array of UUIDs.
const SPELLINGS: [&[u8]; 4] = [
    PLACEHOLDER,
    b"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
    b"b68a35a7-17ad-35b3-af2a-ae46edb4545a",
    &0xb68a_35a7_17ad_35b3_af2a_ae46_edb4_545a_u128.to_be_bytes(),
];

/// A row that has placeholders.
#[derive(Debug)]
pub(crate) struct Unavailable {
    row: usize,
    previous: Previous,
    /// The position of each such column, with the entries of the stored row once they are read.
    columns: BTreeMap<usize, Option<Column>>,
}

#[derive(Debug)]
enum Previous {
    InBatch(usize),
    Stored(KeyHash),
}

/// A row in a file, whose values a batch needs.
#[derive(Debug)]
pub struct StoredRow {
    pub url: Arc<str>,
    pub position: u64,
    /// The position in [`Upserts::unavailable`].
    number: usize,
}

fn ends_with_placeholder(column: &Column) -> bool {
    // An array of numbers has one for each byte.
    let is_spelled = || {
        let (values, length) = (&column.values, PLACEHOLDER.len());
        let is_byte = |(at, byte): (usize, &u8)| {
            [Cell::Int((*byte).into()), Cell::Long((*byte).into())].contains(&values.get(at))
        };
        column.repetitions.iter().rev().position(|level| *level == 0) == Some(length - 1)
            && values.len().checked_sub(length).is_some_and(|first| (first..).zip(PLACEHOLDER).all(is_byte))
    };
    match column.last() {
        Some(Cell::Bytes(bytes)) => SPELLINGS.contains(&bytes),
        Some(Cell::Int(_) | Cell::Long(_)) => is_spelled(),
        _ => false,
    }
}

impl Upserts {
    /// Notes the placeholders of the row that is being completed, before its key is [put](Self::put).
    pub(crate) fn note_placeholders(&mut self, rows: &Rows, hash: KeyHash) {
        let columns = rows.columns.iter().enumerate().filter(|(_, column)| ends_with_placeholder(column));
        let columns: BTreeMap<_, _> = columns.map(|(position, _)| (position, None)).collect();
        let previous = match self.keys.get(&hash) {
            _ if columns.is_empty() => None,
            Some((_, row)) => row.map(Previous::InBatch),
            None => (!self.truncates).then_some(Previous::Stored(hash)),
        };
        self.unavailable.extend(previous.map(|previous| Unavailable { row: rows.count, previous, columns }));
    }
}

impl Batch {
    #[must_use]
    pub fn has_placeholders(&self) -> bool {
        !self.upserts.unavailable.is_empty()
    }

    /// Returns the rows to pass to [`ParquetFile::read_stored`], in order. The earlier batches must have been written.
    pub fn stored_rows(&self, index: &mut KeyIndex) -> Result<Vec<StoredRow>, String> {
        let mut rows = Vec::new();
        for (number, unavailable) in self.upserts.unavailable.iter().enumerate() {
            if let Previous::Stored(hash) = &unavailable.previous {
                rows.extend(index.locate(hash)?.map(|(url, position)| StoredRow { url, position, number }));
            }
        }
        rows.sort_unstable_by(|left, right| (&left.url, left.position).cmp(&(&right.url, right.position)));
        Ok(rows)
    }
}

impl ParquetFile {
    /// Gives a batch the values of these rows, which are in one row group. `span` is its [range](Self::range_to_copy).
    pub fn read_stored(
        &self,
        group: usize,
        span: Span,
        rows: &[StoredRow],
        batch: &mut Batch,
    ) -> Result<(), String> {
        let (span, first, unavailable) =
            (Arc::new(span), self.first_row(group), &mut batch.upserts.unavailable);
        let positions: BTreeSet<usize> =
            rows.iter().flat_map(|it| unavailable[it.number].columns.keys()).copied().collect();
        for position in positions {
            let descriptor = batch.rows.schema.column(position);
            let Some(stored) = self.column(group, &span, field_id(&descriptor).unwrap_or(-1))? else {
                continue;
            };
            let empty = Column::new(&descriptor);
            // The file may be from before the column was widened.
            if (stored.defined, std::mem::discriminant(&stored.values))
                != (empty.defined, std::mem::discriminant(&empty.values))
            {
                continue;
            }
            for row in rows {
                if let Some(value) = unavailable[row.number].columns.get_mut(&position) {
                    *value = Some(entries_of(&stored, (row.position - first) as usize, empty.clone()));
                }
            }
        }
        Ok(())
    }
}

/// Adds the entries of one row to `into`.
fn entries_of(column: &Column, row: usize, mut into: Column) -> Column {
    let entries = column.entries_by_row().skip_while(|(at, _)| *at < row).take_while(|(at, _)| *at == row);
    entries.for_each(|(_, (definition, repetition, cell))| _ = into.push(definition, repetition, cell));
    into
}

/// Replaces the placeholders whose previous row is known.
pub(crate) fn fill(rows: &mut Rows, unavailable: &[Unavailable]) {
    for position in unavailable.iter().flat_map(|it| it.columns.keys()).copied().collect::<BTreeSet<_>>() {
        let (column, empty) = (&rows.columns[position], Column::new(&rows.schema.column(position)));
        let mut values: BTreeMap<usize, Column> = BTreeMap::new();
        for Unavailable { row, previous, columns } in unavailable {
            let value = columns.get(&position).and_then(|stored| match previous {
                Previous::Stored(_) => stored.clone(),
                Previous::InBatch(earlier) => Some(
                    values
                        .get(earlier)
                        .cloned()
                        .unwrap_or_else(|| entries_of(column, *earlier, empty.clone())),
                ),
            });
            values.extend(value.map(|value| (*row, value)));
        }
        let mut filled = empty;
        for (row, (definition, repetition, cell)) in column.entries_by_row() {
            match values.get(&row) {
                None => _ = filled.push(definition, repetition, cell),
                Some(value) if repetition == 0 => filled = entries_of(value, 0, filled),
                Some(_) => {}
            }
        }
        rows.columns[position] = filled;
    }
}
