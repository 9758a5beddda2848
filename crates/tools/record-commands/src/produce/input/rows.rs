//! Splits CSV into rows and cells (RFC 4180), and detects its delimiter.
//!
//! `csv` and `csv-core` accept an unclosed or stray quote, which merges rows, and hide their state; a check would need this same parser.

use std::borrow::Cow;
use std::io::{self, BufRead};

use super::records::{RECORD_BYTES_MAX, invalid, quoted, too_large, utf_8};

const DELIMITERS: [u8; 4] = *b",;\t|";
const FIX: &str = "pass --csv-delimiter";

pub(super) struct Rows {
    source: Box<dyn BufRead>,
    /// `None` for a single column, or before the header is read.
    pub(super) delimiter: Option<u8>,
    /// Whether every delimiter of the header is followed by a space, which then belongs to no cell.
    is_spaced: bool,
    /// Whether every name in the header has quotes.
    has_quoted_header: bool,
    /// The number of cells in the header.
    width: usize,
    /// The current row, with LF for each line end within quotes.
    current: Vec<u8>,
    /// The line on which the current row starts.
    pub(super) line: u64,
    lines_read: u64,
    follows_cr: bool,
}

pub(super) struct Cell<'a> {
    pub(super) text: Cow<'a, str>,
    /// Whether it has quotes, unless the file has them around every cell.
    pub(super) is_quoted: bool,
}

/// The position within a cell.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Quoting {
    Start,
    Bare,
    Open,
    /// After a quote that either closes the cell or is doubled.
    Closed,
}

impl Quoting {
    fn after(self, byte: u8, is_delimiter: bool, is_spaced: bool) -> Self {
        match (self, byte) {
            (Self::Open, b'"') => Self::Closed,
            (Self::Open, _) | (Self::Start | Self::Closed, b'"') => Self::Open,
            _ if is_delimiter => Self::Start,
            (Self::Start, b' ') if is_spaced => Self::Start,
            _ => Self::Bare,
        }
    }
}

impl Rows {
    pub(super) fn new(source: Box<dyn BufRead>, delimiter: Option<u8>) -> Self {
        // Spaces around the header's names are always ignored.
        Self {
            source,
            delimiter,
            is_spaced: true,
            has_quoted_header: false,
            width: 0,
            current: Vec::new(),
            line: 1,
            lines_read: 0,
            follows_cr: false,
        }
    }

    /// Reads the column names, after a `sep=` line if there is one. Returns `None` if the input is empty.
    pub(super) fn header(&mut self) -> io::Result<Option<Vec<String>>> {
        if !self.advance()? {
            return Ok(None);
        }
        if let [b's' | b'S', b'e' | b'E', b'p' | b'P', b'=', declared]
        | [b'"', b's', b'e', b'p', b'=', declared, b'"'] = self.current[..]
        {
            if !declared.is_ascii() {
                return Err(invalid("the delimiter after sep= is not an ASCII character"));
            }
            self.delimiter.get_or_insert(declared);
            if !self.advance()? {
                return Ok(None);
            }
        }
        if self.current.contains(&0) {
            return Err(invalid(
                "the header has NUL bytes: the input is binary or UTF-32, or needs --encoding utf-16le",
            ));
        }
        if self.delimiter.is_none() {
            let found: Vec<u8> = DELIMITERS
                .into_iter()
                .filter(|known| self.unquoted().any(|(_, byte)| byte == *known))
                .collect();
            if let [first, second, ..] = found[..] {
                let (first, second) = (char::from(first), char::from(second));
                return Err(invalid(format!("the header has both {first:?} and {second:?}: {FIX}")));
            }
            self.delimiter = found.first().copied();
        }
        let cells = self.cells().map_err(invalid)?;
        let names: Vec<String> = cells.iter().map(|cell| cell.text.trim().to_owned()).collect();
        self.has_quoted_header = cells.iter().all(|cell| cell.is_quoted);
        self.width = names.len();
        // Otherwise the lines of a preamble would be written as rows, up to the real header.
        if self.delimiter.is_none() && names.iter().any(|name| name.starts_with('#') || name.contains(": ")) {
            return Err(invalid(format!(
                "the header looks like a comment: remove the lines above the column names, or {FIX}"
            )));
        }
        let after_delimiters = self.unquoted().filter(|(_, byte)| Some(*byte) == self.delimiter);
        let next_bytes: Vec<u8> =
            after_delimiters.filter_map(|(at, _)| self.current.get(at + 1).copied()).collect();
        self.is_spaced = !next_bytes.is_empty() && next_bytes.iter().all(|byte| *byte == b' ');
        Ok(Some(names))
    }

    /// Reads the next row that has any content. Returns false at the end of the input.
    pub(super) fn advance(&mut self) -> io::Result<bool> {
        loop {
            self.line = self.lines_read + 1;
            let has_line_end = self.read_row()?;
            if self.current.iter().any(|byte| !byte.is_ascii_whitespace() && Some(*byte) != self.delimiter) {
                return Ok(true);
            }
            if !has_line_end {
                return Ok(false);
            }
        }
    }

