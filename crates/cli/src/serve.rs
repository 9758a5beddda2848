//! `ottla serve`: loads the configuration and runs the broker until it is signalled to stop.

use std::process::ExitCode;

use clap::Args;
use config::Config;
use logging::output::complain;

use super::{ConfigArgs, EXIT_FAILED, explain_start_error, report};

#[derive(Args, Debug)]
pub(super) struct ServeArgs {
    /// Stop when standard input closes, so that the broker does not outlive its parent process
    #[arg(long, hide = true)]
    stop_with_stdin: bool,
    #[command(flatten)]
    config: ConfigArgs,
}

/// Like `run`, but with `--stop-with-stdin` also stops when standard input closes.
pub(super) fn run_as_child(args: ServeArgs) -> ExitCode {
    if args.stop_with_stdin {
        std::thread::spawn(|| {
            drop(std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink()));
            // Trigger the normal graceful shutdown.
            if let Err(error) = platform::process::terminate_self() {
                tracing::error!(%error, "failed to stop after standard input closed");
            }
        });
    }
    run(args.config)
}

pub(super) fn run(args: ConfigArgs) -> ExitCode {
    let config = match args.load() {
        Ok(config) => config,
        Err(errors) => return report(&errors),
    };
    logging::init_logging();
    run_with(config)
}

/// Like `run`, once the configuration is loaded and logging is set up.
pub(super) fn run_with(config: Config) -> ExitCode {
    for warning in config.warnings().iter().chain(config.advice()) {
        tracing::warn!("{warning}");
    }
    match server::start::run(config) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            complain(&format!("error: {}", explain_start_error(&error)));
            ExitCode::from(EXIT_FAILED)
        }
    }
}
