//! A fetcher's connection to a leader broker. It sends Fetch requests in its own fetch session.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use config::{Config, keys};
use indexmap::IndexMap;
use model::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Offset, Uuid, clamp};
use network::peer::{ExpectedNode, PeerClient, PeerError, PeerOptions};
use node::live_configs::LiveConfigs;
use node::memory::BufferLimits;
use protocol::header::decode_response;
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, ForgottenTopic, PartitionData, ReplicaState,
};
use protocol::tags;
use protocol::{Records, UnknownTags};
use replication::fetcher::{Answer, DurableEndReporter, EndpointError, PartitionKey};
use replication::{Fetched, LeaderEndpoint, LeaderOffsets, PartitionFetch};
use tokio::time::Instant;

use super::link_health::LinkHealth;
use super::pipeline::{self, Pipeline};
use crate::fetch_session::{FINAL_EPOCH, INITIAL_EPOCH};

/// The first Fetch version with both the follower's broker epoch and topic ids.
const VERSION: i16 = 17;
/// Allowance for response overhead and for a first batch that exceeds the requested size.
const RESPONSE_SLACK_BYTES: usize = 128 << 20;
/// Silence beyond the fetch's wait time after which a connection is replaced, if the leader has been responding quickly.
const SILENCE_MIN: Duration = Duration::from_secs(3);
/// Time for the leader to respond to a fetch whose wait was ended. After that, the connection and the session are abandoned.
const END_WAIT_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Clone, Debug)]
pub(super) struct FetchSettings {
    listener_name: String,
    max_wait_ms: i32,
    min_bytes: i32,
    max_bytes: i32,
    partition_max_bytes: i32,
    /// `replica.socket.timeout.ms`
    silence_max: Duration,
    /// The number of full responses that the memory budget allows.
    pub(super) fetchers_max: usize,
}

impl FetchSettings {
    pub(super) fn of(config: &Config) -> Self {
        let max_wait_ms = config.get_int(keys::REPLICA_FETCH_WAIT_MAX_MS).max(0);
        let timeout_ms = config.get_int(keys::REPLICA_SOCKET_TIMEOUT_MS).max(0);
        let mut max_bytes = config.get_int(keys::REPLICA_FETCH_RESPONSE_MAX_BYTES);
        let budget_bytes = BufferLimits::of(config).replica_fetch_bytes;
        if !config.is_set(keys::REPLICA_FETCH_RESPONSE_MAX_BYTES) {
            max_bytes = max_bytes.min(clamp::count_i32(budget_bytes));
        }
        Self {
            listener_name: config.inter_broker_listener_name(),
            max_wait_ms,
            min_bytes: config.get_int(keys::REPLICA_FETCH_MIN_BYTES),
            max_bytes,
            partition_max_bytes: config.get_int(keys::REPLICA_FETCH_MAX_BYTES),
            silence_max: Duration::from_millis(timeout_ms.unsigned_abs().into()),
            fetchers_max: budget_bytes / clamp::limit(max_bytes).max(1),
        }
    }

    /// Returns the settings of the `level`th overflow fetcher; 0 is a regular one. Each level gets smaller responses, so that their
    /// memory grows far more slowly than the number of partitions.
    pub(super) fn for_overflow(&self, level: usize) -> Self {
        let share = self.max_bytes / clamp::count_i32(level + 1);
        Self { max_bytes: share.max(self.partition_max_bytes).min(self.max_bytes), ..self.clone() }
    }

    /// Returns how long a fetch may receive nothing, given the duration of the previous one.
    ///
    /// A connection that drops packets looks like a slow leader. A short timeout replaces the connection soon, and doubling it
    /// lets a slow leader respond in the end. A response that keeps arriving never times out.
    fn timeout_after(&self, previous: Duration) -> Duration {
        let max_wait = Duration::from_millis(self.max_wait_ms.unsigned_abs().into());
        let silence = previous.saturating_sub(max_wait).saturating_mul(2);
        max_wait + silence.max(SILENCE_MIN).min(self.silence_max)
    }
}

