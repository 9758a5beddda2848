//! The rows of one event of the live tail: the newest matches of a round of fetches.

use std::collections::BTreeMap;

use crate::memory::TAIL_BYTES;
use crate::reading::{Message, row};

/// The number of rows that the page lists. Older matches are only counted.
pub(super) const ROWS_MAX: usize = 500;
const BYTES_MAX: usize = TAIL_BYTES / 4;

#[derive(Debug, Default)]
pub(super) struct Newest {
    /// JSON texts, by time, offset and partition. The time is the greatest so far in the partition, which keeps its order.
    rows: BTreeMap<(i64, i64, i32), String>,
    times: BTreeMap<i32, i64>,
    bytes: usize,
    /// The matches that were dropped, and the offsets that were skipped.
    pub(super) passed: i64,
}

impl Newest {
    pub(super) fn push(&mut self, message: &Message) {
        let record = &message.stored;
        let time = self.times.entry(record.partition).or_insert(i64::MIN);
        *time = record.timestamp.max(*time);
        let text = row(message).to_string();
        self.bytes += text.len();
        self.rows.insert((*time, record.offset, record.partition), text);
        if self.rows.len() > ROWS_MAX {
            self.bytes -= self.rows.pop_first().map_or(0, |(_, text)| text.len());
            self.passed += 1;
        }
    }

    /// Returns whether further records must wait for the next event.
    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BYTES_MAX
    }

    pub(super) fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.passed == 0
    }

    /// Returns the rows as a JSON array, the oldest first.
    pub(super) fn into_json(self) -> String {
        format!("[{}]", self.rows.into_values().collect::<Vec<_>>().join(","))
    }
}
