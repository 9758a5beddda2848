//! Chooses the brokers of new partitions, and of partitions whose replication factor changes.
//!
//! Each replica goes to the broker that is best by these criteria, in order:
//!
//! 1. Its rack has the fewest replicas of the partition. At most half of a partition's replicas go to unfit brokers for that reason.
//! 2. It is fit: running, with free space, and not in maintenance.
//! 3. It has the fewest replicas of the topic. Otherwise a new, empty broker would get all the traffic of the next topic.
//! 4. It has the fewest replicas of all topics.
//!
//! Leaders are chosen likewise, by leaderships. The second replica is the follower that inherits the fewest leaderships of that leader.

use std::collections::BTreeMap;

use model::BrokerId;

use crate::cluster::{crowding, number, scramble};
use crate::counts::{BrokerCounts, ReplicaCounts};
use crate::input::{Broker, BrokerState, Partition};
use crate::successors::inherited_max;

/// Places partitions one topic after another, and counts each towards the load that the next one sees.
#[derive(Debug)]
pub struct Placer {
    /// In the order of their IDs.
    brokers: Vec<Candidate>,
    /// Breaks ties, and changes with each choice.
    seed: usize,
}

#[derive(Debug)]
struct Candidate {
    id: BrokerId,
    rack: Option<usize>,
    /// 0 for a fit broker, and [`CLOSED`] for one that takes no new replicas.
    unfitness: u8,
    all_topics: BrokerCounts,
    this_topic: BrokerCounts,
}

const CLOSED: u8 = u8::MAX;
/// A broker that lacks at most this many leaderships gets the next ones in a row.
const LEADER_GAP_MAX: usize = 3;
/// Limits the attempts to even out a new topic, which unequal racks can make impossible.
const EXTRA_PASSES_MAX: usize = 8;

fn unfitness(state: BrokerState) -> u8 {
    match state {
        BrokerState::Active => 0,
        BrokerState::Maintenance => 1,
        BrokerState::Full => 2,
        BrokerState::Down => 3,
        BrokerState::Cordoned | BrokerState::Gone | BrokerState::Decommissioning => CLOSED,
    }
}

impl Placer {
    /// `counts` covers the existing partitions. The same arguments give the same placements.
    pub fn new(brokers: &[Broker], counts: &ReplicaCounts, seed: usize) -> Self {
        let mut racks = BTreeMap::new();
        let candidate = |broker: &Broker| Candidate {
            id: broker.id,
            rack: broker.rack.clone().map(|rack| number(&mut racks, rack)),
            unfitness: unfitness(broker.state),
            all_topics: counts.of(broker.id),
            this_topic: BrokerCounts::default(),
        };
        let mut brokers: Vec<Candidate> = brokers.iter().map(candidate).collect();
        brokers.sort_by_key(|it| it.id);
        Self { brokers, seed }
    }

    /// Selects the topic that the following calls are about. `existing` covers its partitions.
    pub fn topic(&mut self, existing: &ReplicaCounts) -> &mut Self {
        self.brokers.iter_mut().for_each(|it| it.this_topic = existing.of(it.id));
        self
    }

    /// Returns the replicas of `count` new partitions. They have fewer than `factor` if too few brokers take replicas.
    pub fn create(&mut self, count: usize, factor: usize) -> Vec<Vec<BrokerId>> {
        let mut partitions = vec![Vec::new(); count];
        // All leaders come first, so that the followers can make up for them.
        for replicas in &mut partitions {
            let turn = self.turn_to_lead();
            replicas.extend(self.best(|it| {
                let leaders = (it.this_topic.leaders, Some(it.id) != turn, it.all_topics.leaders);
                (it.unfitness != CLOSED).then_some((it.unfitness, leaders, it.all_topics.replicas))
            }));
            self.count(replicas, 1);
        }
        self.place_followers(&mut partitions, factor);
        // The last partitions have little choice. With three brokers, [1, 2] and [2, 1] leave only [3, 1] or [3, 2].
        // Another pass moves one of the earlier followers to broker 3.
        let last_rounds = count.saturating_sub(2 * self.brokers.len());
        for _ in 0..EXTRA_PASSES_MAX {
            if self.is_topic_even() {
                break;
            }
            self.place_followers(&mut partitions[last_rounds..], factor);
        }
        partitions
    }

    /// While a broker has far fewer leaderships than another, the brokers take turns, and it gets one further turn in each round
    /// (`None`). New topics are often the busiest, so a new broker must not lead them all.
    fn turn_to_lead(&self) -> Option<BrokerId> {
        let fit = || self.brokers.iter().filter(|it| it.unfitness == 0);
        let counts = || fit().map(|it| it.all_topics.leaders);
        if counts().max()? - counts().min()? <= LEADER_GAP_MAX {
            return None;
        }
        fit().nth(counts().sum::<usize>() % (fit().count() + 1)).map(|it| it.id)
    }

    /// Chooses the followers of each partition, in place of any that it has.
    fn place_followers(&mut self, partitions: &mut [Vec<BrokerId>], factor: usize) {
        for replicas in partitions {
            self.count(replicas, -1);
            replicas.truncate(1);
            self.fill(replicas, factor, |it| it.unfitness != CLOSED);
            self.choose_successor(replicas);
            self.count(replicas, 1);
        }
    }

