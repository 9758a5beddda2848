//! Words for times, spans, sizes, partitions and places in a log.

mod position;
mod resource;
mod time;

pub(crate) use client::text::{count, plural, size, span};
pub(crate) use position::{Position, end_of, starts_of};
pub(crate) use resource::{parse_assignment, parse_partitions};
pub(crate) use time::{iso, parse_span, parse_time};
