//! Upgrades and downgrades feature levels (KIP-584, KIP-778). Either all updates in a request apply or none
//! does.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::{
    ELIGIBLE_LEADER_REPLICAS_VERSION, Feature, FeatureLevels, FeatureRange, KRAFT_VERSION, METADATA_VERSION,
    MetadataImage, MetadataRecord, MetadataVersion, PartitionImage, feature,
};
use model::{ApiError, BrokerId, ErrorCode};
use protocol::records::metadata::clear_elr_record::ClearElrRecord;
use protocol::records::metadata::feature_level_record::FeatureLevelRecord;
use protocol::records::metadata::partition_change_record::PartitionChangeRecord;

use super::alter_configs::one_min_insync_replicas;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;

/// The requested level of a feature.
#[derive(Clone, Debug)]
pub struct FeatureUpdate {
    pub name: String,
    pub level: i16,
    /// `None` if the request has an unknown upgrade type.
    pub upgrade_type: Option<UpgradeType>,
}

/// Whether a level may be lowered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpgradeType {
    Upgrade,
    SafeDowngrade,
    UnsafeDowngrade,
}

impl UpgradeType {
    /// Converts Kafka's wire value.
    #[must_use]
    pub const fn from_id(id: i8) -> Option<Self> {
        match id {
            1 => Some(Self::Upgrade),
            2 => Some(Self::SafeDowngrade),
            3 => Some(Self::UnsafeDowngrade),
            _ => None,
        }
    }
}

/// Facts about the deciding controller that are not in the image.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LocalController<'a> {
    pub(crate) node_id: BrokerId,
    /// The level of `kraft.version`. It has no metadata record; the caller raises it through the quorum.
    pub(crate) kraft_version: i16,
    pub(crate) levels: FeatureLevels,
    /// The other dedicated controllers, each with its features if it has reported them.
    pub(crate) others: &'a [(BrokerId, Option<Vec<FeatureRange>>)],
}

/// The highest final levels of release 0.5, the oldest that can share a cluster with this one. They need no controller's report.
const LEVELS_OF_EVERY_NODE: [(&str, i16); 7] = [
    (METADATA_VERSION, 33),
    (KRAFT_VERSION, 1),
    (ELIGIBLE_LEADER_REPLICAS_VERSION, 1),
    (metadata::GROUP_VERSION, 1),
    (metadata::SHARE_VERSION, 2),
    (metadata::STREAMS_VERSION, 1),
    (metadata::TRANSACTION_VERSION, 2),
];

pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    here: LocalController<'_>,
    updates: &[FeatureUpdate],
) -> Decision<Result<(), ApiError>> {
    // If a feature is listed twice, the last entry wins.
    let by_name: BTreeMap<&str, &FeatureUpdate> =
        updates.iter().map(|update| (update.name.as_str(), update)).collect();
    let level_after = |name: &str| by_name.get(name).map_or(image.feature_level(name), |update| update.level);
    let metadata_version = level_after(METADATA_VERSION);
    let mut records = Vec::new();
    for update in by_name.into_values() {
        match validate_update(image, here, metadata_version, update) {
            Ok(record) => records.extend(record),
            Err(why) => {
                let message = format!(
                    "The update failed for all features since the following feature had an error: {why}"
                );
                let error = ApiError::new(ErrorCode::InvalidUpdateVersion, message);
                return Decision { records: Vec::new(), answer: Err(error) };
            }
        }
    }
    let raises = |record: &MetadataRecord, to_eligible: bool| match record {
        MetadataRecord::FeatureLevel(record) => {
            record.name == ELIGIBLE_LEADER_REPLICAS_VERSION && (record.feature_level > 0) == to_eligible
        }
        _ => false,
    };
    if records.iter().any(|record| raises(record, true)) {
        records.extend(one_min_insync_replicas(image, rules));
    }
    if records.iter().any(|record| raises(record, false)) {
        records.splice(0..0, clear_eligible_replicas(image));
    }
    Decision { records, answer: Ok(()) }
}

/// Returns the records that clear all ELRs. A partition with an empty ISR gets its eligible replicas as the
/// ISR, because they have all committed records.
fn clear_eligible_replicas(image: &MetadataImage) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    for topic in image.topics() {
        let waiting = |(_, partition): &(i32, &Arc<PartitionImage>)| {
            partition.isr.is_empty() && !partition.elr.is_empty()
        };
        for (partition_id, partition) in (0..).zip(&topic.partitions).filter(waiting) {
            let change = PartitionChangeRecord {
                topic_id: topic.id,
                partition_id,
                isr: Some(partition.elr.iter().map(|id| id.0).collect()),
                eligible_leader_replicas: Some(Vec::new()),
                ..PartitionChangeRecord::default()
            };
            records.push(change.into());
        }
    }
    records.push(ClearElrRecord::default().into());
    records
}

