//! Reads parts of JSON text without building a tree, at any depth.
//!
//! `NaN`, `Infinity` and `-Infinity` count as numbers, because Python writes them.

use std::borrow::Cow;

const WORDS: [&str; 6] = ["null", "true", "false", "NaN", "Infinity", "-Infinity"];

/// Returns the text without surrounding white space, or `None` if it is not JSON.
#[must_use]
pub fn checked(text: &str) -> Option<&str> {
    let mut scanner = Scanner { text, at: 0 };
    scanner.value().filter(|_| scanner.peek().is_none())
}

/// Calls `see` with the name and the JSON text of each field, in one pass. Returns false if the text is not a
/// valid object, in which case some fields may have been seen.
pub fn for_each_field<'a>(text: &'a str, mut see: impl FnMut(&str, &'a str)) -> bool {
    Scanner { text, at: 0 }.members(*b"{}", |scanner| {
        let name = scanner.key()?;
        scanner.value().map(|json| see(&unescape(name), json))
    })
}

/// Calls `see` with the JSON text of each item of an array. Returns false if the text is not a valid array.
pub fn for_each_item<'a>(text: &'a str, mut see: impl FnMut(&'a str)) -> bool {
    Scanner { text, at: 0 }.members(*b"[]", |scanner| scanner.value().map(&mut see))
}

/// Appends valid JSON text without the white space between its tokens. NaN and infinities become strings.
pub fn write_compact(text: &str, out: &mut String) {
    let mut scanner = Scanner { text, at: 0 };
    while let Some(first) = scanner.peek() {
        let start = scanner.at;
        if b"{}[]:,".contains(&first) {
            scanner.at += 1;
        } else if scanner.scalar().is_none() {
            return out.push_str(&text[start..]);
        }
        match &text[start..scanner.at] {
            word @ ("NaN" | "Infinity" | "-Infinity") => out.extend(["\"", word, "\""]),
            token => out.push_str(token),
        }
    }
}

/// Returns the content of a valid string. Half of a surrogate pair is valid JSON, and becomes U+FFFD.
#[must_use]
pub fn unescape(json: &str) -> Cow<'_, str> {
    unescape_or(json, || char::REPLACEMENT_CHARACTER)
}

/// Returns the content of a valid string, unless it has half of a surrogate pair.
#[must_use]
pub fn unescape_exactly(json: &str) -> Option<Cow<'_, str>> {
    let mut is_exact = true;
    let text = unescape_or(json, || {
        is_exact = false;
        char::REPLACEMENT_CHARACTER
    });
    is_exact.then_some(text)
}

fn unescape_or(json: &str, mut unpaired: impl FnMut() -> char) -> Cow<'_, str> {
    let mut rest = json.get(1..json.len().saturating_sub(1)).unwrap_or_default();
    if rest.bytes().all(|byte| byte != b'\\') {
        return rest.into();
    }
    let mut text = String::with_capacity(rest.len());
    while let Some(at) = rest.find('\\') {
        text.push_str(&rest[..at]);
        rest = &rest[at..];
        let length = rest.len();
        let units = std::iter::from_fn(|| {
            let unit = u16::from_str_radix(rest.strip_prefix("\\u")?.get(..4)?, 16).ok()?;
            rest = &rest[6..];
            Some(unit)
        });
        text.extend(char::decode_utf16(units).map(|c| c.unwrap_or_else(|_| unpaired())));
        if rest.len() == length {
            let mut chars = rest.chars();
            text.extend(chars.nth(1).map(|c| match c {
                'b' => '\u{8}',
                'f' => '\u{c}',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                other => other,
            }));
            rest = chars.as_str();
        }
    }
    (text + rest).into()
}

/// Returns the length of the string, number or word that starts the text.
///
/// # Errors
/// The byte offset at which the text stops being one.
pub fn scalar_length(text: &str) -> Result<usize, usize> {
    let mut scanner = Scanner { text, at: 0 };
    scanner.scalar().map(|()| scanner.at).ok_or(scanner.at)
}

/// Returns the number of bytes before the first quote, backslash or control character. Examines eight at a time.
#[inline]
fn plain_length(bytes: &[u8]) -> usize {
    const ONES: u64 = u64::MAX / 0xff;
    // Sets the high bit of the first byte that is less than `limit`, and of no earlier one.
    let below = |word: u64, limit: u8| word.wrapping_sub(ONES * u64::from(limit)) & !word & ONES << 7;
    let equal = |word: u64, byte: u8| below(word ^ (ONES * u64::from(byte)), 1);
    let (words, rest) = bytes.as_chunks::<8>();
    for (index, word) in words.iter().enumerate() {
        let word = u64::from_le_bytes(*word);
        let found = equal(word, b'"') | equal(word, b'\\') | below(word, b' ');
        if found != 0 {
            return index * 8 + found.trailing_zeros() as usize / 8;
        }
    }
    words.len() * 8 + rest.iter().take_while(|byte| !matches!(byte, b'"' | b'\\' | ..b' ')).count()
}

