//! Feature levels (KIP-584).

use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use crate::{ClientError, Cluster, Target};

/// The first version of ApiVersions that lists features whose lowest level is 0.
const API_VERSIONS_MAX: i16 = 4;

/// A feature that the responding broker supports.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Feature {
    pub name: String,
    /// The cluster's level; 0 if the feature is disabled.
    pub level: i16,
    pub level_min: i16,
    pub level_max: i16,
}

/// The direction in which levels may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Direction {
    Upgrade = 1,
    Downgrade = 2,
    /// A downgrade that may lose metadata.
    UnsafeDowngrade = 3,
}

/// Returns the features with their current levels, sorted by name.
///
/// # Errors
/// No broker responds.
pub async fn describe(cluster: &Cluster) -> Result<Vec<Feature>, ClientError> {
    // `Cluster::versions` keeps the response from the start of the connection, whose levels may be outdated.
    let request = ApiVersionsRequest {
        client_software_name: "ottla".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    let response = cluster.send_at_most(Target::Any, API_VERSIONS_MAX, &request).await?;
    ClientError::check(response.error_code, None, || "the features".to_owned())?;
    let features = response.supported_features.iter().map(|supported| {
        let finalized = response.finalized_features.iter().find(|feature| feature.name == supported.name);
        Feature {
            name: supported.name.to_string(),
            level: finalized.map_or(0, |feature| feature.max_version_level),
            level_min: supported.min_version,
            level_max: supported.max_version,
        }
    });
    let mut features: Vec<Feature> = features.collect();
    features.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(features)
}

/// Sets feature levels in one request, or only validates the change if `validate_only` is set. Before Apache
/// Kafka 4.0, some levels may change although others are refused.
///
/// # Errors
/// The controller rejects a level.
pub async fn update(
    cluster: &Cluster,
    levels: &[(String, i16)],
    direction: Direction,
    validate_only: bool,
) -> Result<(), ClientError> {
    let update = |(feature, level): &(String, i16)| FeatureUpdateKey {
        feature: feature.as_str().into(),
        max_version_level: *level,
        upgrade_type: direction as i8,
        ..FeatureUpdateKey::default()
    };
    let request = UpdateFeaturesRequest {
        feature_updates: levels.iter().map(update).collect(),
        validate_only,
        ..UpdateFeaturesRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || match levels {
        [(feature, _)] => format!("feature {feature}"),
        _ => "the features".to_owned(),
    })?;
    response.results.iter().try_for_each(|result| {
        ClientError::check(result.error_code, result.error_message.as_deref(), || {
            format!("feature {}", result.feature)
        })
    })
}
