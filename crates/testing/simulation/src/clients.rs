//! What the workloads need on top of the `client` crate: retries, and produce and fetch requests that they control in full.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::admin::configs::{self, Resource, ResourceKind};
use client::{AbortedTransactions, ClientError, ClientOptions, Cluster, Target};
use model::{BATCH_HEADER_LEN, BatchBuilder, Batches, BrokerId, ProducerEpoch, ProducerId};
use protocol::diagnostics::DiagnosticsRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{Records, UnknownTags, tags};
use tracing::debug;
use virtual_os::Machine;

use crate::ledger::{Fetched, Seen, Sent, VALUE_LEN_MAX};
use crate::plan::{BROKER_PORT, host};
use crate::random::{millis, one_in, pause, pick, shuffled};
use crate::{alarms, disk};

/// The last versions that name topics.
pub(crate) const PRODUCE_VERSION: i16 = 12;
const FETCH_VERSION: i16 = 12;
/// Short, so that the workloads resume soon after a fault. It is often below a broker's own timeout.
const REQUEST_TIMEOUT_MS: RangeInclusive<u64> = 500..=2_000;

pub(crate) struct Client {
    brokers: Vec<i32>,
    cluster: RefCell<Arc<Cluster>>,
}

impl Client {
    pub(crate) fn new(brokers: &[i32]) -> Self {
        Self {
            brokers: brokers.to_vec(),
            cluster: RefCell::new(connect(brokers, millis(REQUEST_TIMEOUT_MS))),
        }
    }

    pub(crate) fn cluster(&self) -> Arc<Cluster> {
        Arc::clone(&self.cluster.borrow())
    }

    /// Backs off after an error, and drops the connections and metadata.
    pub(crate) async fn recover(&self, operation: &str, error: &ClientError) {
        debug!("{operation} failed: {error}");
        pause(50..=400).await;
        self.cluster.replace(connect(&self.brokers, millis(REQUEST_TIMEOUT_MS)));
    }

    /// Repeats an operation until it succeeds.
    pub(crate) async fn retry<T>(
        &self,
        mut operation: impl AsyncFnMut(&Cluster) -> Result<T, ClientError>,
    ) -> T {
        loop {
            match operation(&self.cluster()).await {
                Ok(value) => return value,
                Err(error) => self.recover("a request", &error).await,
            }
        }
    }
}

pub(crate) fn connect(brokers: &[i32], request_timeout: Duration) -> Arc<Cluster> {
    let bootstrap = shuffled(brokers.iter().map(|id| (host(*id), BROKER_PORT)).collect());
    Arc::new(Cluster::new(ClientOptions { bootstrap, request_timeout, ..ClientOptions::new("", 0) }))
}

pub(crate) fn check(code: i16) -> Result<(), ClientError> {
    ClientError::check(code, None, || "the response".to_owned())
}

/// Returns a broker's metrics, in Prometheus's text format.
pub(crate) async fn metrics(cluster: &Cluster, broker: i32) -> Result<String, ClientError> {
    let request = DiagnosticsRequest { section: "metrics".into(), ..Default::default() };
    let text = cluster.diagnostics(Target::Broker(BrokerId(broker)), &request).await?.unwrap();
    Ok(str::from_utf8(&text).unwrap().to_owned())
}

/// A producer's id and epoch.
pub(crate) type Identity = (i64, i16);

pub(crate) fn new_batch((id, epoch): Identity, sequence: i32) -> BatchBuilder {
    BatchBuilder::new().with_producer(ProducerId(id), ProducerEpoch(epoch), sequence)
}

