//! Controlled shutdown: moves a broker's leaderships to other brokers and removes it from the ISRs before it
//! stops.

use metadata::{MetadataImage, MetadataRecord};
use model::{BrokerEpoch, BrokerId};

use super::broker_registration_change::{CONTROLLED_SHUTDOWN, change};
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{change_all, image_with};

/// Does nothing if the broker is already in controlled shutdown or has registered again since.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    (id, epoch): (BrokerId, BrokerEpoch),
) -> Decision<()> {
    if image.broker(id).is_none_or(|broker| broker.epoch != epoch || broker.in_controlled_shutdown) {
        return Decision { records: Vec::new(), answer: () };
    }
    let mut records: Vec<MetadataRecord> = vec![change((id, epoch), CONTROLLED_SHUTDOWN)];
    let after = image_with(image, &records);
    let changes =
        change_all(&after, rules, |partition| partition.isr.contains(&id), |change| change.leave_isr(id));
    records.extend(changes);
    Decision { records, answer: () }
}
