//! Chooses the leader of an unclean election: the replica whose last record has the highest leader epoch, and among those the
//! longest log (KIP-966's unclean recovery). That replica has every committed record that any of the others has. Among equal
//! ones, a replica that has missed a deletion of records does not lead.
//!
//! ```text
//! choose ─▶ heartbeat response: "report these logs" ─▶ broker ─▶ heartbeat request: last epoch and offsets ─▶ choose
//! ```
//!
//! The reports travel with heartbeats, because a dedicated controller may have neither a route nor credentials to broker listeners.
//! A report is valid for one broker process and one partition epoch: without a leader, nothing else changes a log's end.
//!
//! The reports of a tiered partition also tell where its remote storage ends. A leader whose log ends earlier would abandon the records
//! there, so such an election needs an operator's explicit consent; see [`RemoteLoss`].
//!
//! Pure. The state is soft: a new active controller asks again.

use std::collections::BTreeMap;

use metadata::{ConfigResource, MetadataImage, PartitionImage};
use model::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, Uuid};
use protocol::tags;
use protocol::unclean_election::{LogEnd, PARTITIONS_MAX, ReplicaLog};
use timebase::Monotonic;

use crate::partition_change::is_online;
use crate::replica_evidence::{is_locating_log, is_log_short};

/// Time that an automatic election waits for offline replicas, so that the first broker of a starting cluster does not win.
pub(crate) const OFFLINE_GRACE_MS: i64 = 5_000;
/// Time that an election waits for a running broker's report. The broker may have to find or recover the log first.
pub(crate) const REPORT_TIMEOUT_MS: i64 = 5 * 60 * 1000;

/// A topic setting without a broker default.
pub(crate) const REMOTE_STORAGE_ENABLE: &str = "remote.storage.enable";

/// The leader epoch of a log's last record, and its end offset. A greater one has more committed records.
type Position = (i32, i64);

/// The origin of an unclean election.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Trigger<'a> {
    /// The topic's `unclean.leader.election.enable`, or the return of the awaited replicas.
    Automatic,
    /// An ElectLeaders request. If no replica with a log is online, one of the `intact` brokers, which have no offline log
    /// directory, may lead with an empty log on a replaced disk. The other replicas then truncate theirs.
    Operator { intact: &'a [BrokerId] },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    Leader(BrokerId),
    /// This broker may have the longest log, and is still awaited.
    Awaiting(BrokerId),
    NoCandidate,
}

/// The reason why electing a replica may abandon records in remote storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RemoteLoss {
    /// Its log lacks some of the records below this offset, at which remote storage ends.
    LacksRecordsBelow(i64),
    /// Its disk was replaced.
    EmptyLog,
    /// It has not reported its log, or no replica has reported the end of remote storage.
    Unknown,
}

/// A broker's knowledge of a partition's remote storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RemoteEnd {
    Unknown,
    /// It has no records, the topic is not tiered, or the broker's release does not report it.
    Empty,
    /// The leader epoch of its newest record, and the offset after that.
    At(LeaderEpoch, Offset),
}

/// The log ends of partitions that need an unclean election.
#[derive(Debug, Default)]
pub(crate) struct LogSurvey {
    /// The term of this controller's leadership to which the state belongs.
    term: Option<LeaderEpoch>,
    /// Broker processes of a release that does not report log ends.
    unsupported: BTreeMap<BrokerId, BrokerEpoch>,
    partitions: BTreeMap<(Uuid, i32), Survey>,
}

#[derive(Debug, Default)]
struct Survey {
    partition_epoch: i32,
    /// The online replicas, in the order of the assignment.
    candidates: Vec<Candidate>,
}

#[derive(Clone, Copy, Debug)]
struct Candidate {
    broker: (BrokerId, BrokerEpoch),
    asked_at: Monotonic,
    position: Option<Position>,
    log_start: Option<i64>,
    remote_end: RemoteEnd,
}

/// Adds the log start offset to a broker's report.
#[must_use]
pub fn with_log_start(mut report: LogEnd, start: Offset) -> LogEnd {
    report.unknown_tags.set(tags::LOG_START, &start);
    report
}

