//! The server-side partition assignors of consumer groups (KIP-848) and, in `simple`, of share groups.
//!
//! The assignors are pure and first balance a group exactly as Apache Kafka's do. Where Kafka
//! iterates over members and topics in hash map order, they iterate in id order. `uniform` and `simple` then spread each topic over the
//! members (`spread.rs`). A share group then gives each partition a second reader (`standby.rs`).

mod range;
pub(super) mod simple;
mod spread;
pub(super) mod standby;
mod uneven;
mod uniform;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::Uuid;

/// Partitions that a member is assigned or owns, by topic id. Assignors never return a topic with an empty
/// set.
pub(super) type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;

/// An assignor's input for one member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct MemberSpec {
    pub(super) instance_id: Option<Arc<str>>,
    /// Ignored by these assignors, as it is by Kafka's.
    pub(super) rack_id: Option<Arc<str>>,
    /// The topics that the member subscribes to.
    pub(super) topic_ids: Arc<BTreeSet<Uuid>>,
    /// The member's previous assignment.
    pub(super) assigned: Partitions,
}

/// A server-side assignor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assignor {
    /// Gives every member the same number of partitions and moves as few as possible.
    Uniform,
    /// Assigns a contiguous range of each topic. Topics with equal partition counts get the same ranges.
    Range,
}

impl Assignor {
    /// Looks up an assignor by the name that members and `group.consumer.assignors` use.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        [Self::Uniform, Self::Range].into_iter().find(|assignor| assignor.name() == name)
    }

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// Computes the target assignment. The result has an entry for every member.
    ///
    /// `partitions` returns a topic's partition count, or `None` if the topic does not exist, in which case
    /// it is skipped.
    pub(super) fn assign(
        self,
        members: &BTreeMap<Arc<str>, MemberSpec>,
        partitions: &dyn Fn(&Uuid) -> Option<i32>,
    ) -> BTreeMap<Arc<str>, Partitions> {
        let mut assigned = self.balance(members, partitions);
        if self == Self::Uniform {
            spread::spread(members, &mut assigned);
        }
        assigned
    }

    /// Computes the assignment that Apache Kafka would.
    fn balance(
        self,
        members: &BTreeMap<Arc<str>, MemberSpec>,
        partitions: &dyn Fn(&Uuid) -> Option<i32>,
    ) -> BTreeMap<Arc<str>, Partitions> {
        let topics = Topics::of(members, partitions);
        match self {
            Self::Range => range::assign(members, &topics),
            Self::Uniform if have_equal_topics(members) => uniform::assign(members, &topics),
            Self::Uniform => uneven::assign(members, &topics),
        }
    }
}

/// The subscribed topics that exist.
struct Topics(BTreeMap<Uuid, Topic>);

#[derive(Clone, Copy)]
struct Topic {
    partitions: usize,
    subscribers: usize,
}

impl Topics {
    fn of(members: &BTreeMap<Arc<str>, MemberSpec>, partitions: &dyn Fn(&Uuid) -> Option<i32>) -> Self {
        let mut subscribers: BTreeMap<Uuid, usize> = BTreeMap::new();
        for topic_id in members.values().flat_map(|member| member.topic_ids.iter()) {
            *subscribers.entry(*topic_id).or_default() += 1;
        }
        let topics = subscribers.into_iter().filter_map(|(topic_id, subscribers)| {
            let partitions = usize::try_from(partitions(&topic_id)?).ok()?;
            Some((topic_id, Topic { partitions, subscribers }))
        });
        Self(topics.collect())
    }
}

fn have_equal_topics(members: &BTreeMap<Arc<str>, MemberSpec>) -> bool {
    let mut subscriptions = members.values().map(|member| &member.topic_ids);
    let first = subscriptions.next();
    // Members of a group usually share the same `Arc`, so compare pointers first.
    first.is_none_or(|first| subscriptions.all(|other| Arc::ptr_eq(first, other) || first == other))
}
