//! The quorum page: the active controller, the voters and observers, and their lag.

use axum::http::StatusCode;
use client::admin::quorum::describe;
use model::ErrorCode;
use protocol::messages::describe_quorum::{Node, ReplicaState, ResponsePartitionData};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::answer::{Failure, Page};
use crate::ask::BROKER_TIMEOUT;
use crate::missing::Missing;
use crate::user::User;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let (quorum, nodes) = quorum(user).await?;
    let body = to_json(&quorum, &nodes, user.now());
    let command = user.ottla_command("cluster quorum");
    Ok(Page::new(body, command, Missing::default()))
}

pub(crate) async fn quorum(user: &User) -> Result<(ResponsePartitionData, Vec<Node>), Failure> {
    let silent = |_| Failure::new(StatusCode::GATEWAY_TIMEOUT, "no controller is active, or none responds");
    Ok(timeout(BROKER_TIMEOUT, describe(&user.controllers)).await.map_err(silent)??)
}

/// Returns a replica's lag in milliseconds, which is 0 for the leader. A replica that the current leader has
/// never heard from has no timestamp, and counts as far behind.
fn behind_ms(quorum: &ResponsePartitionData, replica: &ReplicaState, now: i64) -> i64 {
    if replica.replica_id == quorum.leader_id
        || replica.log_end_offset >= quorum.high_watermark && quorum.high_watermark >= 0
    {
        return 0;
    }
    now.saturating_sub(replica.last_caught_up_timestamp.max(0))
}

fn to_json(quorum: &ResponsePartitionData, nodes: &[Node], now: i64) -> Value {
    let replica = |replica: &ReplicaState, is_voter: bool| {
        let node = nodes.iter().find(|node| node.node_id == replica.replica_id);
        let address = node
            .and_then(|node| node.listeners.first())
            .map(|known| format!("{}:{}", known.host, known.port));
        let is_leader = replica.replica_id == quorum.leader_id;
        json!({
            "id": replica.replica_id,
            "address": address,
            "role": if is_leader { "leader" } else if is_voter { "voter" } else { "observer" },
            "end": replica.log_end_offset,
            "lag": (quorum.high_watermark - replica.log_end_offset).max(0),
            "behind_ms": behind_ms(quorum, replica, now),
        })
    };
    let voters = quorum.current_voters.iter().map(|voter| replica(voter, true));
    let observers = quorum.observers.iter().map(|observer| replica(observer, false));
    json!({
        "leader": (quorum.leader_id >= 0).then_some(quorum.leader_id),
        "epoch": quorum.leader_epoch,
        "committed": quorum.high_watermark,
        "members": voters.chain(observers).collect::<Value>(),
        "is_known": ErrorCode::from_code(quorum.error_code) == ErrorCode::None,
    })
}
