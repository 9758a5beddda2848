//! The values of `format` that are checked. Any other one accepts every string.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::LazyLock;

use regex::{Regex, RegexSet};

use super::uri::{self, Alphabet, Reference};

/// A format's name, and whether a string has it.
pub(super) type Format = (&'static str, fn(&str) -> bool);

/// `regex` is missing on purpose: it would parse patterns from payloads.
static FORMATS: [Format; 16] = [
    ("date", is_date),
    ("date-time", |text| {
        text.split_once(['T', 't']).is_some_and(|(date, time)| is_date(date) && is_time(time))
    }),
    ("duration", is_duration),
    ("email", is_email),
    ("hostname", is_host_name),
    ("ipv4", |text| text.parse::<Ipv4Addr>().is_ok()),
    ("ipv6", |text| text.parse::<Ipv6Addr>().is_ok()),
    ("iri", |text| Reference::parse(text, Alphabet::Iri).is_some_and(|it| it.scheme.is_some())),
    ("iri-reference", |text| Reference::parse(text, Alphabet::Iri).is_some()),
    ("json-pointer", is_pointer),
    ("relative-json-pointer", is_relative_pointer),
    ("time", is_time),
    ("uri", |text| Reference::parse(text, Alphabet::Uri).is_some_and(|it| it.scheme.is_some())),
    ("uri-reference", |text| Reference::parse(text, Alphabet::Uri).is_some()),
    ("uri-template", is_uri_template),
    ("uuid", is_uuid),
];

pub(super) fn find(name: &str) -> Option<&'static Format> {
    FORMATS.iter().find(|(known, _)| *known == name)
}

/// Returns whether a whole text matches a constant pattern.
macro_rules! matches_grammar {
    ($text:expr, $($pattern:literal),+ $(,)?) => {{
        static GRAMMAR: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(concat!("^(?:", $($pattern,)+ ")$")).unwrap_or_else(|error| unreachable!("{error}"))
        });
        GRAMMAR.is_match($text)
    }};
}

