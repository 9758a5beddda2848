//! Plans the moves of `partition balance`, `partition move --replicas` and `broker drain` with the `balancer` crate. Pure.
//!
//! Brokers are balanced by replica count, not by size. A move never reduces the number of racks that a partition is in, unless a
//! drain has no other broker to use.

use std::collections::{HashMap, HashSet};

use balancer::{Broker, BrokerState, Obstacle, Options, Partition, Placer, Stuck};
use model::BrokerId;
use plans::moves::Assignment;

use crate::ui::Failure;
use crate::words::plural;

/// The brokers and the partitions of a cluster.
#[derive(Debug, Default)]
pub(crate) struct Placement {
    brokers: Vec<Broker>,
    partitions: Vec<Partition>,
    /// Topic and index of each entry in `partitions`.
    names: Vec<(String, i32)>,
}

impl Placement {
    pub(super) fn add_broker(&mut self, id: BrokerId, rack: Option<&str>, state: BrokerState) {
        self.brokers.push(Broker { id, rack: rack.map(str::to_owned), capacity_bytes: None, state });
    }

    pub(super) fn add_partition(&mut self, topic: &str, index: i32, partition: Partition) {
        self.names.push((topic.to_owned(), index));
        self.partitions.push(partition);
    }

    pub(crate) fn replicas_on(&self, id: BrokerId) -> usize {
        self.partitions.iter().filter(|partition| partition.replicas.contains(&id)).count()
    }

    pub(crate) fn has_broker(&self, id: BrokerId) -> bool {
        self.brokers.iter().any(|broker| broker.id == id)
    }

    /// Returns the running moves that take a replica off the broker.
    pub(crate) fn moves_off(&self, id: BrokerId) -> Vec<Assignment> {
        let leaving = |((topic, index), partition): (&(String, i32), &Partition)| {
            let target = partition.moving_to.as_ref()?;
            let replicas = target.iter().map(|id| id.0).collect();
            (partition.replicas.contains(&id) && !target.contains(&id)).then(|| Assignment {
                topic: topic.clone(),
                index: *index,
                replicas,
            })
        };
        self.names.iter().zip(&self.partitions).filter_map(leaving).collect()
    }

    /// Returns the partitions whose running move `moves` redirects to brokers that it already involves.
    pub(crate) fn reversals(&self, moves: &[Assignment]) -> Vec<(String, i32)> {
        let is_reversal = |(partition, moved): &(&Partition, &Assignment)| {
            let Some(running) = &partition.moving_to else { return false };
            let new = || moved.replicas.iter().copied().map(BrokerId);
            new().any(|id| !running.contains(&id))
                && new().all(|id| running.contains(&id) || partition.replicas.contains(&id))
        };
        let reversals = self.with_partitions(moves).filter(is_reversal);
        reversals.map(|(_, moved)| (moved.topic.clone(), moved.index)).collect()
    }

