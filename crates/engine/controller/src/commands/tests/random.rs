//! Brokers fail and return at random while records are committed. The leader must have every committed
//! record, unless the partition is marked as possibly having lost some.

use std::collections::BTreeMap;

use metadata::LeaderRecoveryState;
use model::BrokerId;

use super::World;
use crate::ConfigRules as _;
use crate::commands::reassign_partitions::{self, Reassignment};
use crate::partition_change::{PartitionChange, is_online};
use crate::test_rules::TestRules;

/// A seeded random number generator (xorshift).
struct Dice(u64);

impl Dice {
    fn below(&mut self, end: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        usize::try_from(self.0 % end as u64).unwrap()
    }
}

/// The partition of one topic, and the disks of the brokers.
struct Run {
    world: World,
    dice: Dice,
    name: &'static str,
    /// The length of the prefix of committed records that each replica has.
    records: BTreeMap<BrokerId, u64>,
    committed: u64,
    losses: usize,
    log: Vec<String>,
}

const BROKERS: [i32; 4] = [1, 2, 3, 4];

impl Run {
    fn new(name: &'static str, keeps_eligible: bool, seed: u64) -> Self {
        let mut world = World::with_brokers(&[None; BROKERS.len()]);
        let replicas = vec![BrokerId(1), BrokerId(2), BrokerId(3)];
        let topic = crate::NewTopic {
            assignments: vec![(0, replicas)],
            ..crate::NewTopic::with_defaults(name.into())
        };
        world.create(topic).unwrap();
        if keeps_eligible {
            world.eligible_leader_replicas(1);
        }
        let records = BROKERS.iter().map(|id| (BrokerId(*id), 0)).collect();
        let dice = Dice(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
        Self { world, dice, name, records, committed: 0, losses: 0, log: Vec::new() }
    }

    fn partition(&self) -> metadata::PartitionImage {
        metadata::PartitionImage::clone(&self.world.image.topic(self.name).unwrap().partitions[0])
    }

    fn step(&mut self) {
        let id = BROKERS[self.dice.below(BROKERS.len())];
        let broker = self.world.image.broker(BrokerId(id)).unwrap().clone();
        match self.dice.below(12) {
            0..=2 => self.produce(),
            3 | 4 => self.catch_up(BrokerId(id)),
            5 => self.lag(BrokerId(id)),
            6 if !broker.fenced => self.world.silent(&[id]),
            7 if broker.is_active() => self.world.stops(id),
            8 => {
                let clean = (broker.in_controlled_shutdown).then_some(broker.epoch);
                if clean.is_none() {
                    self.crash(BrokerId(id));
                }
                self.world.restarts(id, clean);
            }
            9 | 10 if broker.fenced => self.world.catches_up(id),
            11 => self.reassign(),
            _ => return,
        }
        self.elect_uncleanly();
        self.log.push(format!("broker {id}: {} committed {}", self.world.state(), self.committed));
        self.check();
    }

    /// Runs the controller's unclean elections, and checks that no online replica had more records than the winner.
    fn elect_uncleanly(&mut self) {
        let logs: Vec<_> =
            self.records.iter().map(|(id, count)| (id.0, 0, i64::try_from(*count).unwrap())).collect();
        if self.world.elect_automatically(&logs) > 0 {
            let partition = self.partition();
            let online =
                partition.replicas.iter().filter(|id| is_online(&self.world.image, &partition, **id));
            assert_eq!(online.map(|id| self.records[id]).max(), partition.leader.map(|id| self.records[&id]));
        }
    }

    /// Commits a record if the partition has a leader and enough in-sync replicas.
    fn produce(&mut self) {
        let partition = self.partition();
        let rules = TestRules.topic_rules(&self.world.image, self.name);
        let minimum =
            rules.min_insync_replicas.for_factor(partition.replicas.len()).min(partition.replicas.len());
        if partition.leader.is_some() && partition.isr.len() >= minimum {
            self.committed += 1;
            for id in &partition.isr {
                self.records.insert(*id, self.committed);
            }
        }
    }

    /// Lets a follower catch up and join the ISR.
    fn catch_up(&mut self, id: BrokerId) {
        let partition = self.partition();
        let is_up = self.world.image.broker(id).unwrap().is_active();
        if partition.leader.is_none()
            || partition.isr.contains(&id)
            || !partition.replicas.contains(&id)
            || !is_up
        {
            return;
        }
        self.records.insert(id, self.committed);
        let isr = partition.isr.iter().copied().chain([id]).collect();
        self.alter(isr);
    }

    /// The leader takes a follower out of the ISR.
    fn lag(&mut self, id: BrokerId) {
        let partition = self.partition();
        if partition.leader.is_some_and(|leader| leader != id) && partition.isr.contains(&id) {
            self.alter(partition.isr.iter().copied().filter(|member| *member != id).collect());
        }
    }

    fn alter(&mut self, isr: Vec<BrokerId>) {
        let (partition, rules) = (self.partition(), TestRules.topic_rules(&self.world.image, self.name));
        let topic_id = self.world.image.topic(self.name).unwrap().id;
        let change = PartitionChange::of(&self.world.image, rules, (topic_id, 0), &partition);
        let recovered = change.isr(isr).recovery(LeaderRecoveryState::Recovered);
        if let Some(record) = recovered.build() {
            self.world.apply(&[record]);
        }
    }

    /// Loses the records that were only in the page cache.
    fn crash(&mut self, id: BrokerId) {
        if self.name.contains("cached") {
            let kept = self.dice.below(usize::try_from(self.records[&id]).unwrap() + 1);
            self.records.insert(id, kept as u64);
        }
    }

    fn reassign(&mut self) {
        let mut replicas: Vec<BrokerId> = BROKERS.iter().copied().map(BrokerId).collect();
        replicas.remove(self.dice.below(replicas.len()));
        let turn = self.dice.below(replicas.len());
        replicas.rotate_left(turn);
        let is_moving = !self.partition().adding.is_empty();
        let target = (!is_moving || self.dice.below(2) == 0).then_some(replicas);
        let wanted =
            Reassignment { topic: self.name.to_owned(), partition: 0, replicas: target, throttle: None };
        drop(self.world.run(|image| reassign_partitions::decide(image, &TestRules, &[wanted], true)));
    }

    fn check(&mut self) {
        let partition = self.partition();
        let Some(leader) = partition.leader else { return };
        let last_steps = || self.log[self.log.len().saturating_sub(12)..].join("\n");
        assert!(self.world.image.broker(leader).unwrap().is_active(), "{leader} is not up\n{}", last_steps());
        let has = self.records[&leader];
        if has < self.committed {
            let is_recovering = partition.leader_recovery_state == LeaderRecoveryState::Recovering;
            assert!(is_recovering, "{leader} has {has} of {}\n{}", self.committed, last_steps());
            self.losses += 1;
            self.committed = has;
            for kept in self.records.values_mut() {
                *kept = (*kept).min(has);
            }
        }
        for member in &partition.isr {
            let has = self.records[member];
            assert!(
                has == self.committed,
                "{member} of the ISR has {has} of {}\n{}",
                self.committed,
                last_steps()
            );
        }
    }
}

/// Returns the total number of losses over all seeds.
fn run(name: &'static str, keeps_eligible: bool) -> usize {
    let mut losses = 0;
    for seed in 0..300 {
        let mut run = Run::new(name, keeps_eligible, seed);
        (0..120).for_each(|_| run.step());
        losses += run.losses;
        // Finally all brokers return, and the partition must have a leader.
        for id in BROKERS {
            run.world.restarts(id, Some(run.world.epoch(id)));
            run.world.catches_up(id);
        }
        run.elect_uncleanly();
        assert!(run.partition().leader.is_some(), "seed {seed}: {}", run.log.join("\n"));
        run.check();
        losses += run.losses;
    }
    losses
}

#[test]
fn records_fsynced_before_commit_are_never_lost() {
    assert_eq!(run("t", false), 0);
    assert_eq!(run("min2", false), 0);
    assert_eq!(run("min2", true), 0);
}

#[test]
fn unflushed_records_are_lost_only_when_the_partition_shows_it() {
    let losses = run("cached-min2", true);
    assert!(losses > 0, "the test would notice");
}

#[test]
fn unclean_elections_lose_records() {
    assert!(run("unclean", false) > 0);
    assert!(run("unclean-min2", true) > 0);
}
