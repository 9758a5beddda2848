//! Ottla's [`FeatureLevel`] in the metadata: the level of each broker, and the level that the cluster's state needs.
//!
//! A broker registers its level as a Kafka feature that is never finalized.

use config_resource::ConfigResourceKind;
use model::{ApiError, ErrorCode};
use protocol::FeatureLevel;

use super::MetadataImage;
use super::broker::{BrokerImage, FeatureRange};

const FEATURE: &str = "ottla.level";
/// The features and their versions with which release 0.1 registers its levels, in ascending order.
const REGISTERED_BY_NAME: [(&str, i16, FeatureLevel); 3] = [
    ("ottla.mirroring", 1, FeatureLevel::MIRRORING),
    ("ottla.tables", 1, FeatureLevel::TABLES),
    ("ottla.tables", 2, FeatureLevel::JSON_TABLES),
];

/// Returns the features with which a broker of this release registers its level, also with a controller of release 0.1.
#[must_use]
pub fn level_features() -> Vec<FeatureRange> {
    let [(mirroring, version, _), _, (tables, json_version, _)] = REGISTERED_BY_NAME;
    let range = |(name, max): (&str, i16)| FeatureRange {
        name: name.into(),
        min_supported_version: 0,
        max_supported_version: max,
    };
    [(FEATURE, FeatureLevel::NEWEST.0), (mirroring, version), (tables, json_version)].map(range).into()
}

/// Returns the level of a broker that registers these features.
#[must_use]
pub fn level_of(features: &[FeatureRange]) -> FeatureLevel {
    let version =
        |name: &str| features.iter().find(|it| &*it.name == name).map(|it| it.max_supported_version);
    let by_name =
        || REGISTERED_BY_NAME.iter().rfind(|(name, least, _)| version(name) >= Some(*least)).map(|it| it.2);
    version(FEATURE).map(FeatureLevel).or_else(by_name).unwrap_or_default()
}

impl BrokerImage {
    #[must_use]
    pub fn has_level(&self, level: FeatureLevel) -> bool {
        level_of(&self.features) >= level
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

    /// Returns the highest level whose feature is in use. A broker below it would accept writes to a mirror topic, delete records that
    /// a table still needs, or ignore a deny for a role.
    #[must_use]
    pub fn level_in_use(&self) -> FeatureLevel {
        let topics =
            self.config_resources().filter(|(resource, _)| resource.kind == ConfigResourceKind::Topic);
        let tables = topics.filter_map(|(_, configs)| {
            let setting = |key| configs.get(key).map(str::trim);
            let is_json = ["ottla.table.key", "ottla.table.value"].map(setting).contains(&Some("json"));
            let level = if is_json { FeatureLevel::JSON_TABLES } else { FeatureLevel::TABLES };
            setting("ottla.table.mode").filter(|mode| *mode != "off").map(|_| level)
        });
        let mirrors = self.has_mirrors().then_some(FeatureLevel::MIRRORING);
        let governance =
            (self.tenants.count() + self.acls.roles.count() > 0).then_some(FeatureLevel::GOVERNANCE);
        tables.chain(mirrors).chain(governance).max().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_level_of_release_0_1_follows_from_its_features() {
        let features = level_features();
        assert_eq!(level_of(&features), FeatureLevel::NEWEST);
        assert_eq!(level_of(&features[1..]), FeatureLevel::JSON_TABLES);
        assert_eq!(level_of(&features[1..2]), FeatureLevel::MIRRORING);
        assert_eq!(
            level_of(&[FeatureRange { max_supported_version: 1, ..features[2].clone() }]),
            FeatureLevel::TABLES
        );
        assert_eq!(level_of(&[]), FeatureLevel(0));
    }
}