/// Adds a record. Its id is in a header, because a tombstone has no value.
pub(crate) fn push(batch: &mut BatchBuilder, id: u64, key: u64, is_tombstone: bool, age_ms: i64) -> Sent {
    let value_len =
        (!is_tombstone).then(|| if one_in(30) { VALUE_LEN_MAX } else { rand::random_range(1..300) });
    let (value, timestamp) = (value_len.map(|len| vec![id as u8; len]), client::now_ms() - age_ms);
    batch.push(timestamp, Some(&key.to_be_bytes()), value.as_deref(), &[("id", Some(&id.to_be_bytes()))]);
    Sent { key, value_len, timestamp, transaction: None }
}

pub(crate) fn number(bytes: &[u8]) -> u64 {
    u64::from_be_bytes(bytes.try_into().unwrap_or_else(|_| panic!("a corrupt record has {bytes:?}")))
}

pub(crate) fn produce_request(topic: &str, index: i32, batch: Bytes) -> ProduceRequest {
    let data = PartitionProduceData { index, records: Records::Bytes(batch), ..Default::default() };
    let topic = TopicProduceData { name: topic.into(), partition_data: vec![data], ..Default::default() };
    ProduceRequest { acks: -1, timeout_ms: 1_500, topic_data: vec![topic], ..Default::default() }
}

/// Returns a partition's leader, and keeps its epoch in `latest`. Like real clients, it never returns to an earlier leader.
pub(crate) async fn latest_leader(
    cluster: &Cluster,
    (topic, partition): (&str, i32),
    latest: &mut i32,
) -> Result<BrokerId, ClientError> {
    let leader = cluster.leader(topic, partition).await?;
    let epoch = cluster.topic(topic).await?.partitions[partition as usize].leader_epoch.0;
    if epoch < *latest {
        return Err(ClientError::Invalid(format!("leader epoch {epoch} is out of date")));
    }
    *latest = epoch;
    Ok(leader)
}

/// Returns the offset of the request's only batch.
pub(crate) async fn produce(
    cluster: &Cluster,
    broker: BrokerId,
    version: i16,
    request: &ProduceRequest,
) -> Result<i64, ClientError> {
    let response = cluster.send_at_most(Target::Broker(broker), version, request).await?;
    let partition = &response.responses[0].partition_responses[0];
    ClientError::check(partition.error_code, partition.error_message.as_deref(), || {
        format!("broker {broker}")
    })?;
    Ok(partition.base_offset)
}

/// Reads committed records from a leader or a follower, as a consumer or as a copy does.
pub(crate) async fn fetch(
    cluster: &Cluster,
    broker: BrokerId,
    (topic, partition): (&str, i32),
    from: i64,
) -> Result<Fetched, ClientError> {
    let partition_max_bytes = pick(&[3_000, 1 << 20, 1 << 20]);
    let wanted = FetchPartition { partition, fetch_offset: from, partition_max_bytes, ..Default::default() };
    let is_copy = one_in(2);
    let unknown_tags =
        if is_copy { UnknownTags::of(tags::STORED_BATCHES, &()) } else { UnknownTags::default() };
    let request = FetchRequest { max_wait_ms: 200, unknown_tags, ..Default::default() };
    let data = fetch_partition(cluster, broker, topic, wanted, request).await?;
    let mut aborted = AbortedTransactions::new(data.aborted_transactions.as_deref().unwrap_or_default());
    let mut fetched = Fetched {
        source: broker,
        offsets: from..from,
        records: Vec::new(),
        epoch_ends: BTreeMap::new(),
        log_start_offset: data.log_start_offset,
        last_stable_offset: data.last_stable_offset,
        high_watermark: data.high_watermark,
    };
    let Records::Bytes(bytes) = &data.records else { return Ok(fetched) };
    if bytes.is_empty() && from < data.last_stable_offset {
        // The one exception: after a crash, a replica's high watermark can lie in a gap that compaction has left. Some clients skip
        // whatever an empty response leaves out, so the ledger must find no record there that is still needed.
        let mut stored = disk::stored_batches(broker.0, &format!("{topic}-{partition}"));
        stored.retain(|it| it.records_count > 0 && it.last_offset().0 >= from);
        let is_gap = stored.iter().all(|it| it.last_offset().0 >= data.last_stable_offset);
        assert!(
            is_gap && is_compacted(cluster, topic).await?,
            "{topic}-{partition} on {broker}: nothing at offset {from}: {data:?}"
        );
        fetched.offsets.end = data.last_stable_offset;
    }
    for (header, batch) in Batches::new(bytes).map_while(Result::ok) {
        if let Err(error) = model::batch::check_crc(batch) {
            // The final check of every replica fails unless the damage is repaired by then.
            let log = format!("{topic}-{partition}");
            let is_excused = |machine| alarms::may_serve_damage(machine, &log);
            assert!(Machine::named(&host(broker.0)).is_some_and(is_excused), "{log} on {broker}: {error}");
            return Err(ClientError::Invalid(error.to_string()));
        }
        assert!(
            is_copy || header.records_count > 0,
            "{topic}-{partition} on {broker}: a consumer got {header:?}"
        );
        let is_visible = !aborted.skips(&header, batch);
        fetched.offsets.end = fetched.offsets.end.max(header.next_offset().0);
        fetched.epoch_ends.insert(header.partition_leader_epoch.0, header.next_offset().0);
        let records =
            model::Records::new(&batch[BATCH_HEADER_LEN..], header.records_count).map(Result::unwrap);
        for mut record in records.filter(|_| !header.attributes.is_control()) {
            let offset = header.base_offset.0 + i64::from(record.offset_delta);
            let id = number(record.headers.next().and_then(|(_, value)| value).unwrap_or_default());
            fetched.records.extend((offset >= from).then_some(Seen { offset, id, is_visible }));
        }
    }
    Ok(fetched)
}

