//! Starts a node's tasks and threads, so that no panic goes unnoticed.
//!
//! Each [`Task`] has a name and a [`Policy`]. A panic is logged and recorded in the node's [`Supervisor`], from which the metrics
//! and the health checks read it. `crates/broker/clippy.toml` forbids every other way to spawn.
//!
//! | Policy | For | After a panic |
//! |---|---|---|
//! | [`Task::critical`] | Work that holds state which the node cannot rebuild | The node stops. |
//! | [`spawn_restarting`], [`Task::restarted`] | Loops and periodic work | It runs again after a pause. |
//! | [`Task::isolated`] | One connection, request or attempt | Only that ends. |

mod restart;
mod state;
mod task;
#[cfg(test)]
mod tests;

pub use restart::{RestartPause, spawn_restarting};
pub use state::{Panics, Policy, Supervisor};
pub use task::Task;
