//! Logging setup: readable lines on stderr for a person, or JSON lines on stdout for a machine. Levels can be
//! changed at run time through Kafka's broker loggers, which are `root` and one per crate.

mod bursts;
pub mod output;
mod recent;
mod targets;

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::sync::OnceLock;

use parking_lot::Mutex;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use bursts::RepeatFilter;
pub use bursts::log_repeats;
use recent::Recorded;
pub use recent::recent_lines;

/// The loggers besides `root`: the crates.
const CRATES: &[&str] =
    &["controller", "coordinator", "metadata", "ottla", "protocol", "replication", "security", "storage"];
/// The `ottla` logger covers these crates in addition to the command line.
const PROGRAM_CRATES: &[&str] = &["config", "network", "server"];
/// A directive for `server` also covers the other crates in `crates/broker`. These are their [`targets`].
const SERVER_CRATES: &[&str] = &[
    "access",
    "admin",
    "authentication",
    "cluster",
    "discovery",
    "groups",
    "metrics",
    "mirroring",
    "monitoring",
    "node",
    "records",
    "registry",
    "share",
    "tables",
    "tiering",
    "transactions",
    "web",
];
/// Environment variable that, when set to `text`, selects readable lines on stderr even if stdout is not a
/// terminal.
pub const LOG_FORMAT: &str = "OTTLA_LOG_FORMAT";
const ROOT: &str = "root";
const DEFAULT_LEVEL: &str = "INFO";
/// Fixed filter directives. `openraft` would warn about every message to a dead node, many times a second.
/// The audit log has its own setting, and a change of log levels must not disable it.
const ALWAYS: &str = "openraft=error,audit=info";

/// Kafka's level names and the corresponding `tracing` levels. Nothing is logged at `FATAL`.
const LEVELS: &[(&str, &str)] = &[
    ("FATAL", "error"),
    ("ERROR", "error"),
    ("WARN", "warn"),
    ("INFO", "info"),
    ("DEBUG", "debug"),
    ("TRACE", "trace"),
];

struct Loggers {
    /// Explicit levels by logger. Other loggers inherit the root level.
    levels: Mutex<BTreeMap<String, &'static str>>,
    reload: Box<dyn Fn(EnvFilter) + Send + Sync>,
}

static LOGGERS: OnceLock<Loggers> = OnceLock::new();

/// Initializes logging for this process; a second call does nothing. `OTTLA_LOG` sets the filter like
/// `RUST_LOG`, for example `OTTLA_LOG=debug`.
pub fn init_logging() {
    let wants_text = std::env::var(LOG_FORMAT).is_ok_and(|format| format == "text");
    init(DEFAULT_LEVEL, wants_text || std::io::stdout().is_terminal());
}

/// Like [`init_logging`], but always writes text to stderr, and by default only warnings and errors.
pub fn init_quiet_logging() {
    init("WARN", true);
}

fn init(root_level: &'static str, is_text: bool) {
    let levels = BTreeMap::from([(ROOT.to_owned(), root_level)]);
    let requested = std::env::var("OTTLA_LOG").ok().filter(|requested| !requested.is_empty());
    let requested =
        requested.and_then(|requested| EnvFilter::try_new(by_crate(&format!("audit=info,{requested}"))).ok());
    let filter = requested.unwrap_or_else(|| EnvFilter::new(directives(&levels)));
    // Internal errors would be printed to stderr with a macro that panics if stderr is closed.
    let builder = tracing_subscriber::fmt().with_env_filter(filter).log_internal_errors(false);
    // `try_init` fails if an embedding program has set up its own logging, which is then left alone.
    if is_text {
        let builder = builder
            .with_writer(Recorded(output::stderr))
            .with_ansi(std::io::stderr().is_terminal())
            .with_target(false)
            .with_filter_reloading();
        let handle = builder.reload_handle();
        let reload = Box::new(move |filter| drop(handle.reload(filter)));
        if builder.finish().with(RepeatFilter).try_init().is_ok() {
            remember(levels, reload);
        }
    } else {
        let builder =
            builder.json().flatten_event(true).with_writer(Recorded(output::stdout)).with_filter_reloading();
        let handle = builder.reload_handle();
        let reload = Box::new(move |filter| drop(handle.reload(filter)));
        if builder.finish().with(RepeatFilter).try_init().is_ok() {
            remember(levels, reload);
        }
    }
}

