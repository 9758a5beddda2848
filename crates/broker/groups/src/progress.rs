//! Samples the partitions of this broker's groups, and keeps the history from which `diagnosis` decides their states.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use coordinator::group::GroupSnapshot;
use diagnosis::clients::truncate;
use diagnosis::progress::{Group, History, Member, Partition, Sample, State};
use metadata::MetadataImage;
use model::{Offset, TopicPartition, Uuid};
use node::Node;
use node::end_offsets::Ends;
use node::topics::TRANSACTION_STATE;
use timebase::{Monotonic, Now};

use crate::lag::{Lookups, wait_for};

/// By group, topic id and partition, so that a recreated topic starts anew.
#[derive(Debug, Default)]
pub(crate) struct Histories(HashMap<Arc<str>, HashMap<(Uuid, i32), History>>);

/// The sources of one round of samples.
pub(crate) struct Round<'a, 'b> {
    pub(crate) node: &'a Node,
    pub(crate) image: &'a MetadataImage,
    pub(crate) lookups: &'a mut Lookups<'b>,
    /// The groups whose last member was evicted.
    pub(crate) crashed: &'a HashSet<Arc<str>>,
    pub(crate) now: Now,
}

/// The committed offset and the owner's index of each partition that has either.
type Positions<'a> = BTreeMap<(&'a Arc<str>, i32), (Option<Offset>, Option<usize>)>;

impl Histories {
    /// Adds a sample of each partition, forgets all other partitions, and returns the states. Blocks while it asks other brokers.
    pub(crate) fn observe(&mut self, round: &mut Round<'_, '_>, groups: &[GroupSnapshot]) -> Vec<Group> {
        let (node, stable_ends) = (round.node, self.stable_ends(round));
        let mut previous = std::mem::take(&mut self.0);
        // A lookup may open a log, which must not happen while the logs are being closed.
        let reports = groups.iter().take_while(|_| !node.shutdown.is_cancelled()).map(|group| {
            let mut previous = previous.remove(&group.group_id).unwrap_or_default();
            let positions = positions(group);
            let (mut histories, mut partitions) =
                (HashMap::with_capacity(positions.len()), Vec::with_capacity(positions.len()));
            for ((name, index), (committed, owner)) in positions {
                let Some(topic) = round.image.topic(name).filter(|topic| topic.partition(index).is_some())
                else {
                    continue;
                };
                let id = TopicPartition { topic: Arc::clone(name), partition: index };
                let mut history = previous.remove(&(topic.id, index));
                round.lookups.reads_timestamps = history.as_ref().is_some_and(History::needs_age);
                let mut report = Partition { state: State::Unknown, ..Partition::default() };
                if let Some(sample) = round.sample(group, &id, committed, &stable_ends) {
                    let history = history.get_or_insert_with(|| History::new(sample));
                    history.observe(sample);
                    report = history.report();
                }
                histories.extend(history.map(|history| ((topic.id, index), history)));
                let next =
                    round.lookups.share_start(&group.group_id, &id).map_or(report.next, |start| start.0);
                partitions.push(Partition {
                    topic: name.to_string(),
                    partition: index,
                    owner,
                    next,
                    ..report
                });
            }
            if round.lookups.shares.is_partial(group) {
                histories.extend(previous);
            }
            self.0.insert(Arc::clone(&group.group_id), histories);
            round.report(group, partitions)
        });
        reports.collect()
    }

    /// Looks up the last stable offsets of the partitions in which a running group waits.
    fn stable_ends(&self, round: &Round<'_, '_>) -> Ends {
        let waiting = self.0.values().flatten().filter(|(_, history)| history.is_waiting());
        let named = waiting.filter_map(|((id, partition), _)| {
            Some(TopicPartition {
                topic: Arc::clone(&round.image.topic_by_id(*id)?.name),
                partition: *partition,
            })
        });
        let wanted: BTreeSet<TopicPartition> = named.collect();
        if wanted.is_empty() || !round.has_transactions() {
            return Ends::new();
        }
        wait_for(round.node, round.node.end_offsets.stable(wanted.into_iter().collect())).unwrap_or_default()
    }
}

