//! Ottla's [`FeatureLevel`] in the metadata.
//!
//! A broker registers its level as a Kafka feature that is never finalized.

use model::{ApiError, ErrorCode};
use protocol::FeatureLevel;

use super::MetadataImage;
use super::broker::{BrokerImage, FeatureRange};

const FEATURE: &str = "ottla.level";

/// Returns the feature with which a broker of this release registers its level.
#[must_use]
pub fn level_feature() -> FeatureRange {
    FeatureRange {
        name: FEATURE.into(),
        min_supported_version: 0,
        max_supported_version: FeatureLevel::NEWEST.0,
    }
}

/// Returns whether a broker that registers these features has `level`.
#[must_use]
pub fn has_level(features: &[FeatureRange], level: FeatureLevel) -> bool {
    features.iter().any(|it| &*it.name == FEATURE && it.max_supported_version >= level.0)
}

impl BrokerImage {
    #[must_use]
    pub fn has_level(&self, level: FeatureLevel) -> bool {
        has_level(&self.features, level)
    }
}

impl MetadataImage {
    /// Checks that every registered broker has `level`, before a feature of that level is first used.
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION, naming a broker that lacks it.
    pub fn check_brokers_have(&self, level: FeatureLevel) -> Result<(), ApiError> {
        let Some(older) = self.brokers().find(|broker| !broker.has_level(level)) else { return Ok(()) };
        let message = format!("Broker {} runs a release without {level}. Upgrade it first.", older.id);
        Err(ApiError::new(ErrorCode::UnsupportedVersion, message))
    }
}
