//! Why an expression has no value for a record, and the count of the records that a result lacks for that reason.

use std::fmt;
use std::sync::OnceLock;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use client::Record;
use client::text::plural;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// A field is needed of a key or value that is not JSON and was not decoded.
    Unreadable,
    /// An operation cannot use a value. The text says what to write instead.
    Value(String),
}

impl From<String> for Fault {
    fn from(text: String) -> Self {
        Self::Value(text)
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unreadable => "it has no fields, because it is not JSON and was not decoded",
            Self::Value(text) => text,
        })
    }
}

pub(crate) fn position(record: &Record) -> String {
    format!("{}-{}@{}", record.topic, record.partition, record.offset)
}

#[derive(Debug, Default)]
pub(crate) struct Omissions {
    count: AtomicUsize,
    /// The position of the first record, and the reason.
    first: OnceLock<String>,
}

impl Omissions {
    pub(crate) fn add(&self, position: impl FnOnce() -> String, reason: &dyn fmt::Display) {
        self.count.fetch_add(1, Relaxed);
        self.first.get_or_init(|| format!("{}: {reason}", position()));
    }

    pub(crate) fn describe(&self) -> Option<String> {
        let first = self.first.get()?;
        Some(format!("left out {}, first {first}", plural(self.count.load(Relaxed), "record")))
    }
}
