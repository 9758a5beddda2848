//! Rewrites ECMA-262 patterns for the `regex` crate, and also the common constructs of Java's, which Confluent accepts.

/// The contents of `\s`.
const SPACES: &str = r"\t-\r \xA0\u1680\u2000-\u200A\u2028\u2029\u202F\u205F\u3000\uFEFF";

/// Java's POSIX classes, which contain only ASCII. Each pair of bytes is a range, in ascending order.
const POSIX_CLASSES: [(&str, &[u8]); 13] = [
    ("{ASCII}", b"\x00\x7f"),
    ("{Alnum}", b"09AZaz"),
    ("{Alpha}", b"AZaz"),
    ("{Blank}", b"\t\t  "),
    ("{Cntrl}", b"\x00\x1f\x7f\x7f"),
    ("{Digit}", b"09"),
    ("{Graph}", b"!~"),
    ("{Lower}", b"az"),
    ("{Print}", b" ~"),
    ("{Punct}", b"!/:@[`{~"),
    ("{Space}", b"\t\r  "),
    ("{Upper}", b"AZ"),
    ("{XDigit}", b"09AFaf"),
];

/// The scanner's position in a character class.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Outside,
    /// At its start, or after a range or a class escape. A `-` is a literal here.
    AtItem,
    /// After a character that may start a range.
    AfterCharacter,
    /// After the `-` of a range.
    InRange,
}

pub(super) fn translate(source: &str) -> String {
    let has_flag_s = ["(?s", "(?is"].iter().any(|flags| source.contains(flags));
    let (mut out, mut rest, mut class) = (String::new(), source, Class::Outside);
    while !rest.is_empty() {
        let (token, after) = rest.split_at(token_len(rest, class));
        let is_range = token == "-" && class == Class::AfterCharacter && !after.starts_with(']');
        let is_range = is_range && !is_class_escape(after);
        let rewritten = match (token, class) {
            (".", Class::Outside) if !has_flag_s => Some(r"[^\n\r\u2028\u2029]".to_owned()),
            ("[]", _) => Some(r"[^\s\S]".to_owned()),
            ("[^]", _) => Some(r"[\s\S]".to_owned()),
            _ if token.starts_with('\\') => rewrite_escape(&token[1..], class != Class::Outside),
            (_, Class::Outside) => None,
            // In the crate's classes, these characters nest and combine sets.
            ("[" | "&" | "~" | "-", _) if !is_range => Some(format!(r"\{token}")),
            _ => None,
        };
        out.push_str(rewritten.as_deref().unwrap_or(token));
        class = match (token, class) {
            ("[" | "[^", Class::Outside) => Class::AtItem,
            (_, Class::Outside) | ("]", _) => Class::Outside,
            _ if is_range => Class::InRange,
            _ if class == Class::InRange || is_class_escape(token) => Class::AtItem,
            _ => Class::AfterCharacter,
        };
        rest = after;
    }
    out
}

/// Returns the length in bytes of the first character, escape, or opening of a class.
fn token_len(text: &str, class: Class) -> usize {
    let characters = match text.as_bytes() {
        [b'\\', b'p' | b'P' | b'u' | b'x', b'{', ..] => {
            return text.find('}').map_or(text.len(), |end| end + 1);
        }
        [b'\\', b'u', ..] => 6,
        [b'\\', b'x', ..] => 4,
        [b'\\', b'c', ..] | [b'\\', b'0', b'0'..=b'9', ..] => 3,
        [b'\\', ..] => 2,
        [b'[', b'^', b']', ..] if class == Class::Outside => 3,
        [b'[', b'^' | b']', ..] if class == Class::Outside => 2,
        _ => 1,
    };
    text.chars().take(characters).map(char::len_utf8).sum()
}

fn is_class_escape(text: &str) -> bool {
    text.strip_prefix('\\').is_some_and(|rest| rest.starts_with(['d', 'D', 's', 'S', 'w', 'W', 'p', 'P']))
}

/// Returns the replacement for an escape, given without its backslash, or `None` if it needs none.
fn rewrite_escape(escaped: &str, is_in_class: bool) -> Option<String> {
    let first = escaped.chars().next()?;
    let members = match escaped.as_bytes() {
        b"d" | b"D" => "0-9".to_owned(),
        b"w" | b"W" => "0-9A-Z_a-z".to_owned(),
        b"s" | b"S" => SPACES.to_owned(),
        [b'p' | b'P', ..] => ranges(POSIX_CLASSES.iter().find(|(name, _)| *name == &escaped[1..])?.1),
        b"0" => return Some(hex(0)),
        b"b" if is_in_class => return Some(hex(8)),
        [b'c', letter] if letter.is_ascii_alphabetic() => return Some(hex(letter % 32)),
        _ if first.is_ascii_alphanumeric() => return None,
        _ => return Some(if first.is_ascii() { hex(first as u8) } else { first.to_string() }),
    };
    // The crate allows a class within a class.
    Some(format!("[{}{members}]", if first.is_ascii_uppercase() { "^" } else { "" }))
}

fn ranges(bounds: &[u8]) -> String {
    bounds.chunks(2).map(|range| [hex(range[0]), hex(range[1])].join("-")).collect()
}

fn hex(byte: u8) -> String {
    format!(r"\x{byte:02X}")
}
