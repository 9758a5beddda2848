//! Turns requested levels or a release into changes. Pure.

use std::fmt;

use client::admin::features::Feature;
use metadata::{FEATURES, KRAFT_VERSION, METADATA_VERSION, MetadataVersion};

use crate::ui::Failure;

/// A feature's current and requested level, which may be equal.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) feature: String,
    pub(super) from: i16,
    pub(super) to: i16,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} from {} to {}", self.feature, self.from, self.to)?;
        release_name(&self.feature, self.to).map_or(Ok(()), |name| write!(f, " ({name})"))
    }
}

/// Returns Kafka's name for a level of `metadata.version`, such as `4.3-IV0`.
pub(super) fn release_name(feature: &str, level: i16) -> Option<&'static str> {
    MetadataVersion::at(level).filter(|_| feature == METADATA_VERSION).map(|version| version.name)
}

pub(super) fn parse_release(text: &str) -> Result<MetadataVersion, String> {
    let newest = MetadataVersion::newest().name;
    MetadataVersion::named(text).ok_or_else(|| format!("expected a Kafka release from 3.3 to {newest}"))
}

pub(super) fn parse_level(text: &str) -> Result<(String, i16), String> {
    let expected = || "expected FEATURE=LEVEL, such as share.version=1".to_owned();
    let (feature, level) = text.split_once('=').ok_or_else(expected)?;
    let level = match level.parse() {
        Ok(level) if level >= 0 => level,
        Err(_) if feature == METADATA_VERSION => {
            parse_release(level).map_err(|error| format!("{error}, or a level"))?.level
        }
        _ => return Err(expected()),
    };
    Ok((feature.to_owned(), level))
}

pub(super) fn for_levels(
    current: &[Feature],
    levels: &[(String, i16)],
    is_upgrade: bool,
) -> Result<Vec<Change>, Failure> {
    let mut changes: Vec<Change> = Vec::new();
    for (name, level) in levels {
        let Some(feature) = current.iter().find(|feature| feature.name == *name) else {
            let near = ::config::nearest(name, current.iter().map(|feature| &*feature.name));
            let hint = near.map_or_else(String::new, |near| format!("; did you mean {near}?"));
            return Err(Failure::new("UNKNOWN_FEATURE", format!("the cluster has no feature {name}{hint}"))
                .with_hint("ottla feature list shows the features"));
        };
        if changes.iter().any(|change| change.feature == *name) {
            return Err(Failure::usage(format!("feature {name} is given twice")));
        }
        let change = Change { feature: name.clone(), from: feature.level, to: *level };
        if is_opposite(&change, is_upgrade) {
            let (what, hint) = match is_upgrade {
                true => ("a downgrade", "use ottla feature downgrade"),
                false => ("an upgrade", "use ottla feature upgrade"),
            };
            return Err(Failure::new("INVALID_UPDATE_VERSION", format!("{change} is {what}")).with_hint(hint));
        }
        changes.push(change);
    }
    Ok(changes)
}

/// Plans the levels that a new cluster of `release` has. A feature that is already beyond its level stays there, and so does
/// `kraft.version`, which needs a change to the nodes' configuration.
pub(super) fn for_release(
    current: &[Feature],
    release: MetadataVersion,
    is_upgrade: bool,
) -> Result<Vec<Change>, Failure> {
    let mut changes = for_levels(current, &[(METADATA_VERSION.to_owned(), release.level)], is_upgrade)?;
    let others = FEATURES.iter().filter(|known| ![METADATA_VERSION, KRAFT_VERSION].contains(&known.name));
    let others = others.filter_map(|known| {
        let from = current.iter().find(|feature| feature.name == known.name)?.level;
        Some(Change { feature: known.name.to_owned(), from, to: (known.initial_level)(release.level) })
    });
    changes.extend(others.filter(|change| change.from != change.to && !is_opposite(change, is_upgrade)));
    Ok(changes)
}

fn is_opposite(change: &Change, is_upgrade: bool) -> bool {
    if is_upgrade { change.to < change.from } else { change.to > change.from }
}

#[test]
fn only_metadata_version_takes_a_release_as_its_level() {
    for (text, level) in
        [("metadata.version=29", 29), ("metadata.version=4.3", 30), ("metadata.version=4.0-IV1", 23)]
    {
        assert_eq!(parse_level(text), Ok((METADATA_VERSION.to_owned(), level)));
    }
    for text in ["share.version", "share.version=4.3", "share.version=-1", "metadata.version=9.9"] {
        assert!(parse_level(text).is_err(), "{text}");
    }
}
