//! Groups' committed offsets and lag.

mod unread;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use model::{BrokerId, ErrorCode, Uuid};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponseGroup,
};

use crate::answer::describe_error;
use crate::ask::{Missing, all, each};
use crate::offsets::{LATEST, PartitionKey, find};
use crate::topology::Topology;
use crate::user::User;

/// The type of share groups, whose members do not commit offsets.
pub(crate) const SHARE: &str = "share";

/// A group that commits offsets.
#[derive(Clone, Debug, Default)]
pub(crate) struct Group {
    pub(crate) id: String,
    /// `classic`, `consumer` or `streams`
    pub(crate) kind: String,
    pub(crate) state: String,
    pub(crate) coordinator: BrokerId,
    /// Sorted by topic and partition.
    pub(crate) positions: Vec<Position>,
}

/// A group's position in one partition.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Position {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    /// Offset of the next record that the group will read.
    pub(crate) committed: i64,
    /// End offset. `None` if the leader does not respond or the topic is gone.
    pub(crate) end: Option<i64>,
    /// Timestamp of the group's first unread record.
    pub(crate) unread_since: Option<i64>,
}

impl Position {
    pub(crate) fn lag(&self) -> Option<i64> {
        self.end.map(|end| (end - self.committed).max(0))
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
        total_lag(self.positions.iter())
    }

    /// Returns the time lag of the partition that is furthest behind.
    pub(crate) fn behind_ms(&self, now: i64) -> Option<i64> {
        self.positions.iter().filter_map(|position| position.behind_ms(now)).max()
    }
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

/// Fetches the groups' committed offsets, the end offsets, and the timestamps of their first unread records.
pub(crate) async fn positions(
    user: &User,
    topology: &Topology,
    listed: Vec<Listed>,
    missing: &mut Missing,
) -> Vec<Group> {
    user.clear_stale_timestamps();
    let mut groups = committed(user, topology, listed, missing).await;
    let key = |position: &Position| (position.topic.clone(), position.partition);
    let partition_keys: BTreeSet<PartitionKey> =
        groups.iter().flat_map(|group| &group.positions).map(key).collect();
    let ends = find(user, topology, partition_keys, LATEST, missing).await;
    for position in groups.iter_mut().flat_map(|group| &mut group.positions) {
        position.end = ends.get(&key(position)).copied();
    }
    unread::date(user, topology, &mut groups).await;
    groups
}

/// Fetches only the groups' committed offsets.
pub(crate) async fn committed(
    user: &User,
    topology: &Topology,
    listed: Vec<Listed>,
    missing: &mut Missing,
) -> Vec<Group> {
    let readers: Vec<Listed> = listed.into_iter().filter(|group| group.kind != SHARE).collect();
    let mut requested: BTreeMap<BrokerId, Vec<OffsetFetchRequestGroup>> = BTreeMap::new();
    for group in &readers {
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
    let group = |Listed { id, kind, state, coordinator }| {
        let positions = committed.remove(&id).unwrap_or_default();
        Group { id, kind, state, coordinator, positions }
    };
    readers.into_iter().map(group).collect()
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
        assert_eq!(group(vec![position(5, Some(9), None)]).behind_ms(4000), None);
        assert_eq!(group(Vec::new()).behind_ms(4000), None);
    }
}
