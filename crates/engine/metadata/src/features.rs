//! The cluster features (KIP-584) that this version supports, with their level ranges and the initial levels
//! of a new cluster.

use std::sync::Arc;

use crate::image::broker::FeatureRange;
use crate::image::{
    ELIGIBLE_LEADER_REPLICAS_VERSION, GROUP_VERSION, METADATA_VERSION, SHARE_VERSION, STREAMS_VERSION,
    TRANSACTION_VERSION,
};
use crate::metadata_version::MetadataVersion;
pub use config_resource::FeatureLevels;

/// The feature that lets the quorum's voters change (KIP-853). Its level is stored by the quorum, not in the
/// image.
pub const KRAFT_VERSION: &str = "kraft.version";

/// The levels of one feature.
#[derive(Clone, Copy, Debug)]
pub struct Feature {
    pub name: &'static str,
    pub min_level: i16,
    pub max_final_level: i16,
    /// The highest level with `unstable.feature.versions.enable`, which is for tests.
    pub max_unstable_level: i16,
    /// The level of a new cluster, given its `metadata.version`; 0 means disabled.
    pub initial_level: fn(metadata_version: i16) -> i16,
    /// The minimum `metadata.version` for enabling the feature.
    pub needs_metadata_version: i16,
}

/// Lists only implemented features, because clients and tools rely on every advertised one.
pub const FEATURES: &[Feature] = &[
    Feature {
        name: METADATA_VERSION,
        min_level: MetadataVersion::OLDEST,
        max_final_level: MetadataVersion::NEWEST,
        max_unstable_level: MetadataVersion::NEWEST_UNSTABLE,
        initial_level: |metadata_version| metadata_version,
        needs_metadata_version: 0,
    },
    // TV_0 to TV_2 (KIP-890); from 4.0-IV2 on.
    Feature {
        name: TRANSACTION_VERSION,
        min_level: 0,
        max_final_level: 2,
        max_unstable_level: 2,
        initial_level: |metadata_version| if metadata_version < 24 { 0 } else { 2 },
        needs_metadata_version: 0,
    },
    // GV_0 and GV_1 (KIP-848); from 4.0-IV0 on.
    Feature {
        name: GROUP_VERSION,
        min_level: 0,
        max_final_level: 1,
        max_unstable_level: 1,
        initial_level: |metadata_version| if metadata_version < 22 { 0 } else { 1 },
        needs_metadata_version: 0,
    },
    // SV_0 to SV_2; share groups from 4.2-IV0 on (KIP-932), their dead-letter queues from 4.4-IV0 on (KIP-1191).
    Feature {
        name: SHARE_VERSION,
        min_level: 0,
        max_final_level: 2,
        max_unstable_level: 2,
        initial_level: |metadata_version| match metadata_version {
            ..28 => 0,
            28..31 => 1,
            31.. => 2,
        },
        needs_metadata_version: 0,
    },
    // SV_0 and SV_1 (KIP-1071); from 4.2-IV1 on.
    Feature {
        name: STREAMS_VERSION,
        min_level: 0,
        max_final_level: 1,
        max_unstable_level: 1,
        initial_level: |metadata_version| if metadata_version < 29 { 0 } else { 1 },
        needs_metadata_version: 0,
    },
    // ELRV_0 and ELRV_1 (KIP-966); from 4.1-IV0 on.
    Feature {
        name: ELIGIBLE_LEADER_REPLICAS_VERSION,
        min_level: 0,
        max_final_level: 1,
        max_unstable_level: 1,
        initial_level: |metadata_version| if metadata_version < 26 { 0 } else { 1 },
        // 4.0-IV1
        needs_metadata_version: 23,
    },
    // Starts at 1 if the voters' addresses are in the quorum's log.
    Feature {
        name: KRAFT_VERSION,
        min_level: 0,
        max_final_level: 1,
        max_unstable_level: 1,
        initial_level: |_| 0,
        needs_metadata_version: 0,
    },
];

impl Feature {
    /// The highest level that may be set.
    #[must_use]
    pub const fn max_level(&self, levels: FeatureLevels) -> i16 {
        match levels {
            FeatureLevels::Final => self.max_final_level,
            FeatureLevels::Unstable => self.max_unstable_level,
        }
    }
}

/// Returns the supported level ranges of all features, as a broker registers them.
#[must_use]
pub fn supported_features(levels: FeatureLevels) -> Vec<FeatureRange> {
    let range = |feature: &Feature| FeatureRange {
        name: Arc::from(feature.name),
        min_supported_version: feature.min_level,
        max_supported_version: feature.max_level(levels),
    };
    FEATURES.iter().map(range).collect()
}

/// Returns the initial feature levels of a new cluster with this `metadata.version`.
#[must_use]
pub fn initial_levels(metadata_version: MetadataVersion) -> Vec<(&'static str, i16)> {
    let level = |feature: &Feature| (feature.name, (feature.initial_level)(metadata_version.level));
    FEATURES.iter().map(level).filter(|(_, level)| *level > 0).collect()
}

/// Looks up a feature by name.
#[must_use]
pub fn feature(name: &str) -> Option<&'static Feature> {
    FEATURES.iter().find(|feature| feature.name == name)
}