    fn is_delimiter(&self, byte: u8) -> bool {
        self.delimiter.map_or_else(|| DELIMITERS.contains(&byte), |delimiter| delimiter == byte)
    }

    /// Returns the bytes of the current row that are outside of quotes, with their positions.
    fn unquoted(&self) -> impl Iterator<Item = (usize, u8)> {
        let mut quoting = Quoting::Start;
        self.current.iter().copied().enumerate().filter(move |(_, byte)| {
            quoting = quoting.after(*byte, self.is_delimiter(*byte), self.is_spaced);
            quoting != Quoting::Open
        })
    }

    /// Reads up to LF, CR LF or CR outside of quotes. Returns false if the input ends first.
    fn read_row(&mut self) -> io::Result<bool> {
        self.current.clear();
        let mut quoting = Quoting::Start;
        loop {
            let chunk = self.source.fill_buf()?;
            let Some(first) = chunk.first() else { break };
            if std::mem::take(&mut self.follows_cr) && *first == b'\n' {
                self.source.consume(1);
                continue;
            }
            let end = memchr::memchr2(b'\n', b'\r', chunk);
            let line_end = end.map(|at| chunk[at]);
            let start = self.current.len();
            self.current.extend_from_slice(&chunk[..end.unwrap_or(chunk.len())]);
            self.source.consume(self.current.len() - start + usize::from(end.is_some()));
            if self.current.len() > RECORD_BYTES_MAX {
                return Err(too_large());
            }
            quoting = self.quoting_after(quoting, &self.current[start..]);
            if let Some(line_end) = line_end {
                self.follows_cr = line_end == b'\r';
                self.lines_read += 1;
                if quoting != Quoting::Open {
                    return Ok(true);
                }
                self.current.push(b'\n');
            }
        }
        if quoting == Quoting::Open {
            return Err(invalid("a quote is not closed"));
        }
        // A terminal reports the end of its input only once.
        self.source = Box::new(io::empty());
        Ok(false)
    }

    /// Returns the state after some bytes. Between two quotes, only the last byte and any spaces after it matter.
    fn quoting_after(&self, mut quoting: Quoting, bytes: &[u8]) -> Quoting {
        let mut start = 0;
        for end in memchr::memchr_iter(b'"', bytes).chain([bytes.len()]) {
            let last = start + bytes[start..end].iter().rposition(|byte| *byte != b' ').unwrap_or(0);
            start = bytes.len().min(end + 1);
            for byte in &bytes[last..start] {
                quoting = quoting.after(*byte, self.is_delimiter(*byte), self.is_spaced);
            }
        }
        quoting
    }

    /// Splits the current row.
    pub(super) fn cells(&self) -> Result<Vec<Cell<'_>>, String> {
        let mut rest = utf_8(&self.current)?;
        let is_delimiter =
            |character: char| u8::try_from(character).is_ok_and(|byte| self.is_delimiter(byte));
        let is_padding = |character: char| character == ' ' && !is_delimiter(character);
        let mut cells = Vec::with_capacity(self.width);
        loop {
            if self.is_spaced {
                rest = rest.trim_start_matches(is_padding);
            }
            if let Some(inner) = rest.strip_prefix('"') {
                let (text, after) = unquote(inner).ok_or("a quote is not closed")?;
                cells.push(Cell { text, is_quoted: true });
                rest = after.trim_start_matches(is_padding);
            } else {
                let end = rest.bytes().position(|byte| self.is_delimiter(byte));
                let (text, after) = rest.split_at(end.unwrap_or(rest.len()));
                cells.push(Cell { text: text.into(), is_quoted: false });
                rest = after;
            }
            match rest.chars().next() {
                None => break,
                Some(next) if !is_delimiter(next) => {
                    return Err(format!(
                        "{} follows a closing quote: a quote within a cell must be doubled",
                        quoted(rest)
                    ));
                }
                Some(next) if self.delimiter.is_none() => {
                    return Err(format!(
                        "the header has one column, and this row has {next:?}: remove any title above the header, or {FIX}"
                    ));
                }
                Some(next) => rest = &rest[next.len_utf8()..],
            }
        }
        if self.has_quoted_header && cells.iter().all(|cell| cell.is_quoted) {
            cells.iter_mut().for_each(|cell| cell.is_quoted = false);
        }
        Ok(cells)
    }
}

/// Returns the text up to the closing quote, and what follows that quote.
fn unquote(text: &str) -> Option<(Cow<'_, str>, &str)> {
    let mut quotes = memchr::memchr_iter(b'"', text.as_bytes());
    let first = quotes.next()?;
    let mut end = first;
    while text[end + 1..].starts_with('"') {
        end = quotes.nth(1)?;
    }
    let cell = &text[..end];
    Some((if end == first { cell.into() } else { cell.replace("\"\"", "\"").into() }, &text[end + 1..]))
}