    /// Pairs each move with its partition.
    fn with_partitions<'a>(
        &'a self,
        moves: &'a [Assignment],
    ) -> impl Iterator<Item = (&'a Partition, &'a Assignment)> {
        let names = self.names.iter().map(|(topic, index)| (&**topic, *index));
        let by_name: HashMap<_, _> = names.zip(&self.partitions).collect();
        moves.iter().filter_map(move |moved| Some((*by_name.get(&(&*moved.topic, moved.index))?, moved)))
    }

    /// Counts the partitions that [`Self::balance`] leaves alone: those that are moving or not fully in sync.
    pub(crate) fn unsettled(&self) -> usize {
        let is_unsettled = |partition: &&Partition| {
            partition.moving_to.is_some() || partition.in_sync.len() < partition.replicas.len()
        };
        self.partitions.iter().filter(is_unsettled).count()
    }

    /// Returns the moves to a good placement, with replica and leader counts within one of each other where possible.
    pub(crate) fn balance(&self) -> Vec<Assignment> {
        let options = Options { tolerance_percent: 0, ..Options::BALANCE };
        self.assignments(balancer::plan(&self.brokers, &self.partitions, &options).moves)
    }

    /// Returns the moves that give the `wanted` partitions of a topic `factor` replicas.
    pub(crate) fn resize(
        &self,
        topic: &str,
        wanted: &HashSet<i32>,
        factor: usize,
    ) -> Result<Vec<Assignment>, Failure> {
        let target = |it: &Partition| it.moving_to.as_ref().unwrap_or(&it.replicas).clone();
        let of_topic = || self.names.iter().zip(&self.partitions).filter(|((name, _), _)| name == topic);
        let mut placer = Placer::new(&self.brokers, &self.partitions.iter().map(target).collect(), 0);
        placer.topic(&of_topic().map(|(_, it)| target(it)).collect());
        let mut moves = Vec::new();
        for ((_, index), partition) in of_topic().filter(|((_, index), _)| wanted.contains(index)) {
            let replicas = placer.resize(partition, factor);
            if replicas.len() != factor {
                let message = format!(
                    "{topic}-{index}: only {} can hold its {factor} replicas",
                    plural(replicas.len(), "broker")
                );
                return Err(Failure::new("NO_BROKER", message)
                    .with_hint("add or start a broker; `ottla broker list` shows their states"));
            }
            // A running move is repeated, so that the command can wait for it or change its throttle.
            if replicas != partition.replicas || partition.moving_to.is_some() {
                moves.push(Assignment {
                    topic: topic.to_owned(),
                    index: *index,
                    replicas: replicas.iter().map(|id| id.0).collect(),
                });
            }
        }
        Ok(moves)
    }

    /// Returns the moves that take all replicas off a broker, and a failure for each replica that no other broker can take.
    pub(crate) fn drain(&self, id: BrokerId) -> (Vec<Assignment>, Vec<Failure>) {
        let mut partitions = self.partitions.clone();
        for partition in &mut partitions {
            // A running move that would end on the broker is redirected.
            if let Some(target) = partition.moving_to.take_if(|target| target.contains(&id)) {
                partition.in_sync.retain(|replica| target.contains(replica));
                partition.replicas = target;
            }
            // The move of an offline partition starts too, and completes when the partition has a leader again.
            if partition.in_sync.is_empty() {
                partition.in_sync.clone_from(&partition.replicas);
            }
        }
        let options = Options { is_drain: true, ..Options::EVACUATE };
        let plan = balancer::plan(&self.brokers_without(&[id]), &partitions, &options);
        (self.assignments(plan.moves), plan.stuck.iter().map(|stuck| self.failure(stuck)).collect())
    }

    /// Returns the brokers with those in `leaving` marked to be emptied. One that is no longer registered may still have replicas.
    fn brokers_without(&self, leaving: &[BrokerId]) -> Vec<Broker> {
        let mut brokers = self.brokers.clone();
        for id in leaving.iter().copied() {
            let state = BrokerState::Decommissioning;
            match brokers.iter_mut().find(|broker| broker.id == id) {
                Some(broker) => broker.state = state,
                None => brokers.push(Broker { id, rack: None, capacity_bytes: None, state }),
            }
        }
        brokers
    }

    fn assignments(&self, mut moves: Vec<balancer::Move>) -> Vec<Assignment> {
        moves.sort_by_key(|planned| planned.partition);
        let assignment = |planned: &balancer::Move| {
            let (topic, index) = self.names[planned.partition].clone();
            Assignment { topic, index, replicas: planned.replicas.iter().map(|id| id.0).collect() }
        };
        moves.iter().map(assignment).collect()
    }

    fn failure(&self, stuck: &Stuck) -> Failure {
        let (topic, index) = &self.names[stuck.partition];
        match stuck.obstacle {
            Obstacle::NoBroker => Failure::new(
                "NO_BROKER",
                format!("{topic}-{index}: every other broker already has a replica"),
            )
            .with_hint("add a broker, or reduce the topic's replication factor"),
            Obstacle::Rack => Failure::new("NO_BROKER", format!("{topic}-{index}: {}", stuck.obstacle))
                .with_hint("to give up the rack, first run `ottla broker drain ID --wait`"),
            obstacle => Failure::new("NO_BROKER", format!("{topic}-{index}: {obstacle}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn ids(numbers: &[i32]) -> Vec<BrokerId> {
        numbers.iter().copied().map(BrokerId).collect()
    }

    /// Creates the brokers 1 to `count` and one topic. With `racks` above 0, the brokers take the racks in turn.
    fn cluster(count: i32, racks: i32, replicas: &[&[i32]]) -> Placement {
        let mut placement = Placement::default();
        for id in 1..=count {
            let rack = id.checked_rem(racks).map(|rack| rack.to_string());
            placement.add_broker(BrokerId(id), rack.as_deref(), BrokerState::Active);
        }
        for (index, replicas) in (0..).zip(replicas) {
            let partition =
                Partition { replicas: ids(replicas), in_sync: ids(replicas), ..Partition::default() };
            placement.add_partition("t", index, partition);
        }
        placement
    }

    /// Carries out the moves, and returns the number of replicas that were copied.
    fn apply(placement: &mut Placement, moves: &[Assignment]) -> usize {
        let mut copied = 0;
        for moved in moves {
            let partition = &mut placement.partitions[usize::try_from(moved.index).unwrap()];
            let replicas = ids(&moved.replicas);
            copied += replicas.iter().filter(|id| !partition.replicas.contains(id)).count();
            partition.in_sync.clone_from(&replicas);
            partition.replicas = replicas;
        }
        copied
    }

    fn replica_counts(placement: &Placement) -> Vec<usize> {
        placement.brokers.iter().map(|broker| placement.replicas_on(broker.id)).collect()
    }

    fn leader_counts(placement: &Placement) -> Vec<usize> {
        let led =
            |broker: &Broker| placement.partitions.iter().filter(|p| p.replicas[0] == broker.id).count();
        placement.brokers.iter().map(led).collect()
    }

    fn targets(moves: Vec<Assignment>) -> Vec<Vec<i32>> {
        moves.into_iter().map(|moved| moved.replicas).collect()
    }

    #[test]
    fn balance_fills_a_new_broker_with_minimal_moves() {
        let mut placement = cluster(3, 0, &[&[1, 2][..]].repeat(6));
        let moves = placement.balance();
        assert_eq!(apply(&mut placement, &moves), 4);
        assert_eq!((replica_counts(&placement), leader_counts(&placement)), (vec![4; 3], vec![2; 3]));
        assert_eq!(placement.balance(), []);
    }

    #[test]
    fn drain_prefers_the_least_loaded_brokers() {
        let replicas: &[&[i32]] = &[&[3, 1], &[2, 3], &[1, 2], &[3, 2, 1]];
        let (moves, stuck) = cluster(4, 0, replicas).drain(BrokerId(3));
        assert_eq!(stuck, []);
        assert_eq!(targets(moves), [vec![4, 1], vec![2, 4], vec![4, 2, 1]]);
        let (moves, stuck) = cluster(3, 0, replicas).drain(BrokerId(3));
        assert_eq!((moves.len(), stuck.len()), (2, 1));
    }

    #[test]
    fn no_move_puts_two_replicas_into_one_rack() {
        let mut placement = cluster(7, 3, &[&[1, 2, 3][..], &[2, 3, 4], &[1, 5, 3]].repeat(6));
        let (drained, stuck) = placement.drain(BrokerId(1));
        assert_eq!((drained.len(), stuck.len()), (12, 0));
        let balanced = placement.balance();
        for moved in drained.iter().chain(&balanced) {
            let racks: BTreeSet<i32> = moved.replicas.iter().map(|id| id % 3).collect();
            assert_eq!(racks.len(), 3, "{moved:?}");
        }
        apply(&mut placement, &balanced);
        assert_eq!(replica_counts(&placement), [6, 9, 9, 6, 9, 9, 6]);
    }

    #[test]
    fn planning_terminates_when_balance_is_impossible() {
        let mut placement = cluster(3, 0, &[&[1, 2, 3][..]].repeat(3));
        let moves = placement.balance();
        apply(&mut placement, &moves);
        assert_eq!(leader_counts(&placement), [1, 1, 1]);
        assert_eq!(cluster(2, 0, &[&[1]]).balance(), []);
        assert_eq!(cluster(0, 0, &[]).balance(), []);
    }

    #[test]
    fn balance_skips_and_counts_under_replicated_partitions() {
        let mut placement = cluster(3, 0, &[&[1, 2][..]].repeat(3));
        assert_eq!(placement.unsettled(), 0);
        placement.partitions.iter_mut().for_each(|partition| partition.in_sync.truncate(1));
        assert_eq!((placement.balance(), placement.unsettled()), (Vec::new(), 3));
    }

    #[test]
    fn only_a_drain_shares_a_rack_when_no_other_broker_is_left() {
        let mut placement = cluster(4, 2, &[&[1, 2]]);
        placement.brokers[2].state = BrokerState::Down;
        let (moves, stuck) = placement.drain(BrokerId(1));
        assert_eq!((targets(moves), stuck), (vec![vec![4, 2]], Vec::new()));
    }

    #[test]
    fn brokers_that_are_out_of_service_receive_nothing() {
        for state in [BrokerState::Cordoned, BrokerState::Maintenance, BrokerState::Down] {
            let mut placement = cluster(3, 0, &[&[1][..]].repeat(4));
            placement.brokers[2].state = state;
            assert_eq!(targets(placement.balance()), [[2], [2]], "{state:?}");
            assert_eq!(targets(placement.drain(BrokerId(1)).0), [[2]; 4], "{state:?}");
        }
    }

    #[test]
    fn only_a_move_back_to_an_old_replica_is_a_reversal() {
        let mut placement = cluster(3, 0, &[&[1], &[1], &[1], &[1]]);
        placement.partitions[..3].iter_mut().for_each(|partition| partition.moving_to = Some(ids(&[2])));
        let to = |(index, id)| Assignment { topic: "t".to_owned(), index, replicas: vec![id] };
        let moves = [(0, 1), (1, 2), (2, 3), (3, 2)].map(to);
        assert_eq!(placement.reversals(&moves), [("t".to_owned(), 0)]);
    }

    #[test]
    fn drain_keeps_the_replication_factor_of_moving_and_offline_partitions() {
        let mut placement = cluster(2, 0, &[&[3], &[2], &[3]]);
        placement.brokers[1].state = BrokerState::Cordoned;
        placement.partitions[0].moving_to = Some(ids(&[2]));
        placement.partitions[1].moving_to = Some(ids(&[3]));
        placement.partitions[2].in_sync.clear();
        let moves = placement.drain(BrokerId(3)).0;
        assert_eq!(moves.iter().map(|moved| moved.index).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(targets(moves), [[1], [1]]);
        assert_eq!(targets(placement.moves_off(BrokerId(3))), [[2]]);
    }
}
