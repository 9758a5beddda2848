//! Spreads each topic over the members, so that a busy topic does not go to one member and an idle topic to another.
//!
//! This step takes a balanced assignment, and chooses again *which* partitions move. Every member ends with as many partitions as that
//! assignment gives it, and loses no more of its previous ones.
//!
//! ```text
//!           previous       balanced     spread
//! first     a0 a1 b0 b1    a0 a1        a0 b0
//! second                   b0 b1        a1 b1
//! ```

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::sync::Arc;

use model::Uuid;

use super::{MemberSpec, Partitions, have_equal_topics};

/// Rearranges `assigned`, which must have an entry for every member and at most one owner for each partition.
pub(super) fn spread(
    members: &BTreeMap<Arc<str>, MemberSpec>,
    assigned: &mut BTreeMap<Arc<str>, Partitions>,
) {
    let classes = interchangeable_topics(members, assigned);
    let specs: Vec<&MemberSpec> = members.values().collect();
    let mut assigned: Vec<&mut Partitions> = assigned.values_mut().collect();
    for (owners, topics) in
        classes.into_iter().filter(|(owners, topics)| owners.len() > 1 && topics.len() > 1)
    {
        let mut exchange = Exchange::default();
        for &owner in &owners {
            let balanced = assigned[owner].extract_if(.., |topic_id, _| topics.contains(topic_id));
            exchange.add_member(balanced.collect(), &specs[owner].assigned);
        }
        exchange.undo_moves(owners.iter().map(|owner| &specs[*owner].assigned));
        exchange.revoke();
        exchange.hand_out();
        for (owner, share) in owners.into_iter().zip(exchange.shares) {
            assigned[owner]
                .extend(share.partitions.into_iter().filter(|(_, partitions)| !partitions.is_empty()));
        }
    }
}

/// Groups the topics by the indexes of the members that can own them without upsetting the balance: the subscribers that have at most one
/// partition more than any other.
fn interchangeable_topics(
    members: &BTreeMap<Arc<str>, MemberSpec>,
    assigned: &BTreeMap<Arc<str>, Partitions>,
) -> BTreeMap<Vec<usize>, BTreeSet<Uuid>> {
    if have_equal_topics(members) {
        let topics = assigned.values().flat_map(Partitions::keys).copied();
        return BTreeMap::from([((0..members.len()).collect(), topics.collect())]);
    }
    let sizes: Vec<usize> = assigned.values().map(size).collect();
    let mut subscribers: BTreeMap<Uuid, Vec<usize>> = BTreeMap::new();
    for (index, member) in members.values().enumerate() {
        member.topic_ids.iter().for_each(|topic_id| subscribers.entry(*topic_id).or_default().push(index));
    }
    let mut classes: BTreeMap<Vec<usize>, BTreeSet<Uuid>> = BTreeMap::new();
    for (topic_id, mut owners) in subscribers {
        let least = owners.iter().map(|owner| sizes[*owner]).min().unwrap_or(0);
        owners.retain(|owner| sizes[*owner] <= least + 1);
        classes.entry(owners).or_default().insert(topic_id);
    }
    classes
}

fn size(partitions: &Partitions) -> usize {
    partitions.values().map(BTreeSet::len).sum()
}

/// The partitions of some topics, and members that can own any of them.
#[derive(Default)]
struct Exchange {
    shares: Vec<Share>,
    unowned: Partitions,
}

/// One member's partitions.
struct Share {
    partitions: Partitions,
    /// The number of partitions that the member must receive, or give up if it is negative.
    room: isize,
}

impl Share {
    fn count(&self, topic_id: Uuid) -> isize {
        self.partitions.get(&topic_id).map_or(0, BTreeSet::len).cast_signed()
    }

    fn receive(&mut self, topic_id: Uuid, partition: i32) {
        self.partitions.entry(topic_id).or_default().insert(partition);
        self.room -= 1;
    }
}

impl Exchange {
    /// Adds a member. The partitions that are new to it become unowned.
    fn add_member(&mut self, mut partitions: Partitions, previous: &Partitions) {
        let mut room = 0;
        for (topic_id, of_topic) in &mut partitions {
            let previous = previous.get(topic_id);
            for partition in
                of_topic.extract_if(.., |it| previous.is_none_or(|previous| !previous.contains(it)))
            {
                self.unowned.entry(*topic_id).or_default().insert(partition);
                room += 1;
            }
        }
        self.shares.push(Share { partitions, room });
    }

    /// Gives unowned partitions back to their previous owners.
    fn undo_moves<'a>(&mut self, previous: impl Iterator<Item = &'a Partitions>) {
        for (share, previous) in self.shares.iter_mut().zip(previous) {
            for (topic_id, partitions) in previous {
                let Some(unowned) = self.unowned.get_mut(topic_id) else { continue };
                partitions
                    .iter()
                    .filter(|it| unowned.remove(it))
                    .for_each(|it| share.receive(*topic_id, *it));
            }
        }
    }

    /// Takes partitions from the members that have too many, in turns. Each gives up the topic in which it is furthest ahead of the
    /// average receiver.
    fn revoke(&mut self) {
        let receivers = self.shares.iter().filter(|share| share.room > 0).map(|share| &share.partitions);
        let receiver_count = receivers.clone().count().cast_signed();
        // The number of each topic's partitions that the receivers have, or will get.
        let mut received: BTreeMap<Uuid, isize> = BTreeMap::new();
        for (topic_id, partitions) in receivers.chain([&self.unowned]).flatten() {
            *received.entry(*topic_id).or_default() += partitions.len().cast_signed();
        }
        // A lead only shrinks, so a queue holds upper bounds, and each is corrected when it comes first.
        let queue = |share: &Share| {
            share.partitions.keys().map(|topic_id| (isize::MAX, *topic_id)).collect::<BinaryHeap<_>>()
        };
        let mut givers: Vec<_> = self
            .shares
            .iter_mut()
            .filter(|share| share.room < 0)
            .map(|share| (queue(share), share))
            .collect();
        while !givers.is_empty() {
            givers.retain_mut(|(queue, share)| {
                while let Some((bound, topic_id)) = queue.pop() {
                    let received = received.entry(topic_id).or_default();
                    let lead = share.count(topic_id) * receiver_count - *received;
                    if lead < bound {
                        queue.push((lead, topic_id));
                    } else if let Some(partition) =
                        share.partitions.get_mut(&topic_id).and_then(BTreeSet::pop_last)
                    {
                        queue.push((lead, topic_id));
                        self.unowned.entry(topic_id).or_default().insert(partition);
                        *received += 1;
                        share.room += 1;
                        break;
                    }
                }
                share.room < 0
            });
        }
    }

    /// Gives each unowned partition to the receiver that has the fewest of its topic, and among those the most room.
    fn hand_out(&mut self) {
        let mut receivers: Vec<&mut Share> = self.shares.iter_mut().collect();
        for (&topic_id, partitions) in self.unowned.iter().filter(|(_, partitions)| !partitions.is_empty()) {
            receivers.retain(|share| share.room > 0);
            let rank =
                |index: usize, share: &Share| (Reverse(share.count(topic_id)), share.room, Reverse(index));
            let mut queue: BinaryHeap<_> =
                receivers.iter().enumerate().map(|(index, share)| rank(index, share)).collect();
            for partition in partitions {
                let Some((.., Reverse(index))) = queue.pop() else {
                    unreachable!("the room adds up to the unowned partitions")
                };
                let share = &mut *receivers[index];
                share.receive(topic_id, *partition);
                queue.extend((share.room > 0).then(|| rank(index, share)));
            }
        }
    }
}
