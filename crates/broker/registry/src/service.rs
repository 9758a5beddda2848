//! Answers calls: reads from this broker's view, and changes through the leader.

mod private_api;
mod reports;
mod survey;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use backoff::Backoff;
use bytes::Bytes;
use findings::Finding;
use futures_util::future::BoxFuture;
use metadata::{MetadataDelta, MetadataImage};
use metric_catalog::Collector;
use model::Offset;
use node::api::Api;
use node::http::Endpoint;
use node::local_groups::LocalGroups;
use node::service::{Service, Tasks, Tick};
use node::topics::SCHEMAS;
use node::{Node, shards};
use parking_lot::Mutex;
use schema_store::{AllowAll, Call, Error, Response, State};
use supervisor::Task;
use tokio::time::{Instant, sleep};

use crate::access::Access;
use crate::call::{Caller, Failure};
use crate::catch_up::CatchUp;
use crate::follower::{Follower, STALL_MIN, View};
use crate::forwarder::Forwarder;
use crate::leadership::Leadership;
use crate::topic;
use crate::workers::{Decided, Job, Workers};
use crate::writer::{Writer, Written};
use survey::Surveyor;

const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
/// Time after which a registration that already exists is answered without the leader.
const LEADERLESS_TIMEOUT: Duration = Duration::from_secs(1);
/// Time in which attempts at a change are started.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(15);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(10), Duration::from_millis(500));
/// Ticks between checks for state that compaction of foreign records could lose.
const REPAIR_TICKS: u32 = 5;
/// Ticks between the steps of a search for versions that cannot be parsed.
const SURVEY_TICKS: u32 = 2;

/// The registry has not been loaded, or the leader of `_schemas-0` did not respond. A retry may succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unavailable;

/// The schema registry of one broker.
#[derive(Debug)]
pub struct Registry {
    node: Arc<Node>,
    follower: Arc<Follower>,
    catch_up: Arc<CatchUp>,
    workers: Workers,
    writer: Arc<Writer>,
    forwarder: Forwarder,
    surveyor: Arc<Surveyor>,
    /// Consecutive ticks, at least a second each, in which this broker was cut off from the active controller.
    cut_off_ticks: AtomicU64,
    /// Answered calls by operation and status.
    requests: Mutex<BTreeMap<(&'static str, u16), u64>>,
}

/// A call as it arrived.
#[derive(Clone, Copy)]
struct Request<'a> {
    method: &'a str,
    target: &'a str,
    body: &'a Bytes,
}

impl Request<'_> {
    fn size_bytes(&self) -> usize {
        self.target.len() + self.body.len()
    }
}

impl Registry {
    #[must_use]
    pub fn new(node: &Arc<Node>, groups: &Arc<dyn LocalGroups>) -> Arc<Self> {
        let (follower, workers) = (Follower::new(node), Workers::new(node.connections.budget()));
        let leadership = Leadership::new(node);
        Arc::new(Self {
            node: Arc::clone(node),
            catch_up: CatchUp::new(node, &follower, &leadership),
            writer: Writer::new(node, groups, &follower, &leadership),
            forwarder: Forwarder::new(node, &follower),
            follower,
            workers,
            surveyor: Arc::default(),
            cut_off_ticks: AtomicU64::new(0),
            requests: Mutex::default(),
        })
    }

    /// Authorizes and answers one call. `method` is in upper case, and `target` is the percent-encoded path and query.
    /// It never blocks its thread, and every wait for another broker has a timeout. A change that has begun continues if
    /// the future is dropped.
    pub async fn call(self: &Arc<Self>, method: &str, target: &str, body: Bytes, caller: Caller) -> Response {
        let request = Request { method, target, body: &body };
        let (operation, response) = match Call::parse(method, target, body.clone()) {
            Err(error) => ("invalid", Err(error)),
            Ok(call) if call.is_write() => (call.name(), Box::pin(self.change(call, request, caller)).await),
            Ok(call) => (call.name(), self.read(&call, request, &caller).await),
        };
        let response = response.unwrap_or_else(Response::from);
        *self.requests.lock().entry((operation, response.status)).or_default() += 1;
        response
    }

    /// Returns the state that this broker has now, or `None` until it is loaded. It may lack the latest changes.
    #[must_use]
    pub fn snapshot(&self) -> Option<Arc<State>> {
        self.follower.view().map(|view| view.state)
    }

