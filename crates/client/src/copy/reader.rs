//! Reads whole batches from many partitions. A partition that fails, or has no leader, does not hold up the others.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use model::{BrokerId, ErrorCode, Uuid, clamp};
use protocol::Records;
use protocol::messages::fetch::{FetchRequest, FetchResponse, PartitionData};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::Key;
use super::cursor::{Chunk, CopyError, Cursor, Need, Position};
use super::plan::{Partition, PlannedFetch, WAIT_MAX, plan};
use super::session::Session;
use crate::admin::Wait;
use crate::admin::offsets::{self, OffsetSpec, Wanted};
use crate::cluster::{CallOptions, Lane};
use crate::{ClientError, Cluster, Metadata, Target, Topics};

/// Distance between the serial numbers with which cursors begin.
const SERIAL_STEP: u64 = 1 << 32;

/// What has changed in one partition.
#[derive(Clone, Debug)]
pub struct Fetched {
    pub key: Key,
    pub result: Result<Chunk, CopyError>,
    /// The latest time at which the source had no record beyond the earlier chunks.
    pub caught_up_at: Option<Instant>,
}

/// Fetches as a `read_uncommitted` consumer, with one session per leader, and further connections for backlogs.
#[derive(Debug)]
pub struct CopyReader {
    cluster: Arc<Cluster>,
    cluster_id: Option<String>,
    cursors: BTreeMap<Key, Cursor>,
    sessions: BTreeMap<BrokerId, BTreeMap<Lane, Session>>,
    requests: JoinSet<Response>,
    /// Whether a request other than a fetch is in flight.
    is_looking_up: bool,
    serial: u64,
    uses_sessions: bool,
}

/// Partitions, with the serial numbers that their cursors had.
type Subjects = Vec<(Key, u64)>;

#[derive(Debug)]
enum Response {
    Fetch(BrokerId, Lane, Instant, Result<FetchResponse, ClientError>),
    Lookups(Box<Lookups>),
}

#[derive(Debug)]
struct Lookups {
    metadata: Option<(Subjects, Result<Metadata, ClientError>)>,
    log_starts: (Subjects, Vec<Result<i64, ClientError>>),
    gaps: (Subjects, Vec<bool>),
}

