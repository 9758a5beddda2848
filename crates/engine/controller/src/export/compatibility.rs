//! The Apache Kafka releases that can read a cluster's metadata, and the records to omit for them.

use metadata::{
    ConfigResourceKind, METADATA_VERSION, MetadataImage, MetadataRecord, MetadataVersion, SHARE_VERSION,
    STREAMS_VERSION,
};

use crate::adoption::REMOTE_STORAGE;

/// Major and minor number of a Kafka release.
type Release = (u8, u8);

/// Kafka before 3.9 cannot read the `quorum-state` that the export writes.
const OLDEST: Release = (3, 9);
/// Kafka 3.9 does not know the resource type of group settings.
const GROUP_CONFIGS_SINCE: Release = (4, 0);
/// `metadata.version` 3.5-IV2.
const SCRAM_SINCE: i16 = 11;

/// The requirements that a cluster's feature levels place on Apache Kafka.
#[derive(Clone, Copy, Debug)]
pub struct Compatibility {
    /// `None` if the node has never joined a cluster.
    pub metadata_version: Option<MetadataVersion>,
    /// Major and minor number of the oldest release that supports all feature levels.
    pub oldest_release: (u8, u8),
}

impl Compatibility {
    pub(super) fn of(image: &MetadataImage) -> Self {
        let metadata_version = MetadataVersion::at(image.feature_level(METADATA_VERSION));
        let since = |(name, level): (&str, i16)| match (name, level) {
            (METADATA_VERSION, _) => metadata_version.map_or(OLDEST, MetadataVersion::release),
            (metadata::KRAFT_VERSION, _) | (_, 0) => OLDEST,
            (SHARE_VERSION, 1) => (4, 1),
            (SHARE_VERSION, _) => (4, 4),
            (STREAMS_VERSION, _) => (4, 2),
            _ => (4, 0),
        };
        Self { metadata_version, oldest_release: image.features().map(since).fold(OLDEST, Release::max) }
    }

    /// Returns whether the record goes into Kafka's snapshot.
    pub(super) fn allows(self, record: &MetadataRecord) -> bool {
        // Our NoOpRecords only carry private fields.
        let MetadataRecord::Config(config) = record else {
            return !matches!(record, MetadataRecord::NoOp(_));
        };
        match ConfigResourceKind::from_id(config.resource_type) {
            // Kafka cannot read our remote segments, and refuses to alter a topic that has an unknown setting.
            Some(ConfigResourceKind::Topic) => {
                let is_tiered =
                    *config.name == *REMOTE_STORAGE && config.value.as_deref().is_some_and(model::is_true);
                !is_tiered && !["ottla.", "confluent."].iter().any(|prefix| config.name.starts_with(prefix))
            }
            // Node states, mirrors, tables, roles and tenants are stored under such names.
            Some(ConfigResourceKind::Broker) => !config.resource_name.starts_with("ottla."),
            Some(ConfigResourceKind::Group) => self.has_group_configs(),
            _ => true,
        }
    }

    /// Returns whether group settings are exported. They only affect the group protocols of Kafka 4, so a cluster that can go back to 3.9
    /// has no use for them.
    pub(super) fn has_group_configs(self) -> bool {
        self.oldest_release >= GROUP_CONFIGS_SINCE
    }

    /// Returns whether Kafka can store SCRAM credentials at this `metadata.version`.
    pub(super) fn has_scram(self) -> bool {
        self.metadata_version.is_none_or(|version| version.level >= SCRAM_SINCE)
    }
}

#[cfg(test)]
mod tests {
    use metadata::{ConfigResourceKind as Kind, GROUP_VERSION, initial_levels};
    use protocol::records::metadata::config_record::ConfigRecord;

    use super::*;
    use crate::adoption::written_by_kafka::feature;

    fn with_levels(levels: &[(&str, i16)]) -> Compatibility {
        let records: Vec<_> = levels.iter().map(|(name, level)| feature(name, *level)).collect();
        let mut image = MetadataImage::new("c");
        image.apply(&records, model::Offset(0)).unwrap();
        Compatibility::of(&image)
    }

    #[test]
    fn the_oldest_release_supports_every_feature_level() {
        for release in [(3, 9), (4, 0), (4, 1), (4, 2), (4, 3), (4, 4)] {
            let version = MetadataVersion::named(&format!("{}.{}", release.0, release.1)).unwrap();
            assert_eq!(with_levels(&initial_levels(version)).oldest_release, release);
        }
        assert_eq!(with_levels(&[(METADATA_VERSION, 14)]).oldest_release, (3, 9));
        assert_eq!(with_levels(&[(METADATA_VERSION, 21), (GROUP_VERSION, 1)]).oldest_release, (4, 0));
        assert_eq!(with_levels(&[(METADATA_VERSION, 25), (SHARE_VERSION, 2)]).oldest_release, (4, 4));
    }

    #[test]
    fn settings_that_kafka_cannot_use_are_left_out() {
        let allows = |level, kind: Kind, name: &str, value: &str| {
            let (name, value) = (name.into(), Some(value.into()));
            let record = ConfigRecord { resource_type: kind.id(), name, value, ..ConfigRecord::default() };
            with_levels(&[(METADATA_VERSION, level)]).allows(&record.into())
        };
        assert!(allows(21, Kind::Topic, "message.format.version", "3.0-IV1"));
        assert!(allows(33, Kind::Topic, REMOTE_STORAGE, "false"));
        assert!(!allows(33, Kind::Topic, REMOTE_STORAGE, "TRUE"));
        assert!(!allows(33, Kind::Topic, "ottla.import.source.topic.id", "x"));
        assert!(!allows(33, Kind::Topic, "confluent.value.schema.validation", "true"));
        assert!(allows(25, Kind::Group, "ottla.share.order", "key"));
        assert!(!allows(21, Kind::Group, "consumer.session.timeout.ms", "50000"));
        assert!(allows(33, Kind::Broker, "min.insync.replicas", "2"));
        let maintenance = metadata::NodeState::Maintenance { since: model::Millis(0) };
        assert!(
            !with_levels(&[]).allows(&metadata::node_state_record(model::BrokerId(1), Some(&maintenance)))
        );
    }
}
