//! Builds clusters, and carries out plans after checking that they are safe.

use std::collections::{BTreeMap, BTreeSet};

use balancer::{Broker, BrokerState, Move, Options, Partition, Plan, Reason};
use model::BrokerId;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

pub(crate) const GIB: u64 = 1 << 30;
pub(crate) const EXACT: Options = Options { tolerance_percent: 0, ..Options::BALANCE };

/// A broker's ID is its position in `brokers`.
#[derive(Clone, Debug)]
pub(crate) struct Fixture {
    pub(crate) brokers: Vec<Broker>,
    pub(crate) partitions: Vec<Partition>,
    pub(crate) random: SmallRng,
}

pub(crate) fn ids(numbers: &[i32]) -> Vec<BrokerId> {
    numbers.iter().copied().map(BrokerId).collect()
}

impl Fixture {
    /// Creates a broker for each character of `racks`, which is its rack, or `-` for none.
    pub(crate) fn new(racks: &str) -> Self {
        let broker = |(id, rack): (i32, char)| Broker {
            id: BrokerId(id),
            rack: (rack != '-').then(|| rack.to_string()),
            capacity_bytes: None,
            state: BrokerState::Active,
        };
        let brokers = (0..).zip(racks.chars()).map(broker).collect();
        Self { brokers, partitions: Vec::new(), random: SmallRng::seed_from_u64(0) }
    }

    /// Adds `count` in-sync partitions of topic 0.
    pub(crate) fn with(mut self, count: usize, replicas: &[i32], size_bytes: Option<u64>) -> Self {
        let partition =
            Partition { replicas: ids(replicas), in_sync: ids(replicas), size_bytes, ..Partition::default() };
        self.partitions.extend(vec![partition; count]);
        self
    }

    /// Adds a partition on random brokers among the first `brokers`, in different racks where possible.
    pub(crate) fn scatter(&mut self, topic: u32, factor: usize, brokers: usize, size_bytes: Option<u64>) {
        let mut order: Vec<&Broker> = self.brokers[..brokers].iter().collect();
        order.shuffle(&mut self.random);
        let mut racks = BTreeSet::new();
        let (first, rest): (Vec<&Broker>, _) = order.into_iter().partition(|it| racks.insert(&it.rack));
        let replicas: Vec<BrokerId> = first.iter().chain(&rest).take(factor).map(|it| it.id).collect();
        self.partitions.push(Partition {
            topic,
            in_sync: replicas.clone(),
            replicas,
            size_bytes,
            moving_to: None,
        });
    }

    /// Returns a size up to about 30 GiB. Most are far below the mean.
    pub(crate) fn skewed_size(&mut self) -> u64 {
        2f64.powf(self.random.random_range(20.0..35.0)) as u64
    }

    pub(crate) fn set_state(&mut self, broker: usize, state: BrokerState) {
        self.brokers[broker].state = state;
        if matches!(state, BrokerState::Down | BrokerState::Gone) {
            let id = self.brokers[broker].id;
            self.partitions.iter_mut().for_each(|partition| partition.in_sync.retain(|it| *it != id));
        }
    }

    pub(crate) fn broker(&self, id: BrokerId) -> &Broker {
        &self.brokers[id.0 as usize]
    }

    fn sum(&self, of: impl Fn(&Partition, usize) -> u64) -> Vec<u64> {
        let mut sums = vec![0; self.brokers.len()];
        for partition in &self.partitions {
            for (slot, id) in partition.replicas.iter().enumerate() {
                sums[id.0 as usize] += of(partition, slot);
            }
        }
        sums
    }

    pub(crate) fn bytes(&self) -> Vec<u64> {
        self.sum(|partition, _| partition.size_bytes.unwrap_or(0))
    }

    pub(crate) fn counts(&self) -> Vec<u64> {
        self.sum(|_, _| 1)
    }

    pub(crate) fn topic_counts(&self, topic: u32) -> Vec<u64> {
        self.sum(|partition, _| u64::from(partition.topic == topic))
    }

    pub(crate) fn leaders(&self) -> Vec<u64> {
        self.sum(|_, slot| u64::from(slot == 0))
    }

    /// Returns the number of racks with a replica that is not gone.
    pub(crate) fn racks(&self, replicas: &[BrokerId]) -> usize {
        let present = replicas.iter().map(|id| self.broker(*id)).filter(|it| it.state != BrokerState::Gone);
        present.filter_map(|it| it.rack.as_ref()).collect::<BTreeSet<_>>().len()
    }

    /// Plans, and checks that every subset of the plan is safe.
    pub(crate) fn plan(&self, options: &Options) -> Plan {
        let plan = balancer::plan(&self.brokers, &self.partitions, options);
        self.check_plan(&plan, options);
        plan
    }