impl CopyReader {
    /// With `cluster_id`, a cluster that reports another id counts as unreachable.
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, cluster_id: Option<String>) -> Self {
        let (cursors, sessions, requests) = (BTreeMap::new(), BTreeMap::new(), JoinSet::new());
        Self {
            cluster,
            cluster_id,
            cursors,
            sessions,
            requests,
            is_looking_up: false,
            serial: 0,
            uses_sessions: true,
        }
    }

    /// For a reader of one or two responses, whose sessions would only displace others in the brokers.
    #[must_use]
    pub fn without_sessions(self) -> Self {
        Self { uses_sessions: false, ..self }
    }

    /// Reads a partition from `position` on, whether or not it was read before. Its first response yields a chunk even without records.
    pub fn start(&mut self, key: &Key, mut position: Position) {
        if position.topic_id.is_zero() {
            position.topic_id = self.cluster.pinned_id(&key.0).unwrap_or_default();
        }
        self.serial = self.serial.wrapping_add(SERIAL_STEP);
        self.cursors.insert(key.clone(), Cursor::new(position, self.serial));
    }

    pub fn remove(&mut self, key: &Key) {
        self.cursors.remove(key);
    }

    /// Leaves a partition out of the requests before `until`.
    pub fn hold(&mut self, key: &Key, until: Instant) {
        if let Some(cursor) = self.cursors.get_mut(key) {
            cursor.not_before = Some(until);
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.cursors.is_empty()
    }

    /// Waits for the next response, which may have nothing new. The fetches in flight ask for `bytes_max` together, but a broker
    /// returns one larger batch whole. Without partitions it waits forever. Cancel safe.
    pub async fn next(&mut self, bytes_max: usize) -> Vec<Fetched> {
        loop {
            let due = self.send(bytes_max);
            let timer = async {
                match due {
                    Some(due) => sleep_until(due).await,
                    None => std::future::pending().await,
                }
            };
            let joined = tokio::select! {
                biased;
                Some(joined) = self.requests.join_next() => joined,
                () = timer => continue,
            };
            return match joined {
                Ok(Response::Fetch(broker, lane, sent_at, response)) => {
                    self.take_fetch(broker, lane, sent_at, response)
                }
                Ok(Response::Lookups(lookups)) => self.take_lookups(*lookups),
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                // The runtime is shutting down.
                Err(_) => std::future::pending().await,
            };
        }
    }

    /// Sends the requests that are due, and returns when the next pause ends.
    fn send(&mut self, bytes_max: usize) -> Option<Instant> {
        let (now, mut due) = (Instant::now(), None::<Instant>);
        let mut fetches: BTreeMap<BrokerId, Vec<Partition<'_>>> = BTreeMap::new();
        let (mut unrouted, mut out_of_range, mut stalled) = (Vec::new(), Vec::new(), Vec::new());
        for (key, cursor) in &self.cursors {
            if let Some(at) = cursor.not_before.filter(|at| *at > now) {
                due = Some(due.map_or(at, |due| due.min(at)));
                continue;
            }
            match cursor.need {
                Need::Fetch { leader, .. } => fetches.entry(leader).or_default().push((key, cursor)),
                _ if self.is_looking_up => {}
                Need::Metadata => unrouted.push((key.clone(), cursor.serial)),
                Need::LogStart => out_of_range.push((key.clone(), cursor.serial)),
                Need::LocalStart => stalled.push(((key.clone(), cursor.serial), cursor.position.offset)),
            }
        }
        if !(unrouted.is_empty() && out_of_range.is_empty() && stalled.is_empty()) {
            self.is_looking_up = true;
            self.requests.spawn(look_up(Arc::clone(&self.cluster), unrouted, out_of_range, stalled));
        }
        self.sessions.retain(|broker, lanes| {
            fetches.contains_key(broker) || lanes.values().any(|it| it.bytes_in_flight.is_some())
        });
        let (bytes_max, mut sent) = (bytes_max / fetches.len().max(1), Vec::new());
        for (broker, partitions) in fetches {
            let lanes = self.sessions.entry(broker).or_default();
            let in_flight =
                lanes.iter().filter_map(|(lane, it)| Some((*lane, it.bytes_in_flight?))).collect();
            for planned in plan(partitions, &in_flight, bytes_max) {
                sent.extend(planned.partitions.iter().map(|(key, _)| (*key).clone()));
                let (cluster, lane) = (Arc::clone(&self.cluster), planned.lane);
                let request = request(lanes.entry(lane).or_default(), &planned, self.uses_sessions);
                self.requests.spawn(async move {
                    Response::Fetch(broker, lane, now, fetch(&cluster, broker, lane, request).await)
                });
            }
        }
        for key in sent {
            self.cursors.entry(key).and_modify(|cursor| cursor.is_in_flight = true);
        }
        due
    }

    /// Applies `step` to a partition's cursor unless that has changed since the request, and reports the result.
    fn step(
        &mut self,
        (key, serial): (&Key, u64),
        out: &mut Vec<Fetched>,
        step: impl FnOnce(&mut Cursor) -> Result<Option<Chunk>, CopyError>,
    ) {
        let Some(cursor) = self.cursors.get_mut(key).filter(|cursor| cursor.serial == serial) else { return };
        let caught_up_at = cursor.caught_up_at;
        let Some(result) = step(cursor).transpose() else { return };
        if matches!(result, Err(CopyError::Diverged(_) | CopyError::Permanent(_))) {
            self.cursors.remove(key);
        }
        out.push(Fetched { key: key.clone(), result, caught_up_at });
    }

    fn take_fetch(
        &mut self,
        broker: BrokerId,
        lane: Lane,
        sent_at: Instant,
        response: Result<FetchResponse, ClientError>,
    ) -> Vec<Fetched> {
        let (now, mut out) = (Instant::now(), Vec::new());
        let Some(mut session) = self.sessions.entry(broker).or_default().remove(&lane) else { return out };
        for (key, asked) in &session.asked {
            if let Some(cursor) = self.cursors.get_mut(key).filter(|cursor| cursor.serial == asked.serial) {
                cursor.is_in_flight = false;
            }
        }
        match response {
            Ok(response) => {
                session.responded(response.session_id);
                let names: HashMap<Uuid, &Arc<str>> =
                    session.asked.iter().map(|(key, asked)| (asked.topic_id, &key.0)).collect();
                let mut had_room = true;
                for topic in &response.responses {
                    let name = names.get(&topic.topic_id).filter(|_| !topic.topic_id.is_zero());
                    let name = name.map_or_else(|| Arc::from(&*topic.topic), |name| Arc::clone(name));
                    for data in &topic.partitions {
                        had_room &= !has_records(data);
                        let key = (Arc::clone(&name), data.partition_index);
                        let Some(asked) = session.asked.get(&key) else { continue };
                        self.step((&key, asked.serial), &mut out, |cursor| {
                            cursor.take_fetched(&key, data, now)
                        });
                    }
                }
                // A broker that enforces a quota withholds everything.
                for (key, asked) in
                    session.asked.iter().filter(|_| response.throttle_time_ms <= 0 || !had_room)
                {
                    if let Some(cursor) =
                        self.cursors.get_mut(key).filter(|cursor| cursor.serial == asked.serial)
                    {
                        cursor.confirm(sent_at, had_room);
                    }
                }
            }
            Err(error) => {
                let is_session_lost = session.is_incremental() && error.code().is_some();
                session.responded(0);
                for (key, asked) in session.asked.iter().filter(|_| !is_session_lost) {
                    self.step((key, asked.serial), &mut out, |cursor| Err(cursor.retry(error.clone(), now)));
                }
            }
        }
        self.sessions.entry(broker).or_default().insert(lane, session);
        out
    }

    fn take_lookups(&mut self, Lookups { metadata, log_starts, gaps }: Lookups) -> Vec<Fetched> {
        let (now, mut out) = (Instant::now(), Vec::new());
        self.is_looking_up = false;
        if let Some((subjects, metadata)) = metadata {
            let metadata =
                metadata.and_then(|metadata| match (&self.cluster_id, metadata.cluster_id.as_deref()) {
                    (Some(wanted), Some(found)) if wanted != found => Err(ClientError::Invalid(format!(
                        "the address leads to cluster {found}, and not to {wanted}"
                    ))),
                    _ => Ok(metadata),
                });
            for (key, serial) in &subjects {
                let unlisted = || ClientError::Invalid(format!("no response for topic {}", key.0));
                let topic = metadata
                    .as_ref()
                    .map_err(Clone::clone)
                    .and_then(|it| it.topic(&key.0).ok_or_else(unlisted));
                self.step((key, *serial), &mut out, |cursor| match topic {
                    Ok(topic) => cursor.take_metadata(topic, key.1, now).map(|()| None),
                    Err(error) => Err(cursor.retry(error, now)),
                });
            }
        }
        for ((key, serial), start) in log_starts.0.iter().zip(log_starts.1) {
            self.step((key, *serial), &mut out, |cursor| match start {
                Ok(start) => cursor.take_log_start(key, start).map(|()| None),
                Err(error) => Err(cursor.retry(error, now)),
            });
        }
        for ((key, serial), is_gap) in gaps.0.iter().zip(gaps.1) {
            self.step((key, *serial), &mut out, |cursor| Ok(cursor.take_gap(is_gap)));
        }
        out
    }
}

