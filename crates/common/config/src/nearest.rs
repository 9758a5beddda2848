//! Undeclared keys: decides which to accept, and suggests corrections for typos.

use super::authorizer::{ALLOW_EVERYONE, SUPER_USERS};
use super::error::Problem;
use super::origin::{Origin, Setting};
use super::{cruise_control, keys};

/// The handling of an undeclared key.
pub(super) enum Unknown {
    Accepted,
    /// Logged once at startup.
    Warning(String),
    Error(Problem),
}

/// Keys removed from Kafka that old files may still contain.
const GONE: &[&str] = &[
    "inter.broker.protocol.version",
    "log.message.format.version",
    "log.message.downconversion.enable",
    "control.plane.listener.name",
    "broker.id.generation.enable",
    "reserved.broker.max.id",
    "log.message.timestamp.difference.max.ms",
    "offsets.commit.required.acks",
    "delegation.token.master.key",
];

/// Prefixes of keys that plugins read, or that Kafka reads without declaring them.
const PREFIXES: &[&str] =
    &["rsm.config.", "rlmm.config.", "config.providers.", "metrics.context.", cruise_control::PREFIX];
const UNDECLARED: &[&str] = &[SUPER_USERS, ALLOW_EVERYONE];

/// Classifies an undeclared key. In Ottla's TOML or on the command line, it is a typo and fails startup. In a
/// source written for Kafka it may belong to a plugin, so it only causes a warning, unless
/// `ignored_security` or `near_miss` refuses it.
pub(super) fn classify_unknown(setting: &Setting) -> Unknown {
    let name = setting.name.as_str();
    if is_removed_key(name) {
        return Unknown::Warning(format!("{}: {name} is ignored: Kafka 4 has no such key", setting.origin));
    }
    if is_known_undeclared(name) || is_listener_key(name) {
        return Unknown::Accepted;
    }
    if let Some(key) = keys::broker_keys().find(|key| key.name.eq_ignore_ascii_case(name)) {
        // This is not a plugin's key. It must be an error, because a node that missed its node.id would run
        // under another ID.
        return Unknown::Error(Problem::with_remedy(
            format!("{}: {name} is not a valid key: keys are case-sensitive", setting.origin),
            format!("write {}", key.name),
        ));
    }
    let hint = hint(name);
    match setting.origin {
        Origin::Properties { .. } | Origin::Environment(_) => {
            Unknown::Warning(format!("{}: {name} is not a Kafka configuration key{hint}", setting.origin))
        }
        _ => Unknown::Error(Problem::general(format!("{}: unknown key {name}{hint}", setting.origin))),
    }
}

/// Returns whether `name` belongs to a plugin, to the authorizer, or to an older Kafka.
pub(super) fn is_known_undeclared(name: &str) -> bool {
    PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || UNDECLARED.contains(&name)
        || is_removed_key(name)
}

fn is_removed_key(name: &str) -> bool {
    GONE.contains(&name) || name.starts_with("zookeeper.") || name.starts_with("password.encoder.")
}

/// Returns whether `name` has the form `listener.name.<listener>.[<mechanism>.]<key>`.
pub(super) fn is_listener_key(name: &str) -> bool {
    let Some(rest) = name.strip_prefix("listener.name.") else { return false };
    let mut parts = rest.splitn(3, '.');
    let (_listener, second, third) = (parts.next(), parts.next(), parts.next());
    let is_key = |name: &str| keys::broker_key(name).is_some();
    match (second, third) {
        (Some(second), Some(third)) => is_key(third) || is_key(&format!("{second}.{third}")),
        _ => false,
    }
}

fn hint(name: &str) -> String {
    nearest(name, keys::broker_keys().map(|key| key.name))
        .map_or_else(String::new, |near| format!("; did you mean {near}?"))
}

/// Returns the known name with the smallest edit distance, if it is close enough to be a typo.
pub fn nearest<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let limit = name.len() / 3 + 1;
    known
        .map(|candidate| (distance(name, candidate), candidate))
        .filter(|(d, _)| *d <= limit)
        .min()
        .map(|(_, c)| c)
}

/// Returns a name in lower case and without its separators.
pub(super) fn letters(name: &str) -> String {
    name.to_lowercase().replace(['.', '_', '-'], "")
}

/// Computes the Levenshtein distance in bytes.
pub(super) fn distance(a: &str, b: &str) -> usize {
    strsim::generic_levenshtein(&Vec::from(a), &Vec::from(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_key_is_the_one_with_the_fewest_edits() {
        assert_eq!(distance("kitten", "sitting"), 3);
        let names = || keys::broker_keys().map(|key| key.name);
        assert_eq!(nearest("log.retention.mss", names()), Some("log.retention.ms"));
        assert_eq!(nearest("zzz", names()), None);
    }

    #[test]
    fn key_in_wrong_case_is_an_error() {
        let origin = Origin::Properties { path: "server.properties".into(), line: 1 };
        let judge = |name: &str| {
            classify_unknown(&Setting {
                name: name.to_owned(),
                value: "7".to_owned(),
                origin: origin.clone(),
            })
        };
        assert!(
            matches!(judge("Node.Id"), Unknown::Error(problem) if problem.to_string().contains("write node.id"))
        );
        assert!(matches!(judge("node.idd"), Unknown::Warning(_)));
    }

    #[test]
    fn listener_keys_are_recognized_by_suffix() {
        assert!(is_listener_key("listener.name.internal.max.connections"));
        assert!(!is_listener_key("listener.name.internal.max.conections"));
    }
}
