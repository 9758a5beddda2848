//! The two kinds of time, as distinct types so that mixing them does not compile. Nothing here reads a clock.
//!
//! - [`Monotonic`]: for timeouts and intervals. It never jumps, and it is meaningless to another process.
//! - [`model::Millis`]: wall-clock time, for timestamps that are stored or sent. An operator or NTP can step it in either direction.
//! - [`Now`]: a reading of both clocks, for code that needs both.
//! - [`ClockSteps`]: keeps a step of the wall clock from expiring stored data early.

mod readings;
mod steps;

pub use readings::{Monotonic, Now};
pub use steps::ClockSteps;