    /// Returns whether the fit brokers differ by at most one replica of the topic.
    fn is_topic_even(&self) -> bool {
        let counts = || self.brokers.iter().filter(|it| it.unfitness == 0).map(|it| it.this_topic.replicas);
        counts().max() <= counts().min().map(|fewest| fewest + 1)
    }

    /// Returns the replicas of an existing partition with another replication factor. It only adds replicas, on fit brokers, or only
    /// removes some, first those that are out of sync. The result has another length if too few brokers are fit or known.
    pub fn resize(&mut self, partition: &Partition, factor: usize) -> Vec<BrokerId> {
        let old = partition.moving_to.as_ref().unwrap_or(&partition.replicas);
        let mut replicas = old.clone();
        if factor == old.len() {
            return replicas;
        }
        self.count(old, -1);
        if factor > old.len() {
            self.fill(&mut replicas, factor, |it| it.unfitness == 0);
        } else {
            replicas.truncate(usize::from(partition.in_sync.contains(&old[0])));
            self.fill(&mut replicas, factor, |it| old.contains(&it.id) && partition.in_sync.contains(&it.id));
            self.fill(&mut replicas, factor, |it| old.contains(&it.id));
        }
        self.choose_leader(&mut replicas);
        self.choose_successor(&mut replicas);
        self.count(&replicas, 1);
        replicas
    }

    /// Adds replicas until there are `factor`, or no allowed broker is left.
    fn fill(&mut self, replicas: &mut Vec<BrokerId>, factor: usize, is_allowed: impl Fn(&Candidate) -> bool) {
        let mean =
            self.brokers.iter().map(|it| it.all_topics.replicas).sum::<usize>() / self.brokers.len().max(1);
        while replicas.len() < factor {
            self.seed = scramble(self.seed);
            let (mut in_rack, mut is_taken) = (vec![0; self.brokers.len()], vec![false; self.brokers.len()]);
            let mut unfit = 0;
            for at in replicas.iter().filter_map(|id| self.position(*id)) {
                is_taken[at] = true;
                self.brokers[at].rack.into_iter().for_each(|rack| in_rack[rack] += 1);
                unfit += usize::from(self.brokers[at].unfitness > 0);
            }
            // The first follower is also chosen as a successor. With two replicas, no reordering could make up for that.
            let leader = replicas.first().filter(|_| replicas.len() == 1).and_then(|id| self.find(*id));
            let rate = |it: &&Candidate| {
                let inherited = leader.map_or(0, |leader| leader.all_topics.inherited_by(it.id));
                (
                    if unfit < factor / 2 { 0 } else { it.unfitness },
                    crowding(it.rack.map(|rack| in_rack[rack])),
                    it.unfitness,
                    leader.is_some_and(|leader| {
                        inherited >= inherited_max(leader.all_topics.leaders, self.brokers.len(), 2)
                    }),
                    // A broker that is clearly below the mean takes one replica more of each topic.
                    it.this_topic.replicas + usize::from(it.all_topics.replicas + 2 > mean),
                    it.all_topics.replicas + inherited,
                    self.tie_breaker(it),
                )
            };
            let free = self.brokers.iter().zip(is_taken).filter(|(_, is_taken)| !is_taken).map(|(it, _)| it);
            let Some(best) = free.filter(|it| is_allowed(it)).min_by_key(rate) else { return };
            replicas.push(best.id);
        }
    }

    /// Moves the fit replica with the fewest of the topic's leaderships to the front. The present leader wins a tie.
    fn choose_leader(&self, replicas: &mut [BrokerId]) {
        let fit = |(slot, id): (usize, &BrokerId)| {
            self.find(*id).filter(|it| slot == 0 || it.unfitness == 0).map(|it| (it.this_topic.leaders, slot))
        };
        if let Some((_, slot)) = replicas.iter().enumerate().filter_map(fit).min() {
            replicas.swap(0, slot);
        }
    }

    fn choose_successor(&self, replicas: &mut [BrokerId]) {
        if let Some((leader, followers)) = replicas.split_first_mut()
            && let Some(leader) = self.find(*leader)
        {
            followers.sort_by_key(|id| leader.all_topics.inherited_by(*id));
        }
    }

    /// Returns the broker with the lowest rating, among those that have one.
    fn best<K: Ord>(&mut self, rate: impl Fn(&Candidate) -> Option<K>) -> Option<BrokerId> {
        self.seed = scramble(self.seed);
        let rated = self.brokers.iter().filter_map(|it| Some((rate(it)?, self.tie_breaker(it), it.id)));
        rated.min().map(|(.., id)| id)
    }

    fn tie_breaker(&self, broker: &Candidate) -> usize {
        scramble(self.seed.wrapping_add(broker.id.0.unsigned_abs() as usize))
    }

    fn count(&mut self, replicas: &[BrokerId], change: isize) {
        for (slot, id) in replicas.iter().enumerate() {
            let Some(at) = self.position(*id) else { continue };
            self.brokers[at].all_topics.change(replicas, slot, change);
            self.brokers[at].this_topic.change(replicas, slot, change);
        }
    }

    fn position(&self, id: BrokerId) -> Option<usize> {
        self.brokers.binary_search_by_key(&id, |it| it.id).ok()
    }

    fn find(&self, id: BrokerId) -> Option<&Candidate> {
        self.position(id).map(|at| &self.brokers[at])
    }
}
