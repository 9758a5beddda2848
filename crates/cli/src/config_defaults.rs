//! `ottla config defaults`: prints a configuration file to use as a starting point.

use std::process::ExitCode;

use logging::output::answer;

pub(super) fn run() -> ExitCode {
    answer(&config::reference::toml())
}
