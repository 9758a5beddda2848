//! AllocateProducerIds: a block of producer ids for a broker.

use metadata::{MetadataImage, PRODUCER_ID_BLOCK_SIZE};
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode};
use protocol::records::metadata::producer_ids_record::ProducerIdsRecord;

use crate::decision::Decision;

/// The response is the first id of the block, which is at least `first_min`.
pub(crate) fn decide(
    image: &MetadataImage,
    broker_id: BrokerId,
    broker_epoch: BrokerEpoch,
    first_min: i64,
) -> Decision<Result<i64, ApiError>> {
    let refused = |code: ErrorCode| Decision { records: Vec::new(), answer: Err(code.into()) };
    match image.broker(broker_id) {
        Some(broker) if broker.epoch != broker_epoch => return refused(ErrorCode::StaleBrokerEpoch),
        // A producer may still ask a decommissioned broker for its id, as its bootstrap server.
        None if !image.is_leaving(broker_id) => return refused(ErrorCode::BrokerIdNotRegistered),
        _ => {}
    }
    let first = image.next_producer_id().max(first_min);
    let Some(next_producer_id) = first.checked_add(PRODUCER_ID_BLOCK_SIZE) else {
        return refused(ErrorCode::UnknownServerError);
    };
    let record = ProducerIdsRecord {
        broker_id: broker_id.0,
        broker_epoch: broker_epoch.0,
        next_producer_id,
        ..ProducerIdsRecord::default()
    };
    Decision { records: vec![record.into()], answer: Ok(first) }
}
