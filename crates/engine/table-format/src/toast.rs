//! Recognizes the columns that a change event leaves out.
//!
//! PostgreSQL does not log a large value that an update leaves unchanged, and Debezium sends a placeholder instead. The value is then in
//! the key's previous row: earlier in the batch, or in a file, which `stored_rows` reads.
//!
//! A change of the primary key arrives as a deletion and a creation, and the value is in the deleted row. That is known only if the topic
//! has one partition, where the two are consecutive. A placeholder without a value is never stored.

use crate::checkpoint::Origin;
use crate::key_map::KeyHash;
use crate::rows::{Cell, Column, Rows};

/// A record that is invalid, because the table lacks the value of its placeholder.
#[derive(Debug)]
pub struct Unresolved {
    pub(crate) origin: Origin,
    pub(crate) column: String,
}

const PLACEHOLDER: &[u8] = b"__debezium_unavailable_value";
/// The placeholder in JSON without a schema if the column has bytes, in an `hstore`, and in an array of UUIDs.
const SPELLINGS: [&[u8]; 5] = [
    PLACEHOLDER,
    b"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
    br#"{"__debezium_unavailable_value":"__debezium_unavailable_value"}"#,
    b"b68a35a7-17ad-35b3-af2a-ae46edb4545a",
    &0xb68a_35a7_17ad_35b3_af2a_ae46_edb4_545a_u128.to_be_bytes(),
];

/// A row that has placeholders.
#[derive(Debug)]
pub(crate) struct Unavailable {
    pub(crate) origin: Origin,
    /// The key of the stored row that has values for it.
    pub(crate) key: KeyHash,
    /// The position of each such column, and the row that has its value.
    pub(crate) columns: Vec<(usize, Previous)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Previous {
    InBatch(usize),
    Stored,
    /// The key has no row.
    Missing,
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

/// Returns the positions of the columns in which the row that is being completed has placeholders.
pub(crate) fn placeholders(rows: &Rows) -> impl Iterator<Item = usize> {
    (0..rows.columns.len()).filter(|position| ends_with_placeholder(&rows.columns[*position]))
}

impl Unavailable {
    /// Returns the row that has a column's value, unless this row has it.
    pub(crate) fn previous(&self, column: usize) -> Option<Previous> {
        self.columns.iter().find(|(position, _)| *position == column).map(|(_, previous)| *previous)
    }

    /// Iterates over the positions of the columns whose values are in a file.
    pub(crate) fn stored_columns(&self) -> impl Iterator<Item = usize> {
        self.columns
            .iter()
            .filter(|(_, previous)| *previous == Previous::Stored)
            .map(|(position, _)| *position)
    }
}
