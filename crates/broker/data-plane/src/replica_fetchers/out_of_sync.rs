//! Explains why this broker's online replicas are out of the ISR, for the doctor and the log.

use std::fmt;
use std::sync::atomic::Ordering;
use std::time::Duration;

use findings::{Finding, checks};
use metadata::{MetadataImage, PartitionImage};
use model::{BrokerEpoch, BrokerId, TopicPartition, Uuid};
use replication::Partition;
use replication::fetcher::PartitionKey;

use super::ReplicaFetchers;

/// A fetcher that has had no response for this long is stalled.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// Number of replicas that a finding explains.
const EXPLAINED_MAX: usize = 3;

pub(super) struct OutOfSync {
    pub(super) key: PartitionKey,
    pub(super) id: TopicPartition,
    pub(super) reason: Reason,
}

#[derive(Debug)]
pub(super) enum Reason {
    NotFetched,
    Unreachable(BrokerId),
    Failing(String),
    Stalled(BrokerId, Duration),
    Behind { offsets: i64, is_throttled: bool },
    BrokerIneligible,
    DiskIneligible,
    CaughtUp(BrokerId),
}

impl Reason {
    /// Returns whether the replica is expected to join without help.
    pub(super) fn is_routine(&self) -> bool {
        matches!(self, Self::Behind { .. } | Self::CaughtUp(_))
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotFetched => write!(f, "has no fetcher"),
            Self::Unreachable(leader) => write!(f, "cannot reach its leader, broker {leader}"),
            Self::Failing(problem) => write!(f, "fails to replicate ({problem})"),
            Self::Stalled(leader, silence) => {
                write!(f, "has completed no fetch from broker {leader} for {} s", silence.as_secs())
            }
            Self::Behind { offsets, is_throttled: false } => {
                write!(f, "is catching up, with a lag of {offsets}")
            }
            Self::Behind { offsets, is_throttled: true } => {
                write!(f, "is throttled, with a lag of {offsets}")
            }
            Self::BrokerIneligible => write!(f, "cannot join while its broker is fenced or shutting down"),
            Self::DiskIneligible => write!(f, "cannot join while its disk is full, stalled or missing"),
            Self::CaughtUp(leader) => write!(f, "has caught up, and waits for broker {leader} to add it"),
        }
    }
}

impl ReplicaFetchers {
    /// Returns the reasons, which the doctor adds to its own finding about under-replicated partitions. May block on the disk.
    pub(crate) fn out_of_sync_finding(&self, image: &MetadataImage) -> Option<Finding> {
        let me = self.replicas.host().node_id;
        let mut replicas = self.out_of_sync(image);
        replicas.sort_by_key(|it| it.reason.is_routine());
        let mut reasons: Vec<String> =
            replicas.iter().take(EXPLAINED_MAX).map(|it| format!("{} {}", it.id, it.reason)).collect();
        if replicas.len() > EXPLAINED_MAX {
            reasons.push(format!("{} more are out of sync", replicas.len() - EXPLAINED_MAX));
        }
        let message = format!("On broker {me}, {}", reasons.join("; "));
        (!replicas.is_empty()).then(|| checks::UNDER_REPLICATED.finding(format!("broker {me}"), message))
    }

    /// Returns the online replicas that have a leader and are not in its ISR, except those that a reassignment is adding.
    pub(super) fn out_of_sync(&self, image: &MetadataImage) -> Vec<OutOfSync> {
        let me = self.replicas.host().node_id;
        let is_out = |it: &PartitionImage| {
            !it.isr.contains(&me)
                && !it.adding.contains(&me)
                && it.replicas.contains(&me)
                && it.directory(me) != Some(Uuid::LOST_DIR)
        };
        let mut replicas = Vec::new();
        for topic in image.topics() {
            for (index, state) in (0..).zip(&topic.partitions).filter(|(_, it)| is_out(it)) {
                let Some(local) = self.replicas.topic_by_id(topic.id) else { continue };
                let Some(partition) = local.partition(index) else { continue };
                let Some((leader, _)) = partition.followed_leader() else { continue };
                let key = (topic.id, index);
                let min_isr = local.config().min_insync_replicas;
                let reason = self.fetch_problem(key, leader).unwrap_or_else(|| {
                    if !self.replicas.host().brokers.is_eligible(me, BrokerEpoch(-1)) {
                        Reason::BrokerIneligible
                    } else if image.directory_bars_from_isr(state, me, min_isr) {
                        Reason::DiskIneligible
                    } else {
                        progress(&partition, leader)
                    }
                });
                replicas.push(OutOfSync { key, id: partition.id().clone(), reason });
            }
        }
        replicas
    }

    fn fetch_problem(&self, key: PartitionKey, leader: BrokerId) -> Option<Reason> {
        let state = self.state.lock();
        let Some(fetcher) = state.followed.get(&key).and_then(|(id, _)| state.fetchers.get(id)) else {
            return Some(Reason::NotFetched);
        };
        if fetcher.health.problem().is_some() {
            return Some(Reason::Unreachable(leader));
        }
        let silence = fetcher.health.silence();
        let stalled = (silence >= SILENCE_MAX).then_some(Reason::Stalled(leader, silence));
        fetcher.mailbox.problem(key).map(Reason::Failing).or(stalled)
    }
}

fn progress(partition: &Partition, leader: BrokerId) -> Reason {
    match partition.counters.missing.load(Ordering::Relaxed) {
        0 => Reason::CaughtUp(leader),
        offsets => Reason::Behind { offsets, is_throttled: partition.follower_rate().is_some() },
    }
}
