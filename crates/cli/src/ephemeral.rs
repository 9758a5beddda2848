//! `ottla serve --ephemeral`: a broker for a test.
//!
//! It runs without fsync and deletes its directory, so it must never meet real data. Its configuration therefore comes from the
//! command line alone, it cannot join a cluster, and the only directory that it uses is one that it has created.

mod lifetime;

use std::fs::{self, DirBuilder};
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use config::{Config, Sources, keys};
use controller::NewTopic;
use logging::output::complain;
use node::topics::{CLUSTER_METADATA, is_internal, validate_topic_name};
use server::start::{Ephemeral, StartError, run_ephemeral};

use super::{ConfigArgs, EXIT_USAGE, report};

/// Settings that precede those of `--override`. They remove waits, and leave the limits that a real cluster enforces on clients.
const SETTINGS: &[(&str, &str)] = &[
    (keys::LISTENERS.name(), "PLAINTEXT://127.0.0.1:0"),
    (keys::OTTLA_METRICS_LISTENER.name(), "127.0.0.1:0"),
    (keys::OTTLA_CONSOLE_LISTENER.name(), "127.0.0.1:0"),
    (keys::OTTLA_REGISTRY_LISTENER.name(), "127.0.0.1:0"),
    (keys::OTTLA_REST_LISTENER.name(), "127.0.0.1:0"),
    (keys::LOG_FLUSH_INTERVAL_MESSAGES.name(), "9223372036854775807"),
    (keys::GROUP_INITIAL_REBALANCE_DELAY_MS.name(), "0"),
    (keys::GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS.name(), "0"),
    (keys::GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS.name(), "0"),
    (keys::GROUP_SHARE_ASSIGNMENT_INTERVAL_MS.name(), "0"),
    (keys::GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS.name(), "0"),
    // The members of these groups learn of a new assignment with their next heartbeat.
    (keys::GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS.name(), "100"),
    (keys::GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS.name(), "1"),
    (keys::GROUP_SHARE_HEARTBEAT_INTERVAL_MS.name(), "100"),
    (keys::GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS.name(), "1"),
    (keys::GROUP_STREAMS_HEARTBEAT_INTERVAL_MS.name(), "100"),
    (keys::GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS.name(), "1"),
    // A transaction's first batch waits for the previous transaction's markers in steps of this length.
    (keys::ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS.name(), "1"),
    (keys::OFFSETS_TOPIC_NUM_PARTITIONS.name(), "1"),
    (keys::TRANSACTION_STATE_LOG_NUM_PARTITIONS.name(), "1"),
    (keys::SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS.name(), "1"),
];

/// Keys that would point the broker at other directories, or make it part of a cluster.
const REFUSED_KEYS: &[&str] = &[
    keys::LOG_DIR.name(),
    keys::LOG_DIRS.name(),
    keys::METADATA_LOG_DIR.name(),
    keys::PROCESS_ROLES.name(),
    keys::CONTROLLER_QUORUM_VOTERS.name(),
    keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS.name(),
];

/// A thread that is still ending may add a file while the directory is being deleted.
const DELETE_ATTEMPTS: usize = 10;

/// A broker that is configured but has not created its directory yet.
#[derive(Debug)]
pub(super) struct EphemeralBroker {
    config: Config,
    dir: PathBuf,
}

