//! Instants, dates and intervals, in the proleptic Gregorian calendar.

mod calendar;
mod interval;
mod spelling;

pub use calendar::{DAY_NS, Date, Instant, MICROSECOND_NS, MILLISECOND_NS, SECOND_NS, unix_unit_ns};
pub use interval::Interval;
pub use spelling::{Time, TimeError};
