//! Unregisters a broker that has been removed permanently (KIP-588).

use metadata::{
    Completeness, ConfigResource, MetadataImage, MetadataRecord, crash_in_deleted_topics, node_state_record,
};
use model::{ApiError, BrokerId, ErrorCode, Uuid};
use protocol::records::metadata::unregister_broker_record::UnregisterBrokerRecord;

use super::alter_configs::{self, CORDONED_LOG_DIRS};
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{change_all, image_with};

pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    id: BrokerId,
) -> Decision<Result<(), ApiError>> {
    let Some(broker) = image.broker(id) else {
        let message = format!("Broker ID {id} is not currently registered");
        let error = ApiError::new(ErrorCode::BrokerIdNotRegistered, message);
        return Decision { records: Vec::new(), answer: Err(error) };
    };
    let record = UnregisterBrokerRecord {
        broker_id: id.0,
        broker_epoch: broker.epoch.0,
        ..UnregisterBrokerRecord::default()
    };
    let mut records: Vec<MetadataRecord> = vec![record.into()];
    // A new broker that reuses the id must not start out drained or in maintenance.
    let resource = ConfigResource::broker(id);
    if image.configs(&resource).is_some_and(|configs| configs.get(CORDONED_LOG_DIRS).is_some()) {
        records.push(alter_configs::record(&resource, CORDONED_LOG_DIRS, None));
    }
    if image.is_in_maintenance(id) {
        records.push(node_state_record(id, None));
    }
    // If the broker returns, no previous registration shows whether it has crashed or was restored.
    let deleted = image.deleted_topics().map(|it| &it.topic);
    let affected: Vec<Uuid> = deleted
        .filter(|topic| topic.partitions.iter().any(|it| it.is_electable(id)))
        .map(|topic| topic.id)
        .collect();
    if !affected.is_empty() {
        records.push(crash_in_deleted_topics(id, &affected));
    }
    let without = image_with(image, &records);
    let changes = change_all(
        &without,
        rules,
        |partition| partition.is_electable(id),
        |change| change.completeness(id, Completeness::Missing),
    );
    records.extend(changes);
    Decision { records, answer: Ok(()) }
}
