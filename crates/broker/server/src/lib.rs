//! Wires a node together: startup and shutdown, listeners and dispatch. The features are
//! other crates, and `services.rs` lists them.

mod api_table;
mod banner;
mod broker;
mod console;
mod cost;
mod diagnostics;
mod dispatch;
mod forwarding;
mod handlers;
mod introduction;
mod own_client;
mod rest_api;
mod services;
pub mod start;

pub use http_listeners::bind::HttpBindError;
