//! `sasl.kerberos.principal.to.local.rules`: maps a Kerberos principal to a user name.
//!
//! ```text
//! DEFAULT
//! RULE:[components:format](filter)s/pattern/replacement/g/L
//! ```
//! Everything after `]` is optional. In `format`, `$0` is the realm, and `$1` and `$2` are the components. The
//! first rule that applies decides. `DEFAULT` yields the first component of a principal in the default realm.

use regex::Regex;

use super::java_pattern::translate;
use crate::principal_mapping::{CaseConversion, Piece, pieces, replace};

/// The rules of one listener.
#[derive(Clone, Debug)]
pub struct KerberosRules(Vec<Rule>);

#[derive(Clone, Debug)]
enum Rule {
    Default,
    Custom(Box<CustomRule>),
}

#[derive(Clone, Debug)]
struct CustomRule {
    components: usize,
    /// Pairs of literal text and the index of the parameter that follows it.
    format: Vec<(String, Option<usize>)>,
    /// Must match the whole formatted name.
    filter: Option<Regex>,
    substitution: Option<Substitution>,
    case: CaseConversion,
}

#[derive(Clone, Debug)]
struct Substitution {
    pattern: Regex,
    replacement: Vec<Piece>,
    count_max: usize,
}

/// An invalid rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{rule} is not a valid rule: {reason}")]
pub struct RuleError {
    rule: String,
    reason: &'static str,
}

const SHAPE: &str = "expected DEFAULT or RULE:[n:format](filter)s/pattern/replacement/, optionally followed \
                     by g, /L or /U; the filter cannot contain parentheses, and no part can contain a comma";
const PARAMETER: &str = "the format may use only $0 (the realm) up to $n";
const PATTERN: &str = "a regular expression is invalid, or uses look-around or a backreference";
const GROUP: &str = "the replacement refers to a group that the pattern does not have";

impl KerberosRules {
    /// Parses the elements of the configured list.
    ///
    /// # Errors
    /// A rule is malformed. This includes a reference to a missing component or group, which Kafka detects
    /// only when the rule applies to a client.
    pub fn parse(rules: &[impl AsRef<str>]) -> Result<Self, RuleError> {
        let parse = |rule: &str| match rule {
            "DEFAULT" => Ok(Rule::Default),
            _ => CustomRule::parse(rule)
                .map(|rule| Rule::Custom(Box::new(rule)))
                .map_err(|reason| RuleError { rule: rule.to_owned(), reason }),
        };
        rules.iter().map(|rule| parse(rule.as_ref())).collect::<Result<_, _>>().map(Self)
    }

    /// Returns whether the result can depend on the default realm.
    #[must_use]
    pub fn has_default(&self) -> bool {
        self.0.iter().any(|rule| matches!(rule, Rule::Default))
    }

    /// Maps a principal to a user name. Returns `None` if the client must be rejected: no rule applies, the
    /// result contains `/` or `@`, or the principal has more than two components.
    #[must_use]
    pub fn user(&self, principal: &str, default_realm: Option<&str>) -> Option<String> {
        let Some((name, realm)) = principal.split_once('@') else { return Some(principal.to_owned()) };
        let parameters: Vec<&str> = std::iter::once(realm).chain(name.split('/')).collect();
        if realm.contains(['/', '@']) || parameters.len() > 3 {
            return None;
        }
        let user = self.0.iter().find_map(|rule| match rule {
            Rule::Default => (default_realm == Some(realm)).then(|| parameters[1].to_owned()),
            Rule::Custom(rule) => rule.apply(&parameters),
        });
        user.filter(|user| !user.contains(['/', '@']))
    }
}