/// Adds the end of remote storage to a broker's report.
#[must_use]
pub fn with_remote_end(mut report: LogEnd, end: RemoteEnd) -> LogEnd {
    match end {
        RemoteEnd::Unknown => report.unknown_tags.set(tags::REMOTE_END_UNKNOWN, &()),
        RemoteEnd::Empty => {}
        RemoteEnd::At(epoch, offset) => report.unknown_tags.set(tags::REMOTE_END, &(epoch.0, offset)),
    }
    report
}

fn remote_end(report: &LogEnd) -> RemoteEnd {
    match report.unknown_tags.read(tags::REMOTE_END) {
        Some((epoch, offset)) => RemoteEnd::At(LeaderEpoch(epoch), offset),
        None if report.unknown_tags.has(tags::REMOTE_END_UNKNOWN) => RemoteEnd::Unknown,
        None => RemoteEnd::Empty,
    }
}

fn log_start(report: &LogEnd) -> Option<i64> {
    report.unknown_tags.read(tags::LOG_START).map(|start| start.0)
}

impl LogSurvey {
    /// Starts over in a new term, because brokers could not report to this controller while it was not active.
    pub(crate) fn enter_term(&mut self, term: Option<LeaderEpoch>) {
        if self.term != term {
            *self = Self { term, ..Self::default() };
        }
    }

    /// Chooses the leader of a leaderless partition, and requests the reports that are missing.
    pub(crate) fn choose(
        &mut self,
        now: Monotonic,
        image: &MetadataImage,
        id: (Uuid, i32),
        partition: &PartitionImage,
        trigger: Trigger<'_>,
    ) -> Choice {
        if complete_replica_may_return(image, partition) {
            return Choice::NoCandidate;
        }
        let mut candidates = self.update(now, image, id, partition);
        let first_asked_at = candidates.iter().map(|it| it.asked_at).min();
        // A short log opens within seconds of losing its eligibility, and may be the longest.
        let is_opening = |id| is_log_short(partition, id) && !partition.is_electable(id);
        let searching = partition
            .replicas
            .iter()
            .find(|id| (is_locating_log(partition, **id) || is_opening(**id)) && is_active(image, **id));
        if let Some(searching) =
            searching.filter(|_| first_asked_at.is_none_or(|at| now < at.plus_ms(REPORT_TIMEOUT_MS)))
        {
            return Choice::Awaiting(*searching);
        }
        let Some(first_asked_at) = first_asked_at else {
            return empty_replica(image, partition, trigger).map_or(Choice::NoCandidate, Choice::Leader);
        };
        let offline = partition.replicas.iter().find(|id| !is_online(image, partition, **id));
        if let (Trigger::Automatic, Some(offline)) = (trigger, offline)
            && now < first_asked_at.plus_ms(OFFLINE_GRACE_MS)
        {
            return Choice::Awaiting(*offline);
        }
        let is_unsupported = |it: &Candidate| self.unsupported.get(&it.broker.0) == Some(&it.broker.1);
        let is_awaited = |it: &&Candidate| {
            it.position.is_none() && !is_unsupported(it) && now < it.asked_at.plus_ms(REPORT_TIMEOUT_MS)
        };
        if let Some(awaited) = candidates.iter().find(is_awaited).filter(|_| candidates.len() > 1) {
            return Choice::Awaiting(awaited.broker.0);
        }
        drop_deleted(&mut candidates, partition);
        // A broker that cannot report keeps its rank in the assignment, unless the alternative is an empty log.
        let longest = candidates.iter().filter_map(|it| it.position).max();
        candidates.retain(|it| it.position == longest || is_unsupported(it));
        let latest_start = candidates.iter().map(|it| it.log_start).max().flatten();
        candidates.retain(|it| it.log_start.is_none() || it.log_start == latest_start);
        let rank = |it: &&Candidate| {
            let id = it.broker.0;
            let is_empty = it.position.is_some_and(|(_, end_offset)| end_offset == 0);
            let is_unfit = (image.is_replica_full(partition, id), image.avoids_leadership(id));
            (is_empty, !partition.last_known_elr.contains(&id), is_unfit)
        };
        candidates.iter().min_by_key(rank).map_or(Choice::NoCandidate, |it| Choice::Leader(it.broker.0))
    }

