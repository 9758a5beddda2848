//! Fetch, versions 4 to 18, for consumers and followers.
//!
//! - Version 7 (KIP-227): incremental sessions.
//! - Version 9: leader epochs are checked.
//! - Version 11 (KIP-392): a consumer sends its rack. With `replica.selector.class`, the leader redirects it
//!   to a replica in that rack. Every replica serves consumers the records that it knows to be committed.
//! - Version 12 (KIP-595): log divergence is reported.
//! - Version 13 (KIP-516): topic ids.
//! - Version 15 (KIP-903): a follower sends its broker epoch.
//! - Version 16 (KIP-951): NOT_LEADER_OR_FOLLOWER comes with the current leader.
//!
//! The first partition with records returns at least one batch, however large; after that the limits are
//! strict. A request waits up to `max.wait.ms` until `min.bytes` are available, unless there is an error or nothing to wait
//! for.
//!
//! A fetch first *locates* its records as slices of segment files (`scan.rs`). It repeats that for the partitions that change while it
//! waits, so idle ones cost nothing. Only the records that it then sends are verified, charged and counted (`respond.rs`).
//!
//! Followers fetch like consumers, but up to the log end offset. A private tagged field carries the end of
//! their fsynced log (docs/development/formats.md), which they update while the fetch waits (`report.rs`). Their fetch offset is an acknowledgement, and is recorded before the
//! partition is read. Any fetch, even an empty one, shows that the follower can reach this broker. A distant follower keeps several fetches
//! outstanding (`pipelined.rs`).
//!
//! Requesting records that are only in remote storage starts their download. The request waits for them as
//! for new records, for at least `remote.fetch.max.wait.ms` (`remote_wait.rs`). Until the client has read
//! them, they count against a memory limit that all responses share (`node::response_memory`).
//!
//! A consumer that has exceeded its quota gets a throttle time and no records (KIP-219).

mod aborted_order;
mod copy;
mod memory_permit;
mod pipelined;
mod read;
mod read_replica;
mod remote_wait;
mod report;
mod respond;
mod scan;
mod unknown_end;

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerEpoch, BrokerId, ErrorCode, Offset, clamp};
use network::compute::Lane;
use network::connection::Reply;
use network::counters::requests::RequestKind;
use network::file_work;
use network::response::Response;
use node::clock;
use node::counters::waiting::Operation;
use node::log_tail::SERVICE_REPLICA_ID;
use node::responses::entries::{UNKNOWN_PARTITIONS_MAX, truncate_topic_name};
use protocol::Decoder;
use protocol::Str;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchResponse};
use protocol::tags;
use replication::{ConsumerView, FetchIsolation, Filler, Watch};
use security::acl;
use timebase::Monotonic;
use tokio::time::Instant;

use crate::fetch_session::{FetchContext, FetchKey, FetchMetadata, FetchParams, SLOT_BYTES};
use memory_permit::MemoryWait;
use read::{Limits, ReadOutcome};
use respond::{QuotaCharge, push};
use scan::ScanResults;

use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 4..=18;
/// First version with topic ids.
const TOPIC_IDS_SINCE: i16 = 13;
/// First version in which consumers can fetch from followers.
const FOLLOWERS_SINCE: i16 = 11;
/// A small request that makes its session check more partitions than this continues in the compute pool.
const INLINE_PARTITIONS_MAX: usize = 1000;
/// A consumer without a session has its partitions kept between requests if it lists this many. Checking fewer anew costs little.
const KEPT_PARTITIONS_MIN: usize = 8;

pub(super) fn handle(mut context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: FetchRequest = context.decode(input)?;
    if replica(&request).is_some() {
        context.request.stamp.kind = RequestKind::fetch_of_follower();
    }
    if request.replica_id == SERVICE_REPLICA_ID && context.may_on_cluster(acl::Operation::ClusterAction) {
        context.request.usage = None;
    }
    if request.unknown_tags.has(tags::COPY) {
        return Ok(copy::handle(context, &request));
    }
    let entries = request.unknown_tags.read(tags::DURABLE_ENDS).unwrap_or_default();
    if !entries.is_empty() || request.unknown_tags.has(tags::END_WAIT) {
        return Ok(report::handle(&context, &request, &entries));
    }
    if request.unknown_tags.has(tags::PIPELINED) {
        return Ok(pipelined::handle(context, &request));
    }
    if !is_isolation_level(request.isolation_level) {
        return Ok(context.reply(&refused_all(&context, &request)));
    }
    let session = match begin_session(&context, &request) {
        Ok(session) => session,
        Err(error) => {
            return Ok(context.reply(&FetchResponse { error_code: error.code(), ..FetchResponse::default() }));
        }
    };
    let is_expensive = session.due_len > INLINE_PARTITIONS_MAX;
    let fetch = Fetch::new(context, &request, session);
    let wait = clamp::timeout(request.max_wait_ms);
    if is_expensive && !fetch.context.resources.is_offloaded() {
        return Ok(fetch.context.scheduler().defer(Lane::Light, Box::pin(async move { start(fetch, wait) })));
    }
    Ok(start(fetch, wait))
}

