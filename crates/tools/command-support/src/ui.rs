//! Command output: tables for people, and a uniform envelope for programs.

mod failure;
mod outcome;
mod output;
mod progress;
mod prompt;
mod table;
mod terminal;
pub mod yaml;

pub use failure::Failure;
pub use failure::{INCOMPATIBLE_SCHEMA, SIGHUP, SIGINT, SIGTERM};
pub use outcome::Outcome;
pub use output::Output;
pub use progress::Progress;
pub use prompt::confirm;
pub use table::{Column, col};
pub use table::{table, wide};
pub use terminal::escape;
pub use terminal::{clear_screen, is_harmless, print_stderr, write_out};

/// Exit code for a failed command.
pub const EXIT_FAILED: u8 = 1;
/// Exit code for a usage error.
pub const EXIT_USAGE: u8 = 2;
/// Exit code for a schema that the registry finds incompatible.
pub const EXIT_INCOMPATIBLE: u8 = 3;
