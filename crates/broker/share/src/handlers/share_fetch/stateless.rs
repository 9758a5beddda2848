//! ShareFetch from a worker that is not a member. The locks belong to the delivery, so they outlive the connection, and the worker
//! acknowledges through any other with its receipts.
//!
//! With `max_records` 0 the request acquires nothing, and only waits until there are jobs. A caller can so wait at several leaders, and
//! still take no more jobs than it wants.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use coordinator::share_partition::holder_id;
use model::{ApiError, ErrorCode, clamp};
use network::response::Response;
use node::counters::waiting::Operation;
use node::responses::entries::is_group_id_affordable;
use parking_lot::Mutex;
use protocol::FeatureLevel;
use protocol::messages::share_fetch::{ShareFetchRequest, ShareFetchResponse};
use security::acl::ResourceType;
use tokio::time::{Instant, timeout};

use super::respond::respond;
use super::scan::{PendingFetch, RECORD_LIMIT_MODE, Stateless};
use crate::Context;
use crate::handlers::share_members;
use crate::share_partitions::{Lease, Membership, PartitionKey, ShareSession};

/// The longest wait, for which the group stays open even if the caller has gone.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// How long a request waits for its share partitions to load, whatever its own wait.
const LOAD_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn handle(context: Context, request: ShareFetchRequest) -> Option<Response> {
    let wait = clamp::timeout(request.max_wait_ms).min(WAIT_MAX);
    let deadline = Instant::now() + wait;
    let _waiting = context.node.metrics.waiting.begin(Operation::ShareFetch);
    match begin(&context, request, wait).await {
        Ok((caller, mut fetch)) => {
            let loaded = async {
                for (_, partition) in &fetch.partitions {
                    // The scan reports an error.
                    partition.until_loaded().await.ok();
                }
            };
            drop(timeout(LOAD_TIMEOUT, loaded).await);
            fetch.scan();
            respond(&context, &caller, fetch.wait(deadline).await, Vec::new())
        }
        Err(ApiError { code, message }) => {
            let error_message = message.map(Into::into);
            context.encode(
                &ShareFetchResponse { error_code: code.code(), error_message, ..Default::default() },
                Vec::new(),
            )
        }
    }
}

async fn begin(
    context: &Context,
    request: ShareFetchRequest,
    wait: Duration,
) -> Result<(Membership, PendingFetch), ApiError> {
    let group_id = share_members::group_id(context, request.group_id.as_ref())?;
    context.node.image().check_brokers_have(FeatureLevel::QUEUES)?;
    let requested =
        || request.topics.iter().flat_map(|topic| topic.partitions.iter().map(|it| (topic.topic_id, it)));
    let keys: Vec<PartitionKey> = requested().map(|(topic_id, it)| (topic_id, it.partition_index)).collect();
    let has_acknowledgements = requested().any(|(_, it)| !it.acknowledgement_batches.is_empty());
    if request.max_records < 0 || has_acknowledgements || !is_group_id_affordable(group_id, keys.len()) {
        return Err(ErrorCode::InvalidRequest.into());
    }
    let unopened = unopened_topics(context, group_id, &keys);
    if !unopened.is_empty() {
        Box::pin(context.service.set_up_group(group_id, unopened)).await?;
    }
    let group = context.service.partitions.lease(group_id, Lease::Worker(wait))?;
    let mut session = ShareSession::default();
    if !keys.is_empty() {
        // No session remembers whose turn it is.
        session.served(keys[rand::random_range(..keys.len())]);
    }
    session.update(keys, []);
    let stateless = Stateless { holder: rand::random(), is_probe: request.max_records == 0 };
    let caller =
        Membership { group, member_id: holder_id(stateless.holder), session: Arc::new(Mutex::new(session)) };
    let limits = ShareFetchRequest {
        max_records: request.max_records.max(1),
        max_bytes: request.max_bytes.max(1),
        max_wait_ms: request.max_wait_ms,
        share_acquire_mode: RECORD_LIMIT_MODE,
        ..ShareFetchRequest::default()
    };
    let mut fetch = PendingFetch::new(context, &caller, &limits);
    fetch.stateless = Some(stateless);
    Ok((caller, fetch))
}

/// Returns the topics of which the request will open a share partition.
fn unopened_topics(context: &Context, group_id: &str, keys: &[PartitionKey]) -> Vec<String> {
    let shares = &context.service.partitions;
    let unopened = keys.iter().filter(|key| shares.open_partition(group_id, **key).is_none());
    let names: BTreeSet<_> =
        unopened.filter_map(|key| Some(Arc::clone(&shares.led(*key).ok()?.0.id().topic))).collect();
    names
        .into_iter()
        .filter(|name| context.may(ResourceType::Topic, name))
        .map(|name| name.to_string())
        .collect()
}