fn positions(group: &GroupSnapshot) -> Positions<'_> {
    let committed = group.offsets.iter().filter(|(.., offset)| offset.0 >= 0);
    let mut positions: Positions<'_> =
        committed.map(|(topic, index, offset)| ((topic, *index), (Some(*offset), None))).collect();
    for (number, owner) in group.owners.iter().enumerate() {
        for (topic, index) in &owner.partitions {
            positions.entry((topic, *index)).or_default().1 = Some(number);
        }
    }
    positions
}

impl Round<'_, '_> {
    /// Returns `None` if the partition's end is unknown.
    fn sample(
        &mut self,
        group: &GroupSnapshot,
        id: &TopicPartition,
        committed: Option<Offset>,
        stable_ends: &Ends,
    ) -> Option<Sample> {
        let (log, is_local) = self.lookups.log(self.node, self.image, id)?;
        let position = committed.unwrap_or(log.start);
        let (lag, seconds) =
            self.lookups.lag(self.node, self.image, &group.group_id, (&id.topic, id.partition), position)?;
        // Without reading it, a single remaining offset is taken for a transaction marker.
        let is_read = is_local && self.lookups.reads_timestamps;
        let has_only_markers = if is_read {
            self.lookups.has_only_markers(&group.group_id, id)
        } else {
            lag == 1 && self.has_transactions()
        };
        let config = self.node.replicas.topic(&id.topic)?.config();
        let deletes = config.cleanup_policy.delete;
        Some(Sample {
            time_ms: self.now.monotonic.ms_since(Monotonic::default()),
            start: log.start.0,
            end: log.end.0,
            stable_end: stable_ends.get(id).and_then(|end| Some(end.ok()?.0)),
            committed: committed.map(|offset| offset.0),
            records: if has_only_markers { 0 } else { lag },
            age_ms: seconds.map_or(0, |seconds| (seconds * 1e3) as i64),
            retention_ms: Some(config.retention_ms).filter(|ms| deletes && *ms >= 0),
            has_size_limit: deletes && config.retention_bytes >= 0,
            has_members: group.members > 0,
            is_subscribed: group.subscribed.as_ref().is_none_or(|topics| topics.contains(&id.topic)),
            has_crashed: self.crashed.contains(&group.group_id),
            committed_ms_ago: self.committed_ms_ago(group),
        })
    }

    fn has_transactions(&self) -> bool {
        self.image.topic(TRANSACTION_STATE).is_some()
    }

    fn committed_ms_ago(&self, group: &GroupSnapshot) -> Option<i64> {
        group.committed_at.map(|time| self.now.wall.0.saturating_sub(time.0).max(0))
    }

    fn report(&self, group: &GroupSnapshot, mut partitions: Vec<Partition>) -> Group {
        let read = partitions.iter().filter(|partition| partition.state != State::Unsubscribed);
        let topics =
            read.map(|partition| &partition.topic).collect::<BTreeSet<_>>().into_iter().cloned().collect();
        partitions.sort_by_key(|partition| (partition.state, Reverse((partition.lost, partition.records))));
        let members = group.owners.iter().map(|owner| Member {
            client_id: truncate(&owner.client_id).to_owned(),
            address: address(&owner.client_host).map(|address| address.to_string()).unwrap_or_default(),
            partitions: owner.partitions.len(),
        });
        Group {
            id: group.group_id.to_string(),
            is_share: group.group_type == "share",
            members: members.collect(),
            committed_ms_ago: self.committed_ms_ago(group),
            topics,
            partitions,
        }
    }
}

/// Parses a host in Kafka's format: `/127.0.0.1`.
pub(crate) fn address(client_host: &str) -> Option<std::net::IpAddr> {
    client_host.rsplit('/').next()?.parse().ok()
}
