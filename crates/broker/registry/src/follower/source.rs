//! Reads `_schemas-0` like a `read_committed` consumer, from whichever broker has it.

use std::sync::Arc;
use std::time::Duration;

use metadata::TopicImage;
use model::{ApiError, BrokerId, ErrorCode, LeaderEpoch, TopicPartition};
use network::file_work;
use network::peer::PeerPool;
use node::leader_offsets::earliest_offset;
use node::log_tail::{Chunk, FETCH_VERSION, Position, Tail, fetch_request};
use node::topics::SCHEMAS;
use node::{Node, clock};
use protocol::messages::fetch::FetchRequest;
use replication::{FetchIsolation, Partition, Watch, Watching};

const ISOLATION: FetchIsolation = FetchIsolation::TxnCommitted;
/// The same in a Fetch request.
const READ_COMMITTED: i8 = 1;
/// Longest wait for new records.
const WAIT_MS: u16 = 5_000;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug)]
pub(super) struct Source {
    node: Arc<Node>,
    leaders: PeerPool,
}

impl Source {
    pub(super) fn new(node: &Arc<Node>) -> Self {
        Self {
            node: Arc::clone(node),
            leaders: node.live.broker_pool("schema-registry-reader", REQUEST_TIMEOUT),
        }
    }

    /// Reads from the leader. With `may_wait`, it waits a while if there are no new records.
    ///
    /// # Errors
    /// LEADER_NOT_AVAILABLE if there is no leader, or the leader's error.
    pub(super) async fn read_leader(
        &self,
        topic: &TopicImage,
        (leader, epoch): (Option<BrokerId>, LeaderEpoch),
        position: Position,
        may_wait: bool,
    ) -> Result<Tail, ApiError> {
        let leader = leader.ok_or(ErrorCode::LeaderNotAvailable)?;
        if leader == self.node.node_id {
            let partition = self.partition(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
            return Ok(read_led(partition, epoch, position, may_wait).await?);
        }
        let client = self.leaders.broker(&self.node.image(), leader).ok_or(ErrorCode::BrokerNotAvailable)?;
        let request = FetchRequest {
            max_wait_ms: if may_wait { WAIT_MS.into() } else { 0 },
            min_bytes: 1,
            isolation_level: READ_COMMITTED,
            ..fetch_request(topic, vec![position.fetch_partition(0, epoch)])
        };
        let response = client.send(FETCH_VERSION, &request).await;
        let response =
            response.map_err(|error| ApiError::new(ErrorCode::NetworkException, error.to_string()))?;
        let Some(data) = response.responses.into_iter().flat_map(|topic| topic.partitions).next() else {
            // A client that exceeds its quota gets no partitions.
            return Err(match ErrorCode::from_code(response.error_code) {
                ErrorCode::None => ErrorCode::ThrottlingQuotaExceeded.into(),
                error => error.into(),
            });
        };
        match Tail::of_fetch(data)? {
            Tail::OutOfRange(None) => {
                let start =
                    earliest_offset(&client, self.node.node_id, &TopicPartition::new(SCHEMAS, 0)).await?;
                Ok(Tail::OutOfRange(Some(start)))
            }
            tail => Ok(tail),
        }
    }

    /// Reads the records that this broker's replica knows to be committed. Returns `None` if it has no replica, or the
    /// replica does not have the position.
    pub(super) async fn read_replica(&self, topic: &TopicImage, position: Position) -> Option<Chunk> {
        let partition = self.partition(topic)?;
        let tail = file_work::run(move || {
            let read = |position: Position| {
                Tail::of_read(
                    partition.read_replica(position.read_request(LeaderEpoch::NONE, ISOLATION), clock::now()),
                )
            };
            match read(position) {
                // An imported log need not start at 0.
                Ok(Tail::OutOfRange(Some(start))) if position.next.0 == 0 => read(Position::at(start)),
                tail => tail,
            }
        });
        if let Ok(Tail::Batches(chunk)) = tail.await { Some(chunk) } else { None }
    }

    fn partition(&self, topic: &TopicImage) -> Option<Arc<Partition>> {
        self.node.replicas.topic_by_id(topic.id)?.partition(0)
    }
}

/// Reads a partition that this broker leads.
async fn read_led(
    partition: Arc<Partition>,
    epoch: LeaderEpoch,
    position: Position,
    may_wait: bool,
) -> Result<Tail, ErrorCode> {
    let read = || {
        let (partition, request) = (Arc::clone(&partition), position.read_request(epoch, ISOLATION));
        file_work::run(move || Tail::of_read(partition.read(request, clock::now())))
    };
    let watch = Arc::new(Watch::default());
    let watching = Watching::new(&partition, &watch, 0);
    watching.arm(position.next, ISOLATION);
    match read().await? {
        Tail::Batches(chunk) if chunk.is_empty() && may_wait => {
            let is_notified =
                tokio::time::timeout(Duration::from_millis(WAIT_MS.into()), watch.notified()).await.is_ok();
            if is_notified { read().await } else { Ok(Tail::Batches(chunk)) }
        }
        tail => Ok(tail),
    }
}
