//! Decodes a configuration file, whichever encoding and line endings an editor used.
//!
//! ```text
//! byte order mark     removed; a UTF-16 mark selects that encoding
//! not UTF-8           per line: ISO-8859-1 in properties, as in Java; U+FFFD in TOML
//! CR LF, CR alone     converted to LF
//! NUL bytes           rejected: UTF-16 without a mark, or not text
//! ```

use std::io;
use std::path::Path;

const UTF_8_MARK: &[u8] = &[0xef, 0xbb, 0xbf];

/// The fallback for a line that is not valid UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fallback {
    Latin1,
    /// Replaces invalid bytes with U+FFFD, which is harmless in a comment and rejected in a value.
    Marked,
}

/// Reads a text file in any of the encodings above, with ISO-8859-1 for lines that are not UTF-8.
///
/// # Errors
/// The file cannot be read, or is not text (`InvalidData`).
pub fn read_text(path: &Path) -> io::Result<String> {
    decode_text(&std::fs::read(path)?)
}

/// Decodes the contents of a text file as [`read_text`] does.
///
/// # Errors
/// The bytes are not text (`InvalidData`).
pub fn decode_text(bytes: &[u8]) -> io::Result<String> {
    let text = decode(bytes, Fallback::Latin1);
    text.map_err(|reason| io::Error::new(io::ErrorKind::InvalidData, format!("the file {reason}")))
}

/// Decodes `bytes` and normalizes line endings.
///
/// # Errors
/// The bytes are not text.
pub(super) fn decode(bytes: &[u8], fallback: Fallback) -> Result<String, &'static str> {
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => utf_16(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => utf_16(rest, u16::from_be_bytes)?,
        _ => by_line(bytes.strip_prefix(UTF_8_MARK).unwrap_or(bytes), fallback),
    };
    if text.contains('\0') {
        return Err("has NUL bytes: it is binary, or UTF-16 or UTF-32 without a byte order mark");
    }
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

fn utf_16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, &'static str> {
    let (pairs, rest) = bytes.as_chunks();
    if !rest.is_empty() {
        return Err("has a UTF-16 byte order mark but ends in the middle of a character");
    }
    let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
    String::from_utf16(&units).map_err(|_| "has a UTF-16 byte order mark but is not valid UTF-16")
}

/// Decodes each line separately, so that a comment in another encoding does not affect the other lines.
fn by_line(bytes: &[u8], fallback: Fallback) -> String {
    let mut text = String::with_capacity(bytes.len());
    for line in bytes.split_inclusive(|byte| matches!(byte, b'\n' | b'\r')) {
        match std::str::from_utf8(line) {
            Ok(line) => text.push_str(line),
            Err(_) if fallback == Fallback::Latin1 => {
                text.extend(line.iter().map(|byte| char::from(*byte)));
            }
            Err(_) => text.push_str(&String::from_utf8_lossy(line)),
        }
    }
    text
}

/// Returns whether `c` is easily pasted unseen: a space that Java does not treat as one, a mark, or a joiner.
fn is_invisible(c: char) -> bool {
    (c.is_whitespace() && !c.is_ascii()) || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}')
}

/// Returns the first invisible character.
pub(super) fn invisible(text: &str) -> Option<char> {
    text.chars().find(|c| is_invisible(*c))
}

pub(super) fn trim_invisible(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || is_invisible(c))
}

/// Returns a problem and its remedy if `value` is clearly unintended.
pub(super) fn suspicious_value(value: &str) -> Option<(&'static str, &'static str)> {
    let value = value.trim();
    if value.contains(|c| matches!(c, '\u{80}'..='\u{9f}' | '\u{fffd}')) {
        return Some((
            "has characters in another encoding",
            "save it as UTF-8: other encodings, such as Windows-1252, look the same in an editor",
        ));
    }
    let is_quoted = |quote: char| value.len() > 1 && value.starts_with(quote) && value.ends_with(quote);
    if is_quoted('"') || is_quoted('\'') {
        return Some(("is in quotes, which would be part of the value", "remove the quotes"));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Covers the ways in which editors save `node.id=7`, a comment, and a value with an umlaut.
    #[test]
    fn all_encodings_decode_to_the_same_text() {
        let text = "node.id=7\n# ü\nbroker.rack=Süd\n";
        let utf_16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        let latin_1: Vec<u8> = text.chars().map(|c| u8::try_from(c).unwrap()).collect();
        for (how, saved) in [
            ("UTF-8", text.as_bytes().to_vec()),
            ("UTF-8 with a mark", [UTF_8_MARK, text.as_bytes()].concat()),
            ("UTF-16 of Windows", [&[0xff, 0xfe][..], &utf_16(u16::to_le_bytes)].concat()),
            ("UTF-16 of others", [&[0xfe, 0xff][..], &utf_16(u16::to_be_bytes)].concat()),
            ("ISO-8859-1", latin_1),
            ("CR LF", text.replace('\n', "\r\n").into_bytes()),
            ("CR alone", text.replace('\n', "\r").into_bytes()),
            ("two encodings", b"node.id=7\n# \xfc\nbroker.rack=S\xc3\xbcd\n".to_vec()),
        ] {
            let read = decode(&saved, Fallback::Latin1).unwrap();
            assert_eq!(read.lines().last(), text.lines().last(), "{how}");
            assert_eq!(read, text, "{how}");
        }
    }

    #[test]
    fn undecodable_file_reports_reason() {
        let refusal = |bytes: &[u8]| decode(bytes, Fallback::Latin1).unwrap_err();
        assert!(refusal(b"n\0o\0d\0e\0").contains("UTF-16"));
        assert!(refusal(b"\xff\xfen\0o").contains("ends in the middle of a character"));
        assert!(refusal(b"\xff\xfe\0\0n\0\0\0").contains("UTF-32"));
        assert_eq!(decode(b"a = \"\xfc\"", Fallback::Marked).unwrap(), "a = \"\u{fffd}\"");
    }

    #[test]
    fn suspicious_values_are_detected() {
        assert!(suspicious_value("/data/\u{93}x").is_some(), "Windows-1252");
        assert!(suspicious_value("\"/data\"").is_some() && suspicious_value("'7'").is_some());
        assert!(suspicious_value("/data/Süd").is_none() && suspicious_value("\"").is_none());
        assert_eq!(trim_invisible("\u{feff}node.id\u{a0}"), "node.id");
    }
}
