//! The Kafka requests that find leaders and jobs.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use client::share::visit_acquired;
use client::{ClientError, Cluster, Record, Topics};
use model::{Batches, BrokerId, Compression, ErrorCode, Offset, clamp};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::share_fetch::{
    FetchPartition, FetchTopic, PartitionData, ShareFetchRequest, ShareFetchResponse,
};
use protocol::receipts::Receipt;
use protocol::{Records, Str, UnknownTags, tags};

use super::acknowledger::{Acknowledger, Outcome, check};
use super::dispatch::{Fetched, JOBS_MAX, Kind, Leadership, Source, is_transient};
use crate::call::RECORD_BYTES;
use crate::failure::{Failure, KAFKA_ERROR};
use crate::resources::{Reservation, Resources};
use crate::shown::{BATCH_BYTES_MAX, EXPANSION_MAX, detach, estimated_bytes};

/// How long a leader holds a watch. A partition that moves meanwhile is noticed when it ends.
const WATCH_TIME: Duration = Duration::from_secs(2);
/// Limit on the batches of one acquisition, except for its first.
const FETCH_BYTES_MAX: usize = 1 << 20;

/// An acquired record.
pub(super) struct Job {
    pub(super) record: Record,
    pub(super) receipt: Receipt,
    pub(super) origin: Arc<Acquisition>,
}

/// What the jobs of one fetch have in common.
pub(super) struct Acquisition {
    pub(super) leader: BrokerId,
    pub(super) lock_ms: i32,
    /// Covers the records and their JSON.
    _memory: Reservation,
}

/// The connections for one group and its topics.
pub(super) struct Fetcher {
    pub(super) cluster: Cluster,
    pub(super) group: Str,
    pub(super) topics: Vec<String>,
    pub(super) resources: Arc<Resources>,
    pub(super) acknowledger: Arc<Acknowledger>,
}

/// The contents of a response.
#[derive(Default)]
struct Decoded {
    jobs: Vec<(Record, Receipt)>,
    /// The estimated memory of the jobs.
    bytes: usize,
    /// Acquired offsets that no caller can get.
    others: Vec<(Receipt, Outcome)>,
    has_jobs: bool,
    failure: Option<Failure>,
}

impl Fetcher {
    pub(super) async fn leadership(&self) -> Result<Leadership, Failure> {
        self.check_group().await?;
        let names: Vec<&str> = self.topics.iter().map(String::as_str).collect();
        let mut leadership = Leadership::default();
        for topic in self.cluster.metadata(Topics::Named(&names)).await?.topics {
            ClientError::check(topic.error.code(), None, || format!("topic {}", topic.name))?;
            let mut by_leader: BTreeMap<BrokerId, Vec<i32>> = BTreeMap::new();
            for partition in &topic.partitions {
                if let Some(leader) = partition.leader {
                    by_leader.entry(leader).or_default().push(partition.index);
                } else if leadership.offline.is_none() {
                    let message = format!("partition {}-{} has no leader", topic.name, partition.index);
                    leadership.offline = Some(Failure::unavailable(message));
                }
            }
            for (leader, partitions) in by_leader {
                let source = Source { topic: Arc::from(&*topic.name), topic_id: topic.id, partitions };
                leadership.sources.entry(leader).or_default().push(source);
            }
        }
        Ok(leadership)
    }

    /// Fails if the caller is denied Describe on the group, which stops a Kafka client before it fetches.
    async fn check_group(&self) -> Result<(), ClientError> {
        let request = FindCoordinatorRequest {
            coordinator_keys: vec![self.group.clone()],
            ..FindCoordinatorRequest::default()
        };
        let denied = ErrorCode::GroupAuthorizationFailed.code();
        if self.cluster.send_any(&request).await?.coordinators.iter().any(|it| it.error_code == denied) {
            return ClientError::check(denied, None, || format!("queue {}", self.group));
        }
        Ok(())
    }

    pub(super) async fn fetch(
        &self,
        leader: BrokerId,
        sources: Arc<[Source]>,
        kind: Kind,
    ) -> Result<Fetched<Job>, Failure> {
        let mut request = self.request(&sources);
        let mut memory = Reservation::default();
        let response = match kind {
            Kind::Acquire(jobs_max) => {
                memory = self.resources.reserve(FETCH_BYTES_MAX).await?;
                request.max_records = clamp::count_i32(jobs_max);
                self.cluster.send_to(leader, &request).await?
            }
            Kind::Probe => self.cluster.send_to(leader, &request).await?,
            Kind::Watch => {
                request.max_wait_ms = clamp::millis_i32(WATCH_TIME);
                self.cluster.send_waiting(leader, &request, WATCH_TIME).await?
            }
        };
        check(response.error_code, response.error_message.as_deref(), || format!("queue {}", self.group))?;
        let lock_ms = response.acquisition_lock_timeout_ms;
        let cost_bytes = decoding_cost_bytes(&response);
        let decoded = self.resources.convert(cost_bytes, move || Decoded::new(response, &sources)).await?;
        let Decoded { jobs, bytes, others, has_jobs, failure } = decoded;
        self.acknowledger.send_later(&self.group, leader, others);
        self.resources.resize(&mut memory, (1 + EXPANSION_MAX) * bytes, bytes).await?;
        let origin = Arc::new(Acquisition { leader, lock_ms, _memory: memory });
        let job = |(record, receipt)| Job { record, receipt, origin: Arc::clone(&origin) };
        Ok(Fetched { jobs: jobs.into_iter().map(job).collect(), has_jobs, failure })
    }

