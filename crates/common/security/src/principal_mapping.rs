//! `ssl.principal.mapping.rules`: maps a certificate's distinguished name to a user name.
//!
//! ```text
//! RULE:pattern/replacement/[L|U], …, DEFAULT
//! ```
//! The first rule whose pattern matches the whole name applies. `DEFAULT` keeps the name unchanged. Patterns
//! and replacements use Java's syntax.

use regex::{Captures, Regex};

/// The rules of one listener.
#[derive(Clone, Debug)]
pub struct PrincipalMapping {
    rules: Vec<Rule>,
    /// The source text of the rules.
    text: String,
}

impl PartialEq for PrincipalMapping {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for PrincipalMapping {}

#[derive(Clone, Debug)]
enum Rule {
    Default,
    Replace { whole: Regex, pattern: Regex, replacement: Vec<Piece>, letters: CaseConversion },
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum CaseConversion {
    Unchanged,
    Lower,
    Upper,
}

#[derive(Clone, Debug)]
pub(crate) enum Piece {
    Text(String),
    Group(usize),
    Named(String),
}

/// An error in parsing mapping rules.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MappingError {
    #[error(
        "{0} is not a valid rule: expected DEFAULT or RULE:pattern/replacement/, optionally followed by L \
         (lowercase) or U (uppercase)"
    )]
    Shape(String),
    #[error("{0} is not a supported regular expression (look-around and backreferences are not supported)")]
    Pattern(String),
    #[error("the replacement {0} has a $ without a group")]
    Replacement(String),
}

impl PrincipalMapping {
    /// Parses a comma-separated list of rules.
    ///
    /// # Errors
    /// A rule is malformed.
    pub fn parse(text: &str) -> Result<Self, MappingError> {
        let mut rules = Vec::new();
        let mut rest = text.trim();
        while !rest.is_empty() {
            let behind = if let Some(behind) = rest.strip_prefix("DEFAULT") {
                rules.push(Rule::Default);
                behind
            } else {
                let (rule, behind) = parse_rule(rest)?;
                rules.push(rule);
                behind
            };
            let behind = behind.trim_start();
            if !behind.is_empty() && !behind.starts_with(',') {
                return Err(MappingError::Shape(rest.to_owned()));
            }
            rest = behind.trim_start_matches(',').trim_start();
        }
        Ok(Self { rules, text: text.to_owned() })
    }

    /// Maps a distinguished name to a user name. Returns `None` if no rule applies; such a client is
    /// rejected.
    #[must_use]
    pub fn user(&self, distinguished_name: &str) -> Option<String> {
        self.rules.iter().find_map(|rule| rule.apply(distinguished_name))
    }
}

fn parse_rule(text: &str) -> Result<(Rule, &str), MappingError> {
    let shape = || MappingError::Shape(text.to_owned());
    let body = text.strip_prefix("RULE:").ok_or_else(shape)?;
    let (pattern, rest) = to_slash(body).ok_or_else(shape)?;
    let (replacement, rest) = to_slash(rest).ok_or_else(shape)?;
    let (letters, rest) = match rest.as_bytes().first() {
        Some(b'L') => (CaseConversion::Lower, &rest[1..]),
        Some(b'U') => (CaseConversion::Upper, &rest[1..]),
        _ => (CaseConversion::Unchanged, rest),
    };
    let regex = |text: &str| Regex::new(text).map_err(|_| MappingError::Pattern(pattern.to_owned()));
    let whole = regex(&format!("^(?:{pattern})$"))?;
    let pattern = regex(pattern)?;
    let replacement = pieces(replacement, pattern.captures_len() - 1)
        .ok_or_else(|| MappingError::Replacement(replacement.to_owned()))?;
    Ok((Rule::Replace { whole, pattern, replacement, letters }, rest))
}

/// Splits `text` at the first unescaped slash.
fn to_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    for (at, sign) in text.char_indices() {
        match sign {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '/' => return Some((&text[..at], &text[at + 1..])),
            _ => {}
        }
    }
    None
}

