//! Options shared by all commands: the cluster, the credentials and the output format.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use client::{ClientOptions, Cluster, Properties};

use super::profile;
use super::ui::{Failure, Outcome, Output, clear_screen, confirm};
use super::words::parse_span;

pub(crate) const CONNECTION_HEADING: &str = "Connection";
const OUTPUT_HEADING: &str = "Output";
const WATCH_PAUSE_MIN: Duration = Duration::from_millis(100);

#[derive(Args, Clone, Debug)]
pub struct Common {
    /// Bootstrap brokers [default: localhost:9092; environment: OTTLA_BROKERS, KAFKA_BROKERS]
    #[arg(short, long, visible_alias = "bootstrap-server", value_name = "HOST:PORT,…", help_heading = CONNECTION_HEADING)]
    brokers: Option<String>,
    /// A client setting, by its Java or librdkafka name; repeatable
    #[arg(short = 'X', value_name = "KEY=VALUE", help_heading = CONNECTION_HEADING)]
    properties: Vec<String>,
    /// A client.properties file, as for Kafka's tools
    #[arg(long, value_name = "FILE", help_heading = CONNECTION_HEADING)]
    config: Option<PathBuf>,
    /// A connection profile, saved with ottla profile create
    #[arg(short, long, value_name = "NAME", env = "OTTLA_PROFILE", help_heading = CONNECTION_HEADING)]
    profile: Option<String>,
    /// How long to wait for a broker's response
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_span, help_heading = CONNECTION_HEADING)]
    timeout: Duration,
    /// The output format
    #[arg(short, long, value_enum, default_value_t = Output::Table, value_name = "FORMAT", help_heading = OUTPUT_HEADING)]
    pub(crate) output: Output,
    /// Print only the requested output and errors
    #[arg(short, long, help_heading = OUTPUT_HEADING)]
    pub(crate) quiet: bool,
    /// Repeat a read-only command until Ctrl-C
    #[arg(short, long, value_name = "PAUSE", num_args = 0..=1, default_missing_value = "2s", value_parser = parse_span,
          help_heading = OUTPUT_HEADING)]
    watch: Option<Duration>,
    /// Disable colours (same as the environment variable NO_COLOR)
    #[arg(long, help_heading = OUTPUT_HEADING)]
    pub(crate) no_color: bool,
    /// Do not ask for confirmation of destructive actions
    #[arg(short, long, help_heading = OUTPUT_HEADING)]
    yes: bool,
    /// Show what would be done, and change nothing
    #[arg(long, help_heading = OUTPUT_HEADING)]
    pub(crate) dry_run: bool,
}

/// The context of one command invocation.
#[derive(Debug)]
pub struct Session {
    pub cluster: Arc<Cluster>,
    pub(crate) common: Common,
}

impl Session {
    /// Asks for confirmation of a destructive action. Returns whether to proceed, which is false with
    /// `--dry-run`.
    pub fn confirm_destructive(&self, prompt: &str) -> Result<bool, Failure> {
        if self.common.dry_run {
            return Ok(false);
        }
        if !self.common.yes {
            confirm(prompt)?;
        }
        Ok(true)
    }
}

impl Common {
    /// Returns the connection settings, merged from the profile, the environment, the file and the command
    /// line.
    pub(crate) fn properties(&self) -> Result<Properties, Failure> {
        let mut merged = match &self.profile {
            Some(name) => profile::load(name)?,
            None => profile::current()?.unwrap_or_default(),
        };
        let environment =
            ["OTTLA_BROKERS", "KAFKA_BROKERS"].into_iter().find_map(|name| std::env::var(name).ok());
        if let Some(brokers) = environment.filter(|brokers| !brokers.is_empty() && self.profile.is_none()) {
            merged.set("bootstrap.servers", &brokers);
        }
        let mut given = match &self.config {
            Some(path) => read_properties(path)?,
            None => Properties::default(),
        };
        for setting in &self.properties {
            let (key, value) = setting.split_once('=').ok_or_else(|| {
                Failure::usage(format!("-X {}: expected KEY=VALUE", ::config::redact_urls(setting)))
            })?;
            given.set(key.trim(), value);
        }
        if self.brokers.is_none() {
            refuse_misspelled_brokers(&given)?;
        }
        merged.extend(given);
        if let Some(brokers) = &self.brokers {
            merged.set("bootstrap.servers", brokers);
        }
        refuse_misspelled_brokers(&merged)?;
        Ok(merged)
    }

    /// Returns the options that select this cluster, with a leading space, for use in suggested commands.
    /// `-X` settings are omitted because they may contain a password.
    pub(crate) fn same_cluster(&self) -> String {
        let config = self.config.as_ref().map(|path| path.display().to_string());
        let options = [("--brokers", &self.brokers), ("--config", &config), ("--profile", &self.profile)];
        let given = options.iter().filter_map(|(option, value)| Some((option, value.as_ref()?)));
        given.map(|(option, value)| format!(" {}", model::shell::option(option, value))).collect()
    }

    fn options(&self) -> Result<ClientOptions, Failure> {
        let options = ClientOptions::from_properties(&self.properties()?);
        let options = options.map_err(|error| Failure::usage(error.to_string()))?;
        Ok(ClientOptions { request_timeout: self.timeout.max(Duration::from_millis(1)), ..options })
    }

