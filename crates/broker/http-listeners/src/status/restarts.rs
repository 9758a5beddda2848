//! The checks that make a rolling restart safe: `/caught-up` and `/safe-to-stop`.
//!
//! Both begin by asking the active controller for its high watermark and applying the metadata up to it, so a stale image cannot
//! pass. Callers need no credentials, so concurrent requests share one evaluation, and evaluations are spaced apart.

mod partitions;
mod peers;
mod shared;
mod verdict;
mod voters;

use std::sync::Arc;
use std::time::Duration;

use config::keys;
use metadata::{MetadataImage, NodeState, TopicImage};
use network::file_work;
use node::Node;
use node::newest_image::synchronize;
use supervisor::Task;

use peers::Peers;
use shared::SharedCheck;
use verdict::Message;
pub(super) use verdict::Verdict;
use voters::Vote;

/// Timeout for the active controller's response, and again for its metadata to arrive.
const SYNC_TIMEOUT: Duration = Duration::from_secs(1);
/// Longest wait for the other voters' next heartbeats.
const HEARTBEAT_WAIT_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct RestartChecks {
    caught_up: SharedCheck,
    without_quorum: SharedCheck,
    safe_to_stop: SharedCheck,
    peers: Peers,
}

impl RestartChecks {
    /// Checks that a ready node provides all the redundancy that is expected of it.
    pub(super) async fn caught_up(&self, node: &Arc<Node>) -> Arc<Verdict> {
        self.caught_up.run(async { caught_up(node).await.unwrap_or_else(Verdict::refusal) }).await
    }

    /// Like [`Self::caught_up`], but judges a broker by its last metadata while the cluster has no active controller. It still
    /// serves clients then, and a failed readiness probe would take it out of their load balancer.
    pub(super) async fn caught_up_or_without_quorum(&self, node: &Arc<Node>) -> Arc<Verdict> {
        let evaluation = async {
            let Err(error) = synchronize(node, SYNC_TIMEOUT).await else {
                return applied_verdict(node).await;
            };
            if !node.is_broker() || !node.is_registered() || self.peers.any_has_controller(node).await {
                return Err(unconfirmed(&error));
            }
            let mut verdict = applied_verdict(node).await?;
            verdict.warnings.push(unconfirmed(&error));
            Ok(verdict)
        };
        self.without_quorum.run(async { evaluation.await.unwrap_or_else(Verdict::refusal) }).await
    }

    /// Checks that the partitions and the quorum stay available without this node.
    pub(super) async fn safe_to_stop(&self, node: &Arc<Node>) -> Arc<Verdict> {
        self.safe_to_stop
            .run(async { safe_to_stop(node, &self.peers).await.unwrap_or_else(Verdict::refusal) })
            .await
    }
}

async fn caught_up(node: &Arc<Node>) -> Result<Verdict, Message> {
    synchronize(node, SYNC_TIMEOUT).await.map_err(|error| unconfirmed(&error))?;
    applied_verdict(node).await
}

/// Returns whether the node is caught up according to the metadata that it has applied.
async fn applied_verdict(node: &Arc<Node>) -> Result<Verdict, Message> {
    let (image, me) = (node.live.applied_image(), node.node_id);
    if image.broker(me).is_some_and(|broker| node.is_broker() && broker.in_controlled_shutdown) {
        return Err(Message::new("the broker is stopping"));
    }
    let vote = vote(node, &image);
    let mut verdict = scan(move || partitions::caught_up(&image, me)).await?;
    voters::caught_up(vote, &mut verdict);
    Ok(verdict)
}

async fn safe_to_stop(node: &Arc<Node>, peers: &Peers) -> Result<Verdict, Message> {
    // The leader sends ten heartbeats per fetch timeout. Counting only the responses to the next four excludes a voter that has
    // just stopped, and that the leader has not missed yet.
    let fetch_timeout_ms = node.config.get_int(keys::CONTROLLER_QUORUM_FETCH_TIMEOUT_MS).unsigned_abs();
    let window = Duration::from_millis(fetch_timeout_ms.max(200).into()) * 4 / 10;
    let is_voter = vote(node, &node.image()) == Vote::Held;
    if is_voter && !node.controller.is_alone() {
        tokio::time::sleep(window.min(HEARTBEAT_WAIT_MAX)).await;
    }
    let quorum = synchronize(node, SYNC_TIMEOUT).await.map_err(|error| unconfirmed(&error))?;
    let (image, me) = (node.live.applied_image(), node.node_id);
    let cut_off = peers.cut_off(node, scan(move || partitions::in_sync_peers(&image, me)).await?).await;
    let node = Arc::clone(node);
    scan(move || {
        let image = node.live.applied_image();
        let min_isr = |topic: &TopicImage| {
            let config = node.replicas.topic_by_id(topic.id).map(|topic| topic.config());
            config.map_or(metadata::MinIsr::Fixed(1), |config| config.min_insync_replicas)
        };
        let mut verdict = partitions::safe_to_stop(&image, node.node_id, &cut_off, min_isr);
        if is_voter {
            voters::safe_to_stop(&quorum, &image, node.node_id, window, &mut verdict);
        }
        verdict
    })
    .await
}

fn unconfirmed(error: &model::ApiError) -> Message {
    Message::new("failed to confirm with the active controller that the metadata is current")
        .with_detail(error)
}

/// Runs a pass over all partitions on a blocking thread.
async fn scan<T: Send + 'static>(pass: impl FnOnce() -> T + Send + 'static) -> Result<T, Message> {
    file_work::begin(Task::isolated("restart-check"), pass)
        .await
        .map_err(|error| Message::new("failed to check the partitions").with_detail(error))
}

fn vote(node: &Node, image: &MetadataImage) -> Vote {
    let Some(me) = node.controller.as_voter() else { return Vote::NotNeeded };
    let voters = node.controller.voters();
    let with_own_id = voters.iter().find(|voter| voter.id == me.id);
    let joins =
        node.config.get_bool(keys::CONTROLLER_QUORUM_AUTO_JOIN_ENABLE) && node.controller.kraft_version() > 0;
    let is_listed = node.config.quorum_voters().iter().any(|voter| voter.id == me.id);
    let is_leaving = matches!(
        image.node_state(me.id),
        Some(NodeState::Decommissioning { .. } | NodeState::Decommissioned { .. })
    );
    match with_own_id {
        Some(voter) if voter.directory_id == me.directory_id => Vote::Held,
        _ if is_leaving => Vote::NotNeeded,
        None if !joins && !is_listed => Vote::Observer,
        _ => Vote::Pending,
    }
}
