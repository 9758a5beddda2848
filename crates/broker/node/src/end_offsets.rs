//! Looks up the start and end offsets of partitions, whichever broker leads them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use config::keys;
use futures_util::future::{join, join_all};
use model::{BrokerId, ErrorCode, LeaderEpoch, Offset, TopicPartition};
use network::peer::PeerPool;
use protocol::Str;
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use replication::{FetchIsolation, ReplicaManager};

use crate::clock;
use crate::live_configs::LiveConfigs;

const LIST_OFFSETS_VERSION: i16 = 7;
/// ListOffsets timestamp that requests the latest offset.
const LATEST: i64 = -1;
/// ListOffsets timestamp that requests the log start offset.
const EARLIEST: i64 = -2;
/// ListOffsets replica id of a consumer, which sees only committed records.
const CONSUMER: i32 = -1;

/// Connections to the leaders of partitions.
#[derive(Debug)]
pub struct EndOffsets {
    live: Arc<LiveConfigs>,
    replicas: Arc<ReplicaManager>,
    leaders: PeerPool,
}

/// End offsets by partition. Partitions without a response are omitted.
pub type Ends = BTreeMap<TopicPartition, Result<Offset, ErrorCode>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bound {
    Start,
    End(FetchIsolation),
}

impl EndOffsets {
    #[must_use]
    pub fn new(live: &Arc<LiveConfigs>, replicas: &Arc<ReplicaManager>) -> Self {
        let timeout = live.config.get_duration(keys::REQUEST_TIMEOUT_MS);
        let leaders = live.broker_pool("end-offsets", timeout);
        Self { live: Arc::clone(live), replicas: Arc::clone(replicas), leaders }
    }

    /// Returns the partitions' high watermarks, with one request per leader.
    pub async fn get(&self, partitions: Vec<TopicPartition>) -> Ends {
        self.visible(partitions, Bound::End(FetchIsolation::HighWatermark)).await
    }

    /// Like [`Self::get`], for the last stable offsets.
    pub async fn stable(&self, partitions: Vec<TopicPartition>) -> Ends {
        self.visible(partitions, Bound::End(FetchIsolation::TxnCommitted)).await
    }

    /// Like [`Self::get`], for the offsets from the log start offset to the high watermark.
    pub async fn ranges(
        &self,
        partitions: Vec<TopicPartition>,
    ) -> BTreeMap<TopicPartition, Result<Range<Offset>, ErrorCode>> {
        let (starts, ends) = join(self.visible(partitions.clone(), Bound::Start), self.get(partitions)).await;
        let ranges = ends.into_iter().filter_map(|(id, end)| {
            let range = starts.get(&id)?.and_then(|start| Ok(start..end?));
            Some((id, range))
        });
        ranges.collect()
    }

    async fn visible(&self, partitions: Vec<TopicPartition>, bound: Bound) -> Ends {
        let image = self.live.image();
        let mut ends = Ends::new();
        let mut by_leader: BTreeMap<BrokerId, Vec<TopicPartition>> = BTreeMap::new();
        for id in partitions {
            let leader = image.topic(&id.topic).and_then(|topic| topic.partition(id.partition)?.leader);
            match leader {
                Some(leader) if leader == self.replicas.host().node_id => {
                    let end = self.local_offset(&id, bound);
                    ends.insert(id, end);
                }
                Some(leader) => by_leader.entry(leader).or_default().push(id),
                None => drop(ends.insert(id, Err(ErrorCode::LeaderNotAvailable))),
            }
        }
        let requested =
            by_leader.into_iter().map(|(leader, partitions)| self.query_leader(leader, partitions, bound));
        ends.extend(join_all(requested).await.into_iter().flatten());
        ends
    }

    fn local_offset(&self, id: &TopicPartition, bound: Bound) -> Result<Offset, ErrorCode> {
        let topic = self.replicas.topic(&id.topic);
        let partition = topic.and_then(|topic| topic.partition(id.partition));
        let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let offsets = partition.offsets(LeaderEpoch::NONE, clock::now());
        let offset = offsets.and_then(|offsets| match bound {
            Bound::Start => Ok(offsets.log_start_offset),
            Bound::End(isolation) => offsets.known_upper_bound(isolation),
        });
        offset.map_err(|error| error.error_code())
    }

    async fn query_leader(&self, leader: BrokerId, partitions: Vec<TopicPartition>, bound: Bound) -> Ends {
        let mut topics: BTreeMap<Str, Vec<ListOffsetsPartition>> = BTreeMap::new();
        for id in &partitions {
            topics.entry(Str::from(&*id.topic)).or_default().push(ListOffsetsPartition {
                partition_index: id.partition,
                current_leader_epoch: LeaderEpoch::NONE.0,
                timestamp: if bound == Bound::Start { EARLIEST } else { LATEST },
                ..ListOffsetsPartition::default()
            });
        }
        let topic = |(name, partitions)| ListOffsetsTopic { name, partitions, ..ListOffsetsTopic::default() };
        let request = ListOffsetsRequest {
            replica_id: CONSUMER,
            isolation_level: i8::from(bound == Bound::End(FetchIsolation::TxnCommitted)),
            topics: topics.into_iter().map(topic).collect(),
            ..ListOffsetsRequest::default()
        };
        let answered = match self.leaders.broker(&self.live.image(), leader) {
            Some(client) => client.send(LIST_OFFSETS_VERSION, &request).await.ok(),
            None => None,
        };
        let Some(answered) = answered else {
            return partitions.into_iter().map(|id| (id, Err(ErrorCode::NetworkException))).collect();
        };
        let topics = answered.topics.into_iter().flat_map(|topic| {
            let topic_name: Arc<str> = Arc::from(&*topic.name);
            topic.partitions.into_iter().map(move |partition| {
                let id = TopicPartition { topic: topic_name.clone(), partition: partition.partition_index };
                let end = match ErrorCode::from_code(partition.error_code) {
                    ErrorCode::None => Ok(Offset(partition.offset)),
                    error => Err(error),
                };
                (id, end)
            })
        });
        topics.collect()
    }
}
