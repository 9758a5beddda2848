//! Shortened values and names for error messages.

use std::fmt::{self, Write as _};

/// A string that stops growing, so that the cost of a message does not depend on the size of what it quotes.
#[derive(Default)]
struct Short(String);

impl fmt::Write for Short {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        const LEN_MAX: usize = 200;
        let room = LEN_MAX.saturating_sub(self.0.len());
        if text.len() <= room {
            self.0.push_str(text);
            return Ok(());
        }
        self.0.extend(text.chars().take(room).chain(['…']));
        Err(fmt::Error)
    }
}

pub(super) fn short(text: &impl fmt::Display) -> String {
    let mut short = Short::default();
    // The write fails when the text is truncated.
    _ = write!(short, "{text}");
    short.0
}

pub(super) fn list<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let mut short = Short::default();
    for (number, name) in names.enumerate() {
        let separator = if number > 0 { ", " } else { "" };
        if write!(short, "{separator}{name}").is_err() {
            break;
        }
    }
    short.0
}
