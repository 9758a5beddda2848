//! All partitions of this broker, indexed by topic name and topic ID, and kept in sync with the metadata
//! image.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use metadata::{LeaderRecoveryState, MetadataDelta, MetadataImage, PartitionImage, TopicImage};
use model::{BrokerId, Millis, TopicPartition, Uuid};
use parking_lot::{Mutex, RwLock};
use storage::log::LogConfig;
use storage::log_manager::{INCOMPLETE_DIR, LogManager, LogManagerError, LogOwners, Redundancy};
use storage::{ManagedLog, SharedConfig};
use timebase::Monotonic;

use crate::counters::Traffic;
use crate::partition::{Host, Partition};
use crate::topic_settings::TopicSettings;

/// The partitions of this broker.
#[derive(Debug)]
pub struct ReplicaManager {
    host: Arc<Host>,
    topics: RwLock<Topics>,
    /// Traffic of deleted topics, kept so that totals never decrease. Locked after `topics`.
    deleted: Mutex<Traffic>,
}

/// The fate of the log of a replica that the metadata no longer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Disposal {
    /// A metadata record removed the replica.
    Delete,
    /// The replica is merely absent from a snapshot, which may be of a history that never had it.
    KeepAsStray,
}

#[derive(Debug, Default)]
struct Topics {
    by_name: HashMap<Arc<str>, Arc<Topic>>,
    by_id: HashMap<Uuid, Arc<Topic>>,
}

/// A topic that this broker has partitions of.
#[derive(Debug)]
pub struct Topic {
    pub id: Uuid,
    pub name: Arc<str>,
    settings: Arc<TopicSettings>,
    partitions: RwLock<Vec<Arc<Partition>>>,
}

impl Topic {
    #[must_use]
    pub fn partition(&self, index: i32) -> Option<Arc<Partition>> {
        self.partitions.read().get(usize::try_from(index).ok()?).cloned()
    }

    /// Returns the partitions in index order.
    #[must_use]
    pub fn partitions(&self) -> Vec<Arc<Partition>> {
        self.partitions.read().clone()
    }

    /// Returns the total traffic of the topic's partitions.
    #[must_use]
    pub fn traffic(&self) -> Traffic {
        let mut sum = Traffic::default();
        self.partitions.read().iter().for_each(|partition| sum.add(&partition.counters));
        sum
    }

    /// Returns the effective configuration.
    #[must_use]
    pub fn config(&self) -> Arc<LogConfig> {
        self.settings.config.load()
    }
}

impl ReplicaManager {
    #[must_use]
    pub fn new(host: Arc<Host>) -> Self {
        Self { host, topics: RwLock::default(), deleted: Mutex::default() }
    }

    #[must_use]
    pub fn host(&self) -> &Arc<Host> {
        &self.host
    }

    #[must_use]
    pub fn topic(&self, name: &str) -> Option<Arc<Topic>> {
        self.topics.read().by_name.get(name).cloned()
    }

    #[must_use]
    pub fn topic_by_id(&self, id: Uuid) -> Option<Arc<Topic>> {
        self.topics.read().by_id.get(&id).cloned()
    }

    /// All topics, in no order.
    #[must_use]
    pub fn topics(&self) -> Vec<Arc<Topic>> {
        self.topics.read().by_name.values().cloned().collect()
    }

    /// Returns the traffic of each topic in arbitrary order, and the total for topics deleted since startup.
    #[must_use]
    pub fn traffic(&self) -> (Vec<(Arc<str>, Traffic)>, Traffic) {
        let topics = self.topics.read();
        let of_topics = topics.by_id.values().map(|topic| (Arc::clone(&topic.name), topic.traffic()));
        (of_topics.collect(), *self.deleted.lock())
    }