#[derive(Debug)]
pub(super) struct PeerEndpoint {
    replica: (BrokerId, BrokerEpoch),
    leader: (BrokerId, usize),
    settings: FetchSettings,
    live: Arc<LiveConfigs>,
    health: Arc<LinkHealth>,
    client: Option<Arc<PeerClient>>,
    /// Whether the leader of this session takes reports, which can also end the wait of a fetch.
    takes_reports: bool,
    /// Whether the leader's last response had no session.
    is_sessionless: bool,
    /// Duration of the last fetch, whether or not it succeeded.
    last_duration: Duration,
    session_id: i32,
    /// How long the next request waits for records.
    max_wait_ms: i32,
    /// The size limit of the next response.
    max_bytes: i32,
    /// Session epoch of the next request.
    session_epoch: i32,
    /// All fetched partitions: the contents of the session, or of every request if the leader keeps no
    /// session.
    requested: IndexMap<PartitionKey, PartitionFetch>,
    pipeline: Pipeline,
}

/// The fields by which the leader recognizes a fetch and its reports.
#[derive(Clone, Copy, Debug)]
struct Sender {
    replica: (BrokerId, BrokerEpoch),
    session_id: i32,
    session_epoch: i32,
}

impl Sender {
    fn request(self, durable_ends: &[(PartitionKey, Offset)]) -> FetchRequest {
        let Self { replica: (id, epoch), session_id, session_epoch } = self;
        let unknown_tags = UnknownTags::of(tags::DURABLE_ENDS, &durable_ends.to_vec());
        let replica_state =
            ReplicaState { replica_id: id.0, replica_epoch: epoch.0, ..ReplicaState::default() };
        FetchRequest { replica_state, session_id, session_epoch, unknown_tags, ..FetchRequest::default() }
    }
}

/// Sends reports on the connection of their fetch, so that the leader sees both in order.
struct Reporter(Arc<PeerClient>, Sender);

impl Reporter {
    /// Asks the leader to respond to the fetch at once, and gives it time to do so.
    async fn end_wait(&self) {
        let mut request = self.1.request(&[]);
        request.unknown_tags.mark(tags::END_WAIT);
        if self.0.send_one_way(VERSION, &request).await.is_ok() {
            tokio::time::sleep(END_WAIT_TIMEOUT).await;
        }
    }
}

impl DurableEndReporter for Reporter {
    async fn report(&self, durable_ends: &[(PartitionKey, Offset)]) -> bool {
        self.0.send_one_way(VERSION, &self.1.request(durable_ends)).await.is_ok()
    }
}

impl PeerEndpoint {
    pub(super) fn new(
        replica: (BrokerId, BrokerEpoch),
        leader: (BrokerId, usize),
        settings: FetchSettings,
        live: Arc<LiveConfigs>,
        health: Arc<LinkHealth>,
    ) -> Self {
        Self {
            replica,
            leader,
            max_wait_ms: settings.max_wait_ms,
            max_bytes: settings.max_bytes,
            settings,
            live,
            health,
            client: None,
            takes_reports: false,
            is_sessionless: false,
            last_duration: Duration::ZERO,
            session_id: 0,
            session_epoch: INITIAL_EPOCH,
            requested: IndexMap::new(),
            pipeline: Pipeline::default(),
        }
    }

    /// Returns a client for the leader's currently registered address.
    fn client(&mut self) -> Result<&PeerClient, EndpointError> {
        let (leader, number) = self.leader;
        let image = self.live.image();
        let broker = image.broker(leader);
        let name = &self.settings.listener_name;
        let endpoint = broker.and_then(|broker| {
            broker.endpoints.iter().find(|it| it.listener_name.eq_ignore_ascii_case(name))
        });
        let Some(endpoint) = endpoint else {
            return Err(failed(format!("broker {leader} has no listener {name}")));
        };
        let has_same_address = |client: &Arc<PeerClient>| {
            let options = client.options();
            options.host == *endpoint.host && options.port == endpoint.port
        };
        if !self.client.as_ref().is_some_and(has_same_address) {
            let max_bytes = clamp::limit(self.settings.max_bytes);
            let client_id = format!("broker-{}-fetcher-{number}", self.replica.0);
            self.client = Some(Arc::new(PeerClient::new(PeerOptions {
                expected: Some(ExpectedNode::new(image.cluster_id(), leader)),
                in_flight_max: 1,
                security: self.live.peers.brokers.clone(),
                response_bytes_max: max_bytes.saturating_add(RESPONSE_SLACK_BYTES),
                ..PeerOptions::new(&endpoint.host, endpoint.port, &client_id)
            })));
        }
        self.client.as_deref().ok_or_else(|| failed("no client".to_owned()))
    }

