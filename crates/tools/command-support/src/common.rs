//! Options shared by all commands: the cluster, the credentials and the output format.

use std::ffi::OsString;
use std::path::PathBuf;
use std::pin::Pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use client::{Cluster, Properties};
use plans::Plan;

use super::connection::Connection;
use super::ui::{Failure, Outcome, Output, clear_screen, confirm, escape, print_stderr};
use super::unknown_topics;
use super::words::parse_span;

const OUTPUT_HEADING: &str = "Output";
const WATCH_PAUSE_MIN: Duration = Duration::from_millis(100);

#[derive(Args, Clone, Debug)]
pub struct Common {
    #[command(flatten)]
    pub connection: Connection,
    /// The output format
    #[arg(short, long, value_enum, default_value_t = Output::Table, value_name = "FORMAT", help_heading = OUTPUT_HEADING)]
    pub output: Output,
    /// Print only the requested output and errors
    #[arg(short, long, help_heading = OUTPUT_HEADING)]
    pub quiet: bool,
    /// Repeat a read-only command until Ctrl-C
    #[arg(short, long, value_name = "PAUSE", num_args = 0..=1, default_missing_value = "2s", value_parser = parse_span,
          help_heading = OUTPUT_HEADING)]
    watch: Option<Duration>,
    /// Disable colours (same as the environment variable NO_COLOR)
    #[arg(long, help_heading = OUTPUT_HEADING)]
    pub no_color: bool,
    /// Do not ask for confirmation of destructive actions
    #[arg(short, long, help_heading = OUTPUT_HEADING)]
    pub yes: bool,
    /// Show what would be done, and change nothing
    #[arg(long, help_heading = OUTPUT_HEADING)]
    pub dry_run: bool,
}

/// The context of one command invocation.
#[derive(Debug)]
pub struct Session {
    pub cluster: Arc<Cluster>,
    pub common: Common,
}

impl Session {
    /// Fails if the plan is refused, with or without `--dry-run`. Otherwise prints its warnings and losses, and asks if it has
    /// losses. Returns whether to carry it out, which is false with `--dry-run`.
    pub fn approve(&self, plan: &Plan) -> Result<bool, Failure> {
        self.review(plan, plan.is_destructive())
    }

    /// Like [`Self::approve`], for a disruptive change, which asks also if it destroys nothing.
    pub fn ask(&self, plan: &Plan) -> Result<bool, Failure> {
        self.review(plan, true)
    }

    fn review(&self, plan: &Plan, needs_consent: bool) -> Result<bool, Failure> {
        if let Some(refusal) = &plan.refusal {
            return Err(refusal.clone().into());
        }
        let Common { dry_run, yes, quiet, .. } = self.common;
        let asks = needs_consent && !dry_run && !yes;
        if asks || dry_run || !quiet {
            plan.warnings.iter().for_each(|warning| print_stderr(&format!("warning: {}", escape(warning))));
            plan.losses.iter().filter(|_| !asks).for_each(|loss| print_stderr(&escape(loss)));
        }
        if asks {
            // A program that reads only the error must learn what it would confirm.
            confirm(&[&plan.losses[..], &[plan.question()]].concat().join(" "))?;
        }
        Ok(!dry_run)
    }
}

impl Common {
    /// Returns the connection settings, merged from the profile, the environment, the file and the command
    /// line.
    pub fn properties(&self) -> Result<Properties, Failure> {
        Ok(self.connection.settings()?.properties)
    }

    /// Returns the options that select this cluster, with a leading space, for use in suggested commands.
    /// `-X` settings are omitted because they may contain a password.
    pub fn same_cluster(&self) -> String {
        let Connection { brokers, config, profile, .. } = &self.connection;
        let config = config.as_ref().map(|path| path.display().to_string());
        let typed = self.connection.settings().ok().and_then(|settings| settings.typed_brokers());
        let brokers = brokers.clone().or(typed);
        let options = [("--brokers", &brokers), ("--config", &config), ("--profile", profile)];
        let given = options.iter().filter_map(|(option, value)| Some((option, value.as_ref()?)));
        given.map(|(option, value)| format!(" {}", model::shell::option(option, value))).collect()
    }

    /// Connects to a second cluster with the same timeout.
    pub fn connect_to(
        &self,
        brokers: Option<&str>,
        config: Option<&PathBuf>,
    ) -> Result<Arc<Cluster>, Failure> {
        Ok(self.connection.other_cluster(brokers, config.map(PathBuf::as_path))?.cluster)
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
            Err(failure) => {
                let is_of_connection = matches!(&*failure.code, "UNREACHABLE" | "DISCONNECTED" | "TLS");
                let code = Outcome::report(failure, command, output);
                let settings = is_of_connection.then(|| self.connection.settings().ok()).flatten();
                settings
                    .and_then(|it| it.note_on_skipped_profile())
                    .inspect(|note| print_stderr(&escape(note)));
                code
            }
        };
        let session = self.connection.options(self.quiet).and_then(|options| {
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
            let mut done = runtime.block_on(work.begin(&session));
            let Some(pause) = self.watch else {
                // Scripts do not pay for a suggestion that nobody reads.
                if matches!(output, Output::Table | Output::Wide) && !self.quiet {
                    let failures = match &mut done {
                        Ok(outcome) => outcome.failures_mut(),
                        Err(failure) => std::slice::from_mut(failure),
                    };
                    runtime.block_on(unknown_topics::suggest_names(&session.cluster, failures));
                }
                break report_result(done);
            };
            clear_screen(output);
            // A watch continues after a failure.
            let _ = report_result(done);
            std::thread::sleep(pause.max(WATCH_PAUSE_MIN));
        };
        // Do not wait for tasks that are still running: their results are no longer needed.
        runtime.shutdown_background();
        super::interrupt::reraise(code);
        code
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
    const VERBS: &[&str] = &[
        "check",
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
        "sql",
    ];
    let verb = command.rsplit(' ').next().unwrap_or_default();
    VERBS.contains(&verb) || command == "cluster balance"
}

/// Returns whether the raw arguments request JSON output, so that usage errors can be reported as JSON too.
pub fn wants_json(arguments: &[OsString]) -> bool {
    let texts: Vec<_> = arguments.iter().map(|argument| argument.to_string_lossy()).collect();
    let is_flag = |text: &str| matches!(text, "-o" | "--output");
    texts.windows(2).any(|pair| is_flag(&pair[0]) && pair[1] == "json")
        || texts.iter().any(|text| matches!(&**text, "-ojson" | "-o=json" | "--output=json"))
}
