//! The trace of a run: a hash of all events, and the text of the latest ones.

use std::collections::VecDeque;
use std::fmt;
use std::hash::{DefaultHasher, Hasher};

const LINES_MAX: usize = 200;

/// `TRACE=word` prints every line with that word.
pub(super) struct Trace {
    shown: Option<String>,
    hasher: DefaultHasher,
    lines: VecDeque<String>,
}

impl Trace {
    pub(super) fn new() -> Self {
        let shown = std::env::var("TRACE").ok();
        Self { shown, hasher: DefaultHasher::new(), lines: VecDeque::new() }
    }

    pub(super) fn note(&mut self, now: i64, what: fmt::Arguments<'_>) {
        let line = format!("{now} {what}");
        self.hasher.write(line.as_bytes());
        if self.shown.as_ref().is_some_and(|shown| line.contains(shown)) {
            println!("{line}");
        }
        if self.lines.len() == LINES_MAX {
            self.lines.pop_front();
        }
        self.lines.push_back(line);
    }

    pub(super) fn hash(&self) -> u64 {
        self.hasher.finish()
    }

    pub(super) fn last(&self) -> String {
        self.lines.iter().map(|line| format!("{line}\n")).collect()
    }
}
