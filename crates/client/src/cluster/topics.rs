//! The cache of topic metadata and partition leaders.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode, Uuid};
use tokio::time::Instant;

use super::{BACKOFF, Cluster, PAUSE, PAUSE_MAX, State};
use crate::ClientError;
use crate::metadata::{Topic, Topics};

impl State {
    /// Returns the id to which `name` is pinned, if `topic` has another one.
    fn conflicting_pin(&self, name: &str, topic: &Topic) -> Option<Uuid> {
        self.pinned_ids.get(name).copied().filter(|pinned| *pinned != topic.id && !topic.id.is_zero())
    }
}

impl Cluster {
    /// Sets how often producers and group members check for new partitions and topics (`metadata.max.age.ms`). The default is
    /// five seconds.
    #[must_use]
    pub fn with_metadata_max_age(self, max_age: Duration) -> Self {
        Self { metadata_max_age: max_age.max(PAUSE), ..self }
    }

    /// Fetches the cached topics again whenever they reach their maximum age. Never returns.
    pub(crate) async fn refresh_topics(self: Arc<Self>) {
        loop {
            tokio::time::sleep(self.metadata_max_age).await;
            let cached: Vec<String> = self.state.lock().topics.keys().cloned().collect();
            let names: Vec<&str> = cached.iter().map(String::as_str).collect();
            // The cached metadata stays in use meanwhile.
            while !names.is_empty() && self.metadata(Topics::Named(&names)).await.is_err() {
                tokio::time::sleep(PAUSE_MAX).await;
            }
        }
    }

    /// Returns a topic's metadata, from the cache if possible.
    ///
    /// # Errors
    /// The topic does not exist, the client is not authorized to see it, or its id is not the [pinned](Self::pin_topic) one.
    pub async fn topic(&self, name: &str) -> Result<Arc<Topic>, ClientError> {
        let topic = self.topic_by_name(name).await?;
        let Some(pinned) = self.state.lock().conflicting_pin(name, &topic) else { return Ok(topic) };
        let cluster = self.options.bootstrap.first().map(|(host, port)| format!(" at {host}:{port}"));
        Err(ClientError::Refused {
            code: ErrorCode::InconsistentTopicId,
            message: Some(format!(
                "it was deleted and recreated: its id was {pinned} and is now {}",
                topic.id
            )),
            what: format!("topic {name}{}", cluster.unwrap_or_default()),
        })
    }

    /// Fetches the metadata of those `names` that are not cached, so that [`Self::topic`] needs no request for each. Returns
    /// the error of each topic that could not be loaded.
    pub async fn load_topics(&self, names: &[&str]) -> HashMap<String, ClientError> {
        let missing: Vec<&str> = {
            let state = self.state.lock();
            let missing = names.iter().copied().filter(|name| !state.topics.contains_key(*name));
            missing.collect::<BTreeSet<_>>().into_iter().collect()
        };
        if missing.is_empty() {
            return HashMap::new();
        }
        match self.metadata(Topics::Named(&missing)).await {
            Ok(metadata) => {
                let errors = metadata.topics.iter().filter_map(|topic| {
                    let checked =
                        ClientError::check(topic.error.code(), None, || format!("topic {}", topic.name));
                    Some((topic.name.to_string(), checked.err()?))
                });
                errors.collect()
            }
            Err(error) => missing.iter().map(|name| ((*name).to_owned(), error.clone())).collect(),
        }
    }

    /// Caches topics from a response for [`Topics::All`], which [`Self::metadata`] does not do because most callers use few of them.
    pub fn cache_topics(&self, topics: &[Topic]) {
        let valid = topics.iter().filter(|topic| topic.error == ErrorCode::None);
        self.state.lock().topics.extend(valid.map(|topic| (topic.name.to_string(), Arc::new(topic.clone()))));
    }

    /// Binds `name` to a topic id. If the topic is deleted and recreated, looking it up fails with `INCONSISTENT_TOPIC_ID`, so readers and
    /// writers do not continue with the new one. The first id stays; the zero id of a broker before Kafka 2.8 is ignored.
    pub fn pin_topic(&self, name: &str, id: Uuid) {
        if !id.is_zero() {
            self.state.lock().pinned_ids.entry(name.to_owned()).or_insert(id);
        }
    }

