//! ShareAcknowledge from a worker that is not a member. It names each delivery by its receipt, and gets an error code for each.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::share_partition::{AcknowledgeType, ClaimStatus};
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::is_group_id_affordable;
use protocol::messages::share_acknowledge::ShareAcknowledgeResponse;
use protocol::receipts::Receipt;
use protocol::{Str, UnknownTags, tags};
use security::acl::ResourceType;

use crate::Context;
use crate::handlers::share_members;
use crate::share_partitions::{GroupPartition, Lease, PartitionKey};

const RECEIPTS_MAX: usize = 10_000;
/// Interval at which an acknowledgement checks whether an earlier one of its delivery has been written.
const PENDING_INTERVAL: Duration = Duration::from_millis(10);

/// A receipt with its index in the request.
type Entry = (usize, Receipt, AcknowledgeType);

pub(super) fn handle(mut context: Context, group_id: Option<&Str>, receipts: Vec<(Receipt, u8)>) -> Reply {
    let count = receipts.len();
    let checked = share_members::group_id(&context, group_id)
        .and_then(|id| Ok((Arc::<str>::from(id), by_partition(id, receipts)?)));
    let (group_id, partitions) = match checked {
        Ok(checked) => checked,
        Err(error) => {
            return context
                .reply(&ShareAcknowledgeResponse { error_code: error.code(), ..Default::default() });
        }
    };
    context.request.release_frame();
    let mut response = Box::pin(async move {
        let redeemed = partitions.into_iter().map(|(key, entries)| redeem(&context, &group_id, key, entries));
        let mut codes = vec![ErrorCode::InvalidRequest.code(); count];
        let mut lock_ms = 0;
        for (partition, outcomes) in join_all(redeemed).await {
            outcomes.into_iter().for_each(|(index, code)| codes[index] = code.code());
            lock_ms = partition.map_or(lock_ms, |it| it.group.settings().partition.record_lock_duration_ms);
        }
        let response = ShareAcknowledgeResponse {
            acquisition_lock_timeout_ms: i32::try_from(lock_ms).unwrap_or(i32::MAX),
            unknown_tags: UnknownTags::of(tags::RECEIPT_ERRORS, &codes),
            ..ShareAcknowledgeResponse::default()
        };
        context.encode(&response, Vec::new())
    });
    // The writes begin now, so that the connection's next requests can share them.
    match (&mut response).now_or_never() {
        Some(Some(response)) => Reply::Now(response),
        Some(None) => Reply::Close("share acknowledge response cannot be encoded".to_owned()),
        None => Reply::Overlapping { response, muted_for: Duration::ZERO },
    }
}

/// Omits the receipts whose type is unknown.
fn by_partition(
    group_id: &str,
    receipts: Vec<(Receipt, u8)>,
) -> Result<BTreeMap<PartitionKey, Vec<Entry>>, ErrorCode> {
    if receipts.len() > RECEIPTS_MAX {
        return Err(ErrorCode::InvalidRequest);
    }
    let mut partitions = BTreeMap::<_, Vec<_>>::new();
    for (index, (receipt, kind)) in receipts.into_iter().enumerate() {
        if let Some(kind) = AcknowledgeType::of_receipt(kind) {
            partitions.entry((receipt.topic_id, receipt.partition)).or_default().push((index, receipt, kind));
        }
    }
    is_group_id_affordable(group_id, partitions.len()).then_some(partitions).ok_or(ErrorCode::InvalidRequest)
}

/// Returns the share partition if it could be opened, and the error code for each index.
async fn redeem(
    context: &Context,
    group_id: &str,
    key: PartitionKey,
    mut entries: Vec<Entry>,
) -> (Option<Arc<GroupPartition>>, Vec<(usize, ErrorCode)>) {
    let mut outcomes = Vec::with_capacity(entries.len());
    let opened = open(context, group_id, key).await;
    let result = match &opened {
        Ok(partition) => apply(context, partition, &mut entries, &mut outcomes).await,
        Err(error) => Err(*error),
    };
    if let Err(error) = result {
        outcomes.extend(entries.iter().map(|(index, ..)| (*index, error)));
    }
    (opened.ok(), outcomes)
}

async fn open(
    context: &Context,
    group_id: &str,
    key: PartitionKey,
) -> Result<Arc<GroupPartition>, ErrorCode> {
    let image = context.node.image();
    let topic = image.topic_by_id(key.0).ok_or(ErrorCode::UnknownTopicId)?;
    if !context.may(ResourceType::Topic, &topic.name) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    let opened = context.service.open_if_stored(group_id, key, Lease::Worker(Duration::ZERO)).await;
    opened.map_err(|error| error.code)?.ok_or(ErrorCode::InvalidRecordState)
}

/// Moves `entries` to `outcomes`. An error applies to those that remain.
async fn apply(
    context: &Context,
    partition: &GroupPartition,
    entries: &mut Vec<Entry>,
    outcomes: &mut Vec<(usize, ErrorCode)>,
) -> Result<(), ErrorCode> {
    loop {
        let (statuses, written) =
            partition.acknowledge_receipts(entries.iter().map(|(_, receipt, kind)| (*receipt, *kind)))?;
        let written = written.outcome().await.map_or_else(|error| error.code, |()| ErrorCode::None);
        for (entry @ (index, _, kind), status) in std::mem::take(entries).into_iter().zip(statuses) {
            match status {
                ClaimStatus::Applied => {
                    context.service.partitions.acknowledgements.count(kind, 1);
                    outcomes.push((index, written));
                }
                ClaimStatus::Repeated => outcomes.push((index, ErrorCode::None)),
                ClaimStatus::Refused => outcomes.push((index, ErrorCode::InvalidRecordState)),
                ClaimStatus::Pending => entries.push(entry),
            }
        }
        if entries.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(PENDING_INTERVAL).await;
    }
}
