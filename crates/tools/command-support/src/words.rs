//! Words for times, spans, sizes, partitions and places in a log.

mod position;
mod resource;
mod spelling;

pub use client::text::{count, plural, records, size, span};
pub use position::{Position, end_of, starts_of};
pub use query::time::{iso, parse_span, parse_time};
pub use query::units::parse_size;
pub use query::units::with_units;
pub use resource::{parse_assignment, parse_partitions};
pub use spelling::misspelling_of;
