//! Words for times, spans, sizes, partitions and places in a log.

mod position;
mod resource;
mod spelling;

pub(crate) use client::text::{count, plural, size, span};
pub(crate) use position::{Position, end_of, starts_of};
pub(crate) use query::time::{iso, parse_span, parse_time};
pub(crate) use query::units::parse_size;
pub use query::units::with_units;
pub(crate) use resource::{parse_assignment, parse_partitions};
pub(crate) use spelling::misspelling_of;
