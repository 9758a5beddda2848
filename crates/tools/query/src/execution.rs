//! Runs a query over records. Pure: no I/O and no clock.

mod groups;
mod keys;
mod latest;
mod memory;
mod rows;

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use crate::expr::arrays::{self, UNNESTED};
use crate::expr::{Budget, Expr, Input, Warning, WarningCounts, warnings};
use crate::plan::{AggregateKind, Plan};
use crate::value::number_in;
use crate::{Decoded, Value};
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
    warning_counts: WarningCounts,
    /// The warnings on the groups of the last result.
    group_warnings: AtomicU8,
    keyless_records: u64,
}

impl Execution {
    pub(crate) fn new(plan: Arc<Plan>, memory_bytes_max: usize) -> Self {
        Self {
            warning_counts: WarningCounts::new(&plan.fields),
            plan,
            memory: Memory::new(memory_bytes_max),
            latest: Latest::default(),
            groups: Groups::default(),
            rows: Rows::default(),
            group_warnings: AtomicU8::new(0),
            keyless_records: 0,
        }
    }

    /// Processes a record. Each partition's records must be pushed in order. Returns the record's rows if the query is
    /// streaming. Only `unnest` makes them more than one.
    ///
    /// # Errors
    /// The execution cannot continue.
    pub fn push<'a>(&mut self, record: impl Into<Decoded<'a>>) -> Result<Vec<Row>, ExecutionError> {
        let (plan, decoded) = (&*self.plan, record.into());
        let record = decoded.record;
        let input = Input::of_record(decoded, &plan.fields, Budget::new(record.size_bytes()));
        let is_deletion = plan.is_latest && record.value.is_none();
        let whole = plan.is_whole_records().then_some(record);
        let mut streamed = Vec::new();
        let mut add = || {
            let values = evaluate(plan.condition.as_ref(), &plan.inputs, &input)?.filter(|_| !is_deletion);
            values.iter().for_each(|values| check_inputs(plan, values, &input));
            match (values, &plan.grouping) {
                (_, _) if plan.is_latest && record.key.is_none() => self.keyless_records += 1,
                (values, _) if plan.is_latest => {
                    let row = values.map(|values| Row::copy(&values, whole));
                    self.latest.set(record, row, &mut self.memory)?;
                }
                (Some(values), Some(grouping)) => self.groups.add(grouping, &values, &mut self.memory)?,
                (Some(values), None) => {
                    let row = self.rows.add(plan, &values, whole, &mut self.memory)?;
                    streamed.extend(
                        row.inspect(|row| _ = input.budget.create(row.cells.len() * size_of::<Value<'_>>())),
                    );
                }
                (None, _) => {}
            }
            Ok(())
        };
        match &plan.unnested {
            None => add()?,
            Some(array) => {
                for element in arrays::elements(&array.evaluate(&input), &input).into_iter().flatten() {
                    input.set_element(UNNESTED, element.into_owned());
                    add()?;
                }
                check_budget(&input)?;
            }
        }
        self.warning_counts.add(&input);
        Ok(streamed)
    }

    /// Whether `limit` has been reached, so that further records cannot change the result.
    pub fn is_done(&self) -> bool {
        self.plan.limit == 0 || (self.plan.is_streaming() && self.rows.count() >= self.plan.end())
    }

    /// Returns warnings that explain a surprising result, such as a field that no record has.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = self.warning_counts.warnings(&self.plan.fields, |path| {
            let name = path.to_string();
            let hint = match &*name.to_ascii_lowercase() {
                "timestamp" => ": did you mean _time?".to_owned(),
                part @ ("key" | "value" | "headers" | "partition" | "offset" | "time") => {
                    format!(": did you mean _{part}?")
                }
                _ => ": names are case-sensitive, and strings take single quotes".to_owned(),
            };
            format!("{name:?}{hint}")
        });
        let keyless = (self.keyless_records > 0)
            .then(|| format!("latest() ignored the records without a key: {}", self.keyless_records));
        warnings.extend(warnings::of_groups(self.group_warnings.load(Ordering::Relaxed)).chain(keyless));
        warnings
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
            let (mut budget, mut warnings) = (Budget::default(), 0);
            for columns in groups.results(grouping, plan.inputs.len()) {
                let columns = columns?;
                let bytes = columns.iter().map(|value| value.bytes().len()).sum();
                let input = Input::of_columns(&columns, budget.for_next_group(bytes));
                if let Some(values) = evaluate(grouping.having.as_ref(), &grouping.outputs, &input)? {
                    check_sort_keys(plan, &values, &input);
                    rows.add(plan, &values, None, &mut memory)?;
                }
                warnings |= input.warnings();
                budget = input.budget;
            }
            self.group_warnings.store(warnings, Ordering::Relaxed);
        }
        Ok(rows.finish(plan))
    }

    /// Returns the result, which is empty if the query is streaming. Call it once, and before [`Self::warnings`].
    ///
    /// # Errors
    /// See [`ExecutionError`].
    pub fn finish(&mut self) -> Result<Vec<Row>, ExecutionError> {
        if self.plan.is_latest || self.plan.grouping.is_some() {
            self.snapshot()
        } else {
            Ok(std::mem::take(&mut self.rows).finish(&self.plan))
        }
    }
}

/// Notes the values that a sum skips, and text that is ordered although it looks like a number.
fn check_inputs(plan: &Plan, values: &[Value<'_>], input: &Input<'_>) {
    let Some(grouping) = &plan.grouping else { return check_sort_keys(plan, values, input) };
    for (aggregate, value) in grouping.aggregates.iter().zip(values) {
        match aggregate.kind {
            AggregateKind::Min | AggregateKind::Max | AggregateKind::ArgMin | AggregateKind::ArgMax => {
                check_ordered(value, input);
            }
            AggregateKind::Sum | AggregateKind::Avg | AggregateKind::Quantile { .. }
                if !value.is_null() && !value.is_number() && value.to_number().is_none() =>
            {
                input.warn(Warning::Unconvertible);
            }
            _ => {}
        }
    }
}

fn check_sort_keys(plan: &Plan, row: &[Value<'_>], input: &Input<'_>) {
    plan.order.iter().filter(|key| !key.is_tie_breaker).for_each(|key| check_ordered(&row[key.index], input));
}

fn check_ordered(value: &Value<'_>, input: &Input<'_>) {
    if matches!(value, Value::Text(text) if number_in(text).is_some()) {
        input.warn(Warning::NumbersAsText);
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
    check_budget(input).map(|()| values)
}

fn check_budget(input: &Input<'_>) -> Result<(), ExecutionError> {
    if input.budget.is_exhausted() {
        Err(ExecutionError::Value(Budget::EXHAUSTED.to_owned()))
    } else {
        Ok(())
    }
}
