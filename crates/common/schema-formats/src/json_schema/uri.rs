//! URIs (RFC 3986) and IRIs (RFC 3987), for `$id`, `$ref` and `format`.

use std::fmt::Write as _;
use std::net::Ipv6Addr;

/// The base of a document without an `$id`.
pub(super) const DEFAULT_BASE: &str = "json-schema:///";

/// The characters that a component may have without percent-encoding.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Alphabet {
    Uri,
    Iri,
}

/// An absolute or relative reference, without its fragment.
#[derive(Clone, Copy)]
pub(super) struct Reference<'a> {
    pub(super) scheme: Option<&'a str>,
    authority: Option<Authority<'a>>,
    path: &'a str,
    query: Option<&'a str>,
}

#[derive(Clone, Copy)]
struct Authority<'a> {
    user: Option<&'a str>,
    host: &'a str,
    port: &'a str,
}

/// Resolves `name` against `base`, and normalizes the result. A name that cannot be resolved stands for itself.
pub(super) fn join(base: &str, name: &str) -> String {
    let base = resolve(DEFAULT_BASE, base);
    base.and_then(|base| resolve(&base, name)).unwrap_or_else(|| name.to_owned())
}

/// Implements section 5.2.2 of RFC 3986.
fn resolve(base: &str, name: &str) -> Option<String> {
    let (base, name) = (Reference::parse(base, Alphabet::Uri)?, Reference::parse(name, Alphabet::Uri)?);
    let merged;
    let target = if name.scheme.is_some() {
        name
    } else if name.authority.is_some() {
        Reference { scheme: base.scheme, ..name }
    } else if name.path.is_empty() {
        Reference { query: name.query.or(base.query), ..base }
    } else if base.authority.is_none() && !base.path.starts_with('/') {
        // A base such as `urn:example` has no directory.
        return None;
    } else if name.path.starts_with('/') {
        Reference { path: name.path, query: name.query, ..base }
    } else {
        let directory = base.path.rsplit_once('/').map_or("", |(directory, _)| directory);
        merged = format!("{directory}/{}", name.path);
        Reference { path: &merged, query: name.query, ..base }
    };
    Some(target.normalized())
}

impl<'a> Reference<'a> {
    pub(super) fn parse(text: &'a str, alphabet: Alphabet) -> Option<Self> {
        let (rest, fragment) = split_off(text, '#');
        let (rest, query) = split_off(rest, '?');
        let (scheme, rest) = match rest.split_once(':').filter(|(scheme, _)| !scheme.contains('/')) {
            Some((scheme, rest)) => (Some(scheme), rest),
            None => (None, rest),
        };
        let (authority, path) = match rest.strip_prefix("//") {
            Some(rest) => {
                let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
                (Some(Authority::parse(authority, alphabet)?), path)
            }
            None => (None, rest),
        };
        let is_in_query = |it| ":@/?".contains(it) || (alphabet == Alphabet::Iri && is_private(it));
        let is_valid = scheme.is_none_or(is_scheme)
            && alphabet.allows(path, |it| ":@/".contains(it))
            && query.is_none_or(|query| alphabet.allows(query, is_in_query))
            && fragment.is_none_or(|fragment| alphabet.allows(fragment, |it| ":@/?".contains(it)));
        is_valid.then_some(Self { scheme, authority, path, query })
    }

    /// Prints equivalent URIs alike (section 6.2 of RFC 3986).
    fn normalized(self) -> String {
        let mut text = self.scheme.unwrap_or_default().to_ascii_lowercase();
        let default_port = [("http", "80"), ("https", "443")].into_iter().find(|(scheme, _)| *scheme == text);
        text.push(':');
        if let Some(Authority { user, host, port }) = self.authority {
            text.push_str("//");
            text.extend(user.map(|user| normalize_escapes(user) + "@"));
            text.push_str(&normalize_escapes(host).to_ascii_lowercase());
            if !port.is_empty() && default_port.is_none_or(|(_, default)| port != default) {
                text.extend([":", port]);
            }
        }
        text.push_str(&remove_dot_segments(&normalize_escapes(self.path)));
        text.extend(self.query.map(|query| format!("?{}", normalize_escapes(query))));
        text
    }
}