    /// Sends a fetch without partitions, which shows the leader that this broker can reach it.
    pub(super) async fn ping(&mut self) -> Result<(), EndpointError> {
        let request = FetchRequest { session_epoch: FINAL_EPOCH, max_wait_ms: 0, ..self.request(&[], &[]) };
        let response = self.client()?.send_within(SILENCE_MIN, VERSION, &request).await;
        response.map(drop).map_err(|error| failed(error.to_string()))
    }

    pub(super) fn disconnect(&mut self) {
        self.client = None;
    }

    fn request(&self, changed: &[PartitionFetch], forgotten: &[(PartitionKey, Arc<str>)]) -> FetchRequest {
        let is_incremental = self.session_epoch > INITIAL_EPOCH;
        let mut topics: Vec<FetchTopic> = Vec::new();
        // A topic is listed again if its partitions are not adjacent. The leader treats them as one list.
        let mut add = |fetch: &PartitionFetch| match topics.last_mut() {
            Some(topic) if topic.topic_id == fetch.key.0 => topic.partitions.push(self.partition(fetch)),
            _ => topics.push(FetchTopic {
                topic_id: fetch.key.0,
                partitions: vec![self.partition(fetch)],
                ..FetchTopic::default()
            }),
        };
        if is_incremental {
            changed.iter().for_each(&mut add);
        } else {
            self.requested.values().for_each(&mut add);
        }
        let mut forgotten_topics: IndexMap<Uuid, ForgottenTopic> = IndexMap::new();
        for ((topic_id, index), topic) in forgotten.iter().filter(|_| is_incremental) {
            let entry = forgotten_topics.entry(*topic_id).or_insert_with(|| ForgottenTopic {
                topic: (&**topic).into(),
                topic_id: *topic_id,
                partitions: Vec::new(),
                unknown_tags: UnknownTags::default(),
            });
            entry.partitions.push(*index);
        }
        FetchRequest {
            // The fetch that opens a session does not wait, because ending a wait takes the session's id.
            max_wait_ms: if is_incremental || self.is_sessionless { self.max_wait_ms } else { 0 },
            min_bytes: self.settings.min_bytes,
            max_bytes: self.max_bytes,
            topics,
            forgotten_topics_data: forgotten_topics.into_values().collect(),
            ..self.sender().request(&[])
        }
    }

    fn sender(&self) -> Sender {
        let session_epoch = self.pipeline.epoch().unwrap_or(self.session_epoch);
        Sender { replica: self.replica, session_id: self.session_id, session_epoch }
    }

    fn partition(&self, fetch: &PartitionFetch) -> FetchPartition {
        let position = fetch.position;
        let unknown_tags = UnknownTags::of(tags::DURABLE_END, &position.durable_end);
        FetchPartition {
            partition: fetch.key.1,
            current_leader_epoch: position.leader_epoch.0,
            fetch_offset: position.offset.0,
            last_fetched_epoch: position.last_fetched_epoch.0,
            log_start_offset: position.log_start_offset.0,
            partition_max_bytes: self.settings.partition_max_bytes,
            unknown_tags,
            ..FetchPartition::default()
        }
    }

    fn note_session(&mut self, response: &FetchResponse) {
        self.takes_reports = response.session_id != 0 && response.unknown_tags.has(tags::DURABLE_ENDS);
        self.is_sessionless = response.session_id == 0;
        if self.is_sessionless {
            (self.session_id, self.session_epoch) = (0, INITIAL_EPOCH);
            return;
        }
        let is_same = self.session_id == response.session_id;
        self.session_id = response.session_id;
        self.session_epoch = if is_same { self.session_epoch.checked_add(1).unwrap_or(1) } else { 1 };
    }

