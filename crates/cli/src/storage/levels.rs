//! The initial feature levels of a cluster.

use std::path::Path;

use controller::write_first_records;
use metadata::{
    Feature, FeatureLevels, KRAFT_VERSION, METADATA_VERSION, MetadataVersion, feature, initial_levels,
};
use node::clock;
use protocol::records::metadata::user_scram_credential_record::UserScramCredentialRecord;
use storage::fs::Fs;

use super::format_options::FormatOptions;

/// The levels requested when formatting, defaulting to the newest.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Levels {
    metadata_version: MetadataVersion,
    levels: Vec<(&'static str, i16)>,
    /// Whether a release or level was requested explicitly.
    is_explicit: bool,
}

impl Levels {
    /// # Errors
    /// Fails on an unknown release or level, or on incompatible levels.
    pub(super) fn of(format_options: &FormatOptions, allowed: FeatureLevels) -> Result<Self, String> {
        let requested_levels =
            format_options.features.iter().map(|pair| parse(pair, allowed)).collect::<Result<Vec<_>, _>>()?;
        let of_feature = requested_levels.iter().find(|(feature, _)| feature.name == METADATA_VERSION);
        let metadata_version = match (&format_options.release_version, of_feature) {
            (Some(_), Some(_)) => {
                return Err(format!(
                    "--release-version and --feature {METADATA_VERSION} cannot be used together"
                ));
            }
            (Some(release), None) => named(release, allowed)?,
            (None, Some((_, level))) => MetadataVersion::at(*level).unwrap_or(MetadataVersion::newest()),
            (None, None) => MetadataVersion::newest(),
        };
        let mut levels = initial_levels(metadata_version);
        for (feature, level) in &requested_levels {
            levels.retain(|(name, _)| *name != feature.name);
            // The level of `kraft.version` is recorded in the quorum's log instead.
            if *level == 0 || feature.name == KRAFT_VERSION {
                continue;
            }
            let needed = feature.needs_metadata_version;
            if metadata_version.level < needed {
                return Err(format!(
                    "--feature {0}={level}: {0} could not be set to {level} because it depends on {METADATA_VERSION} \
                     level {needed}",
                    feature.name
                ));
            }
            levels.push((feature.name, *level));
        }
        let is_explicit = format_options.release_version.is_some() || !requested_levels.is_empty();
        Ok(Self { metadata_version, levels, is_explicit })
    }

    /// Returns the version's name, such as `4.4-IV2`.
    pub(super) fn metadata_version(&self) -> &'static str {
        self.metadata_version.name
    }

    /// Writes the initial records. If no levels or users were requested, nothing is written and the cluster
    /// starts with the defaults of its binary.
    pub(super) fn store(
        &self,
        fs: &dyn Fs,
        metadata_dir: &Path,
        users: &[UserScramCredentialRecord],
    ) -> Result<(), String> {
        if !self.is_explicit && users.is_empty() {
            return Ok(());
        }
        write_first_records(fs, metadata_dir, &self.levels, users, clock::now())
            .map_err(|error| format!("{}: {error}", metadata_dir.display()))
    }
}

fn named(release: &str, allowed: FeatureLevels) -> Result<MetadataVersion, String> {
    let highest = feature(METADATA_VERSION).map_or(0, |feature| feature.max_level(allowed));
    MetadataVersion::named(release).filter(|version| version.level <= highest).ok_or_else(|| {
        let newest = MetadataVersion::newest().name;
        format!("--release-version {release}: expected a version from 3.3-IV3 to {newest}")
    })
}

fn parse(pair: &str, allowed: FeatureLevels) -> Result<(&'static Feature, i16), String> {
    let parsed = pair.split_once('=').and_then(|(name, level)| Some((name, level.parse::<i16>().ok()?)));
    let Some((name, level)) = parsed else {
        return Err(format!("--feature {pair}: expected name=level"));
    };
    let Some(feature) = feature(name) else {
        return Err(format!("--feature {pair}: unknown feature {name}"));
    };
    let (min, max) = (feature.min_level, feature.max_level(allowed));
    if !(min..=max).contains(&level) {
        return Err(format!("--feature {pair}: {name} supports levels {min} to {max}"));
    }
    Ok((feature, level))
}

#[cfg(test)]
mod tests {
    use metadata::{
        ELIGIBLE_LEADER_REPLICAS_VERSION, GROUP_VERSION, SHARE_VERSION, STREAMS_VERSION, TRANSACTION_VERSION,
    };

    use super::*;

    fn levels(release: Option<&str>, features: &[&str]) -> Result<Vec<(&'static str, i16)>, String> {
        let features = features.iter().map(|pair| (*pair).to_owned()).collect();
        let format_options = FormatOptions {
            release_version: release.map(str::to_owned),
            features,
            ..FormatOptions::default()
        };
        Levels::of(&format_options, FeatureLevels::Final).map(|levels| levels.levels)
    }

    #[test]
    fn release_sets_all_levels_and_features_override_them() {
        assert_eq!(
            levels(None, &[]),
            Ok(vec![
                (METADATA_VERSION, 33),
                (TRANSACTION_VERSION, 2),
                (GROUP_VERSION, 1),
                (SHARE_VERSION, 2),
                (STREAMS_VERSION, 1),
                (ELIGIBLE_LEADER_REPLICAS_VERSION, 1)
            ])
        );
        assert_eq!(levels(Some("3.9"), &[]), Ok(vec![(METADATA_VERSION, 21)]));
        assert_eq!(
            levels(Some("3.7-IV0"), &["transaction.version=1"]),
            Ok(vec![(METADATA_VERSION, 15), (TRANSACTION_VERSION, 1)])
        );
        assert_eq!(
            levels(None, &["transaction.version=0", "eligible.leader.replicas.version=0"]),
            Ok(vec![(METADATA_VERSION, 33), (GROUP_VERSION, 1), (SHARE_VERSION, 2), (STREAMS_VERSION, 1)])
        );
        assert_eq!(
            levels(None, &["metadata.version=23", "eligible.leader.replicas.version=1"]),
            Ok(vec![(GROUP_VERSION, 1), (METADATA_VERSION, 23), (ELIGIBLE_LEADER_REPLICAS_VERSION, 1)])
        );
    }

    #[test]
    fn unknown_releases_and_features_are_rejected() {
        for (release, features) in [
            (Some("4.5"), &[][..]),
            (Some("3.2"), &[]),
            (Some("4.3"), &["metadata.version=30"]),
            (Some("4.0-IV0"), &["eligible.leader.replicas.version=1"]),
            (None, &["transaction.version=3"]),
            (None, &["transaction.version"]),
            (None, &["no.such.feature=1"]),
        ] {
            assert!(levels(release, features).is_err(), "{release:?} {features:?}");
        }
    }
}
