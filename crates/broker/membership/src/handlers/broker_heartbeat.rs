//! BrokerHeartbeat, versions 0 to 2 (KIP-631): a broker reports that it is alive, how far it has caught up,
//! and whether it wants to stop. Served on controller listeners.
//!
//! - 1 (KIP-858): log directories that have failed; their partitions get other leaders.
//! - 2 (KIP-1066): cordoned log directories, which get no new partitions.
//! - A tagged field that Kafka does not have lists the log directories whose disk is full. Another, in the response, asks
//!   the broker to report its disk usage. A third carries log ends for unclean elections, and a fourth the partitions to drain
//!   before a handover.

use std::ops::RangeInclusive;

use controller::BrokerHeartbeat;
use model::{BrokerEpoch, BrokerId, Offset};
use network::connection::Reply;
use node::context::ServiceContext;
use protocol::Decoder;
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use protocol::tags;

use crate::{Membership, log_ends};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;

pub(super) fn handle(context: ServiceContext<Membership>, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, heartbeat)
}

async fn heartbeat(
    context: ServiceContext<Membership>,
    request: BrokerHeartbeatRequest,
) -> BrokerHeartbeatResponse {
    let heartbeat = BrokerHeartbeat {
        id: BrokerId(request.broker_id),
        epoch: BrokerEpoch(request.broker_epoch),
        metadata_offset: Offset(request.current_metadata_offset),
        wants_fence: request.want_fence,
        wants_shut_down: request.want_shut_down,
        offline_log_dirs: request.offline_log_dirs,
        cordoned_log_dirs: request.cordoned_log_dirs,
        full_log_dirs: request.unknown_tags.read(tags::FULL_LOG_DIRS).unwrap_or_default(),
        drained: request.unknown_tags.read(tags::DRAINS),
    };
    match context.node.controller.broker_heartbeat(&heartbeat).await {
        Ok(answer) => {
            let mut response = BrokerHeartbeatResponse {
                is_caught_up: answer.is_caught_up,
                is_fenced: answer.is_fenced,
                should_shut_down: answer.should_shut_down,
                ..BrokerHeartbeatResponse::default()
            };
            if context.service.disk_usage.is_wanted(heartbeat.id) {
                response.unknown_tags.mark(tags::DISK_USAGE_WANTED);
            }
            if !answer.to_drain.is_empty() {
                response.unknown_tags.set(tags::DRAINS, &answer.to_drain);
            }
            let broker = (heartbeat.id, heartbeat.epoch);
            log_ends::answer(&context.node, broker, &request.unknown_tags, &mut response.unknown_tags);
            response
        }
        Err(error) => {
            tracing::debug!(node = request.broker_id, %error, "heartbeat refused");
            BrokerHeartbeatResponse { error_code: error.code.code(), ..BrokerHeartbeatResponse::default() }
        }
    }
}
