//! A member of a share group (KIP-932), which reads topics as a queue.
//!
//! ```text
//! coordinator ◀─ShareGroupHeartbeat─▶ heartbeat task ──assignment──▶ ShareConsumer ◀─ShareFetch, ShareAcknowledge─▶ leaders
//! ```
//!
//! A broker counts a delivery for every record that it sends, and archives a record after a few. So the consumer never
//! prefetches, and asks one broker at a time for no more records than its caller wants.

mod acquired;
mod heartbeat;
mod session;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::{BrokerId, ErrorCode, Uuid};
use protocol::Str;
use tokio::time::Instant;

use crate::reader::outage::{Availability, Severity, leader_of};
use crate::{ClientError, Cluster, Record, Topics, Unavailable};
pub use acquired::visit_acquired;
use heartbeat::Heartbeat;
use session::{Member, Session};

/// How long a round over all brokers waits for records when there are none.
const ROUND_WAIT: Duration = Duration::from_millis(500);
/// Least time between two refreshes of the metadata, and between two requests to a broker that failed.
const PAUSE: Duration = Duration::from_millis(200);
/// Locks are renewed this many times per lock duration.
const RENEWALS_PER_LOCK: u32 = 3;

/// What becomes of a record that a member holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Acknowledgement {
    /// The record was processed.
    Accept = 1,
    /// The record is delivered again, unless it has reached the delivery limit.
    Release = 2,
    /// The record is archived, and goes to the group's dead-letter topic if there is one.
    Reject = 3,
}

type Key = (Arc<str>, i32);

/// A share group member. Call [`Self::close`] when done: a dropped member stays in the group until its session expires.
#[derive(Debug)]
pub struct ShareConsumer {
    member: Member,
    heartbeat: Heartbeat,
    topics: Vec<String>,
    /// The assignment that `assigned` was built from.
    assignment: Vec<(Uuid, i32)>,
    assigned: BTreeMap<Key, Assigned>,
    /// When the metadata must be refreshed, because of a new assignment or an error.
    refresh_at: Option<Instant>,
    sessions: BTreeMap<BrokerId, Session>,
    /// The broker that each partition's records were last acquired from, and their topic id.
    sources: HashMap<Key, (BrokerId, Uuid)>,
    /// The broker that returned records last. The next round starts after it.
    served: Option<BrokerId>,
    /// Whether the last round returned no records.
    is_idle: bool,
    lock_duration: Option<Duration>,
    /// See [`Self::has_expiring_locks`].
    has_expiring_locks: bool,
}

#[derive(Debug, Default)]
struct Assigned {
    topic_id: Uuid,
    leader: Option<BrokerId>,
    availability: Availability,
}

impl ShareConsumer {
    /// Starts to join the group in the background.
    #[must_use]
    pub fn join(cluster: Arc<Cluster>, group: &str, topics: Vec<String>) -> Self {
        let member =
            Member { cluster, group: group.into(), id: Uuid::generate(rand::random).to_string().into() };
        Self {
            heartbeat: Heartbeat::start(member.clone(), names(&topics)),
            member,
            topics,
            assignment: Vec::new(),
            assigned: BTreeMap::new(),
            refresh_at: None,
            sessions: BTreeMap::new(),
            sources: HashMap::new(),
            served: None,
            is_idle: false,
            lock_duration: None,
            has_expiring_locks: false,
        }
    }

    /// Replaces the subscription. The coordinator assigns new partitions of the same topics without this.
    pub fn resubscribe(&mut self, topics: Vec<String>) {
        self.heartbeat.subscribe(names(&topics));
        self.topics = topics;
        self.refresh_at = Some(Instant::now());
    }

    /// Returns the partitions that this member fetches. Other members may get the rest.
    pub fn assigned(&self) -> impl Iterator<Item = (&str, i32)> {
        self.assigned.keys().map(|(topic, partition)| (&**topic, *partition))
    }

    /// Returns the assigned partitions that cannot be read at present. They are retried while the others continue.
    pub fn unavailable(&self) -> impl Iterator<Item = Unavailable> {
        self.assigned.iter().filter_map(|(key, assigned)| assigned.availability.report(key, None))
    }

    /// Returns whether a partition has failed, and may yet recover. See [`crate::RangeReader::is_done`] for how long.
    #[must_use]
    pub fn is_recovering(&self) -> bool {
        let mut all = self.assigned.values().map(|assigned| &assigned.availability);
        all.any(|availability| availability.is_failing() && !availability.is_overdue())
    }

