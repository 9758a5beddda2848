//! Splits CSV into rows and cells (RFC 4180), and detects its delimiter.
//!
//! `csv` and `csv-core` accept an unclosed or stray quote, which merges rows, and hide their state; a check would need this same parser.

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
    /// The current row, with LF for each line end within quotes.
    current: Vec<u8>,
    /// The line on which the current row starts.
    pub(super) line: u64,
    lines_read: u64,
    follows_cr: bool,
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
            self.delimiter.get_or_insert(declared);
            if !self.advance()? {
                return Ok(None);
            }
        }
        if self.current.contains(&0) {
            return Err(invalid(
                "the header has NUL bytes: the input is binary, or needs --encoding utf-16le",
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
        let names = self.cells().map_err(invalid)?;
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
        Ok(Some(names.iter().map(|name| name.trim().to_owned()).collect()))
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
        while let Some(byte) = self.source.fill_buf()?.first().copied() {
            self.source.consume(1);
            let is_line_end = matches!(byte, b'\n' | b'\r');
            if std::mem::replace(&mut self.follows_cr, byte == b'\r') && byte == b'\n' {
                continue;
            }
            self.lines_read += u64::from(is_line_end);
            if is_line_end && quoting != Quoting::Open {
                return Ok(true);
            }
            quoting = quoting.after(byte, self.is_delimiter(byte), self.is_spaced);
            self.current.push(if is_line_end { b'\n' } else { byte });
            if self.current.len() > RECORD_BYTES_MAX {
                return Err(too_large());
            }
        }
        if quoting == Quoting::Open {
            return Err(invalid("a quote is not closed"));
        }
        // A terminal reports the end of its input only once.
        self.source = Box::new(io::empty());
        Ok(false)
    }

    /// Splits the current row.
    pub(super) fn cells(&self) -> Result<Vec<String>, String> {
        let mut rest = utf_8(&self.current)?;
        let is_delimiter =
            |character: char| u8::try_from(character).is_ok_and(|byte| self.is_delimiter(byte));
        let is_padding = |character: char| character == ' ' && !is_delimiter(character);
        let mut cells = Vec::new();
        loop {
            if self.is_spaced {
                rest = rest.trim_start_matches(is_padding);
            }
            if let Some(inner) = rest.strip_prefix('"') {
                let (cell, after) = unquote(inner).ok_or("a quote is not closed")?;
                cells.push(cell);
                rest = after.trim_start_matches(is_padding);
            } else {
                let (cell, after) = rest.split_at(rest.find(is_delimiter).unwrap_or(rest.len()));
                cells.push(cell.to_owned());
                rest = after;
            }
            match rest.chars().next() {
                None => return Ok(cells),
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
    }
}

/// Returns the text up to the closing quote, and what follows that quote.
fn unquote(mut rest: &str) -> Option<(String, &str)> {
    let mut cell = String::new();
    loop {
        let (part, after) = rest.split_once('"')?;
        cell.push_str(part);
        let Some(after) = after.strip_prefix('"') else { return Some((cell, after)) };
        cell.push('"');
        rest = after;
    }
}