    /// Sends one fetch and waits for its response. Returns `None` if it was abandoned.
    async fn fetch_once(
        &mut self,
        request: &FetchRequest,
        timeout: Duration,
        interrupted: impl Future<Output = ()>,
    ) -> Result<Option<FetchResponse>, EndpointError> {
        let reporter =
            self.client.clone().filter(|_| self.takes_reports).map(|it| Reporter(it, self.sender()));
        let abandoned = async move {
            interrupted.await;
            if let Some(reporter) = reporter {
                reporter.end_wait().await;
            }
        };
        let sent_at = Instant::now();
        let response = self.client()?.send_until(abandoned, timeout, VERSION, request).await;
        response.iter().for_each(|it| self.health.note_fetch(it.as_ref().err()));
        let response = response.transpose().map_err(|error| failed(error.to_string()))?;
        if let Some(response) = response.as_ref().filter(|response| response.error_code == 0) {
            self.pipeline.note(response, self.session_epoch, sent_at);
            self.note_session(response);
        }
        Ok(response)
    }

    /// Fills the pipeline, and waits for its oldest response. That is empty after an interruption, or if it had to be discarded.
    async fn fetch_pipelined(
        &mut self,
        client: &PeerClient,
        mut request: FetchRequest,
        timeout: Duration,
        interrupted: impl Future<Output = ()>,
    ) -> Result<FetchResponse, PeerError> {
        request.unknown_tags.mark(tags::PIPELINED);
        request.unknown_tags.set(tags::IN_FLIGHT_BYTES_MAX, &self.pipeline.in_flight_bytes_max());
        request.max_bytes /= i32::from(pipeline::DEPTH_MAX);
        for _ in 0..self.pipeline.missing() {
            let sent_at = Instant::now();
            self.pipeline.push(sent_at, client.send_pipelined(timeout, VERSION, &request).await?);
            request.topics.clear();
        }
        let (sent_at, frame) = tokio::select! {
            biased;
            received = self.pipeline.next() => received?,
            () = interrupted => {
                // The pipeline is full, so it could not carry the next positions.
                self.pipeline.request_end();
                return Ok(FetchResponse::default());
            }
        };
        let mut response = decode_response::<FetchRequest>(frame, VERSION)?;
        self.pipeline.note(&response, request.session_epoch, sent_at);
        let continues = |topic_id, data: &PartitionData| {
            let requested = self.requested.get(&(topic_id, data.partition_index));
            requested.is_some_and(|it| pipeline::continues(data, it.position.offset))
        };
        if !response.responses.iter().all(|it| it.partitions.iter().all(|data| continues(it.topic_id, data)))
        {
            tracing::debug!(leader = %self.leader.0, "discarded a pipelined response that does not continue the logs");
            self.pipeline.request_end();
            response.responses.clear();
        }
        Ok(response)
    }

    fn forget_session(&mut self) {
        if self.pipeline.epoch().is_some() {
            // The next fetch must not queue behind those in flight.
            self.disconnect();
        }
        self.pipeline.clear();
        self.requested.clear();
        self.takes_reports = false;
        // The old session is closed with the next request.
        self.session_epoch = INITIAL_EPOCH;
    }
}

impl LeaderEndpoint for PeerEndpoint {
    fn limit_wait(&mut self, limit: Option<Duration>) {
        let limit_ms = limit.and_then(|limit| i32::try_from(limit.as_micros().div_ceil(1_000)).ok());
        self.max_wait_ms = self.settings.max_wait_ms.min(limit_ms.unwrap_or(i32::MAX));
    }

    fn limit_bytes(&mut self, limit: u64) {
        self.max_bytes = self.settings.max_bytes.min(i32::try_from(limit).unwrap_or(i32::MAX));
    }

    async fn prepare(&mut self, changed: &[PartitionFetch], forgets_any: bool) -> bool {
        let Some(client) = &self.client else { return true };
        let only_advances = |fetch: &PartitionFetch| {
            self.requested
                .get(&fetch.key)
                .is_some_and(|it| pipeline::only_advances(it.position, fetch.position))
        };
        let has_full_wait = self.max_wait_ms == self.settings.max_wait_ms;
        let fits =
            || !forgets_any && has_full_wait && client.is_connected() && changed.iter().all(only_advances);
        if self.pipeline.try_run(fits) || self.pipeline.epoch().is_none() {
            return true;
        }
        let reporter = Reporter(Arc::clone(client), self.sender());
        let is_drained = tokio::select! {
            biased;
            drained = self.pipeline.drain() => drained.is_ok(),
            () = reporter.end_wait() => false,
        };
        tracing::debug!(leader = %self.leader.0, is_drained, "stopped pipelining fetches");
        if !is_drained {
            self.forget_session();
        }
        is_drained
    }

