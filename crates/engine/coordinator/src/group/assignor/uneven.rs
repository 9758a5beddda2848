//! The `uniform` assignor for groups whose members subscribe to different topics.
//!
//! Members keep their current partitions of the topics they subscribe to. Unowned partitions go to the
//! subscriber with the fewest partitions, topic by topic, starting with the topics that have the most
//! partitions per subscriber. Then, again topic by topic, partitions move from the most loaded subscribers to
//! the least loaded, until any two subscribers of a topic differ by at most one. As in Kafka, the number of
//! rounds is limited, so a group with long chains of overlapping subscriptions may end up only nearly
//! balanced.

mod line;

use std::collections::BTreeMap;
use std::sync::Arc;

use model::Uuid;

use super::{MemberSpec, Partitions, Topics};
use line::Line;

use crate::group::count::to_i32;

/// Maximum number of balancing passes over the topics.
const ROUNDS_MAX: usize = 16;

pub(super) fn assign(
    members: &BTreeMap<Arc<str>, MemberSpec>,
    topics: &Topics,
) -> BTreeMap<Arc<str>, Partitions> {
    let mut group = Group::new(members, topics);
    group.keep(members);
    for topic in 0..group.topics.len() {
        group.hand_out(topic);
    }
    group.balance();
    group.assigned(members)
}

/// An assignment in progress. Members are identified by their index in id order.
struct Group {
    /// The partition count of each member.
    sizes: Vec<usize>,
    /// Sorted by partitions per subscriber, descending.
    topics: Vec<TopicOwners>,
}

/// A topic with its subscribers and partition owners.
struct TopicOwners {
    topic_id: Uuid,
    /// Member indexes, ascending.
    subscribers: Vec<usize>,
    /// The owner of each partition.
    owners: Vec<Option<usize>>,
}

impl Group {
    fn new(members: &BTreeMap<Arc<str>, MemberSpec>, topics: &Topics) -> Self {
        let mut subscribers: BTreeMap<Uuid, Vec<usize>> = BTreeMap::new();
        for (member, spec) in members.values().enumerate() {
            for topic_id in spec.topic_ids.iter().filter(|topic_id| topics.0.contains_key(topic_id)) {
                subscribers.entry(*topic_id).or_default().push(member);
            }
        }
        let mut shared: Vec<TopicOwners> = subscribers
            .into_iter()
            .map(|(topic_id, subscribers)| TopicOwners {
                topic_id,
                subscribers,
                owners: vec![None; topics.0[&topic_id].partitions],
            })
            .collect();
        shared.sort_by(|a, b| {
            let (of_a, of_b) = (a.subscribers.len(), b.subscribers.len());
            // Compares the partitions per subscriber by cross-multiplying.
            let load = (b.owners.len() * of_a).cmp(&(a.owners.len() * of_b));
            load.then(of_a.cmp(&of_b)).then(java_order(a.topic_id).cmp(&java_order(b.topic_id)))
        });
        Self { sizes: vec![0; members.len()], topics: shared }
    }

    /// Lets members keep their current partitions of the topics that they still subscribe to.
    fn keep(&mut self, members: &BTreeMap<Arc<str>, MemberSpec>) {
        for topic in &mut self.topics {
            for (member, spec) in members.values().enumerate() {
                let Some(partitions) = spec.assigned.get(&topic.topic_id) else { continue };
                if !spec.topic_ids.contains(&topic.topic_id) {
                    continue;
                }
                for partition in partitions {
                    let owner =
                        usize::try_from(*partition).ok().and_then(|index| topic.owners.get_mut(index));
                    if let Some(owner @ None) = owner {
                        *owner = Some(member);
                        self.sizes[member] += 1;
                    }
                }
            }
        }
    }

    /// Assigns unowned partitions to the subscribers with the fewest partitions.
    fn hand_out(&mut self, topic: usize) {
        let topic = &mut self.topics[topic];
        let mut line = Line::new(&topic.subscribers, &self.sizes);
        for owner in topic.owners.iter_mut().filter(|owner| owner.is_none()) {
            let member = line.next_poorest(&self.sizes);
            self.sizes[member] += 1;
            *owner = Some(member);
        }
    }

    /// Moves partitions until no topic's balance improves.
    fn balance(&mut self) {
        let movable: Vec<usize> =
            (0..self.topics.len()).filter(|topic| self.topics[*topic].subscribers.len() > 1).collect();
        // Number of topics visited since the last one that changed, or since the first.
        let mut settled = 0;
        for (step, topic) in movable.iter().cycle().take(ROUNDS_MAX * movable.len()).enumerate() {
            let has_changed = self.balance_topic(*topic);
            settled = if has_changed || step == 0 { 1 } else { settled + 1 };
            if settled == movable.len() {
                return;
            }
        }
    }

    /// Moves partitions from the most loaded subscribers to the least loaded. Returns whether any moved.
    fn balance_topic(&mut self, topic: usize) -> bool {
        let topic = &mut self.topics[topic];
        let sizes = topic.subscribers.iter().map(|member| self.sizes[*member]);
        let (Some(least), Some(most)) = (sizes.clone().min(), sizes.max()) else { return false };
        if most - least <= 1 {
            return false;
        }
        let mut held: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (partition, owner) in topic.owners.iter().enumerate() {
            if let Some(owner) = owner {
                held.entry(*owner).or_default().push(partition);
            }
        }
        let mut line = Line::new(&topic.subscribers, &self.sizes);
        let mut has_changed = false;
        while let Some(from) = line.next_richest(&self.sizes) {
            let Some(partition) = held.get_mut(&from).and_then(Vec::pop) else {
                line.leave_out_richest();
                continue;
            };
            let to = line.next_poorest(&self.sizes);
            if line.is_balanced() {
                break;
            }
            self.sizes[from] -= 1;
            self.sizes[to] += 1;
            topic.owners[partition] = Some(to);
            has_changed = true;
        }
        has_changed
    }

    fn assigned(&self, members: &BTreeMap<Arc<str>, MemberSpec>) -> BTreeMap<Arc<str>, Partitions> {
        let mut assigned = vec![Partitions::new(); members.len()];
        for topic in &self.topics {
            for (partition, owner) in topic.owners.iter().enumerate() {
                if let Some(owner) = owner {
                    assigned[*owner].entry(topic.topic_id).or_default().insert(to_i32(partition));
                }
            }
        }
        members.keys().cloned().zip(assigned).collect()
    }
}

/// Returns a sort key that orders like Java's `Uuid`, which compares two signed halves.
fn java_order(topic_id: Uuid) -> u128 {
    topic_id.as_u128() ^ (1 << 127 | 1 << 63)
}