    /// Returns how long the member may hold a record, once a broker has said so.
    #[must_use]
    pub fn lock_duration(&self) -> Option<Duration> {
        self.lock_duration
    }

    /// Acquires up to `records_max` records; Kafka 4.1 rounds that up to whole batches. An empty result means that no
    /// broker had any. Records that are not acknowledged stay locked until [`Self::close`], or until their lock expires:
    /// see [`Self::renewing`].
    /// If this call is cancelled, only [`Self::close`] may follow.
    ///
    /// # Errors
    /// The coordinator has refused the member, or a broker does not support share groups.
    pub async fn next(&mut self, records_max: usize) -> Result<Vec<Record>, ClientError> {
        let started = Instant::now();
        let assignment = self.heartbeat.assignment()?;
        if assignment != self.assignment || self.refresh_at.is_some_and(|due| due <= started) {
            self.assignment = assignment;
            self.refresh().await;
        }
        let mut by_leader: BTreeMap<BrokerId, Vec<(Key, Uuid)>> = BTreeMap::new();
        for (key, assigned) in self.assigned.iter().filter(|(_, it)| !it.availability.is_permanent()) {
            if let Some(leader) = assigned.leader {
                by_leader.entry(leader).or_default().push((key.clone(), assigned.topic_id));
            }
        }
        let mut round: Vec<_> = by_leader.into_iter().collect();
        round.retain(|(broker, _)| self.sessions.get(broker).is_none_or(|session| session.is_ready(started)));
        let first = round.partition_point(|(broker, _)| Some(*broker) <= self.served);
        round.rotate_left(first);
        // While any broker has records, waiting at another one would hold them up.
        let brokers = u32::try_from(round.len()).unwrap_or(u32::MAX).max(1);
        let wait = if self.is_idle { ROUND_WAIT / brokers } else { Duration::ZERO };
        let is_stalled = round.is_empty();
        for (broker, partitions) in round {
            let records = self.fetch(broker, &partitions, records_max, wait).await?;
            if !records.is_empty() {
                (self.served, self.is_idle) = (Some(broker), false);
                return Ok(records);
            }
        }
        if self.is_idle || is_stalled {
            // Errors are returned without waiting.
            tokio::time::sleep_until(started + PAUSE / 4).await;
        }
        self.is_idle = true;
        Ok(Vec::new())
    }

    async fn fetch(
        &mut self,
        broker: BrokerId,
        partitions: &[(Key, Uuid)],
        records_max: usize,
        wait: Duration,
    ) -> Result<Vec<Record>, ClientError> {
        let session = self.sessions.entry(broker).or_insert_with(|| Session::new(broker));
        let acquired = match session.fetch(&self.member, partitions, records_max, wait).await {
            Ok(acquired) => acquired,
            // The next fetch opens a new session.
            Err(error) if is_session_lost(&error) => return Ok(Vec::new()),
            Err(error)
                if error.code().is_some() && error.code() != Some(ErrorCode::ShareSessionLimitReached) =>
            {
                return Err(error);
            }
            Err(error) => {
                partitions.iter().for_each(|(key, _)| self.fail(key, error.clone()));
                return Ok(Vec::new());
            }
        };
        self.lock_duration = acquired.lock_duration.or(self.lock_duration);
        for (key, topic_id) in partitions {
            self.sources.insert(key.clone(), (broker, *topic_id));
            match (acquired.errors.get(key), self.assigned.get_mut(key)) {
                (None, Some(assigned)) => assigned.availability.succeed(),
                (Some(error), _) => self.fail(key, error.clone()),
                (None, None) => {}
            }
        }
        Ok(acquired.records)
    }

    fn fail(&mut self, key: &Key, error: ClientError) {
        let Some(Assigned { availability, .. }) = self.assigned.get_mut(key) else {
            return;
        };
        let severity = match error.code() {
            // The share coordinator is moving or loading, or the broker is full.
            Some(
                ErrorCode::CoordinatorNotAvailable
                | ErrorCode::FencedStateEpoch
                | ErrorCode::UnknownServerError
                | ErrorCode::ShareSessionLimitReached,
            ) => Severity::Transient,
            _ => Severity::of(&error),
        };
        availability.fail(Instant::now(), self.member.cluster.options().request_timeout, error, severity);
        self.refresh_at.get_or_insert_with(|| Instant::now() + PAUSE);
    }

