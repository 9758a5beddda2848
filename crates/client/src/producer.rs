//! The producer: batches records, preserves their order within each partition, and retries transient
//! failures.
//!
//! ```text
//! send ──record──▶ queues (one for each partition, bounded) ──batches──▶ sender.rs ──Produce──▶ leaders
//!    ◀──Delivery────────────────────────────────────────────── outcome ─────┘
//! ```

mod delivery;
mod identity;
mod partitioner;
mod queues;
mod sender;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::Compression;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::admin::groups::GroupOffset;
use super::{ClientError, Cluster, Topic};
pub use delivery::{Delivered, Delivery, DeliveryStatus};
use identity::Identity;
pub use partitioner::{murmur2, partition_of};
use queues::Queues;

/// Limit on buffered records, in uncompressed bytes. [`Producer::send`] waits while it is reached.
const WAITING_BYTES_MAX: usize = 64 << 20;

/// Backoff before retrying an unreachable cluster.
const PAUSE: Duration = Duration::from_millis(50);

#[derive(Clone, Debug)]
pub struct ProducerOptions {
    /// −1 waits for all in-sync replicas, and 1 for the leader. 0 is sent as 1, so that failures are noticed.
    pub acks: i16,
    pub compression: Compression,
    pub compression_level: Option<i32>,
    /// How long a batch waits for more records.
    pub linger: Duration,
    pub batch_bytes: usize,
    /// Whether a retried batch is written only once. Requires `acks` = −1.
    pub idempotent: bool,
    pub transactional_id: Option<String>,
    pub transaction_timeout: Duration,
    /// Time limit for retrying a record.
    pub delivery_timeout: Duration,
    /// Whether to create missing topics, if the cluster allows it.
    pub creates_topics: bool,
}

impl Default for ProducerOptions {
    fn default() -> Self {
        Self {
            acks: -1,
            compression: Compression::None,
            compression_level: None,
            linger: Duration::ZERO,
            batch_bytes: 512 << 10,
            idempotent: true,
            transactional_id: None,
            transaction_timeout: Duration::from_secs(60),
            delivery_timeout: Duration::from_secs(60),
            creates_topics: false,
        }
    }
}

/// A record to be written.
#[derive(Clone, Debug, Default)]
pub struct NewRecord {
    pub topic: Arc<str>,
    /// With `None`, the partition is derived from the key, or is arbitrary if there is no key.
    pub partition: Option<i32>,
    pub key: Option<Bytes>,
    /// `None` is a tombstone.
    pub value: Option<Bytes>,
    pub headers: Vec<(String, Option<Bytes>)>,
    /// Milliseconds since the epoch. `None` means now.
    pub timestamp: Option<i64>,
}

/// A topic and partition.
type Key = (Arc<str>, i32);

/// A producer, with background tasks on the runtime in which it was created. Dropping it discards unwritten
/// records.
#[derive(Debug)]
pub struct Producer {
    shared: Arc<Shared>,
    sender: JoinHandle<()>,
    metadata_refresh: Option<JoinHandle<()>>,
}

#[derive(Debug)]
struct Shared {
    cluster: Arc<Cluster>,
    options: ProducerOptions,
    /// How long a leader waits for its followers before it answers.
    ack_timeout: Duration,
    /// See [`Producer::multiplexed`].
    is_multiplexed: bool,
    queues: Mutex<Queues>,
    /// Notified when there are batches to send.
    work: Notify,
    /// Notified when a batch was delivered or has failed.
    settled: Notify,
    identity: Identity,
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.sender.abort();
        self.metadata_refresh.iter().for_each(JoinHandle::abort);
    }
}