fn remember(levels: BTreeMap<String, &'static str>, reload: Box<dyn Fn(EnvFilter) + Send + Sync>) {
    drop(LOGGERS.set(Loggers { levels: Mutex::new(levels), reload }));
}

/// Returns every logger with its level, using Kafka's names. Directives from `OTTLA_LOG` are not reflected.
#[must_use]
pub fn log_levels() -> BTreeMap<String, &'static str> {
    let set = LOGGERS.get().map_or_default(|loggers| loggers.levels.lock().clone());
    let root = set.get(ROOT).copied().unwrap_or(DEFAULT_LEVEL);
    let mut all: BTreeMap<String, &'static str> =
        CRATES.iter().chain([&ROOT]).map(|name| ((*name).to_owned(), root)).collect();
    all.extend(set);
    all
}

/// Sets a logger's level immediately; `None` resets it to the root level. Returns false if the logger or
/// level is unknown.
pub fn set_log_level(logger: &str, level: Option<&str>) -> bool {
    let known = level.map(|level| LEVELS.iter().find(|(name, _)| *name == level).map(|(name, _)| *name));
    let is_logger = logger == ROOT || CRATES.contains(&logger);
    let (Some(loggers), true) = (LOGGERS.get(), is_logger && known != Some(None)) else { return false };
    let mut levels = loggers.levels.lock();
    match known.flatten() {
        Some(level) => drop(levels.insert(logger.to_owned(), level)),
        None => drop(levels.remove(logger)),
    }
    (loggers.reload)(EnvFilter::new(directives(&levels)));
    true
}

/// Builds filter directives such as `info,storage=debug`.
fn directives(levels: &BTreeMap<String, &'static str>) -> String {
    let ours = |level: &str| LEVELS.iter().find(|(name, _)| *name == level).map_or("info", |(_, ours)| *ours);
    let root = levels.get(ROOT).copied().unwrap_or(DEFAULT_LEVEL);
    let crates = levels.iter().filter(|(name, _)| *name != ROOT);
    let crates: Vec<String> = crates.map(|(name, level)| format!("{name}={}", ours(level))).collect();
    by_crate(&[vec![format!("{},{ALWAYS}", ours(root))], crates].concat().join(","))
}

/// Expands the directives for `ottla` and `server` to all the crates that they cover.
fn by_crate(directives: &str) -> String {
    targets::with_crate_names(&expand(&expand(directives, "ottla", PROGRAM_CRATES), "server", SERVER_CRATES))
}

/// Repeats each directive for the crate `name` for the crates in `covered`.
fn expand(directives: &str, name: &str, covered: &[&str]) -> String {
    let mut all = Vec::new();
    for directive in directives.split(',') {
        let rest = directive.trim().strip_prefix(name).filter(|rest| {
            rest.is_empty() || rest.starts_with('=') || rest.starts_with('[') || rest.starts_with("::")
        });
        all.extend(covered.iter().filter_map(|other| rest.map(|rest| format!("{other}{rest}"))));
        all.push(directive.to_owned());
    }
    all.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_become_directives_of_the_filter() {
        let levels = |pairs: &[(&str, &'static str)]| {
            directives(&pairs.iter().map(|(name, level)| ((*name).to_owned(), *level)).collect())
        };
        assert_eq!(levels(&[]), "info,openraft=error,audit=info");
        assert_eq!(
            levels(&[("root", "WARN"), ("storage", "DEBUG")]),
            "warn,openraft=error,audit=info,storage=debug"
        );
        let broker: String = SERVER_CRATES.iter().map(|name| format!("{name}=error,")).collect();
        let broker = targets::with_crate_names(&broker);
        let program = format!("config=error,network=error,{broker}server=error,ottla=error");
        assert_eq!(levels(&[("ottla", "FATAL")]), format!("info,openraft=error,audit=info,{program}"));
        assert_eq!(by_crate("warn,storage=debug"), "warn,storage=debug");
    }

    #[test]
    fn a_directive_for_the_server_covers_every_broker_crate() {
        let expanded = by_crate("server=debug");
        for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../broker")).unwrap() {
            let entry = entry.unwrap();
            if !entry.path().is_dir() {
                continue;
            }
            let directive = format!("{}=debug", entry.file_name().display()).replace('-', "_");
            assert!(expanded.split(',').any(|it| it == directive), "add it to SERVER_CRATES: {directive}");
        }
    }
}
