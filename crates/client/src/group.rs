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
mod partitions;
mod subscription;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use model::ErrorCode;
use tokio::time::Instant;

use super::admin::offsets::OffsetSpec;
use super::reader::outage::Availability;
use super::{ClientError, Cluster, RangeReader, ReaderOptions, Record, Seek, Truncation, Unavailable};
use heartbeat::{Heartbeat, MemberStatus};
pub use member::ConsumerGroupMember;
use membership::Membership;
use partitions::Partitions;
use subscription::Watch;

#[derive(Clone, Debug)]
pub struct GroupOptions {
    pub group: String,
    pub topics: Subscription,
    /// Start position in partitions without a committed offset. With `None`, such a partition is an error. After the
    /// first assignment, `Latest` means the time of that assignment, so that a new partition loses no records.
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
    /// Kept across rebalances.
    partitions: Partitions,
    /// See [`Self::tolerating_outages`].
    tolerates_outages: bool,
    /// Whether the subscription has changed since the member joined.
    must_rejoin: bool,
}

#[derive(Debug)]
struct Joined {
    membership: Membership,
    heartbeat: Heartbeat,
    watch: Watch,
}

impl GroupConsumer {
    /// Creates a consumer, which joins the group on the first call to [`Self::next`].
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, options: GroupOptions) -> Self {
        Self {
            partitions: Partitions::new(Arc::clone(&cluster), options.reader.clone()),
            cluster,
            options,
            member_id: String::new(),
            joined: None,
            committed_at: Instant::now(),
            failing: None,
            tolerates_outages: false,
            must_rejoin: false,
        }
    }

    /// Reads each partition only up to the end that it had when it was assigned. See [`Self::is_done`].
    #[must_use]
    pub fn until_end(mut self) -> Self {
        self.partitions.end = Seek::END;
        self
    }

    /// Retries a partition that cannot be read for as long as it is assigned, instead of failing after the request
    /// timeout. Joining then does not wait for start offsets. See [`Self::unavailable`].
    #[must_use]
    pub fn tolerating_outages(self) -> Self {
        Self { tolerates_outages: true, ..self }
    }

    /// Applies [`GroupOptions::start`] to offsets that are out of range too. See [`crate::RangeReader::set_offset_reset`].
    #[must_use]
    pub fn resetting_offsets(mut self) -> Self {
        self.partitions.reader.set_offset_reset(self.options.start);
        self
    }

    /// Makes the member rejoin with these topics, which also assigns new partitions. `start` replaces
    /// [`GroupOptions::start`].
    pub fn resubscribe(&mut self, topics: Subscription, start: Option<OffsetSpec>) {
        (self.options.topics, self.options.start) = (topics, start);
        self.partitions.started_ms = None;
        self.must_rejoin = true;
    }

    /// Returns whether the member has partitions, and [`RangeReader::is_done`] holds for them.
    #[must_use]
    pub fn is_done(&self) -> bool {
        !self.assigned().is_empty() && self.partitions.reader.is_done()
    }

    /// Returns the assigned partitions that cannot be read at present. They are retried while the others continue.
    pub fn unavailable(&self) -> impl Iterator<Item = Unavailable> {
        self.reader().into_iter().flat_map(RangeReader::unavailable)
    }

    /// Returns the partitions that the last call to [`Self::next`] has rewound, because their leader has lost records.
    pub fn take_truncations(&mut self) -> Vec<Truncation> {
        std::mem::take(&mut self.partitions.truncations)
    }

    /// Returns the next records, possibly none. Must be called again within the rebalance timeout. Each call
    /// marks the previous call's records as processed, so they may be committed.
    ///
    /// # Errors
    /// The group cannot be joined, or a partition has a permanent error or has been unreadable for the request
    /// timeout. The consumer remains usable, and retries the partition.
    pub async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        self.mark_done();
        self.next_without_marking().await
    }

    /// Returns whether the next read will commit what is marked as processed, and give up the assigned partitions.
    #[must_use]
    pub fn is_about_to_rejoin(&self) -> bool {
        let is_rebalancing =
            |joined: &Joined| matches!(joined.heartbeat.standing(), MemberStatus::Rebalancing);
        self.must_rejoin || self.joined.as_ref().is_some_and(is_rebalancing)
    }

    /// Like [`Self::next`], but earlier records stay uncommitted until [`Self::mark_done`]. A rebalance returns them again.
    ///
    /// # Errors
    /// See [`Self::next`].
    pub async fn next_without_marking(&mut self) -> Result<Vec<Record>, ClientError> {
        self.check_partitions()?;
        if let Some(joined) = &mut self.joined {
            // Rejoining would move the end of a bounded read.
            self.must_rejoin |= joined.watch.has_changed() && self.partitions.end != Seek::END;
            match joined.heartbeat.standing() {
                MemberStatus::Stable if !self.must_rejoin => {}
                MemberStatus::Stable | MemberStatus::Rebalancing => {
                    // If this fails, the partition's next owner reads these records again.
                    drop(self.commit_before_revocation().await);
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
        Ok(self.partitions.next().await)
    }

    /// Returns the error of a partition that is not worth waiting for. A recreated topic only needs a new assignment.
    fn check_partitions(&mut self) -> Result<(), ClientError> {
        let is_fatal =
            if self.tolerates_outages { Availability::is_permanent } else { Availability::is_overdue };
        let failed = self.partitions.reader.take_failure(is_fatal);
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
        self.partitions.give_back(record);
    }

    /// Returns the reader, unless the member is between assignments.
    fn reader(&self) -> Option<&RangeReader> {
        self.joined.as_ref().map(|_| &self.partitions.reader)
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
        let ranges = self.reader().into_iter().flat_map(RangeReader::ranges);
        ranges.map(|(topic, partition, range)| (topic, partition, range.start))
    }

    /// Commits the position of every assigned partition, after all records returned so far.
    ///
    /// # Errors
    /// The commit may not have been applied, for example because the group has rebalanced.
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        self.mark_done();
        self.commit_done().await
    }

    /// Marks all records returned so far as processed. [`Self::next`] does this too.
    pub fn mark_done(&mut self) {
        self.partitions.mark_done();
    }

    async fn commit_done(&mut self) -> Result<(), ClientError> {
        let Some(joined) = &self.joined else { return Ok(()) };
        self.partitions.commit(&self.options.group, &joined.membership.as_committer()).await
    }

    async fn commit_before_revocation(&mut self) -> Result<(), ClientError> {
        if self.options.commit_interval.is_none() || self.joined.is_none() {
            return Ok(());
        }
        self.partitions.await_starts().await;
        self.commit_done().await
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
        let committed = self.commit_before_revocation().await;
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
        self.partitions.retain(&membership.assigned.iter().cloned().collect());
        self.partitions.start(&self.options, &membership.assigned).await?;
        if !self.tolerates_outages {
            // A member that starts at the end must receive every record written after it has its assignment.
            self.partitions.reader.locate().await;
        }
        let watch =
            Watch::start(Arc::clone(&self.cluster), self.options.topics.clone(), membership.snapshot.clone());
        Ok(Joined { membership, heartbeat, watch })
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
