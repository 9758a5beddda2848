//! Decides which errors producers and consumers do not retry. The Java client throws these to the application, which often stops.

use model::ErrorCode;
use protocol::ApiKey;

/// Returns whether a producer or consumer cannot work if `api` is denied. Many try administrative requests, and continue without them.
pub(super) fn is_essential(api: ApiKey) -> bool {
    is_membership(api)
        || is_transactional(api)
        || matches!(
            api,
            ApiKey::Metadata
                | ApiKey::FindCoordinator
                | ApiKey::Produce
                | ApiKey::Fetch
                | ApiKey::ListOffsets
                | ApiKey::OffsetCommit
                | ApiKey::OffsetFetch
                | ApiKey::ShareFetch
                | ApiKey::ShareAcknowledge
        )
}

/// Returns whether an error without a reason of its own is fatal.
pub(super) fn is_fatal(api: ApiKey, code: ErrorCode) -> bool {
    match code {
        ErrorCode::InvalidTransactionTimeout
        | ErrorCode::InvalidProducerIdMapping
        | ErrorCode::InvalidRequiredAcks
        | ErrorCode::InvalidRegularExpression
        | ErrorCode::StreamsInvalidTopology
        | ErrorCode::StreamsInvalidTopologyEpoch => is_essential(api),
        ErrorCode::InvalidTxnState => is_transactional(api),
        ErrorCode::InvalidGroupId | ErrorCode::InvalidRequest => is_membership(api),
        ErrorCode::InvalidTopicException | ErrorCode::PolicyViolation => api == ApiKey::Produce,
        ErrorCode::CorruptMessage => api == ApiKey::Fetch,
        // A consumer retries a fetch.
        ErrorCode::UnknownServerError => is_essential(api) && api != ApiKey::Fetch,
        _ => false,
    }
}

fn is_membership(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::JoinGroup
            | ApiKey::SyncGroup
            | ApiKey::Heartbeat
            | ApiKey::ConsumerGroupHeartbeat
            | ApiKey::ShareGroupHeartbeat
            | ApiKey::StreamsGroupHeartbeat
    )
}

fn is_transactional(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::InitProducerId
            | ApiKey::AddPartitionsToTxn
            | ApiKey::AddOffsetsToTxn
            | ApiKey::TxnOffsetCommit
            | ApiKey::EndTxn
    )
}
