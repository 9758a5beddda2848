//! Fences brokers that have missed their heartbeats or ask to be fenced. They lose their leaderships and
//! leave every ISR that has another member.

use metadata::{MetadataImage, MetadataRecord};
use model::{BrokerEpoch, BrokerId};

use super::broker_registration_change::{FENCE, change};
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{change_all, image_with};

/// Skips brokers that are already fenced or have registered again since.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    brokers: &[(BrokerId, BrokerEpoch)],
) -> Decision<()> {
    let is_selected = |(id, epoch): &&(BrokerId, BrokerEpoch)| {
        image.broker(*id).is_some_and(|broker| broker.epoch == *epoch && !broker.fenced)
    };
    let fenced: Vec<BrokerId> = brokers.iter().filter(is_selected).map(|(id, _)| *id).collect();
    let epoch = |id: &BrokerId| image.broker(*id).map(|broker| (*id, broker.epoch));
    let mut records: Vec<MetadataRecord> =
        fenced.iter().filter_map(epoch).map(|broker| change(broker, FENCE)).collect();
    let after = image_with(image, &records);
    let changes = change_all(
        &after,
        rules,
        |partition| partition.isr.iter().any(|id| fenced.contains(id)),
        |change| fenced.iter().fold(change, |change, id| change.leave_isr(*id)),
    );
    records.extend(changes);
    Decision { records, answer: () }
}
