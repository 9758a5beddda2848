//! The positions and lag of groups of every kind.

mod batches;
pub(crate) mod unread;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use client::admin::shares;
use diagnosis::progress::Partition;
use diagnosis::timeline::Timeline;
use health::Finding;
use model::{BrokerId, ErrorCode, Uuid};
use protocol::messages::describe_share_group_offsets::DescribeShareGroupOffsetsResponseGroup;
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponseGroup,
};

use crate::answer::describe_error;
use crate::ask::{all, each, each_on};
use crate::missing::Missing;
use crate::offsets::{EARLIEST, LATEST, PartitionKey, find};
use crate::topology::Topology;
use crate::user::User;
pub(crate) use batches::{Batches, GROUPS_AT_ONCE};

/// The type of share groups, whose members do not commit offsets.
pub(crate) const SHARE: &str = "share";

/// A group with its positions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Group {
    pub(crate) id: String,
    /// `classic`, `consumer`, `share` or `streams`
    pub(crate) kind: String,
    pub(crate) state: String,
    pub(crate) coordinator: BrokerId,
    /// Sorted by topic and partition.
    pub(crate) positions: Vec<Position>,
    /// The states that its coordinator reports, by topic and partition. They include assigned partitions without a commit.
    pub(crate) states: BTreeMap<PartitionKey, Partition>,
    /// The doctor's findings about it, the most urgent first.
    pub(crate) findings: Vec<Finding>,
    /// It has every event only if the group is measured alone.
    pub(crate) timeline: Option<Timeline>,
}

/// A group's position in one partition.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Position {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    /// The committed offset, or a share group's start offset. −1 if that is unavailable, or an unassigned partition has none.
    pub(crate) committed: i64,
    /// The number of a share group's unfinished records, if its coordinator reports it.
    pub(crate) unfinished: Option<i64>,
    /// The offset of the oldest of them, if the coordinator reports it.
    pub(crate) first_unfinished: Option<i64>,
    /// The log start offset, or 0 if it is unknown.
    pub(crate) start: i64,
    /// End offset. `None` if the leader does not respond or the topic is gone.
    pub(crate) end: Option<i64>,
    /// Timestamp of the group's first unread record.
    pub(crate) unread_since: Option<i64>,
}

impl Position {
    /// Returns the offset of the oldest record that the group has yet to process.
    pub(crate) fn oldest(&self) -> i64 {
        self.first_unfinished.unwrap_or(self.committed).max(self.start)
    }

    /// Returns the number of records that are neither deleted nor, in a share group, finished.
    pub(crate) fn lag(&self) -> Option<i64> {
        self.end.map(|end| (end - self.oldest()).min(self.unfinished.unwrap_or(i64::MAX)).max(0))
    }

    /// Returns the age of the oldest unread record, or 0 if there is none.
    pub(crate) fn behind_ms(&self, now: i64) -> Option<i64> {
        match self.lag()? {
            0 => Some(0),
            _ => self.unread_since.map(|since| (now - since).max(0)),
        }
    }
}

impl Group {
    pub(crate) fn lag(&self) -> Option<i64> {
        let has_never_committed = self.positions.is_empty() && self.states.values().any(|it| it.records > 0);
        total_lag(self.positions.iter()).filter(|_| !has_never_committed)
    }

    /// Adds a position at the log's start for each of the `unassigned` partitions that has no commit.
    fn add_unassigned<'a>(&mut self, unassigned: impl Iterator<Item = &'a Partition>) {
        self.positions.extend(unassigned.map(|it| Position {
            topic: it.topic.clone(),
            partition: it.partition,
            committed: -1,
            start: it.next,
            end: Some(it.end),
            ..Position::default()
        }));
        // The sort is stable, so a committed offset is kept.
        self.positions.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        self.positions.dedup_by(|a, b| a.topic == b.topic && a.partition == b.partition);
    }

    pub(crate) fn state_of(&self, position: &Position) -> Option<&Partition> {
        self.states.get(&(position.topic.clone(), position.partition))
    }

    pub(crate) fn behind_ms(&self, now: i64) -> Option<i64> {
        max_behind_ms(&self.positions, now)
    }
}