    fn reporter(&self) -> Option<impl DurableEndReporter + use<>> {
        Some(Reporter(Arc::clone(self.client.as_ref().filter(|_| self.takes_reports)?), self.sender()))
    }

    async fn fetch(
        &mut self,
        changed: Vec<PartitionFetch>,
        forgotten: Vec<(PartitionKey, Arc<str>)>,
        interrupted: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        for (key, _) in &forgotten {
            self.requested.swap_remove(key);
        }
        for fetch in &changed {
            self.requested.insert(fetch.key, fetch.clone());
        }
        let request = self.request(&changed, &forgotten);
        let (began, timeout) = (Instant::now(), self.settings.timeout_after(self.last_duration));
        let response = match self.pipeline.epoch().and_then(|_| self.client.clone()) {
            Some(client) => {
                let response = self.fetch_pipelined(&client, request, timeout, interrupted).await;
                response.map(Some).map_err(|error| failed(error.to_string()))
            }
            None => self.fetch_once(&request, timeout, interrupted).await,
        };
        let Some(response) = response.transpose() else {
            self.forget_session();
            self.disconnect();
            return Ok(None);
        };
        self.last_duration = began.elapsed();
        let response = response.inspect_err(|_| self.forget_session())?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => {}
            error => {
                self.forget_session();
                self.session_id = 0;
                return Err(EndpointError { reason: error.to_string(), is_session_lost: true });
            }
        }
        let topics = response.responses.into_iter();
        let fetched = topics.flat_map(|topic| {
            let id = topic.topic_id;
            topic
                .partitions
                .into_iter()
                .map(move |data| Fetched { key: (id, data.partition_index), answer: answer(data) })
        });
        Ok(Some(fetched.collect()))
    }
}

fn failed(reason: String) -> EndpointError {
    EndpointError { reason, is_session_lost: false }
}

fn answer(data: PartitionData) -> Answer {
    match ErrorCode::from_code(data.error_code) {
        ErrorCode::None => {}
        ErrorCode::OffsetOutOfRange if data.log_start_offset >= 0 => {
            return Answer::OutOfRange { log_start_offset: Offset(data.log_start_offset) };
        }
        ErrorCode::OffsetMovedToTieredStorage => return Answer::MovedToTieredStorage,
        error => return Answer::Refused(error.to_string()),
    }
    let diverging = &data.diverging_epoch;
    if diverging.end_offset >= 0 {
        return Answer::Diverging {
            epoch: LeaderEpoch(diverging.epoch),
            end_offset: Offset(diverging.end_offset),
        };
    }
    let records = match data.records {
        Records::Bytes(bytes) => bytes,
        Records::Null | Records::Elsewhere(_) => Bytes::new(),
    };
    let offsets = LeaderOffsets {
        high_watermark: Offset(data.high_watermark),
        log_start_offset: Offset(data.log_start_offset),
    };
    Answer::Records { records, offsets }
}

// A session is closed by opening a new one, not by sending the final epoch.
const _: () = assert!(FINAL_EPOCH != INITIAL_EPOCH);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silent_connection_is_noticed_in_seconds_and_a_slow_leader_gets_more_time() {
        let settings = FetchSettings {
            listener_name: String::new(),
            max_wait_ms: 500,
            min_bytes: 1,
            max_bytes: 1,
            partition_max_bytes: 1,
            silence_max: Duration::from_secs(30),
            fetchers_max: 1,
        };
        let idle = Duration::from_millis(501);
        let timeouts = std::iter::successors(Some(idle), |previous| Some(settings.timeout_after(*previous)));
        let timeouts: Vec<u128> = timeouts.skip(1).take(6).map(|timeout| timeout.as_millis()).collect();
        assert_eq!(timeouts, [3_500, 6_500, 12_500, 24_500, 30_500, 30_500]);
    }
}