impl EphemeralBroker {
    /// Builds the configuration from `--override` alone. Reports any error, and returns its exit code.
    pub(super) fn configure(args: ConfigArgs) -> Result<Self, ExitCode> {
        // A value that equals its environment variable came from there, and is ignored.
        let is_given = |value: Option<PathBuf>, variable| {
            value.is_some_and(|value| std::env::var_os(variable) != Some(value.into_os_string()))
        };
        if is_given(args.config, "OTTLA_CONFIG") {
            return Err(refuse("--ephemeral reads no --config file", "set keys with --override"));
        }
        if is_given(args.data_dir, "OTTLA_DATA_DIR") {
            return Err(refuse(
                "--ephemeral takes no --data-dir",
                "set TMPDIR to move its temporary directory",
            ));
        }
        let given = Config::load_values(&Sources { overrides: args.overrides.clone(), ..Sources::default() })
            .map_err(|errors| report(&errors))?;
        if let Some(key) = given.set_keys().find(|key| REFUSED_KEYS.contains(key)) {
            return Err(refuse(
                &format!(
                    "{key} cannot be set with --ephemeral, which runs one node in a temporary directory"
                ),
                "remove the override, or start a broker without --ephemeral",
            ));
        }
        let dir = std::env::temp_dir().join(format!("ottla-ephemeral-{:016x}", rand::random::<u64>()));
        let dir = std::path::absolute(&dir).unwrap_or(dir);
        let overrides =
            SETTINGS.iter().map(|(key, value)| format!("{key}={value}")).chain(args.overrides).collect();
        let config = Config::load(&Sources { overrides, data_dir: Some(dir.clone()), ..Sources::default() })
            .map_err(|errors| report(&errors))?;
        // `log.dirs` is a list, so a comma would split the path into two others.
        if config.log_dirs() != std::slice::from_ref(&dir) {
            return Err(refuse(
                &format!("{} cannot be a log directory", dir.display()),
                "set TMPDIR to a UTF-8 path without commas",
            ));
        }
        Ok(Self { config, dir })
    }

    pub(super) fn config(&self) -> &Config {
        &self.config
    }

    /// Runs the broker until a signal arrives or the parent process exits, and then deletes its directory.
    pub(super) fn run(self, topics: Vec<NewTopic>) -> Result<(), StartError> {
        // First, so that no signal can leave the directory behind.
        let stop = lifetime::watch()?;
        let _dir = TemporaryDir::create(&self.dir)?;
        run_ephemeral(self.config, &Ephemeral { topics, stop })
    }
}

fn refuse(problem: &str, remedy: &str) -> ExitCode {
    complain(&format!("error: {problem}\n    {remedy}"));
    ExitCode::from(EXIT_USAGE)
}

/// Parses the value of `--topic`.
pub(super) fn parse_topic(text: &str) -> Result<NewTopic, String> {
    let (name, count) = text.split_once(':').map_or((text, None), |(name, count)| (name, Some(count)));
    validate_topic_name(name)?;
    if is_internal(name) || name == CLUSTER_METADATA {
        return Err(format!("{name} is an internal topic, which the broker creates itself"));
    }
    let topic = NewTopic::with_defaults(name.into());
    match count.map(str::parse) {
        None => Ok(topic),
        Some(Ok(partitions @ 1..)) => Ok(NewTopic { partitions, ..topic }),
        _ => Err(format!("the number of partitions must be a positive integer, as in {name}:3")),
    }
}

/// A directory that this process has created, and deletes on drop.
struct TemporaryDir<'a>(&'a Path);

impl<'a> TemporaryDir<'a> {
    /// Fails if `path` exists.
    fn create(path: &'a Path) -> Result<Self, StartError> {
        match DirBuilder::new().mode(0o700).create(path) {
            Ok(()) => Ok(Self(path)),
            Err(error) => Err(StartError::Failed(format!(
                "failed to create {}: {error}; set TMPDIR to a writable directory",
                path.display()
            ))),
        }
    }
}

impl Drop for TemporaryDir<'_> {
    fn drop(&mut self) {
        for attempt in 1..=DELETE_ATTEMPTS {
            match fs::remove_dir_all(self.0) {
                Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty && attempt < DELETE_ATTEMPTS => {}
                Err(error) if error.kind() != ErrorKind::NotFound => {
                    return tracing::warn!(path = %self.0.display(), %error, "failed to delete the temporary directory");
                }
                _ => return,
            }
        }
    }
}