    /// Loads the registry if this is its first use, and waits until this broker has applied everything that was
    /// committed before the call. Concurrent callers share one round trip. It waits for at most five seconds.
    ///
    /// # Errors
    /// See [`Unavailable`].
    pub async fn catch_up(self: &Arc<Self>) -> Result<(), Unavailable> {
        self.catch_up.view(Instant::now() + CATCH_UP_TIMEOUT).await.map(drop).ok_or(Unavailable)
    }

    async fn read(&self, call: &Call, request: Request<'_>, caller: &Caller) -> Result<Response, Error> {
        if !call.needs_state() {
            return self.read_from(Arc::default(), call, request, caller).await;
        }
        let view = self.follower.view().filter(|view| call.is_lookup_by_id() || self.is_fresh(view));
        let mut missed = None;
        if let Some(view) = view {
            let response = self.read_from(Arc::clone(&view.state), call, request, caller).await?;
            if !response.is_miss() {
                return Ok(response);
            }
            missed = Some((view.state, response));
        }
        let state = match Box::pin(self.catch_up.view(Instant::now() + CATCH_UP_TIMEOUT)).await {
            Some(view) => view.state,
            None => return self.read_from_replica(call, request, caller).await,
        };
        match missed.filter(|(earlier, _)| Arc::ptr_eq(earlier, &state)) {
            Some((_, response)) => Ok(response),
            None => self.read_from(state, call, request, caller).await,
        }
    }

    /// Returns whether a view may answer reads without a catch-up. A deposed leader keeps reading its own log without an
    /// error, so a broker that is cut off for long does not trust it.
    fn is_fresh(&self, view: &View) -> bool {
        let is_cut_off = self.cut_off_ticks.load(Ordering::Relaxed) >= STALL_MIN.as_secs();
        self.catch_up.is_recent(view) && !is_cut_off
    }

    /// Answers a look-up by id from what was loaded while the leader did not respond. A miss proves nothing there.
    async fn read_from_replica(
        &self,
        call: &Call,
        request: Request<'_>,
        caller: &Caller,
    ) -> Result<Response, Error> {
        let state = self.snapshot().filter(|_| call.is_lookup_by_id()).ok_or_else(|| self.unavailable())?;
        let response = self.read_from(state, call, request, caller).await?;
        if response.is_miss() { Err(self.unavailable()) } else { Ok(response) }
    }

    async fn read_from(
        &self,
        state: Arc<State>,
        call: &Call,
        request: Request<'_>,
        caller: &Caller,
    ) -> Result<Response, Error> {
        // A quick answer reserves no memory.
        let quick = Access::new(&self.node, caller)
            .with_context(false, &AllowAll, |context| schema_store::try_read(&state, call, context));
        if let Some(response) = quick {
            return Ok(response);
        }
        let job = self.workers.admit(call.clone(), caller.clone(), request.size_bytes())?;
        Box::pin(self.workers.read(&self.node, job, state)).await
    }

    /// Decides a change here first. Most registrations exist already, and a call that is invalid or denied must neither
    /// create the topic nor occupy the leader.
    async fn change(&self, call: Call, request: Request<'_>, caller: Caller) -> Result<Response, Error> {
        let job = Arc::new(self.workers.admit(call, caller, request.size_bytes())?);
        let deadline = Instant::now() + CHANGE_TIMEOUT;
        let recent =
            self.follower.view().filter(|view| self.catch_up.is_recent(view) && !view.topic_id.is_zero());
        let timeout = if recent.is_some() { LEADERLESS_TIMEOUT } else { CHANGE_TIMEOUT };
        let current = self.catch_up.view(Instant::now() + timeout).await;
        let is_current = current.is_some();
        let view = current.or(recent).ok_or_else(|| self.unavailable())?;
        let decided = self.workers.decide(&self.node, &job, view.state).await?;
        // While there is a leader, only it knows whether the version has just been deleted.
        let exists = request.method == "POST" && decided.decision.response.is_success() && !self.has_leader();
        let is_denied = decided.decision.response.status == 403;
        if decided.decision.records.is_empty() && (is_current || exists || is_denied) {
            return Ok(decided.decision.response);
        }
        let (response, position) = self.write(&job, request, &decided, deadline).await?;
        // A refusal by the leader may come without a position.
        if position.1 != Offset::NONE {
            self.catch_up.include(position, Instant::now() + CATCH_UP_TIMEOUT).await;
        }
        Ok(response)
    }

