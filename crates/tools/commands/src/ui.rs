//! Command output: tables for people, and a uniform envelope for programs.

mod failure;
mod outcome;
mod output;
mod progress;
mod prompt;
mod table;
mod terminal;
pub(crate) mod yaml;

pub use failure::Failure;
pub(crate) use failure::{INCOMPATIBLE_SCHEMA, SIGHUP, SIGINT, SIGTERM};
pub use outcome::Outcome;
pub(crate) use output::Output;
pub(crate) use progress::Progress;
pub(crate) use prompt::confirm;
pub use table::{Column, col};
pub(crate) use table::{table, wide};
pub use terminal::escape;
pub(crate) use terminal::{clear_screen, is_harmless, print_stderr, write_out};

/// Exit code for a failed command.
pub(crate) const EXIT_FAILED: u8 = 1;
/// Exit code for a usage error.
pub(crate) const EXIT_USAGE: u8 = 2;
/// Exit code for a schema that the registry finds incompatible.
pub(crate) const EXIT_INCOMPATIBLE: u8 = 3;