fn has_records(data: &PartitionData) -> bool {
    matches!(&data.records, Records::Bytes(bytes) if !bytes.is_empty())
}

/// Backlogs need no session, because their partitions change with every request.
fn request(session: &mut Session, planned: &PlannedFetch<'_>, uses_sessions: bool) -> FetchRequest {
    let wanted = planned.partitions.iter().map(|(key, cursor)| ((*key).clone(), cursor.asked()));
    let request = match planned.lane {
        Lane::Backlog(_) => session.request_in_order(wanted.collect()),
        _ => session.request(wanted.collect()),
    };
    session.bytes_in_flight = Some(planned.bytes_max);
    FetchRequest {
        max_wait_ms: clamp::millis_i32(planned.wait),
        min_bytes: 1,
        max_bytes: planned.bytes_max as i32,
        session_epoch: if uses_sessions { request.session_epoch } else { -1 },
        ..request
    }
}

async fn fetch(
    cluster: &Cluster,
    broker: BrokerId,
    lane: Lane,
    mut request: FetchRequest,
) -> Result<FetchResponse, ClientError> {
    let options =
        CallOptions { version_max: i16::MAX, lane, timeout: cluster.options().request_timeout + WAIT_MAX };
    let mut response = cluster.call(Target::Broker(broker), &request, options).await;
    if matches!(response, Err(ClientError::UnsupportedVersion { .. })) {
        // Before Kafka 2.7, a fetch cannot name an epoch. Nothing was sent.
        request
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
            .for_each(|it| it.last_fetched_epoch = -1);
        response = cluster.call(Target::Broker(broker), &request, options).await;
    }
    let response = response?;
    ClientError::check(response.error_code, None, || "a fetch".to_owned()).map(|()| response)
}

