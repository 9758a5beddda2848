//! Reads text files with any line endings, and finds characters that an editor does not show.

use std::io;
use std::path::Path;

/// Reads a file that is UTF-8, or has a byte order mark. Its line endings become LF.
///
/// # Errors
/// The file cannot be read, or is not such text (`InvalidData`).
pub fn read_text(path: &Path) -> io::Result<String> {
    decode_text(&std::fs::read(path)?)
}

/// Decodes the contents of a file as [`read_text`] does.
///
/// # Errors
/// The bytes are not text (`InvalidData`).
pub fn decode_text(bytes: &[u8]) -> io::Result<String> {
    with_line_feeds(&plain_text::decode(bytes)?)
}

/// Like [`read_text`], for a properties file, which may also be ISO-8859-1.
///
/// # Errors
/// The file cannot be read, or is not text (`InvalidData`).
pub fn read_properties_text(path: &Path) -> io::Result<String> {
    decode_properties(&std::fs::read(path)?)
}

pub(super) fn decode_properties(bytes: &[u8]) -> io::Result<String> {
    with_line_feeds(&plain_text::properties::decode(bytes)?)
}

/// Like [`read_text`], for a PEM file. OpenSSL writes names in any encoding between its blocks, so invalid bytes are no error.
///
/// # Errors
/// The file cannot be read, or is not text (`InvalidData`).
pub fn read_pem(path: &Path) -> io::Result<String> {
    decode_pem(&std::fs::read(path)?)
}

/// Decodes the contents of a file as [`read_pem`] does.
///
/// # Errors
/// The bytes are not text (`InvalidData`).
pub fn decode_pem(bytes: &[u8]) -> io::Result<String> {
    with_line_feeds(&plain_text::decode_lossy(bytes))
}

fn with_line_feeds(text: &str) -> io::Result<String> {
    if text.contains('\0') {
        let reason = "the file has NUL bytes: it is binary, UTF-32, or UTF-16 without a byte order mark";
        return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
    }
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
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
            ("UTF-8 with a mark", format!("\u{feff}{text}").into_bytes()),
            ("UTF-16 of Windows", [&[0xff, 0xfe][..], &utf_16(u16::to_le_bytes)].concat()),
            ("UTF-16 of others", [&[0xfe, 0xff][..], &utf_16(u16::to_be_bytes)].concat()),
            ("ISO-8859-1", latin_1),
            ("CR LF", text.replace('\n', "\r\n").into_bytes()),
            ("CR alone", text.replace('\n', "\r").into_bytes()),
            ("two encodings", b"node.id=7\n# \xfc\nbroker.rack=S\xc3\xbcd\n".to_vec()),
        ] {
            let read = decode_properties(&saved).unwrap();
            assert_eq!(read.lines().last(), text.lines().last(), "{how}");
            assert_eq!(read, text, "{how}");
        }
    }

    #[test]
    fn undecodable_file_reports_reason() {
        let refusal = |bytes: &[u8]| decode_text(bytes).unwrap_err().to_string();
        assert!(refusal(b"n\0o\0d\0e\0").contains("UTF-16"));
        assert!(refusal(b"\xff\xfen\0o").contains("not valid UTF-16LE"));
        assert!(refusal(b"\xff\xfe\0\0n\0\0\0").contains("UTF-32"));
        assert_eq!(refusal(b"a = 1\nb = \"\xfc\""), "line 2 is not valid UTF-8");
        assert_eq!(decode_pem(b"friendlyName: \xfc\r\n").unwrap(), "friendlyName: \u{fffd}\n");
    }

    #[test]
    fn suspicious_values_are_detected() {
        assert!(suspicious_value("/data/\u{93}x").is_some(), "Windows-1252");
        assert!(suspicious_value("\"/data\"").is_some() && suspicious_value("'7'").is_some());
        assert!(suspicious_value("/data/Süd").is_none() && suspicious_value("\"").is_none());
        assert_eq!(trim_invisible("\u{feff}node.id\u{a0}"), "node.id");
    }
}
