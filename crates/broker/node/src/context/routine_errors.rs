//! Decides which errors count as a client's trouble. An error counts unless it is listed here.

use diagnosis::clients::Reason;
use model::ErrorCode;
use protocol::ApiKey;

/// Returns the reason under which an error in a response to `api` is recorded, or `None` if it is not.
pub(super) fn reason(api: ApiKey, code: ErrorCode) -> Option<Reason> {
    if is_routine(api, code) || is_recorded_elsewhere(api, code) {
        return None;
    }
    Some(match code {
        ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch => Reason::Fenced,
        ErrorCode::InconsistentGroupProtocol
        | ErrorCode::UnsupportedAssignor
        | ErrorCode::InvalidSessionTimeout
        | ErrorCode::GroupMaxSizeReached
        | ErrorCode::FencedInstanceId
        | ErrorCode::UnreleasedInstanceId => Reason::JoinRefused,
        _ if is_transient(api, code) => Reason::RetriableError,
        _ => Reason::RequestFailed,
    })
}

/// Returns whether a healthy client may get the error any number of times.
fn is_routine(api: ApiKey, code: ErrorCode) -> bool {
    match code {
        // Steps of a protocol.
        ErrorCode::None
        | ErrorCode::MemberIdRequired
        | ErrorCode::RebalanceInProgress
        | ErrorCode::StaleMemberEpoch
        | ErrorCode::ConcurrentTransactions
        | ErrorCode::UnstableOffsetCommit
        | ErrorCode::DuplicateSequenceNumber
        | ErrorCode::FetchSessionIdNotFound
        | ErrorCode::InvalidFetchSessionEpoch
        | ErrorCode::UnknownSubscriptionId
        // Another entry of the response has the cause.
        | ErrorCode::OperationNotAttempted
        // The wanted state exists.
        | ErrorCode::TopicAlreadyExists
        | ErrorCode::ElectionNotNeeded
        | ErrorCode::NoReassignmentInProgress => true,
        // Clients find versions, features and the type of a group by trying.
        ErrorCode::UnsupportedVersion => api == ApiKey::ApiVersions,
        ErrorCode::SecurityDisabled | ErrorCode::DelegationTokenAuthDisabled => api.name().starts_with("Describe"),
        ErrorCode::GroupIdNotFound => api == ApiKey::OffsetFetch || api.name().contains("Describe"),
        // These describe a partition, which the client may not use at all.
        ErrorCode::LeaderNotAvailable | ErrorCode::ReplicaNotAvailable => {
            matches!(api, ApiKey::Metadata | ApiKey::DescribeTopicPartitions)
        }
        _ => false,
    }
}

/// Returns whether the code that causes the error records it, with more detail.
fn is_recorded_elsewhere(api: ApiKey, code: ErrorCode) -> bool {
    match code {
        ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::ClusterAuthorizationFailed
        | ErrorCode::TransactionalIdAuthorizationFailed => true,
        ErrorCode::MessageTooLarge
        | ErrorCode::RecordListTooLarge
        | ErrorCode::InvalidTimestamp
        | ErrorCode::InvalidRecord
        | ErrorCode::CorruptMessage
        | ErrorCode::UnsupportedCompressionType => api == ApiKey::Produce,
        _ => false,
    }
}

/// Returns whether a healthy client gets the error for a moment during a failover, a rebalance or the creation of a topic.
fn is_transient(api: ApiKey, code: ErrorCode) -> bool {
    match code {
        ErrorCode::LeaderNotAvailable
        | ErrorCode::NotLeaderOrFollower
        | ErrorCode::ReplicaNotAvailable
        | ErrorCode::FencedLeaderEpoch
        | ErrorCode::UnknownLeaderEpoch
        | ErrorCode::OffsetNotAvailable
        | ErrorCode::OffsetOutOfRange
        | ErrorCode::RequestTimedOut
        | ErrorCode::NetworkException
        | ErrorCode::NotController
        | ErrorCode::RebootstrapRequired
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator
        | ErrorCode::IllegalGeneration
        | ErrorCode::FencedMemberEpoch
        | ErrorCode::OutOfOrderSequenceNumber
        | ErrorCode::UnknownProducerId
        | ErrorCode::UnknownTopicId
        | ErrorCode::InconsistentTopicId
        | ErrorCode::FetchSessionTopicIdError
        | ErrorCode::ShareSessionNotFound
        | ErrorCode::InvalidShareSessionEpoch => true,
        // A commit is not retried, so its progress is lost.
        ErrorCode::UnknownMemberId => !matches!(api, ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit),
        // A broker may learn of a new topic after the client.
        ErrorCode::UnknownTopicOrPartition => {
            matches!(api, ApiKey::Produce | ApiKey::Fetch | ApiKey::ShareFetch | ApiKey::ListOffsets)
        }
        _ => false,
    }
}

#[test]
fn an_error_that_is_not_listed_is_recorded() {
    assert_eq!(
        reason(ApiKey::CreateTopics, ErrorCode::InvalidReplicationFactor),
        Some(Reason::RequestFailed)
    );
    assert_eq!(reason(ApiKey::Fetch, ErrorCode::CorruptMessage), Some(Reason::RequestFailed));
    assert_eq!(reason(ApiKey::Fetch, ErrorCode::NotLeaderOrFollower), Some(Reason::RetriableError));
    assert_eq!(reason(ApiKey::JoinGroup, ErrorCode::MemberIdRequired), None);
}
