//! Consumer group members, which read their assigned partitions and commit offsets. [`ConsumerGroupMember`] uses the
//! protocol of KIP-848, and [`GroupConsumer`] the classic one:
//!
//! ```text
//!          ┌── rebalance, or the member is unknown ──┐
//!          ▼                                         │
//! JoinGroup ─▶ (the leader assigns) ─▶ SyncGroup ─▶ read, heartbeat, commit ─▶ LeaveGroup
//! ```

mod assignor;
mod heartbeat;
mod member;
mod membership;
mod starts;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use model::ErrorCode;
use tokio::time::Instant;

use super::admin::groups::{self, GroupOffset};
use super::admin::offsets::OffsetSpec;
use super::reader::outage::Availability;
use super::{
    ClientError, Cluster, RangeReader, ReaderOptions, Record, Seek, Topics, Truncation, Unavailable,
};
use heartbeat::{Heartbeat, MemberStatus};
pub use member::ConsumerGroupMember;
use membership::Membership;
use starts::seeks;

#[derive(Clone, Debug)]
pub struct GroupOptions {
    pub group: String,
    pub topics: Subscription,
    /// Start position in partitions without a committed offset. With `None`, such a partition is an error.
    pub start: Option<OffsetSpec>,
    pub session_timeout: Duration,
    /// Time that other members have to rejoin during a rebalance.
    pub rebalance_timeout: Duration,
    /// `group.instance.id`
    pub instance_id: Option<String>,
    /// Auto-commit interval. `None` disables auto-commit.
    pub commit_interval: Option<Duration>,
    pub reader: ReaderOptions,
}

/// The topics that a member subscribes to.
#[derive(Clone)]
pub enum Subscription {
    Named(Vec<String>),
    /// All topics whose name satisfies the predicate.
    Matching(Arc<dyn Fn(&str) -> bool + Send + Sync>),
}

impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Named(names) => names.fmt(f),
            Self::Matching(_) => f.write_str("a pattern"),
        }
    }
}

impl GroupOptions {
    /// Returns the Java consumer's defaults, which start at the end of partitions without a committed offset.
    #[must_use]
    pub fn new(group: &str, topics: Subscription) -> Self {
        Self {
            group: group.to_owned(),
            topics,
            start: Some(OffsetSpec::Latest),
            session_timeout: Duration::from_secs(45),
            rebalance_timeout: Duration::from_secs(300),
            instance_id: None,
            commit_interval: Some(Duration::from_secs(5)),
            reader: ReaderOptions::default(),
        }
    }
}

/// Backoff before rejoining after the coordinator was unreachable.
const PAUSE: Duration = Duration::from_millis(50);

type Offsets = BTreeMap<(String, i32), i64>;

/// Returns the offsets in `done` that differ from those in `committed`, each with the leader epoch of the record before it.
fn uncommitted(
    done: &Offsets,
    committed: &Offsets,
    epoch_before: impl Fn(&str, i32, i64) -> i32,
) -> Vec<GroupOffset> {
    let changed = done.iter().filter(|(key, offset)| committed.get(*key) != Some(offset));
    let entry = |((topic, partition), offset): (&(String, i32), &i64)| GroupOffset {
        topic: topic.clone(),
        partition: *partition,
        offset: *offset,
        leader_epoch: epoch_before(topic, *partition, *offset),
        metadata: String::new(),
    };
    changed.map(entry).collect()
}

/// A group member. Call [`Self::close`] when done: a dropped member stays in the group until its session
/// expires.
#[derive(Debug)]
pub struct GroupConsumer {
    cluster: Arc<Cluster>,
    options: GroupOptions,
    /// Kept across rebalances.
    member_id: String,
    joined: Option<Joined>,
    committed_at: Instant,
    /// Start of the current series of failed joins.
    failing: Option<Instant>,
    /// See [`Self::until_end`].
    end: Option<Seek>,
    /// See [`Self::tolerating_outages`].
    tolerates_outages: bool,
    /// Whether the subscription has changed since the member joined.
    must_rejoin: bool,
    /// The partitions that the last call to [`Self::next`] has rewound.
    truncations: Vec<Truncation>,
}

#[derive(Debug)]
struct Joined {
    membership: Membership,
    heartbeat: Heartbeat,
    reader: RangeReader,
    /// Offsets after the records returned to the caller.
    given: Offsets,
    /// Offsets after the records that the caller has finished processing.
    done: Offsets,
    committed: Offsets,
}

