//! AddRaftVoter (versions 0 and 1), RemoveRaftVoter and UpdateRaftVoter (version 0): change the metadata
//! quorum (KIP-853).
//!
//! All are rejected with `kraft.version` 0. A controller that is to be added first starts to follow the log,
//! unless it does already, and becomes a voter once it has caught up. The request waits for that within its
//! timeout, whereas Kafka returns REQUEST_TIMED_OUT at once. With AddRaftVoter version 1 (KIP-1186), a caller
//! can get the response when the change has started instead of when it is committed.

use std::ops::RangeInclusive;
use std::time::Duration;

use controller::{Voter, VoterListener};
use model::{ApiError, BrokerId, ErrorCode, clamp};
use network::connection::Reply;
use node::context::RequestContext;
use node::responses::errors::code_and_message;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse};
use protocol::messages::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use protocol::messages::update_raft_voter::{CurrentLeader, UpdateRaftVoterRequest, UpdateRaftVoterResponse};
use protocol::{Decoder, Str};
use supervisor::Task;

pub(super) const ADD_VERSIONS: RangeInclusive<i16> = 0..=1;
pub(super) const REMOVE_VERSIONS: RangeInclusive<i16> = 0..=0;
pub(super) const UPDATE_VERSIONS: RangeInclusive<i16> = 0..=0;
/// Longest wait, kept below the clients' default timeout of 30 s.
const TIMEOUT_MAX: Duration = Duration::from_secs(25);
const TIMEOUT_MIN: Duration = Duration::from_secs(1);

pub(super) fn add(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, add_voter)
}

pub(super) fn remove(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, remove_voter)
}

pub(super) fn update(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, update_voter)
}

async fn add_voter(context: RequestContext, request: AddRaftVoterRequest) -> AddRaftVoterResponse {
    let added = match check_cluster(&context, request.cluster_id.as_ref()) {
        Ok(()) => begin_adding(&context, request).await,
        Err(refused) => Err(refused),
    };
    let (error_code, error_message) = code_and_message(added);
    AddRaftVoterResponse { error_code, error_message, ..AddRaftVoterResponse::default() }
}

async fn begin_adding(context: &RequestContext, request: AddRaftVoterRequest) -> Result<(), ApiError> {
    let timeout = clamp::timeout(request.timeout_ms);
    let timeout = timeout.clamp(TIMEOUT_MIN, TIMEOUT_MAX);
    let listeners = request.listeners.iter();
    let voter = Voter {
        id: BrokerId(request.voter_id),
        directory_id: request.voter_directory_id,
        listeners: listeners.map(|one| listener(&one.name, &one.host, one.port)).collect(),
        kraft_version: 1,
    };
    let node = std::sync::Arc::clone(&context.node);
    let adding =
        Task::isolated("add-voter").spawn(async move { node.controller.add_voter(voter, timeout).await });
    if !request.ack_when_committed {
        // Wait only briefly, because a rejection comes at once.
        return tokio::time::timeout(TIMEOUT_MIN, adding).await.map_or(Ok(()), ended);
    }
    ended(adding.await)
}

fn ended(task: Result<Result<(), ApiError>, tokio::task::JoinError>) -> Result<(), ApiError> {
    task.unwrap_or_else(|error| Err(ApiError::new(ErrorCode::UnknownServerError, error.to_string())))
}

async fn remove_voter(context: RequestContext, request: RemoveRaftVoterRequest) -> RemoveRaftVoterResponse {
    let removed = match check_cluster(&context, request.cluster_id.as_ref()) {
        Ok(()) => {
            let id = BrokerId(request.voter_id);
            context.node.controller.remove_voter(id, request.voter_directory_id).await
        }
        Err(refused) => Err(refused),
    };
    if removed == Err(ErrorCode::NotController.into()) && request.voter_id == context.node.node_id.0 {
        // This node was the leader and has stepped down so that it can be removed. Ask its successor.
        let (channel, requester) = (&context.node.controller_channel, context.requester());
        let next = channel.send_for(&requester, TIMEOUT_MAX, context.api_version, &request).await;
        if let Ok(answer) = next {
            return answer;
        }
    }
    let (error_code, error_message) = code_and_message(removed);
    RemoveRaftVoterResponse { error_code, error_message, ..RemoveRaftVoterResponse::default() }
}

async fn update_voter(context: RequestContext, request: UpdateRaftVoterRequest) -> UpdateRaftVoterResponse {
    let controller = &context.node.controller;
    let listeners = request.listeners.iter();
    let voter = Voter {
        id: BrokerId(request.voter_id),
        directory_id: request.voter_directory_id,
        listeners: listeners.map(|one| listener(&one.name, &one.host, one.port)).collect(),
        kraft_version: request.k_raft_version_feature.max_supported_version,
    };
    let supported = (request.k_raft_version_feature.min_supported_version, voter.kraft_version);
    let updated = match check_cluster(&context, request.cluster_id.as_ref()) {
        Ok(()) => controller.update_voter(voter, supported).await,
        Err(refused) => Err(refused),
    };
    let leader = controller.leader().map(|(leader, epoch)| {
        let (host, port) = controller.address_on(leader, &context.listener_name).unwrap_or_default();
        CurrentLeader {
            leader_id: leader.0,
            leader_epoch: epoch.0,
            host: host.into(),
            port: port.into(),
            ..CurrentLeader::default()
        }
    });
    UpdateRaftVoterResponse {
        error_code: updated.map_or_else(|error| error.code, |()| ErrorCode::None).code(),
        current_leader: leader.unwrap_or_default(),
        ..UpdateRaftVoterResponse::default()
    }
}

fn listener(name: &str, host: &str, port: u16) -> VoterListener {
    VoterListener { name: name.into(), host: host.into(), port }
}

fn check_cluster(context: &RequestContext, cluster_id: Option<&Str>) -> Result<(), ApiError> {
    let image = context.node.image();
    let own = image.cluster_id();
    let Some(other) = cluster_id.filter(|id| ***id != **own) else { return Ok(()) };
    let message = format!("The given id \"{other}\" doesn't match the cluster id \"{own}\"");
    Err(ApiError::new(ErrorCode::InconsistentClusterId, message))
}
