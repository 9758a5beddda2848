//! LowerOffsets, a private API between brokers: lowers the offsets of this broker's groups that lie beyond the ends of restored logs, and
//! removes those groups' members, which have the old position in memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use coordinator::group::{GroupRequest, GroupResponse, Reclaim, ReclaimCause};
use futures_util::future::join_all;
use model::{ApiError, ErrorCode, Offset, Uuid};
use node::api::{Api, ApiId};
use node::caller::{Caller, CallerAccess};
use node::context::denial;
use node::json_calls::{decode, encode, unknown_operation};
use protocol::JsonRequest as _;
use protocol::lower_offsets::{LowerOffsetsRequest, VERSION, operation};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};
use serde::{Deserialize, Serialize};
use share::StartOffsets;

use crate::Admin;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) shards: Vec<Shard>,
    pub(crate) ends: Vec<LogEnd>,
}

/// A partition of `__consumer_offsets` whose groups are to be checked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Shard {
    pub(crate) index: i32,
    /// The share groups that remain, once the others are done. Those must not be checked again, because they have read on.
    pub(crate) only: Option<Vec<String>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Unfinished {
    pub(crate) rest: Shard,
    pub(crate) cause: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct LogEnd {
    pub(crate) topic_id: u128,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
}

type EndsByName = Arc<BTreeMap<Arc<str>, BTreeMap<i32, Offset>>>;

pub(super) fn api(admin: &Arc<Admin>) -> Api {
    Api::of(admin, ApiId::LowerOffsets, VERSION..=VERSION, |context, input| {
        context.answer_later(input, |context, request: LowerOffsetsRequest| async move {
            let admin = Arc::clone(&context.service);
            let cluster = (ResourceType::Cluster, CLUSTER_NAME);
            let caller = Caller::of(&context);
            let is_allowed = CallerAccess::new(&admin.node, &caller, "LowerOffsets")
                .allows(Operation::ClusterAction, cluster);
            let served = async {
                if !is_allowed {
                    return Err(denial(ResourceType::Cluster));
                } else if request.operation != operation::NODE {
                    return Err(unknown_operation(request.operation));
                }
                encode(&lower(&admin, &decode(&request.body)?).await?)
            };
            LowerOffsetsRequest::response(Box::pin(served).await)
        })
    })
}

/// # Errors
/// This broker does not know a topic yet, or the call names a shard that does not exist.
pub(crate) async fn lower(admin: &Admin, call: &Call) -> Result<Vec<Unfinished>, ApiError> {
    let image = admin.node.image();
    let shard_count = image.topic(node::topics::CONSUMER_OFFSETS).map_or(0, |topic| topic.partitions.len());
    if call.shards.len() > shard_count {
        return Err(ErrorCode::UnknownTopicOrPartition.into());
    }
    let mut by_name = BTreeMap::<_, BTreeMap<_, _>>::new();
    let mut by_id = StartOffsets::new();
    for end in &call.ends {
        let topic = image.topic_by_id(Uuid::from_u128(end.topic_id)).ok_or(ErrorCode::UnknownTopicId)?;
        by_name.entry(Arc::clone(&topic.name)).or_default().insert(end.partition, Offset(end.offset));
        by_id.entry(topic.id).or_default().insert(end.partition, Offset(end.offset));
    }
    let by_name = Arc::new(by_name);
    let outcomes = join_all(call.shards.iter().map(|shard| lower_in(admin, shard, &by_name, &by_id))).await;
    Ok(outcomes.into_iter().filter_map(Result::err).collect())
}

async fn lower_in(
    admin: &Admin,
    shard: &Shard,
    by_name: &EndsByName,
    by_id: &StartOffsets,
) -> Result<(), Unfinished> {
    let reclaim = async |group_id| {
        let request = Reclaim { cause: ReclaimCause::Restore, group_id, topics: Arc::clone(by_name) };
        let submitted = admin.groups.submit_to(shard.index, GroupRequest::Reclaim(request));
        match submitted.outcome(admin.groups.commit_timeout_ms()).await? {
            GroupResponse::Reclaimed(share_groups) => Ok(share_groups),
            other => Err(ApiError::from(groups::replies::unexpected(&other))),
        }
    };
    let share_groups = match &shard.only {
        Some(only) => only.iter().map(|id| Arc::from(&**id)).collect(),
        None => reclaim(None)
            .await
            .map_err(|error| Unfinished { rest: shard.clone(), cause: error.to_string() })?,
    };
    let mut failed = Vec::new();
    let mut cause = None;
    for group_id in share_groups {
        let rewound = async {
            let passed = admin.share.passed_ends(&group_id, by_id).await?;
            if !passed.is_empty() {
                reclaim(Some(Arc::clone(&group_id))).await?;
                admin.share.rewind_start_offsets(&group_id, &passed).await?;
            }
            Ok::<_, ApiError>(())
        };
        if let Err(error) = rewound.await {
            failed.push(group_id.to_string());
            cause = Some(error.to_string());
        }
    }
    let rest = Shard { index: shard.index, only: Some(failed) };
    cause.map_or(Ok(()), |cause| Err(Unfinished { rest, cause }))
}
