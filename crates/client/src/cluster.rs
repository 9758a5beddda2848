//! A client's view of a cluster. Routes each request to the right broker.

mod node;
mod question;

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode, Uuid};
use parking_lot::Mutex;
use protocol::Request;
use protocol::messages::api_versions::ApiVersionsResponse;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use tokio::time::Instant;

use super::metadata::{Metadata, Topic, Topics};
use super::{ClientError, ClientOptions};

pub(crate) use node::Lane;
use node::Node;
use question::{Asked, Question};

/// Initial backoff between retries after a transient error.
const PAUSE: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// A cluster handle that connects on demand and caches metadata. Cheap to share behind an `Arc`.
#[derive(Debug)]
pub struct Cluster {
    options: ClientOptions,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The bootstrap servers, starting with the one that responded last.
    bootstrap: Vec<Arc<Node>>,
    brokers: HashMap<BrokerId, Arc<Node>>,
    controller: Option<BrokerId>,
    coordinators: HashMap<(CoordinatorKind, String), BrokerId>,
    topics: HashMap<String, Arc<Topic>>,
    /// See [`Cluster::pin_topic`].
    pinned_ids: HashMap<String, Uuid>,
}

/// The type of a coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CoordinatorKind {
    Group = 0,
    Transaction = 1,
    /// The key is `group:topic id:partition`.
    Share = 2,
}

/// The destination of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target<'a> {
    Any,
    Controller,
    Broker(BrokerId),
    Coordinator(CoordinatorKind, &'a str),
}

/// Options for sending one request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Way {
    pub(crate) version_max: i16,
    pub(crate) lane: Lane,
    pub(crate) timeout: Duration,
}

impl Cluster {
    /// Does not connect yet.
    #[must_use]
    pub fn new(options: ClientOptions) -> Self {
        let bootstrap =
            options.bootstrap.iter().map(|(host, port)| Arc::new(Node::new(&options, host, *port)));
        let state = State { bootstrap: bootstrap.collect(), ..State::default() };
        Self { options, state: Mutex::new(state) }
    }

    #[must_use]
    pub fn options(&self) -> &ClientOptions {
        &self.options
    }

    /// Fetches metadata. Missing topics are not created, and appear in the result with an error code.
    ///
    /// # Errors
    /// No broker responds.
    pub async fn metadata(&self, topics: Topics<'_>) -> Result<Metadata, ClientError> {
        self.ask_metadata(topics, false).await
    }

    /// Like [`Self::metadata`], but creates missing topics if the cluster allows it
    /// (`auto.create.topics.enable`).
    ///
    /// # Errors
    /// No broker responds.
    pub async fn metadata_creating(&self, topics: &[&str]) -> Result<Metadata, ClientError> {
        self.ask_metadata(Topics::Named(topics), true).await
    }

    async fn ask_metadata(&self, topics: Topics<'_>, may_create: bool) -> Result<Metadata, ClientError> {
        let metadata: Metadata = self.send_any(&topics.request(may_create)).await?.into();
        self.learn(&metadata, matches!(topics, Topics::Named(_)));
        Ok(metadata)
    }

    fn learn(&self, metadata: &Metadata, keeps_topics: bool) {
        let mut state = self.state.lock();
        state.controller = metadata.controller;
        let mut brokers = HashMap::new();
        for broker in &metadata.brokers {
            let known = state.brokers.get(&broker.id).into_iter().chain(&state.bootstrap);
            let known = known.into_iter().find(|node| node.is_at(&broker.host, broker.port));
            let node = known
                .map_or_else(|| Arc::new(Node::new(&self.options, &broker.host, broker.port)), Arc::clone);
            brokers.insert(broker.id, node);
        }
        state.brokers = brokers;
        if keeps_topics {
            for topic in &metadata.topics {
                if topic.error == ErrorCode::None {
                    state.topics.insert(topic.name.to_string(), Arc::new(topic.clone()));
                } else {
                    state.topics.remove(&*topic.name);
                }
            }
        }
    }

