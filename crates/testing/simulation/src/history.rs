//! The history of a run: the log events of all machines, in order. It is printed when the run ends.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::io::Write as _;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};
use virtual_os::Machine;

/// Begins a line with a log statement's location, and the number of its events.
pub(crate) const MARK: &str = "mark ";
/// Begins the line with the simulated seconds that a run took.
pub(crate) const PASSED: &str = "passed after ";
pub(crate) const FAILED: &str = "FAILED: ";
/// The message of the only panic that does not end a run.
pub(crate) const STAGED_PANIC: &str = "a staged panic";
/// More events from one statement mean that something retries without a pause.
const EVENTS_MAX: u32 = 20_000;
/// Stack frames that are shown for a panic of the product.
const FRAMES_MAX: usize = 15;
/// Bytes of the history that count as recent.
const RECENT_BYTES: usize = 20_000;

/// An event's source and text.
type Logged = (Machine, String);

static LINES: Mutex<String> = Mutex::new(String::new());
static MARKS: Mutex<BTreeMap<(&str, u32), u32>> = Mutex::new(BTreeMap::new());
/// Who waits for how many more events of which machine.
static WAITERS: Mutex<Vec<(Machine, u32, oneshot::Sender<()>)>> = Mutex::new(Vec::new());

/// The pending calls of [`after_message`], each with the text that it waits for.
static READERS: Mutex<Vec<(&str, oneshot::Sender<Logged>)>> = Mutex::new(Vec::new());

/// The pending call of [`after_rare_event`].
static AMBUSH: Mutex<Option<(u64, oneshot::Sender<Machine>)>> = Mutex::new(None);

/// Records all events from now on, and makes any panic end the process.
pub(crate) fn begin() {
    tracing::subscriber::set_global_default(Recorder).unwrap();
    std::panic::set_hook(Box::new(|panic| {
        if panic.payload_as_str() == Some(STAGED_PANIC) {
            return;
        }
        let location = panic.location().map_or_default(ToString::to_string);
        if !location.starts_with("crates/testing") {
            let backtrace = Backtrace::force_capture().to_string();
            let frames = backtrace
                .lines()
                .filter(|line| !["core::", "std::", "tokio::", " at "].iter().any(|it| line.contains(it)));
            frames.take(FRAMES_MAX).for_each(|frame| writeln!(LINES.lock(), "{frame}").unwrap());
        }
        end(&format!("{FAILED}{} ({}, {location})", panic.payload_as_str().unwrap_or("a panic"), place()), 1);
    }));
}

pub(crate) fn pass() -> ! {
    end(&format!("{PASSED}{}", virtual_os::elapsed().as_secs()), 0)
}

/// Resolves when a machine has logged `count` more events above the debug level. Each marks a change of state.
pub(crate) fn after_events(machine: Machine, count: u32) -> oneshot::Receiver<()> {
    let (sender, receiver) = oneshot::channel();
    WAITERS.lock().push((machine, count, sender));
    receiver
}

/// Resolves with the next event above the debug level that contains `text`.
pub(crate) fn after_message(text: &'static str) -> oneshot::Receiver<Logged> {
    let (sender, receiver) = oneshot::channel();
    READERS.lock().push((text, sender));
    receiver
}

fn notify_readers(source: Machine, line: &str) {
    let due: Vec<_> = READERS.lock().extract_if(.., |(text, _)| line.contains(*text)).collect();
    due.into_iter().for_each(|(_, sender)| drop(sender.send((source, line.to_owned()))));
}

/// Resolves when any machine logs a rare event, and returns that machine. `selection` selects half of the log statements, and
/// the `n`th event of a statement counts with a probability of 1/`n`.
pub(crate) fn after_rare_event(selection: u64) -> oneshot::Receiver<Machine> {
    let (sender, receiver) = oneshot::channel();
    *AMBUSH.lock() = Some((selection, sender));
    receiver
}

