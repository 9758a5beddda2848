//! UpdateFeatures, API key 57: versions 0 to 2, flexible from 0.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 57, versions = "0-2", flexible = "0+")]
pub struct UpdateFeaturesRequest {
    #[kafka(versions = "0+", default = 60000)]
    pub timeout_ms: i32,
    #[kafka(versions = "0+")]
    pub feature_updates: Vec<FeatureUpdateKey>,
    /// Dry run: nothing is changed.
    #[kafka(versions = "1+")]
    pub validate_only: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct FeatureUpdateKey {
    #[kafka(versions = "0+")]
    pub feature: Str,
    /// New finalized level; a value below 1 removes the feature.
    #[kafka(versions = "0+")]
    pub max_version_level: i16,
    /// Replaced by `upgrade_type` in version 1.
    #[kafka(versions = "0")]
    pub allow_downgrade: bool,
    /// 1 = upgrade, 2 = downgrade that loses no metadata, 3 = downgrade that may lose metadata.
    #[kafka(versions = "1+", default = 1)]
    pub upgrade_type: i8,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 57, versions = "0-2", flexible = "0+")]
pub struct UpdateFeaturesResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    #[kafka(versions = "0-1", ignorable)]
    pub results: Vec<UpdatableFeatureResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct UpdatableFeatureResult {
    #[kafka(versions = "0+")]
    pub feature: Str,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
