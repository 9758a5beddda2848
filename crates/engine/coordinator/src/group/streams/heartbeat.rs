//! StreamsGroupHeartbeat from a joining or existing member, which reports its changes and receives its tasks.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::{ApiError, ErrorCode};
use protocol::Str;
use protocol::messages::streams_group_heartbeat::{
    RequestTaskIds, ResponseTaskIds, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};

use super::draft::{Delay, Draft};
use super::endpoints::partitions_by_endpoint;
use super::member::{Endpoint, Member, MemberInfo};
use super::record::Change;
use super::status::{Status, WireStatus};
use super::task::{Task, Tasks, lists, tasks};
use super::topology::{Configured, Topology};
use crate::group::modern::Context;
use crate::group::modern::epoch::JOIN_EPOCH;
use crate::group::request::{ClientContext, StreamsHeartbeat};

/// The inputs of a heartbeat other than the request.
#[derive(Clone, Copy, Debug)]
pub(in crate::group) struct HeartbeatContext<'a> {
    pub(in crate::group) client: &'a ClientContext,
    /// StreamsGroupHeartbeat 1 and later: the member understands the status for missing client tags.
    pub(in crate::group) knows_missing_tags: bool,
    /// Whether the group does not exist yet, in which case the draft's soft state is discarded.
    pub(in crate::group) is_new_group: bool,
}

impl Draft {
    /// `request` must already be validated.
    ///
    /// # Errors
    /// The member's id or epoch is invalid, the group is full, or the topology is invalid.
    pub(in crate::group) fn heartbeat(
        &mut self,
        context: &Context<'_>,
        asked: HeartbeatContext<'_>,
        request: &StreamsGroupHeartbeatRequest,
    ) -> Result<StreamsHeartbeat, ApiError> {
        let is_first = self.group.member_count() == 0;
        let is_joining = request.member_epoch == JOIN_EPOCH;
        let owned = owned(request);
        let member_id = self.member_of(context, request, owned.as_ref())?;
        let before = self.group.member(&member_id).cloned().unwrap_or_default();
        let has_changed = self.describe(&member_id, info(&before.info, asked.client, request), request);
        let (topology, is_new, stale) = self.topology_of(&member_id, request)?;
        let (configured, epoch) = self.configure(context, &topology, is_new)?;
        check_tasks(&configured, owned.as_ref())?;
        self.soft.report_offsets(
            &member_id,
            &configured,
            request.task_offsets.as_deref(),
            request.task_end_offsets.as_deref(),
        )?;
        self.maybe_next_epoch(epoch, has_changed);
        let delay = self.maybe_assign(context, &configured, is_first);
        self.reconcile(&member_id, owned.as_ref(), delay != Some(Delay::InitialRebalance))?;
        if request.shutdown_application {
            self.soft.request_shutdown(&member_id);
        }
        let Some(member) = self.group.member(&member_id).cloned() else {
            return Err(ErrorCode::UnknownMemberId.into());
        };
        // The response with the current tasks may have been lost, in which case the member still owns its old
        // ones.
        let is_behind = owned.as_ref().is_some_and(|owned| *owned != member.current.assigned.tasks());
        let mut response = self.response(context, (&member_id, &member), &before, is_behind || is_joining);
        response.partitions_by_user_endpoint = (self.soft.endpoint_epoch
            != request.endpoint_information_epoch)
            .then(|| partitions_by_endpoint(&self.group, &configured, &context.cluster.image));
        response.endpoint_information_epoch = if asked.is_new_group { 0 } else { self.soft.endpoint_epoch };
        let mut status: Vec<_> = stale.into_iter().collect();
        status.extend(delay.map(|delay| Delay::STATUS.with_detail(delay.detail())));
        status.extend(configured.problem.iter().map(|problem| problem.status.with_detail(&*problem.detail)));
        status.extend(self.shutdown_status());
        if asked.knows_missing_tags {
            status.extend(self.missing_tags(context, &member));
        }
        response.status = Some(status);
        Ok(StreamsHeartbeat { response, missing_topics: configured.missing.clone() })
    }

