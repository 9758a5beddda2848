//! Records that end at a delimiter, or at the end of their file.

use std::io::{self, BufRead, Read as _};

use bytes::Bytes;
use client::NewRecord;
use memchr::memmem;

use super::records::{Blocks, RECORD_BYTES_MAX, Records, quoted, too_large, utf_8};

/// A delimiter from the command line, with its escapes resolved. Never empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Delimiter(pub(super) Vec<u8>);

impl Delimiter {
    /// Resolves `\t`, `\n`, `\r`, `\0`, `\\` and `\xHH`. Any other backslash stands for itself.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (mut bytes, mut rest) = (Vec::new(), text.as_bytes());
        loop {
            let (byte, length) = match rest {
                [] if bytes.is_empty() => return Err("a delimiter cannot be empty".to_owned()),
                [] => return Ok(Self(bytes)),
                [b'\\', b't', ..] => (b'\t', 2),
                [b'\\', b'n', ..] => (b'\n', 2),
                [b'\\', b'r', ..] => (b'\r', 2),
                [b'\\', b'0', b'0'..=b'7', ..] => {
                    return Err(r"octal escapes are not supported: use \xHH".to_owned());
                }
                [b'\\', b'0', ..] => (0, 2),
                [b'\\', b'\\', ..] => (b'\\', 2),
                [b'\\', b'x', digits @ ..] => {
                    let byte = digits.get(..2).and_then(|pair| hex::decode(pair).ok()?.pop());
                    (byte.ok_or(r"\x needs two hexadecimal digits")?, 4)
                }
                [byte, ..] => (*byte, 1),
            };
            bytes.push(byte);
            rest = &rest[length..];
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum RecordEnd<'a> {
    /// LF or CR LF.
    Line,
    Delimiter(&'a [u8]),
    File,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct LineOptions<'a> {
    pub(super) end: RecordEnd<'a>,
    pub(super) key_delimiter: Option<&'a [u8]>,
    /// Whether every byte other than a delimiter is data.
    pub(super) is_binary: bool,
    /// Whether the values are JSON for a schema, so that a blank line cannot be one.
    pub(super) is_json: bool,
}

pub(super) struct Lines<'a> {
    source: Box<dyn BufRead>,
    options: LineOptions<'a>,
    current: Vec<u8>,
    blocks: Blocks,
    /// Number of records and blank lines that were read.
    count: u64,
    is_at_end: bool,
}

impl<'a> Lines<'a> {
    pub(super) fn new(source: Box<dyn BufRead>, options: LineOptions<'a>) -> Self {
        Self { source, options, current: Vec::new(), blocks: Blocks::default(), count: 0, is_at_end: false }
    }

    /// Reads up to the next delimiter and drops it, or reads to the end of the input.
    fn read_until(&mut self, delimiter: &[u8]) -> io::Result<()> {
        let mut source = (&mut self.source).take(RECORD_BYTES_MAX as u64 + 1);
        match delimiter.last() {
            None => _ = source.read_to_end(&mut self.current)?,
            Some(last) => {
                while source.read_until(*last, &mut self.current)? > 0 && self.current.ends_with(&[*last]) {
                    if self.current.ends_with(delimiter) {
                        self.current.truncate(self.current.len() - delimiter.len());
                        return Ok(());
                    }
                }
            }
        }
        self.is_at_end = true;
        if self.current.len() > RECORD_BYTES_MAX { Err(too_large()) } else { Ok(()) }
    }

    /// Copies a key or value, which must be text unless the input is binary.
    fn copy(&self, bytes: &[u8]) -> Result<Bytes, String> {
        if !self.options.is_binary {
            utf_8(bytes).map_err(|reason| reason + ", or --encoding binary")?;
            if self.line().is_some() && memchr::memchr(0, bytes).is_some() {
                return Err(
                    "the line has NUL bytes: pass --encoding binary, or --encoding utf-16le for UTF-16"
                        .to_owned(),
                );
            }
        }
        Ok(self.blocks.copy(bytes))
    }

    /// Returns whether the current text is blank, and could only be rejected as a record.
    fn is_filler(&self) -> bool {
        self.current.trim_ascii().is_empty()
            && match self.options.key_delimiter {
                Some(delimiter) => memmem::find(&self.current, delimiter).is_none(),
                None => self.options.is_json,
            }
    }
}

impl Records for Lines<'_> {
    fn advance(&mut self) -> io::Result<bool> {
        let is_text = !self.options.is_binary;
        while !self.is_at_end {
            self.current.clear();
            self.count += 1;
            match self.options.end {
                RecordEnd::File => return self.read_until(&[]).map(|()| true),
                RecordEnd::Line => self.read_until(b"\n")?,
                RecordEnd::Delimiter(delimiter) => self.read_until(delimiter)?,
            }
            // Editors and `echo` add a line end after the last delimiter.
            let is_line_end = is_text && matches!(&self.current[..], b"\n" | b"\r\n");
            if self.is_at_end && (self.current.is_empty() || is_line_end) {
                break;
            }
            if is_text && matches!(self.options.end, RecordEnd::Line) {
                self.current.pop_if(|byte| *byte == b'\r');
            }
            if !self.is_filler() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn line(&self) -> Option<u64> {
        matches!(self.options.end, RecordEnd::Line).then_some(self.count)
    }

    fn parse(&self, record: &mut NewRecord) -> Result<(), String> {
        let mut value = &self.current[..];
        if !self.options.is_binary && self.line() == Some(1) && self.is_at_end && value.contains(&b'\r') {
            return Err(
                r"the input has CR but no LF: pass --delimiter '\r' to split it, or --encoding binary"
                    .to_owned(),
            );
        }
        if let Some(delimiter) = self.options.key_delimiter {
            let missing = || format!("missing {} after the key", quoted(&String::from_utf8_lossy(delimiter)));
            let at = memmem::find(value, delimiter).ok_or_else(missing)?;
            record.key = Some(self.copy(&value[..at])?);
            value = &value[at + delimiter.len()..];
        }
        record.value = Some(self.copy(value)?);
        Ok(())
    }
}
