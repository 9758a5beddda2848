//! Runs a query over records. Pure: no I/O and no clock.

mod census;
mod groups;
mod keys;
mod latest;
mod memory;
mod rows;
mod sum;

use std::sync::Arc;

use crate::expr::arrays::{self, UNNESTED};
use crate::expr::fault::position;
use crate::expr::{Budget, Expr, Fault, Input, Names, Omissions, Path, Root, Step, column_like};
use crate::plan::{Plan, ambiguous_alias};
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
    names: Names,
    omissions: Omissions,
}

impl Execution {
    pub(crate) fn new(plan: Arc<Plan>, memory_bytes_max: usize) -> Self {
        Self {
            names: Names::new(&plan.fields),
            plan,
            memory: Memory::new(memory_bytes_max),
            latest: Latest::default(),
            groups: Groups::default(),
            rows: Rows::default(),
            omissions: Omissions::default(),
        }
    }

    /// Processes a record. Each partition's records must be pushed in order. Returns the record's rows if the query is
    /// streaming. Only `unnest` makes them more than one.
    ///
    /// # Errors
    /// The execution cannot continue.
    pub fn push<'a>(&mut self, record: impl Into<Decoded<'a>>) -> Result<Vec<Row>, ExecutionError> {
        let plan = &*self.plan;
        let decoded = record.into();
        let record = decoded.record;
        let is_beyond_limit = self.has_reached_limit();
        let input = Input::of_record(decoded, &plan.fields, &self.names, Budget::new(record.size_bytes()));
        let whole = plan.is_whole_records().then_some(record);
        let mut streamed = Vec::new();
        let mut add = |values: Vec<Value<'_>>| match &plan.grouping {
            Some(grouping) => self.groups.add(grouping, &values, &mut self.memory),
            None => self.rows.add(plan, &values, whole, &mut self.memory).map(|row| {
                streamed.extend(
                    row.inspect(|row| _ = input.budget.create(row.cells.len() * size_of::<Value<'_>>())),
                );
            }),
        };
        let added = if !plan.is_latest {
            for_each_row(plan, &input, &mut add)
        } else if record.key.is_none() {
            self.omissions.add(|| position(record), &"it has no key, which latest() needs");
            Ok(())
        } else {
            let values = record
                .value
                .as_ref()
                .map_or(Ok(None), |_| evaluate(plan.condition.as_ref(), &plan.inputs, &input));
            let row = values.map(|values| values.map(|values| Row::copy(&values, whole)));
            self.latest
                .set(record, row.map_err(|fault| Box::new((position(record), fault))), &mut self.memory)
                .map_err(Stop::Error)
        };
        check_budget(&input)?;
        self.names.add(&plan.fields, &input);
        self.check_aliases()?;
        match added {
            Ok(()) => {}
            Err(Stop::Fault(_)) if is_beyond_limit => {}
            Err(Stop::Fault(Fault::Unreadable)) => {
                self.omissions.add(|| position(record), &Fault::Unreadable);
            }
            Err(Stop::Fault(Fault::Value(text)) | Stop::Error(ExecutionError::Value(text))) => {
                return Err(ExecutionError::Value(format!("{}: {text}", position(record))));
            }
            Err(Stop::Error(error)) => return Err(error),
        }
        Ok(streamed)
    }

    fn has_reached_limit(&self) -> bool {
        self.plan.is_streaming() && self.rows.count() >= self.plan.end()
    }

    /// Whether `limit` has been reached and every field has been seen, so that further records cannot change the result.
    pub fn is_done(&self) -> bool {
        self.plan.limit == 0 || (self.has_reached_limit() && self.unknown_fields().next().is_none())
    }

    /// Describes the records that the result lacks because they cannot be read, if there are any.
    pub fn omitted(&self) -> Option<String> {
        let of_latest = Omissions::default();
        if self.latest.has_faults() {
            for (at, fault) in self.latest.rows().filter_map(|row| row.as_ref().err().map(|it| &**it)) {
                of_latest.add(|| at.clone(), fault);
            }
        }
        let all: Vec<String> = self.omissions.describe().into_iter().chain(of_latest.describe()).collect();
        (!all.is_empty()).then(|| format!("the query {}", all.join(", and ")))
    }

    fn unknown_fields(&self) -> impl Iterator<Item = (usize, &Path, Option<&str>)> {
        self.names.unknown(&self.plan.fields).filter(|(index, ..)| !self.plan.shadowed.contains(index))
    }

    /// Checks that each field of the statement has occurred in a record, unless there were none.
    ///
    /// # Errors
    /// Names a field that has not, and what may have been meant.
    pub fn check_fields(&self) -> Result<(), ExecutionError> {
        let Some((_, path, similar)) = self.unknown_fields().next() else { return Ok(()) };
        let name = path.to_string();
        let hint = match (&path.steps[..], similar) {
            ([Step::Field(first), _, ..], _)
                if path.root == Root::Value && first.eq_ignore_ascii_case(&self.plan.topic) =>
            {
                format!("write {}, without the topic", name[first.len()..].trim_start_matches('.'))
            }
            _ if let Some(column) =
                column_like(&name).filter(|_| similar.is_none_or(|it| !it.eq_ignore_ascii_case(&name))) =>
            {
                format!("did you mean {column}?")
            }
            (_, Some(similar)) => format!("did you mean {similar:?}?"),
            _ => "strings take single quotes, and _value->>'name' reads a field that may never occur"
                .to_owned(),
        };
        Err(ExecutionError::Value(format!("no record that was read has the field {name:?}: {hint}")))
    }

    fn check_aliases(&self) -> Result<(), ExecutionError> {
        let Some(index) = self.plan.shadowed.iter().find(|index| self.names.is_found(**index)) else {
            return Ok(());
        };
        Err(ExecutionError::Value(ambiguous_alias(&self.plan.fields.0[*index].to_string())))
    }

    /// Returns the rows that [`Self::finish`] would return if every field were known.
    ///
    /// # Errors
    /// See [`ExecutionError`].
    pub fn snapshot(&self) -> Result<Vec<Row>, ExecutionError> {
        let (plan, mut memory, mut rows) = (&*self.plan, self.memory.clone(), self.rows.clone());
        let mut latest_groups = Groups::default();
        for row in self.latest.rows() {
            match (row, &plan.grouping) {
                (Ok(Some(row)), Some(grouping)) => latest_groups.add(grouping, &row.cells, &mut memory)?,
                (Ok(Some(row)), None) => {
                    drop(rows.add(plan, &row.cells, row.record.as_deref(), &mut memory)?);
                }
                (Err(fault), _) if let (at, Fault::Value(text)) = &**fault => {
                    return Err(ExecutionError::Value(format!("{at}: {text}")));
                }
                _ => {}
            }
        }
        if let Some(grouping) = &plan.grouping {
            let groups = if plan.is_latest { &latest_groups } else { &self.groups };
            groups.census.check(&grouping.checks)?;
            let mut budget = Budget::default();
            for columns in groups.results(grouping, plan.inputs.len()) {
                let columns = columns?;
                let bytes = columns.iter().map(|value| value.bytes().len()).sum();
                let input = Input::of_columns(&columns, budget.for_next_group(bytes));
                let values = evaluate(grouping.having.as_ref(), &grouping.outputs, &input);
                check_budget(&input)?;
                if let Some(values) = values.map_err(|fault| ExecutionError::Value(fault.to_string()))? {
                    rows.add(plan, &values, None, &mut memory)?;
                }
                budget = input.budget;
            }
        }
        rows.finish(plan)
    }

    /// Returns the result, which is empty if the query is streaming. Call it once, and report [`Self::omitted`] with it.
    ///
    /// # Errors
    /// See [`ExecutionError`]. The rows that were streamed are then void.
    pub fn finish(&mut self) -> Result<Vec<Row>, ExecutionError> {
        self.check_fields()?;
        if self.plan.is_latest || self.plan.grouping.is_some() {
            self.snapshot()
        } else {
            std::mem::take(&mut self.rows).finish(&self.plan)
        }
    }
}

