//! Stateless validation of a StreamsGroupHeartbeat, with Kafka's error messages.

use model::{ApiError, ErrorCode};
use protocol::Str;
use protocol::messages::streams_group_heartbeat::{StreamsGroupHeartbeatRequest, Topology};

use super::topology::invalid;
use crate::group::modern::epoch::{JOIN_EPOCH, LEAVE_STATIC_EPOCH};

/// # Errors
/// INVALID_REQUEST or STREAMS_INVALID_TOPOLOGY.
pub(in crate::group) fn validate(request: &StreamsGroupHeartbeatRequest) -> Result<(), ApiError> {
    let refuse = |message: &str| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    let is_blank = |text: Option<&str>| text.is_some_and(|text| text.trim().is_empty());
    let mut subtopologies = request.topology.iter().flat_map(|topology| &topology.subtopologies);
    if subtopologies.any(|subtopology| !subtopology.source_topic_regex.is_empty()) {
        return refuse("Regular expressions for source topics are not supported yet.");
    }
    if subtopology_ids(request).any(|id| id.len() > SUBTOPOLOGY_ID_BYTES_MAX) {
        return refuse(&format!("A subtopology id can't be longer than {SUBTOPOLOGY_ID_BYTES_MAX} bytes."));
    }
    if is_blank(Some(&request.member_id)) {
        return refuse("MemberId can't be empty.");
    }
    if is_blank(Some(&request.group_id)) {
        return refuse("GroupId can't be empty.");
    }
    if is_blank(request.instance_id.as_deref()) {
        return refuse("InstanceId can't be empty.");
    }
    if is_blank(request.rack_id.as_deref()) {
        return refuse("RackId can't be empty.");
    }
    match request.member_epoch {
        JOIN_EPOCH => validate_join(request)?,
        LEAVE_STATIC_EPOCH if request.instance_id.is_none() => return refuse("InstanceId can't be null."),
        epoch if epoch < LEAVE_STATIC_EPOCH => {
            let message = format!("MemberEpoch is {epoch}, but must be greater than or equal to -2.");
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
        _ => {}
    }
    let roles = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    if roles.iter().any(|tasks| tasks.is_some()) && roles.iter().any(|tasks| tasks.is_none()) {
        return refuse("If one task-type is non-null, all must be non-null.");
    }
    if request.member_epoch != JOIN_EPOCH && request.topology.is_some() {
        return refuse("Topology can only be provided when (re-)joining.");
    }
    Ok(())
}

fn validate_join(request: &StreamsGroupHeartbeatRequest) -> Result<(), ApiError> {
    let refuse = |message: String| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    if request.rebalance_timeout_ms == -1 {
        return refuse("RebalanceTimeoutMs must be provided in first request.".to_owned());
    }
    let roles = [
        ("ActiveTasks", &request.active_tasks),
        ("StandbyTasks", &request.standby_tasks),
        ("WarmupTasks", &request.warmup_tasks),
    ];
    for (role, tasks) in roles {
        if tasks.as_ref().is_none_or(|tasks| !tasks.is_empty()) {
            return refuse(format!("{role} must be empty when (re-)joining."));
        }
    }
    match &request.topology {
        None => refuse("Topology must be non-null when (re-)joining.".to_owned()),
        Some(topology) => validate_topology(topology),
    }
}

fn validate_topology(topology: &Topology) -> Result<(), ApiError> {
    if topology.epoch < 0 {
        return Err(invalid(format!(
            "The topology's epoch is {}, but must not be negative.",
            topology.epoch
        )));
    }
    let changelogs =
        topology.subtopologies.iter().flat_map(|subtopology| &subtopology.state_changelog_topics);
    match changelogs.into_iter().find(|topic| topic.partitions != 0) {
        None => Ok(()),
        Some(topic) => Err(invalid(format!(
            "Changelog topic {} must have an undefined partition count, but it is set to {}.",
            topic.name, topic.partitions
        ))),
    }
}

/// Every task carries its subtopology's id, and tasks are compared by it. Kafka Streams uses small numbers.
const SUBTOPOLOGY_ID_BYTES_MAX: usize = 255;

fn subtopology_ids(request: &StreamsGroupHeartbeatRequest) -> impl Iterator<Item = &Str> {
    let subtopologies = request.topology.iter().flat_map(|topology| &topology.subtopologies);
    let tasks = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks]
        .into_iter()
        .flatten()
        .flatten();
    subtopologies
        .map(|subtopology| &subtopology.subtopology_id)
        .chain(tasks.map(|tasks| &tasks.subtopology_id))
}