    /// Sends a request to any reachable broker.
    ///
    /// # Errors
    /// No broker responds, or the broker does not support the API.
    pub async fn send_any<Q: Request>(&self, request: &Q) -> Result<Q::Response, ClientError> {
        self.send(Target::Any, request).await
    }

    /// # Errors
    /// See [`Self::send`].
    pub async fn send_to<Q: Request>(
        &self,
        broker: BrokerId,
        request: &Q,
    ) -> Result<Q::Response, ClientError> {
        self.send(Target::Broker(broker), request).await
    }

    /// # Errors
    /// See [`Self::send`].
    pub async fn send_to_controller<Q: Request>(&self, request: &Q) -> Result<Q::Response, ClientError> {
        self.send(Target::Controller, request).await
    }

    /// # Errors
    /// See [`Self::send`].
    pub async fn send_to_coordinator<Q: Request>(
        &self,
        kind: CoordinatorKind,
        key: &str,
        request: &Q,
    ) -> Result<Q::Response, ClientError> {
        self.send(Target::Coordinator(kind, key), request).await
    }

    /// Sends a request in the highest version that both sides support and that has every field that is set.
    /// Retries if the controller or coordinator has moved.
    ///
    /// # Errors
    /// The broker is unreachable, does not respond, or does not support the API. Error codes in the response
    /// are left to the caller.
    pub async fn send<Q: Request>(
        &self,
        target: Target<'_>,
        request: &Q,
    ) -> Result<Q::Response, ClientError> {
        self.send_at_most(target, Q::VERSION_MAX, request).await
    }

    /// Like [`Self::send`], but uses no version above `version_max`.
    ///
    /// # Errors
    /// See [`Self::send`].
    pub async fn send_at_most<Q: Request>(
        &self,
        target: Target<'_>,
        version_max: i16,
        request: &Q,
    ) -> Result<Q::Response, ClientError> {
        let timeout = self.options.request_timeout;
        self.call(target, request, Way { version_max, lane: Lane::Quick, timeout }).await
    }

    pub(crate) async fn call<Q: Request>(
        &self,
        target: Target<'_>,
        request: &Q,
        way: Way,
    ) -> Result<Q::Response, ClientError> {
        let mut asked = Asked::new(request);
        self.ask(target, way, &mut asked).await?;
        asked.response.ok_or_else(|| ClientError::Invalid("no answer".to_owned()))
    }

