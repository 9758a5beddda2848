//! `ottla kubernetes check-config`: rejects invalid values in the chart's `config` before a pod restarts with them.

use std::process::ExitCode;

use clap::Args;
use config::{Config, Sources};

use crate::report;

#[derive(Args, Debug)]
pub(crate) struct SettingsArgs {
    /// The settings to check
    #[arg(value_name = "KEY=VALUE")]
    settings: Vec<String>,
}

/// Checks each value by itself. The rules between keys need a node's files and environment.
pub(super) fn run(args: &SettingsArgs) -> ExitCode {
    match Config::load_values(&Sources { overrides: args.settings.clone(), ..Sources::default() }) {
        Ok(_) => ExitCode::SUCCESS,
        Err(errors) => report(&errors),
    }
}