/// Answers with what the partitions have now, or waits up to `wait` for more.
fn start(mut fetch: Fetch, wait: Duration) -> Reply {
    fetch.scan();
    if fetch.is_done() && fetch.try_prepare() {
        return match fetch.respond() {
            Some(response) => Reply::Now(response),
            None => Reply::Close("fetch response cannot be encoded".to_owned()),
        };
    }
    let deadline = Instant::now() + wait;
    // The request has been dropped, and a session that is kept has memory of its own.
    let needed_bytes = if fetch.session.is_kept { 0 } else { fetch.session.due_len * SLOT_BYTES };
    let (takes_reports, is_large) = (fetch.takes_reports, fetch.context.resources.is_offloaded());
    if fetch.session.is_from_follower && is_large {
        // Unlike shrinking, this lets the response go ahead while clients leave theirs unread.
        fetch.context.resources.try_hold(needed_bytes);
    } else {
        fetch.context.resources.shrink_to(needed_bytes);
    }
    if takes_reports || is_large {
        fetch.context.request.release_frame();
        fetch.rack = fetch.rack.as_deref().map(Str::from);
    }
    let response = Box::pin(fetch.finish(deadline));
    if takes_reports {
        // Reports are further requests on the connection.
        Reply::Overlapping { response, muted_for: Duration::ZERO }
    } else if is_large {
        Reply::Parked(response)
    } else {
        Reply::Exclusive(response)
    }
}

/// Builds Kafka's response to an unknown isolation level. In versions with topic ids, it has only the
/// top-level error.
fn refused_all(context: &Context, request: &FetchRequest) -> FetchResponse {
    let error = context.unknown_error(format!("isolation level {} does not exist", request.isolation_level));
    let error_code = error.code();
    let mut responses = Vec::new();
    let topics = if context.api_version < TOPIC_IDS_SINCE { request.topics.as_slice() } else { &[] };
    for topic in topics {
        let name = key_name(&topic.topic);
        for requested in &topic.partitions {
            let key = FetchKey {
                topic_id: topic.topic_id,
                topic: Arc::clone(&name),
                partition: requested.partition,
            };
            let data =
                ReadOutcome::failed(error).to_data(requested.partition, FetchIsolation::HighWatermark, 0);
            push(&mut responses, &key, data);
        }
    }
    FetchResponse { error_code, session_id: request.session_id, responses, ..FetchResponse::default() }
}

/// Returns a topic's name for a [`FetchKey`]. With topic ids it is empty, and needs no allocation.
fn key_name(name: &str) -> Arc<str> {
    if name.is_empty() { Arc::default() } else { Arc::from(truncate_topic_name(name)) }
}

fn partition_params(request: &FetchRequest) -> impl Iterator<Item = (FetchKey, FetchParams)> {
    request.topics.iter().flat_map(|topic| {
        let name = key_name(&topic.topic);
        topic.partitions.iter().map(move |requested| {
            let params = FetchParams {
                fetch_offset: Offset(requested.fetch_offset),
                log_start_offset: Offset(requested.log_start_offset),
                max_bytes: requested.partition_max_bytes,
                current_leader_epoch: requested.current_leader_epoch,
                last_fetched_epoch: requested.last_fetched_epoch,
                durable_end: durable_end(requested),
            };
            let key = FetchKey {
                topic_id: topic.topic_id,
                topic: Arc::clone(&name),
                partition: requested.partition,
            };
            (key, params)
        })
    })
}

/// Records that a follower can reach this broker.
fn note_contact(context: &Context, id: BrokerId, request: &FetchRequest, now: Monotonic) {
    if context.node.image().broker(id).is_some() {
        let until = now.plus_ms(request.max_wait_ms.max(0));
        context.node.replicas.host().follower_contacts.heard_from(id, until);
    }
}

