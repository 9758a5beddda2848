//! Queues, a private API: lists, redrives and forgets the failed jobs of a partition that this broker leads.

use std::ops::{Range, RangeInclusive};

use bytes::Bytes;
use diagnosis::jobs::{FailedJobsQuery, FailedJobsSelection, RANGES_MAX};
use model::{ApiError, ErrorCode};
use node::authorization::audit::Change;
use node::caller::{Caller, CallerAccess};
use node::context::denial;
use node::json_calls::{decode, encode, unknown_operation};
use protocol::queues::{QueuesRequest, QueuesResponse, VERSION, operation};
use protocol::{FeatureLevel, JsonRequest as _};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

use crate::share_partitions::{FailedJobsChange, PartitionKey};
use crate::{Context, Share};

pub(super) const VERSIONS: RangeInclusive<i16> = VERSION..=VERSION;

/// The name of the API in the audit log and in logged denials.
const API: &str = "Queues";
/// A user's request is parsed before it is authorized.
const USER_BODY_BYTES_MAX: usize = 512 << 10;

pub(super) async fn handle(context: Context, request: QueuesRequest) -> QueuesResponse {
    QueuesRequest::response(Box::pin(serve(&context.service, &Caller::of(&context), request)).await)
}

async fn serve(share: &Share, caller: &Caller, request: QueuesRequest) -> Result<Bytes, ApiError> {
    let require = |operation, resource: (ResourceType, &str)| {
        let is_allowed = CallerAccess::new(&share.node, caller, API).allows(operation, resource);
        is_allowed.ok_or_else(|| denial(resource.0))
    };
    match request.operation {
        operation::NODE => {
            require(Operation::ClusterAction, (ResourceType::Cluster, CLUSTER_NAME))?;
            share.serve_call(decode(&request.body)?).await
        }
        _ if request.body.len() > USER_BODY_BYTES_MAX => Err(ApiError::new(
            ErrorCode::InvalidRequest,
            format!("The body has more than {USER_BODY_BYTES_MAX} bytes."),
        )),
        operation::LIST => {
            let FailedJobsQuery { group, topic, partition, from_offset } = decode(&request.body)?;
            require(Operation::Describe, (ResourceType::Group, &group))?;
            require(Operation::Describe, (ResourceType::Topic, &topic))?;
            encode(
                &share
                    .list_failed_jobs(&group, locate(share, &group, &topic, partition)?, from_offset)
                    .await?,
            )
        }
        operation::REDRIVE | operation::FORGET => {
            let selection: FailedJobsSelection = decode(&request.body)?;
            let allows = |operation, resource| {
                CallerAccess::new(&share.node, caller, API).allows_quietly(operation, resource)
            };
            let group = (ResourceType::Group, &*selection.group);
            let topic = (ResourceType::Topic, &*selection.topic);
            // These permissions also allow writing the jobs again from their dead letters.
            let may_write = allows(Operation::AlterConfigs, group) && allows(Operation::Write, topic);
            require(if may_write { Operation::Write } else { Operation::Read }, topic)?;
            let on_group = if may_write { Operation::AlterConfigs } else { Operation::Read };
            encode(&change(share, caller, on_group, request.operation, &selection).await?)
        }
        other => Err(unknown_operation(other)),
    }
}

/// Authorizes the change with `on_group`, makes it, and audits it.
async fn change(
    share: &Share,
    caller: &Caller,
    on_group: Operation,
    operation: i8,
    selection: &FailedJobsSelection,
) -> Result<u64, ApiError> {
    let FailedJobsSelection { group, topic, partition, offsets } = selection;
    let resource = (ResourceType::Group, &**group);
    let (is_allowed, reason) = CallerAccess::new(&share.node, caller, API).decide(on_group, resource);
    let checked = is_allowed.ok_or_else(|| denial(ResourceType::Group)).and_then(|()| {
        share.node.image().check_brokers_have(FeatureLevel::QUEUES)?;
        Ok((locate(share, group, topic, *partition)?, ranges(offsets)?))
    });
    let is_attempted = checked.is_ok();
    let (verb, outcome) = match checked {
        Err(error) => ("", Err(error)),
        Ok((key, ranges)) if operation == operation::REDRIVE => {
            ("redrive", share.redrive(group, key, &ranges).await)
        }
        Ok((key, ranges)) => {
            ("forget", share.change_failed_jobs(group, key, FailedJobsChange::Forget(ranges)).await)
        }
    };
    let change = (is_attempted && !matches!(outcome, Ok(0))).then(|| {
        let count = outcome.as_ref().map_or_default(|count| format!("{count} "));
        Change {
            description: format!("{verb} {count}failed jobs of {topic}-{partition}"),
            error: outcome.as_ref().err().map(|error| error.code.name()),
        }
    });
    let audited = CallerAccess::new(&share.node, caller, API)
        .audit_change(on_group, resource, is_allowed, reason, change);
    audited.await;
    outcome
}

fn locate(share: &Share, group: &str, topic: &str, partition: i32) -> Result<PartitionKey, ApiError> {
    if group.trim().is_empty() || group.len() > usize::from(i16::MAX.unsigned_abs()) {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    Ok((share.node.image().topic(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?.id, partition))
}

fn ranges(offsets: &[(i64, i64)]) -> Result<Vec<Range<i64>>, ApiError> {
    let is_ascending = offsets.is_sorted_by(|before, after| before.1 < after.0);
    if offsets.len() > RANGES_MAX
        || !is_ascending
        || offsets.iter().any(|(first, last)| *first < 0 || first > last)
    {
        let message = format!(
            "The offsets must be at most {RANGES_MAX} ranges, in ascending order and without overlaps."
        );
        return Err(ApiError::new(ErrorCode::InvalidRequest, message));
    }
    Ok(offsets.iter().map(|(first, last)| *first..last.saturating_add(1)).collect())
}