    /// Loads a full metadata image at startup. Logs that are not in it are quarantined as strays. A replica
    /// whose log was in a failed directory goes offline and must not be recreated in another. If all
    /// directories are online and its own is not among them, its disk was replaced, and it refetches from the
    /// leader; without a leader it waits for the operator. Returns the same as [`Self::apply`].
    pub fn load(&self, image: &MetadataImage) -> bool {
        self.update_throttled_rates();
        self.resolve_duplicates(image);
        let has_deleted = self.apply_missed_deletions(image);
        let found: HashSet<TopicPartition> = self.host.log_manager.partitions().into_iter().collect();
        for topic in image.topics() {
            self.add(topic, Disposal::KeepAsStray);
            self.close_lost(topic, &found);
        }
        let known: HashSet<(Arc<str>, i32)> = image
            .topics()
            .flat_map(|topic| {
                let here =
                    (0..).zip(&topic.partitions).filter(|(_, it)| it.replicas.contains(&self.host.node_id));
                here.map(|(index, _)| (Arc::clone(&topic.name), index))
            })
            .collect();
        for stray in self.host.log_manager.partitions() {
            if !known.contains(&(Arc::clone(&stray.topic), stray.partition)) {
                self.keep_as_stray(&stray);
            }
        }
        has_deleted
    }

    /// Chooses among logs with one name: that of the live topic, and then the one in the directory that the metadata names.
    fn resolve_duplicates(&self, image: &MetadataImage) {
        let me = self.host.node_id;
        self.host.log_manager.resolve_duplicates(|id, topic_id, dir| {
            let live = image.topic(&id.topic).filter(|live| topic_id.is_none_or(|found| found == live.id));
            let topic = live.or_else(|| Some(&image.deleted_topic(topic_id?)?.topic));
            let partition = topic.and_then(|topic| topic.partitions.get(usize::try_from(id.partition).ok()?));
            let replica = partition.filter(|partition| partition.replicas.contains(&me));
            let is_named = replica.is_some_and(|it| it.directory(me) == Some(dir));
            let is_needed = replica.is_some_and(|it| redundancy(it, me) != Redundancy::OutOfSync);
            // The directory's ID breaks a tie if either log will do.
            (live.is_some(), is_named, topic_id.is_some(), (live.is_none() || !is_needed).then_some(dir))
        });
    }

    fn keep_as_stray(&self, stray: &TopicPartition) {
        match self.host.log_manager.quarantine_stray(stray) {
            Ok(()) => {
                tracing::warn!(topic = %stray.topic, partition = stray.partition, "quarantined a stray log that belongs to no known topic");
            }
            Err(LogManagerError::Unknown { .. }) => {}
            Err(error) => {
                tracing::warn!(topic = %stray.topic, partition = stray.partition, %error, "failed to rename a stray log");
            }
        }
    }

    /// Deletes the logs of topics that were deleted while this broker was down, or just before it
    /// was killed. These logs are not strays. If a topic has no log here at all, it is unknown whether it
    /// ever had one.
    fn apply_missed_deletions(&self, image: &MetadataImage) -> bool {
        let log_manager = &self.host.log_manager;
        let mut has_deleted = false;
        for topic in image.deleted_topics().map(|deleted| &deleted.topic) {
            let (deleted, never_created) = self.delete_logs(topic, |id| log_manager.has_log_of(id, topic.id));
            if deleted > 0 {
                log_manager.never_created(topic.id, never_created);
                has_deleted = true;
            }
        }
        let purged = image.purged_topics();
        for id in log_manager.partitions().iter().filter(|id| purged.may_contain_name(&id.topic)) {
            if log_manager.stored_topic_id(id).is_some_and(|topic_id| purged.contains(&id.topic, topic_id)) {
                tracing::info!(partition = %id, "deleting the log of a topic that was deleted while this broker was down");
                has_deleted |= log_manager.delete_later(id);
            }
        }
        has_deleted
    }

