//! The interface between a running search and its result.

use serde_json::Value;

use crate::answer::Failure;
use crate::missing::Missing;
use crate::reading::Message;

/// Amount of output at which an update is sent before its time.
pub(super) const UPDATE_BYTES: usize = 256 << 10;

/// Turns messages into the output of a search.
pub(super) trait Sink: Send {
    /// Adds what it has to leave out to `missing`.
    fn push(&mut self, message: &Message, missing: &mut Missing) -> Result<(), Failure>;

    /// Returns whether further messages cannot change the result.
    fn is_done(&self) -> bool {
        false
    }

    /// Is called once, after the last message. Adds what the result lacks to `missing`.
    fn finish(&mut self, missing: &mut Missing) -> Result<(), Failure>;

    /// Returns whether the output buffer is full. If so, call [`Self::take`] next.
    fn is_full(&self) -> bool;

    /// Moves the waiting output, or a part of it, into an update, and sets the update's `matched`.
    fn take(&mut self, update: &mut Value);
}

/// The format of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    JsonLines,
    Csv,
}

impl Format {
    pub(super) fn parse(name: &str) -> Result<Self, Failure> {
        match name {
            "jsonl" => Ok(Self::JsonLines),
            "csv" => Ok(Self::Csv),
            other => Err(Failure::bad(format!("format={other}: expected jsonl or csv"))),
        }
    }
}