/// A statement is known by its file and its first word, so that a change of other lines leaves the selection as it is.
fn spring_ambush(source: Machine, file: &str, message: &str, count: u32) {
    let Some(selection) = AMBUSH.lock().as_ref().map(|(selection, _)| *selection) else { return };
    let mut hasher = DefaultHasher::new();
    (selection, file, message.split_whitespace().next()).hash(&mut hasher);
    let is_selected = hasher.finish().is_multiple_of(2);
    count.hash(&mut hasher);
    if is_selected && hasher.finish().is_multiple_of(count.into()) {
        let due = AMBUSH.lock().take();
        due.into_iter().for_each(|(_, sender)| sender.send(source).unwrap_or_default());
    }
}

fn count_event(source: Machine) {
    let is_due = |(machine, count, _): &mut (Machine, u32, _)| {
        *count -= u32::from(*machine == source);
        *count == 0
    };
    let due: Vec<_> = WAITERS.lock().extract_if(.., is_due).collect();
    due.into_iter().for_each(|(.., sender)| sender.send(()).unwrap_or_default());
}

pub(crate) fn contains(text: &str) -> bool {
    LINES.lock().contains(text)
}

pub(crate) fn lines_with(text: &str) -> Vec<String> {
    LINES.lock().lines().filter(|line| line.contains(text)).map(str::to_owned).collect()
}

/// Returns the value of a field in an event's line, or an empty string.
pub(crate) fn field<'a>(line: &'a str, name: &str) -> &'a str {
    line.split(' ').find_map(|word| word.strip_prefix(name)?.strip_prefix('=')).unwrap_or_default()
}

pub(crate) fn has_unclean_election(topic: &str) -> bool {
    lines_with("unclean leader election").iter().any(|line| field(line, "topic") == topic)
}

pub(crate) fn has_recently(text: &str) -> bool {
    let lines = LINES.lock();
    lines[lines.floor_char_boundary(lines.len().saturating_sub(RECENT_BYTES))..].contains(text)
}

fn end(verdict: &str, code: i32) -> ! {
    let mut text = LINES.lock().clone();
    for ((file, line), count) in MARKS.lock().iter() {
        writeln!(text, "{MARK}{file}:{line} {count}").unwrap();
    }
    writeln!(text, "{verdict}").unwrap();
    std::io::stdout().write_all(text.as_bytes()).unwrap();
    std::process::exit(code)
}

/// Returns the time and the machine.
fn place() -> String {
    let describe = |process: virtual_os::Process| {
        format!("{:8.3} {:6}", virtual_os::elapsed().as_secs_f64(), process.machine().name())
    };
    virtual_os::current_process().map_or_default(describe)
}

struct Recorder;

impl Subscriber for Recorder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let is_ours = metadata.file().is_some_and(|file| file.starts_with("crates/"));
        metadata.is_event() && *metadata.level() <= if is_ours { Level::DEBUG } else { Level::WARN }
    }

    fn event(&self, event: &Event<'_>) {
        let metadata = event.metadata();
        let mut line = Line(format!("{} {:5}", place(), metadata.level()));
        let message_start = line.0.len();
        event.record(&mut line);
        writeln!(LINES.lock(), "{}", line.0).unwrap();
        let location = (metadata.file().unwrap_or_default(), metadata.line().unwrap_or_default());
        let count = *MARKS.lock().entry(location).and_modify(|count| *count += 1).or_insert(1);
        assert!(count < EVENTS_MAX, "the log is flooded with: {}", line.0);
        crate::alarms::check(*metadata.level(), &line.0);
        if let Some(process) = virtual_os::current_process().filter(|_| *metadata.level() <= Level::INFO) {
            count_event(process.machine());
            notify_readers(process.machine(), &line.0);
            if !location.0.contains("/faults") {
                spring_ambush(process.machine(), location.0, &line.0[message_start..], count);
            }
        }
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

struct Line(String);

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        match field.name() {
            "message" => write!(self.0, " {value:?}").unwrap(),
            name => write!(self.0, " {name}={value:?}").unwrap(),
        }
    }
}
