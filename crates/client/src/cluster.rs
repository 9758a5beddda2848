//! A client's view of a cluster. Routes each request to the right broker.

mod controllers;
mod coordinators;
mod cut_off;
mod erased_request;
mod failover;
mod node;
mod topics;
mod waiting;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use model::{BrokerId, ErrorCode, Uuid};
use parking_lot::Mutex;
use protocol::messages::api_versions::ApiVersionsResponse;
use protocol::messages::metadata::MetadataResponse;
use protocol::{ApiKey, Request};
use tokio::time::Instant;

use super::error::DEPARTED;
use super::metadata::{Metadata, Topic, Topics, is_cut_off};
use super::{ClientError, ClientOptions};

use erased_request::{ErasedRequest, PendingRequest};
pub(crate) use node::Lane;
use node::Node;

/// Initial backoff between retries after a transient error.
const PAUSE: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);
const BACKOFF: Backoff = Backoff::new(PAUSE, PAUSE_MAX);
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);
/// Topics that one Metadata request names. A broker limits the memory of a decoded request, to 512 KiB at the least.
const TOPICS_PER_REQUEST: usize = 2_000;
/// Requests that are sent together if a broker is too old to take many groups in one.
pub(crate) const PIPELINED_MAX: usize = 100;

/// A cluster handle that connects on demand and caches metadata. Cheap to share behind an `Arc`.
#[derive(Debug)]
pub struct Cluster {
    options: ClientOptions,
    /// See [`Cluster::preferring_forwarding`].
    prefers_forwarding: bool,
    /// See [`Cluster::of_controllers`].
    is_of_controllers: bool,
    /// See [`Cluster::waiting_for_brokers`].
    wait: Option<waiting::WaitOptions>,
    /// See [`Cluster::with_bootstrap_advertised_as`].
    bootstrap_alias: Option<(String, u16)>,
    /// See [`Cluster::with_metadata_max_age`].
    pub(crate) metadata_max_age: Duration,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The bootstrap servers, starting with the one that responded last.
    bootstrap: Vec<Arc<Node>>,
    brokers: HashMap<BrokerId, Arc<Node>>,
    /// Every broker that a response has named, including those that have since stopped.
    seen_brokers: HashSet<BrokerId>,
    controller: Option<BrokerId>,
    coordinators: HashMap<(CoordinatorKind, String), BrokerId>,
    /// A producer looks up each record's topic, and comparing a few names is cheaper than hashing one.
    topics: BTreeMap<String, Arc<Topic>>,
    /// See [`Cluster::pin_topic`].
    pinned_ids: HashMap<String, Uuid>,
    /// When a search for a broker that is not cut off last failed.
    failed_search_at: Option<Instant>,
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
pub(crate) struct CallOptions {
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
        Self {
            options,
            prefers_forwarding: false,
            is_of_controllers: false,
            wait: None,
            bootstrap_alias: None,
            metadata_max_age: METADATA_MAX_AGE,
            state: Mutex::new(state),
        }
    }

    /// Sends requests for the controller to the broker that is already connected, which forwards them. They then work
    /// even if the advertised addresses are unreachable. A broker that does not forward answers `NOT_CONTROLLER`, and
    /// the request goes to the controller.
    #[must_use]
    pub fn preferring_forwarding(self) -> Self {
        Self { prefers_forwarding: true, ..self }
    }

    /// Connects to the first bootstrap address whenever metadata names this one. A client inside a broker's container
    /// needs this if the broker advertises a published port.
    #[must_use]
    pub fn with_bootstrap_advertised_as(self, host: &str, port: u16) -> Self {
        Self { bootstrap_alias: Some((host.to_owned(), port)), ..self }
    }