impl CustomRule {
    fn parse(text: &str) -> Result<Self, &'static str> {
        let (components, rest) =
            text.strip_prefix("RULE:[").and_then(|rest| rest.split_once(':')).ok_or(SHAPE)?;
        let is_number = components.bytes().all(|byte| byte.is_ascii_digit());
        let components = components.parse().ok().filter(|_| is_number).ok_or(SHAPE)?;
        let (format, mut rest) = rest.split_once(']').ok_or(SHAPE)?;
        let mut filter = None;
        if let Some(inside) = rest.strip_prefix('(') {
            let (pattern, after) = inside.split_once(')').ok_or(SHAPE)?;
            (filter, rest) = (Some(pattern), after);
        }
        let mut substitution = None;
        if let Some(inside) = rest.strip_prefix("s/") {
            let (pattern, after) = inside.split_once('/').ok_or(SHAPE)?;
            let (replacement, after) = after.split_once('/').ok_or(SHAPE)?;
            rest = after.strip_prefix('g').unwrap_or(after);
            let count_max = if rest.len() < after.len() { usize::MAX } else { 1 };
            substitution = Some(Substitution::new(pattern, replacement, count_max)?);
        }
        let case = match rest.strip_prefix('/').unwrap_or(rest) {
            "" => CaseConversion::Unchanged,
            "L" => CaseConversion::Lower,
            "U" => CaseConversion::Upper,
            _ => return Err(SHAPE),
        };
        let filter = filter.map(|pattern| Regex::new(&format!("^(?:{})$", translate(pattern))));
        let filter = filter.transpose().map_err(|_| PATTERN)?;
        let format = parse_format(format, components).ok_or(PARAMETER)?;
        Ok(Self { components, format, filter, substitution, case })
    }

    /// `parameters` has the realm, followed by the components.
    fn apply(&self, parameters: &[&str]) -> Option<String> {
        if parameters.len() - 1 != self.components {
            return None;
        }
        let mut name = String::new();
        for (text, index) in &self.format {
            name.push_str(text);
            name.push_str(index.map_or("", |index| parameters[index]));
        }
        if self.filter.as_ref().is_some_and(|filter| !filter.is_match(&name)) {
            return None;
        }
        if let Some(Substitution { pattern, replacement, count_max }) = &self.substitution {
            name = replace(pattern, replacement, &name, *count_max);
        }
        Some(self.case.apply(name))
    }
}

fn parse_format(mut text: &str, components: usize) -> Option<Vec<(String, Option<usize>)>> {
    let mut format = Vec::new();
    while let Some((literal, rest)) = text.split_once('$') {
        text = rest.trim_start_matches(|character: char| character.is_ascii_digit());
        let index = rest[..rest.len() - text.len()].parse().ok().filter(|index| *index <= components)?;
        format.push((literal.to_owned(), Some(index)));
    }
    format.push((text.to_owned(), None));
    Some(format)
}

impl Substitution {
    fn new(pattern: &str, replacement: &str, count_max: usize) -> Result<Self, &'static str> {
        let pattern = Regex::new(&translate(pattern)).map_err(|_| PATTERN)?;
        let groups = pattern.captures_len() - 1;
        // With at least nine groups, `pieces` never takes a reference for literal text.
        let replacement = pieces(replacement, groups.max(9)).ok_or(GROUP)?;
        let exists = |piece: &Piece| match piece {
            Piece::Text(_) => true,
            Piece::Group(group) => *group <= groups,
            Piece::Named(name) => pattern.capture_names().any(|known| known == Some(name)),
        };
        if replacement.iter().all(exists) { Ok(Self { pattern, replacement, count_max }) } else { Err(GROUP) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_map_as_kafka_s_do() {
        for line in include_str!("testdata/short_names.txt").lines().skip(1) {
            let [rules, principal, expected] = line.split(" | ").collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let rules = KerberosRules::parse(&rules.split(',').collect::<Vec<_>>());
            let user = rules.map(|rules| rules.user(principal, Some("EXAMPLE.COM")));
            let found = match &user {
                Err(_) => "(invalid)",
                Ok(None) => "(refused)",
                Ok(Some(user)) if user.is_empty() => "(empty)",
                Ok(Some(user)) => user,
            };
            assert_eq!(found, expected, "{line}");
        }
    }

    #[test]
    fn default_rule_needs_a_default_realm() {
        let rules = KerberosRules::parse(&["DEFAULT"]).unwrap();
        assert_eq!([rules.user("alice@EXAMPLE.COM", None), rules.user("alice@", None)], [None, None]);
    }

    #[test]
    fn rules_that_cannot_work_are_rejected_with_the_reason() {
        for (rule, reason) in [
            ("RULE:[1:$2]", PARAMETER),
            ("RULE:[1:a$]", PARAMETER),
            ("RULE:[1:$1]s/a/$1/", GROUP),
            ("RULE:[1:$1]s/(a)/${b}/", GROUP),
            ("RULE:[1:$1]s/(?=a)//", PATTERN),
            ("RULE:[1:$1](a\\)", PATTERN),
            ("RULE:[+1:$1]", SHAPE),
        ] {
            assert_eq!(KerberosRules::parse(&[rule]).unwrap_err().reason, reason, "{rule}");
        }
    }
}