    /// Updates the member's metadata. Returns whether the change requires a new assignment.
    fn describe(
        &mut self,
        member_id: &Arc<str>,
        info: MemberInfo,
        request: &StreamsGroupHeartbeatRequest,
    ) -> bool {
        let before = self.group.member(member_id).map(|member| member.info.clone());
        if before.as_ref() == Some(&info) {
            return false;
        }
        let before = before.unwrap_or_default();
        // A static member that returns from another host keeps its tasks.
        let has_changed = request.instance_id.is_none()
            || info.topology_epoch != before.topology_epoch
            || info.rack_id != before.rack_id
            || info.client_tags != before.client_tags
            || info.process_id != before.process_id;
        self.put(&Change::Member(Arc::clone(member_id), Some(info)));
        has_changed
    }

    /// Returns the group's topology, whether it is new, and a status if the member's topology is stale.
    fn topology_of(
        &mut self,
        member_id: &str,
        request: &StreamsGroupHeartbeatRequest,
    ) -> Result<(Arc<Topology>, bool, Option<WireStatus>), ApiError> {
        let refuse = |code, message: &str| Err(ApiError::new(code, message));
        let Some(known) = self.group.topology.clone() else {
            let Some(brought) = &request.topology else {
                return refuse(
                    ErrorCode::UnknownServerError,
                    "The topology is null and the group topology is also null.",
                );
            };
            let topology = Arc::new(Topology::of_request(brought)?);
            self.put(&Change::Topology(Some(Arc::clone(&topology))));
            return Ok((topology, true, None));
        };
        if let Some(brought) = &request.topology
            && brought.epoch >= known.epoch()
            && !known.is_same(&Topology::of_request(brought)?)
        {
            if brought.epoch == known.epoch() {
                return refuse(
                    ErrorCode::StreamsInvalidTopologyEpoch,
                    "The member's topology differs from the group's, but has the same epoch. All members must run the same topology.",
                );
            }
            return refuse(ErrorCode::InvalidRequest, "Topology updates are not supported yet.");
        }
        let member_epoch = self.group.member(member_id).map_or(-1, |member| member.info.topology_epoch);
        let stale = (member_epoch < known.epoch()).then(|| {
            Status::StaleTopology.with_detail(format!(
                "The member's topology epoch {member_epoch} is behind the group's topology epoch {}.",
                known.epoch()
            ))
        });
        Ok((known, false, stale))
    }

    fn response(
        &mut self,
        context: &Context<'_>,
        (member_id, member): (&str, &Member),
        before: &Member,
        wants_tasks: bool,
    ) -> StreamsGroupHeartbeatResponse {
        let config = self.config(context);
        let assigned = &member.current.assigned;
        let has_other_tasks = *assigned != before.current.assigned;
        let sends_tasks = wants_tasks || has_other_tasks;
        if member.info.endpoint != before.info.endpoint || has_other_tasks && member.info.endpoint.is_some() {
            self.soft.endpoint_epoch += 1;
        }
        StreamsGroupHeartbeatResponse {
            member_id: Str::from(member_id),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: config.heartbeat_interval_ms,
            task_offset_interval_ms: config.task_offset_interval_ms,
            acceptable_recovery_lag: config.acceptable_recovery_lag,
            active_tasks: sends_tasks.then(|| ids(assigned.active.keys())),
            standby_tasks: sends_tasks.then(|| ids(&assigned.standby)),
            warmup_tasks: sends_tasks.then(|| ids(&assigned.warmup)),
            ..StreamsGroupHeartbeatResponse::default()
        }
    }

    fn shutdown_status(&self) -> Option<WireStatus> {
        let member_id = self.soft.shutdown_by.as_ref()?;
        Some(Status::ShutdownApplication.with_detail(format!(
            "Streams group member {member_id} encountered a fatal error and requested a shutdown for the entire application."
        )))
    }