impl<'a> Authority<'a> {
    fn parse(text: &'a str, alphabet: Alphabet) -> Option<Self> {
        let (user, rest) = text.split_once('@').map_or((None, text), |(user, rest)| (Some(user), rest));
        let (host, port) = rest.rsplit_once(':').filter(|_| !rest.ends_with(']')).unwrap_or((rest, ""));
        let is_host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
            Some(literal) => literal.parse::<Ipv6Addr>().is_ok() || is_future_address(literal),
            None => alphabet.allows(host, |_| false),
        };
        let is_valid = is_host
            && port.bytes().all(|byte| byte.is_ascii_digit())
            && user.is_none_or(|user| alphabet.allows(user, |it| it == ':'));
        is_valid.then_some(Self { user, host, port })
    }
}

impl Alphabet {
    /// Returns whether a text has only escapes, characters that every component may have, and those that are `also_allowed`.
    fn allows(self, text: &str, also_allowed: impl Fn(char) -> bool) -> bool {
        let is_common = |it| is_unreserved(it) || "!$&'()*+,;=%".contains(it);
        has_valid_escapes(text)
            && text.chars().all(|it| is_common(it) || also_allowed(it) || (self == Self::Iri && is_ucs(it)))
    }
}

/// Returns whether two hexadecimal digits follow each `%`.
pub(super) fn has_valid_escapes(text: &str) -> bool {
    text.split('%').skip(1).all(|rest| escaped_byte(rest).is_some())
}

fn escaped_byte(after_percent: &str) -> Option<u8> {
    u8::from_str_radix(after_percent.get(..2).filter(|digits| !digits.starts_with('+'))?, 16).ok()
}

fn split_off(text: &str, separator: char) -> (&str, Option<&str>) {
    text.split_once(separator).map_or((text, None), |(before, after)| (before, Some(after)))
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.chars().all(|it| it.is_ascii_alphanumeric() || "+-.".contains(it))
}

fn is_future_address(text: &str) -> bool {
    let Some((version, address)) = text.strip_prefix(['v', 'V']).and_then(|rest| rest.split_once('.')) else {
        return false;
    };
    !(version.is_empty() || address.is_empty() || address.contains('%'))
        && version.bytes().all(|byte| byte.is_ascii_hexdigit())
        && Alphabet::Uri.allows(address, |it| it == ':')
}

fn is_unreserved(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-._~".contains(character)
}

fn is_ucs(character: char) -> bool {
    match u32::from(character) {
        0xA0..=0xD7FF | 0xF900..=0xFDCF | 0xFDF0..=0xFFEF | 0xE_1000..=0xE_FFFD => true,
        code @ 0x1_0000..=0xD_FFFD => code & 0xFFFF < 0xFFFE,
        _ => false,
    }
}

fn is_private(character: char) -> bool {
    matches!(u32::from(character), 0xE000..=0xF8FF | 0xF_0000..=0xF_FFFD | 0x10_0000..=0x10_FFFD)
}

/// Decodes the escapes of unreserved characters, and writes the others in upper case.
fn normalize_escapes(text: &str) -> String {
    let mut pieces = text.split('%');
    let mut normalized = pieces.next().unwrap_or_default().to_owned();
    for (byte, rest) in pieces.filter_map(|piece| Some((escaped_byte(piece)?, &piece[2..]))) {
        let _ = match char::from(byte) {
            character if is_unreserved(character) => write!(normalized, "{character}{rest}"),
            _ => write!(normalized, "%{byte:02X}{rest}"),
        };
    }
    normalized
}

fn remove_dot_segments(path: &str) -> String {
    let Some(relative) = path.strip_prefix('/') else { return path.to_owned() };
    let mut segments = Vec::new();
    for segment in relative.split('/') {
        match segment {
            "." => {}
            ".." => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        segments.push("");
    }
    format!("/{}", segments.join("/"))
}

#[test]
fn references_are_resolved_and_normalized() {
    for (base, name, expected) in [
        ("http://a/b/c?q", "d", "http://a/b/d"),
        ("http://a/b/c?q", "", "http://a/b/c?q"),
        ("http://a/b/c?q", "../../d/.", "http://a/d/"),
        ("http://a/b/c", "/d?r", "http://a/d?r"),
        ("https://a/b", "//Other:443/%7e%2f", "https://other/~%2F"),
        ("http://a", "b", "http://a/b"),
        ("dir/a.json", "./b.json", "json-schema:///dir/b.json"),
        ("http://a/b", "URN:x:y", "urn:x:y"),
        ("urn:x:y", "b.json", "b.json"),
        ("http://a/b", "two words", "two words"),
    ] {
        assert_eq!(join(base, name), expected, "{name} in {base}");
    }
}
