//! A group member that uses the KIP-848 protocol (`group.protocol=consumer`), in which the coordinator
//! assigns partitions.
//!
//! ```text
//! coordinator ◀──ConsumerGroupHeartbeat──▶ heartbeat.rs ──event──▶ member ──▶ Reader
//!                                               ▲───────owned───────┘
//! ```

mod heartbeat;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use model::{ErrorCode, Uuid};
use tokio::time::{Instant, sleep, timeout};

use super::starts::{Starts, starts};
use super::{GroupOptions, Offsets, Subscription, uncommitted};
use crate::admin::groups::{self, Committer};
use crate::{ClientError, Cluster, Reader, Record, Topics, Truncation};
use heartbeat::{Heartbeat, HeartbeatEvent};

/// Backoff before retrying a commit with a stale epoch, or a failed offset lookup.
const PAUSE: Duration = Duration::from_millis(100);
const COMMIT_TRIES: usize = 3;
const RESOLVE_TRIES: usize = 100;

type Key = (String, i32);

/// A member of a KIP-848 group. Call [`Self::close`] when done: a dropped member stays in the group until its session
/// expires. The subscription is resolved once, on joining.
pub struct ConsumerGroupMember {
    cluster: Arc<Cluster>,
    options: GroupOptions,
    reader: Reader,
    /// Names of the subscribed topics, by ID.
    names: HashMap<Uuid, String>,
    owned: BTreeSet<Key>,
    /// Offsets after the records returned to the caller.
    given: Offsets,
    committed: Offsets,
    committed_at: Instant,
    heartbeat: Option<Heartbeat>,
    /// The partitions that the last call to [`Self::next`] has rewound.
    truncations: Vec<Truncation>,
}

impl std::fmt::Debug for ConsumerGroupMember {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ConsumerGroupMember")
            .field("options", &self.options)
            .field("owned", &self.owned)
            .finish_non_exhaustive()
    }
}

