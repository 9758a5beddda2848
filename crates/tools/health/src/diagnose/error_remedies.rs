//! What common errors mean, and the settings behind them. An error without an entry is still reported.

use diagnosis::clients::Failure;
use model::shell;

/// Returns the remedy for an UNKNOWN_SERVER_ERROR, from the reason that the broker has kept.
pub(super) fn of_unknown_error(reason: &str) -> String {
    let oversized = || {
        let (state, limit) = reason.split_once(" bytes, and max.message.bytes of ")?;
        let bytes: u32 = state.rsplit(' ').next()?.parse().ok()?;
        let topic = shell::quote(&format!("topic:{}", limit.split(' ').next()?));
        // Leaves room to grow.
        let limit = 2 * u64::from(bytes);
        Some(format!("Run `ottla config set {topic} max.message.bytes={limit}`."))
    };
    oversized().unwrap_or_else(|| "The brokers' logs have more about this error.".to_owned())
}

pub(super) fn remedy(Failure { request, error }: &Failure<String>) -> Option<&'static str> {
    Some(match (&**request, &**error) {
        (_, "UNKNOWN_TOPIC_OR_PARTITION" | "UNKNOWN_TOPIC_ID") => {
            "The topic or partition does not exist. Correct the name in the client, or create it."
        }
        (_, "INVALID_TOPIC_EXCEPTION") => {
            "Correct the name in the client. It is invalid, or that of an internal topic."
        }
        (_, "INVALID_REPLICATION_FACTOR") => "Ask for no more replicas than there are brokers.",
        (_, "INVALID_TRANSACTION_TIMEOUT") => {
            "Lower the client's transaction.timeout.ms, or raise the brokers' transaction.max.timeout.ms."
        }
        (_, "INVALID_PRODUCER_ID_MAPPING") => {
            "Restart the producer. Its transactional id may have been idle for transactional.id.expiration.ms."
        }
        ("OffsetCommit" | "TxnOffsetCommit", "UNKNOWN_MEMBER_ID" | "ILLEGAL_GENERATION") => {
            "The client is not a current member, so its commits are lost. Either it assigns partitions itself under a group.id that has members, or it was removed for exceeding max.poll.interval.ms or its session timeout."
        }
        (_, "OFFSET_METADATA_TOO_LARGE") => {
            "Commit less metadata, or raise the brokers' offset.metadata.max.bytes."
        }
        (_, "INVALID_COMMIT_OFFSET_SIZE") => {
            "Commit fewer partitions at once, or raise max.message.bytes of __consumer_offsets."
        }
        (_, "NOT_ENOUGH_REPLICAS" | "NOT_ENOUGH_REPLICAS_AFTER_APPEND") => {
            "Fewer replicas are in sync than min.insync.replicas; `ottla partition list --unhealthy` shows them."
        }
        (_, "THROTTLING_QUOTA_EXCEEDED") => {
            "The request exceeds a controller_mutation_rate quota, or its response does not fit ottla.memory.budget.bytes."
        }
        (_, "SHARE_SESSION_LIMIT_REACHED") => {
            "Run fewer share consumers, or raise group.share.max.share.sessions."
        }
        (_, "INVALID_RECORD_STATE") => {
            "The worker acknowledges records whose locks it has lost. Fetch fewer at once, or raise the group's share.record.lock.duration.ms."
        }
        (_, "TELEMETRY_TOO_LARGE") => "Subscribe to fewer client metrics, or raise telemetry.max.bytes.",
        (_, "TOPIC_DELETION_DISABLED") => "The brokers have delete.topic.enable=false.",
        (_, "OFFSET_OUT_OF_RANGE") => {
            "The client keeps asking for an offset that the log does not have. Check its auto.offset.reset, and any offsets that it stores itself."
        }
        (_, "NOT_LEADER_OR_FOLLOWER" | "NOT_COORDINATOR") => {
            "The client keeps reaching the wrong broker. Either a proxy or advertised.listeners misdirects it, or it does not refresh its metadata."
        }
        _ => return None,
    })
}
