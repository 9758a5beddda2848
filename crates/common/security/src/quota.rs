//! Client quotas: usage limits, and the throttle time for a client that exceeds them.
//!
//! Pure: the time is an argument. The arithmetic is that of Apache Kafka, so that a quota means the same here.
//!
//! ```text
//! user, client id ─────Limits──▶ quota entity and its limit
//!                                 │
//! usage of a request ──Meters──▶ rate over recent windows, or remaining tokens ──▶ throttle time
//! ```

mod limits;
mod meters;
mod samples;
mod token_bucket;

pub use limits::Limits;
pub use meters::Meters;
pub use samples::{Samples, Windows};
pub use token_bucket::TokenBucket;
