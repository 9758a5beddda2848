//! The background task that sends heartbeats and detects rebalances.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use model::ErrorCode;
use protocol::messages::heartbeat::HeartbeatRequest;
use tokio::task::JoinHandle;

use super::GroupOptions;
use super::membership::Membership;
use crate::{Cluster, CoordinatorKind};

/// The default of Kafka's `heartbeat.interval.ms`. The interval is a third of the session timeout if that is
/// shorter.
const INTERVAL_MAX: Duration = Duration::from_secs(3);

/// The member's state according to the coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MemberStatus {
    Stable,
    /// The member must rejoin.
    Rebalancing,
    /// The member must rejoin with a new member ID.
    Lost,
}

#[derive(Debug)]
pub(super) struct Heartbeat {
    standing: Arc<AtomicU8>,
    task: JoinHandle<()>,
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Heartbeat {
    pub(super) fn start(cluster: Arc<Cluster>, membership: &Membership, options: &GroupOptions) -> Self {
        let standing = Arc::new(AtomicU8::new(MemberStatus::Stable as u8));
        let request = HeartbeatRequest {
            group_id: options.group.as_str().into(),
            generation_id: membership.generation_id,
            member_id: membership.member_id.clone(),
            group_instance_id: options.instance_id.as_deref().map(Into::into),
            ..HeartbeatRequest::default()
        };
        let interval = INTERVAL_MAX.min(options.session_timeout / 3);
        let (group, seen) = (options.group.clone(), Arc::clone(&standing));
        let task = tokio::spawn(async move {
            loop {
                tokio::time::sleep(interval).await;
                let answer = cluster.send_to_coordinator(CoordinatorKind::Group, &group, &request).await;
                let code = answer.map(|answer| ErrorCode::from_code(answer.error_code));
                let standing = match code {
                    // Keep retrying an unreachable coordinator. The session may expire meanwhile.
                    Ok(ErrorCode::None) | Err(_) => continue,
                    Ok(ErrorCode::RebalanceInProgress) => MemberStatus::Rebalancing,
                    Ok(_) => MemberStatus::Lost,
                };
                seen.store(standing as u8, Ordering::Relaxed);
                if standing == MemberStatus::Lost {
                    return;
                }
            }
        });
        Self { standing, task }
    }

    pub(super) fn standing(&self) -> MemberStatus {
        let seen = self.standing.load(Ordering::Relaxed);
        let all = [MemberStatus::Stable, MemberStatus::Rebalancing];
        all.into_iter().find(|standing| *standing as u8 == seen).unwrap_or(MemberStatus::Lost)
    }
}
