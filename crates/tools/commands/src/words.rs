//! Words for times, spans, sizes, partitions and places in a log.

mod position;
mod resource;
mod spelling;
mod units;

pub(crate) use client::text::{count, plural, size, span};
pub(crate) use position::{Position, end_of, starts_of};
pub(crate) use query::time::{iso, parse_span, parse_time};
pub(crate) use resource::{parse_assignment, parse_partitions};
pub(crate) use spelling::misspelling_of;
pub(crate) use units::parse_size;
pub use units::with_units;