async fn look_up(
    cluster: Arc<Cluster>,
    unrouted: Subjects,
    out_of_range: Subjects,
    stalled: Vec<((Key, u64), i64)>,
) -> Response {
    let names: Vec<&str> =
        unrouted.iter().map(|((name, _), _)| &**name).collect::<BTreeSet<_>>().into_iter().collect();
    let metadata = if names.is_empty() { None } else { Some(cluster.metadata(Topics::Named(&names)).await) };
    let wanted: Vec<Wanted> = out_of_range
        .iter()
        .map(|((name, index), _)| Wanted::new(name, *index, OffsetSpec::Earliest))
        .collect();
    let starts = offsets::list_with(&cluster, &wanted, Wait::AtMost(cluster.options().request_timeout)).await;
    let starts = starts.into_iter().map(|listed| listed.map(|listed| listed.offset)).collect();
    let positions: Vec<(Key, i64)> =
        stalled.iter().map(|((key, _), offset)| (key.clone(), *offset)).collect();
    let gaps = are_gaps(&cluster, &positions).await;
    Response::Lookups(Box::new(Lookups {
        metadata: metadata.map(|metadata| (unrouted, metadata)),
        log_starts: (out_of_range, starts),
        gaps: (stalled.into_iter().map(|(subject, _)| subject).collect(), gaps),
    }))
}

/// Returns, for each offset at which fetches come back empty, whether it is a real gap. Kafka also returns an
/// empty response without an error when remote storage is slow, so an offset held only in remote storage
/// never counts as a gap.
pub async fn are_gaps(cluster: &Cluster, at: &[(Key, i64)]) -> Vec<bool> {
    let wanted: Vec<Wanted> =
        at.iter().map(|((name, index), _)| Wanted::new(name, *index, OffsetSpec::EarliestLocal)).collect();
    let local = offsets::list_with(cluster, &wanted, Wait::ForFailover).await;
    at.iter()
        .zip(local)
        .map(|((_, offset), local)| is_gap(*offset, &local.map(|listed| listed.offset)))
        .collect()
}

fn is_gap(offset: i64, earliest_local: &Result<i64, ClientError>) -> bool {
    match earliest_local {
        Ok(earliest_local) => offset >= *earliest_local,
        // A broker that does not support this query has no remote storage. Other errors are retried.
        Err(error) => matches!(error.code(), Some(ErrorCode::UnsupportedVersion | ErrorCode::InvalidRequest)),
    }
}

#[test]
fn remote_only_offsets_are_not_a_gap() {
    let refused = |code| Err(ClientError::Refused { code, message: None, what: String::new() });
    assert!(!is_gap(99, &Ok(100)) && is_gap(100, &Ok(100)));
    assert!(is_gap(99, &refused(ErrorCode::UnsupportedVersion)));
    assert!(!is_gap(99, &refused(ErrorCode::NotLeaderOrFollower)));
}
