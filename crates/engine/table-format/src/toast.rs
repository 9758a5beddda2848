//! Keeps the stored value of a column that a change event leaves out.
//!
//! PostgreSQL does not log a large value that an update leaves unchanged, and Debezium sends a placeholder instead. The value is then in
//! the key's previous row: earlier in the batch, or in a file, which `stored_rows` reads.

use std::collections::{BTreeMap, BTreeSet};

use crate::key_map::KeyHash;
use crate::rows::{Cell, Column, Rows};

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
    pub(crate) previous: Previous,
    /// The position of each such column, with the entries of the stored row once they are read.
    pub(crate) columns: BTreeMap<usize, Option<Column>>,
}

#[derive(Debug)]
pub(crate) enum Previous {
    InBatch(usize),
    Stored(KeyHash),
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

impl Unavailable {
    /// Describes the row that is being completed, if it has placeholders and its key may have a `previous` row.
    pub(crate) fn of_last_row(rows: &Rows, previous: impl FnOnce() -> Option<Previous>) -> Option<Self> {
        let columns = rows.columns.iter().enumerate().filter(|(_, column)| ends_with_placeholder(column));
        let columns: BTreeMap<_, _> = columns.map(|(position, _)| (position, None)).collect();
        (!columns.is_empty()).then(previous)?.map(|previous| Self { row: rows.count, previous, columns })
    }
}

/// Adds the entries of one row to `into`.
pub(crate) fn entries_of(column: &Column, row: usize, mut into: Column) -> Column {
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
