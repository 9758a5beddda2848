//! The export of all rows of a query.

use std::collections::{HashMap, VecDeque};

use query::{Query, Row, Table, csv};
use serde_json::{Value, json};

use super::run::{Run, row_bytes};
use crate::answer::Failure;
use crate::missing::Missing;
use crate::pages::search::matches::is_exportable;
use crate::pages::search::sink::{Format, Sink, UPDATE_BYTES};
use crate::reading::{Message, write_json};

/// Number of rows that an export formats at once. The first ones decide the columns of `*` in CSV.
const BATCH_ROWS: usize = 1000;
/// The CSV column for the fields of `*` that the first rows did not have.
const OTHER_FIELDS: &str = "_other";

/// Exports a query's result. In JSON Lines, a plain `select *` writes whole records; other queries write one object per row.
pub(crate) struct SqlExport {
    run: Run,
    format: Format,
    waiting: VecDeque<Row>,
    waiting_bytes: usize,
    /// The position of each CSV column, once the header is written.
    columns: Option<HashMap<String, usize>>,
    has_other_fields: bool,
    is_finished: bool,
    matched: u64,
    text: String,
}

impl SqlExport {
    pub(in crate::pages::search) fn new(query: Query, format: Format, bytes_max: usize) -> Self {
        Self {
            run: Run::new(query, bytes_max),
            format,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            columns: None,
            has_other_fields: false,
            is_finished: false,
            matched: 0,
            text: String::new(),
        }
    }

    fn has_batch(&self) -> bool {
        let lacks_header = self.format == Format::Csv && self.columns.is_none();
        self.waiting.len() >= BATCH_ROWS
            || self.waiting_bytes >= UPDATE_BYTES
            || (self.is_finished && (lacks_header || !self.waiting.is_empty()))
    }

    fn take_batch(&mut self) -> Vec<Row> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while batch.len() < BATCH_ROWS
            && bytes < UPDATE_BYTES
            && let Some(row) = self.waiting.pop_front()
        {
            bytes += row_bytes(&row);
            batch.push(row);
        }
        self.waiting_bytes = self.waiting_bytes.saturating_sub(bytes);
        self.matched += batch.len() as u64;
        batch
    }

    fn write_json(&mut self, row: Row) {
        if let Some(record) = &row.record {
            let mut line = Vec::new();
            record_codec::write_json(record, record, &mut line);
            self.text.push_str(&String::from_utf8_lossy(&line));
        } else {
            let Table { columns, rows } = self.run.query.table(vec![row]);
            write_object(columns.iter().zip(rows.iter().flatten()), &mut self.text);
        }
        self.text.push('\n');
    }

    fn write_csv(&mut self, batch: Vec<Row>) {
        let Table { columns: names, rows } = self.run.query.table(batch);
        let columns = self.columns.get_or_insert_with(|| {
            let has_star = self.run.query.columns().iter().any(|name| name == "*");
            self.has_other_fields = has_star && !(self.is_finished && self.waiting.is_empty());
            let other = self.has_other_fields.then_some(OTHER_FIELDS);
            csv::write_line(names.iter().map(String::as_str).chain(other), &mut self.text);
            names.iter().cloned().zip(0..).collect()
        });
        for row in rows {
            let (mut cells, mut others) = (vec![query::Value::Null; columns.len()], Vec::new());
            for (name, value) in names.iter().zip(row) {
                match columns.get(name).and_then(|index| cells.get_mut(*index)) {
                    Some(cell) => *cell = value,
                    None if value == query::Value::Null => {}
                    None => others.push((name, value)),
                }
            }
            if self.has_other_fields {
                let mut json = String::new();
                if !others.is_empty() {
                    write_object(others.iter().map(|(name, value)| (*name, value)), &mut json);
                }
                cells.push(query::Value::Text(json.into()));
            }
            csv::write_values(&cells, &mut self.text);
        }
    }
}

fn write_object<'a>(
    members: impl Iterator<Item = (&'a String, &'a query::Value<'static>)>,
    out: &mut String,
) {
    out.push('{');
    for (index, (name, value)) in members.enumerate() {
        out.extend([if index > 0 { "," } else { "" }, &json!(name).to_string(), ":"]);
        value.write_json(out);
    }
    out.push('}');
}

impl Sink for SqlExport {
    fn push(&mut self, message: &Message, missing: &mut Missing) -> Result<(), Failure> {
        for row in self.run.push(message, missing)? {
            if self.format == Format::Csv || row.record.is_none() {
                self.waiting_bytes += row_bytes(&row);
                self.waiting.push_back(Row { record: None, ..row });
            } else if is_exportable(message, missing) {
                // The row has only the decoded record.
                write_json(message, &mut self.text);
                self.matched += 1;
            }
        }
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.run.is_done()
    }

    fn finish(&mut self, missing: &mut Missing) -> Result<(), Failure> {
        self.waiting.extend(self.run.finish(missing)?);
        self.is_finished = true;
        Ok(())
    }

    fn is_full(&self) -> bool {
        self.text.len() >= UPDATE_BYTES || self.has_batch()
    }

    fn take(&mut self, update: &mut Value) {
        if self.has_batch() {
            let batch = self.take_batch();
            match self.format {
                Format::JsonLines => batch.into_iter().for_each(|row| self.write_json(row)),
                Format::Csv => self.write_csv(batch),
            }
        }
        update["data"] = std::mem::take(&mut self.text).into();
        update["matched"] = self.matched.into();
    }
}
