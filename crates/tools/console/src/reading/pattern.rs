//! A pattern of the text search. It finds text however JSON has escaped it: Python stores `Jürgen` as `J\u00fcrgen`,
//! and PHP stores `a/b` as `a\/b`.

use std::borrow::Cow;

use query::regex_limits;
use regex::bytes::{Regex, RegexBuilder};

use crate::answer::Failure;

/// Memory limit of one regular expression.
const EXPRESSION_BYTES_MAX: usize = 1 << 20;
/// A JSON string may hold JSON, which is then escaped twice.
const ESCAPE_LEVELS_MAX: usize = 2;
/// JSON's short escapes, after the backslash, and the characters that they stand for.
const SHORT_ESCAPES: [(u8, char); 8] = [
    (b'"', '"'),
    (b'\\', '\\'),
    (b'/', '/'),
    (b'b', '\u{8}'),
    (b'f', '\u{c}'),
    (b'n', '\n'),
    (b'r', '\r'),
    (b't', '\t'),
];

#[derive(Debug)]
pub(super) struct Pattern {
    regex: Regex,
    /// `None` if the user wrote a regular expression.
    literal: Option<String>,
}

impl Pattern {
    /// Parses a case-insensitive substring, or a regular expression between slashes. Spaces around either are ignored.
    pub(super) fn parse(text: &str) -> Result<Self, Failure> {
        let text = Some(text.trim()).filter(|trimmed| !trimmed.is_empty()).unwrap_or(text);
        let (source, literal) = match regular_expression(text) {
            Some(source) => (source.to_owned(), None),
            None => (format!("(?i){}", regex::escape(text)), Some(text.to_owned())),
        };
        let built = RegexBuilder::new(&source)
            .nest_limit(regex_limits::NESTING_MAX)
            .size_limit(EXPRESSION_BYTES_MAX)
            .dfa_size_limit(EXPRESSION_BYTES_MAX)
            .build();
        let invalid = |error| Failure::bad(format!("{text} is not a valid regular expression: {error}"));
        Ok(Self { regex: built.map_err(invalid)?, literal })
    }

    /// Like [`Self::parse`], but plain text must equal the whole input.
    pub(super) fn parse_whole(text: &str) -> Result<Self, Failure> {
        match regular_expression(text.trim()) {
            Some(_) => Self::parse(text),
            None => Self::parse(&format!("/(?i)^{}$/", regex::escape(text.trim()))),
        }
    }

    pub(super) fn is_match(&self, bytes: &[u8]) -> bool {
        let mut bytes = Cow::Borrowed(bytes);
        for _ in 0..ESCAPE_LEVELS_MAX {
            if self.regex.is_match(&bytes) {
                return true;
            }
            let Some(unescaped) = unescape(&bytes) else { return false };
            bytes = unescaped.into();
        }
        self.regex.is_match(&bytes)
    }

    /// Returns the most steps that one pass takes for a byte.
    pub(super) fn steps_per_byte(&self) -> usize {
        regex_limits::steps_per_byte(self.regex.as_str(), EXPRESSION_BYTES_MAX)
    }

    /// Returns the regular expression for `ottla consume`, which matches stored bytes. Plain text gets its escapes as alternatives.
    pub(super) fn source(&self) -> String {
        match &self.literal {
            Some(text) => format!("(?i){}", text.chars().map(with_escapes).collect::<String>()),
            None => self.regex.as_str().to_owned(),
        }
    }
}

/// Returns the text between the slashes of `/expression/`.
fn regular_expression(text: &str) -> Option<&str> {
    text.strip_prefix('/').and_then(|text| text.strip_suffix('/')).filter(|text| !text.is_empty())
}