    pub(crate) fn pinned_id(&self, name: &str) -> Option<Uuid> {
        self.state.lock().pinned_ids.get(name).copied()
    }

    /// Returns the topic if [`Self::topic`] would return it without a request.
    pub(crate) fn cached_topic(&self, name: &str) -> Option<Arc<Topic>> {
        let state = self.state.lock();
        let topic = state.topics.get(name)?;
        state.conflicting_pin(name, topic).is_none().then(|| Arc::clone(topic))
    }

    async fn topic_by_name(&self, name: &str) -> Result<Arc<Topic>, ClientError> {
        if let Some(known) = self.state.lock().topics.get(name) {
            return Ok(Arc::clone(known));
        }
        let metadata = self.metadata(Topics::Named(&[name])).await?;
        let topic = metadata.topics.into_iter().next();
        let topic = topic.ok_or_else(|| ClientError::Invalid(format!("no response for topic {name}")))?;
        ClientError::check(topic.error.code(), None, || format!("topic {name}"))?;
        Ok(Arc::new(topic))
    }

    /// Waits up to the request timeout for a topic that is being created.
    ///
    /// # Errors
    /// See [`Self::topic`].
    pub async fn await_topic(&self, name: &str) -> Result<Arc<Topic>, ClientError> {
        let deadline = Instant::now() + self.options.request_timeout;
        loop {
            match self.topic(name).await {
                Err(error)
                    if matches!(
                        error.code(),
                        Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::LeaderNotAvailable)
                    ) && Instant::now() < deadline =>
                {
                    tokio::time::sleep(PAUSE).await;
                }
                found => return found,
            }
        }
    }

    /// Waits up to the request timeout for a topic to have at least `count` partitions.
    ///
    /// # Errors
    /// See [`Self::topic`].
    pub async fn await_partitions(&self, name: &str, count: usize) -> Result<(), ClientError> {
        let deadline = Instant::now() + self.options.request_timeout;
        loop {
            self.forget_topic(name);
            if self.topic(name).await?.partitions.len() >= count || Instant::now() >= deadline {
                return Ok(());
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Returns a topic's cached metadata.
    pub(crate) fn known_topic(&self, name: &str) -> Option<Arc<Topic>> {
        self.state.lock().topics.get(name).cloned()
    }

    /// Returns the partition's leader according to the cached metadata.
    pub(crate) fn known_leader(&self, topic: &str, partition: i32) -> Option<BrokerId> {
        let state = self.state.lock();
        state.topics.get(topic)?.partition(partition)?.leader
    }

    /// Drops a topic's cached metadata, so that the next use fetches it again.
    pub fn forget_topic(&self, name: &str) {
        self.state.lock().topics.remove(name);
    }

    /// Returns a partition's leader, waiting up to the request timeout for one to be elected.
    ///
    /// # Errors
    /// There is no such partition, or it has no leader.
    pub async fn leader(&self, topic: &str, partition: i32) -> Result<BrokerId, ClientError> {
        let deadline = Instant::now() + self.options.request_timeout;
        let mut backoff = BACKOFF;
        loop {
            match self.current_leader(topic, partition).await {
                Err(error)
                    if error.code() == Some(ErrorCode::LeaderNotAvailable) && Instant::now() < deadline => {}
                found => return found,
            }
            self.forget_topic(topic);
            tokio::time::sleep_until(deadline.min(Instant::now() + backoff.next_pause())).await;
        }
    }

    /// Like [`Self::leader`], but fails at once with `LEADER_NOT_AVAILABLE` if the partition has none.
    pub(crate) async fn current_leader(&self, topic: &str, partition: i32) -> Result<BrokerId, ClientError> {
        let known = self.topic(topic).await?;
        let refused = |code, message| ClientError::Refused {
            code,
            message,
            what: format!("partition {topic}-{partition}"),
        };
        let found = known.partition(partition).ok_or_else(|| {
            let message = format!("the topic has {} partitions", known.partitions.len());
            refused(ErrorCode::UnknownTopicOrPartition, Some(message))
        })?;
        found.leader.ok_or_else(|| refused(ErrorCode::LeaderNotAvailable, None))
    }
}
