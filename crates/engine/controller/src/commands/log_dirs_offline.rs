//! Handles failed log directories (KIP-858): the broker stops leading the partitions whose logs are in them.
//!
//! In Kafka, the broker's heartbeats report this.

use metadata::{MetadataImage, MetadataRecord};
use model::{BrokerEpoch, BrokerId, Uuid};
use protocol::records::metadata::broker_registration_change_record::BrokerRegistrationChangeRecord;

use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{PartitionChange, image_with};

/// `online` lists the ids of the working directories, at least one. `lost` lists the partitions whose logs
/// are elsewhere, by topic id and index.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    (id, epoch): (BrokerId, BrokerEpoch),
    online: &[Uuid],
    lost: &[(Uuid, i32)],
) -> Decision<()> {
    let mut records: Vec<MetadataRecord> = Vec::new();
    if image.broker(id).is_some_and(|broker| broker.epoch == epoch && broker.log_dirs != online) {
        let record = BrokerRegistrationChangeRecord {
            broker_id: id.0,
            broker_epoch: epoch.0,
            fenced: 0,
            in_controlled_shutdown: 0,
            log_dirs: online.to_vec(),
            cordoned_log_dirs: None,
            unknown_tags: Default::default(),
        };
        records.push(record.into());
    }
    let after = image_with(image, &records);
    for (topic_id, index) in lost {
        let Some(topic) = after.topic_by_id(*topic_id) else { continue };
        let Some(partition) = topic.partition(*index).filter(|partition| partition.isr.contains(&id)) else {
            continue;
        };
        let topic_rules = rules.topic_rules(&after, &topic.name);
        // The last member stays in the ISR, because its directory holds the committed records once it is back
        // online.
        let change = PartitionChange::of(&after, topic_rules, (*topic_id, *index), partition).leave_isr(id);
        records.extend(change.build());
    }
    Decision { records, answer: () }
}