    fn close_lost(&self, image: &TopicImage, found: &HashSet<TopicPartition>) {
        let Some(topic) = self.topic_by_id(image.id) else { return };
        let log_manager = &self.host.log_manager;
        let all_online = !log_manager.dirs().iter().any(|dir| dir.is_offline());
        for (partition, image) in topic.partitions().iter().zip(&image.partitions) {
            let dir = image.directory(self.host.node_id);
            if dir == Some(Uuid::LOST_DIR) {
                log_manager.was_unreadable(partition.id(), topic.id);
            }
            // An unassigned log may be in an offline directory. If it has other replicas, the controller does not trust it.
            let may_be_hidden = |dir| dir == Uuid::UNASSIGNED_DIR && !all_online && image.replicas.len() == 1;
            let is_missing = |dir: Uuid| !dir.is_reserved() && !log_manager.is_online(dir);
            let Some(dir) = dir.filter(|dir| is_missing(*dir) || may_be_hidden(*dir)) else { continue };
            let id = partition.id();
            if found.contains(id) {
                // The log was moved by hand, or its disk is back. Opening it reports its directory to the controller.
                log_manager.was_unreadable(id, topic.id);
            } else if !all_online {
                tracing::error!(topic = %topic.name, partition = id.partition, log_dir = %dir, "replica is offline because its log directory is offline");
                partition.close_offline();
            } else if image.leader.is_none() {
                // Even a sole replica must not restart empty by itself: an unmounted volume looks like a new disk.
                tracing::error!(
                    partition = %id,
                    log_dir = %dir,
                    "the replica's disk is missing and the partition has no leader; mount the disk, start another replica, or \
                     accept data loss with `ottla partition elect TOPIC --unclean`"
                );
            }
        }
    }

    /// Closes and returns the partitions whose logs are in failed directories.
    pub fn close_offline(&self) -> Vec<Arc<Partition>> {
        let offline = self.host.log_manager.offline_partitions();
        let partition = |id: &TopicPartition| self.topic(&id.topic)?.partition(id.partition);
        let partitions: Vec<_> = offline.iter().filter_map(partition).collect();
        partitions.iter().for_each(|partition| partition.close_offline());
        partitions
    }

    /// Applies a metadata change. Returns whether logs were deleted; if so, call
    /// `LogManager::finish_deletions` soon.
    pub fn apply(&self, image: &MetadataImage, delta: &MetadataDelta) -> bool {
        let mut has_deleted = !delta.topics_deleted.is_empty();
        let disposal = if delta.is_from_snapshot { Disposal::KeepAsStray } else { Disposal::Delete };
        for topic in &delta.topics_deleted {
            let is_proven = image.deleted_topic(topic.id).is_some()
                || image.purged_topics().contains(&topic.name, topic.id);
            self.remove(topic, if is_proven { Disposal::Delete } else { disposal });
        }
        for topic in
            delta.topics_created.iter().chain(delta.topics_changed.iter().map(|change| &change.topic))
        {
            has_deleted |= self.add(topic, disposal);
        }
        has_deleted
    }

    /// Reloads a topic's settings, unless `image`, the newest one, has deleted the topic. Call this before [`Self::apply`], so that no
    /// partition takes on a role with outdated settings.
    pub fn update_config(&self, image: &MetadataImage, name: &str) {
        let Some(topic) = image.topic(name).and_then(|topic| self.topic_by_id(topic.id)) else { return };
        topic.settings.config.store(self.host.configs.log_config(name));
        topic.settings.throttles.store(Arc::new(self.host.configs.throttles(name)));
        topic.partitions().iter().for_each(|partition| partition.refresh());
    }

    /// Like [`Self::update_config`] for every topic, after a broker default has changed.
    pub fn update_all_configs(&self, image: &MetadataImage) {
        self.update_throttled_rates();
        image.topics().for_each(|topic| self.update_config(image, &topic.name));
    }

    fn update_throttled_rates(&self) {
        let (leader, follower) = self.host.configs.throttled_rates();
        self.host.throttles.leader.set_limit(leader);
        self.host.throttles.follower.set_limit(follower);
    }

    /// Requests a flush of written records that no client waited for.
    pub fn flush_unrequested(&self) {
        self.host.flush_unrequested();
    }

    /// Checks all partitions for lagging followers. Call this several times per `replica.lag.time.max.ms`.
    pub fn check_lagging_followers(&self, now: Millis) {
        for topic in self.topics() {
            topic.partitions().iter().for_each(|partition| partition.check_lagging_followers(now));
        }
    }

