//! Rewrites the common constructs of Java's regular expressions, which Confluent accepts, in ECMA-262 syntax.

/// Characters that may be escaped in both dialects.
const SYNTAX_CHARACTERS: &str = r"^$\.*+?()[]{}|/";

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

/// Rewrites escaped punctuation, POSIX classes, and a `-` next to a class escape, as in `[\w-.]`.
pub(super) fn to_ecma(source: &str) -> String {
    let mut out = String::new();
    let mut rest = source;
    let (mut is_in_class, mut follows_class_escape) = (false, false);
    while !rest.is_empty() {
        let (token, after) = rest.split_at(token_len(rest));
        match token.strip_prefix('\\') {
            Some(escaped) => out.push_str(rewrite_escape(escaped, is_in_class).as_deref().unwrap_or(token)),
            None if token == "-" && is_in_class && (follows_class_escape || is_class_escape(after)) => {
                out.push_str(&hex(b'-'));
            }
            None => out.push_str(token),
        }
        is_in_class = token == "[" || (is_in_class && token != "]");
        follows_class_escape = is_class_escape(token);
        rest = after;
    }
    out
}

/// Returns the length in bytes of the first character or escape.
fn token_len(text: &str) -> usize {
    if text.starts_with(r"\p{") || text.starts_with(r"\P{") {
        return text.find('}').map_or(text.len(), |end| end + 1);
    }
    text.chars().take(if text.starts_with('\\') { 2 } else { 1 }).map(char::len_utf8).sum()
}

fn is_class_escape(text: &str) -> bool {
    text.strip_prefix('\\').is_some_and(|rest| rest.starts_with(['d', 'D', 's', 'S', 'w', 'W', 'p', 'P']))
}

/// Returns the replacement for an escape, given without its backslash, or `None` if it needs none.
fn rewrite_escape(escaped: &str, is_in_class: bool) -> Option<String> {
    let first = escaped.chars().next()?;
    if let Some(name) = escaped.strip_prefix(['p', 'P']) {
        let (_, bounds) = POSIX_CLASSES.iter().find(|(known, _)| *known == name)?;
        return Some(match (is_in_class, first == 'P') {
            (true, false) => ranges(bounds),
            (true, true) => complement(bounds),
            (false, false) => format!("[{}]", ranges(bounds)),
            (false, true) => format!("[^{}]", ranges(bounds)),
        });
    }
    if first.is_ascii_alphanumeric() || SYNTAX_CHARACTERS.contains(first) {
        return None;
    }
    Some(if first.is_ascii() { hex(first as u8) } else { first.to_string() })
}

fn ranges(bounds: &[u8]) -> String {
    bounds.chunks(2).map(|range| [hex(range[0]), hex(range[1])].join("-")).collect()
}

/// Returns the ranges of all other characters, because ECMA-262 cannot negate a part of a class.
fn complement(bounds: &[u8]) -> String {
    let mut gaps = Vec::new();
    let mut next = 0;
    for range in bounds.chunks(2) {
        if range[0] > next {
            gaps.extend([next, range[0] - 1]);
        }
        next = range[1] + 1;
    }
    format!("{}{}-{}", ranges(&gaps), hex(next), char::MAX)
}

fn hex(byte: u8) -> String {
    format!(r"\x{byte:02X}")
}