/// Validates an update. Returns its record, `None` if none is needed, or Kafka's error message.
fn validate_update(
    image: &MetadataImage,
    here: LocalController<'_>,
    metadata_version: i16,
    update: &FeatureUpdate,
) -> Result<Option<MetadataRecord>, String> {
    let FeatureUpdate { name, level, upgrade_type } = update;
    let invalid = |why: &str| Err(format!("Invalid update version {level} for feature {name}. {why}"));
    let Some(upgrade_type) = upgrade_type else {
        return invalid("The controller does not support the given upgrade type.");
    };
    if *level < 0 {
        return invalid("A feature version cannot be less than 0.");
    }
    let Some(known) = feature(name) else {
        return match level {
            0 => invalid(&format!("Feature {name} not found.")),
            _ => invalid(&format!("Local controller {} does not support this feature.", here.node_id)),
        };
    };
    if let Some(why) = not_supported(image, here, known, *level) {
        return invalid(&why);
    }
    let is_of_quorum = name == KRAFT_VERSION;
    let current = if is_of_quorum { here.kraft_version } else { image.feature_level(name) };
    if *level < current && *upgrade_type == UpgradeType::Upgrade {
        return invalid(
            "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe \
             downgrade.",
        );
    }
    if *level < current && is_of_quorum {
        return invalid("Can't downgrade the version of this feature.");
    }
    if *level > current && *upgrade_type != UpgradeType::Upgrade {
        return invalid("Can't downgrade to a newer version.");
    }
    if name == METADATA_VERSION {
        check_metadata_version(current, *level, *upgrade_type)?;
    } else if *level > 0 && metadata_version < known.needs_metadata_version {
        let needed = known.needs_metadata_version;
        return invalid(&format!(
            "{name} could not be set to {level} because it depends on {METADATA_VERSION} level {needed}"
        ));
    }
    let record = FeatureLevelRecord {
        name: name.as_str().into(),
        feature_level: *level,
        ..FeatureLevelRecord::default()
    };
    Ok((*level != current && !is_of_quorum).then(|| record.into()))
}

/// Returns a message naming a node that does not support the level, if there is one.
fn not_supported(
    image: &MetadataImage,
    here: LocalController<'_>,
    known: &Feature,
    level: i16,
) -> Option<String> {
    let why = |who: String, min: i16, max: i16| match max {
        _ if (min..=max).contains(&level) => None,
        0 => Some(format!("{who} does not support this feature.")),
        _ => Some(format!("{who} only supports versions {min}-{max}")),
    };
    let own =
        why(format!("Local controller {}", here.node_id), known.min_level, known.max_level(here.levels));
    let lacks = |who: String, features: &[FeatureRange]| {
        let range = features.iter().find(|range| *range.name == *known.name);
        let (min, max) =
            range.map_or((0, 0), |range| (range.min_supported_version, range.max_supported_version));
        why(who, min, max)
    };
    let needs_reports = level > image.feature_level(known.name)
        && !LEVELS_OF_EVERY_NODE.iter().any(|(name, max)| *name == known.name && level <= *max);
    let brokers =
        image.brokers().filter_map(|broker| lacks(format!("Broker {}", broker.id), &broker.features));
    let controllers = here.others.iter().filter_map(|(id, features)| match features {
        Some(features) => lacks(format!("Controller {id}"), features),
        None => needs_reports.then(|| {
            format!("Controller {id} has not reported its versions. Start it, upgrade it, or remove it.")
        }),
    });
    own.into_iter().chain(brokers).chain(controllers).next()
}

/// Allows a downgrade only if the current version cannot have written records that the older one cannot read.
fn check_metadata_version(current: i16, level: i16, upgrade_type: UpgradeType) -> Result<(), String> {
    let versions = MetadataVersion::at(current).zip(MetadataVersion::at(level));
    let is_closed = versions.is_none_or(|(current, level)| current.may_have_records_unknown_to(level));
    if level >= current || !is_closed {
        return Ok(());
    }
    let why = match upgrade_type {
        UpgradeType::UnsafeDowngrade => "Unsafe metadata downgrade is not supported in this version.",
        _ => "Refusing to perform the requested downgrade because it might delete metadata information.",
    };
    Err(format!("Unsupported {METADATA_VERSION} downgrade from {current} to {level}. {why}"))
}

#[cfg(test)]
mod tests {
    use metadata::TRANSACTION_VERSION;

    use super::*;

    const HERE: LocalController<'_> =
        LocalController { node_id: BrokerId(1), kraft_version: 0, levels: FeatureLevels::Final, others: &[] };

    fn level(name: &str, feature_level: i16) -> MetadataRecord {
        let record = FeatureLevelRecord { name: name.into(), feature_level, ..FeatureLevelRecord::default() };
        record.into()
    }

    /// Returns the result of an update in a cluster at `metadata.version` `from`.
    fn answer(from: i16, name: &str, to: i16, upgrade_type: UpgradeType) -> Result<(), String> {
        let mut image = MetadataImage::default();
        image.apply(&[level(METADATA_VERSION, from)], model::Offset(0)).unwrap();
        let before = image.feature_level(name);
        let update = FeatureUpdate { name: name.to_owned(), level: to, upgrade_type: Some(upgrade_type) };
        let decision = decide(&image, &crate::test_rules::TestRules, HERE, &[update]);
        image.apply(&decision.records, model::Offset(1)).unwrap();
        let expected = if decision.answer.is_ok() { to } else { before };
        assert_eq!(image.feature_level(name), expected);
        decision.answer.map_err(|error| error.message.unwrap_or_default())
    }