/// Returns the time lag of the partition that is furthest behind, or `None` if that of any partition with lag is unknown.
pub(crate) fn max_behind_ms(positions: &[Position], now: i64) -> Option<i64> {
    let measured = positions.iter().filter(|position| position.lag().is_some());
    measured.map(|position| position.behind_ms(now)).reduce(|a, b| Some(a?.max(b?)))?
}

/// Returns the sum of the known lags. A sum of 0 is reported only if every partition's lag is known.
pub(crate) fn total_lag<'a>(positions: impl Iterator<Item = &'a Position>) -> Option<i64> {
    let lags: Vec<Option<i64>> = positions.map(Position::lag).collect();
    let known: i64 = lags.iter().flatten().sum();
    (known > 0 || lags.iter().all(Option::is_some)).then_some(known)
}

/// An entry of a ListGroups response.
#[derive(Clone, Debug)]
pub(crate) struct Listed {
    pub(crate) id: String,
    pub(crate) kind: String,
    pub(crate) state: String,
    pub(crate) coordinator: BrokerId,
}

/// Lists the groups of all coordinators.
pub(crate) async fn groups(user: &User, brokers: &[BrokerId], missing: &mut Missing) -> Vec<Listed> {
    let mut listed = BTreeMap::new();
    for (coordinator, response) in all(user, brokers, &ListGroupsRequest::default(), missing).await {
        let code = ErrorCode::from_code(response.error_code);
        if code.is_error() {
            missing.add(format!("groups of broker {}", coordinator.0), describe_error(code));
        }
        for group in response.groups {
            let id = group.group_id.to_string();
            let kind = group.group_type.to_lowercase();
            let state = group.group_state.to_string();
            listed.insert(id.clone(), Listed { id, kind, state, coordinator });
        }
    }
    listed.into_values().collect()
}

/// Fetches the groups' committed offsets, and the start and end offsets of their partitions.
pub(crate) async fn measured(
    user: &User,
    topology: &Topology,
    listed: Vec<Listed>,
    missing: &mut Missing,
) -> Vec<Group> {
    let mut groups = committed(user, topology, listed, missing).await;
    let key = |position: &Position| (position.topic.clone(), position.partition);
    let partition_keys: BTreeSet<PartitionKey> =
        groups.iter().flat_map(|group| &group.positions).map(key).collect();
    let starts = find(user, topology, partition_keys.clone(), EARLIEST, missing).await;
    let ends = find(user, topology, partition_keys, LATEST, missing).await;
    for position in groups.iter_mut().flat_map(|group| &mut group.positions) {
        position.start = starts.get(&key(position)).copied().unwrap_or(0);
        position.end = ends.get(&key(position)).copied().filter(|_| position.committed >= 0);
    }
    groups
}

