//! Sockets: listeners, connections, frames in and responses out.
//!
//! ```text
//! listener ──accept──▶ connection ──frame──▶ dispatch (stage 1, in order) ──▶ reply now
//!                          ▲                                              └─▶ reply later (stage 2)
//!                          └────────── response queue, answered in request order ◀──┘
//! ```

pub mod buffer;
pub mod compute;
pub mod connection;
pub mod counters;
pub mod creation_rates;
pub mod file_work;
pub mod frame;
pub mod limits;
pub mod listener;
pub mod memory;
pub mod newcomers;
pub mod peer;
pub mod port_holder;
pub mod response;
pub mod stream;
pub mod task;
pub mod tls;
mod unsent;
pub mod watchdog;
pub mod web;
