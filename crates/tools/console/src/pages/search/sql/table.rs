//! The table of a query's first rows.

use query::{Execution, Query, Row, Table};
use serde_json::{Value, json};

use super::run::{Run, row_bytes};
use crate::answer::Failure;
use crate::missing::Missing;
use crate::pages::search::sink::Sink;
use crate::reading::Message;
use crate::text::shown;

/// Limits of the table. No further row is listed once the rows have `TABLE_BYTES_MAX`.
const TABLE_BYTES_MAX: usize = 2 << 20;
const COLUMNS_MAX: usize = 50;
const CELL_BYTES_MAX: usize = 500;

/// Sends the whole table whenever it has changed, because a new row can add columns.
pub(crate) struct SqlTable {
    run: Run,
    limit: usize,
    rows: Vec<Row>,
    /// The partition and offset of each row, if the rows are whole records.
    positions: Vec<(i32, i64)>,
    bytes: usize,
    matched: u64,
    has_changed: bool,
}

impl SqlTable {
    pub(crate) fn new(query: Query, limit: usize, bytes_max: usize) -> Self {
        let (rows, positions) = (Vec::new(), Vec::new());
        Self {
            run: Run::new(query, bytes_max),
            limit,
            rows,
            positions,
            bytes: 0,
            matched: 0,
            has_changed: true,
        }
    }

    fn add(&mut self, mut row: Row) {
        self.matched += 1;
        if self.rows.len() < self.limit && self.bytes < TABLE_BYTES_MAX {
            self.positions.extend(row.record.take().map(|record| (record.partition, record.offset)));
            self.bytes += row_bytes(&row);
            self.rows.push(row);
            self.has_changed = true;
        }
    }

    fn replace(&mut self, rows: Vec<Row>) {
        (self.rows, self.positions) = (Vec::new(), Vec::new());
        (self.bytes, self.matched, self.has_changed) = (0, 0, true);
        rows.into_iter().for_each(|row| self.add(row));
    }

    fn table(&self) -> Value {
        let Table { columns, rows } = self.run.query.table(self.rows.clone());
        let rows = rows.iter().enumerate().map(|(index, cells)| {
            let mut row = self.positions.get(index).map_or_else(
                || json!({}),
                |(partition, offset)| json!({ "partition": partition, "offset": offset }),
            );
            row["cells"] = cells.iter().take(COLUMNS_MAX).map(cell).collect();
            row
        });
        let names = &columns[..columns.len().min(COLUMNS_MAX)];
        let mut table = json!({ "columns": names, "column_count": columns.len() });
        table["rows"] = rows.collect();
        table
    }
}

/// Numbers are sent as text too, because JavaScript would round large ones.
fn cell(value: &query::Value<'_>) -> Value {
    let mut cell = shown(value.to_text().as_deref().map(str::as_bytes), CELL_BYTES_MAX);
    if value.is_number() {
        cell["is_number"] = true.into();
    }
    cell
}

impl Sink for SqlTable {
    fn push(&mut self, message: &Message, missing: &mut Missing) -> Result<(), Failure> {
        for row in self.run.push(message, missing)? {
            self.add(row);
        }
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.run.is_done()
    }

    fn finish(&mut self, missing: &mut Missing) -> Result<(), Failure> {
        let rows = self.run.finish(missing)?;
        if !self.run.query.is_streaming() {
            self.replace(rows);
        }
        Ok(())
    }

    fn is_full(&self) -> bool {
        false
    }

    fn take(&mut self, update: &mut Value) {
        // An intermediate result that cannot be computed does not mean that the final one cannot.
        if !self.run.query.is_streaming()
            && let Some(Ok(rows)) = self.run.execution.as_ref().map(Execution::snapshot)
        {
            self.replace(rows);
        }
        if std::mem::take(&mut self.has_changed) {
            update["table"] = self.table();
        }
        update["matched"] = self.matched.into();
    }
}
