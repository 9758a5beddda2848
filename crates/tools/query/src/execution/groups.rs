//! `group by` and the aggregates.

use std::cmp::Ordering;

use super::keys::Keys;
use super::memory::{ExecutionError, Memory, Purpose, size_of_values};
use crate::Value;
use crate::plan::{AggregateKind, Grouping};
use crate::value::{Fixed, Number};

#[derive(Debug, Default)]
pub(super) struct Groups {
    keys: Keys,
    /// The states of the first group's aggregates, then those of the second, and so on.
    states: Vec<State>,
    /// For aggregates with `distinct`: the index of the state, and a value that it has counted.
    distinct: Keys,
}

#[derive(Debug)]
enum State {
    Count(i64),
    Sum(Sum),
    Extreme(Value<'static>),
    /// The extreme value, and the argument of its record.
    ArgExtreme(Box<[Value<'static>; 2]>),
    /// All numbers and times, for a quantile.
    Values(Vec<Value<'static>>),
}

#[derive(Debug, Default)]
struct Sum {
    count: u64,
    /// Wide, so that an overflow does not depend on the order of the records.
    integers: i128,
    /// `None` if there are no decimals. Those that do not fit are added to `floats`.
    decimals: Option<Fixed>,
    floats: f64,
    /// The rounding errors of `floats` (Neumaier's summation).
    error: f64,
    has_floats: bool,
}

impl Groups {
    /// Adds a record's aggregate arguments, which are followed by its keys.
    pub(super) fn add(
        &mut self,
        grouping: &Grouping,
        values: &[Value<'_>],
        memory: &mut Memory,
    ) -> Result<(), ExecutionError> {
        let (arguments, key) = values.split_at(grouping.aggregates.len());
        let (group, is_new) = self.keys.insert(key, memory, Purpose::Groups)?;
        if is_new {
            self.states.extend(grouping.aggregates.iter().map(|aggregate| State::new(aggregate.kind)));
            memory.take(arguments.len() * size_of::<State>(), Purpose::Groups)?;
        }
        for (at, (aggregate, value)) in grouping.aggregates.iter().zip(arguments).enumerate() {
            let index = group * arguments.len() + at;
            let tagged = || [Value::Int(index as i64), value.borrowed()];
            if !value.is_null()
                && (!aggregate.is_distinct || self.distinct.insert(&tagged(), memory, Purpose::Distinct)?.1)
            {
                self.states[index].add(aggregate.kind, value, &arguments[..at], memory)?;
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
                    Some(state) => state.result(aggregate.kind),
                    None if aggregate.kind == AggregateKind::Count => Ok(Value::Int(0)),
                    None => Ok(Value::Null),
                }
            });
            results.chain(self.keys.get(group).iter().map(|key| Ok(key.borrowed()))).collect()
        })
    }
}

impl State {
    fn new(kind: AggregateKind) -> Self {
        match kind {
            AggregateKind::Count | AggregateKind::Argument => Self::Count(0),
            AggregateKind::ArgMin | AggregateKind::ArgMax => {
                Self::ArgExtreme(Box::new([Value::Null, Value::Null]))
            }
            AggregateKind::Quantile { .. } => Self::Values(Vec::new()),
            AggregateKind::Sum | AggregateKind::Avg => Self::Sum(Sum::default()),
            AggregateKind::Min | AggregateKind::Max => Self::Extreme(Value::Null),
        }
    }

    /// `before` has the arguments of the earlier aggregates.
    fn add(
        &mut self,
        kind: AggregateKind,
        value: &Value<'_>,
        before: &[Value<'_>],
        memory: &mut Memory,
    ) -> Result<(), ExecutionError> {
        match self {
            Self::Count(count) => *count += 1,
            Self::Sum(sum) => value.to_number().into_iter().for_each(|number| sum.add(number)),
            Self::Values(values) => {
                let kept = if value.is_time() {
                    Some(value.borrowed().into_owned())
                } else {
                    value.to_number().map(Value::from)
                };
                // Doubled, for the spare room of the vector.
                memory.take(2 * size_of_values(kept.as_slice()), Purpose::Quantiles)?;
                values.extend(kept);
            }
            Self::ArgExtreme(best) => {
                let Some(argument) = before.last().filter(|argument| !argument.is_null()) else {
                    return Ok(());
                };
                let better = if kind == AggregateKind::ArgMin { Ordering::Less } else { Ordering::Greater };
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
                let better = if kind == AggregateKind::Min { Ordering::Less } else { Ordering::Greater };
                if best.is_null() || value.total_cmp(best) == better {
                    memory.release(size_of_values(std::slice::from_ref(best)));
                    memory.take(size_of_values(std::slice::from_ref(value)), Purpose::Groups)?;
                    *best = value.borrowed().into_owned();
                }
            }
        }
        Ok(())
    }

    fn result(&self, kind: AggregateKind) -> Result<Value<'_>, ExecutionError> {
        Ok(match self {
            Self::Count(count) => Value::Int(*count),
            Self::Extreme(best) => best.borrowed(),
            Self::ArgExtreme(best) => best[1].borrowed(),
            Self::Values(values) => quantile(values, kind).unwrap_or(Value::Null),
            Self::Sum(sum) if sum.count == 0 => Value::Null,
            Self::Sum(sum) if kind == AggregateKind::Avg => Value::float(sum.total() / sum.count as f64),
            Self::Sum(sum) if sum.has_floats => Value::float(sum.total()),
            Self::Sum(sum @ Sum { decimals: Some(decimals), .. }) => {
                let exact = decimals.aligned(Fixed::new(sum.integers, 0), i128::checked_add);
                exact.map_or_else(|| Number::Float(sum.total()), Number::Decimal).into()
            }
            Self::Sum(sum) => Value::Int(sum.integers.try_into().map_err(|_| {
                ExecutionError::Value("integer overflow in sum(): cast its argument as real".to_owned())
            })?),
        })
    }
}

fn quantile<'a>(values: &'a [Value<'static>], kind: AggregateKind) -> Option<Value<'a>> {
    let AggregateKind::Quantile { share, is_continuous } = kind else { return None };
    let (count, last) = (values.len() as f64, values.len().checked_sub(1)?);
    let rank = if is_continuous {
        share * last as f64
    } else {
        (count - (count - share * count).floor()).max(1.0) - 1.0
    };
    let mut sorted: Vec<_> = values.iter().collect();
    let (_, low, above) = sorted.select_nth_unstable_by((rank as usize).min(last), |a, b| a.total_cmp(b));
    if !is_continuous {
        return Some(low.borrowed());
    }
    let high = above.iter().min_by(|a, b| a.total_cmp(b)).unwrap_or(low);
    if low.is_time() {
        let (low, high) = (low.to_time_ns()?, high.to_time_ns()?);
        return Some(Value::time_ns(
            low.saturating_add((high.saturating_sub(low) as f64 * rank.fract()) as i128),
        ));
    }
    let (low, high) = (low.to_number()?.to_f64(), high.to_number()?.to_f64());
    Some(Value::float(if rank.fract() == 0.0 { low } else { low + (high - low) * rank.fract() }))
}

impl Sum {
    fn add(&mut self, number: Number) {
        self.count += 1;
        match number {
            Number::Int(number) => self.integers += i128::from(number),
            Number::Decimal(number)
                if let Some(sum) = self.decimals.unwrap_or_default().aligned(number, i128::checked_add) =>
            {
                self.decimals = Some(sum);
            }
            Number::Float(_) | Number::Decimal(_) => {
                let number = number.to_f64();
                let (old, sum) = (self.floats, self.floats + number);
                if sum.is_finite() {
                    self.error +=
                        if old.abs() >= number.abs() { (old - sum) + number } else { (number - sum) + old };
                }
                (self.floats, self.has_floats) = (sum, true);
            }
        }
    }

    fn total(&self) -> f64 {
        self.integers as f64 + self.decimals.map_or(0.0, Fixed::to_f64) + self.floats + self.error
    }
}
