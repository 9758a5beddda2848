//! The groups that read topics, and the records that a change would take from them.

use std::collections::{BTreeMap, HashMap};

use client::admin::{groups, shares};
use client::{ClientError, Cluster};
use protocol::messages::list_groups::ListedGroup;

use crate::Plan;
use crate::logs::Ranges;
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
    partitions: BTreeMap<i32, Next>,
}

#[derive(Clone, Copy, Debug)]
struct Next {
    offset: i64,
    /// A share group's unfinished records. It may have finished some beyond `offset`.
    lag: Option<u64>,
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
                readers.add(&found.topic, group, found.partition, Next { offset: found.offset, lag: None });
            }
        }
        let names: Vec<&str> = queues.iter().map(|group| &*group.group_id).collect();
        let started = shares::offsets_of_all(cluster, &names, BRIEFLY).await;
        for (group, topics) in queues.iter().zip(started) {
            for topic in topics.unwrap_or_default() {
                for found in &topic.partitions {
                    let next = Next { offset: found.start_offset, lag: found.lag.try_into().ok() };
                    readers.add(&topic.topic_name, group, found.partition_index, next);
                }
            }
        }
        Ok(readers)
    }

    fn add(&mut self, topic: &str, group: &ListedGroup, partition: i32, next: Next) {
        let groups = self.0.entry(topic.to_owned()).or_default();
        let position = groups.entry(group.group_id.to_string()).or_default();
        position.state = group.group_state.to_string();
        position.partitions.insert(partition, next);
    }

    /// Returns the topic's groups, each with the number of records in `deleted` that it has not read.
    pub(crate) fn of(&self, topic: &str, deleted: &Ranges) -> Vec<Reader> {
        let reader = |(group, position): (&String, &Position)| Reader {
            group: group.clone(),
            state: position.state.clone(),
            unread: unread(deleted, &position.partitions),
        };
        self.0.get(topic).into_iter().flatten().map(reader).collect()
    }
}

fn unread(deleted: &Ranges, partitions: &BTreeMap<i32, Next>) -> u64 {
    let rest = |(index, next): (&i32, &Next)| {
        let range = deleted.get(index)?;
        let count = u64::try_from(range.end.saturating_sub(range.start.max(next.offset))).ok()?;
        Some(next.lag.map_or(count, |lag| lag.min(count)))
    };
    partitions.iter().filter_map(rest).fold(0, u64::saturating_add)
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
    assert_eq!(crate::logs::count(&ranges), 22);
    let next = |lag| (0..).zip([3, 9, 6, 0].map(|offset| Next { offset, lag })).collect();
    assert_eq!([None, Some(4)].map(|lag| unread(&ranges, &next(lag))), [11, 5]);
}