    fn missing_tags(&self, context: &Context<'_>, member: &Member) -> Option<WireStatus> {
        let wanted = self.config(context).rack_aware_assignment_tags.iter().map(|tag| tag.trim());
        let missing: Vec<&str> = wanted.filter(|tag| !member.info.client_tags.contains_key(*tag)).collect();
        (!missing.is_empty()).then(|| {
            Status::MissingClientTags.with_detail(format!(
                "Missing required client tags for rack-aware standby assignment: [{}]. Configure them via \
                 'client.tag.<tagKey>' in your Streams config.",
                missing.join(", ")
            ))
        })
    }
}

/// Builds the member's new metadata. Omitted fields keep their values, except that a join clears an omitted
/// endpoint or rack.
fn info(before: &MemberInfo, client: &ClientContext, request: &StreamsGroupHeartbeatRequest) -> MemberInfo {
    let updated_field = |new: &Option<Str>, old: &Option<Arc<str>>| match new {
        Some(new) if old.as_deref() != Some(&**new) => Some(Arc::from(&**new)),
        _ => old.clone(),
    };
    let same = |new: &str, old: &Arc<str>| if **old == *new { Arc::clone(old) } else { Arc::from(new) };
    let endpoint = request.user_endpoint.as_ref();
    let endpoint =
        endpoint.map(|endpoint| Endpoint { host: Arc::from(&*endpoint.host), port: endpoint.port });
    let tags = request.client_tags.as_ref().map(|tags| {
        let tags = tags.iter().map(|tag| (Arc::from(&*tag.key), Arc::from(&*tag.value)));
        tags.collect::<BTreeMap<Arc<str>, Arc<str>>>()
    });
    MemberInfo {
        instance_id: updated_field(&request.instance_id, &before.instance_id),
        rack_id: updated_field(&request.rack_id, &before.rack_id)
            .filter(|_| request.rack_id.is_some() || request.member_epoch != JOIN_EPOCH),
        client_id: same(&client.client_id, &before.client_id),
        client_host: same(&client.client_host, &before.client_host),
        rebalance_timeout_ms: match request.rebalance_timeout_ms {
            -1 => before.rebalance_timeout_ms,
            timeout_ms => timeout_ms,
        },
        topology_epoch: request.topology.as_ref().map_or(before.topology_epoch, |topology| topology.epoch),
        process_id: request.process_id.as_ref().map_or_else(
            || Arc::clone(&before.process_id),
            |process_id| same(process_id, &before.process_id),
        ),
        endpoint: endpoint.or_else(|| before.endpoint.clone().filter(|_| request.member_epoch != JOIN_EPOCH)),
        client_tags: tags.unwrap_or_else(|| before.client_tags.clone()),
    }
}

/// Returns the tasks that the member reports, or `None` unless all three roles are present.
fn owned(request: &StreamsGroupHeartbeatRequest) -> Option<Tasks> {
    let of = |ids: &Option<Vec<RequestTaskIds>>| {
        Some(tasks(ids.as_ref()?.iter().map(|ids| (&ids.subtopology_id, &ids.partitions))))
    };
    Some(Tasks {
        active: of(&request.active_tasks)?,
        standby: of(&request.standby_tasks)?,
        warmup: of(&request.warmup_tasks)?,
    })
}

fn ids<'a>(tasks: impl IntoIterator<Item = &'a Task>) -> Vec<ResponseTaskIds> {
    lists(tasks, |subtopology_id, partitions| ResponseTaskIds {
        subtopology_id,
        partitions,
        ..ResponseTaskIds::default()
    })
}

/// Checks that every task that the member reports exists in the topology.
fn check_tasks(configured: &Configured, owned: Option<&Tasks>) -> Result<(), ApiError> {
    let (Some(subtopologies), Some(owned)) = (&configured.subtopologies, owned) else { return Ok(()) };
    if !configured.is_ready() {
        return Ok(());
    }
    for Task { subtopology: id, partition } in owned.active.iter().chain(&owned.standby).chain(&owned.warmup)
    {
        let Some(subtopology) = subtopologies.get(id) else {
            let message = format!("Subtopology {id} does not exist in the topology.");
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        };
        let tasks = subtopology.tasks;
        if !(0..tasks).contains(partition) {
            let message = format!(
                "Task {partition} for subtopology {id} is invalid. Number of tasks for this subtopology: {tasks}"
            );
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
    }
    Ok(())
}