/// The reason why a record was not added.
enum Stop {
    Fault(Fault),
    Error(ExecutionError),
}

/// Evaluates the plan's inputs for a record, or for each element of the array that it unnests.
fn for_each_row<'a>(
    plan: &'a Plan,
    input: &Input<'a>,
    add: &mut impl FnMut(Vec<Value<'_>>) -> Result<(), ExecutionError>,
) -> Result<(), Stop> {
    let mut add_row = || {
        let values = evaluate(plan.condition.as_ref(), &plan.inputs, input).map_err(Stop::Fault)?;
        check_budget(input).and_then(|()| values.map_or(Ok(()), &mut *add)).map_err(Stop::Error)
    };
    let Some(array) = &plan.unnested else { return add_row() };
    let array = array.evaluate(input).map_err(Stop::Fault)?;
    let mut elements = arrays::elements(&array, &input.budget).map_err(|text| Stop::Fault(text.into()))?;
    elements.try_for_each(|element| {
        input.set_element(UNNESTED, element.into_owned());
        add_row()
    })
}

/// Returns the values of the expressions if the condition is true.
fn evaluate<'a>(
    condition: Option<&'a Expr>,
    exprs: &'a [Expr],
    input: &Input<'a>,
) -> Result<Option<Vec<Value<'a>>>, Fault> {
    if let Some(condition) = condition
        && condition.condition(input)? != Some(true)
    {
        return Ok(None);
    }
    let mut values = Vec::with_capacity(exprs.len());
    for expr in exprs {
        let value = expr.evaluate(input)?;
        // The caller may copy each value.
        input.budget.create(value.bytes().len());
        values.push(value);
    }
    Ok(Some(values))
}

fn check_budget(input: &Input<'_>) -> Result<(), ExecutionError> {
    if input.budget.is_exhausted() {
        Err(ExecutionError::Value(Budget::EXHAUSTED.to_owned()))
    } else {
        Ok(())
    }
}
