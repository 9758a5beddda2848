//! The task that keeps a member in its share group and receives its assignment.

use std::time::Duration;

use model::{ErrorCode, Uuid, clamp};
use protocol::Str;
use protocol::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::session::Member;
use crate::{ClientError, CoordinatorKind};

const JOINING: i32 = 0;
const LEAVING: i32 = -1;
/// The first interval after joining or subscribing, which doubles up to the coordinator's. A partition is assigned only
/// by a heartbeat that follows the creation of its state, and the usual interval would delay that by five seconds.
const INTERVAL_MIN: Duration = Duration::from_millis(20);
/// The longest interval while the member has no partitions, or the coordinator is unavailable.
const UNASSIGNED_INTERVAL_MAX: Duration = Duration::from_millis(500);
/// How long leaving waits for the coordinator, which also removes the member when its session expires.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The member's partitions, or the error that ended its membership.
type Assignment = Result<Vec<(Uuid, i32)>, ClientError>;

#[derive(Debug)]
pub(super) struct Heartbeat {
    topics: watch::Sender<Vec<Str>>,
    assignment: watch::Receiver<Assignment>,
    task: JoinHandle<()>,
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Heartbeat {
    pub(super) fn start(member: Member, topics: Vec<Str>) -> Self {
        let (topics, subscription) = watch::channel(topics);
        let (assign, assignment) = watch::channel(Ok(Vec::new()));
        let task = tokio::spawn(async move {
            if let Err(error) = run(&member, subscription, &assign).await {
                assign.send_modify(|assignment| *assignment = Err(error));
            }
        });
        Self { topics, assignment, task }
    }

    pub(super) fn subscribe(&self, topics: Vec<Str>) {
        self.topics.send_replace(topics);
    }

    pub(super) fn assignment(&self) -> Assignment {
        self.assignment.borrow().clone()
    }

    pub(super) async fn leave(&self, member: &Member) {
        self.task.abort();
        drop(tokio::time::timeout(LEAVE_TIMEOUT, send(member, LEAVING, None)).await);
    }
}

async fn run(
    member: &Member,
    mut subscription: watch::Receiver<Vec<Str>>,
    assign: &watch::Sender<Assignment>,
) -> Result<(), ClientError> {
    let (mut epoch, mut interval) = (JOINING, INTERVAL_MIN);
    loop {
        // Without the topics, the coordinator sends an assignment only once. A retry within `Cluster::send` would miss it.
        let topics = subscription.borrow_and_update().clone();
        // A coordinator refuses a member that joins without topics.
        let is_premature = epoch == JOINING && topics.is_empty();
        let response = if is_premature { None } else { Some(send(member, epoch, Some(topics)).await) };
        let mut interval_max = UNASSIGNED_INTERVAL_MAX;
        match response {
            None => {}
            Some(Ok(response)) => {
                epoch = response.member_epoch;
                if let Some(assigned) = response.assignment {
                    let all = assigned.topic_partitions.into_iter().flat_map(|topic| {
                        topic.partitions.into_iter().map(move |partition| (topic.topic_id, partition))
                    });
                    assign.send_modify(|assignment| *assignment = Ok(all.collect()));
                }
                let asked = clamp::timeout(response.heartbeat_interval_ms);
                let is_assigned = assign.borrow().as_ref().is_ok_and(|partitions| !partitions.is_empty());
                interval_max = if is_assigned { asked } else { asked.min(interval_max) };
            }
            Some(Err(error)) => match error.code() {
                Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId) => epoch = JOINING,
                None
                | Some(
                    ErrorCode::CoordinatorLoadInProgress
                    | ErrorCode::CoordinatorNotAvailable
                    | ErrorCode::NotCoordinator,
                ) => {}
                Some(_) => return Err(error),
            },
        }
        interval = interval.min(interval_max).max(INTERVAL_MIN);
        tokio::select! {
            () = tokio::time::sleep(interval) => interval *= 2,
            Ok(()) = subscription.changed() => interval = INTERVAL_MIN,
        }
    }
}

async fn send(
    member: &Member,
    member_epoch: i32,
    subscribed_topic_names: Option<Vec<Str>>,
) -> Result<ShareGroupHeartbeatResponse, ClientError> {
    let request = ShareGroupHeartbeatRequest {
        group_id: member.group.clone(),
        member_id: member.id.clone(),
        member_epoch,
        subscribed_topic_names,
        ..ShareGroupHeartbeatRequest::default()
    };
    let response =
        member.cluster.send_to_coordinator(CoordinatorKind::Group, &member.group, &request).await?;
    member.check(response.error_code, response.error_message.as_deref())?;
    Ok(response)
}