impl ConsumerGroupMember {
    /// Creates a member, which joins the group on the first call to [`Self::next`].
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, options: GroupOptions) -> Self {
        Self {
            reader: Reader::new(Arc::clone(&cluster), options.reader.clone()).rewinding(),
            cluster,
            options,
            names: HashMap::new(),
            owned: BTreeSet::new(),
            given: Offsets::new(),
            committed: Offsets::new(),
            committed_at: Instant::now(),
            heartbeat: None,
            truncations: Vec::new(),
        }
    }

    /// Returns the partitions that the last call to [`Self::next`] has rewound, because their leader has lost records.
    pub fn take_truncations(&mut self) -> Vec<Truncation> {
        std::mem::take(&mut self.truncations)
    }

    /// Returns the next records, possibly none.
    ///
    /// # Errors
    /// The group cannot be joined, or a partition cannot be read.
    pub async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        if self.heartbeat.is_none() {
            self.names = self.topics().await?;
            self.heartbeat = Some(Heartbeat::start(&self.cluster, &self.options, self.names.values()));
        }
        while let Some(event) = self.heartbeat.as_mut().and_then(Heartbeat::try_event) {
            self.take(event).await?;
        }
        if self.options.commit_interval.is_some_and(|interval| self.committed_at.elapsed() >= interval) {
            // The next commit makes up for a failed one.
            drop(self.commit().await);
            self.committed_at = Instant::now();
        }
        if self.owned.is_empty() {
            let Some(heartbeat) = &mut self.heartbeat else { return Ok(Vec::new()) };
            if let Ok(event) = timeout(self.options.reader.max_wait, heartbeat.next_event()).await {
                self.take(event).await?;
            }
            return Ok(Vec::new());
        }
        let records = self.reader.next().await;
        self.truncations = self.reader.take_truncations();
        for Truncation { topic, partition, offsets } in &self.truncations {
            let key = (topic.to_string(), *partition);
            // The same offset may have to be committed again, with another epoch.
            self.committed.remove(&key);
            self.given.insert(key, offsets.start);
        }
        let records = records?;
        for record in &records {
            self.given.insert((record.topic.to_string(), record.partition), record.offset + 1);
        }
        Ok(records)
    }

    /// Excludes these records and all later ones of their partitions from commits, so that another consumer reads them.
    pub fn give_back(&mut self, records: &[Record]) {
        for record in records {
            if let Some(given) = self.given.get_mut(&(record.topic.to_string(), record.partition)) {
                *given = record.offset.min(*given);
            }
        }
    }

    /// Commits if auto-commit is enabled, and leaves the group.
    ///
    /// # Errors
    /// Committing or leaving failed. At the latest, the member is removed when its session expires.
    pub async fn close(mut self) -> Result<(), ClientError> {
        let committed = if self.options.commit_interval.is_some() { self.commit().await } else { Ok(()) };
        if let Some(heartbeat) = self.heartbeat {
            heartbeat.leave(&self.cluster, &self.options).await?;
        }
        committed
    }

    async fn topics(&self) -> Result<HashMap<Uuid, String>, ClientError> {
        let (found, is_wanted): (_, &dyn Fn(&str) -> bool) = match &self.options.topics {
            Subscription::Named(names) => {
                let names: Vec<&str> = names.iter().map(String::as_str).collect();
                (self.cluster.metadata(Topics::Named(&names)).await?, &|_| true)
            }
            Subscription::Matching(is_wanted) => {
                (self.cluster.metadata(Topics::All).await?, &|name| is_wanted(name))
            }
        };
        let by_name = matches!(self.options.topics, Subscription::Named(_));
        let wanted =
            found.topics.iter().filter(|topic| is_wanted(&topic.name) && (by_name || !topic.is_internal));
        Ok(wanted.map(|topic| (topic.id, topic.name.to_string())).collect())
    }

    /// Looks up the names of assigned topics. The broker that was asked on joining may not have known a new one.
    async fn resolve(&mut self, ids: HashSet<Uuid>) -> Result<(), ClientError> {
        for _ in 0..RESOLVE_TRIES {
            if ids.iter().all(|id| self.names.contains_key(id)) {
                return Ok(());
            }
            sleep(PAUSE).await;
            match self.topics().await {
                Err(error) if error.is_of_network() => {}
                names => self.names = names?,
            }
        }
        ClientError::check(ErrorCode::UnknownTopicId.code(), None, || "an assigned topic".to_owned())
    }

    async fn take(&mut self, event: HeartbeatEvent) -> Result<(), ClientError> {
        let wanted: BTreeSet<Key> = match event {
            HeartbeatEvent::Failed(error) => return Err(error),
            HeartbeatEvent::Lost => BTreeSet::new(),
            HeartbeatEvent::Assigned(partitions) => {
                self.resolve(partitions.iter().map(|(id, _)| *id).collect()).await?;
                let named =
                    partitions.iter().filter_map(|(id, index)| Some((self.names.get(id)?.clone(), *index)));
                let wanted = named.collect();
                if self.options.commit_interval.is_some() && !self.owned.is_subset(&wanted) {
                    // If this fails, the partitions' next owner reads some records again.
                    drop(self.commit().await);
                }
                wanted
            }
        };
        for key in self.owned.difference(&wanted) {
            self.reader.remove(&key.0, key.1);
            self.given.remove(key);
            self.committed.remove(key);
        }
        let added: Vec<Key> = wanted.difference(&self.owned).cloned().collect();
        let starts = loop {
            match self.starts(&added).await {
                // Retry here, because the heartbeat task reports each assignment only once.
                Err(error) if error.is_of_network() => sleep(PAUSE).await,
                starts => break starts?,
            }
        };
        for (key, (offset, epochs)) in starts {
            self.reader.resume(&key.0, key.1, offset..i64::MAX, epochs);
        }
        self.owned = wanted;
        let ids = self.names.iter().map(|(id, name)| {
            let of_topic = self.owned.iter().filter(|(topic, _)| topic == name);
            (*id, of_topic.map(|(_, index)| *index).collect())
        });
        if let Some(heartbeat) = &self.heartbeat {
            heartbeat.own(ids.collect());
        }
        Ok(())
    }

    /// Returns the offsets at which to start newly assigned partitions.
    async fn starts(&self, added: &[Key]) -> Result<Starts<i64>, ClientError> {
        if added.is_empty() {
            return Ok(Starts::new());
        }
        starts(&self.cluster, &self.options, added).await
    }

    async fn commit(&mut self) -> Result<(), ClientError> {
        let Some(heartbeat) = &self.heartbeat else { return Ok(()) };
        let to_commit = uncommitted(&self.given, &self.committed, |topic, partition, offset| {
            self.reader.epoch_before(topic, partition, offset)
        });
        if to_commit.is_empty() {
            return Ok(());
        }
        for left in (0..COMMIT_TRIES).rev() {
            let member = Committer { member_id: heartbeat.member_id(), generation_id: heartbeat.epoch() };
            let answers = groups::commit_all(&self.cluster, &self.options.group, &member, &to_commit).await?;
            match answers.into_iter().find_map(|(_, answer)| answer.err()) {
                None => break,
                Some(error) if left > 0 && error.code() == Some(ErrorCode::StaleMemberEpoch) => {
                    sleep(PAUSE).await;
                }
                Some(error) => return Err(error),
            }
        }
        self.committed.clone_from(&self.given);
        Ok(())
    }
}
