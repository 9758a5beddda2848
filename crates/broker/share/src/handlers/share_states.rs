//! Code shared by the five share state APIs, which other brokers send to this broker's shards.
//!
//! As in Kafka, an empty request gets an empty response.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::runtime::Submitted;
use coordinator::share::{SharePartitionKey, ShareResponse};
use futures_util::future::join_all;
use model::{ApiError, ErrorCode};
use network::connection::Reply;
use node::responses::entries::is_group_id_affordable;
use protocol::Decoder;

use crate::Context;
use crate::share_states::api::{Answer, PartitionRequest as _, PartitionResponse as _, StateApi, StateReply};

/// Occurrences of one partition in a request. Brokers batch their requests, so a few are normal, but each one reads or
/// rewrites the partition's whole state.
const REPEATS_MAX: usize = 16;

pub(super) fn handle<Q: StateApi>(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: Q = context.decode(input)?;
    let (group_id, topics) = request.into_parts();
    if group_id.is_empty() || topics.iter().any(|(_, partitions)| partitions.is_empty()) {
        return Ok(context.reply(&Q::response(Vec::new())));
    }
    let group_id: Arc<str> = Arc::from(&*group_id);
    let coordinator = Arc::clone(&context.service.coordinator);
    // Submit all partitions in connection order before waiting for any of them.
    let mut counts: HashMap<_, usize> = HashMap::new();
    let mut total = 0;
    let mut submit = |topic_id, partition: Q::Partition| {
        let index = partition.index();
        let count = counts.entry((topic_id, index)).or_default();
        *count += 1;
        total += 1;
        if *count > REPEATS_MAX || !is_group_id_affordable(&group_id, total) {
            // Retriable: the entries before this one are served, so a broker's retries make progress.
            let message = "The request has too many entries for this group or partition. Retry.";
            return (index, Err(ApiError::new(ErrorCode::CoordinatorLoadInProgress, message)));
        }
        let key = SharePartitionKey { group_id: Arc::clone(&group_id), topic_id, partition: index };
        (index, partition.request(key.clone()).map(|request| coordinator.submit(&key, request)))
    };
    let submitted: Vec<(_, Vec<_>)> = topics
        .into_iter()
        .map(|(id, partitions)| (id, partitions.into_iter().map(|requested| submit(id, requested)).collect()))
        .collect();
    let timeout_ms = coordinator.write_timeout_ms();
    let response = Box::pin(async move {
        let results = join_all(submitted.into_iter().map(|(topic_id, partitions)| async move {
            let results = partitions.into_iter().map(|(index, submitted)| async move {
                Q::Result::of(index, answer::<Q>(submitted, timeout_ms).await)
            });
            (topic_id, join_all(results).await)
        }));
        context.encode(&Q::response(results.await), Vec::new())
    });
    Ok(Reply::Overlapping { response, muted_for: Duration::ZERO })
}

async fn answer<Q: StateApi>(
    submitted: Result<Submitted<ShareResponse>, ApiError>,
    timeout_ms: u64,
) -> Answer {
    match submitted?.outcome(timeout_ms).await {
        Ok(response) => StateReply::of(response).unwrap_or_else(|| Err(ErrorCode::UnknownServerError.into())),
        Err(error) => Err(ApiError::new(error, format!("{}: {}", Q::FAILURE, reason(error)))),
    }
}

/// Returns Kafka's message for a coordinator error.
fn reason(error: ErrorCode) -> &'static str {
    match error {
        ErrorCode::CoordinatorNotAvailable => "The coordinator is not available.",
        ErrorCode::CoordinatorLoadInProgress => {
            "The coordinator is loading and hence can't process requests."
        }
        ErrorCode::NotCoordinator => "This is not the correct coordinator.",
        _ => "The server experienced an unexpected error when processing the request.",
    }
}
