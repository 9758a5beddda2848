//! Writes a batch with the values that its [placeholders](crate::toast) stand for. The caller fetches the row groups that have them.
//!
//! The values may be far larger than the batch. But only one row of each key is written, so the order of the rows is free: they are
//! completed in the order of the stored rows, and leave as soon as they fill a row group. No stored row group is needed twice.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use hashbrown::HashMap;

use crate::batch::Batch;
use crate::index::{KeyIndex, Location};
use crate::manifest::FileInfo;
use crate::partition::Partition;
use crate::reader::{ParquetFile, Span};
use crate::rows::{IndexedColumn, Rows, field_id};
use crate::sink::Sink;
use crate::toast::{Previous, Unavailable, Unresolved};

/// A batch with placeholders, which holds its sink and index until it is written.
#[derive(Debug)]
pub struct IncompleteBatch {
    pub sink: Sink,
    pub index: KeyIndex,
    columns: Vec<IndexedColumn>,
    partitions: Vec<Partition>,
    groups: Vec<Option<u32>>,
    unavailable: HashMap<usize, Unavailable>,
    /// The rows that still need a stored row, by the location of that.
    waiting: BTreeMap<Location, usize>,
    /// Complete rows that are not written yet, and their positions in `partitions`.
    complete: (Rows, Vec<Option<u32>>),
    row_group_bytes: usize,
    unresolved: Vec<Unresolved>,
}

impl IncompleteBatch {
    /// Completes the rows that need no stored value. The earlier batches must have been written.
    pub fn new(
        batch: Batch,
        sink: Sink,
        mut index: KeyIndex,
        row_group_bytes: usize,
    ) -> Result<Self, String> {
        let Batch { rows, partitions, mut groups, upserts } = batch;
        // First, because the batch deletes the row of a key that has changed.
        let mut stored = HashMap::new();
        for row in upserts.unavailable.values().filter(|row| row.stored_columns().next().is_some()) {
            if !stored.contains_key(&row.key) {
                stored.insert(row.key, index.locate(&row.key)?);
            }
        }
        index.drop_replaced(&rows, &upserts, &mut groups)?;
        let remaining: Vec<usize> = (0..rows.count).filter(|row| groups[*row].is_some()).collect();
        let mut batch = Self {
            complete: (Rows::new(&rows.schema), Vec::new()),
            columns: rows.columns.into_iter().map(IndexedColumn::new).collect(),
            unavailable: upserts.unavailable,
            waiting: BTreeMap::new(),
            sink,
            index,
            partitions,
            groups,
            row_group_bytes,
            unresolved: Vec::new(),
        };
        for row in remaining {
            let unavailable = batch.unavailable.get(&row).filter(|it| it.stored_columns().next().is_some());
            match unavailable.and_then(|it| stored.remove(&it.key)?) {
                Some(location) => _ = batch.waiting.insert(location, row),
                None => batch.push(row, &BTreeMap::new(), None)?,
            }
        }
        Ok(batch)
    }

