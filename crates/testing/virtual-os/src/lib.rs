//! A deterministic operating system for tests. It runs unmodified programs, with their threads, tokio runtimes and sockets, on
//! virtual machines inside one process. A seed decides everything that the real system leaves to chance.
//!
//! ```text
//! the program, std, tokio ── calls to the C library ─▶ c_library ─┬─▶ scheduler     threads, futexes, time
//!                                                                 ├─▶ descriptors   epoll, eventfd, files
//!                                                                 └─▶ tcp           sockets, over `machines` and their links
//! ```
//!
//! Linking this crate replaces those functions of the C library. Outside [`run`] they behave as usual. Inside, one thread runs
//! at a time, and time jumps ahead whenever all threads wait. Files are not simulated; see `docs/development/decisions/0015-simulation.md`.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod baton;
mod c_library;
mod control;
mod descriptors;
mod host;
mod machines;
mod scheduler;
mod state;
mod tcp;
#[cfg(test)]
mod tests;

pub use control::{
    Machine, Process, current_process, elapsed, open_file, run, set_preemption, settle, step_wall_clock,
};
pub use host::without_address_randomization;
pub use state::{Link, Resolver};
