//! Terminal output. User data is always shown as text and never interpreted as escape sequences.

use std::io::{self, IsTerminal as _, Write as _};

use super::Output;

/// Escapes control characters and bidirectional text controls.
pub fn escape(text: &str) -> String {
    if text.chars().all(is_harmless) {
        return text.to_owned();
    }
    let mut escaped = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        match c {
            '\n' => escaped.push_str("\\n"),
            '\t' => escaped.push_str("\\t"),
            '\r' => escaped.push_str("\\r"),
            c if is_harmless(c) => escaped.push(c),
            c => escaped.push_str(&format!("\\u{{{:x}}}", u32::from(c))),
        }
    }
    escaped
}

/// Returns whether a terminal shows the character as text.
pub fn is_harmless(c: char) -> bool {
    !c.is_control() && !is_bidi_control(c)
}

fn is_bidi_control(c: char) -> bool {
    matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{200e}' | '\u{200f}')
}

/// Writes to stdout. Returns false if the reader has closed the pipe.
///
/// # Errors
/// Fails on any other write error, such as a full disk.
pub fn write_out(bytes: &[u8]) -> io::Result<bool> {
    let mut out = io::stdout().lock();
    match out.write_all(bytes).and_then(|()| out.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(error),
    }
}

/// Clears the terminal before a table that replaces the previous one.
pub fn clear_screen(output: Output) {
    if matches!(output, Output::Table | Output::Wide) && io::stdout().is_terminal() {
        drop(write_out(b"\x1b[H\x1b[2J"));
    }
}

/// Prints a line to stderr with one write. `kubectl exec` forwards stdout separately, and could put it between two writes.
pub fn print_stderr(line: &str) {
    drop(io::stderr().write_all(format!("{line}\n").as_bytes()));
}

#[test]
fn control_characters_are_escaped() {
    assert_eq!(escape("plain ü ✓"), "plain ü ✓");
    assert_eq!(escape("a\u{1b}[2J\n\u{202e}b"), "a\\u{1b}[2J\\n\\u{202e}b");
}
