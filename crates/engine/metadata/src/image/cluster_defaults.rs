//! Defaults that all nodes of a cluster must agree on, although they depend on the cluster's history.
//!
//! They are settings of a broker resource that no request can name, so a release that does not know one preserves and ignores it.

use config_resource::{ConfigImage, ConfigResource, ConfigResourceKind};
use log_config::MinIsr;
use protocol::records::metadata::config_record::ConfigRecord;

use super::MetadataImage;
use crate::MetadataRecord;

const RESOURCE_NAME: &str = "ottla.defaults";
const ERASE_LAST_TOMBSTONE: &str = "ottla.erase.last.tombstone";
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// What a cluster-wide `min.insync.replicas` of 1 means. With eligible leader replicas, a cluster stores a value even if nobody has set one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MinIsrMode {
    /// It means 1 for now: a broker runs release 0.5, or a node's file sets it.
    Plain,
    /// It stands for [`MinIsr::Automatic`].
    Automatic,
    /// It means 1, because an operator has set the cluster-wide value.
    Explicit,
}

impl MinIsrMode {
    #[must_use]
    pub fn record(self) -> MetadataRecord {
        let value = match self {
            Self::Plain => None,
            Self::Automatic => Some("automatic"),
            Self::Explicit => Some("explicit"),
        };
        record(MIN_INSYNC_REPLICAS, value)
    }
}

/// Builds the record that gives a new or adopted cluster the defaults of this release.
#[must_use]
pub fn cluster_defaults_record() -> MetadataRecord {
    record(ERASE_LAST_TOMBSTONE, Some("false"))
}

fn record(name: &str, value: Option<&str>) -> MetadataRecord {
    let record = ConfigRecord {
        resource_type: ConfigResourceKind::Broker.id(),
        resource_name: RESOURCE_NAME.into(),
        name: name.into(),
        value: value.map(Into::into),
        ..ConfigRecord::default()
    };
    record.into()
}

impl MetadataImage {
    /// Returns `ottla.erase.last.tombstone` for the topics that do not set it. Before format 7, compaction erased a log's last tombstone, and those
    /// clusters keep that promise after an upgrade.
    #[must_use]
    pub fn erases_last_tombstone_by_default(&self) -> bool {
        self.cluster_default(ERASE_LAST_TOMBSTONE) != Some("false")
    }

    #[must_use]
    pub fn min_isr_mode(&self) -> MinIsrMode {
        match self.cluster_default(MIN_INSYNC_REPLICAS) {
            Some("automatic") => MinIsrMode::Automatic,
            Some("explicit") => MinIsrMode::Explicit,
            _ => MinIsrMode::Plain,
        }
    }

    /// Returns a topic's minimum, given the value that its own and the broker's settings yield.
    #[must_use]
    pub fn min_isr(&self, overrides: &ConfigImage, configured: MinIsr) -> MinIsr {
        let is_unset = configured == MinIsr::Fixed(1) && overrides.get(MIN_INSYNC_REPLICAS).is_none();
        if is_unset && self.min_isr_mode() == MinIsrMode::Automatic { MinIsr::Automatic } else { configured }
    }

    fn cluster_default(&self, name: &str) -> Option<&str> {
        self.configs(&ConfigResource::new(ConfigResourceKind::Broker, RESOURCE_NAME))?.get(name)
    }
}