    /// Returns the files that have the stored rows. Those that are not `committed` can be read once the sink's pieces are uploaded.
    pub fn files_to_read<'a>(
        &mut self,
        committed: impl Iterator<Item = &'a FileInfo>,
    ) -> Result<Vec<FileInfo>, String> {
        let mut urls: BTreeSet<&str> = self.waiting.keys().map(|(url, _)| &**url).collect();
        let mut files: Vec<FileInfo> = committed.filter(|file| urls.remove(&*file.url)).cloned().collect();
        for url in urls {
            files.push(self.sink.complete_file(url)?.ok_or_else(|| format!("the table lacks {url}"))?);
        }
        Ok(files)
    }

    /// Returns the bytes that [`Self::complete`] needs of a row group, if it has any of the stored rows.
    #[must_use]
    pub fn range_to_read(&self, file: &ParquetFile, group: usize) -> Option<Range<u64>> {
        let fields = self.fields_to_read(file, group);
        (!fields.is_empty()).then(|| file.range_of(group, fields.into_values()))
    }

    /// Returns the ids of the fields that are needed of a row group, by the positions of their columns in the batch.
    fn fields_to_read(&self, file: &ParquetFile, group: usize) -> BTreeMap<usize, i32> {
        let rows =
            self.waiting.range(locations(file, group)).filter_map(|(_, row)| self.unavailable.get(row));
        let id = |position| field_id(&self.complete.0.schema.column(position)).unwrap_or(-1);
        rows.flat_map(|row| row.stored_columns()).map(|position| (position, id(position))).collect()
    }

    /// Completes the rows whose stored rows are in a row group.
    pub fn complete(&mut self, file: &ParquetFile, group: usize, span: Span) -> Result<(), String> {
        let (span, mut stored) = (Arc::new(span), BTreeMap::new());
        for (position, id) in self.fields_to_read(file, group) {
            let column = file
                .column(group, &span, id)?
                .and_then(|it| it.into_type_of(&self.complete.0.columns[position]));
            stored.extend(column.map(|column| (position, IndexedColumn::new(column))));
        }
        let first = file.positions(group).start;
        let rows: Vec<_> = self.waiting.extract_if(locations(file, group), |_, _| true).collect();
        rows.into_iter()
            .try_for_each(|((_, position), row)| self.push(row, &stored, Some((position - first) as usize)))
    }

    /// Completes a row. It is unresolved if one of its values is neither in the batch nor in `stored`, and is then left out, unless it
    /// replaces a `stored_row`. That one is deleted already, so its replacement is written with a null for the value.
    fn push(
        &mut self,
        row: usize,
        stored: &BTreeMap<usize, IndexedColumn>,
        stored_row: Option<usize>,
    ) -> Result<(), String> {
        let ((rows, groups), unavailable) = (&mut self.complete, self.unavailable.get(&row));
        let is_missing = |(position, previous): &&(usize, Previous)| {
            !matches!(previous, Previous::InBatch(_))
                && (*previous == Previous::Missing || !stored.contains_key(position))
        };
        if let Some(Unavailable { origin, columns, .. }) = unavailable
            && let Some((position, _)) = columns.iter().find(is_missing)
        {
            let column = rows.schema.column(*position).path().parts()[0].clone();
            self.unresolved.push(Unresolved { origin: *origin, column });
            if stored_row.is_none() {
                return Ok(());
            }
        }
        for (position, (own, into)) in self.columns.iter().zip(&mut rows.columns).enumerate() {
            rows.bytes += match (
                unavailable.and_then(|it| it.previous(position)),
                stored.get(&position).zip(stored_row),
            ) {
                (Some(Previous::InBatch(earlier)), _) => own.copy_row(earlier, into),
                (Some(Previous::Stored), Some((stored, stored_row))) => stored.copy_row(stored_row, into),
                (Some(_), _) => into.push(0, 0, None),
                (None, _) => own.copy_row(row, into),
            };
        }
        rows.count += 1;
        groups.push(self.groups[row]);
        if rows.bytes >= self.row_group_bytes { self.write() } else { Ok(()) }
    }

    fn write(&mut self) -> Result<(), String> {
        let empty = (Rows::new(&self.complete.0.schema), Vec::new());
        let (rows, groups) = std::mem::replace(&mut self.complete, empty);
        self.sink.write_partitions(rows, &self.partitions, &groups, Some(&mut self.index))
    }

    /// Writes the last rows. The unresolved records must go to [`Converter::reject`](crate::Converter::reject).
    ///
    /// # Errors
    /// A stored row was in none of the row groups.
    pub fn finish(mut self) -> Result<(Sink, KeyIndex, Vec<Unresolved>), String> {
        if let Some((url, position)) = self.waiting.keys().next() {
            return Err(format!("{url} lacks row {position}"));
        }
        self.write()?;
        Ok((self.sink, self.index, self.unresolved))
    }
}

fn locations(file: &ParquetFile, group: usize) -> Range<Location> {
    let (url, positions) = (&file.info.url, file.positions(group));
    (Arc::clone(url), positions.start)..(Arc::clone(url), positions.end)
}
