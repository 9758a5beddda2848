//! The meaning of a value, shared by `produce`, filters, SQL, tables and the console. A value is read exactly, or is an error.

pub mod decimal;
pub mod json;
#[cfg(test)]
mod tests;
pub mod time;

pub use decimal::{Decimal, Rounding};
pub use time::{Date, Instant, Interval, Time, TimeError};