    /// Applies what partitions have missed while a disk hung. Call this when it responds again.
    pub fn resume(&self) {
        self.topics().iter().flat_map(|topic| topic.partitions()).for_each(|partition| partition.refresh());
    }

    /// Checks for followers that are fenced or cannot reach this broker. Call this several times per follower timeout.
    pub fn check_contacts(&self, now: Monotonic) {
        let all = || {
            // In a fixed order, so that a simulation repeats.
            let mut topics = self.topics();
            topics.sort_unstable_by_key(|topic| topic.id);
            topics.iter().flat_map(|topic| topic.partitions()).collect()
        };
        self.host.follower_contacts.check(now, all);
    }

    /// Returns whether a replica was removed from this broker.
    fn add(&self, image: &Arc<TopicImage>, disposal: Disposal) -> bool {
        let topic = self.topic_by_id(image.id).unwrap_or_else(|| self.insert(image));
        let existing = topic.partitions();
        let (mut gone, mut returning) = (Vec::new(), Vec::new());
        // Do not hold the list's lock: a partition may be slow to open its log, and would block lookups.
        let me = self.host.node_id;
        for (partition, image) in existing.iter().zip(&image.partitions) {
            let is_lost = image.directory(me) == Some(Uuid::LOST_DIR);
            if is_lost || image.directory(me) == Some(INCOMPLETE_DIR) {
                self.host.log_manager.report_if_intact(partition.id(), topic.id);
            }
            if is_lost && image.leader.is_some() && !image.isr.contains(&me) {
                self.host.log_manager.allow_empty_restart(partition.id());
            }
            self.host.log_manager.set_redundancy(partition.id(), redundancy(image, me));
            let was_replica = partition.is_replica();
            let is_reassigned = partition.is_reassigned_while_offline(image);
            partition.follow(image);
            if was_replica && (is_reassigned || !partition.is_replica()) {
                partition.release_log();
                gone.push(partition.id().clone());
            }
            // A snapshot can hide that the topic was deleted and undeleted. The controller waits for this log's directory.
            if disposal == Disposal::KeepAsStray && image.directory(me) == Some(Uuid::DELETED_DIR) {
                partition.release_log();
                returning.push(partition.id().clone());
            }
        }
        for (index, image) in (0i32..).zip(&image.partitions).skip(existing.len()) {
            let id = TopicPartition { topic: Arc::clone(&topic.name), partition: index };
            if self.is_returning(&id, topic.id, image) {
                returning.push(id.clone());
            }
            self.host.log_manager.set_redundancy(&id, redundancy(image, me));
            let (host, image) = (Arc::clone(&self.host), Arc::clone(image));
            let partition = Partition::new(id, topic.id, host, image, Arc::clone(&topic.settings));
            topic.partitions.write().push(partition);
        }
        // Do this only after adding the partitions: the search for their files skips unknown ones.
        if !returning.is_empty() {
            self.host.log_manager.schedule_undelete(&returning, topic.id);
        }
        for partition in &gone {
            if disposal == Disposal::KeepAsStray {
                self.keep_as_stray(partition);
                continue;
            }
            tracing::info!(%partition, "replica was reassigned to another broker; deleting its log");
            self.host.log_manager.delete_later(partition);
        }
        !gone.is_empty()
    }

    /// Returns whether the replica's log has to be undeleted from the files of its deleted topic.
    fn is_returning(&self, id: &TopicPartition, topic_id: Uuid, image: &PartitionImage) -> bool {
        let (me, log_manager) = (self.host.node_id, &self.host.log_manager);
        let Some(dir) = image.directory(me) else { return false };
        // A report of the log's directory from before the deletion can reach the controller after the undelete.
        let is_counted_on = image.partition_epoch > 0 && image.is_electable(me);
        let is_here = dir == Uuid::UNASSIGNED_DIR || log_manager.is_online(dir);
        dir == Uuid::DELETED_DIR || is_counted_on && is_here && log_manager.has_only_deleted_log(id, topic_id)
    }

