//! Progress of long operations: one updating line on a terminal, and occasional lines otherwise.

use std::io::{self, IsTerminal as _, Write as _};
use std::time::Duration;

use tokio::time::Instant;

use super::print_stderr;
use crate::words::{count, size};

const TERMINAL_INTERVAL: Duration = Duration::from_millis(200);
const NON_TERMINAL_INTERVAL: Duration = Duration::from_secs(10);
const BAR_WIDTH: usize = 24;

#[derive(Debug)]
pub struct Progress {
    is_terminal: bool,
    is_quiet: bool,
    started: Instant,
    shown: Instant,
    has_line: bool,
}

impl Progress {
    pub fn new(is_quiet: bool) -> Self {
        let now = Instant::now();
        let is_terminal = io::stderr().is_terminal();
        Self { is_terminal, is_quiet, started: now, shown: now, has_line: false }
    }

    /// Returns whether it is time for the next update, and restarts the interval if so.
    fn is_due(&mut self) -> bool {
        let pause = if self.is_terminal { TERMINAL_INTERVAL } else { NON_TERMINAL_INTERVAL };
        let is_due = !self.is_quiet && self.shown.elapsed() >= pause;
        if is_due {
            self.shown = Instant::now();
        }
        is_due
    }

    /// Shows a free-form status line.
    pub fn line(&mut self, line: &str) {
        if self.is_due() {
            self.write(line);
        }
    }

    /// Shows the progress. A `total` of 0 means unknown.
    pub fn show(&mut self, records: u64, total: u64, bytes: u64) {
        if !self.is_due() {
            return;
        }
        let seconds = self.started.elapsed().as_secs_f64();
        let speed = size((bytes as f64 / seconds.max(0.001)) as u64);
        let mut line = format!("{} records, {}, {speed}/s", count(records), size(bytes));
        if total > 0 {
            let share = (records as f64 / total as f64).min(1.0);
            let full = (share * BAR_WIDTH as f64) as usize;
            let left = Duration::from_secs_f64(seconds * (1.0 - share) / share.max(0.001));
            line = format!(
                "[{}{}] {:3.0} %  {line}, {} s left",
                "#".repeat(full),
                "-".repeat(BAR_WIDTH - full),
                share * 100.0,
                left.as_secs()
            );
        }
        self.write(&line);
    }

    /// Erases the progress line to make room for permanent output.
    pub fn clear(&mut self) {
        if std::mem::take(&mut self.has_line) {
            drop(write!(io::stderr(), "\r\u{1b}[K"));
        }
    }

    fn write(&mut self, line: &str) {
        if self.is_terminal {
            drop(write!(io::stderr(), "\r{line}\u{1b}[K"));
            self.has_line = true;
        } else {
            print_stderr(line);
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}
