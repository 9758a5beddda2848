//! Runs a query over records. Pure: no I/O and no clock.

mod groups;
mod keys;
mod latest;
mod memory;
mod rows;

use std::sync::Arc;

use client::Record;

use crate::Value;
use crate::expr::{Budget, Expr, Input, Syntax};
use crate::plan::Plan;
use groups::Groups;
use latest::Latest;
pub use memory::ExecutionError;
use memory::Memory;
pub use rows::Row;
use rows::Rows;

/// The state of a running query. `Send + 'static`.
#[derive(Debug)]
pub struct Execution {
    plan: Arc<Plan>,
    memory: Memory,
    latest: Latest,
    groups: Groups,
    rows: Rows,
    /// The indexes of the statement's fields that no record has had so far.
    unseen_fields: Vec<usize>,
    has_input: bool,
    keyless_records: u64,
}

impl Execution {
    pub(crate) fn new(plan: Arc<Plan>, memory_bytes_max: usize) -> Self {
        Self {
            unseen_fields: (0..plan.fields.0.len()).collect(),
            plan,
            memory: Memory::new(memory_bytes_max),
            latest: Latest::default(),
            groups: Groups::default(),
            rows: Rows::default(),
            has_input: false,
            keyless_records: 0,
        }
    }

    /// Processes a record, whose key and value the caller has decoded to JSON if they have a schema. Each
    /// partition's records must be pushed in order. Returns the record's row if the query is streaming.
    ///
    /// # Errors
    /// The execution cannot continue.
    pub fn push(&mut self, record: &Record) -> Result<Option<Row>, ExecutionError> {
        let plan = &*self.plan;
        let input = Input::of_record(record, &plan.fields, Syntax::Sql, Budget::new(record.size_bytes()));
        self.has_input = true;
        self.unseen_fields.retain(|index| input.fields()[*index].is_none());
        let is_deletion = plan.is_latest && record.value.is_none();
        let values = evaluate(plan.condition.as_ref(), &plan.inputs, &input)?.filter(|_| !is_deletion);
        let whole = plan.is_whole_records().then_some(record);
        match (values, &plan.grouping) {
            (_, _) if plan.is_latest && record.key.is_none() => self.keyless_records += 1,
            (values, _) if plan.is_latest => {
                let row = values.map(|values| Row::copy(&values, whole));
                self.latest.set(record, row, &mut self.memory)?;
            }
            (Some(values), Some(grouping)) => self.groups.add(grouping, &values, &mut self.memory)?,
            (Some(values), None) => return self.rows.add(plan, &values, whole, &mut self.memory),
            (None, _) => {}
        }
        Ok(None)
    }

    /// Whether `limit` has been reached, so that further records cannot change the result.
    pub fn is_done(&self) -> bool {
        self.plan.limit == 0 || (self.plan.is_streaming() && self.rows.count() >= self.plan.end())
    }

    /// Returns remarks that explain a surprising result, such as a field that no record has.
    pub fn warnings(&self) -> Vec<String> {
        let unseen = self.unseen_fields.iter().filter(|_| self.has_input).map(|index| {
            let name = &self.plan.fields.0[*index];
            let hint = match &*name.to_ascii_lowercase() {
                "timestamp" => ": did you mean _time?".to_owned(),
                part @ ("key" | "value" | "headers" | "partition" | "offset" | "time") => {
                    format!(": did you mean _{part}?")
                }
                _ => ": names are case-sensitive, and strings take single quotes".to_owned(),
            };
            format!("no record that was read has the field {name:?}{hint}")
        });
        let keyless = (self.keyless_records > 0)
            .then(|| format!("latest() ignored the records without a key: {}", self.keyless_records));
        unseen.chain(keyless).collect()
    }

    /// Returns the rows that [`Self::finish`] would return now.
    ///
    /// # Errors
    /// See [`ExecutionError`].
    pub fn snapshot(&self) -> Result<Vec<Row>, ExecutionError> {
        let (plan, mut memory, mut rows) = (&*self.plan, self.memory.clone(), self.rows.clone());
        let mut latest_groups = Groups::default();
        for row in self.latest.rows() {
            match &plan.grouping {
                Some(grouping) => latest_groups.add(grouping, &row.cells, &mut memory)?,
                None => drop(rows.add(plan, &row.cells, row.record.as_deref(), &mut memory)?),
            }
        }
        if let Some(grouping) = &plan.grouping {
            let groups = if plan.is_latest { &latest_groups } else { &self.groups };
            let mut budget = Budget::default();
            for columns in groups.results(grouping, plan.inputs.len()) {
                let columns = columns?;
                let bytes = columns.iter().map(|value| value.bytes().len()).sum();
                let input = Input::of_columns(&columns, budget.for_next_group(bytes));
                if let Some(values) = evaluate(grouping.having.as_ref(), &grouping.outputs, &input)? {
                    rows.add(plan, &values, None, &mut memory)?;
                }
                budget = input.budget;
            }
        }
        Ok(rows.finish(plan))
    }

    /// Returns the result, which is empty if the query is streaming.
    ///
    /// # Errors
    /// See [`ExecutionError`].
    pub fn finish(self) -> Result<Vec<Row>, ExecutionError> {
        if self.plan.is_latest || self.plan.grouping.is_some() {
            self.snapshot()
        } else {
            Ok(self.rows.finish(&self.plan))
        }
    }
}

/// Returns the values of the expressions if the condition is true.
fn evaluate<'a>(
    condition: Option<&'a Expr>,
    exprs: &'a [Expr],
    input: &Input<'a>,
) -> Result<Option<Vec<Value<'a>>>, ExecutionError> {
    let values = condition.is_none_or(|condition| condition.is_true(input)).then(|| {
        // The caller may copy each value.
        let charge = |value: &Value<'_>| _ = input.budget.create(value.bytes().len());
        exprs.iter().map(|expr| expr.evaluate(input)).inspect(charge).collect()
    });
    if input.budget.is_exhausted() {
        Err(ExecutionError::Value(Budget::EXHAUSTED.to_owned()))
    } else {
        Ok(values)
    }
}
