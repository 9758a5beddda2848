//! The partitions, offsets and times outside of which a condition cannot be true.

use std::collections::BTreeSet;
use std::ops::Range;

use values::Instant;
use values::time::{MILLISECOND_NS, unix_unit_ns};

use crate::Value;
use crate::expr::{Comparison, Expr, Op, Part};

/// A larger number that is compared with the timestamp does not count milliseconds.
const MILLISECONDS_END: i64 = 10_000_000_000_000;
const ALL: Range<i64> = i64::MIN..i64::MAX;

/// Bounds are conservative: the condition must still be evaluated for each record within them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The partitions to read, or `None` for all in `partition_range`. See [`Self::has_partition`].
    pub partitions: Option<BTreeSet<i32>>,
    pub partition_range: Range<i64>,
    pub offsets: Range<i64>,
    /// Milliseconds since the epoch. Timestamps can be out of order, so `times.end` does not end a partition.
    pub times: Range<i64>,
}

impl Default for Bounds {
    /// Includes every record.
    fn default() -> Self {
        Self { partitions: None, partition_range: ALL, offsets: 0..i64::MAX, times: ALL }
    }
}

impl Bounds {
    pub fn has_partition(&self, partition: i32) -> bool {
        self.partition_range.contains(&partition.into())
            && self.partitions.as_ref().is_none_or(|partitions| partitions.contains(&partition))
    }

    /// Returns the bounds of the records that are within both.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        let overlap = |a: Range<i64>, b: Range<i64>| a.start.max(b.start)..a.end.min(b.end);
        let partitions = match (self.partitions, other.partitions) {
            (Some(a), Some(b)) => Some(&a & &b),
            (a, b) => a.or(b),
        };
        Self {
            partitions,
            partition_range: overlap(self.partition_range, other.partition_range),
            offsets: overlap(self.offsets, other.offsets),
            times: overlap(self.times, other.times),
        }
    }

    /// Returns bounds that include the records of both.
    fn or(self, other: Self) -> Self {
        let hull = |a: Range<i64>, b: Range<i64>| a.start.min(b.start)..a.end.max(b.end);
        let partitions = self.partitions.zip(other.partitions).map(|(mut a, b)| {
            a.extend(b);
            a
        });
        Self {
            partitions,
            partition_range: hull(self.partition_range, other.partition_range),
            offsets: hull(self.offsets, other.offsets),
            times: hull(self.times, other.times),
        }
    }

    /// Returns the bounds of the records for which a condition can be true.
    pub(crate) fn of(condition: &Expr) -> Self {
        let Expr::Call(op, operands) = condition else { return Self::default() };
        let found = match (op, &operands[..]) {
            (Op::And, _) => operands.iter().map(Self::of).reduce(Self::and),
            (Op::Or, _) => operands.iter().map(Self::of).reduce(Self::or),
            (Op::Compare(how), [a, b]) => {
                Some(Self::compared(a, *how, b).and(Self::compared(b, mirror(*how), a)))
            }
            (Op::Between, [a, low, high]) => {
                let from = Self::compared(a, Comparison::GreaterOrEqual, low);
                Some(from.and(Self::compared(a, Comparison::LessOrEqual, high)))
            }
            (Op::In { .. }, [a, list @ ..]) => {
                list.iter().map(|item| Self::compared(a, Comparison::Equal, item)).reduce(Self::or)
            }
            _ => None,
        };
        found.unwrap_or_default()
    }

    fn compared(a: &Expr, how: Comparison, b: &Expr) -> Self {
        let all = Self::default();
        let (Expr::Part(part), Expr::Literal(literal)) = (a, b) else { return all };
        let is_ms = |number: i64| {
            number < MILLISECONDS_END && unix_unit_ns(number.into()).is_none_or(|unit| unit == MILLISECOND_NS)
        };
        let number = match literal {
            Value::Int(number) if *part != Part::Time || is_ms(*number) => *number,
            _ if *part == Part::Time
                && literal.is_time()
                && let Ok(instant) = literal.instant()
                && Instant::from_ms(instant.ms()) == instant =>
            {
                instant.ms()
            }
            _ => return all,
        };
        let range = match (how, number.checked_add(1)) {
            (Comparison::NotEqual, _) | (_, None) => return all,
            (Comparison::Equal, Some(next)) => number..next,
            (Comparison::Less, _) => ALL.start..number,
            (Comparison::LessOrEqual, Some(next)) => ALL.start..next,
            (Comparison::Greater, Some(next)) => next..ALL.end,
            (Comparison::GreaterOrEqual, _) => number..ALL.end,
        };
        match part {
            Part::Partition if how == Comparison::Equal => Self {
                partitions: Some(i32::try_from(number).into_iter().collect()),
                partition_range: range,
                ..all
            },
            Part::Partition => Self { partition_range: range, ..all },
            Part::Offset => Self { offsets: range.start.max(0)..range.end.max(0), ..all },
            Part::Time => Self { times: range, ..all },
            _ => all,
        }
    }
}

/// Returns the comparison with its operands swapped.
fn mirror(how: Comparison) -> Comparison {
    match how {
        Comparison::Equal | Comparison::NotEqual => how,
        Comparison::Less => Comparison::Greater,
        Comparison::LessOrEqual => Comparison::GreaterOrEqual,
        Comparison::Greater => Comparison::Less,
        Comparison::GreaterOrEqual => Comparison::LessOrEqual,
    }
}