    pub(crate) fn check_plan(&self, plan: &Plan, options: &Options) {
        let distinct: BTreeSet<usize> = plan.moves.iter().map(|it| it.partition).collect();
        assert_eq!(distinct.len(), plan.moves.len(), "one move per partition");
        let rank = |it: &Move| if it.reason == Reason::ReplicaCount { Reason::Disk } else { it.reason };
        assert!(plan.moves.is_sorted_by_key(rank));
        let mut incoming: BTreeMap<BrokerId, u64> = BTreeMap::new();
        for planned in &plan.moves {
            for id in self.check(planned, options) {
                *incoming.entry(id).or_default() +=
                    self.partitions[planned.partition].size_bytes.unwrap_or(0);
            }
        }
        let mut present = self.bytes();
        for partition in &self.partitions {
            for id in partition.moving_to.iter().flatten().filter(|id| !partition.replicas.contains(id)) {
                present[id.0 as usize] += partition.size_bytes.unwrap_or(0);
            }
        }
        for (id, bytes) in incoming {
            let limit = self
                .broker(id)
                .capacity_bytes
                .map_or(u64::MAX, |it| it * u64::from(options.disk_percent_max) / 100 + 1);
            assert!(present[id.0 as usize] + bytes <= limit, "broker {id} is overfilled");
        }
    }

    /// Checks one move, and returns the brokers that it adds.
    fn check(&self, planned: &Move, options: &Options) -> Vec<BrokerId> {
        let before = &self.partitions[planned.partition];
        let (old, new) = (&before.replicas, &planned.replicas);
        let state = |id: &BrokerId| self.broker(*id).state;
        let require = |holds: bool, rule: &str| assert!(holds, "{rule}: {before:?}, {planned:?}");
        let added: Vec<BrokerId> = new.iter().filter(|id| !old.contains(id)).copied().collect();
        require(old != new, "changes something");
        require(before.moving_to.is_none(), "yields to a running reassignment");
        require(!before.in_sync.is_empty(), "has a source");
        require(
            new.len() == old.len() && new.iter().collect::<BTreeSet<_>>().len() == old.len(),
            "keeps the factor",
        );
        let drained = old.iter().filter(|id| state(id) == BrokerState::Decommissioning && !new.contains(id));
        let racks_spared = if options.is_drain { drained.count() } else { 0 };
        require(self.racks(new) + racks_spared >= self.racks(old), "keeps the racks");
        require(planned.reason != Reason::Rack || self.racks(new) > self.racks(old), "repairs a rack");
        require(added.iter().all(|id| state(id) == BrokerState::Active), "adds only active brokers");
        require(new[0] == old[0] || state(&new[0]) == BrokerState::Active, "prefers only active brokers");
        let keeps = |id: &&BrokerId| {
            matches!(state(id), BrokerState::Down | BrokerState::Maintenance | BrokerState::Cordoned)
        };
        require(
            old.iter().filter(keeps).all(|id| new.contains(id)),
            "leaves replicas on absent and cordoned brokers",
        );
        require(
            planned.reason <= Reason::Decommission || before.in_sync.len() == old.len(),
            "is in sync, or urgent",
        );
        let is_leaving =
            |id: &BrokerId| matches!(state(id), BrokerState::Gone | BrokerState::Decommissioning);
        require(
            old.iter().all(|id| new.contains(id) || is_leaving(id))
                || old.iter().all(|id| before.in_sync.contains(id) || !new.contains(id) && is_leaving(id)),
            "moves other replicas only if all that stay are in sync",
        );
        require(added.is_empty() == (planned.reason == Reason::Leader), "has the right reason");
        require(planned.bytes == before.size_bytes.unwrap_or(0) * added.len() as u64, "has the right size");
        added
    }

    pub(crate) fn apply(&mut self, planned: &Move) {
        let partition = &mut self.partitions[planned.partition];
        let is_in_sync = |id: &&BrokerId| partition.in_sync.contains(id) || !partition.replicas.contains(id);
        partition.in_sync = planned.replicas.iter().filter(is_in_sync).copied().collect();
        partition.replicas.clone_from(&planned.replicas);
    }

    /// Carries out one whole plan.
    pub(crate) fn run(&mut self, options: &Options) -> Plan {
        let plan = self.plan(options);
        plan.moves.iter().for_each(|it| self.apply(it));
        plan
    }

    /// Plans and carries out the moves that `batch` keeps, until a plan is empty. Returns the bytes copied.
    pub(crate) fn converge(&mut self, batch: impl FnMut(&mut Vec<Move>)) -> u64 {
        self.converge_from(Options::BALANCE, batch)
    }

    pub(crate) fn converge_from(
        &mut self,
        mut options: Options,
        mut batch: impl FnMut(&mut Vec<Move>),
    ) -> u64 {
        let mut bytes = 0;
        for _ in 0..self.counts().iter().sum::<u64>() * 3 + 10 {
            let mut plan = self.plan(&options);
            if plan.moves.is_empty() {
                return bytes;
            }
            options.was_balancing = plan.is_balancing;
            batch(&mut plan.moves);
            plan.moves.iter().for_each(|it| self.apply(it));
            bytes += plan.moves.iter().map(|it| it.bytes).sum::<u64>();
        }
        panic!("failed to converge: {:?}", self.plan(&options));
    }
}