    #[test]
    fn no_dedicated_controller_is_left_behind() {
        let refusal = |reported: Option<FeatureLevels>, level| {
            let others = [(BrokerId(2), reported.map(metadata::supported_features))];
            let here = LocalController { levels: FeatureLevels::Unstable, others: &others, ..HERE };
            not_supported(&MetadataImage::default(), here, feature(METADATA_VERSION).unwrap(), level)
        };
        assert_eq!(refusal(Some(FeatureLevels::Unstable), 34), None);
        assert_eq!(
            refusal(Some(FeatureLevels::Final), 34).unwrap(),
            "Controller 2 only supports versions 7-33"
        );
        assert!(refusal(None, 34).unwrap().starts_with("Controller 2 has not reported"));
        assert_eq!(refusal(None, 33), None);
    }

    #[test]
    fn metadata_version_downgrades_only_without_record_changes() {
        use UpgradeType::{SafeDowngrade, UnsafeDowngrade, Upgrade};
        let update = |from, to, kind| answer(from, METADATA_VERSION, to, kind);
        assert_eq!(update(7, 30, Upgrade), Ok(()));
        assert_eq!(update(30, 33, Upgrade), Ok(()));
        assert_eq!(update(29, 29, SafeDowngrade), Ok(()), "the same level");
        assert_eq!(update(20, 18, SafeDowngrade), Ok(()));
        assert_eq!(update(20, 18, UnsafeDowngrade), Ok(()));
        let refused = [
            (33, 32, SafeDowngrade, "might delete metadata information"),
            (20, 18, Upgrade, "without setting the upgrade type"),
            (20, 16, SafeDowngrade, "might delete metadata information"),
            (20, 16, UnsafeDowngrade, "Unsafe metadata downgrade is not supported"),
            (20, 21, SafeDowngrade, "Can't downgrade to a newer version."),
            (33, 34, Upgrade, "Local controller 1 only supports versions 7-33"),
        ];
        for (from, to, kind, why) in refused {
            let message = update(from, to, kind).unwrap_err();
            assert!(message.contains(why), "{from} to {to}: {message}");
        }
    }

    #[test]
    fn a_feature_waits_for_the_metadata_version_that_it_needs() {
        let eligible = |from| answer(from, ELIGIBLE_LEADER_REPLICAS_VERSION, 1, UpgradeType::Upgrade);
        assert_eq!(eligible(23), Ok(()));
        assert!(eligible(22).unwrap_err().ends_with("it depends on metadata.version level 23"));
        assert_eq!(answer(7, TRANSACTION_VERSION, 1, UpgradeType::Upgrade), Ok(()));
    }

    #[test]
    fn unknown_feature_cannot_be_disabled() {
        assert!(answer(30, "no.such", 0, UpgradeType::SafeDowngrade).is_err());
    }

    #[test]
    fn feature_level_must_be_supported_by_every_broker() {
        let mut image = MetadataImage::default();
        let broker = protocol::records::metadata::register_broker_record::RegisterBrokerRecord {
            broker_id: 2,
            features: vec![protocol::records::metadata::register_broker_record::BrokerFeature {
                name: METADATA_VERSION.into(),
                min_supported_version: 7,
                max_supported_version: 29,
                ..Default::default()
            }],
            ..Default::default()
        };
        image.apply(&[level(METADATA_VERSION, 29), broker.into()], model::Offset(0)).unwrap();
        let update = |name: &str, level| {
            let upgrade_type = Some(UpgradeType::Upgrade);
            let update = FeatureUpdate { name: name.to_owned(), level, upgrade_type };
            let decision = decide(&image, &crate::test_rules::TestRules, HERE, &[update]);
            decision.answer.unwrap_err().message.unwrap()
        };
        assert!(update(METADATA_VERSION, 30).ends_with("Broker 2 only supports versions 7-29"));
        assert!(update(TRANSACTION_VERSION, 2).ends_with("Broker 2 does not support this feature."));
    }

    #[test]
    fn kraft_version_is_raised_alone_and_writes_no_record() {
        let change = |kraft_version, level, upgrade_type| {
            let here = LocalController { kraft_version, ..HERE };
            let update =
                FeatureUpdate { name: KRAFT_VERSION.to_owned(), level, upgrade_type: Some(upgrade_type) };
            let rules = &crate::test_rules::TestRules;
            let decision = decide(&MetadataImage::default(), rules, here, &[update]);
            assert!(decision.records.is_empty());
            decision.answer
        };
        assert_eq!(change(0, 1, UpgradeType::Upgrade), Ok(()));
        assert_eq!(change(1, 1, UpgradeType::SafeDowngrade), Ok(()), "the same level");
        assert!(change(1, 0, UpgradeType::SafeDowngrade).is_err());
        assert!(change(1, 0, UpgradeType::UnsafeDowngrade).is_err());
    }
}
