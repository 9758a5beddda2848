//! A mirror's name and settings. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use model::{ApiError, ErrorCode};
use node::topics::{SCHEMAS, validate_topic_name};
use regex::Regex;

/// Ends the name of the topic that keeps the records which a truncation removed.
pub(crate) const UNMIRRORED_SUFFIX: &str = ".unmirrored";
pub(crate) const PREFIX: &str = "prefix";
const COPY: &str = "copy";
const DEFAULTS: [(&str, &str); 8] = [
    ("topics", ".*"),
    ("topics.exclude", ""),
    ("groups", ".*"),
    ("groups.exclude", ""),
    (COPY, "schemas,acls,quotas"),
    (PREFIX, ""),
    ("sync.ms", "5000"),
    ("bytes.per.second", "unlimited"),
];
const NAME_BYTES_MAX: usize = 100;
const VALUE_BYTES_MAX: usize = 4_000;
const PATTERNS_MAX: usize = 200;
const SYNC_MS: std::ops::RangeInclusive<u64> = 100..=3_600_000;

/// The kinds of data that a mirror copies besides topics and group offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Schemas,
    Acls,
    Quotas,
    Users,
    /// Copied unless the mirror has a prefix: a group of the same name may then be this cluster's own.
    GroupSettings,
}

/// Regular expressions, of which one must match a whole name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Patterns(Vec<(Regex, String)>);

impl Patterns {
    pub(crate) fn parse<'a>(patterns: impl Iterator<Item = &'a str>) -> Result<Self, String> {
        let mut compiled = Vec::new();
        for pattern in patterns.map(str::trim).filter(|pattern| !pattern.is_empty()) {
            if compiled.len() == PATTERNS_MAX {
                return Err(format!("there are more than {PATTERNS_MAX} patterns"));
            }
            let regex =
                topic_pattern::compile(pattern).map_err(|error| format!("pattern {pattern:?}: {error}"))?;
            compiled.push((regex, pattern.to_owned()));
        }
        Ok(Self(compiled))
    }

    fn matches(&self, name: &str) -> bool {
        self.0.iter().any(|(regex, _)| regex.is_match(name))
    }

    /// Iterates over the patterns, each as the text with which all of its matches start, and the rest of the pattern.
    fn starts(&self) -> impl Iterator<Item = (String, &str)> {
        self.0.iter().map(|(_, pattern)| {
            let (mut start, mut rest) = (String::new(), &**pattern);
            while !pattern.contains('|') {
                let plain = rest.chars().next().filter(|it| it.is_ascii_alphanumeric() || "_-".contains(*it));
                let next =
                    plain.map(|it| (it, &rest[1..])).or_else(|| Some(('.', rest.strip_prefix(r"\.")?)));
                let Some((next, after)) = next.filter(|(_, after)| !after.starts_with(['?', '*', '{']))
                else {
                    break;
                };
                start.push(next);
                rest = after;
            }
            (start, rest)
        })
    }

    /// Like a command's operands: without a pattern, every name matches.
    pub(crate) fn selects(&self, name: &str) -> bool {
        self.0.is_empty() || self.matches(name)
    }
}

/// The default copies nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct MirrorSettings {
    topics: [Patterns; 2],
    groups: [Patterns; 2],
    kinds: Vec<Kind>,
    pub(crate) prefix: String,
    sync_ms: u64,
    pub(crate) bytes_per_second: Option<u64>,
}

impl MirrorSettings {
    pub(crate) fn parse(stored: &BTreeMap<String, String>) -> Result<Self, ApiError> {
        let all = with_defaults(stored);
        let value = |key: &str| all.get(key).map_or("", |value| value.trim());
        let invalid = |key: &str, expected: &str| {
            ApiError::new(ErrorCode::InvalidConfig, format!("{key}={}: {expected}", value(key)))
        };
        for (key, text) in stored {
            if DEFAULTS.iter().all(|(known, _)| known != key) {
                return Err(invalid(
                    key,
                    &format!("a mirror's settings are {}", DEFAULTS.map(|(key, _)| key).join(", ")),
                ));
            } else if text.len() > VALUE_BYTES_MAX {
                return Err(ApiError::new(
                    ErrorCode::InvalidConfig,
                    format!("{key} is longer than {VALUE_BYTES_MAX} bytes"),
                ));
            }
        }
        let patterns = |key| Patterns::parse(value(key).split(',')).map_err(|error| invalid(key, &error));
        let kind = |name: &str| match name {
            "schemas" => Ok(Kind::Schemas),
            "acls" => Ok(Kind::Acls),
            "quotas" => Ok(Kind::Quotas),
            "users" => Ok(Kind::Users),
            _ => Err(invalid(COPY, "expected a list of schemas, acls, quotas and users, or none")),
        };
        let mut kinds: Vec<Kind> = value(COPY)
            .split(',')
            .map(str::trim)
            .filter(|name| *name != "none")
            .map(kind)
            .collect::<Result<_, _>>()?;
        let prefix = value(PREFIX).to_owned();
        validate_topic_name(&format!("{prefix}topic"))
            .map_err(|_| invalid(PREFIX, "expected letters, digits, '.', '_' and '-'"))?;
        if !prefix.is_empty() && !kinds.is_empty() {
            return Err(invalid(
                COPY,
                "schemas and access rules name topics, so a mirror with a prefix cannot copy them",
            ));
        }
        kinds.extend(prefix.is_empty().then_some(Kind::GroupSettings));
        let sync_ms = value("sync.ms").parse().ok().filter(|ms| SYNC_MS.contains(ms));
        let rate = "bytes.per.second";
        let bytes_per_second = match value(rate) {
            "unlimited" => None,
            text => Some(
                text.parse()
                    .ok()
                    .filter(|rate| *rate > 0)
                    .ok_or_else(|| invalid(rate, "expected a positive number, or unlimited"))?,
            ),
        };
        Ok(Self {
            topics: [patterns("topics")?, patterns("topics.exclude")?],
            groups: [patterns("groups")?, patterns("groups.exclude")?],
            kinds,
            prefix,
            sync_ms: sync_ms
                .ok_or_else(|| invalid("sync.ms", "expected milliseconds from 100 to 3600000"))?,
            bytes_per_second,
        })
    }

