//! Chooses the replica that serves a consumer with a rack (KIP-392).
//!
//! Only `preferred_read_replica` moves every client. After an error, franz-go, KafkaJS and librdkafka before 2.1 find the leader
//! unchanged, and stay with their follower for minutes.

use model::BrokerId;
use node::clock;
use replication::Partition;

use super::Fetch;
use super::read::ReadOutcome;
use crate::fetch_session::SessionPartition;

/// How long the leader serves a consumer that has ignored a redirect. aiokafka and kafka-python do that if the follower has joined the
/// cluster since their last metadata request, which may be five minutes ago.
const REDIRECT_INTERVAL_MS: i64 = 5_000;

impl Fetch {
    /// Returns the result of `locate`, or another replica for the consumer. The leader names a follower in its rack. A follower that
    /// may get no further records serves those that it has, and then names the leader.
    pub(super) fn locate_or_redirect(
        &self,
        partition: &Partition,
        requested: &mut SessionPartition,
        locate: impl FnOnce() -> ReadOutcome,
    ) -> ReadOutcome {
        let Some(rack) = self.rack.as_deref() else { return locate() };
        let (node, image) = (&self.context.node, self.context.node.image());
        let state =
            image.topic_by_id(partition.topic_id()).and_then(|it| it.partition(partition.id().partition));
        let Some((state, leader)) = state.and_then(|state| Some((state, state.leader?))) else {
            return locate();
        };
        let is_fit = |id| {
            id == leader || state.isr.contains(&id) && image.is_replica_fit(state, id) && !node.is_cut_off()
        };
        if !is_fit(node.node_id) {
            let mut read = match locate() {
                ReadOutcome::Read(read) if read.has_more => return ReadOutcome::Read(read),
                _ => requested.unchanged(),
            };
            read.preferred_read_replica = Some(leader);
            return ReadOutcome::Read(read);
        }
        let now = clock::monotonic();
        if requested.redirected_at.is_some_and(|at| now.ms_since(at) < REDIRECT_INTERVAL_MS) {
            return locate();
        }
        let is_near = |id: BrokerId| {
            image.broker(id).is_some_and(|broker| {
                broker.rack.as_deref() == Some(rack) && broker.endpoint(&self.context.listener_name).is_some()
            })
        };
        let redirect =
            partition.redirect_to_read_replica(requested.params.fetch_offset, |id| is_near(id) && is_fit(id));
        requested.redirected_at = redirect.is_some().then_some(now);
        redirect.map_or_else(locate, ReadOutcome::Read)
    }
}