    /// Returns a boxed future, so that all request types share one copy of the code.
    fn ask<'a>(
        &'a self,
        target: Target<'a>,
        way: Way,
        question: &'a mut dyn Question,
    ) -> Pin<Box<dyn Future<Output = Result<(), ClientError>> + Send + 'a>> {
        Box::pin(self.ask_who_is_right(target, way, question))
    }

    async fn ask_who_is_right(
        &self,
        target: Target<'_>,
        way: Way,
        question: &mut dyn Question,
    ) -> Result<(), ClientError> {
        let deadline = Instant::now() + self.options.request_timeout;
        let mut pause = PAUSE;
        loop {
            let node = match target {
                Target::Any => return self.ask_any(way, question).await,
                Target::Broker(id) => self.node(id).await?,
                Target::Controller => match self.controller().await? {
                    Some(id) => self.node(id).await?,
                    None => return self.ask_any(way, question).await,
                },
                Target::Coordinator(kind, key) => self.node(self.coordinator(kind, key).await?).await?,
            };
            let answered = node.send(way, question).await;
            let has_moved = match &answered {
                Ok(()) => question.has_moved(),
                Err(ClientError::Unreachable { .. }) => !matches!(target, Target::Broker(_)),
                Err(_) => false,
            };
            if !has_moved || matches!(target, Target::Broker(_)) || Instant::now() + pause > deadline {
                return answered.map_err(|error| self.explain(error, &node));
            }
            self.forget(target);
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }

    async fn ask_any(&self, way: Way, question: &mut dyn Question) -> Result<(), ClientError> {
        let candidates: Vec<Arc<Node>> = {
            let state = self.state.lock();
            state.bootstrap.iter().chain(state.brokers.values()).cloned().collect()
        };
        let mut failed = None;
        for node in candidates {
            // If ApiVersions fails, the request itself was never sent, so it is safe to try another broker.
            let answered = match node.versions().await {
                Err(error) if error.is_of_network() => {
                    failed.get_or_insert(error);
                    continue;
                }
                _ => node.send(way, question).await,
            };
            match answered {
                Err(error @ ClientError::Unreachable { .. }) => _ = failed.get_or_insert(error),
                answered => {
                    self.prefer(&node);
                    return answered;
                }
            }
        }
        Err(failed.unwrap_or_else(|| ClientError::Invalid("no broker is named".to_owned())))
    }

    /// Makes `node` the first broker to try.
    fn prefer(&self, node: &Arc<Node>) {
        let mut state = self.state.lock();
        match state.bootstrap.iter().position(|known| Arc::ptr_eq(known, node)) {
            Some(at) => state.bootstrap.swap(0, at),
            None => state.bootstrap.insert(0, Arc::clone(node)),
        }
        let len = self.options.bootstrap.len() + 1;
        state.bootstrap.truncate(len);
    }

    fn forget(&self, target: Target<'_>) {
        let mut state = self.state.lock();
        match target {
            Target::Controller => state.controller = None,
            Target::Coordinator(kind, key) => drop(state.coordinators.remove(&(kind, key.to_owned()))),
            Target::Any | Target::Broker(_) => {}
        }
    }

    /// Adds a hint when an advertised broker address is unreachable, which is a common misconfiguration.
    fn explain(&self, error: ClientError, node: &Arc<Node>) -> ClientError {
        match error {
            ClientError::Unreachable { address, reason }
                if !self.state.lock().bootstrap.iter().any(|known| Arc::ptr_eq(known, node)) =>
            {
                let reason =
                    format!("{reason}; the cluster says that a broker is there (advertised.listeners)");
                ClientError::Unreachable { address, reason }
            }
            other => other,
        }
    }

    async fn controller(&self) -> Result<Option<BrokerId>, ClientError> {
        let known = self.state.lock().controller;
        match known {
            Some(id) => Ok(Some(id)),
            None => Ok(self.metadata(Topics::None).await?.controller),
        }
    }

    async fn node(&self, id: BrokerId) -> Result<Arc<Node>, ClientError> {
        let find = || self.state.lock().brokers.get(&id).cloned();
        if let Some(known) = find() {
            return Ok(known);
        }
        self.metadata(Topics::None).await?;
        find().ok_or_else(|| ClientError::Invalid(format!("broker {id} is not in the cluster")))
    }

    /// Returns the coordinator of a group, transactional ID or share partition.
    ///
    /// # Errors
    /// No coordinator is found within the request timeout.
    pub async fn coordinator(&self, kind: CoordinatorKind, key: &str) -> Result<BrokerId, ClientError> {
        let known = self.state.lock().coordinators.get(&(kind, key.to_owned())).copied();
        if let Some(known) = known {
            return Ok(known);
        }
        let deadline = Instant::now() + self.options.request_timeout;
        let mut pause = PAUSE;
        loop {
            let (code, message, id) = self.find_coordinator(kind, key).await?;
            let what = || format!("the coordinator of {key}");
            match ClientError::check(code, message.as_deref(), what) {
                Ok(()) => {
                    self.state.lock().coordinators.insert((kind, key.to_owned()), id);
                    return Ok(id);
                }
                Err(error)
                    if error.code() != Some(ErrorCode::CoordinatorNotAvailable)
                        || Instant::now() + pause > deadline =>
                {
                    return Err(error);
                }
                Err(_) => tokio::time::sleep(pause).await,
            }
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }

    async fn find_coordinator(
        &self,
        kind: CoordinatorKind,
        key: &str,
    ) -> Result<(i16, Option<String>, BrokerId), ClientError> {
        let key_type = kind as i8;
        let several = FindCoordinatorRequest {
            key_type,
            coordinator_keys: vec![key.into()],
            ..FindCoordinatorRequest::default()
        };
        let text = |message: Option<protocol::Str>| message.map(|text| text.to_string());
        match self.send_any(&several).await {
            Ok(response) => {
                let found = response.coordinators.into_iter().next();
                let found = found.ok_or_else(|| ClientError::Invalid(format!("no answer for {key}")))?;
                Ok((found.error_code, text(found.error_message), BrokerId(found.node_id)))
            }
            // Before Kafka 3.0.
            Err(ClientError::UnsupportedVersion { .. }) => {
                let one =
                    FindCoordinatorRequest { key: key.into(), key_type, ..FindCoordinatorRequest::default() };
                let found = self.send_any(&one).await?;
                Ok((found.error_code, text(found.error_message), BrokerId(found.node_id)))
            }
            Err(error) => Err(error),
        }
    }

    /// Returns a topic's metadata, from the cache if possible.
    ///
    /// # Errors
    /// The topic does not exist, the client is not authorized to see it, or its id is not the [pinned](Self::pin_topic) one.
    pub async fn topic(&self, name: &str) -> Result<Arc<Topic>, ClientError> {
        let topic = self.topic_by_name(name).await?;
        let pinned = self.state.lock().pinned_ids.get(name).copied();
        let Some(pinned) = pinned.filter(|pinned| *pinned != topic.id && !topic.id.is_zero()) else {
            return Ok(topic);
        };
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

    /// Binds `name` to a topic id. If the topic is deleted and recreated, looking it up fails with `INCONSISTENT_TOPIC_ID`, so readers and
    /// writers do not continue with the new one. The first id stays; the zero id of a broker before Kafka 2.8 is ignored.
    pub fn pin_topic(&self, name: &str, id: Uuid) {
        if !id.is_zero() {
            self.state.lock().pinned_ids.entry(name.to_owned()).or_insert(id);
        }
    }

    async fn topic_by_name(&self, name: &str) -> Result<Arc<Topic>, ClientError> {
        if let Some(known) = self.state.lock().topics.get(name) {
            return Ok(Arc::clone(known));
        }
        let metadata = self.metadata(Topics::Named(&[name])).await?;
        let topic = metadata.topics.into_iter().next();
        let topic = topic.ok_or_else(|| ClientError::Invalid(format!("no answer for topic {name}")))?;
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

    /// Returns the partition's leader according to the cached metadata.
    pub(crate) fn known_leader(&self, topic: &str, partition: i32) -> Option<BrokerId> {
        let state = self.state.lock();
        state.topics.get(topic)?.partitions.iter().find(|known| known.index == partition)?.leader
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
        let mut pause = PAUSE;
        loop {
            let known = self.topic(topic).await?;
            let found = known.partitions.iter().find(|known| known.index == partition);
            let what = || format!("partition {topic}-{partition}");
            let Some(found) = found else {
                let code = ErrorCode::UnknownTopicOrPartition;
                let message = Some(format!("the topic has {} partitions", known.partitions.len()));
                return Err(ClientError::Refused { code, message, what: what() });
            };
            if let Some(leader) = found.leader {
                return Ok(leader);
            }
            if Instant::now() + pause > deadline {
                let code = ErrorCode::LeaderNotAvailable;
                return Err(ClientError::Refused { code, message: None, what: what() });
            }
            self.forget_topic(topic);
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(PAUSE_MAX);
        }
    }

    /// Returns the API versions that `broker` supports, or those of any broker for `None`.
    ///
    /// # Errors
    /// The broker does not respond.
    pub async fn versions(&self, broker: Option<BrokerId>) -> Result<ApiVersionsResponse, ClientError> {
        let node = match broker {
            Some(id) => self.node(id).await?,
            None => {
                // Fetching metadata moves a reachable broker to the front of `bootstrap`.
                if self.state.lock().brokers.is_empty() {
                    self.metadata(Topics::None).await?;
                }
                let first = self.state.lock().bootstrap.first().cloned();
                first.ok_or_else(|| ClientError::Invalid("no broker is named".to_owned()))?
            }
        };
        node.versions().await.cloned().map_err(|error| self.explain(error, &node))
    }
}

#[cfg(test)]
mod tests;