    /// Checks the `leader` that the last [`Self::choose`] for this partition returned against remote storage.
    pub(crate) fn remote_loss(
        &self,
        image: &MetadataImage,
        id: (Uuid, i32),
        leader: BrokerId,
    ) -> Option<RemoteLoss> {
        if !is_tiered(image, id.0) {
            return None;
        }
        let candidates = self.partitions.get(&id).map_or_default(|it| it.candidates.as_slice());
        let Some(chosen) = candidates.iter().find(|it| it.broker.0 == leader) else {
            return Some(RemoteLoss::EmptyLog);
        };
        match (chosen.position, candidates.iter().map(|it| it.remote_end).max()?) {
            (None, _) if self.unsupported.get(&leader) == Some(&chosen.broker.1) => None,
            (None, _) | (_, RemoteEnd::Unknown) => Some(RemoteLoss::Unknown),
            (_, RemoteEnd::Empty) => None,
            (Some((epoch, end)), RemoteEnd::At(LeaderEpoch(remote_epoch), Offset(remote_end))) => {
                // A record of a later epoch shows that an earlier election has abandoned them already.
                let is_short = epoch <= remote_epoch && end < remote_end;
                let has_diverged = (0..remote_epoch).contains(&epoch);
                let are_deleted = chosen.log_start >= Some(remote_end);
                ((is_short || has_diverged) && !are_deleted)
                    .then_some(RemoteLoss::LacksRecordsBelow(remote_end))
            }
        }
    }

    /// Brings the partition's survey in line with the image, and returns its candidates.
    fn update(
        &mut self,
        now: Monotonic,
        image: &MetadataImage,
        id: (Uuid, i32),
        partition: &PartitionImage,
    ) -> Vec<Candidate> {
        let known = self.partitions.remove(&id).filter(|it| it.partition_epoch == partition.partition_epoch);
        let known = known.unwrap_or_default().candidates;
        let online = partition.replicas.iter().filter(|id| is_online(image, partition, **id));
        let candidate = |broker| {
            let same = known.iter().find(|it| it.broker == broker);
            same.copied().unwrap_or(Candidate {
                broker,
                asked_at: now,
                position: None,
                log_start: None,
                remote_end: RemoteEnd::Unknown,
            })
        };
        let brokers = online.filter_map(|id| image.broker(*id));
        let candidates: Vec<_> = brokers.map(|broker| candidate((broker.id, broker.epoch))).collect();
        if !candidates.is_empty() {
            let partition_epoch = partition.partition_epoch;
            self.partitions.insert(id, Survey { partition_epoch, candidates: candidates.clone() });
        }
        candidates
    }

    /// Records the reports of a broker's heartbeat, and returns the logs that it has yet to report. `None` stands for a broker
    /// that cannot report.
    pub(crate) fn exchange(
        &mut self,
        broker: (BrokerId, BrokerEpoch),
        reports: Option<&[LogEnd]>,
    ) -> Vec<LogEnd> {
        let Some(reports) = reports else {
            self.unsupported.insert(broker.0, broker.1);
            return Vec::new();
        };
        for report in reports {
            let survey = self.partitions.get_mut(&(report.topic_id, report.partition));
            let survey = survey.filter(|it| it.partition_epoch == report.partition_epoch);
            if let Some(candidate) =
                survey.and_then(|it| it.candidates.iter_mut().find(|it| it.broker == broker))
            {
                candidate.position = Some((report.last_epoch, report.end_offset));
                candidate.log_start = log_start(report);
                candidate.remote_end = remote_end(report);
            }
        }
        let is_missing = |it: &Candidate| it.broker == broker && it.position.is_none();
        let missing = self.partitions.iter().filter(|(_, survey)| survey.candidates.iter().any(is_missing));
        // These come last, because the partition that lists the remote segments may need an election first.
        let is_partial = |it: &Candidate| {
            it.broker == broker && it.position.is_some() && it.remote_end == RemoteEnd::Unknown
        };
        let partial = self.partitions.iter().filter(|(_, survey)| survey.candidates.iter().any(is_partial));
        let wanted = missing.chain(partial).map(|(&(topic_id, partition), survey)| LogEnd {
            topic_id,
            partition,
            partition_epoch: survey.partition_epoch,
            ..LogEnd::default()
        });
        wanted.take(PARTITIONS_MAX).collect()
    }