    fn request(&self, sources: &[Source]) -> ShareFetchRequest {
        let partition = |index: &i32| FetchPartition { partition_index: *index, ..FetchPartition::default() };
        let topics = sources.iter().map(|source| FetchTopic {
            topic_id: source.topic_id,
            partitions: source.partitions.iter().map(partition).collect(),
            ..FetchTopic::default()
        });
        ShareFetchRequest {
            group_id: Some(self.group.clone()),
            max_bytes: clamp::count_i32(FETCH_BYTES_MAX),
            topics: topics.collect(),
            unknown_tags: UnknownTags::of(tags::STATELESS, &()),
            ..ShareFetchRequest::default()
        }
    }
}

/// Returns jobs that no caller will get, so that they neither use up a delivery nor wait for their locks to expire.
pub(super) fn release(acknowledger: &Arc<Acknowledger>, group: &Str, jobs: &[Job]) {
    if let Some(first) = jobs.first() {
        let receipts = jobs.iter().map(|job| (job.receipt, Outcome::Cancel)).collect();
        acknowledger.send_later(group, first.origin.leader, receipts);
    }
}

impl Decoded {
    fn new(response: ShareFetchResponse, sources: &[Source]) -> Self {
        let mut decoded = Self::default();
        for topic in response.responses {
            let Some(source) = sources.iter().find(|source| source.topic_id == topic.topic_id) else {
                continue;
            };
            for data in topic.partitions {
                if let Err(failure) = decoded.add(source, data)
                    && decoded.failure.as_ref().is_none_or(is_transient)
                {
                    decoded.failure = Some(failure);
                }
            }
        }
        if response.throttle_time_ms > 0 && !decoded.has_jobs {
            decoded
                .failure
                .get_or_insert_with(|| Failure::throttled(clamp::timeout(response.throttle_time_ms)));
        }
        decoded
    }

    fn add(&mut self, source: &Source, mut data: PartitionData) -> Result<(), Failure> {
        let partition = data.partition_index;
        let place = || format!("partition {}-{partition}", source.topic);
        check(data.error_code, data.error_message.as_deref(), place)?;
        self.has_jobs |= data.unknown_tags.has(tags::HAS_JOBS) || !data.acquired_records.is_empty();
        let Some(delivery) = data.unknown_tags.read(tags::DELIVERY) else { return Ok(()) };
        data.acquired_records.sort_by_key(|range| range.first_offset);
        let mut records = Vec::new();
        let visited = visit_acquired(&source.topic, &data, BATCH_BYTES_MAX, |record| {
            // Only batches that compress very well reach this.
            if self.bytes > BATCH_BYTES_MAX {
                return ControlFlow::Break(());
            }
            self.bytes += estimated_bytes(&record) + RECORD_BYTES;
            records.push(detach(record));
            ControlFlow::Continue(())
        });
        let end = *visited.as_ref().unwrap_or(&0);
        let mut records = records.into_iter().peekable();
        let offsets = data.acquired_records.iter().flat_map(|range| {
            (range.first_offset..=range.last_offset).map(|offset| (offset, range.delivery_count))
        });
        for (offset, delivery_count) in offsets.take(JOBS_MAX) {
            let topic_id = source.topic_id;
            let receipt = Receipt { topic_id, partition, offset: Offset(offset), delivery_count, delivery };
            match records.next_if(|record| record.offset == offset) {
                Some(record) => self.jobs.push((record, receipt)),
                None if offset < end => self.others.push((receipt, Outcome::Gap)),
                None if visited.is_ok() => self.others.push((receipt, Outcome::Cancel)),
                // The lock of an unreadable job expires, so that a Kafka client has time to take it instead.
                None => {}
            }
        }
        visited.map(drop).map_err(|error| Failure::new(500, KAFKA_ERROR, error.to_string()))
    }
}

/// Returns the size of the batches, or the most if one is compressed.
fn decoding_cost_bytes(response: &ShareFetchResponse) -> usize {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let costs = partitions.map(|data| {
        let Records::Bytes(bytes) = &data.records else { return 0 };
        let mut codecs = Batches::new(bytes).flatten().map(|(header, _)| header.attributes.compression());
        if codecs.all(|codec| matches!(codec, Ok(Compression::None))) { bytes.len() } else { usize::MAX }
    });
    costs.fold(0, usize::saturating_add)
}
