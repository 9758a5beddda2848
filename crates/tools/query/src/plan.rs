//! A checked statement, in the form that an execution needs.
//!
//! ```text
//! record ─[unnest]─condition─▶ inputs ─[latest of each key]─[groups ─having─▶ outputs]─▶ distinct, order, offset, limit
//! ```

use std::cmp::Ordering;

use crate::expr::{Expr, Paths};
use crate::{Bounds, Value};

#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) topic: String,
    pub(crate) is_latest: bool,
    pub(crate) fields: Paths,
    /// The paths that no record may have, because the statement uses an alias of that name before the select list.
    pub(crate) shadowed: Vec<usize>,
    pub(crate) bounds: Bounds,
    /// The array for each of whose elements a record counts once.
    pub(crate) unnested: Option<Expr>,
    pub(crate) condition: Option<Expr>,
    /// The values computed for each record. With `grouping`, they are the aggregates' arguments followed by the
    /// keys. Otherwise they are the row.
    pub(crate) inputs: Vec<Expr>,
    pub(crate) grouping: Option<Grouping>,
    /// The names of the first values of a row. Any further ones are only for sorting.
    pub(crate) columns: Vec<String>,
    /// The index of the column `*`.
    pub(crate) star: Option<usize>,
    pub(crate) is_distinct: bool,
    /// Ends with keys that break ties, so that the result does not depend on the order in which partitions are read.
    pub(crate) order: Vec<SortKey>,
    pub(crate) checks: Vec<Check>,
    pub(crate) offset: usize,
    pub(crate) limit: usize,
}

#[derive(Debug)]
pub(crate) struct Grouping {
    pub(crate) aggregates: Vec<Aggregate>,
    pub(crate) having: Option<Expr>,
    /// The row of a group.
    pub(crate) outputs: Vec<Expr>,
    /// The checks of the aggregates' arguments and of the keys.
    pub(crate) checks: Vec<Check>,
}

/// A column whose values come from the records as they are, and are grouped or ordered.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Check {
    pub(crate) index: usize,
    pub(crate) is_ordered: bool,
    /// Whether the column is a whole key, value or header, whose JSON and bytes count as text.
    pub(crate) is_part: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Aggregate {
    pub(crate) kind: AggregateKind,
    pub(crate) is_distinct: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum AggregateKind {
    Count,
    Sum,
    Avg,
    Stddev,
    Min,
    Max,
    /// The value below which this share of the values lies. A continuous one is interpolated between two values.
    Quantile {
        share: f64,
        is_continuous: bool,
    },
    /// `string_agg`. The keys of its order are the arguments before it.
    Join {
        separator: String,
        order: Vec<SortKey>,
    },
    /// Has no result. It supplies a value to the [`Self::ArgMin`], [`Self::ArgMax`] or [`Self::Join`] after it.
    Argument,
    ArgMin,
    ArgMax,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct SortKey {
    /// The index in the row.
    pub(crate) index: usize,
    pub(crate) is_descending: bool,
    pub(crate) nulls_first: bool,
    /// Whether the key was added to those of the statement.
    pub(crate) is_tie_breaker: bool,
}

impl Plan {
    pub(crate) fn is_streaming(&self) -> bool {
        !self.is_latest && self.grouping.is_none() && self.order.is_empty()
    }

    pub(crate) fn is_whole_records(&self) -> bool {
        self.star.is_some() && self.columns.len() == 1 && !self.is_distinct && self.grouping.is_none()
    }

    /// Returns the number of rows up to the last one of the result.
    pub(crate) fn end(&self) -> usize {
        self.offset.saturating_add(self.limit)
    }

    pub(crate) fn compare_rows(&self, a: &[Value<'_>], b: &[Value<'_>]) -> Ordering {
        compare_rows(&self.order, a, b)
    }
}

pub(crate) fn compare_rows(order: &[SortKey], a: &[Value<'_>], b: &[Value<'_>]) -> Ordering {
    let compare = |key: &SortKey| {
        let (a, b) = (&a[key.index], &b[key.index]);
        let is_reversed = if a.is_null() || b.is_null() { !key.nulls_first } else { key.is_descending };
        if is_reversed { b.total_cmp(a) } else { a.total_cmp(b) }
    };
    order.iter().map(compare).find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

/// Returns the name, with a number appended if it is taken.
pub(crate) fn unique_name(name: &str, taken: &[String]) -> String {
    let mut names =
        std::iter::once(name.to_owned()).chain((2..).map(|number: u64| format!("{name}_{number}")));
    names.find(|name| !taken.contains(name)).unwrap_or_default()
}

pub(crate) fn ambiguous_alias(name: &str) -> String {
    format!("{name} is both an alias and a field: rename the alias, or write _value.{name} for the field")
}
