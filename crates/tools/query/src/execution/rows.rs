//! The last stage of a query: `distinct`, `order by`, `offset` and `limit`.

use bytes::Bytes;
use client::Record;

use super::census::Census;
use super::keys::Keys;
use super::memory::{ALLOCATION_BYTES, ExecutionError, Memory, Purpose, size_of_values};
use crate::Value;
use crate::plan::Plan;

/// A row of a result.
#[derive(Clone, Debug)]
pub struct Row {
    /// One cell for each of the query's columns. The cell of `*` is the record's value.
    pub cells: Vec<Value<'static>>,
    /// A copy of the pushed record, if the query's rows are whole records.
    pub record: Option<Box<Record>>,
}

impl Row {
    /// Copies the record's bytes too, because they would keep a whole fetch response in memory.
    pub(super) fn copy(values: &[Value<'_>], record: Option<&Record>) -> Self {
        let copy = |bytes: &Option<Bytes>| bytes.as_deref().map(Bytes::copy_from_slice);
        let record = record.map(|record| {
            let headers =
                record.headers.iter().map(|(name, value)| (Bytes::copy_from_slice(name), copy(value)));
            let (key, value, topic) = (copy(&record.key), copy(&record.value), record.topic.clone());
            Box::new(Record { key, value, headers: headers.collect(), topic, ..*record })
        });
        Self { cells: values.iter().map(|value| value.borrowed().into_owned()).collect(), record }
    }

    /// Estimates the memory that the row takes.
    pub fn size_bytes(&self) -> usize {
        let record = self.record.as_deref().map_or(0, |record| {
            let allocations = 4 + 2 * record.headers.len();
            size_of::<Record>()
                + size_of_val(&*record.headers)
                + record.size_bytes()
                + allocations * ALLOCATION_BYTES
        });
        size_of::<Self>() + ALLOCATION_BYTES + size_of_values(&self.cells) + record
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Rows {
    distinct: Keys,
    census: Census,
    /// At most twice the rows that the result needs.
    kept: Vec<Row>,
    /// Whether `kept` has been cut, so that the last row that the result needs so far is at its final index.
    is_cut: bool,
    count: usize,
}

impl Rows {
    /// Returns the number of rows that were accepted, including those before `offset`.
    pub(super) fn count(&self) -> usize {
        self.count
    }

    /// Returns the row if the query is streaming, and otherwise keeps it if the result may need it.
    pub(super) fn add(
        &mut self,
        plan: &Plan,
        values: &[Value<'_>],
        record: Option<&Record>,
        memory: &mut Memory,
    ) -> Result<Option<Row>, ExecutionError> {
        self.census.add(&plan.checks, values);
        let end = plan.end();
        let is_beyond = match plan.order.is_empty() || end == 0 {
            true => self.count >= end,
            false => self.is_cut && plan.compare_rows(values, &self.kept[end - 1].cells).is_ge(),
        };
        if is_beyond || (plan.is_distinct && !self.distinct.insert(values, memory, Purpose::Distinct)?.1) {
            return Ok(None);
        }
        self.count += 1;
        if plan.is_streaming() {
            return Ok((self.count > plan.offset).then(|| Row::copy(values, record)));
        }
        let row = Row::copy(values, record);
        memory.take(row.size_bytes(), Purpose::Rows)?;
        self.kept.push(row);
        if self.kept.len() / 2 >= end {
            self.kept.select_nth_unstable_by(end - 1, |a, b| plan.compare_rows(&a.cells, &b.cells));
            memory.release(self.kept.drain(end..).map(|row| row.size_bytes()).sum());
            self.is_cut = true;
        }
        Ok(None)
    }

    pub(super) fn finish(self, plan: &Plan) -> Result<Vec<Row>, ExecutionError> {
        self.census.check(&plan.checks)?;
        let mut rows = self.kept;
        if !plan.order.is_empty() {
            rows.sort_unstable_by(|a, b| plan.compare_rows(&a.cells, &b.cells));
        }
        rows.truncate(plan.end());
        rows.drain(..plan.offset.min(rows.len()));
        rows.iter_mut().for_each(|row| row.cells.truncate(plan.columns.len()));
        Ok(rows)
    }
}
