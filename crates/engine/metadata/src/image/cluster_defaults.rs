//! A default that depends on the release which created or adopted the cluster.
//!
//! Releases up to 0.3 erase a log's last tombstone, and their clusters keep that promise after an upgrade. Later releases mark their
//! clusters with a setting of a broker resource that no request can name, and that earlier releases preserve and ignore.

use config_resource::{ConfigResource, ConfigResourceKind};
use protocol::records::metadata::config_record::ConfigRecord;

use super::MetadataImage;
use crate::MetadataRecord;

const RESOURCE_NAME: &str = "ottla.defaults";
const ERASE_LAST_TOMBSTONE: &str = "ottla.erase.last.tombstone";

/// Builds the record that gives a new or adopted cluster the defaults of this release.
#[must_use]
pub fn cluster_defaults_record() -> MetadataRecord {
    let record = ConfigRecord {
        resource_type: ConfigResourceKind::Broker.id(),
        resource_name: RESOURCE_NAME.into(),
        name: ERASE_LAST_TOMBSTONE.into(),
        value: Some("false".into()),
        ..ConfigRecord::default()
    };
    record.into()
}

impl MetadataImage {
    /// Returns `ottla.erase.last.tombstone` for the topics that do not set it.
    #[must_use]
    pub fn erases_last_tombstone_by_default(&self) -> bool {
        let defaults = self.configs(&ConfigResource::new(ConfigResourceKind::Broker, RESOURCE_NAME));
        defaults.and_then(|defaults| defaults.get(ERASE_LAST_TOMBSTONE)) != Some("false")
    }
}
