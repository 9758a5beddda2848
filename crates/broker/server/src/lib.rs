//! Wires a node together: startup and shutdown, listeners, authentication and dispatch. The features are
//! other crates, and `services.rs` lists them.

mod api_table;
mod authentication;
mod banner;
mod broker;
mod changes;
mod console;
mod diagnostics;
mod dispatch;
mod endpoints;
mod forwarding;
mod gate;
mod handlers;
pub mod http;
mod introduction;
mod services;
pub mod start;
