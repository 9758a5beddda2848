//! The quorum page: the active controller, the voters and observers, and their lag.

use axum::http::StatusCode;
use client::admin::quorum::describe;
use health::VOTER_SILENCE_MAX_MS;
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
    let body = to_json(&quorum, &nodes);
    let command = user.ottla_command("cluster quorum");
    Ok(Page::new(body, command, Missing::default()))
}

pub(crate) async fn quorum(user: &User) -> Result<(ResponsePartitionData, Vec<Node>), Failure> {
    let silent = |_| Failure::new(StatusCode::GATEWAY_TIMEOUT, "no controller is active, or none responds");
    Ok(timeout(BROKER_TIMEOUT, describe(&user.controllers)).await.map_err(silent)??)
}

fn to_json(quorum: &ResponsePartitionData, nodes: &[Node]) -> Value {
    // The leader's own entry has its current time. A replica that it has never heard from has no timestamps.
    let now = quorum.current_voters.iter().map(|voter| voter.last_fetch_timestamp).max().unwrap_or(-1);
    let ago = |timestamp: i64| (timestamp >= 0).then(|| now.saturating_sub(timestamp).max(0));
    let replica = |replica: &ReplicaState, is_voter: bool| {
        let node = nodes.iter().find(|node| node.node_id == replica.replica_id);
        let address = node
            .and_then(|node| node.listeners.first())
            .map(|known| format!("{}:{}", known.host, known.port));
        let is_leader = replica.replica_id == quorum.leader_id;
        let silent_ms = ago(replica.last_fetch_timestamp);
        let is_responding = silent_ms.is_some_and(|ms| ms <= VOTER_SILENCE_MAX_MS);
        let is_current = is_responding && replica.log_end_offset >= quorum.high_watermark;
        json!({
            "id": replica.replica_id,
            "address": address,
            "role": if is_leader { "leader" } else if is_voter { "voter" } else { "observer" },
            "end": replica.log_end_offset,
            "lag": (replica.log_end_offset >= 0).then(|| (quorum.high_watermark - replica.log_end_offset).max(0)),
            "behind_ms": if is_current { Some(0) } else { ago(replica.last_caught_up_timestamp) },
            "silent_ms": silent_ms,
            "is_responding": is_responding,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_controller_is_not_current_even_if_it_has_every_record() {
        let voter =
            |replica_id, log_end_offset, last_fetch_timestamp, last_caught_up_timestamp| ReplicaState {
                replica_id,
                log_end_offset,
                last_fetch_timestamp,
                last_caught_up_timestamp,
                ..ReplicaState::default()
            };
        let current_voters = vec![
            voter(1, 9, 90_000, 90_000),
            voter(2, 9, 30_000, 30_000),
            voter(3, 7, 50_000, -1),
            voter(4, -1, -1, -1),
        ];
        let quorum =
            ResponsePartitionData { leader_id: 1, high_watermark: 9, current_voters, ..Default::default() };
        let body = to_json(&quorum, &[]);
        let column = |name: &str| (0..4).map(|index| body["members"][index][name].clone()).collect::<Value>();
        assert_eq!(column("is_responding"), json!([true, false, false, false]));
        assert_eq!(column("behind_ms"), json!([0, 60_000, null, null]));
        assert_eq!(column("silent_ms"), json!([0, 60_000, 40_000, null]));
    }
}