    fn insert(&self, image: &TopicImage) -> Arc<Topic> {
        let topic = Arc::new(Topic {
            id: image.id,
            name: Arc::clone(&image.name),
            settings: Arc::new(TopicSettings {
                config: self.host.configs.log_config(&image.name).into(),
                throttles: Arc::new(self.host.configs.throttles(&image.name)).into(),
            }),
            partitions: RwLock::new(Vec::with_capacity(image.partitions.len())),
        });
        let mut topics = self.topics.write();
        topics.by_id.insert(topic.id, Arc::clone(&topic));
        topics.by_name.insert(Arc::clone(&topic.name), Arc::clone(&topic));
        topic
    }

    fn remove(&self, image: &TopicImage, disposal: Disposal) {
        let topic = {
            let mut topics = self.topics.write();
            let Some(topic) = topics.by_id.remove(&image.id) else { return };
            self.deleted.lock().add_traffic(&topic.traffic());
            if topics.by_name.get(&topic.name).is_some_and(|named| named.id == topic.id) {
                topics.by_name.remove(&topic.name);
            }
            topic
        };
        topic.partitions().iter().for_each(|partition| partition.close_deleted());
        if disposal == Disposal::KeepAsStray {
            topic.partitions().iter().for_each(|partition| self.keep_as_stray(partition.id()));
            return;
        }
        let (_, never_created) = self.delete_logs(image, |_| true);
        if !never_created.is_empty() {
            self.host.log_manager.never_created(topic.id, never_created);
        }
    }

    /// Deletes those of a topic's logs for which `is_its_own` holds. Returns their number, and this broker's
    /// partitions that never had a log.
    fn delete_logs(
        &self,
        topic: &TopicImage,
        is_its_own: impl Fn(&TopicPartition) -> bool,
    ) -> (usize, Vec<TopicPartition>) {
        let log_manager = &self.host.log_manager;
        let (mut deleted, mut never_created) = (0, Vec::new());
        for (index, image) in (0i32..).zip(&topic.partitions) {
            let id = TopicPartition { topic: Arc::clone(&topic.name), partition: index };
            // With any other directory ID the partition did have a log: on a disk that was replaced, or one
            // searched for in an earlier restore.
            let is_here = |dir| dir == Uuid::UNASSIGNED_DIR || log_manager.is_online(dir);
            if is_its_own(&id) && log_manager.delete_later(&id) {
                deleted += 1;
            } else if image.directory(self.host.node_id).is_some_and(is_here) {
                never_created.push(id);
            }
        }
        (deleted, never_created)
    }
}

impl LogOwners for ReplicaManager {
    fn topic_of(&self, id: &TopicPartition) -> Option<(Uuid, SharedConfig)> {
        let topic = self.topic(&id.topic)?;
        topic.partition(id.partition)?.is_replica().then(|| (topic.id, topic.settings.config.clone()))
    }

    fn open(
        &self,
        _: &LogManager,
        id: &TopicPartition,
        topic_id: Uuid,
        now: Millis,
    ) -> Option<Arc<ManagedLog>> {
        let opened = self.topic_by_id(topic_id)?.partition(id.partition)?.open_local(now);
        opened.inspect_err(|error| tracing::debug!(partition = %id, %error, "failed to open a log")).ok()
    }
}

fn redundancy(partition: &PartitionImage, me: BrokerId) -> Redundancy {
    // Metadata from before format 6 keeps a short log eligible until that reports its directory again.
    let is_known_short = partition.directory(me) == Some(INCOMPLETE_DIR) && !partition.isr.contains(&me);
    let is_counted_on = partition.is_electable(me) && !(is_known_short && partition.leader.is_some());
    let is_unclean_leader =
        partition.leader == Some(me) && partition.leader_recovery_state == LeaderRecoveryState::Recovering;
    match partition.replicas.len() {
        1 if is_counted_on => Redundancy::OnlyReplica,
        _ if is_unclean_leader => Redundancy::Elected,
        _ if is_counted_on => Redundancy::InSync,
        _ if partition.leader.is_none() => Redundancy::Candidate,
        _ => Redundancy::OutOfSync,
    }
}

#[cfg(test)]
mod tests;