    /// Finds the names and leaders of the assigned partitions.
    async fn refresh(&mut self) {
        let names: Vec<&str> = self.topics.iter().map(String::as_str).collect();
        let metadata = self.member.cluster.metadata(Topics::Named(&names)).await;
        let (now, timeout) = (Instant::now(), self.member.cluster.options().request_timeout);
        self.refresh_at = Some(now + PAUSE);
        let topics = match metadata {
            Ok(metadata) => metadata.topics,
            Err(error) => {
                for assigned in self.assigned.values_mut().filter(|assigned| assigned.leader.is_none()) {
                    assigned.availability.fail(now, timeout, error.clone(), Severity::Transient);
                }
                return;
            }
        };
        let by_id: HashMap<_, _> = topics.iter().map(|topic| (topic.id, topic)).collect();
        let mut former = std::mem::take(&mut self.assigned);
        for (topic_id, index) in &self.assignment {
            let Some(topic) = by_id.get(topic_id) else { continue };
            let key: Key = ((&*topic.name).into(), *index);
            let mut availability = former.remove(&key).unwrap_or_default().availability;
            let leader = leader_of(topic, *index).map_err(|error| {
                let severity = Severity::of_metadata(&error);
                availability.fail(now, timeout, error, severity);
            });
            let leader = leader.ok();
            self.assigned.insert(key, Assigned { topic_id: *topic_id, leader, availability });
        }
        if self.assigned.values().filter(|assigned| assigned.leader.is_some()).count()
            == self.assignment.len()
        {
            self.refresh_at = None;
        }
    }

    /// Notes the fate of a record from the last [`Self::next`]. [`Self::commit`] or [`Self::close`] sends it.
    pub fn acknowledge(&mut self, topic: &Arc<str>, partition: i32, offset: i64, kind: Acknowledgement) {
        let Some((broker, topic_id)) = self.sources.get(&(Arc::clone(topic), partition)) else { return };
        if let Some(session) = self.sessions.get_mut(broker) {
            session.acknowledge((*topic_id, partition), offset, kind);
        }
    }

    /// Runs `work`, and meanwhile renews the locks of the records that are not acknowledged. Locks that are due are renewed
    /// first. If this call is cancelled, only [`Self::close`] may follow.
    pub async fn renewing<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = std::pin::pin!(work);
        loop {
            let oldest = self.sessions.values().filter_map(Session::held_since).min();
            let Some((since, lock)) = oldest.zip(self.lock_duration) else { return work.await };
            let due = since + lock / RENEWALS_PER_LOCK;
            if Instant::now() < due
                && let Ok(done) = tokio::time::timeout_at(due, work.as_mut()).await
            {
                return done;
            }
            let renewals = self.sessions.values_mut().map(|session| session.renew(&self.member));
            self.has_expiring_locks |= join_all(renewals).await.iter().any(Result::is_err);
        }
    }

    /// Returns whether a renewal has failed, so that records may be delivered again. Kafka 4.1 has no renewals, and
    /// `share.renew.acknowledge.enable` can forbid them.
    #[must_use]
    pub fn has_expiring_locks(&self) -> bool {
        self.has_expiring_locks
    }

    /// Sends the acknowledgements, and returns once they are durable.
    ///
    /// # Errors
    /// Some may not have been applied, for example because the locks have expired. Those records are delivered again.
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        let sent = self.sessions.values_mut().map(|session| session.commit(&self.member));
        join_all(sent).await.into_iter().collect()
    }

    /// Sends the acknowledgements, releases all other records, and leaves the group.
    ///
    /// # Errors
    /// See [`Self::commit`].
    pub async fn close(self) -> Result<(), ClientError> {
        let closed = join_all(self.sessions.into_values().map(|session| session.close(&self.member))).await;
        self.heartbeat.leave(&self.member).await;
        closed.into_iter().collect()
    }
}

fn names(topics: &[String]) -> Vec<Str> {
    let sorted: BTreeSet<&str> = topics.iter().map(String::as_str).collect();
    sorted.into_iter().map(Str::from).collect()
}

fn is_session_lost(error: &ClientError) -> bool {
    matches!(error.code(), Some(ErrorCode::ShareSessionNotFound | ErrorCode::InvalidShareSessionEpoch))
}
