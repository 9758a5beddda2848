//! Forwards a change to the leader of `_schemas-0`, with the user's identity.

use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode, LeaderEpoch, Offset};
use network::peer::{PeerError, PeerPool};
use node::Node;
use node::topics::SCHEMAS;
use protocol::schema_registry::{SchemaRegistryRequest, SchemaRegistryResponse, VERSION};
use schema_store::{Error, Response};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout_at};

use crate::call::Failure;
use crate::follower::Follower;
use crate::writer::Written;

/// Longer than the leader takes for one attempt.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Time for the response of a leader that has just been replaced. It usually knows the outcome.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct Forwarder {
    node: Arc<Node>,
    follower: Arc<Follower>,
    leaders: PeerPool,
    /// One change is in flight at a time, as on the leader. So a broken connection leaves only one outcome open.
    turn: Semaphore,
}

impl Forwarder {
    pub(crate) fn new(node: &Arc<Node>, follower: &Arc<Follower>) -> Self {
        Self {
            node: Arc::clone(node),
            follower: Arc::clone(follower),
            leaders: node.live.broker_pool("schema-registry-forwarder", REQUEST_TIMEOUT),
            turn: Semaphore::new(1),
        }
    }

    /// Makes one attempt, which must get its turn by the deadline.
    pub(crate) async fn forward(
        &self,
        (leader, epoch): (BrokerId, LeaderEpoch),
        request: &SchemaRegistryRequest,
        deadline: Instant,
    ) -> Result<Written, Failure> {
        let prepared = async {
            let turn = self.turn.acquire().await;
            let client = self.leaders.broker(&self.node.image(), leader);
            client.map(|client| (turn, client)).ok_or_else(Failure::no_leader)
        };
        let (_turn, client) = tokio::select! {
            biased;
            () = self.follower.leader_changed(epoch) => return Err(Failure::no_leader()),
            prepared = timeout_at(deadline, prepared) => prepared.map_err(|_| Failure::queued_too_long())??,
        };
        let replaced = async {
            self.follower.leader_changed(epoch).await;
            sleep(HANDOVER_TIMEOUT).await;
        };
        tokio::select! {
            response = client.send(VERSION, request) => match response {
                Ok(response) => interpret(leader, response),
                Err(error @ (PeerError::Unreachable { .. } | PeerError::Busy(..))) => Err(not_sent(leader, &error)),
                Err(error) => Err(unanswered(leader, &error)),
            },
            () = replaced => Err(unanswered(leader, &"it is no longer the leader")),
        }
    }
}

fn interpret(leader: BrokerId, response: SchemaRegistryResponse) -> Result<Written, Failure> {
    let SchemaRegistryResponse { error_code, status, body, topic_id, end_offset, .. } = response;
    let error = || {
        let body: serde_json::Value = serde_json::from_slice(&body).unwrap_or_default();
        let code = body["error_code"].as_u64().and_then(|code| u32::try_from(code).ok());
        Error::new(code.unwrap_or(500), body["message"].as_str().unwrap_or_default())
    };
    match ErrorCode::from_code(error_code) {
        ErrorCode::None => Ok((Response::new(status.unsigned_abs(), body), (topic_id, Offset(end_offset)))),
        ErrorCode::NotLeaderOrFollower => Err(Failure::Transient(error())),
        ErrorCode::RequestTimedOut => Err(Failure::Uncertain(error())),
        refusal => Err(Failure::Permanent(Error::forwarding_failed(format!(
            "broker {leader} refused the forwarded change with {refusal}: {}",
            error().message()
        )))),
    }
}

fn not_sent(leader: BrokerId, cause: &PeerError) -> Failure {
    Failure::Transient(Error::forwarding_failed(format!(
        "failed to forward the change to broker {leader}, the leader of {SCHEMAS}-0; nothing was written: {cause}"
    )))
}

fn unanswered(leader: BrokerId, cause: &dyn std::fmt::Display) -> Failure {
    Failure::Uncertain(Error::forwarding_failed(format!(
        "broker {leader} did not confirm the change, which may or may not take effect: {cause}. Check the result before \
         you repeat it"
    )))
}