async fn is_compacted(cluster: &Cluster, topic: &str) -> Result<bool, ClientError> {
    let described =
        configs::describe(cluster, &[Resource::new(ResourceKind::Topic, topic)], false).await.remove(0).1?;
    let policy = described.iter().find(|it| &*it.name == "cleanup.policy").and_then(|it| it.value.as_deref());
    Ok(policy.is_some_and(|it| it.contains("compact")))
}

/// Fails if the broker would make a replica truncate whose log ends at `end`, with a batch of `epoch`.
pub(crate) async fn check_epoch(
    cluster: &Cluster,
    broker: BrokerId,
    (topic, partition): (&str, i32),
    (epoch, end): (i32, i64),
) -> Result<(), ClientError> {
    let wanted = FetchPartition {
        partition,
        fetch_offset: end,
        last_fetched_epoch: epoch,
        partition_max_bytes: 1,
        ..Default::default()
    };
    let diverging =
        fetch_partition(cluster, broker, topic, wanted, FetchRequest::default()).await?.diverging_epoch;
    if diverging.end_offset < 0 {
        return Ok(());
    }
    Err(ClientError::Invalid(format!(
        "it has a batch of epoch {epoch} up to offset {end}, but reports {diverging:?}"
    )))
}

async fn fetch_partition(
    cluster: &Cluster,
    broker: BrokerId,
    topic: &str,
    wanted: FetchPartition,
    request: FetchRequest,
) -> Result<PartitionData, ClientError> {
    let topics = vec![FetchTopic { topic: topic.into(), partitions: vec![wanted], ..Default::default() }];
    let request = FetchRequest { min_bytes: pick(&[0, 1, 1, 1]), isolation_level: 1, topics, ..request };
    let mut response = cluster.send_at_most(Target::Broker(broker), FETCH_VERSION, &request).await?;
    check(response.error_code)?;
    if response.responses.is_empty() {
        assert!(response.throttle_time_ms > 0, "{topic} on {broker}: {response:?}");
        return Err(ClientError::Invalid("its remote records have not arrived".to_owned()));
    }
    let data = response.responses.remove(0).partitions.remove(0);
    check(data.error_code).map(|()| data)
}