impl Producer {
    /// Does not connect yet.
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, options: ProducerOptions) -> Self {
        let ack_timeout = cluster.options().request_timeout;
        Self::with_ack_timeout(cluster, options, ack_timeout)
    }

    /// Like [`Self::new`], but leaders wait for their followers up to `ack_timeout` instead of the request timeout.
    #[must_use]
    pub fn with_ack_timeout(cluster: Arc<Cluster>, options: ProducerOptions, ack_timeout: Duration) -> Self {
        Self::start(cluster, options, ack_timeout, false)
    }

    /// Creates a producer whose batches carry the records of independent callers, each of whom uses [`Self::send_group`].
    ///
    /// - A record that a broker rejects fails only its own group.
    /// - Records fail at once if their topic is deleted, and after the delivery timeout even if they were never sent.
    /// - An idle producer sends nothing, so the callers must refresh the topics' metadata.
    #[must_use]
    pub fn multiplexed(cluster: Arc<Cluster>, options: ProducerOptions, ack_timeout: Duration) -> Self {
        Self::start(cluster, options, ack_timeout, true)
    }

    fn start(
        cluster: Arc<Cluster>,
        options: ProducerOptions,
        ack_timeout: Duration,
        is_multiplexed: bool,
    ) -> Self {
        let shared = Arc::new(Shared {
            identity: Identity::new(&options),
            cluster,
            options,
            ack_timeout,
            is_multiplexed,
            queues: Mutex::default(),
            work: Notify::new(),
            settled: Notify::new(),
        });
        let sender = tokio::spawn(sender::run(Arc::clone(&shared)));
        let metadata_refresh =
            (!is_multiplexed).then(|| tokio::spawn(Arc::clone(&shared.cluster).refresh_topics()));
        Self { shared, sender, metadata_refresh }
    }

    /// Sends each record that names no partition to the next one, whatever its key, like Java's `RoundRobinPartitioner`.
    #[must_use]
    pub fn round_robin(self) -> Self {
        self.shared.queues.lock().partitioner.is_round_robin = true;
        self
    }

    /// Selects the partitioner for the keys of later records. The default is Java's.
    pub fn set_partitioner(&self, partitioner: crate::partitioning::Partitioner) {
        self.shared.queues.lock().partitioner.of_keys = partitioner;
    }

    /// Makes the first failed batch [stop](Self::stop) the producer, so that no partition receives records after a gap.
    #[must_use]
    pub fn stopping_on_failure(self) -> Self {
        self.shared.queues.lock().stops_on_failure = true;
        self
    }

    /// Cancels the queued records, and all later ones. Requests that are in flight complete, but are not retried.
    pub fn stop(&self) {
        self.shared.queues.lock().stop();
        self.shared.settled.notify_waiters();
    }

    /// Obtains the producer ID now, instead of with the first record. With a transactional id, this aborts any transaction that an
    /// earlier producer has left open, and fences that producer.
    ///
    /// # Errors
    /// The coordinator is unreachable, or rejects the transactional id or the transaction timeout.
    pub async fn init(&self) -> Result<(), ClientError> {
        self.shared.identity.current(&self.shared.cluster).await.map(drop)
    }

    /// Queues a record. Waits while the buffer is full. Cancel safe: the record is queued only if this returns.
    ///
    /// # Errors
    /// The topic or partition does not exist, or the client is not authorized to see it.
    pub async fn send(&self, record: NewRecord) -> Result<Delivery, ClientError> {
        let shared = &self.shared;
        let known = match shared.cluster.cached_topic(&record.topic) {
            Some(known) => known,
            // Boxed, because this large future would otherwise be moved for every record.
            None => Box::pin(self.topic_with_retries(&record.topic)).await?,
        };
        if let Some(asked) = record.partition.filter(|asked| known.partition(*asked).is_none()) {
            let (topic, count) = (&record.topic, known.partitions.len());
            return Err(ClientError::Invalid(format!("{topic} has no partition {asked}: it has {count}")));
        }
        loop {
            let settled = shared.settled.notified();
            if shared.queues.lock().waiting_bytes() < WAITING_BYTES_MAX {
                break;
            }
            settled.await;
        }
        let delivery = shared.queues.lock().push(&shared.options, &record, &known.partitions);
        shared.work.notify_one();
        Ok(delivery)
    }

    /// Queues records of `topic` without waiting, so the caller must limit the buffered bytes. Records that name a partition must
    /// name an existing one.
    pub fn send_group(&self, topic: &Topic, records: &[NewRecord]) -> Vec<Delivery> {
        let mut queues = self.shared.queues.lock();
        queues.begin_group();
        let push = |record| queues.push(&self.shared.options, record, &topic.partitions);
        let deliveries = records.iter().map(push).collect();
        let has_work = std::mem::take(&mut queues.has_woken_partition);
        drop(queues);
        if has_work {
            self.shared.work.notify_one();
        }
        deliveries
    }

    /// Returns the time for which a quota still keeps brokers from reading this producer's requests.
    #[must_use]
    pub fn throttle_time(&self) -> Option<Duration> {
        let until = self.shared.queues.lock().throttled_until?;
        until.checked_duration_since(Instant::now())
    }

    async fn topic_with_retries(&self, topic: &str) -> Result<Arc<Topic>, ClientError> {
        let deadline = Instant::now() + self.shared.options.delivery_timeout;
        loop {
            match self.topic(topic).await {
                Err(error) if error.is_of_network() && Instant::now() < deadline => {
                    tokio::time::sleep(PAUSE).await;
                }
                known => return known,
            }
        }
    }

    async fn topic(&self, topic: &str) -> Result<Arc<Topic>, ClientError> {
        let cluster = &self.shared.cluster;
        let known = cluster.topic(topic).await;
        let is_missing =
            |error: &ClientError| error.code() == Some(model::ErrorCode::UnknownTopicOrPartition);
        match known {
            Err(error) if self.shared.options.creates_topics && is_missing(&error) => {
                use model::ErrorCode::{InvalidTopicException, PolicyViolation, TopicAuthorizationFailed};
                // Only this response has the refusal. Later ones report the topic as unknown.
                let error = cluster.metadata_creating(&[topic]).await?.topics.first().map(|it| it.error);
                if let Some(code @ (InvalidTopicException | PolicyViolation | TopicAuthorizationFailed)) =
                    error
                {
                    return Err(ClientError::Refused { code, message: None, what: format!("topic {topic}") });
                }
                cluster.await_topic(topic).await
            }
            known => known,
        }
    }

    /// Waits until no record is queued or in flight. Each record's result is in its [`Delivery`].
    pub async fn flush(&self) {
        loop {
            let settled = self.shared.settled.notified();
            if self.shared.queues.lock().flush() {
                return;
            }
            self.shared.work.notify_one();
            settled.await;
        }
    }

    /// Commits offsets of a group without members if, and when, the current transaction commits.
    ///
    /// # Errors
    /// A coordinator refuses, or is unavailable. The transaction must then be aborted.
    pub async fn add_offsets(&self, group: &str, offsets: &[GroupOffset]) -> Result<(), ClientError> {
        self.shared.identity.add_offsets(&self.shared.cluster, group, offsets).await
    }

    /// Commits the current transaction, which began with the first record after the previous one ended.
    ///
    /// # Errors
    /// The commit failed, or its outcome is unknown. Callers must check for failed deliveries before they
    /// commit.
    pub async fn commit_transaction(&self) -> Result<(), ClientError> {
        self.flush().await;
        self.shared.identity.end(&self.shared.cluster, true).await
    }

    /// Like [`Self::commit_transaction`], but aborts, so that `read_committed` consumers never see the
    /// records.
    ///
    /// # Errors
    /// The abort failed. The coordinator aborts the transaction when it times out.
    pub async fn abort_transaction(&self) -> Result<(), ClientError> {
        self.flush().await;
        self.shared.identity.end(&self.shared.cluster, false).await
    }

    /// [Stops](Self::stop) the producer and aborts its transaction, without waiting for requests that are in flight.
    ///
    /// # Errors
    /// See [`Self::abort_transaction`].
    pub async fn abandon_transaction(&self) -> Result<(), ClientError> {
        self.stop();
        self.shared.identity.end(&self.shared.cluster, false).await
    }
}