    /// Connects to a second cluster with the same timeout.
    pub(crate) fn connect_to(
        &self,
        brokers: Option<&str>,
        config: Option<&PathBuf>,
    ) -> Result<Arc<Cluster>, Failure> {
        // Inherit no settings, so that this cluster's password is never sent to another one.
        let mut properties = config.map(|path| read_properties(path)).transpose()?.unwrap_or_default();
        if let Some(brokers) = brokers {
            properties.set("bootstrap.servers", brokers);
        }
        if properties.get("bootstrap.servers").is_none() {
            return Err(Failure::usage(
                "specify the brokers of the other cluster: bootstrap.servers is not set".to_owned(),
            ));
        }
        let options = ClientOptions::from_properties(&properties);
        let options = options.map_err(|error| Failure::usage(error.to_string()))?;
        let request_timeout = self.timeout.max(Duration::from_millis(1));
        Ok(Arc::new(Cluster::new(ClientOptions { request_timeout, ..options })))
    }

    /// Connects, runs `work` and prints the result.
    // Taken by value because callers write the closure inline.
    #[allow(clippy::needless_pass_by_value)]
    pub fn run(self, command: &str, work: impl AsyncFn(&Session) -> Result<Outcome, Failure>) -> ExitCode {
        self.run_any(command, &work)
    }

    fn run_any(self, command: &str, work: &dyn Work) -> ExitCode {
        let output = self.output;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = match runtime {
            Ok(runtime) => runtime,
            Err(error) => {
                return Outcome::report(Failure::new("NO_RUNTIME", error.to_string()), command, output);
            }
        };
        let report_result = |done: Result<Outcome, Failure>| match done {
            Ok(outcome) => outcome.print(command, output, self.quiet),
            Err(failure) => Outcome::report(failure, command, output),
        };
        let session = self.options().and_then(|options| {
            if self.watch.is_some() && !is_read_only(command) {
                return Err(Failure::usage(format!(
                    "ottla {command} does not support --watch, which is only for read-only commands"
                )));
            }
            Ok(Session { cluster: Arc::new(Cluster::new(options)), common: self.clone() })
        });
        let session = match session {
            Ok(session) => session,
            Err(failure) => return report_result(Err(failure)),
        };
        let code = loop {
            let done = runtime.block_on(work.begin(&session));
            let Some(pause) = self.watch else { break report_result(done) };
            clear_screen(output);
            report_result(done);
            std::thread::sleep(pause.max(WATCH_PAUSE_MIN));
        };
        // Do not wait for tasks that are still running: their results are no longer needed.
        runtime.shutdown_background();
        code
    }
}

fn read_properties(path: &Path) -> Result<Properties, Failure> {
    Properties::read(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())))
}

/// Refuses settings that seem to name brokers under a key that is not read. Ignoring them would send the command to another cluster.
fn refuse_misspelled_brokers(properties: &Properties) -> Result<(), Failure> {
    const SUFFIXES: [&str; 4] = ["bootstrapservers", "bootstrapserver", "brokerlist", "brokers"];
    const NAMES: [&str; 5] = ["bootstrap", "broker", "servers", "server", "seeds"];
    let names_brokers = |key: &str| {
        let letters: String = key.to_lowercase().chars().filter(char::is_ascii_alphanumeric).collect();
        SUFFIXES.iter().any(|ending| letters.ends_with(ending))
            || NAMES.contains(&&*letters)
            || ::config::nearest(key, ["bootstrap.servers"].into_iter()).is_some()
    };
    match properties.iter().find(|(key, _)| names_brokers(key)) {
        Some((key, value)) if properties.get("bootstrap.servers").is_none() => Err(Failure::usage(format!(
            "{key:?} is not a known setting; to connect to {value}, set bootstrap.servers"
        ))),
        _ => Ok(()),
    }
}

/// A type-erased command body, so that all commands share one copy of the surrounding code.
trait Work {
    fn begin<'a>(
        &'a self,
        session: &'a Session,
    ) -> Pin<Box<dyn Future<Output = Result<Outcome, Failure>> + 'a>>;
}

impl<F: AsyncFn(&Session) -> Result<Outcome, Failure>> Work for F {
    fn begin<'a>(
        &'a self,
        session: &'a Session,
    ) -> Pin<Box<dyn Future<Output = Result<Outcome, Failure>> + 'a>> {
        Box::pin(self(session))
    }
}

fn is_read_only(command: &str) -> bool {
    const VERBS: [&str; 13] = [
        "list",
        "describe",
        "lag",
        "info",
        "health",
        "quorum",
        "features",
        "disks",
        "moves",
        "producers",
        "get",
        "diff",
        "doctor",
    ];
    let verb = command.rsplit(' ').next().unwrap_or_default();
    VERBS.contains(&verb)
}

/// Returns whether the raw arguments request JSON output, so that usage errors can be reported as JSON too.
pub(crate) fn wants_json(arguments: &[OsString]) -> bool {
    let texts: Vec<_> = arguments.iter().map(|argument| argument.to_string_lossy()).collect();
    let is_flag = |text: &str| matches!(text, "-o" | "--output");
    texts.windows(2).any(|pair| is_flag(&pair[0]) && pair[1] == "json")
        || texts.iter().any(|text| matches!(&**text, "-ojson" | "-o=json" | "--output=json"))
}
