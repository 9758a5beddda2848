//! Reads the stored rows that a batch needs for its [placeholders](crate::toast). The caller fetches their row groups.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::batch::Batch;
use crate::index::KeyIndex;
use crate::reader::{ParquetFile, Span};
use crate::rows::{Column, field_id};
use crate::toast::{Previous, entries_of};

/// A row in a file, whose values a batch needs.
#[derive(Debug)]
pub struct StoredRow {
    pub url: Arc<str>,
    pub position: u64,
    /// Its position among the batch's rows with placeholders.
    number: usize,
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
