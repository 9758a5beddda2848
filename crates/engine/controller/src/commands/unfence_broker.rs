//! Unfences a broker that has caught up with the metadata, so that it can lead and join ISRs.

use metadata::{MetadataImage, MetadataRecord};
use model::{BrokerEpoch, BrokerId};

use super::broker_registration_change::{UNFENCE, change};
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{change_all, image_with};

/// Does nothing if the broker is not fenced or has registered again since.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    (id, epoch): (BrokerId, BrokerEpoch),
) -> Decision<()> {
    if image.broker(id).is_none_or(|broker| broker.epoch != epoch || !broker.fenced) {
        return Decision { records: Vec::new(), answer: () };
    }
    let mut records: Vec<MetadataRecord> = vec![change((id, epoch), UNFENCE)];
    let after = image_with(image, &records);
    let is_waiting = |partition: &metadata::PartitionImage| partition.leader.is_none();
    records.extend(change_all(&after, rules, is_waiting, |change| change));
    Decision { records, answer: () }
}