/// Returns a regular expression for a character and, if JSON encoders escape it, for its escapes in either case.
fn with_escapes(character: char) -> String {
    let mut forms = vec![regex::escape(&character.to_string())];
    if character.is_ascii_graphic() && !"\"\\/<>&'=+`".contains(character) || character == ' ' {
        return forms.concat();
    }
    let short = SHORT_ESCAPES.iter().find(|(_, escaped)| *escaped == character);
    forms.extend(short.map(|(letter, _)| format!(r"\\+{}", regex::escape(&char::from(*letter).to_string()))));
    for case in [character.to_lowercase().to_string(), character.to_uppercase().to_string()] {
        let case = if case.chars().count() == 1 { case } else { character.to_string() };
        forms.push(case.encode_utf16().map(|unit| format!(r"\\+u{unit:04x}")).collect::<Vec<_>>().concat());
    }
    forms.dedup();
    format!("(?:{})", forms.join("|"))
}

/// Replaces the escapes of a JSON text with their characters. Returns `None` if it is not JSON, or has none.
fn unescape(json: &[u8]) -> Option<Vec<u8>> {
    if !matches!(json.trim_ascii_start().first(), Some(b'{' | b'[' | b'"')) || !json.contains(&b'\\') {
        return None;
    }
    let mut unescaped = Vec::with_capacity(json.len());
    let mut rest = json;
    while let Some((first, behind)) = rest.split_first() {
        if let Some((character, behind)) = escape(rest) {
            unescaped.extend(character.encode_utf8(&mut [0; 4]).as_bytes());
            rest = behind;
        } else {
            unescaped.push(*first);
            rest = behind;
        }
    }
    Some(unescaped)
}

/// Reads the escape at the start of `bytes`. Returns its character and the bytes after it.
fn escape(bytes: &[u8]) -> Option<(char, &[u8])> {
    let [b'\\', letter, rest @ ..] = bytes else { return None };
    if let Some((_, character)) = SHORT_ESCAPES.iter().find(|(known, _)| known == letter) {
        return Some((*character, rest));
    }
    let (first, rest) = utf16_unit(bytes)?;
    if let Some(character) = char::from_u32(first.into()) {
        return Some((character, rest));
    }
    let (second, rest) = utf16_unit(rest)?;
    Some((char::decode_utf16([first, second]).next()?.ok()?, rest))
}

fn utf16_unit(bytes: &[u8]) -> Option<(u16, &[u8])> {
    let (digits, rest) = bytes.strip_prefix(br"\u")?.split_first_chunk::<4>()?;
    Some((u16::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_found_however_json_escapes_it_and_so_does_the_command() {
        for (text, stored) in [
            ("jürgen müller ", r#"{"name": "J\u00fcrgen M\u00DCLLER"}"#),
            ("Jürgen", r#"{"inner": "{\"name\": \"J\\u00fcrgen\"}"}"#),
            ("Jürgen", "Jürgen"),
            (r"J\u00fcrgen", r#""J\u00fcrgen""#),
            ("a/b <😀>", r#"["a\/b \u003c\ud83d\ude00\u003e"]"#),
            (r#"say "ß" in c:\tmp"#, r#"{"a": "say \"\u00df\" in C:\\tmp"}"#),
        ] {
            let pattern = Pattern::parse(text).unwrap();
            assert!(pattern.is_match(stored.as_bytes()), "{text} in {stored}");
            assert!(
                Regex::new(&pattern.source()).unwrap().is_match(stored.as_bytes()),
                "{}",
                pattern.source()
            );
        }
        assert!(Pattern::parse("/J.rgen/").unwrap().is_match(br#"{"name": "J\u00fcrgen"}"#));
    }

    #[test]
    fn other_text_and_broken_escapes_do_not_match() {
        let pattern = Pattern::parse("Jürgen").unwrap();
        for stored in [r#""J\u00f6rgen""#, r"J\u00fcrgen", r#""J\ud83drgen\u00"#, r#""\"#] {
            assert!(!pattern.is_match(stored.as_bytes()), "{stored}");
        }
    }
}
