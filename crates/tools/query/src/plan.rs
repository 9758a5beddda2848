//! A checked statement, in the form that an execution needs.
//!
//! ```text
//! record ─[unnest]─condition─▶ inputs ─[latest of each key]─[groups ─having─▶ outputs]─▶ distinct, order, offset, limit
//! ```

use std::cmp::Ordering;

use crate::Value;
use crate::expr::{Expr, Paths};

#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) topic: String,
    pub(crate) is_latest: bool,
    pub(crate) fields: Paths,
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
    pub(crate) offset: usize,
    pub(crate) limit: usize,
}

#[derive(Debug)]
pub(crate) struct Grouping {
    pub(crate) aggregates: Vec<Aggregate>,
    pub(crate) having: Option<Expr>,
    /// The row of a group.
    pub(crate) outputs: Vec<Expr>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Aggregate {
    pub(crate) kind: AggregateKind,
    pub(crate) is_distinct: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum AggregateKind {
    Count,
    Sum,
    Avg,
    Min,
    Max,
    /// The value below which this share of the values lies. A continuous one is interpolated between two values.
    Quantile {
        share: f64,
        is_continuous: bool,
    },
    /// Has no result. It supplies the value of the [`Self::ArgMin`] or [`Self::ArgMax`] after it.
    Argument,
    ArgMin,
    ArgMax,
}

#[derive(Clone, Copy, Debug)]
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
        let compare = |key: &SortKey| {
            let (a, b) = (&a[key.index], &b[key.index]);
            let is_reversed = if a.is_null() || b.is_null() { !key.nulls_first } else { key.is_descending };
            if is_reversed { b.total_cmp(a) } else { a.total_cmp(b) }
        };
        self.order.iter().map(compare).find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
    }
}

/// Returns the name, with a number appended if it is taken.
pub(crate) fn unique_name(name: &str, taken: &[String]) -> String {
    let mut names =
        std::iter::once(name.to_owned()).chain((2..).map(|number: u64| format!("{name}_{number}")));
    names.find(|name| !taken.contains(name)).unwrap_or_default()
}
