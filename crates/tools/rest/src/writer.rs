//! One caller's producer, and the metadata of the topics that it writes to.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client::{ClientError, Cluster, Producer, ProducerOptions, Topic, Topics};
use model::ErrorCode;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::failure::{Failure, TOPIC_NOT_FOUND};

/// How long a leader waits for the in-sync replicas.
const ACK_TIMEOUT: Duration = Duration::from_secs(10);
/// Ends before a request's deadline, so that the caller learns if nothing was stored.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(25);
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);
const TOPICS_MAX: usize = 4096;

pub(crate) struct Writer {
    cluster: Arc<Cluster>,
    producer: OnceLock<Producer>,
    /// The topics with the times of their last refresh.
    topics: Mutex<HashMap<String, (Arc<Topic>, Instant)>>,
}

impl Writer {
    pub(crate) fn new(cluster: Arc<Cluster>) -> Self {
        Self { cluster, producer: OnceLock::new(), topics: Mutex::default() }
    }

    pub(crate) fn producer(&self) -> &Producer {
        self.producer.get_or_init(|| {
            let options =
                ProducerOptions { delivery_timeout: DELIVERY_TIMEOUT, ..ProducerOptions::default() };
            Producer::multiplexed(Arc::clone(&self.cluster), options, ACK_TIMEOUT)
        })
    }

    /// Returns a topic's metadata, unless it needs a refresh.
    pub(crate) fn cached_topic(&self, name: &str) -> Option<Arc<Topic>> {
        let mut topics = self.topics.lock();
        let (topic, refreshed) = topics.get_mut(name)?;
        is_fresh(refreshed, METADATA_MAX_AGE).then(|| Arc::clone(topic))
    }

    pub(crate) fn forget_topic(&self, name: &str) {
        self.topics.lock().remove(name);
    }

    /// Fetches a topic's metadata. Creates the topic if the brokers and the caller's ACLs allow that.
    pub(crate) async fn load_topic(&self, name: &str) -> Result<Arc<Topic>, Failure> {
        let loaded = match describe(&self.cluster, name).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => self.create(name).await,
            described => described.map(Arc::new).map_err(Failure::from),
        };
        let mut topics = self.topics.lock();
        topics.remove(name);
        if topics.len() >= TOPICS_MAX {
            topics.clear();
        }
        loaded.inspect(|topic| drop(topics.insert(name.to_owned(), (Arc::clone(topic), Instant::now()))))
    }

    async fn create(&self, name: &str) -> Result<Arc<Topic>, Failure> {
        let metadata = self.cluster.metadata_creating(&[name]).await?;
        let reason = match metadata.topics.first().map_or(ErrorCode::UnknownTopicOrPartition, |it| it.error) {
            ErrorCode::None | ErrorCode::LeaderNotAvailable => {
                return Ok(self.cluster.await_topic(name).await?);
            }
            ErrorCode::UnknownTopicOrPartition => "is not created automatically",
            ErrorCode::TopicAuthorizationFailed => "you may not create it",
            code => {
                return Err(ClientError::Refused {
                    code,
                    message: None,
                    what: format!("creating topic {name}"),
                }
                .into());
            }
        };
        Err(Failure::new(404, TOPIC_NOT_FOUND, format!("topic {name} does not exist, and {reason}")))
    }
}

/// Fetches a topic's current metadata, without creating it.
pub(crate) async fn describe(cluster: &Cluster, name: &str) -> Result<Topic, ClientError> {
    let topic = cluster.metadata(Topics::Named(&[name])).await?.topics.pop();
    let topic = topic.ok_or_else(|| ClientError::Invalid(format!("no response for topic {name}")))?;
    ClientError::check(topic.error.code(), None, || format!("topic {name}"))?;
    Ok(topic)
}

/// Returns whether a cache entry may be used. Of the requests that find one just expired, only the first refreshes it.
pub(crate) fn is_fresh(refreshed: &mut Instant, age_max: Duration) -> bool {
    let age = refreshed.elapsed();
    if (age_max..age_max + age_max / 4).contains(&age) {
        *refreshed = Instant::now();
    }
    age < age_max
}
