//! `ottla docker`: the container image's entry point. Replaces the start scripts of `apache/kafka`,
//! `confluentinc/cp-kafka` and `bitnami/kafka`, and needs no shell.
//!
//! - `NAME=VALUE` arguments are environment variables.
//! - These override the defaults, in order: the container's defaults, a mounted `server.properties`, and
//!   `KAFKA_…` variables. They are merged: a variable overrides only its own key in a mounted file.
//! - The variables that are not configuration keys are listed in `config/src/image/variables.rs`.

mod commands;
mod data_dir;
mod format;
pub(super) mod launcher;
mod mounts;
mod sources;

use std::path::Path;
use std::process::ExitCode;

use config::{BROKER, Config, ImageVariables};
use logging::output::complain;

use super::peers::{self, Spelling};
use super::{EXIT_FAILED, EXIT_USAGE, report, serve};
use data_dir::DataDirs;

/// Returns whether the program was invoked under the name of the image's script.
pub(super) fn is_called_as_script(program: &Path) -> bool {
    let mut names = program.components().rev().map(|part| part.as_os_str());
    names.next().is_some_and(|name| name == "run") && names.next().is_some_and(|name| name == "docker")
}

pub(super) fn run(arguments: &[String]) -> ExitCode {
    let data_dirs = DataDirs::inspect();
    let (config, variables) = match load(arguments, &data_dirs) {
        Ok(loaded) => loaded,
        Err(code) => return code,
    };
    logging::init_logging();
    set_log_levels(&variables);
    mounts::log_skipped_init_scripts();
    if let Some(unused) = data_dirs.overlooked(&config) {
        tracing::warn!(
            unused,
            log_dirs = ?config.log_dirs(),
            "a directory with a volume or a cluster is not used; to use it, move the data there or set KAFKA_LOG_DIRS"
        );
    }
    let prefix = if variables.get("KAFKA_CFG_ZOOKEEPER_CONNECT").is_some() { "KAFKA_CFG_" } else { "KAFKA_" };
    if let Err(error) = peers::check(&config, Spelling::Variables(prefix)) {
        complain(&format!("error: {error}"));
        return ExitCode::from(EXIT_USAGE);
    }
    if let Err(error) = mounts::check_owners(&config, &data_dirs)
        .and_then(|()| format::format_directories(&config, &variables))
    {
        complain(&format!("error: {error}"));
        return ExitCode::from(EXIT_FAILED);
    }
    serve::run_with(config)
}

/// Loads the container's configuration. Prints any errors and returns the exit code.
fn load(arguments: &[String], data_dirs: &DataDirs) -> Result<(Config, ImageVariables), ExitCode> {
    let usage = |error: &str| {
        complain(&format!("error: {error}"));
        ExitCode::from(EXIT_USAGE)
    };
    let mut environment = super::environment();
    for argument in arguments {
        let Some((name, value)) = argument.split_once('=').filter(|(name, _)| !name.is_empty()) else {
            return Err(usage(&format!(
                "{argument}: arguments are environment variables, written as NAME=VALUE"
            )));
        };
        environment.retain(|(known, _)| known != name);
        environment.push((name.to_owned(), value.to_owned()));
    }
    let read = |environment: &[(String, String)]| {
        ImageVariables::read(environment).map_err(|errors| report(&errors))
    };
    commands::assign_outputs(&read(&environment)?, &mut environment).map_err(|error| usage(&error))?;
    let variables = read(&environment)?;
    let sources = sources::sources(environment, &variables, &|path| path.exists(), data_dirs.choose());
    let config = Config::load(&sources).map_err(|errors| report(&errors))?;
    data_dirs.check(&config).map_err(|error| usage(&error))?;
    if !config.has_role(BROKER) && variables.get("KAFKA_ADVERTISED_LISTENERS").is_some() {
        return Err(usage("KAFKA_ADVERTISED_LISTENERS is not supported on a KRaft controller."));
    }
    Ok((config, variables))
}

/// Applies the log4j variables. The names of Java's loggers match none of ours, and are skipped.
fn set_log_levels(variables: &ImageVariables) {
    let root = variables.get("KAFKA_LOG4J_ROOT_LOGLEVEL").map(|level| ("root", level));
    for (logger, level) in root.into_iter().chain(variables.log_levels()) {
        logging::set_log_level(logger, Some(&level.to_uppercase()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_name_selects_container_mode() {
        for (program, expected) in [
            ("/etc/kafka/docker/run", true),
            ("/etc/confluent/docker/run", true),
            ("docker/run", true),
            ("run", false),
            ("/usr/local/bin/ottla", false),
        ] {
            assert_eq!(is_called_as_script(Path::new(program)), expected, "{program}");
        }
    }
}
