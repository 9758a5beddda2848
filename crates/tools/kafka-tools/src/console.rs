//! A tool's output to stdout and stderr.

use std::io::{self, BufWriter, IsTerminal, Stdout, Write};

/// Buffered stdout, and stderr. On a terminal, control characters in user data are escaped.
#[derive(Debug)]
pub(crate) struct Console {
    out: BufWriter<Stdout>,
    is_terminal: [bool; 2],
    /// Whether a write to stdout has failed, because the reader is gone or the disk is full.
    is_broken: bool,
}

const BUFFER_BYTES: usize = 64 << 10;

impl Console {
    pub(crate) fn new() -> Self {
        let is_terminal = [io::stdout().is_terminal(), io::stderr().is_terminal()];
        Self { out: BufWriter::with_capacity(BUFFER_BYTES, io::stdout()), is_terminal, is_broken: false }
    }

    /// Writes a line to stdout.
    pub(crate) fn print_line(&mut self, line: impl AsRef<str>) {
        self.write(line.as_ref().as_bytes());
        self.write(b"\n");
    }

    /// Writes text to stdout without a newline.
    pub(crate) fn print(&mut self, text: impl AsRef<str>) {
        self.write(text.as_ref().as_bytes());
    }

    /// Writes bytes to stdout.
    pub(crate) fn write(&mut self, bytes: &[u8]) {
        let written =
            if self.is_terminal[0] { self.out.write_all(&shown(bytes)) } else { self.out.write_all(bytes) };
        self.is_broken |= written.is_err();
    }

    /// Writes a line to stderr, after flushing stdout.
    pub(crate) fn eprint_line(&mut self, line: impl AsRef<str>) {
        self.eprint_text(format!("{}\n", line.as_ref()));
    }

    /// Writes text to stderr without a newline.
    pub(crate) fn eprint_text(&mut self, text: impl AsRef<str>) {
        self.flush();
        let bytes = text.as_ref().as_bytes();
        let shown = if self.is_terminal[1] { shown(bytes) } else { bytes.to_vec() };
        // There is nowhere to report a failure of stderr.
        drop(io::stderr().write_all(&shown));
    }

    /// Logs a warning to stderr, unless `OTTLA_LOG=off`.
    pub(crate) fn warn(&mut self, text: &str) {
        self.log("WARN", text);
    }

    /// Like [`Self::warn`], but at error level.
    pub(crate) fn error(&mut self, text: &str) {
        self.log("ERROR", text);
    }

    fn log(&mut self, level: &str, text: &str) {
        let is_off = std::env::var_os("OTTLA_LOG").is_some_and(|asked| asked.eq_ignore_ascii_case("off"));
        if !is_off {
            self.eprint_line(format!("{level} {text}"));
        }
    }

    pub(crate) fn flush(&mut self) {
        self.is_broken |= self.out.flush().is_err();
    }

    /// Returns whether output to stdout is being lost.
    pub(crate) fn is_broken(&self) -> bool {
        self.is_broken
    }

    /// Returns whether both stdin and stdout are terminals.
    pub(crate) fn is_interactive(&self) -> bool {
        self.is_terminal[0] && io::stdin().is_terminal()
    }
}

/// Returns whether a terminal would interpret `byte`. Line feeds and tabs are exempt because tools print
/// them.
fn is_control(byte: &u8) -> bool {
    matches!(byte, 0..=8 | 11..=31 | 127)
}

fn shown(bytes: &[u8]) -> Vec<u8> {
    let mut shown = Vec::with_capacity(bytes.len() + 16);
    let mut before = 0;
    for byte in bytes {
        // In UTF-8, the C1 control characters take two bytes.
        let is_second = before == 0xc2 && (0x80..=0x9f).contains(byte);
        if is_control(byte) || is_second {
            shown.extend(byte.escape_ascii());
        } else {
            shown.push(*byte);
        }
        before = *byte;
    }
    shown
}

#[test]
fn control_characters_are_escaped_except_newlines_and_tabs() {
    assert_eq!(shown("a\tb\n\x1b[2J\u{e9}".as_bytes()), "a\tb\n\\x1b[2J\u{e9}".as_bytes());
    assert_eq!(shown("\u{9b}2J".as_bytes()), b"\xc2\\x9b2J");
}