/// Parses a replacement. With fewer than 12 groups, `$12` means group 1 followed by a literal 2. A reference
/// to a nonexistent group is literal text.
pub(crate) fn pieces(text: &str, groups: usize) -> Option<Vec<Piece>> {
    let mut pieces = Vec::new();
    let mut plain = String::new();
    let mut rest = text.chars().peekable();
    while let Some(sign) = rest.next() {
        match sign {
            '\\' => plain.push(rest.next()?),
            '$' if rest.next_if_eq(&'{').is_some() => {
                let name: String = rest.by_ref().take_while(|sign| *sign != '}').collect();
                pieces.extend([Piece::Text(std::mem::take(&mut plain)), Piece::Named(name)]);
            }
            '$' => {
                let mut group = usize::try_from(rest.next()?.to_digit(10)?).ok()?;
                if group > groups {
                    plain.push_str(&format!("${group}"));
                    continue;
                }
                while let Some(digit) = rest.peek().and_then(|sign| sign.to_digit(10)) {
                    let longer = group * 10 + usize::try_from(digit).ok()?;
                    if longer > groups {
                        break;
                    }
                    group = longer;
                    rest.next();
                }
                pieces.extend([Piece::Text(std::mem::take(&mut plain)), Piece::Group(group)]);
            }
            other => plain.push(other),
        }
    }
    pieces.push(Piece::Text(plain));
    Some(pieces)
}

impl Rule {
    fn apply(&self, name: &str) -> Option<String> {
        let Self::Replace { whole, pattern, replacement, letters } = self else {
            return Some(name.to_owned());
        };
        if !whole.is_match(name) {
            return None;
        }
        Some(letters.apply(replace(pattern, replacement, name, usize::MAX)))
    }
}

impl CaseConversion {
    pub(crate) fn apply(self, name: String) -> String {
        match self {
            Self::Unchanged => name,
            Self::Lower => name.to_lowercase(),
            Self::Upper => name.to_uppercase(),
        }
    }
}

/// Replaces up to `count_max` matches as Java does: an empty match may directly follow another match, so `.*`
/// matches twice.
pub(crate) fn replace(pattern: &Regex, replacement: &[Piece], name: &str, count_max: usize) -> String {
    let mut replaced = String::new();
    let (mut copied, mut from) = (0, 0);
    for _ in 0..count_max {
        let Some(captures) = (from <= name.len()).then(|| pattern.captures_at(name, from)).flatten() else {
            break;
        };
        let Some(found) = captures.get(0) else { break };
        replaced.push_str(&name[copied..found.start()]);
        replacement.iter().for_each(|piece| replaced.push_str(piece.text(&captures)));
        copied = found.end();
        let next = name[copied..].chars().next().map_or(1, char::len_utf8);
        from = if found.is_empty() { copied + next } else { copied };
    }
    replaced.push_str(&name[copied..]);
    replaced
}

impl Piece {
    fn text<'a>(&'a self, captures: &Captures<'a>) -> &'a str {
        match self {
            Self::Text(text) => text,
            Self::Group(group) => captures.get(*group).map_or("", |found| found.as_str()),
            Self::Named(name) => captures.name(name).map_or("", |found| found.as_str()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected names are the output of Kafka's own mapper.
    #[test]
    fn rules_map_as_kafka_s_do() {
        const NAME: &str = "CN=Duke,OU=ServiceUsers,O=Org,C=US";
        for (rules, user) in [
            ("DEFAULT", Some(NAME)),
            ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/", Some("Duke")),
            ("RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,DEFAULT", Some(NAME)),
            ("RULE:^CN=(.*?),OU=(.*?),.*$/$1@$2/L , RULE:^.*$/x/", Some("duke@serviceusers")),
            ("RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U", Some("DUKE")),
            ("RULE:.*/x/", Some("xx")),
            ("RULE:nomatch/x/", None),
            ("RULE:^CN=(.*?),.*$/$1-$2/", Some("Duke-$2")),
            ("RULE:^CN=(.*?),.*$/\\$1/", Some("$1")),
            ("RULE:^CN=(.*?),.*$/$11/", Some("Duke1")),
            ("RULE:^CN=(.*?),.*$/a\\/b$1/", Some("a/bDuke")),
            ("RULE:^CN=(?<n>.*?),.*$/${n}/", Some("Duke")),
            ("RULE:(D)|(.*)/[$1$2]/", Some("[CN=Duke,OU=ServiceUsers,O=Org,C=US][]")),
            ("", None),
        ] {
            assert_eq!(PrincipalMapping::parse(rules).unwrap().user(NAME).as_deref(), user, "{rules}");
        }
        for rules in [
            "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1",
            "DEFAULT,x",
            "RULE:a/b/LU",
            "RULE:(?=a)a/b/",
            "RULE:a/$/",
        ] {
            assert!(PrincipalMapping::parse(rules).is_err(), "{rules}");
        }
    }
}
