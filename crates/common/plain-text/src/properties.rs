//! Java's properties syntax, in which Kafka's `server.properties` is written.
//!
//! Entries are `key=value`, `key:value` or `key value`. `#` and `!` start a comment line. A line that ends in
//! an odd number of backslashes continues on the next. `\t \n \r \f \uXXXX` are escapes, and any other `\x`
//! is `x`.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

use crate::decoding::TextError;

/// One entry and the line on which it begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub name: String,
    pub value: String,
    pub line: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyntaxError {
    pub line: usize,
    pub what: &'static str,
}

/// Decodes a properties file. A line that is not UTF-8 is ISO-8859-1, which is Java's encoding for this format.
///
/// # Errors
/// The file has the byte order mark of UTF-16, and is not valid in that encoding.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    crate::decoding::decode(bytes).or_else(|error| {
        if error.encoding != UTF_8 {
            return Err(error);
        }
        let mark_bytes = Encoding::for_bom(bytes).map_or(0, |(_, length)| length);
        let lines = bytes[mark_bytes..].split_inclusive(|byte| matches!(byte, b'\n' | b'\r'));
        let line =
            |line| str::from_utf8(line).map_or_else(|_| encoding_rs::mem::decode_latin1(line), Cow::from);
        Ok(lines.map(line).collect::<String>().into())
    })
}

#[must_use]
pub fn parse(text: &str) -> Vec<Result<Entry, SyntaxError>> {
    let mut entries = Vec::new();
    let mut lines = text.lines().enumerate();
    while let Some((index, first)) = lines.next() {
        let mut logical = first.trim_start_matches(BLANKS).to_owned();
        if logical.is_empty() || logical.starts_with(['#', '!']) {
            continue;
        }
        while continues(&logical) {
            logical.pop();
            let Some((_, next)) = lines.next() else { break };
            logical.push_str(next.trim_start_matches(BLANKS));
        }
        let line = index + 1;
        entries.push(entry(&logical, line).map_err(|what| SyntaxError { line, what }));
    }
    entries
}

/// Parses properties into names and values, in their original order.
///
/// # Errors
/// Reports the first line with a syntax error, and its cause.
pub fn read_properties(text: &str) -> Result<Vec<(String, String)>, String> {
    let entries = parse(text).into_iter().map(|entry| match entry {
        Ok(entry) => Ok((entry.name, entry.value)),
        Err(SyntaxError { line, what }) => Err(format!("line {line}: {what}")),
    });
    entries.collect()
}

/// Decodes a value whose lines need no backslash to continue. A line break without one is kept.
///
/// # Errors
/// An escape is incomplete.
pub fn multiline_value(text: &str) -> Result<String, &'static str> {
    let mut joined = String::with_capacity(text.len());
    for line in text.lines() {
        joined.push_str(line.trim_start_matches(BLANKS));
        if continues(line) {
            joined.pop();
        } else {
            joined.push('\n');
        }
    }
    unescape(joined.trim_end_matches('\n'))
}

const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

fn continues(line: &str) -> bool {
    line.chars().rev().take_while(|c| *c == '\\').count() % 2 == 1
}

fn entry(logical: &str, line: usize) -> Result<Entry, &'static str> {
    let end = end_of_name(logical);
    let rest = logical[end..].trim_start_matches(BLANKS);
    let rest = rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start_matches(BLANKS);
    Ok(Entry { name: unescape(&logical[..end])?, value: unescape(rest)?, line })
}

/// Returns the position of the first unescaped separator.
fn end_of_name(logical: &str) -> usize {
    let mut escaped = false;
    for (position, c) in logical.char_indices() {
        if escaped {
            escaped = false;
        } else if c == '\\' {
            escaped = true;
        } else if c == '=' || c == ':' || BLANKS.contains(&c) {
            return position;
        }
    }
    logical.len()
}

fn unescape(text: &str) -> Result<String, &'static str> {
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        let plain = if c == '\\' { chars.next() } else { Some(c) };
        let unit = match (c, plain) {
            (_, None) => continue,
            ('\\', Some('t')) => '\t',
            ('\\', Some('n')) => '\n',
            ('\\', Some('r')) => '\r',
            ('\\', Some('f')) => '\u{c}',
            ('\\', Some('u')) => {
                let digits: String = chars.by_ref().take(4).collect();
                // Two escapes may form a surrogate pair, so the text is collected as UTF-16.
                let unit = u16::from_str_radix(&digits, 16).ok().filter(|_| digits.len() == 4);
                units.push(unit.ok_or("\\u needs four hexadecimal digits")?);
                continue;
            }
            (_, Some(other)) => other,
        };
        units.extend_from_slice(unit.encode_utf16(&mut [0; 2]));
    }
    Ok(String::from_utf16_lossy(&units))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Vec<(String, String, usize)> {
        parse(text).into_iter().map(|e| e.unwrap()).map(|e| (e.name, e.value, e.line)).collect()
    }

    fn pair(name: &str, value: &str, line: usize) -> (String, String, usize) {
        (name.to_owned(), value.to_owned(), line)
    }

    #[test]
    fn names_end_at_the_first_separator_that_is_not_escaped() {
        assert_eq!(
            pairs("a=1\nb : 2\nc 3\n  d\\:e = f = g\nempty\n"),
            [
                pair("a", "1", 1),
                pair("b", "2", 2),
                pair("c", "3", 3),
                pair("d:e", "f = g", 4),
                pair("empty", "", 5)
            ]
        );
    }

    #[test]
    fn comments_are_skipped_and_backslash_continues_line() {
        assert_eq!(
            pairs("# no\n ! neither\nlist=a,\\\n   b,\\\n   c\nslash=x\\\\\nlast=1"),
            [pair("list", "a,b,c", 3), pair("slash", "x\\", 6), pair("last", "1", 7)]
        );
    }

    #[test]
    fn a_latin_1_line_does_not_affect_the_others() {
        assert_eq!(decode(b"\xef\xbb\xbf# \xfc\nrack=S\xc3\xbcd\n").unwrap(), "# ü\nrack=Süd\n");
    }

    #[test]
    fn escapes_match_java() {
        assert_eq!(
            pairs("a=\\t\\u0041\\q\\\\\nb=\\uD83D\\uDE00"),
            [pair("a", "\tAq\\", 1), pair("b", "😀", 2)]
        );
        assert!(parse("a=\\u12").pop().unwrap().is_err());
    }
}