    /// Returns whether a broker that can report has not yet reported its log of this partition.
    pub(crate) fn is_incomplete(&self, id: (Uuid, i32)) -> bool {
        let mut candidates = self.partitions.get(&id).into_iter().flat_map(|it| &it.candidates);
        candidates.any(|it| it.position.is_none() && self.unsupported.get(&it.broker.0) != Some(&it.broker.1))
    }

    /// Describes the logs of all replicas, as of the last [`Self::choose`] for this partition.
    pub(crate) fn replica_logs(&self, id: (Uuid, i32), partition: &PartitionImage) -> Vec<ReplicaLog> {
        let candidates = self.partitions.get(&id).map_or_default(|it| it.candidates.as_slice());
        let log = |id: &BrokerId| {
            let position = candidates.iter().find(|it| it.broker.0 == *id).and_then(|it| it.position);
            let (last_epoch, end_offset) = position.unwrap_or((-1, -1));
            let was_in_sync = was_in_sync(partition, *id);
            ReplicaLog { broker_id: id.0, was_in_sync, last_epoch, end_offset, ..ReplicaLog::default() }
        };
        partition.replicas.iter().map(log).collect()
    }

    /// Drops the surveys of partitions that have changed or are gone.
    pub(crate) fn retain_current(&mut self, image: &MetadataImage) {
        self.unsupported.retain(|id, epoch| image.broker(*id).is_some_and(|broker| broker.epoch == *epoch));
        self.partitions.retain(|(topic_id, index), survey| {
            let partition = image.topic_by_id(*topic_id).and_then(|topic| topic.partition(*index));
            partition.is_some_and(|partition| partition.partition_epoch == survey.partition_epoch)
        });
    }
}

fn is_tiered(image: &MetadataImage, topic_id: Uuid) -> bool {
    let configs =
        image.topic_by_id(topic_id).and_then(|topic| image.configs(&ConfigResource::topic(&*topic.name)));
    let value = configs.and_then(|configs| configs.get(REMOTE_STORAGE_ENABLE));
    value.is_some_and(model::is_true)
}

fn was_in_sync(partition: &PartitionImage, id: BrokerId) -> bool {
    [&partition.isr, &partition.elr, &partition.last_known_elr].iter().any(|ids| ids.contains(&id))
}

/// Drops the candidates that have only deleted records, as proved by an empty log. Such a log has no epoch to rank by if it was
/// restarted at its leader's log start offset. It proves nothing against a replica that was in sync later, which may have reused the
/// offsets after another unclean election.
fn drop_deleted(candidates: &mut Vec<Candidate>, partition: &PartitionImage) {
    let is_in_sync = |it: &Candidate| was_in_sync(partition, it.broker.0);
    let restarted = |it: &Candidate| {
        let start = it.log_start.filter(|start| it.position == Some((LeaderEpoch::NONE.0, *start)))?;
        Some((start, is_in_sync(it)))
    };
    let starts: Vec<(i64, bool)> = candidates.iter().filter_map(restarted).collect();
    candidates.retain(|it| {
        let is_deleted = |&(start, is_recent): &(i64, bool)| {
            it.position.is_some_and(|(_, end)| end < start) && (is_recent || !is_in_sync(it))
        };
        !starts.iter().any(is_deleted)
    });
}

fn is_active(image: &MetadataImage, id: BrokerId) -> bool {
    image.broker(id).is_some_and(|broker| broker.is_active())
}

/// Returns whether a live replica that was complete when the topic was deleted is still searching for its files.
fn complete_replica_may_return(image: &MetadataImage, partition: &PartitionImage) -> bool {
    let mut had_everything = partition.electable();
    had_everything.any(|id| is_locating_log(partition, *id) && is_active(image, *id))
}

/// Returns a replica on a replaced disk, if `trigger` lets one lead.
fn empty_replica(
    image: &MetadataImage,
    partition: &PartitionImage,
    trigger: Trigger<'_>,
) -> Option<BrokerId> {
    let Trigger::Operator { intact } = trigger else { return None };
    let mut replicas = partition.replicas.iter().copied();
    replicas
        .find(|id| intact.contains(id) && is_active(image, *id) && image.is_directory_missing(partition, *id))
}
