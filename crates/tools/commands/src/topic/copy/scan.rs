//! Reads the records that a copy selects. The plan reads them to check them, and the copy reads them again.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use client::{RangeReader, ReaderOptions, Record, Seek, Unavailable};
use query::Filter;

use crate::common::Session;
use crate::decoding::{SchemaArgs, Schemas};
use crate::ui::{Failure, Progress};
use crate::unavailable::OutageLog;

/// Source offsets by partition.
pub(super) type Ranges = BTreeMap<i32, Range<i64>>;

pub(super) struct Scan<'a> {
    reader: RangeReader,
    selection: Option<(&'a Filter, Schemas)>,
    is_quiet: bool,
    outages: OutageLog,
    progress: Progress,
    /// The number of offsets to read.
    total: u64,
    read: u64,
    selected_bytes: u64,
}

impl<'a> Scan<'a> {
    pub(super) async fn new(
        session: &Session,
        topic: &str,
        ranges: &Ranges,
        filter: Option<&'a Filter>,
    ) -> Result<Self, Failure> {
        let options = ReaderOptions { committed_only: true, ..ReaderOptions::default() };
        let mut reader = RangeReader::new(Arc::clone(&session.cluster), options);
        for (index, range) in ranges {
            reader.add(topic, *index, Seek::Exact(range.start), Some(Seek::Exact(range.end)));
        }
        let selection = match filter {
            Some(filter) => Some((filter, Schemas::new(session, &SchemaArgs::default()).await?)),
            None => None,
        };
        Ok(Self {
            reader,
            selection,
            is_quiet: session.common.quiet,
            outages: OutageLog::default(),
            progress: Progress::new(session.common.quiet),
            total: ranges.values().map(|range| (range.end - range.start).max(0).unsigned_abs()).sum(),
            read: 0,
            selected_bytes: 0,
        })
    }

    /// Returns the selected records of one fetch, or `None` at the end.
    pub(super) async fn next(&mut self) -> Option<Vec<Record>> {
        if self.reader.is_done() {
            self.progress.clear();
            return None;
        }
        self.outages.warn(self.is_quiet, self.reader.unavailable());
        let mut selected = Vec::new();
        for record in self.reader.next().await {
            self.read += 1;
            if self.is_selected(&record).await {
                self.selected_bytes += record.size_bytes() as u64;
                selected.push(record);
            }
        }
        self.progress.show(self.read, self.total, self.selected_bytes);
        Some(selected)
    }

    async fn is_selected(&mut self, record: &Record) -> bool {
        let Some((filter, schemas)) = &mut self.selection else { return true };
        let rows = schemas.decode(&mut std::iter::once(record.clone())).await;
        // Without its tombstone, a deleted key would be back in the copy.
        let is_tombstone = record.key.is_some() && record.value.is_none();
        rows.iter()
            .all(|row| if is_tombstone { filter.may_match_deleted_value(row) } else { filter.is_true(row) })
    }

    /// Returns the next offset to read in each partition.
    pub(super) fn positions(&self) -> impl Iterator<Item = (i32, i64)> {
        self.reader.ranges().map(|(_, index, range)| (index, range.start.min(range.end)))
    }

    pub(super) fn unavailable(&self) -> impl Iterator<Item = Unavailable> {
        self.reader.unavailable()
    }
}
