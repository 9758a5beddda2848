//! Brokers that run on a copy of their data, while nothing shows that their cluster is the original.
//!
//! They are listed in a cluster-wide setting, as `ID@OFFSET` with the offset of their registration. The controller adds to it, and removes it
//! once another broker shows that the cluster has lived on. Otherwise an operator removes it.

use std::collections::BTreeMap;

use config_resource::ConfigResource;
use model::{BrokerId, Offset};
use protocol::records::metadata::config_record::ConfigRecord;

use super::MetadataImage;
use super::broker::FeatureRange;
use crate::MetadataRecord;

const SETTING: &str = "ottla.restored.brokers";

/// Returns the feature that a broker registers if one of its directories is a copy. It is never finalized.
#[must_use]
pub fn copied_data_feature() -> FeatureRange {
    FeatureRange { name: "ottla.copied.data".into(), min_supported_version: 0, max_supported_version: 1 }
}

/// Builds the record that replaces the list.
#[must_use]
pub fn restored_brokers_record(brokers: &BTreeMap<BrokerId, Offset>) -> MetadataRecord {
    let entries: Vec<String> = brokers.iter().map(|(id, offset)| format!("{id}@{offset}")).collect();
    let record = ConfigRecord {
        resource_type: ConfigResource::default_broker().kind.id(),
        name: SETTING.into(),
        value: (!entries.is_empty()).then(|| entries.join(",").into()),
        ..ConfigRecord::default()
    };
    record.into()
}

impl MetadataImage {
    /// Returns the brokers that may be part of a copy of the cluster, with the offset at which each was found to be.
    #[must_use]
    pub fn restored_brokers(&self) -> BTreeMap<BrokerId, Offset> {
        let list = self.configs(&ConfigResource::default_broker()).and_then(|configs| configs.get(SETTING));
        let entry = |text: &str| {
            let (id, offset) = text.trim().split_once('@')?;
            Some((BrokerId(id.parse().ok()?), Offset(offset.parse().ok()?)))
        };
        list.unwrap_or_default().split(',').filter_map(entry).collect()
    }
}
