//! Records which log directories of a broker are full, and takes its replicas in them out of the ISRs that can continue without
//! them. Where it was the leader, another member of the ISR takes over.

use metadata::{MetadataImage, MetadataRecord, PartitionImage};
use model::{BrokerEpoch, BrokerId, Uuid};
use protocol::records::metadata::broker_registration_change_record::BrokerRegistrationChangeRecord;
use protocol::tags;

use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{change_all, image_with};

/// Runs with every heartbeat while `full` is not empty, because an ISR may gain members with free space later. Returns the number
/// of changed partitions.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    (id, epoch): (BrokerId, BrokerEpoch),
    full: &[Uuid],
) -> Decision<usize> {
    let mut records: Vec<MetadataRecord> = Vec::new();
    let Some(broker) = image.broker(id).filter(|broker| broker.epoch == epoch) else {
        return Decision { records, answer: 0 };
    };
    if broker.full_log_dirs != full {
        let mut record = BrokerRegistrationChangeRecord {
            broker_id: id.0,
            broker_epoch: epoch.0,
            ..BrokerRegistrationChangeRecord::default()
        };
        record.unknown_tags.set(tags::FULL_LOG_DIRS, &full.to_vec());
        records.push(record.into());
    }
    let after = image_with(image, &records);
    let is_affected = |partition: &PartitionImage| {
        partition.leader.is_some() && partition.isr.contains(&id) && after.is_replica_full(partition, id)
    };
    let changes = change_all(&after, rules, is_affected, |change| {
        let is_excluded =
            after.excludes_full_replica(change.before(), id, change.rules().min_insync_replicas);
        if is_excluded { change.leave_isr(id) } else { change }
    });
    let answer = changes.len();
    records.extend(changes);
    Decision { records, answer }
}
