//! Gives each partition of a share group a second reader. A member that crashes or hangs keeps its partitions until its session ends,
//! and their jobs would wait for that long beside idle members.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::Uuid;

use super::{MemberSpec, Partitions, have_equal_topics};

/// Assigns each partition that has one reader to another subscriber too: to one that had it before, unless that has its share, or
/// else to the one with the fewest partitions. `assigned` has an entry for each of `members`.
pub(in crate::group) fn add_second_readers(
    members: &BTreeMap<Arc<str>, MemberSpec>,
    assigned: &mut BTreeMap<Arc<str>, Partitions>,
) {
    let readers = readers_of(assigned.values());
    let former_readers = readers_of(members.values().map(|member| &member.assigned));
    let mut loads: Vec<usize> = assigned.values().map(|it| it.values().map(BTreeSet::len).sum()).collect();
    let share = (2 * readers.values().map(BTreeMap::len).sum::<usize>()).div_ceil(members.len().max(1));
    let mut assigned: Vec<&mut Partitions> = assigned.values_mut().collect();
    for (topic_id, partitions) in readers {
        let subscribers =
            members.values().enumerate().filter(|(_, member)| member.topic_ids.contains(&topic_id));
        let mut by_load: BTreeSet<(usize, usize)> =
            subscribers.map(|(index, _)| (loads[index], index)).collect();
        for (partition, readers) in partitions {
            let [only] = readers[..] else { continue };
            let former =
                former_readers.get(&topic_id).and_then(|it| it.get(&partition)).into_iter().flatten();
            let former =
                former.copied().filter(|it| loads[*it] < share && by_load.contains(&(loads[*it], *it)));
            let least_loaded = by_load.iter().map(|(_, index)| *index);
            let Some(second) = former.chain(least_loaded).find(|index| *index != only) else { continue };
            by_load.remove(&(loads[second], second));
            loads[second] += 1;
            by_load.insert((loads[second], second));
            assigned[second].entry(topic_id).or_default().insert(partition);
        }
    }
    if have_equal_topics(members) {
        even_out(&mut assigned, loads);
    }
}

/// Moves partitions from the member with the most to the one with the fewest, until they differ by at most one.
fn even_out(assigned: &mut [&mut Partitions], loads: Vec<usize>) {
    let mut by_load: BTreeSet<(usize, usize)> = loads.into_iter().zip(0..).collect();
    while let (Some((fewest, to)), Some((most, from))) = (by_load.pop_first(), by_load.pop_last())
        && most > fewest + 1
    {
        let is_new = |(topic_id, partition): &(Uuid, i32)| {
            assigned[to].get(topic_id).is_none_or(|it| !it.contains(partition))
        };
        let moved = assigned[from]
            .iter()
            .flat_map(|(id, partitions)| partitions.iter().map(move |it| (*id, *it)))
            .find(is_new);
        let Some((topic_id, partition)) = moved else { return };
        assigned[from].entry(topic_id).or_default().remove(&partition);
        assigned[from].retain(|_, partitions| !partitions.is_empty());
        assigned[to].entry(topic_id).or_default().insert(partition);
        by_load.extend([(fewest + 1, to), (most - 1, from)]);
    }
}

/// Returns the indexes of the members that have each partition.
fn readers_of<'a>(
    members: impl Iterator<Item = &'a Partitions>,
) -> BTreeMap<Uuid, BTreeMap<i32, Vec<usize>>> {
    let mut readers = BTreeMap::<_, BTreeMap<_, Vec<_>>>::new();
    for (index, topics) in members.enumerate() {
        for (topic_id, partitions) in topics {
            let of_topic = readers.entry(*topic_id).or_default();
            partitions.iter().for_each(|partition| of_topic.entry(*partition).or_default().push(index));
        }
    }
    readers
}
