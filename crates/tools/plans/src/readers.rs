//! The groups that read topics, and the records that a change would take from them.

use std::collections::{BTreeMap, HashMap};

use client::admin::{groups, shares};
use client::{ClientError, Cluster};
use protocol::messages::list_groups::ListedGroup;

use crate::Plan;
use crate::logs::{self, Ranges};
use crate::timing::{BRIEFLY, briefly};
use crate::words::{list, records};

/// A group that has offsets in a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reader {
    pub group: String,
    pub state: String,
    /// The number of records that the change deletes before the group has read them.
    pub unread: u64,
}

/// By topic and group, the group's state and its next offset in each partition.
#[derive(Debug, Default)]
pub(crate) struct Readers(HashMap<String, BTreeMap<String, Position>>);

#[derive(Debug, Default)]
struct Position {
    state: String,
    next: BTreeMap<i32, i64>,
}

impl Readers {
    /// Reads the offsets of all groups that the user may describe.
    pub(crate) async fn read(cluster: &Cluster, plan: &mut Plan) -> Self {
        plan.detail("the groups' offsets", briefly(Self::of_all_groups(cluster)).await).unwrap_or_default()
    }

    async fn of_all_groups(cluster: &Cluster) -> Result<Self, ClientError> {
        let mut readers = Self::default();
        let listed = groups::list(cluster, &[]).await?;
        let (queues, others): (Vec<_>, Vec<_>) =
            listed.iter().partition(|group| group.group_type.eq_ignore_ascii_case("share"));
        let names: Vec<&str> = others.iter().map(|group| &*group.group_id).collect();
        let committed = groups::offsets_of_all(cluster, &names, BRIEFLY).await;
        for (group, offsets) in others.iter().zip(committed) {
            for found in offsets.unwrap_or_default() {
                readers.add(&found.topic, group, found.partition, found.offset);
            }
        }
        let names: Vec<&str> = queues.iter().map(|group| &*group.group_id).collect();
        let started = shares::offsets_of_all(cluster, &names, BRIEFLY).await;
        for (group, topics) in queues.iter().zip(started) {
            for topic in topics.unwrap_or_default() {
                for found in &topic.partitions {
                    readers.add(&topic.topic_name, group, found.partition_index, found.start_offset);
                }
            }
        }
        Ok(readers)
    }

    fn add(&mut self, topic: &str, group: &ListedGroup, partition: i32, next: i64) {
        let groups = self.0.entry(topic.to_owned()).or_default();
        let position = groups.entry(group.group_id.to_string()).or_default();
        position.state = group.group_state.to_string();
        position.next.insert(partition, next);
    }

    /// Returns the topic's groups, each with the number of records in `deleted` that it has not read.
    pub(crate) fn of(&self, topic: &str, deleted: &Ranges) -> Vec<Reader> {
        let reader = |(group, position): (&String, &Position)| Reader {
            group: group.clone(),
            state: position.state.clone(),
            unread: unread(deleted, &position.next),
        };
        self.0.get(topic).into_iter().flatten().map(reader).collect()
    }
}

fn unread(deleted: &Ranges, next: &BTreeMap<i32, i64>) -> u64 {
    let rest = |(index, offset): (&i32, &i64)| {
        deleted.get(index).map(|range| (*index, range.start.max(*offset)..range.end))
    };
    logs::count(&next.iter().filter_map(rest).collect())
}

/// Returns a sentence, with a leading space, about the groups that lose unread records, or nothing.
pub(crate) fn loss(readers: &[Reader]) -> String {
    let losers = readers.iter().filter(|reader| reader.unread > 0);
    match list(losers.map(|reader| format!("{} ({})", reader.group, records(reader.unread)))) {
        names if names.is_empty() => names,
        names => format!(" These groups lose unread records: {names}."),
    }
}

#[test]
fn unread_records_are_counted_within_the_deleted_offsets() {
    let ranges = Ranges::from([(0, 10..20), (1, 0..5), (2, 0..7)]);
    assert_eq!(logs::count(&ranges), 22);
    assert_eq!(unread(&ranges, &BTreeMap::from([(0, 3), (1, 9), (2, 6), (3, 0)])), 11);
}
