//! Keeps the most recent log lines in memory, for debug bundles.

use std::collections::VecDeque;
use std::io::{self, Write};

use parking_lot::Mutex;
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

use crate::output::Output;
use crate::targets;

const BYTES_MAX: usize = 256 << 10;
/// A longer line is cut, so that it cannot displace the others.
const LINE_BYTES_MAX: usize = 8 << 10;
/// The audit log would displace everything else, and validation errors quote records.
const OMITTED_TARGETS: [&str; 2] = ["audit", "registry::validation"];

static RECENT: Mutex<Lines> = Mutex::new(Lines(VecDeque::new()));

/// Returns this process's latest lines of level INFO and above, oldest first and without colours.
#[must_use]
pub fn recent_lines() -> String {
    let bytes = Vec::from(RECENT.lock().0.clone());
    without_colours(&String::from_utf8_lossy(&bytes))
}

/// Whole lines, each with its newline.
#[derive(Debug, Default)]
struct Lines(VecDeque<u8>);

impl Lines {
    fn push(&mut self, line: &[u8]) {
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        let line = line.get(..LINE_BYTES_MAX).unwrap_or(line);
        while self.0.len() + line.len() >= BYTES_MAX {
            let oldest = self.0.iter().position(|byte| *byte == b'\n').map_or(self.0.len(), |at| at + 1);
            self.0.drain(..oldest);
        }
        self.0.extend(line);
        self.0.push_back(b'\n');
    }
}

/// Removes sequences such as `ESC[2m`.
fn without_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let first = parts.next().unwrap_or_default();
    let rest = parts.map(|part| part.split_once('m').map_or(part, |(_, text)| text));
    std::iter::once(first).chain(rest).collect()
}

fn is_kept(level: Level, target: &str) -> bool {
    level <= Level::INFO && !OMITTED_TARGETS.iter().any(|omitted| target.starts_with(omitted))
}

/// Writes the log to a stream, and keeps a copy of the recent lines.
pub(super) struct Recorded(pub(super) fn() -> Output);

pub(super) struct LineWriter {
    output: Output,
    is_kept: bool,
    /// See [`targets::renamed`].
    renamed: Option<(&'static str, &'static str)>,
}

impl MakeWriter<'_> for Recorded {
    type Writer = LineWriter;

    fn make_writer(&self) -> LineWriter {
        LineWriter { output: self.0(), is_kept: false, renamed: None }
    }

    fn make_writer_for(&self, event: &Metadata<'_>) -> LineWriter {
        LineWriter {
            output: self.0(),
            is_kept: is_kept(*event.level(), event.target()),
            renamed: targets::renamed(event.target()),
        }
    }
}

impl Write for LineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let retargeted = self.renamed.and_then(|names| targets::retarget(line, names));
        let written = retargeted.as_ref().map_or(line, String::as_bytes);
        if self.is_kept {
            RECENT.lock().push(written);
        }
        self.output.write_all(written).map(|()| line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_lines_are_dropped_whole_and_long_ones_are_cut() {
        let mut lines = Lines::default();
        (0..50_000).for_each(|number| lines.push(format!("line {number}\n").as_bytes()));
        lines.push(&vec![b'x'; BYTES_MAX]);
        assert!(lines.0.len() <= BYTES_MAX);
        let text = String::from_utf8(lines.0.into()).unwrap();
        assert!(text.starts_with("line ") && !text.contains("line 0\n"));
        assert!(text.ends_with(&format!("line 49999\n{}\n", "x".repeat(LINE_BYTES_MAX))));
    }

    #[test]
    fn lines_that_may_quote_records_are_not_kept() {
        assert!(is_kept(Level::WARN, "storage::log") && is_kept(Level::INFO, "server"));
        assert!(!is_kept(Level::DEBUG, "server") && !is_kept(Level::INFO, "audit"));
        assert!(!is_kept(Level::WARN, "registry::validation::statistics"));
    }

    #[test]
    fn colours_are_removed() {
        assert_eq!(without_colours("\x1b[2m12:00\x1b[0m \x1b[33mWARN\x1b[0m alarm"), "12:00 WARN alarm");
    }
}
