//! AllocateProducerIds, version 0 (KIP-730): allocates a block of producer ids to a broker. Served on
//! controller listeners.

use std::ops::RangeInclusive;

use metadata::PRODUCER_ID_BLOCK_SIZE;
use model::{BrokerEpoch, BrokerId};
use network::connection::Reply;
use node::context::RequestContext;
use protocol::Decoder;
use protocol::messages::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, allocate)
}

async fn allocate(
    context: RequestContext,
    request: AllocateProducerIdsRequest,
) -> AllocateProducerIdsResponse {
    let (id, epoch) = (BrokerId(request.broker_id), BrokerEpoch(request.broker_epoch));
    match context.node.controller.allocate_producer_ids(id, epoch).await {
        Ok(producer_id_start) => AllocateProducerIdsResponse {
            producer_id_start,
            producer_id_len: i32::try_from(PRODUCER_ID_BLOCK_SIZE).unwrap_or(0),
            ..AllocateProducerIdsResponse::default()
        },
        Err(error) => AllocateProducerIdsResponse { error_code: error.code.code(), ..Default::default() },
    }
}