fn begin_session(context: &Context, request: &FetchRequest) -> Result<FetchContext, ErrorCode> {
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        let name = key_name(&topic.topic);
        let key = move |partition: &i32| FetchKey {
            topic_id: topic.topic_id,
            topic: Arc::clone(&name),
            partition: *partition,
        };
        topic.partitions.iter().map(key)
    });
    let forgotten: Vec<FetchKey> = forgotten.collect();
    let follower = replica(request).filter(|_| context.may_on_cluster(acl::Operation::ClusterAction));
    let (image, now) = (context.node.image(), clock::monotonic());
    if let Some((id, _)) = follower {
        note_contact(context, id, request, now);
    }
    let partition_count: usize = request.topics.iter().map(|topic| topic.partitions.len()).sum();
    // A client that rotates its partitions with every request would lose the same ones to every throttled response.
    let has_quota = || context.node.live.client_quotas.fetch_bytes_max(context.client()) < usize::MAX;
    // The session also shows whether a consumer has ignored a redirect.
    let is_kept = partition_count >= KEPT_PARTITIONS_MIN
        || has_rack(context, request)
        || partition_count > 1 && has_quota();
    let metadata = FetchMetadata {
        session_id: request.session_id,
        epoch: request.session_epoch,
        uses_topic_ids: context.api_version >= TOPIC_IDS_SINCE,
        // A follower's session may evict those of consumers.
        is_from_follower: follower.is_some(),
        isolation: isolation(request),
        partitions_max: image.partition_count() + UNKNOWN_PARTITIONS_MAX,
        metadata_offset: image.offset(),
        connection: (replica(request).is_none() && is_kept).then_some(context.connection),
    };
    let next_id = || rand::random::<i32>() & i32::MAX;
    context.service.fetch_sessions.begin(metadata, partition_params(request), &forgotten, now, next_id)
}

/// Returns whether the reader has a rack, and this broker takes racks into account.
fn has_rack(context: &Context, request: &FetchRequest) -> bool {
    context.node.settings.rack_aware && !request.rack_id.is_empty()
}

/// Returns whether `level` is read uncommitted or read committed.
pub(super) fn is_isolation_level(level: i8) -> bool {
    matches!(level, 0 | 1)
}

/// Returns how far the reader may read. Only followers, which need ClusterAction, see uncommitted records. Every
/// negative replica id is a consumer's.
fn isolation(request: &FetchRequest) -> FetchIsolation {
    match (replica(request).is_none(), request.isolation_level) {
        (false, _) => FetchIsolation::LogEnd,
        (true, 1) => FetchIsolation::TxnCommitted,
        (true, _) => FetchIsolation::HighWatermark,
    }
}

/// Chooses the filler that the clients of a request version understand. segmentio/kafka-go uses version 10, and rskafka 4.
fn filler(version: i16) -> Filler {
    match version {
        ..10 => Filler::EmptyBatch,
        10 => Filler::EarlyMarker,
        _ => Filler::Marker,
    }
}

/// Returns the end of a follower's fsynced log. Without the tagged field, nothing counts as fsynced.
fn durable_end(requested: &FetchPartition) -> Offset {
    requested.unknown_tags.read(tags::DURABLE_END).unwrap_or(Offset::NONE)
}

/// Returns the follower's broker id and epoch, or `None` for a consumer.
fn replica(request: &FetchRequest) -> Option<(BrokerId, BrokerEpoch)> {
    let state = &request.replica_state;
    if state.replica_id >= 0 {
        return Some((BrokerId(state.replica_id), BrokerEpoch(state.replica_epoch)));
    }
    (request.replica_id >= 0).then_some((BrokerId(request.replica_id), BrokerEpoch(-1)))
}

/// A fetch request in progress.
struct Fetch {
    context: Context,
    session: FetchContext,
    limits: Limits,
    /// The consumer's rack, if it may be redirected to a nearby replica.
    rack: Option<Str>,
    min_bytes: usize,
    may_wait: bool,
    /// Whether the request subscribes to partition changes. Unless its session is kept, that only pays off once it has
    /// to wait.
    is_watching: bool,
    /// Whether the follower reports its durable ends while the request waits.
    takes_reports: bool,
    is_pipelined: bool,
    /// See [`tags::IN_FLIGHT_BYTES_MAX`].
    in_flight_bytes_max: usize,
    /// When the request arrived. The metrics of a pipelined one begin later, with its turn.
    arrived: Instant,
    /// See [`tags::LAG_PROBE`]. Quotas and the network metrics still count it.
    is_lag_probe: bool,
    round: ScanResults,
    memory_wait: MemoryWait,
    /// Set once the located records are final.
    quota_charge: Option<QuotaCharge>,
    /// Time spent waiting for new records, which is not latency.
    polled: Duration,
}