    /// Repeats attempts through a change of the leader.
    async fn write(
        &self,
        job: &Arc<Job>,
        request: Request<'_>,
        decided: &Decided,
        deadline: Instant,
    ) -> Result<Written, Error> {
        // A repeated deletion would report that there is nothing to delete, or would delete the next `latest`.
        let is_repeatable = request.method != "DELETE";
        let (mut backoff, mut uncertain) = (BACKOFF, None);
        loop {
            let error = match self.attempt(job, request, decided, deadline).await {
                Ok(written) => return Ok(written),
                Err(Failure::Transient(error)) => error,
                Err(Failure::Uncertain(error)) if is_repeatable => uncertain.insert(error).clone(),
                Err(failure) => return Err(uncertain.unwrap_or_else(|| failure.into_error())),
            };
            let pause = backoff.next_pause();
            if Instant::now() + pause >= deadline || self.node.shutdown.is_cancelled() {
                // A later attempt's error would claim that nothing was written.
                return Err(uncertain.unwrap_or(error));
            }
            sleep(pause).await;
        }
    }

    async fn attempt(
        &self,
        job: &Arc<Job>,
        request: Request<'_>,
        decided: &Decided,
        deadline: Instant,
    ) -> Result<Written, Failure> {
        if self.node.image().topic(SCHEMAS).is_none() && !decided.decision.records.is_empty() {
            topic::create(&self.node, deadline).await?;
        }
        let image = self.node.image();
        let partition = image.topic(SCHEMAS).and_then(|topic| topic.partition(0));
        let leader = partition.and_then(|partition| Some((partition.leader?, partition.leader_epoch)));
        let leader = leader.ok_or_else(Failure::no_leader)?;
        if leader.0 == self.node.node_id {
            self.writer.write(job, Some(decided.clone()), deadline).await
        } else {
            self.forwarder.forward(leader, &private_api::forwarded(request, &job.caller), deadline).await
        }
    }

    fn unavailable(&self) -> Error {
        if self.has_leader() {
            Error::timed_out(format!(
                "timed out reading topic {SCHEMAS}: retry, and run `ottla doctor` if this persists"
            ))
        } else {
            Failure::no_leader().into_error()
        }
    }

    fn has_leader(&self) -> bool {
        self.node.image().topic(SCHEMAS).and_then(|topic| topic.partition(0)?.leader).is_some()
    }

    fn is_leader(&self) -> bool {
        self.node.image().topic(SCHEMAS).and_then(|topic| topic.partition(0)?.leader)
            == Some(self.node.node_id)
    }
}

impl Service for Registry {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        vec![self.api()]
    }

    fn endpoint(self: Arc<Self>) -> Option<Arc<dyn Endpoint>> {
        Some(self)
    }

    fn apply(&self, _: &Arc<MetadataImage>, delta: &MetadataDelta) {
        let (is_deleted, changed) = shards::change_of(delta, SCHEMAS);
        if is_deleted || changed.is_some() {
            self.follower.topic_changed();
        }
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        self.follower.topic_changed();
    }

    fn tick(&self, tick: Tick) -> BoxFuture<'_, ()> {
        if self.node.is_cut_off() {
            self.cut_off_ticks.fetch_add(1, Ordering::Relaxed);
        } else {
            self.cut_off_ticks.store(0, Ordering::Relaxed);
        }
        let needs_repair = || self.follower.view().is_some_and(|view| view.needs_repair);
        if tick.every(REPAIR_TICKS) && self.is_leader() && needs_repair() {
            let writer = Arc::clone(&self.writer);
            Task::restarted("registry-repair").spawn(async move { writer.repair().await });
        }
        if tick.every(SURVEY_TICKS)
            && self.is_leader()
            && let Some(view) = self.follower.view()
        {
            self.surveyor.advance(view);
        }
        Box::pin(async {})
    }

    fn findings(&self) -> Vec<Finding> {
        reports::findings(self)
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(reports::RegistryCollector(self)))
    }
}