/// Checks and skips tokens. Its methods return `None` at a syntax error.
struct Scanner<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Scanner<'a> {
    #[inline]
    fn rest(&self) -> &'a [u8] {
        self.text.as_bytes().get(self.at..).unwrap_or_default()
    }

    /// Skips white space, and returns the next byte.
    #[inline]
    fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.text.as_bytes().get(self.at)? {
                b' ' | b'\n' | b'\r' | b'\t' => self.at += 1,
                byte => return Some(byte),
            }
        }
    }

    #[inline]
    fn eat(&mut self, token: u8) -> bool {
        let is_next = self.peek() == Some(token);
        self.at += usize::from(is_next);
        is_next
    }

    /// Reads a whole text that is an object or array.
    fn members(&mut self, [open, close]: [u8; 2], mut member: impl FnMut(&mut Self) -> Option<()>) -> bool {
        if !self.eat(open) {
            return false;
        }
        let mut is_first = true;
        while !self.eat(close) {
            if !(std::mem::take(&mut is_first) || self.eat(b',')) || member(self).is_none() {
                return false;
            }
        }
        self.peek().is_none()
    }

    #[inline]
    fn value(&mut self) -> Option<&'a str> {
        let first = self.peek()?;
        let start = self.at;
        if matches!(first, b'{' | b'[') { self.container() } else { self.scalar() }?;
        self.text.get(start..self.at)
    }

    fn container(&mut self) -> Option<()> {
        // The closing brackets that are still to come.
        let mut open = Vec::new();
        loop {
            if open.last() == Some(&b'}') {
                self.key()?;
            }
            if let first @ (b'{' | b'[') = self.peek()? {
                let close = if first == b'{' { b'}' } else { b']' };
                self.at += 1;
                if !self.eat(close) {
                    open.push(close);
                    continue;
                }
            } else {
                self.scalar()?;
            }
            while open.pop_if(|close| self.eat(*close)).is_some() {}
            if open.is_empty() {
                return Some(());
            }
            self.eat(b',').then_some(())?;
        }
    }

    /// Reads a name and its colon. Returns the name with its quotes.
    #[inline]
    fn key(&mut self) -> Option<&'a str> {
        (self.peek()? == b'"').then_some(())?;
        let start = self.at;
        self.string()?;
        self.text.get(start..self.at).filter(|_| self.eat(b':'))
    }

    #[inline]
    fn scalar(&mut self) -> Option<()> {
        match self.rest() {
            [b'"', ..] => self.string(),
            [b'0'..=b'9', ..] | [b'-', b'0'..=b'9', ..] => self.number(),
            rest => {
                WORDS.iter().find(|word| rest.starts_with(word.as_bytes())).map(|word| self.at += word.len())
            }
        }
    }

    fn string(&mut self) -> Option<()> {
        self.at += 1;
        loop {
            self.at += plain_length(self.rest());
            self.at += match self.rest() {
                [b'"', ..] => break,
                [b'\\', b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', ..] => 2,
                [b'\\', b'u', rest @ ..] if rest.get(..4)?.iter().all(u8::is_ascii_hexdigit) => 6,
                _ => return None,
            };
        }
        self.at += 1;
        Some(())
    }

    fn number(&mut self) -> Option<()> {
        self.skip(b"-");
        if !self.skip(b"0") {
            self.digits()?;
        }
        if self.skip(b".") {
            self.digits()?;
        }
        if self.skip(b"eE") {
            self.skip(b"+-");
            self.digits()?;
        }
        Some(())
    }

    /// Skips the next byte if it is one of `bytes`.
    fn skip(&mut self, bytes: &[u8]) -> bool {
        let is_next = self.rest().first().is_some_and(|byte| bytes.contains(byte));
        self.at += usize::from(is_next);
        is_next
    }

    fn digits(&mut self) -> Option<()> {
        let count = self.rest().iter().take_while(|byte| byte.is_ascii_digit()).count();
        self.at += count;
        (count > 0).then_some(())
    }
}

#[test]
fn plain_text_ends_at_the_first_special_byte_in_any_position() {
    let is_special = |byte: u8| byte == b'"' || byte == b'\\' || byte < b' ';
    for filler in (0..=u8::MAX).filter(|byte| !is_special(*byte)) {
        for (byte, at) in (0..=u8::MAX).flat_map(|byte| [0, 3, 7, 8, 17].map(|at| (byte, at))) {
            let mut bytes = [filler; 19];
            bytes[at] = byte;
            assert_eq!(plain_length(&bytes), if is_special(byte) { at } else { bytes.len() }, "{bytes:?}");
        }
    }
}
