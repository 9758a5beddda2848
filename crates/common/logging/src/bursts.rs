//! Rate-limits the log. A repeated warning or error is logged once, followed by a line with the number of repetitions.
//!
//! ```text
//! line ──▶ new within ten seconds? ──yes──▶ log
//!                                 └──no──▶ counted ──▶ after that time one line with the count
//! ```
//!
//! Events (INFO lines whose target ends in `::events`) are all distinct, so only their number is limited.
//! Other INFO lines have looser limits than warnings, which only a loop or a change of very many partitions reaches.

use std::collections::HashMap;
use std::fmt::{self, Write as _};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::callsite::Identifier;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// Time for which an identical line counts as a repeat.
const INTERVAL: Duration = Duration::from_secs(10);
/// Limit on distinct lines per call site and interval. One failed disk affects thousands of partitions.
const LINES_MAX: usize = 20;
/// The same limit for INFO lines, and how often each of them may be logged.
const INFO_LINES_MAX: usize = 1_000;
const INFO_REPEATS_MAX: u32 = 10;
/// Events that one call site may log in that time.
const EVENTS_MAX: u32 = 100;
const EVENT_TARGET_SUFFIX: &str = "::events";
/// What is repeated of a message, in characters.
const SHOWN_MAX: usize = 200;
/// Log target of the summary lines.
const OWN_TARGET: &str = "repeated";
/// Exempt targets: those that aggregate by user or cause themselves, and the audit log, which needs every
/// line.
const EXEMPT_TARGETS: [&str; 3] = ["audit", "connection_auth::auth_log", "node::authorization::denials"];

static BURSTS: Mutex<Option<HashMap<Identifier, Burst>>> = Mutex::new(None);

/// The recent lines of one call site.
#[derive(Debug)]
struct Burst {
    since: Instant,
    /// How often each line was logged, by its hash.
    lines: HashMap<u64, u32>,
    events: u32,
    /// Lines that were suppressed, and the first of them.
    again: u64,
    message: String,
    level: Level,
}

/// A layer that suppresses repeated lines.
#[derive(Debug)]
pub(super) struct RepeatFilter;

impl<S: Subscriber> Layer<S> for RepeatFilter {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        let is_exempt = || metadata.target() == OWN_TARGET || EXEMPT_TARGETS.contains(&metadata.target());
        let is_event = *metadata.level() == Level::INFO && metadata.target().ends_with(EVENT_TARGET_SUFFIX);
        if *metadata.level() > Level::INFO || is_exempt() {
            return true;
        }
        let mut line = Line::default();
        event.record(&mut line);
        let mut bursts = BURSTS.lock();
        let bursts = bursts.get_or_insert_with(HashMap::new);
        let burst = bursts.entry(metadata.callsite()).or_insert_with(|| Burst::new(*metadata.level()));
        if is_event { burst.admits_event(line) } else { burst.admits(line) }
    }
}

impl Burst {
    fn new(level: Level) -> Self {
        Self {
            since: Instant::now(),
            lines: HashMap::new(),
            events: 0,
            again: 0,
            message: String::new(),
            level,
        }
    }

    fn admits(&mut self, line: Line) -> bool {
        let (lines_max, repeats_max) =
            if self.level == Level::INFO { (INFO_LINES_MAX, INFO_REPEATS_MAX) } else { (LINES_MAX, 1) };
        let hash = line.hash.finish();
        if self.lines.len() < lines_max && self.lines.get(&hash).is_none_or(|count| *count < repeats_max) {
            *self.lines.entry(hash).or_default() += 1;
            return true;
        }
        self.suppress(line);
        false
    }

    fn admits_event(&mut self, line: Line) -> bool {
        if self.events < EVENTS_MAX {
            self.events += 1;
            return true;
        }
        self.suppress(line);
        false
    }

    fn suppress(&mut self, line: Line) {
        if self.again == 0 {
            self.message = line.message;
        }
        self.again += 1;
    }
}

/// Logs the repeat counts of the bursts whose interval has expired, or of all bursts if `is_end`. Call this
/// periodically.
pub fn log_repeats(is_end: bool) {
    let now = Instant::now();
    let mut over = Vec::new();
    if let Some(bursts) = &mut *BURSTS.lock() {
        bursts.retain(|_, burst| {
            let is_over = is_end || now.saturating_duration_since(burst.since) >= INTERVAL;
            if is_over && burst.again > 0 {
                over.push((burst.again, std::mem::take(&mut burst.message), burst.level));
            }
            !is_over
        });
    }
    for (again, message, level) in over {
        if level == Level::ERROR {
            tracing::error!(target: OWN_TARGET, again, "{message}");
        } else if level == Level::INFO {
            tracing::info!(target: OWN_TARGET, event = message.as_str(), suppressed = again, "log lines suppressed");
        } else {
            tracing::warn!(target: OWN_TARGET, again, "{message}");
        }
    }
}

/// A hash of all of an event's fields, and its message.
#[derive(Default)]
struct Line {
    hash: DefaultHasher,
    message: String,
}

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let mut text = String::new();
        // Writing to a string does not fail.
        let _ = write!(text, "{value:?}");
        (field.name(), &text).hash(&mut self.hash);
        if field.name() == "message" {
            self.message = text.chars().take(SHOWN_MAX).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> Line {
        let mut line = Line { message: text.to_owned(), ..Line::default() };
        text.hash(&mut line.hash);
        line
    }

    #[test]
    fn a_loop_cannot_flood_the_log_with_info_lines() {
        use std::sync::Arc;
        use std::sync::atomic::{AtomicU32, Ordering};

        use tracing_subscriber::layer::SubscriberExt as _;

        struct Count(Arc<AtomicU32>);
        impl<S: Subscriber> Layer<S> for Count {
            fn on_event(&self, _: &Event<'_>, _: Context<'_, S>) {
                self.0.fetch_add(1, Ordering::Relaxed);
            }
        }
        let logged = Arc::default();
        let subscriber = tracing_subscriber::registry().with(Count(Arc::clone(&logged))).with(RepeatFilter);
        tracing::subscriber::with_default(subscriber, || {
            (0..500).for_each(|round| tracing::info!(partition = round % 2, "truncated"));
        });
        assert_eq!(logged.load(Ordering::Relaxed), 2 * INFO_REPEATS_MAX);
    }

    #[test]
    fn repeats_are_suppressed_and_distinct_lines_are_bounded() {
        let mut burst = Burst::new(Level::WARN);
        assert!(burst.admits(line("a")) && burst.admits(line("b")));
        assert!(!burst.admits(line("a")) && !burst.admits(line("b")));
        let new = (0..100).filter(|n| burst.admits(line(&n.to_string()))).count();
        assert_eq!((new, burst.again, &*burst.message), (LINES_MAX - 2, 2 + 100 - new as u64, "a"));
    }
}