/// Fetches only the groups' committed offsets.
pub(crate) async fn committed(
    user: &User,
    topology: &Topology,
    listed: Vec<Listed>,
    missing: &mut Missing,
) -> Vec<Group> {
    let mut requested: BTreeMap<BrokerId, Vec<OffsetFetchRequestGroup>> = BTreeMap::new();
    for group in listed.iter().filter(|group| group.kind != SHARE) {
        // `None` requests all topics.
        let wanted = OffsetFetchRequestGroup {
            group_id: (&*group.id).into(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        };
        requested.entry(group.coordinator).or_default().push(wanted);
    }
    let request = |groups| OffsetFetchRequest { groups, ..OffsetFetchRequest::default() };
    let requests = requested.into_iter().map(|(broker, groups)| (broker, request(groups))).collect();
    let mut committed = HashMap::new();
    for (_, response) in each(user, requests, missing).await {
        for group in response.groups {
            let code = ErrorCode::from_code(group.error_code);
            if code.is_error() {
                missing.add(format!("group {}", group.group_id), describe_error(code));
            }
            committed.insert(group.group_id.to_string(), group_positions(group, topology));
        }
    }
    for group in share_offsets(user, &listed, missing).await {
        committed.insert(group.group_id.to_string(), share_positions(&group, missing));
    }
    let group = |Listed { id, kind, state, coordinator }| {
        let positions = committed.remove(&id).unwrap_or_default();
        Group { id, kind, state, coordinator, positions, ..Group::default() }
    };
    listed.into_iter().map(group).collect()
}

/// Fetches the start offsets and lag of the share groups among `listed`.
pub(crate) async fn share_offsets(
    user: &User,
    listed: &[Listed],
    missing: &mut Missing,
) -> Vec<DescribeShareGroupOffsetsResponseGroup> {
    let mut ids: BTreeMap<BrokerId, Vec<_>> = BTreeMap::new();
    for group in listed.iter().filter(|group| group.kind == SHARE) {
        ids.entry(group.coordinator).or_default().push((&*group.id).into());
    }
    let requests = ids.into_iter().map(|(broker, ids)| (broker, shares::offsets_request(ids))).collect();
    // A broker that waits for a share coordinator still responds to other requests.
    let name = |broker: BrokerId| format!("share groups of broker {}", broker.0);
    let responses = each_on(&user.shares, requests, name, missing).await;
    let groups: Vec<_> = responses.into_iter().flat_map(|(_, response)| response.groups).collect();
    for group in &groups {
        let code = ErrorCode::from_code(group.error_code);
        if code.is_error() {
            missing.add(format!("offsets of {}", group.group_id), describe_error(code));
        }
    }
    groups
}

fn share_positions(group: &DescribeShareGroupOffsetsResponseGroup, missing: &mut Missing) -> Vec<Position> {
    let mut positions = Vec::new();
    for topic in &group.topics {
        for partition in &topic.partitions {
            let code = ErrorCode::from_code(partition.error_code);
            if code.is_error() {
                missing
                    .add(format!("{}-{}", topic.topic_name, partition.partition_index), describe_error(code));
            }
            // The group reads an offline partition too, although its lag there is unknown.
            positions.extend((partition.start_offset >= 0 || code.is_error()).then(|| Position {
                topic: topic.topic_name.to_string(),
                partition: partition.partition_index,
                committed: if code.is_error() { -1 } else { partition.start_offset },
                unfinished: Some(partition.lag).filter(|lag| *lag >= 0),
                first_unfinished: shares::first_unfinished(partition),
                ..Position::default()
            }));
        }
    }
    positions.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
    positions
}

fn group_positions(group: OffsetFetchResponseGroup, topology: &Topology) -> Vec<Position> {
    let mut positions = Vec::new();
    for topic in group.topics {
        let name = topology
            .name(&topic.name, topic.topic_id)
            .map_or_else(|| gone(topic.topic_id), ToOwned::to_owned);
        let known = topic.partitions.iter().filter(|partition| partition.committed_offset >= 0);
        positions.extend(known.map(|partition| Position {
            topic: name.clone(),
            partition: partition.partition_index,
            committed: partition.committed_offset,
            ..Position::default()
        }));
    }
    positions.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
    positions
}

/// Returns a placeholder name for a topic that is deleted or hidden from the user.
fn gone(id: Uuid) -> String {
    format!("(topic {id})")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn group_time_lag_is_the_maximum_of_its_partitions() {
        let position =
            |committed, end, unread_since| Position { committed, end, unread_since, ..Position::default() };
        let group = |positions| Group { positions, ..Group::default() };
        let both = group(vec![
            position(5, Some(9), Some(1000)),
            position(7, Some(7), None),
            position(1, None, None),
        ]);
        assert_eq!((both.lag(), both.behind_ms(4000)), (Some(4), Some(3000)));
        assert_eq!(group(vec![position(7, Some(7), None)]).behind_ms(4000), Some(0));
        // A truncated log can end before the committed offset.
        assert_eq!(position(9, Some(7), None).lag(), Some(0));
        assert_eq!(
            group(vec![position(5, Some(9), Some(1000)), position(5, Some(9), None)]).behind_ms(4000),
            None
        );
        assert_eq!(group(Vec::new()).behind_ms(4000), None);
    }
}
