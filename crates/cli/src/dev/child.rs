//! One node of a development cluster as a child process.

use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::Sender;

use logging::LOG_FORMAT;

use super::Event;

/// How to terminate a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Termination {
    Stop,
    Kill,
}

/// A node's process, which may or may not be running.
#[derive(Debug, Default)]
pub(super) struct NodeProcess {
    child: Option<Child>,
    /// The child stops when this is closed.
    stdin: Option<ChildStdin>,
    pub(super) is_ready: bool,
    /// As the node last reported them.
    pub(super) urls: Urls,
}

/// The URLs of a node's HTTP services.
#[derive(Debug, Default)]
pub(super) struct Urls {
    pub(super) registry: Option<String>,
    pub(super) rest: Option<String>,
    pub(super) console: Option<String>,
}

impl NodeProcess {
    /// Starts the node unless it is already running.
    pub(super) fn start(
        &mut self,
        index: usize,
        arguments: &[String],
        events: &Sender<Event>,
    ) -> io::Result<()> {
        if self.is_running() {
            return Ok(());
        }
        let mut child = Command::new(std::env::current_exe()?)
            .args(arguments)
            .env(LOG_FORMAT, "text")
            .env_remove("OTTLA_DATA_DIR")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // A separate process group keeps Ctrl-C from reaching the child. The parent forwards it.
            .process_group(0)
            .spawn()?;
        self.stdin = child.stdin.take();
        self.is_ready = false;
        if let Some(stdout) = child.stdout.take() {
            read_lines(stdout, events.clone(), move |line| {
                ready_event(index, &line).unwrap_or(Event::Line(index, line))
            });
        }
        if let Some(stderr) = child.stderr.take() {
            read_lines(stderr, events.clone(), move |line| Event::Line(index, line));
        }
        self.child = Some(child);
        Ok(())
    }

    pub(super) fn is_running(&self) -> bool {
        self.child.is_some()
    }

    /// Returns the process ID, or 0 if the node is not running.
    pub(super) fn pid(&self) -> u32 {
        self.child.as_ref().map_or(0, Child::id)
    }

    pub(super) fn end(&mut self, termination: Termination) {
        let Some(child) = &mut self.child else { return };
        let sent = match termination {
            Termination::Stop => platform::process::terminate(child),
            Termination::Kill => child.kill(),
        };
        // A failure means that the child has already exited, which the next check detects.
        drop(sent);
    }

    /// Returns the exit status once after the process has exited.
    pub(super) fn ended(&mut self) -> Option<String> {
        let status = self.child.as_mut()?.try_wait().ok().flatten()?;
        (self.child, self.stdin, self.is_ready) = (None, None, false);
        Some(status.to_string())
    }
}

fn read_lines(
    from: impl Read + Send + 'static,
    events: Sender<Event>,
    event: impl Fn(String) -> Event + Send + 'static,
) {
    std::thread::spawn(move || {
        for line in BufReader::new(from).split(b'\n').map_while(Result::ok) {
            if events.send(event(String::from_utf8_lossy(&line).into_owned())).is_err() {
                return;
            }
        }
    });
}

/// Parses the JSON line that a node prints when it accepts connections.
fn ready_event(index: usize, line: &str) -> Option<Event> {
    let ready: serde_json::Value = serde_json::from_str(line).ok()?;
    let url = |name: &str| ready.get(name).and_then(serde_json::Value::as_str).map(str::to_owned);
    let urls = Urls { registry: url("registry"), rest: url("rest"), console: url("console") };
    ready.get("kafka")?.is_string().then_some(Event::Ready(index, urls))
}