    fn resolve_alias<'a>(&'a self, host: &'a str, port: u16) -> (&'a str, u16) {
        match (&self.bootstrap_alias, self.options.bootstrap.first()) {
            (Some(alias), Some(bootstrap)) if alias.0 == host && alias.1 == port => {
                (&bootstrap.0, bootstrap.1)
            }
            _ => (host, port),
        }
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
        if self.is_of_controllers && matches!(topics, Topics::None) {
            return Box::pin(self.discover_controllers()).await;
        }
        let (first, rest) = match topics {
            Topics::Named(names) if names.len() > TOPICS_PER_REQUEST => {
                let (first, rest) = names.split_at(TOPICS_PER_REQUEST);
                (Topics::Named(first), rest)
            }
            _ => (topics, &[][..]),
        };
        let mut response = self.send_any(&first.request(may_create)).await?;
        if is_cut_off(&response.unknown_tags) {
            let outdated = Metadata::from(MetadataResponse {
                brokers: response.brokers.clone(),
                cluster_id: response.cluster_id.clone(),
                ..MetadataResponse::default()
            });
            self.learn(&outdated, false);
            if Box::pin(self.prefer_connected_broker(outdated.cluster_id.as_ref())).await {
                response = self.send_any(&first.request(may_create)).await?;
            }
        }
        for names in rest.chunks(TOPICS_PER_REQUEST) {
            response.topics.extend(self.send_any(&Topics::Named(names).request(may_create)).await?.topics);
        }
        let mut metadata = Metadata::from(response);
        if !rest.is_empty() {
            metadata.topics.dedup_by(|a, b| a.name == b.name);
        }
        self.learn(&metadata, matches!(topics, Topics::Named(_)));
        Ok(metadata)
    }

    fn learn(&self, metadata: &Metadata, keeps_topics: bool) {
        let mut state = self.state.lock();
        state.controller = metadata.controller;
        let mut brokers = HashMap::new();
        for broker in &metadata.brokers {
            let (host, port) = self.resolve_alias(&broker.host, broker.port);
            let known = state.brokers.get(&broker.id).into_iter().chain(&state.bootstrap);
            let known = known.into_iter().find(|node| node.is_at(host, port));
            let node = known.map_or_else(|| Arc::new(Node::new(&self.options, host, port)), Arc::clone);
            brokers.insert(broker.id, node);
        }
        state.seen_brokers.extend(brokers.keys().copied().chain(metadata.controller));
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
        self.call(target, request, CallOptions { version_max, lane: Lane::Quick, timeout }).await
    }

    /// Like [`Self::send_to`], for a request that the broker may hold for up to `wait`. It uses another connection, so it
    /// delays only other such requests.
    ///
    /// # Errors
    /// See [`Self::send`].
    pub async fn send_waiting<Q: Request>(
        &self,
        broker: BrokerId,
        request: &Q,
        wait: Duration,
    ) -> Result<Q::Response, ClientError> {
        let timeout = self.options.request_timeout + wait;
        let call_options = CallOptions { version_max: Q::VERSION_MAX, lane: Lane::Waiting, timeout };
        self.call(Target::Broker(broker), request, call_options).await
    }

    /// Writes a request in the highest version that both sides support, and returns the future of its response. Unless that fails, the
    /// broker handles the request before that of any later call. Nothing is retried, and the caller must limit the requests in flight.
    ///
    /// # Errors
    /// See [`Self::send`].
    pub async fn send_in_order<Q: Request + 'static>(
        &self,
        broker: BrokerId,
        request: &Q,
    ) -> Result<Pin<Box<dyn Future<Output = Result<Q::Response, ClientError>> + Send>>, ClientError> {
        let node = self.find_node(broker).await?.ok_or_else(|| self.unlisted(broker))?;
        Box::pin(node.send_in_order(request)).await.map_err(|error| self.explain(error, &node))
    }

    pub(crate) async fn call<Q: Request>(
        &self,
        target: Target<'_>,
        request: &Q,
        call_options: CallOptions,
    ) -> Result<Q::Response, ClientError> {
        let mut asked = PendingRequest::new(request);
        self.ask(target, call_options, &mut asked).await?;
        asked.response.ok_or_else(|| ClientError::Invalid("no response".to_owned()))
    }

    /// Returns a boxed future, so that all request types share one copy of the code.
    fn ask<'a>(
        &'a self,
        target: Target<'a>,
        call_options: CallOptions,
        erased_request: &'a mut dyn ErasedRequest,
    ) -> Pin<Box<dyn Future<Output = Result<(), ClientError>> + Send + 'a>> {
        if !self.is_of_controllers {
            return Box::pin(self.ask_with_retries(target, call_options, erased_request));
        }
        Box::pin(async move {
            if self.state.lock().brokers.is_empty() {
                self.discover_controllers().await?;
            }
            self.ask_with_retries(target, call_options, erased_request)
                .await
                .map_err(controllers::explain_missing_api)
        })
    }

    async fn ask_who_is_right(
        &self,
        target: Target<'_>,
        call_options: CallOptions,
        erased_request: &mut dyn ErasedRequest,
    ) -> Result<(), ClientError> {
        let deadline = Instant::now() + self.options.request_timeout;
        if self.prefers_forwarding && target == Target::Controller {
            self.ask_any(call_options, erased_request).await?;
            // If the node cannot name the active controller, its NOT_CONTROLLER stands.
            if !erased_request.has_moved() || self.controller().await.is_err() {
                return Ok(());
            }
        }
        let mut backoff = BACKOFF;
        let mut wait = self.begin_wait();
        loop {
            let id = match target {
                Target::Any => return self.ask_any(call_options, erased_request).await,
                Target::Broker(id) => id,
                Target::Controller => match self.controller().await? {
                    Some(id) => id,
                    None => return self.ask_any(call_options, erased_request).await,
                },
                Target::Coordinator(kind, key) => self.coordinator(kind, key).await?,
            };
            let answered = match self.find_node(id).await? {
                Some(node) => {
                    let answered = self.send_while_listed((id, &node), call_options, erased_request).await;
                    if let Err(error @ ClientError::Unreachable { .. }) = &answered
                        && wait.retries(error).await
                    {
                        self.forget(target);
                        continue;
                    }
                    answered.map_err(|error| self.explain(error, &node))
                }
                None => Err(self.unlisted(id)),
            };
            let has_moved = match &answered {
                Ok(()) => erased_request.has_moved(),
                Err(ClientError::Unreachable { .. }) => !matches!(target, Target::Broker(_)),
                Err(_) => false,
            };
            if !has_moved || matches!(target, Target::Broker(_)) {
                return answered;
            }
            let pause = backoff.next_pause();
            if Instant::now() + pause > deadline {
                return answered;
            }
            self.forget(target);
            tokio::time::sleep(pause).await;
        }
    }

    async fn ask_any(
        &self,
        call_options: CallOptions,
        erased_request: &mut dyn ErasedRequest,
    ) -> Result<(), ClientError> {
        let mut wait = self.begin_wait();
        // A Metadata request finds a better broker by itself.
        let mut may_switch = !self.is_of_controllers
            && erased_request.api().key != ApiKey::Metadata.code()
            && self.state.lock().brokers.is_empty();
        'retry: loop {
            let mut candidates: Vec<Arc<Node>> = {
                let state = self.state.lock();
                state.bootstrap.iter().chain(state.brokers.values()).cloned().collect()
            };
            let mut errors = Vec::new();
            while let Some(node) = failover::take_responsive(&mut candidates, &mut errors).await {
                let answered = match node.versions().await {
                    Ok(versions) if may_switch && is_cut_off(&versions.unknown_tags) => {
                        may_switch = false;
                        self.prefer(&node);
                        Box::pin(self.metadata(Topics::None)).await?;
                        continue 'retry;
                    }
                    _ => node.send(call_options, erased_request).await,
                };
                match answered {
                    Err(error @ ClientError::Unreachable { .. }) => errors.push(error),
                    answered => {
                        self.prefer(&node);
                        return answered;
                    }
                }
            }
            // One broker's rejection of the credentials matters more than another's absence.
            let error = errors.into_iter().min_by_key(ClientError::is_broker_absent);
            let error =
                error.unwrap_or_else(|| ClientError::Invalid("no bootstrap broker is configured".to_owned()));
            if !wait.retries(&error).await {
                return Err(error);
            }
        }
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

    pub(crate) fn forget(&self, target: Target<'_>) {
        let mut state = self.state.lock();
        match target {
            Target::Controller => state.controller = None,
            Target::Coordinator(kind, key) => drop(state.coordinators.remove(&(kind, key.to_owned()))),
            Target::Broker(id) => drop(state.brokers.remove(&id)),
            Target::Any => {}
        }
    }

    /// Adds a hint when an advertised broker address is unreachable, which is a common misconfiguration.
    fn explain(&self, error: ClientError, node: &Arc<Node>) -> ClientError {
        match error {
            ClientError::Unreachable { address, reason }
                if !self.state.lock().bootstrap.iter().any(|known| Arc::ptr_eq(known, node)) =>
            {
                let reason = format!(
                    "{reason}; the cluster advertises a broker at this address (advertised.listeners)"
                );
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

    /// Returns whether the latest metadata lists the broker.
    pub(crate) fn has_broker(&self, id: BrokerId) -> bool {
        self.state.lock().brokers.contains_key(&id)
    }

    /// Returns `None` if fresh metadata does not list the broker either.
    async fn find_node(&self, id: BrokerId) -> Result<Option<Arc<Node>>, ClientError> {
        let find = || self.state.lock().brokers.get(&id).cloned();
        if let Some(known) = find() {
            return Ok(Some(known));
        }
        self.metadata(Topics::None).await?;
        Ok(find())
    }

    /// Returns the error for a broker that the metadata does not list. One that has stopped can still be cached as a leader or
    /// coordinator, so it counts as unreachable, which callers retry.
    fn unlisted(&self, id: BrokerId) -> ClientError {
        if self.state.lock().seen_brokers.contains(&id) {
            ClientError::Unreachable { address: format!("broker {id}"), reason: DEPARTED.to_owned() }
        } else {
            ClientError::Invalid(format!("broker {id} is not in the cluster"))
        }
    }

    /// Returns the API versions that `broker` supports, or those of any broker for `None`.
    ///
    /// # Errors
    /// The broker does not respond.
    pub async fn versions(&self, broker: Option<BrokerId>) -> Result<ApiVersionsResponse, ClientError> {
        let node = match broker {
            Some(id) => self.find_node(id).await?.ok_or_else(|| self.unlisted(id))?,
            None => {
                // Fetching metadata moves a reachable broker to the front of `bootstrap`.
                if self.state.lock().brokers.is_empty() {
                    self.metadata(Topics::None).await?;
                }
                let first = self.state.lock().bootstrap.first().cloned();
                first.ok_or_else(|| ClientError::Invalid("no bootstrap broker is configured".to_owned()))?
            }
        };
        node.versions().await.cloned().map_err(|error| self.explain(error, &node))
    }
}

#[cfg(test)]
mod tests;
