//! `ottla serve`: loads the configuration and runs the broker until it is signalled to stop.

use std::process::ExitCode;

use clap::Args;
use config::Config;
use controller::NewTopic;
use logging::output::complain;
use server::start::StartError;

use super::ephemeral::{EphemeralBroker, parse_topic};
use super::peers::{self, Spelling};
use super::{ConfigArgs, EXIT_FAILED, EXIT_USAGE, explain_start_error, report};

#[derive(Args, Debug)]
pub(super) struct ServeArgs {
    /// Run a broker for a test: on free ports, without fsync, in a temporary directory that is deleted when the broker or its
    /// parent exits. Prints the addresses as one JSON line, and ignores configuration in the environment
    #[arg(long)]
    ephemeral: bool,
    /// With --ephemeral, create a topic before printing the addresses; repeatable
    #[arg(long = "topic", value_name = "NAME[:PARTITIONS]", requires = "ephemeral", value_parser = parse_topic)]
    topics: Vec<NewTopic>,
    /// Stop when standard input closes, so that the broker does not outlive the process that holds the pipe
    #[arg(long)]
    stop_with_stdin: bool,
    #[command(flatten)]
    config: ConfigArgs,
}

/// Like `run`, with the flags that tie a broker to its parent process.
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
    if args.ephemeral { run_ephemeral(args.config, args.topics) } else { run(args.config) }
}

fn run_ephemeral(args: ConfigArgs, topics: Vec<NewTopic>) -> ExitCode {
    let broker = match EphemeralBroker::configure(args) {
        Ok(broker) => broker,
        Err(code) => return code,
    };
    logging::init_quiet_logging();
    log_warnings(broker.config());
    exit_code(broker.run(topics))
}

pub(super) fn run(args: ConfigArgs) -> ExitCode {
    let config = match args.load() {
        Ok(config) => config,
        Err(errors) => return report(&errors),
    };
    logging::init_logging();
    if let Err(error) = peers::check(&config, Spelling::Keys) {
        complain(&format!("error: {error}"));
        return ExitCode::from(EXIT_USAGE);
    }
    run_with(config)
}

/// Like `run`, once the configuration is loaded and logging is set up.
pub(super) fn run_with(config: Config) -> ExitCode {
    log_warnings(&config);
    exit_code(server::start::run(config))
}

fn log_warnings(config: &Config) {
    if cfg!(debug_assertions) {
        tracing::warn!(
            "this build is unoptimised and not for benchmarks or production; use `cargo build --release`"
        );
    }
    for warning in config.warnings().iter().chain(config.advice()) {
        tracing::warn!("{warning}");
    }
}

fn exit_code(served: Result<(), StartError>) -> ExitCode {
    match served {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            complain(&format!("error: {}", explain_start_error(&error)));
            ExitCode::from(EXIT_FAILED)
        }
    }
}