    /// Returns whether a topic of the source is to be mirrored.
    pub(crate) fn selects_topic(&self, name: &str) -> bool {
        let [included, excluded] = &self.topics;
        if name == SCHEMAS {
            return self.copies(Kind::Schemas);
        }
        // Each cluster writes its own internal topics, and its own unmirrored records.
        !name.starts_with("__")
            && !name.ends_with(UNMIRRORED_SUFFIX)
            && included.matches(name)
            && !excluded.matches(name)
    }

    /// Returns whether the patterns evidently select every name that starts with `prefix`.
    pub(crate) fn selects_all_topics(&self, prefix: &str) -> bool {
        let [included, excluded] = &self.topics;
        included.starts().any(|(start, rest)| rest == ".*" && prefix.starts_with(&start))
            && !excluded.starts().any(|(start, _)| prefix.starts_with(&start) || start.starts_with(prefix))
    }

    pub(crate) fn selects_group(&self, id: &str) -> bool {
        let [included, excluded] = &self.groups;
        included.matches(id) && !excluded.matches(id)
    }

    pub(crate) fn copies(&self, kind: Kind) -> bool {
        self.kinds.contains(&kind)
    }

    pub(crate) fn sync_interval(&self) -> Duration {
        Duration::from_millis(self.sync_ms.max(*SYNC_MS.start()))
    }
}

pub(crate) fn with_defaults(stored: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let mut all: BTreeMap<String, String> =
        DEFAULTS.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    if stored.contains_key(PREFIX) {
        all.insert(COPY.to_owned(), "none".to_owned());
    }
    all.extend(stored.clone());
    all
}

pub(crate) fn check_name(name: &str) -> Result<(), ApiError> {
    if name.len() <= NAME_BYTES_MAX && validate_topic_name(name).is_ok() {
        return Ok(());
    }
    let message = format!("A mirror's name has up to {NAME_BYTES_MAX} letters, digits, '.', '_' and '-'.");
    Err(ApiError::new(ErrorCode::InvalidRequest, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(pairs: &[(&str, &str)]) -> Result<MirrorSettings, ApiError> {
        MirrorSettings::parse(
            &pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
        )
    }

    #[test]
    fn patterns_match_whole_names_and_never_internal_topics() {
        let all = parse(&[]).unwrap();
        assert!(all.selects_topic("orders") && all.selects_topic(SCHEMAS) && all.selects_group("billing"));
        assert!(!all.selects_topic("__remote_log_metadata") && !all.selects_topic("orders.unmirrored"));
        let some =
            parse(&[("topics", "orders, pay.*"), ("topics.exclude", ".*-test"), (COPY, "acls")]).unwrap();
        let selected =
            ["orders", "orders2", "payments", "pay-test", SCHEMAS].map(|name| some.selects_topic(name));
        assert_eq!(selected, [true, false, true, false, false]);
        assert!(!parse(&[(PREFIX, "east.")]).unwrap().copies(Kind::Acls));
    }

    #[test]
    fn invalid_settings_are_named_with_their_values() {
        for (key, value) in [
            ("topic", "t"),
            ("topics", "("),
            (COPY, "acl"),
            (PREFIX, "a b"),
            ("sync.ms", "5"),
            ("bytes.per.second", "0"),
        ] {
            let message = parse(&[(key, value)]).unwrap_err().message.unwrap();
            assert!(message.starts_with(&format!("{key}={value}: ")), "{message}");
        }
        assert!(parse(&[(PREFIX, "east."), (COPY, "acls")]).is_err());
        assert!(check_name("east-1").is_ok() && check_name("a/b").is_err() && check_name("").is_err());
    }
}
