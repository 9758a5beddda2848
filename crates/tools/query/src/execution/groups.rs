//! `group by` and the aggregates.

use std::cmp::Ordering;

use values::{Decimal, Instant, Interval, Rounding};

use super::census::Census;
use super::keys::Keys;
use super::memory::{ExecutionError, Memory, Purpose, size_of_values};
use super::sum::{Spread, Sum};
use crate::Value;
use crate::expr::calendar::like;
use crate::plan::{AggregateKind, Grouping, compare_rows};
use crate::value::time_in;

#[derive(Debug, Default)]
pub(super) struct Groups {
    keys: Keys,
    /// The states of the first group's aggregates, then those of the second, and so on.
    states: Vec<State>,
    /// For aggregates with `distinct`: the index of the state, and a value that it has counted.
    distinct: Keys,
    pub(super) census: Census,
}

#[derive(Debug)]
enum State {
    Count(i64),
    Sum(Sum),
    Spread(Spread),
    Extreme(Value<'static>),
    /// The extreme value, and the argument of its record.
    ArgExtreme(Box<[Value<'static>; 2]>),
    /// All values for a quantile. For `string_agg`, each text follows its sort keys.
    Values(Vec<Value<'static>>),
}

impl Groups {
    /// Adds a record's aggregate arguments, which are followed by its keys.
    pub(super) fn add(
        &mut self,
        grouping: &Grouping,
        values: &[Value<'_>],
        memory: &mut Memory,
    ) -> Result<(), ExecutionError> {
        self.census.add(&grouping.checks, values);
        let (arguments, key) = values.split_at(grouping.aggregates.len());
        let (group, is_new) = self.keys.insert(key, memory, Purpose::Groups)?;
        if is_new {
            self.states.extend(grouping.aggregates.iter().map(|aggregate| State::new(&aggregate.kind)));
            memory.take(arguments.len() * size_of::<State>(), Purpose::Groups)?;
        }
        for (at, (aggregate, value)) in grouping.aggregates.iter().zip(arguments).enumerate() {
            let index = group * arguments.len() + at;
            let tagged = || [Value::Int(index as i64), value.borrowed()];
            if !value.is_null()
                && (!aggregate.is_distinct || self.distinct.insert(&tagged(), memory, Purpose::Distinct)?.1)
            {
                self.states[index].add(&aggregate.kind, value, &arguments[..at], memory)?;
            }
        }
        Ok(())
    }

    /// Returns each group's aggregates, followed by its keys, which together are `width` values.
    pub(super) fn results<'a>(
        &'a self,
        grouping: &'a Grouping,
        width: usize,
    ) -> impl Iterator<Item = Result<Vec<Value<'a>>, ExecutionError>> {
        let aggregates = &grouping.aggregates;
        // Without `group by`, there is one group even if there are no records.
        let count = if width == aggregates.len() { 1 } else { self.keys.len() };
        (0..count).map(move |group| {
            let results = aggregates.iter().enumerate().map(|(at, aggregate)| {
                match self.states.get(group * aggregates.len() + at) {
                    Some(state) => state.result(&aggregate.kind).map_err(ExecutionError::Value),
                    None if aggregate.kind == AggregateKind::Count => Ok(Value::Int(0)),
                    None => Ok(Value::Null),
                }
            });
            results.chain(self.keys.get(group).iter().map(|key| Ok(key.borrowed()))).collect()
        })
    }
}

impl State {
    fn new(kind: &AggregateKind) -> Self {
        match kind {
            AggregateKind::Count | AggregateKind::Argument => Self::Count(0),
            AggregateKind::ArgMin | AggregateKind::ArgMax => {
                Self::ArgExtreme(Box::new([Value::Null, Value::Null]))
            }
            AggregateKind::Quantile { .. } | AggregateKind::Join { .. } => Self::Values(Vec::new()),
            AggregateKind::Stddev => Self::Spread(Spread::default()),
            AggregateKind::Sum | AggregateKind::Avg => Self::Sum(Sum::default()),
            AggregateKind::Min | AggregateKind::Max => Self::Extreme(Value::Null),
        }
    }

    /// `before` has the arguments of the earlier aggregates.
    fn add(
        &mut self,
        kind: &AggregateKind,
        value: &Value<'_>,
        before: &[Value<'_>],
        memory: &mut Memory,
    ) -> Result<(), ExecutionError> {
        match self {
            Self::Count(count) => *count += 1,
            Self::Sum(sum) => sum.add(value).map_err(ExecutionError::Value)?,
            Self::Spread(spread) => spread.add(value.float().map_err(ExecutionError::Value)?),
            Self::Values(values) => {
                let start = values.len();
                match kind {
                    AggregateKind::Join { order, separator } => {
                        memory.take(separator.len(), Purpose::Quantiles)?;
                        values.extend(
                            before[before.len() - order.len()..]
                                .iter()
                                .map(|key| key.borrowed().into_owned()),
                        );
                        values.push(value.borrowed().into_owned());
                    }
                    AggregateKind::Quantile { is_continuous: true, .. } => {
                        values.push(measurable(value).map_err(ExecutionError::Value)?);
                    }
                    _ => values.push(value.borrowed().into_owned()),
                }
                // Doubled, for the spare room of the vector.
                memory.take(2 * size_of_values(&values[start..]), Purpose::Quantiles)?;
            }
            Self::ArgExtreme(best) => {
                let Some(argument) = before.last().filter(|argument| !argument.is_null()) else {
                    return Ok(());
                };
                let better = if *kind == AggregateKind::ArgMin { Ordering::Less } else { Ordering::Greater };
                // The argument breaks ties, so that the result does not depend on the order of the records.
                if best[0].is_null()
                    || value.total_cmp(&best[0]).then_with(|| argument.total_cmp(&best[1])) == better
                {
                    memory.release(if best[0].is_null() { 0 } else { size_of_values(&**best) });
                    **best = [value.borrowed().into_owned(), argument.borrowed().into_owned()];
                    memory.take(size_of_values(&**best), Purpose::Groups)?;
                }
            }
            Self::Extreme(best) => {
                let better = if *kind == AggregateKind::Min { Ordering::Less } else { Ordering::Greater };
                if best.is_null() || value.total_cmp(best) == better {
                    memory.release(size_of_values(std::slice::from_ref(best)));
                    memory.take(size_of_values(std::slice::from_ref(value)), Purpose::Groups)?;
                    *best = value.borrowed().into_owned();
                }
            }
        }
        Ok(())
    }

    fn result(&self, kind: &AggregateKind) -> Result<Value<'_>, String> {
        Ok(match (self, kind) {
            (Self::Count(count), _) => Value::Int(*count),
            (Self::Extreme(best), _) => best.borrowed(),
            (Self::ArgExtreme(best), _) => best[1].borrowed(),
            (Self::Sum(sum), AggregateKind::Avg) => sum.average()?,
            (Self::Sum(sum), _) => sum.total()?,
            (Self::Spread(spread), _) => spread.deviation(),
            (Self::Values(values), AggregateKind::Join { separator, order }) if !values.is_empty() => {
                let mut rows: Vec<_> = values.chunks(order.len() + 1).collect();
                rows.sort_by(|a, b| compare_rows(order, a, b));
                Value::text(
                    rows.iter().map(|row| row[order.len()].varchar()).collect::<Vec<_>>().join(separator),
                )
            }
            (Self::Values(values), AggregateKind::Quantile { share, is_continuous })
                if !values.is_empty() =>
            {
                quantile(values, *share, *is_continuous)?
            }
            (Self::Values(_), _) => Value::Null,
        })
    }
}

/// Converts a value to one that can be interpolated.
fn measurable(value: &Value<'_>) -> Result<Value<'static>, String> {
    match value {
        Value::Text(text) if let Some(time) = time_in(text) => Ok(like(time, time.instant())),
        _ if value.is_number() || value.is_time() || matches!(value, Value::Interval(_)) => {
            Ok(value.borrowed().into_owned())
        }
        _ => Err(format!(
            "{} is no number or time for a quantile: write x::double, or use quantile_disc()",
            value.shown()
        )),
    }
}

fn quantile<'a>(values: &'a [Value<'static>], share: f64, is_continuous: bool) -> Result<Value<'a>, String> {
    let count = values.len() as f64;
    let last = values.len() - 1;
    let rank = if is_continuous {
        share * last as f64
    } else {
        // The rounding error of the product must not reach the next value.
        (share * count * (1.0 - 2.0 * f64::EPSILON)).ceil().max(1.0) - 1.0
    };
    let mut sorted: Vec<_> = values.iter().collect();
    let (_, low, above) = sorted.select_nth_unstable_by((rank as usize).min(last), |a, b| a.total_cmp(b));
    if !is_continuous {
        return Ok(low.borrowed());
    }
    let high = above.iter().min_by(|a, b| a.total_cmp(b)).filter(|_| rank.fract() != 0.0).unwrap_or(low);
    interpolate(low, high, rank.fract())
}

fn interpolate(low: &Value<'_>, high: &Value<'_>, share: f64) -> Result<Value<'static>, String> {
    let between = |low: i128, high: i128, unit: i128| {
        low + ((high.saturating_sub(low) / unit) as f64 * share).round() as i128 * unit
    };
    let out_of_range = || "a quantile is out of range".to_owned();
    match (low, high) {
        (Value::Interval(low), Value::Interval(high)) => {
            let end = Instant::from_ns(between(low.length_ns(), high.length_ns(), 1000));
            end.and_then(|end| Interval::between(Instant::default(), end))
                .map(Value::from)
                .ok_or_else(out_of_range)
        }
        _ if low.is_time() => {
            let time = low.time()?;
            let instant = Instant::from_ns(between(time.instant().ns(), high.instant()?.ns(), 1000));
            Ok(like(time, instant.ok_or_else(out_of_range)?))
        }
        // As in DuckDB, the result keeps the scale, and is rounded toward zero.
        (Value::Decimal(low), Value::Decimal(high))
            if let Some((low, high)) = Decimal::parse(low).zip(Decimal::parse(high))
                && let Some(distance) = high.checked_sub(low)
                && let Some(step) = Decimal::from_f64(share)
                    .and_then(|share| share.round(9, Rounding::Nearest)?.checked_mul(distance))
                && let Some(exact) = low
                    .checked_add(step)
                    .and_then(|it| it.round(distance.scale().cast_signed(), Rounding::TowardZero)) =>
        {
            Ok(exact.into())
        }
        _ if share == 0.0 => low.float().map(Value::Float),
        _ => Ok(Value::Float(low.float()? * (1.0 - share) + high.float()? * share)),
    }
}