impl GroupConsumer {
    /// Creates a consumer, which joins the group on the first call to [`Self::next`].
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, options: GroupOptions) -> Self {
        Self {
            cluster,
            options,
            member_id: String::new(),
            joined: None,
            committed_at: Instant::now(),
            failing: None,
            end: None,
            tolerates_outages: false,
            must_rejoin: false,
            truncations: Vec::new(),
        }
    }

    /// Reads each partition only up to the end that it had when it was assigned. See [`Self::is_done`].
    #[must_use]
    pub fn until_end(self) -> Self {
        Self { end: Some(Seek::END), ..self }
    }

    /// Retries a partition that cannot be read for as long as it is assigned, instead of failing after the request
    /// timeout. Joining then does not wait for start offsets. See [`Self::unavailable`].
    #[must_use]
    pub fn tolerating_outages(self) -> Self {
        Self { tolerates_outages: true, ..self }
    }

    /// Makes the member rejoin with these topics, which also assigns new partitions. `start` replaces
    /// [`GroupOptions::start`].
    pub fn resubscribe(&mut self, topics: Subscription, start: Option<OffsetSpec>) {
        (self.options.topics, self.options.start) = (topics, start);
        self.must_rejoin = true;
    }

    /// Returns whether the member has partitions, and [`RangeReader::is_done`] holds for them.
    #[must_use]
    pub fn is_done(&self) -> bool {
        !self.assigned().is_empty() && self.joined.as_ref().is_some_and(|joined| joined.reader.is_done())
    }

    /// Returns the assigned partitions that cannot be read at present. They are retried while the others continue.
    pub fn unavailable(&self) -> impl Iterator<Item = Unavailable> {
        self.joined.iter().flat_map(|joined| joined.reader.unavailable())
    }

    /// Returns the partitions that the last call to [`Self::next`] has rewound, because their leader has lost records.
    pub fn take_truncations(&mut self) -> Vec<Truncation> {
        std::mem::take(&mut self.truncations)
    }

    /// Returns the next records, possibly none. Must be called again within the rebalance timeout. Each call
    /// marks the previous call's records as processed, so they may be committed.
    ///
    /// # Errors
    /// The group cannot be joined, or a partition has a permanent error or has been unreadable for the request
    /// timeout. The consumer remains usable, and retries the partition.
    pub async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        self.mark_done();
        self.check_partitions()?;
        if let Some(joined) = &mut self.joined {
            match joined.heartbeat.standing() {
                MemberStatus::Stable if !self.must_rejoin => {}
                MemberStatus::Stable | MemberStatus::Rebalancing => {
                    if self.options.commit_interval.is_some() {
                        // If this fails, the partition's next owner reads these records again.
                        drop(self.commit_done().await);
                    }
                    self.joined = None;
                }
                MemberStatus::Lost => {
                    self.member_id.clear();
                    self.joined = None;
                }
            }
        }
        if self.joined.is_none() {
            match self.join().await {
                Ok(joined) => self.joined = Some(joined),
                Err(error) if error.is_of_network() && !self.is_failing_too_long() => {
                    tokio::time::sleep(PAUSE).await;
                    return Ok(Vec::new());
                }
                Err(error) => return Err(error),
            }
            (self.failing, self.must_rejoin) = (None, false);
            self.committed_at = Instant::now();
        }
        if self.options.commit_interval.is_some_and(|interval| self.committed_at.elapsed() >= interval) {
            self.committed_at = Instant::now();
            match self.commit_done().await {
                // The next heartbeat determines the member's state.
                Err(error) if error.is_of_network() || is_rebalance_error(&error) => {}
                // A subscribed topic was deleted. The other topics' offsets are committed.
                Err(error) if is_topic_deleted(&error) => {}
                committed => committed?,
            }
        }
        let Some(joined) = &mut self.joined else { return Ok(Vec::new()) };
        if joined.membership.assigned.is_empty() {
            tokio::time::sleep(self.options.reader.max_wait).await;
            return Ok(Vec::new());
        }
        let records = joined.reader.next().await;
        self.truncations = joined.reader.take_truncations();
        for Truncation { topic, partition, offsets } in &self.truncations {
            let key = (topic.to_string(), *partition);
            // The same offset may have to be committed again, with another epoch.
            joined.committed.remove(&key);
            joined.done.insert(key.clone(), offsets.start);
            joined.given.insert(key, offsets.start);
        }
        for record in &records {
            joined.given.insert((record.topic.to_string(), record.partition), record.offset + 1);
        }
        Ok(records)
    }

    /// Returns the error of a partition that is not worth waiting for. A recreated topic only needs a new assignment.
    fn check_partitions(&mut self) -> Result<(), ClientError> {
        let is_fatal =
            if self.tolerates_outages { Availability::is_permanent } else { Availability::is_overdue };
        let failed = self.joined.as_mut().and_then(|joined| joined.reader.take_failure(is_fatal));
        let Some(failed) = failed else { return Ok(()) };
        if failed.error.code() != Some(ErrorCode::InconsistentTopicId) {
            return Err(failed.into());
        }
        self.must_rejoin = true;
        Ok(())
    }

    /// Excludes this record and all later ones of its partition from commits, so that another consumer reads
    /// them.
    pub fn give_back(&mut self, record: &Record) {
        let key = (record.topic.to_string(), record.partition);
        if let Some(given) = self.joined.as_mut().and_then(|joined| joined.given.get_mut(&key)) {
            *given = record.offset.min(*given);
        }
    }

    fn is_failing_too_long(&mut self) -> bool {
        let since = *self.failing.get_or_insert_with(Instant::now);
        since.elapsed() > self.cluster.options().request_timeout
    }

    /// Returns the partitions assigned to this member.
    #[must_use]
    pub fn assigned(&self) -> &[(String, i32)] {
        self.joined.as_ref().map_or(&[], |joined| &joined.membership.assigned)
    }

    /// Returns the next offset to read in each partition whose start is known.
    pub fn positions(&self) -> impl Iterator<Item = (&str, i32, i64)> {
        let ranges = self.joined.iter().flat_map(|joined| joined.reader.ranges());
        ranges.map(|(topic, partition, range)| (topic, partition, range.start))
    }

    /// Commits the offsets after all records returned so far.
    ///
    /// # Errors
    /// The commit may not have been applied, for example because the group has rebalanced.
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        self.mark_done();
        self.commit_done().await
    }

    /// Marks all records returned so far as processed. [`Self::next`] does this too.
    pub fn mark_done(&mut self) {
        if let Some(joined) = &mut self.joined {
            joined.done.clone_from(&joined.given);
        }
    }

    async fn commit_done(&mut self) -> Result<(), ClientError> {
        let Some(joined) = &mut self.joined else { return Ok(()) };
        let mut to_commit = uncommitted(&joined.done, &joined.committed, |topic, partition, offset| {
            joined.reader.epoch_before(topic, partition, offset)
        });
        if !to_commit.is_empty() {
            // Offsets are committed by name, and would make the group skip records of a recreated topic.
            let mut names: Vec<&str> = to_commit.iter().map(|it| it.topic.as_str()).collect();
            names.dedup();
            let recreated =
                joined.reader.recreated_topics(&self.cluster.metadata(Topics::Named(&names)).await?);
            to_commit.retain(|it| !recreated.contains(it.topic.as_str()));
        }
        if to_commit.is_empty() {
            return Ok(());
        }
        let member = joined.membership.as_committer();
        for (_, committed) in
            groups::commit_all(&self.cluster, &self.options.group, &member, &to_commit).await?
        {
            committed?;
        }
        joined.committed.clone_from(&joined.done);
        Ok(())
    }

    /// Commits if auto-commit is enabled, and leaves the group.
    ///
    /// # Errors
    /// Committing or leaving failed. At the latest, the member is removed when its session expires.
    pub async fn close(mut self) -> Result<(), ClientError> {
        self.mark_done();
        self.leave().await
    }

    /// Like [`Self::close`], but does not commit records returned since the last [`Self::mark_done`], or by
    /// the last [`Self::next`].
    ///
    /// # Errors
    /// Committing or leaving failed. At the latest, the member is removed when its session expires.
    pub async fn leave(mut self) -> Result<(), ClientError> {
        let committed =
            if self.options.commit_interval.is_some() { self.commit_done().await } else { Ok(()) };
        let member_id = std::mem::take(&mut self.member_id);
        // Stop the heartbeats. The member leaves whether or not it has finished joining.
        drop(self.joined.take());
        if !member_id.is_empty() {
            membership::leave(&self.cluster, &self.options, &member_id).await?;
        }
        committed
    }

    async fn join(&mut self) -> Result<Joined, ClientError> {
        let membership = Membership::join(&self.cluster, &self.options, &mut self.member_id).await?;
        let heartbeat = Heartbeat::start(Arc::clone(&self.cluster), &membership, &self.options);
        let mut reader = RangeReader::new(Arc::clone(&self.cluster), self.options.reader.clone()).rewinding();
        let end = self.end.unwrap_or(Seek::Exact(i64::MAX));
        for ((topic, partition), (start, epochs)) in
            seeks(&self.cluster, &self.options, &membership.assigned).await?
        {
            reader.resume(&topic, partition, [start, end], epochs);
        }
        if !self.tolerates_outages {
            // A member that starts at the end must receive every record written after it has its assignment.
            reader.locate().await;
        }
        Ok(Joined {
            membership,
            heartbeat,
            reader,
            given: Offsets::new(),
            done: Offsets::new(),
            committed: Offsets::new(),
        })
    }
}

fn is_rebalance_error(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration | ErrorCode::UnknownMemberId)
    )
}

fn is_topic_deleted(error: &ClientError) -> bool {
    matches!(error.code(), Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId))
}
