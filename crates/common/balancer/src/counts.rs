//! Counts the replicas and leaderships of each broker, so that a placement need not visit every partition.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::BrokerId;

/// The counts of all brokers that have replicas. A clone shares the counts of each broker until they change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaCounts(BTreeMap<BrokerId, Arc<BrokerCounts>>);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct BrokerCounts {
    pub(crate) replicas: usize,
    /// Number of partitions that prefer this broker as their leader.
    pub(crate) leaders: usize,
    /// Those partitions by their second replica, which leads if this broker fails.
    successors: BTreeMap<BrokerId, usize>,
}

impl BrokerCounts {
    /// Returns the number of this broker's leaderships that `successor` would inherit.
    pub(crate) fn inherited_by(&self, successor: BrokerId) -> usize {
        self.successors.get(&successor).copied().unwrap_or(0)
    }

    /// Counts (1) or discounts (-1) this broker's replica, which is `replicas[slot]`.
    pub(crate) fn change(&mut self, replicas: &[BrokerId], slot: usize, change: isize) {
        self.replicas = self.replicas.saturating_add_signed(change);
        if slot > 0 {
            return;
        }
        self.leaders = self.leaders.saturating_add_signed(change);
        if let Some(successor) = replicas.get(1) {
            match self.inherited_by(*successor).saturating_add_signed(change) {
                0 => self.successors.remove(successor),
                count => self.successors.insert(*successor, count),
            };
        }
    }
}

impl ReplicaCounts {
    /// Counts a partition.
    pub fn add(&mut self, replicas: &[BrokerId]) {
        self.change(replicas, 1);
    }

    /// Discounts a partition that was added with these replicas.
    pub fn remove(&mut self, replicas: &[BrokerId]) {
        self.change(replicas, -1);
    }

    fn change(&mut self, replicas: &[BrokerId], change: isize) {
        for (slot, id) in replicas.iter().enumerate() {
            let counts = Arc::make_mut(self.0.entry(*id).or_default());
            counts.change(replicas, slot, change);
            if counts.replicas == 0 {
                self.0.remove(id);
            }
        }
    }

    pub(crate) fn of(&self, id: BrokerId) -> BrokerCounts {
        self.0.get(&id).map_or_default(|it| BrokerCounts::clone(it))
    }

    /// Returns the most partitions that one broker leads while at most one other is down.
    pub fn peak_leaderships(&self) -> usize {
        let own = |id| self.0.get(id).map_or(0, |it| it.leaders);
        let inherited = self.0.values().flat_map(|it| &it.successors).map(|(id, count)| own(id) + count);
        inherited.chain(self.0.keys().map(own)).max().unwrap_or(0)
    }
}

impl<T: AsRef<[BrokerId]>> FromIterator<T> for ReplicaCounts {
    fn from_iter<I: IntoIterator<Item = T>>(partitions: I) -> Self {
        let mut counts = Self::default();
        partitions.into_iter().for_each(|replicas| counts.add(replicas.as_ref()));
        counts
    }
}