impl Fetch {
    fn new(context: Context, request: &FetchRequest, session: FetchContext) -> Self {
        let isolation = isolation(request);
        let requested = clamp::limit(request.max_bytes);
        let replica = replica(request);
        let quota_max = match replica {
            None if context.usage.is_some() => {
                context.node.live.client_quotas.fetch_bytes_max(context.client())
            }
            _ => usize::MAX,
        };
        let max_bytes = requested.min(context.node.settings.fetch_max_bytes).min(quota_max);
        let min_bytes = clamp::limit(request.min_bytes).min(max_bytes);
        let may_wait = request.max_wait_ms > 0 && session.has_partitions;
        let may_follow = isolation != FetchIsolation::LogEnd && context.api_version >= FOLLOWERS_SINCE;
        let wants_stored = replica.is_some() || request.unknown_tags.has(tags::STORED_BATCHES);
        let view = (!wants_stored).then(|| ConsumerView { filler: filler(context.api_version) });
        let limits = Limits { max_bytes, isolation, replica, may_follow, view };
        let is_sent = may_follow && has_rack(&context, request);
        let rack = is_sent.then(|| request.rack_id.clone());
        let is_watching = session.is_kept;
        let takes_reports = session.is_from_follower
            && session.session_id != 0
            && request.unknown_tags.has(tags::DURABLE_ENDS);
        let (round, memory_wait) = (ScanResults::default(), MemoryWait::default());
        let polled = Duration::ZERO;
        Self {
            arrived: context.stamp.received,
            is_pipelined: request.unknown_tags.has(tags::PIPELINED),
            in_flight_bytes_max: request
                .unknown_tags
                .read(tags::IN_FLIGHT_BYTES_MAX)
                .or_else(|| request.unknown_tags.read(tags::IN_FLIGHT_BYTES_MAX_0_5))
                .map_or(usize::MAX, |it| clamp::size(it).max(1)),
            context,
            session,
            limits,
            rack,
            min_bytes,
            may_wait,
            is_watching,
            takes_reports,
            is_lag_probe: request.unknown_tags.has(tags::LAG_PROBE),
            round,
            memory_wait,
            quota_charge: None,
            polled,
        }
    }

    /// Returns whether the response can be sent now.
    fn is_done(&self) -> bool {
        !self.round.is_cut_short
            && !self.round.end_wait.is_pending
            && !self.has_only_pending_records()
            && (!self.may_wait || self.round.counted_bytes >= self.min_bytes as u128 || self.round.is_urgent)
    }

    /// Waits for records after the first scan, and responds.
    async fn finish(mut self, deadline: Instant) -> Option<Response> {
        let service = Arc::clone(&self.context.service);
        let wait = service.node.metrics.waiting.begin(Operation::Fetch);
        self = self.wait(deadline).await;
        drop(wait);
        if !self.try_prepare() {
            self = self.run_blocking(|fetch| _ = fetch.try_prepare()).await;
        }
        self.respond()
    }

    /// Rechecks the partitions whenever one changes, until there is enough data or the deadline passes.
    async fn wait(mut self, mut deadline: Instant) -> Self {
        self = self.finish_scan().await;
        if self.is_done() {
            return self;
        }
        if !self.is_watching {
            // Subscribe and check again: records that arrived since the first check triggered no
            // notification.
            self.is_watching = true;
            self.scan_all();
            self = self.finish_scan().await;
            if self.is_done() {
                return self;
            }
        }
        let watch = Arc::clone(&self.session.session.lock().watch);
        let began = Instant::now();
        loop {
            deadline = self.remote_wait().map_or(deadline, |wait| deadline.max(began + wait));
            // Nothing announces the end of a pause.
            deadline = self.round.pause.take().map_or(deadline, |pause| deadline.min(Instant::now() + pause));
            let until = self.round.end_wait.until().unwrap_or(deadline);
            let has_expired = !self.poll(&watch, until).await && until >= deadline;
            self.scan();
            self = self.finish_scan().await;
            if self.is_done() || has_expired && !self.round.end_wait.is_pending {
                return self;
            }
        }
    }

    /// Like [`Self::wait_for_change`], and times a consumer's wait unless it is for memory or remote storage.
    async fn poll(&mut self, watch: &Watch, deadline: Instant) -> bool {
        let is_polling = self.limits.replica.is_none()
            && !matches!(self.memory_wait, MemoryWait::Awaited(_))
            && self.remote_wait().is_none();
        let began = is_polling.then(Instant::now);
        let has_changed = self.wait_for_change(watch, deadline).await;
        self.polled += began.map_or(Duration::ZERO, |began| began.elapsed());
        has_changed
    }

    /// Finishes the last check on a blocking thread, if it stopped to avoid waiting for the disk.
    async fn finish_scan(self) -> Self {
        if self.round.is_cut_short { self.run_blocking(Self::scan).await } else { self }
    }

    /// Runs `step` on a thread that may wait for the disk.
    async fn run_blocking(mut self, step: fn(&mut Self)) -> Self {
        let context = self.context.clone();
        let work = move || {
            context.work(|| step(&mut self));
            self
        };
        file_work::run(work).await
    }

    fn uses_topic_ids(&self) -> bool {
        self.context.api_version >= TOPIC_IDS_SINCE
    }
}