/// Parses numbers with the given numbers of digits.
fn numbers<const N: usize>(text: &str, separator: char, lengths: [usize; N]) -> Option<[u16; N]> {
    let (mut pieces, mut numbers) = (text.split(separator), [0; N]);
    for (number, length) in numbers.iter_mut().zip(lengths) {
        *number = pieces.next().filter(|it| it.len() == length && is_digits(it))?.parse().ok()?;
    }
    pieces.next().is_none().then_some(numbers)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Checks `full-date` of RFC 3339.
fn is_date(text: &str) -> bool {
    let Some([year, month @ 1..=12, day @ 1..=31]) = numbers(text, '-', [4, 2, 2]) else { return false };
    let is_leap_year = year.is_multiple_of(if year.is_multiple_of(100) { 400 } else { 4 });
    day <= match month {
        2 => 28 + u16::from(is_leap_year),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// Checks `full-time` of RFC 3339. A leap second must end a day in UTC.
fn is_time(text: &str) -> bool {
    const DAY_MINUTES: u16 = 24 * 60;
    let (local, zone) = text.split_at(text.find(['Z', 'z', '+', '-']).unwrap_or(text.len()));
    let minutes_to_utc = match zone.split_at_checked(1).map(|(sign, it)| (sign, numbers(it, ':', [2, 2]))) {
        Some(("Z" | "z", _)) if zone.len() == 1 => 0,
        Some(("-", Some([hours @ ..24, minutes @ ..60]))) => hours * 60 + minutes,
        Some(("+", Some([hours @ ..24, minutes @ ..60]))) => DAY_MINUTES - hours * 60 - minutes,
        _ => return false,
    };
    let (whole, fraction) = local.split_once('.').unwrap_or((local, "0"));
    let Some([hour @ ..24, minute @ ..60, second @ ..=60]) = numbers(whole, ':', [2, 2, 2]) else {
        return false;
    };
    is_digits(fraction)
        && (second < 60 || (hour * 60 + minute + minutes_to_utc + 1).is_multiple_of(DAY_MINUTES))
}

/// Checks appendix A of RFC 3339, in which the units of each part are consecutive.
fn is_duration(text: &str) -> bool {
    let has_units = |part: &str, order: &str| {
        let mut pieces = part.split_inclusive(|it: char| !it.is_ascii_digit());
        let units: String = part.chars().filter(|it| !it.is_ascii_digit()).take(order.len() + 1).collect();
        pieces.all(|piece| piece.len() > 1) && order.contains(&units) && part.ends_with(char::is_uppercase)
    };
    let Some(parts) = text.strip_prefix('P') else { return false };
    match parts.split_once('T') {
        Some((date, time)) => (date.is_empty() || has_units(date, "YMD")) && has_units(time, "HMS"),
        None => has_units(parts, "YMD") || has_units(parts, "W"),
    }
}

/// Checks `Mailbox` of RFC 5321, alone or as in `Name <mailbox>`.
fn is_email(text: &str) -> bool {
    let named = text.trim_end().strip_suffix('>').and_then(|rest| rest.rsplit_once(" <"));
    let Some((user, domain)) = named.map_or(text, |(_, mailbox)| mailbox).rsplit_once('@') else {
        return false;
    };
    let is_atom = |atom: &str| {
        !atom.is_empty() && atom.chars().all(|it| it.is_ascii_graphic() && !r#""(),:;<>@[\]"#.contains(it))
    };
    let is_user = user.split('.').all(is_atom) || matches_grammar!(user, r#""(?:[\t !#-\[\]-~]|\\[!-~])*""#);
    let is_domain = match domain.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        Some(literal) => match literal.split_once(':') {
            Some((tag, address)) => tag.eq_ignore_ascii_case("IPv6") && address.parse::<Ipv6Addr>().is_ok(),
            None => literal.parse::<Ipv4Addr>().is_ok(),
        },
        None => is_host_name(domain),
    };
    user.len() <= 64 && is_user && is_domain
}

/// Checks RFC 1123. RFC 5891 reserves hyphens in the third and fourth position for Punycode.
fn is_host_name(text: &str) -> bool {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
            && !(label.starts_with('-') || label.ends_with('-'))
            && (label.get(2..4) != Some("--") || label.strip_prefix("xn--").is_some_and(is_punycode))
    };
    text.len() <= 253 && text.split('.').all(is_label)
}

/// Checks the code points of an international label, and the contexts that RFC 5892 requires for some of them.
fn is_punycode(encoded: &str) -> bool {
    static VIOLATIONS: LazyLock<RegexSet> = LazyLock::new(|| {
        let patterns = [
            r"[^-\p{L}\p{Mn}\p{Mc}\p{Nd}\u00B7\u0375\u05F3\u05F4\u06FD\u06FE\u0F0B\u200C\u200D\u3007\u30FB]",
            r"[\u0640\u07FA\u302E\u302F\u3031-\u3035\u303B]",
            r"^\p{M}",
            r"(^|\P{Grapheme_Link})\u200D",
            r"(^|[^l])\u00B7|\u00B7([^l]|$)",
            r"\u0375(\P{Greek}|$)",
            r"(^|\P{Hebrew})[\u05F3\u05F4]",
            r"^[^\p{Hiragana}\p{Katakana}\p{Han}]*\u30FB[^\p{Hiragana}\p{Katakana}\p{Han}]*$",
            r"[\u0660-\u0669].*[\u06F0-\u06F9]|[\u06F0-\u06F9].*[\u0660-\u0669]",
        ];
        RegexSet::new(patterns).unwrap_or_else(|error| unreachable!("{error}"))
    });
    idna::punycode::decode_to_string(encoded).is_some_and(|label| !VIOLATIONS.is_match(&label))
}

/// Checks RFC 6901.
fn is_pointer(text: &str) -> bool {
    (text.is_empty() || text.starts_with('/')) && text.split('~').skip(1).all(|it| it.starts_with(['0', '1']))
}

fn is_relative_pointer(text: &str) -> bool {
    let (levels, rest) = text.split_at(text.find(['/', '#']).unwrap_or(text.len()));
    is_digits(levels) && (levels == "0" || !levels.starts_with('0')) && (rest == "#" || is_pointer(rest))
}

/// Checks RFC 6570.
fn is_uri_template(text: &str) -> bool {
    uri::has_valid_escapes(text)
        && matches_grammar!(
            text,
            r#"(?:[^\x00-\x20"<>\\^`{|}\x7F]|\{[+#./;?&=,!@|]?"#,
            r"[0-9A-Za-z_%]+(?:\.[0-9A-Za-z_%]+)*(?::[1-9][0-9]{0,3}|\*)?",
            r"(?:,[0-9A-Za-z_%]+(?:\.[0-9A-Za-z_%]+)*(?::[1-9][0-9]{0,3}|\*)?)*\})*",
        )
}

fn is_uuid(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && text.chars().all(|it| it == '-' || it.is_ascii_hexdigit())
}
