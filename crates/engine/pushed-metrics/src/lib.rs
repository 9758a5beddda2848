//! Client telemetry (KIP-714): the metric subscriptions, and the latest metrics that each client has pushed.
//!
//! ```text
//! client ──GetTelemetrySubscriptions──▶ subscription: which metrics, how often
//!        ──PushTelemetry, compressed──▶ decode (bounded) ──▶ latest push per client ──▶ scraper
//! ```
//!
//! Pure: no clock, no lock, no I/O.

mod otlp;
mod protobuf;
mod receiver;
mod subscription;

pub use otlp::{Attribute, Point, Pushed, decode};
pub use receiver::{Caller, Client, Push, Receiver, Subscribed};
pub use subscription::{Details, Subscription};
