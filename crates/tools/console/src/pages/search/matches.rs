//! The results of a search with a filter: a list of the newest or oldest matches, or an export of all.

use std::collections::BTreeMap;

use serde_json::Value;

use super::sink::{Format, Sink, UPDATE_BYTES};
use crate::answer::Failure;
use crate::missing::Missing;
use crate::reading::{
    CSV_HEADER, Direction, Filter, Message, check_exportable, row, row_bytes, write_csv, write_json,
};

/// A match is sent if it is among the first `limit` so far. The receiver sorts them in the same way, and drops the rest.
pub(super) struct MatchList {
    filter: Filter,
    direction: Direction,
    limit: usize,
    matched: u64,
    /// By timestamp, partition and offset. A row is here, with its size, until it is sent.
    listed: BTreeMap<(i64, i32, i64), Option<(Value, usize)>>,
    waiting_bytes: usize,
}

impl MatchList {
    pub(super) fn new(filter: Filter, direction: Direction, limit: usize) -> Self {
        Self { filter, direction, limit, matched: 0, listed: BTreeMap::new(), waiting_bytes: 0 }
    }
}

impl Sink for MatchList {
    fn push(&mut self, message: &Message, missing: &mut Missing) -> Result<(), Failure> {
        if !self.filter.accepts(message, missing) {
            return Ok(());
        }
        self.matched += 1;
        let key = (message.stored.timestamp, message.stored.partition, message.stored.offset);
        if self.listed.len() == self.limit {
            let last = match self.direction {
                Direction::Backward => self.listed.first_entry().filter(|last| *last.key() < key),
                Direction::Forward => self.listed.last_entry().filter(|last| *last.key() > key),
            };
            let Some(last) = last else { return Ok(()) };
            self.waiting_bytes -= last.remove().map_or(0, |(_, bytes)| bytes);
        }
        let bytes = row_bytes(message);
        self.waiting_bytes += bytes;
        self.listed.insert(key, Some((row(message), bytes)));
        Ok(())
    }

    fn finish(&mut self, missing: &mut Missing) -> Result<(), Failure> {
        self.filter.finish(missing)
    }

    fn is_full(&self) -> bool {
        // Rows take several times more memory than their JSON text.
        self.waiting_bytes >= 16 * UPDATE_BYTES
    }

    fn take(&mut self, update: &mut Value) {
        self.waiting_bytes = 0;
        update["messages"] = self.listed.values_mut().filter_map(Option::take).map(|(row, _)| row).collect();
        update["matched"] = self.matched.into();
    }
}

pub(super) struct MatchExport {
    filter: Filter,
    format: Format,
    matched: u64,
    text: String,
}

impl MatchExport {
    pub(super) fn new(filter: Filter, format: Format) -> Self {
        let text = if format == Format::Csv { CSV_HEADER } else { "" };
        Self { filter, format, matched: 0, text: text.to_owned() }
    }
}

impl Sink for MatchExport {
    fn push(&mut self, message: &Message, missing: &mut Missing) -> Result<(), Failure> {
        if self.filter.accepts(message, missing) && is_exportable(message, missing) {
            self.matched += 1;
            match self.format {
                Format::JsonLines => write_json(message, &mut self.text),
                Format::Csv => write_csv(message, &mut self.text),
            }
        }
        Ok(())
    }

    fn finish(&mut self, missing: &mut Missing) -> Result<(), Failure> {
        self.filter.finish(missing)
    }

    fn is_full(&self) -> bool {
        self.text.len() >= UPDATE_BYTES
    }

    fn take(&mut self, update: &mut Value) {
        update["data"] = std::mem::take(&mut self.text).into();
        update["matched"] = self.matched.into();
    }
}

/// Adds the message to `missing` if it cannot be exported.
pub(super) fn is_exportable(message: &Message, missing: &mut Missing) -> bool {
    check_exportable(message).map_err(|why| missing.add(message.name(), why)).is_ok()
}
