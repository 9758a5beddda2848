//! The interface of the input formats.

use std::cell::RefCell;
use std::io;

use bytes::{Bytes, BytesMut};
use client::NewRecord;

/// Maximum size of one record in the input. No broker accepts a record this large.
pub(super) const RECORD_BYTES_MAX: usize = 128 << 20;
const BLOCK_BYTES: usize = 32 << 10;
/// Number of characters of a value that an error quotes.
const QUOTED_CHARS_MAX: usize = 60;

/// The records of one file. Finding a record and parsing it are separate steps, so that an invalid record can be skipped.
pub(super) trait Records {
    /// Reads the next record. Returns false at the end of the input.
    fn advance(&mut self) -> io::Result<bool>;

    /// Returns the line on which the current record starts, if the format has lines.
    fn line(&self) -> Option<u64>;

    /// Parses the current record into `record`, which has the values from the command line.
    fn parse(&self, record: &mut NewRecord) -> Result<(), String>;
}

/// Memory that many records share, because another thread frees them, which is slow.
#[derive(Default)]
pub(super) struct Blocks {
    /// The unused rest of the current block.
    rest: RefCell<BytesMut>,
}

impl Blocks {
    pub(super) fn copy(&self, bytes: &[u8]) -> Bytes {
        let mut rest = self.rest.borrow_mut();
        if rest.capacity() < bytes.len() {
            *rest = BytesMut::with_capacity(bytes.len().max(BLOCK_BYTES));
        }
        rest.extend_from_slice(bytes);
        rest.split().freeze()
    }
}

/// Returns an error in the content of the input, as opposed to a failure to read it.
pub(super) fn invalid(reason: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason.into())
}

pub(super) fn too_large() -> io::Error {
    invalid(format!("the record does not end within {} MiB", RECORD_BYTES_MAX >> 20))
}

/// Quotes the start of a value for an error.
pub(super) fn quoted(text: &str) -> String {
    let more = if text.chars().nth(QUOTED_CHARS_MAX).is_some() { "…" } else { "" };
    format!("\"{text:.QUOTED_CHARS_MAX$}{more}\"")
}

pub(super) fn utf_8(bytes: &[u8]) -> Result<&str, String> {
    std::str::from_utf8(bytes).map_err(|error| {
        let byte = bytes[error.valid_up_to()];
        format!(
            "byte {byte:#04x} is not valid UTF-8: pass the input's encoding, such as --encoding windows-1252"
        )
    })
}
