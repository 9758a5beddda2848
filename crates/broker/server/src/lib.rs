//! The broker, composed from the other crates. Each module uses only those listed before it in
//! `tests/layering.rs`.

pub mod authorization;
mod banner;
pub mod broker;
pub mod clock;
pub mod console;
pub mod context;
pub mod counters;
mod cruise_control;
pub(crate) use ::config;
pub(crate) use ::network::{self as net, peer};
pub mod dispatch;
pub mod fetch_session;
pub mod forwarding;
pub mod handlers;
pub mod http;
pub mod logging;
mod login;
pub mod metrics;
pub mod output;
pub mod start;
