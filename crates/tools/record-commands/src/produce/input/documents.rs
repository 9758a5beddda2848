//! Splits a stream into JSON documents: one per line, indented, or the elements of an array.
//!
//! Only brackets and strings are followed here. A parser could not continue after an invalid document, would round numbers, and would
//! reject the raw bytes that kcat prints in strings.

use std::io::{self, BufRead};

use super::records::{RECORD_BYTES_MAX, invalid, too_large};

/// Precedes each document of an RFC 7464 sequence.
const RECORD_SEPARATOR: u8 = 0x1e;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Start,
    Sequence,
    ArrayStart,
    AfterElement,
    AfterComma,
    AfterArray,
}

pub(super) struct Documents {
    source: Box<dyn BufRead>,
    state: State,
    pub(super) current: Vec<u8>,
    /// The line on which `current` starts.
    pub(super) line: u64,
    next_line: u64,
}

impl Documents {
    pub(super) fn new(source: Box<dyn BufRead>) -> Self {
        Self { source, state: State::Start, current: Vec::new(), line: 1, next_line: 1 }
    }

    /// Reads the next document into `current`. Returns false at the end of the input.
    pub(super) fn advance(&mut self) -> io::Result<bool> {
        loop {
            let next = self.skip_blanks();
            self.line = self.next_line;
            self.state = match (self.state, next?) {
                (State::Start | State::Sequence | State::AfterArray, None) => return Ok(false),
                (_, None) => return Err(invalid("the JSON array has no closing ]: the input is incomplete")),
                (State::Start, Some(b'[')) => State::ArrayStart,
                (State::ArrayStart | State::AfterElement, Some(b']')) => State::AfterArray,
                (State::AfterElement, Some(b',')) => State::AfterComma,
                (State::AfterElement, _) => {
                    return Err(invalid("expected , or ] after an element of the JSON array"));
                }
                (State::AfterComma, Some(b']')) => {
                    return Err(invalid("the JSON array has a trailing comma"));
                }
                (State::AfterArray, _) => {
                    return Err(invalid(
                        "text follows the JSON array, whose elements were read as records; to write each line as it is, pass no format option",
                    ));
                }
                (State::Start | State::Sequence, _) => return self.read_document(State::Sequence),
                (State::ArrayStart | State::AfterComma, _) => return self.read_document(State::AfterElement),
            };
            self.source.consume(1);
        }
    }

    /// Returns the next significant byte without consuming it.
    fn skip_blanks(&mut self) -> io::Result<Option<u8>> {
        loop {
            match self.source.fill_buf()?.first().copied() {
                Some(b'\n') => self.next_line += 1,
                Some(b' ' | b'\t' | b'\r' | RECORD_SEPARATOR) => {}
                other => return Ok(other),
            }
            self.source.consume(1);
        }
    }

    fn read_document(&mut self, next_state: State) -> io::Result<bool> {
        self.current.clear();
        self.state = next_state;
        let mut scanner = Scanner { is_in_array: next_state == State::AfterElement, ..Scanner::default() };
        loop {
            let chunk = self.source.fill_buf()?;
            let end = scanner.find_end(chunk);
            let taken = &chunk[..end.unwrap_or(chunk.len())];
            let (length, is_last) = (taken.len(), end.is_some() || chunk.is_empty());
            self.next_line += memchr::memchr_iter(b'\n', taken).count() as u64;
            self.current.extend_from_slice(taken);
            self.source.consume(length);
            if self.current.len() > RECORD_BYTES_MAX {
                return Err(too_large());
            }
            if is_last {
                return Ok(true);
            }
        }
    }
}

/// Finds the end of one document, or of a truncated line that looks like the start of one.
#[derive(Default)]
struct Scanner {
    is_in_array: bool,
    /// The open brackets.
    open: Vec<u8>,
    is_in_string: bool,
    is_escaped: bool,
    /// The last byte outside of strings, and the last one that is not white space.
    previous: u8,
    significant: Option<u8>,
}

impl Scanner {
    /// Returns the number of bytes of `chunk` that belong to the document, if it ends there.
    fn find_end(&mut self, chunk: &[u8]) -> Option<usize> {
        for (at, &byte) in chunk.iter().enumerate() {
            if self.is_in_string {
                match byte {
                    b'\n' => return Some(at),
                    _ if self.is_escaped => self.is_escaped = false,
                    b'\\' => self.is_escaped = true,
                    b'"' if self.open.is_empty() => return Some(at + 1),
                    b'"' => self.is_in_string = false,
                    _ => {}
                }
                continue;
            }
            let is_in_bare_word = self.open.is_empty() && self.significant.is_some();
            let awaits_name = self.open.last() == Some(&b'{') && self.significant != Some(b':');
            match byte {
                b'\n' | b'\r' if is_in_bare_word => return Some(at),
                b',' | b']' if is_in_bare_word && self.is_in_array => return Some(at),
                _ if is_in_bare_word => {}
                b'{' if self.previous == b'\n' && awaits_name => return Some(at),
                b'{' | b'[' => self.open.push(byte),
                b'}' | b']' if self.open.len() == 1 => return Some(at + 1),
                b'}' | b']' => _ = self.open.pop(),
                b'"' => self.is_in_string = true,
                _ => {}
            }
            self.previous = byte;
            if !byte.is_ascii_whitespace() || self.significant.is_none() {
                self.significant = Some(byte);
            }
        }
        None
    }
}

/// Removes the white space between the tokens of valid JSON.
pub(super) fn compact(json: &str) -> Vec<u8> {
    let mut compact = String::with_capacity(json.len());
    values::json::write_compact(json, &mut compact);
    compact.into_bytes()
}

/// Explains why the document that starts on `line` is invalid.
pub(super) fn syntax_error(json: &str, line: u64, error: &serde_json::Error) -> String {
    let message = error.to_string();
    let reason = message.rsplit_once(" at line ").map_or(&*message, |(reason, _)| reason);
    // When it only checks the syntax, the parser reports a trailing comma as a missing name or value.
    let lines_before: usize =
        json.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
    let is_trailing_comma = match json.as_bytes().get(..lines_before + error.column()) {
        Some([before @ .., b'}' | b']']) => before.trim_ascii_end().ends_with(b","),
        _ => false,
    };
    let reason = if is_trailing_comma { "trailing comma" } else { reason };
    let cause = match json.as_bytes() {
        [b'`', ..] => "; remove the Markdown code fence",
        [b'/' | b'#', ..] => "; JSON has no comments",
        [b',', ..] => "; documents outside an array are not separated by commas",
        [0xef, 0xbb, 0xbf, ..] => "; a byte order mark is within the input: pass each file with --file",
        _ if values::json::checked(json).is_some() => {
            "; JSON has no NaN or Infinity: write null, or put it in quotes"
        }
        _ if json.contains('\0') => {
            "; it has NUL bytes: pass --encoding utf-16le for UTF-16, or convert UTF-32"
        }
        _ => "",
    };
    if error.is_eof() {
        return format!("not valid JSON: the document is incomplete{cause}");
    }
    let line = line + error.line().saturating_sub(1) as u64;
    format!("not valid JSON: {reason} at line {line}{cause}")
}
