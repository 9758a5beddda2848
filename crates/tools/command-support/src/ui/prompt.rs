//! The confirmation prompt for destructive actions.

use std::io::{self, IsTerminal as _, Write as _};

use super::{Failure, escape};

/// Succeeds if the user answers yes. Without a terminal, `--yes` is required instead.
pub fn confirm(question: &str) -> Result<(), Failure> {
    if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return Err(Failure::usage(format!(
            "{question} Cannot ask without a terminal: pass --yes, or preview with --dry-run"
        )));
    }
    drop(write!(io::stderr(), "{} [y/N] ", escape(question)));
    let mut reply = String::new();
    let read = io::stdin().read_line(&mut reply);
    if read.is_ok() && matches!(reply.trim().to_ascii_lowercase().as_str(), "y" | "yes") {
        return Ok(());
    }
    Err(Failure::new("GIVEN_UP", "nothing was done".to_owned()))
}
