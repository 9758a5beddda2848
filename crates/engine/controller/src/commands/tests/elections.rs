//! Enumerates the ways in which three replicas can return from an outage: each in every state, and in every order.
//!
//! The real commands decide. The test knows what each log holds, and compares the outcome with the promises of decision 0004 and
//! `docs/backup.md`. It checks for lost records after every step, which covers replicas that never return.

use std::collections::HashSet;

use metadata::{ConfigResource, LeaderRecoveryState, PartitionImage, restored_incarnation_id};
use model::{BrokerEpoch, BrokerId, Uuid};
use storage::log_manager::INCOMPLETE_DIR;

use super::unclean::Log;
use super::{NOW, World, broker};
use crate::commands::{alter_configs, delete_topics, undelete_topic};
use crate::test_rules::{FLUSH_MESSAGES, TestRules};

/// End offset of the committed records.
const COMMITTED: i64 = 100;

/// The way in which the brokers went down. Broker 1 was the leader.
#[derive(Clone, Copy, Debug)]
struct Outage {
    min_isr: usize,
    /// Brokers that left the ISR first, and missed committed records.
    lagging: &'static [i32],
    /// Groups of brokers that were fenced after that. The others return before their sessions expire.
    fenced: &'static [&'static [i32]],
}

const OUTAGES: [Outage; 5] = [
    Outage { min_isr: 1, lagging: &[], fenced: &[&[1, 2, 3]] },
    Outage { min_isr: 1, lagging: &[2, 3], fenced: &[] },
    Outage { min_isr: 2, lagging: &[], fenced: &[&[1, 2, 3]] },
    Outage { min_isr: 2, lagging: &[3], fenced: &[&[2], &[1]] },
    Outage { min_isr: 2, lagging: &[], fenced: &[] },
];

/// The state in which a replica returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum State {
    Clean,
    /// It crashed with `flush.messages=1`.
    Fsynced,
    /// It crashed with another setting, and the page cache survived.
    Killed,
    /// Like `Killed`, but the last records are lost.
    PowerCut,
    /// It registers like `Fsynced`, and then finds that its log is shorter than its checkpoint.
    Short,
    /// A backup that the broker detects.
    Backup,
    /// An undeclared volume snapshot from an earlier clean shutdown.
    Snapshot,
    NewDisk,
}

use State::{Backup, Clean, Fsynced, Killed, NewDisk, PowerCut, Short, Snapshot};

const STATES: [State; 8] = [Clean, Fsynced, Killed, PowerCut, Short, Backup, Snapshot, NewDisk];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
enum Stage {
    Down,
    Registered,
    Unfenced,
    ReportedShort,
    Running,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Replica {
    id: u8,
    stage: Stage,
    /// `Clean` until it registers.
    state: State,
    log_end: i64,
    /// It was still fenced, or down and lagging, at an automatic unclean election. That waits only five seconds for such replicas.
    missed_election: bool,
}

#[derive(Clone, Copy, Debug)]
struct Setup {
    outage: Outage,
    has_elr: bool,
    /// The topic is deleted after the outage, and undeleted once all brokers have registered.
    is_deleted: bool,
    /// Other brokers can act between the stages of one broker's start, and a trial continues after a leader has opened its log.
    is_exhaustive: bool,
}

#[derive(Clone)]
struct Trial {
    setup: Setup,
    world: World,
    topic_id: Uuid,
    replicas: [Replica; 3],
    /// Index of the replica that led last.
    last_leader: usize,
    /// State of the replica that left both the ISR and the ELR empty.
    last_member: Option<State>,
    history: Vec<(u8, State, Stage)>,
}

impl Trial {
    fn new(setup: Setup) -> Self {
        let Outage { min_isr, lagging, fenced } = setup.outage;
        let create = if setup.has_elr { World::with_elr } else { World::of };
        let mut world = create(&format!("kept.min{min_isr}"), &[1, 2, 3]);
        // A snapshot needs an earlier broker epoch.
        let mut restarted = broker(1, 10, None);
        restarted.previous_epoch = Some(world.epoch(1));
        world.register(&restarted).unwrap();
        world.silent(lagging);
        fenced.iter().for_each(|group| world.silent(group));
        let topic_id = world.image.topics().next().unwrap().id;
        if setup.is_deleted {
            world.run(|image| delete_topics::decide(image, &TestRules, NOW, &[topic_id])).remove(0).unwrap();
        }
        let replicas = [1, 2, 3].map(|id: u8| {
            let log_end = if lagging.contains(&id.into()) { COMMITTED - 25 } else { COMMITTED };
            Replica { id, stage: Stage::Down, state: Clean, log_end, missed_election: false }
        });
        Self { setup, world, topic_id, replicas, last_leader: 0, last_member: None, history: Vec::new() }
    }

    /// Runs every continuation, except from situations that another order has already reached.
    fn explore(self) {
        let (mut pending, mut visited) = (vec![self], HashSet::new());
        while let Some(trial) = pending.pop() {
            let is_decided = trial.leader().is_some_and(|it| it.stage == Stage::Running);
            if is_decided && !trial.setup.is_exhaustive
                || trial.replicas.iter().all(|it| it.stage == Stage::Running)
            {
                trial.check_outcome();
                continue;
            }
            for index in (0..3).filter(|index| trial.can_advance(*index)) {
                let Replica { stage, state, .. } = trial.replicas[index];
                for state in STATES.into_iter().filter(|it| stage == Stage::Down || *it == state) {
                    let next = trial.after(index, state);
                    let it = next.partition();
                    let sets = [&it.isr, &it.elr, &it.last_known_elr].map(Vec::clone);
                    let partition = (sets, it.leader, it.leader_recovery_state as i8, it.directories.clone());
                    // These two states differ only in how they register.
                    let replicas = next
                        .replicas
                        .map(|it| if it.state == Fsynced { Replica { state: Clean, ..it } } else { it });
                    if visited.insert((partition, replicas, next.last_leader, next.last_member)) {
                        pending.push(next);
                    }
                }
            }
        }
    }

    fn after(&self, index: usize, state: State) -> Self {
        let mut next = self.clone();
        next.replicas[index].state = state;
        next.advance(index);
        while !next.setup.is_exhaustive && next.can_advance(index) {
            next.advance(index);
        }
        if next.is_deleted() && next.replicas.iter().all(|it| it.stage > Stage::Down) {
            next.world.run(|image| undelete_topic::decide(image, NOW, self.topic_id)).unwrap();
        }
        next
    }

    fn can_advance(&self, index: usize) -> bool {
        self.replicas[index].stage < if self.is_deleted() { Stage::Unfenced } else { Stage::Running }
    }

    /// Takes a replica to its next stage, and lets the controller run its automatic elections.
    fn advance(&mut self, index: usize) {
        let replica = self.replicas[index];
        let stage = match replica.stage {
            Stage::Down => {
                self.register(index);
                Stage::Registered
            }
            Stage::Registered => {
                self.world.catches_up(replica.id.into());
                Stage::Unfenced
            }
            _ => self.open_log(replica),
        };
        self.replicas[index].stage = stage;
        self.history.push((replica.id, replica.state, stage));
        if self.partition().electable().next().is_none() {
            self.last_member.get_or_insert(replica.state);
        }
        if self.partition().leader.is_none()
            && !self.is_deleted()
            && self.world.elect_automatically(&self.logs()) > 0
        {
            assert!(self.last_member.is_some(), "an electable replica was skipped: {}", self.describe());
            for it in &mut self.replicas {
                it.missed_election =
                    it.stage == Stage::Registered || it.stage == Stage::Down && it.log_end < COMMITTED;
            }
        }
        if let Some(leader) = self.leader() {
            self.last_leader = usize::from(leader.id - 1);
            self.check_leader(leader);
        }
    }

    fn register(&mut self, index: usize) {
        let Replica { id, state, log_end, .. } = self.replicas[index];
        let mut request = broker(id, 20 + id, None);
        request.is_fenced = true;
        match state {
            Clean => request.previous_epoch = Some(self.world.epoch(id.into())),
            Fsynced | Short => {}
            Killed | PowerCut => {
                let resource = ConfigResource::broker(request.id);
                self.world.apply(&[alter_configs::record(&resource, FLUSH_MESSAGES, Some("1000"))]);
            }
            Backup => request.incarnation_id = restored_incarnation_id(request.incarnation_id),
            Snapshot => request.previous_epoch = Some(BrokerEpoch(0)),
            NewDisk => {
                // Without a common directory, the registration waits for the old session to expire.
                self.world.silent(&[id.into()]);
                request.log_dirs = vec![new_disk(id)];
            }
        }
        self.world.register(&request).unwrap();
        // Broker 2 loses least, so that the order of the assignment does not find the longest log.
        let lost = [12, 10, 11][index];
        self.replicas[index].log_end = match state {
            Clean | Fsynced | Killed => log_end,
            PowerCut => log_end - lost,
            Short => log_end - 2 * lost,
            Backup | Snapshot => log_end - 3 * lost,
            NewDisk => 0,
        };
    }

    /// Reports the directory that a broker would, and returns the replica's next stage.
    fn open_log(&mut self, Replica { id, state, stage, .. }: Replica) -> Stage {
        let (partition, broker) = (self.partition(), BrokerId(id.into()));
        let is_counted_on = partition.is_electable(broker) && !self.is_unclean();
        let directory = match state {
            Short if is_counted_on => {
                assert_eq!(stage, Stage::Unfenced, "a short log stays electable: {}", self.describe());
                INCOMPLETE_DIR
            }
            NewDisk if self.setup.is_deleted => Uuid::LOST_DIR,
            NewDisk if partition.leader.is_some() => new_disk(id),
            _ => Uuid([id; 16]),
        };
        if partition.directory(broker) != Some(directory) {
            self.world.reports_directory(broker.0, directory);
        }
        if directory == INCOMPLETE_DIR { Stage::ReportedShort } else { Stage::Running }
    }

    /// Checks that no committed record is lost while a complete replica exists.
    fn check_leader(&self, leader: Replica) {
        let partition = self.partition();
        let can_commit = partition.isr.len() >= self.setup.outage.min_isr;
        assert!(!can_commit || partition.elr.is_empty(), "the ELR misses commits: {}", self.describe());
        if leader.stage != Stage::Running || leader.log_end == COMMITTED {
            return;
        }
        assert_ne!(leader.state, NewDisk, "an empty replica leads: {}", self.describe());
        // Without eligible leader replicas, the last member of the ISR stays after a crash, as in Kafka.
        if !self.setup.has_elr && leader.state == PowerCut {
            return;
        }
        let is_lost = |it: &Replica| it.log_end == COMMITTED && !it.missed_election;
        assert!(!self.replicas.iter().any(is_lost), "committed records are lost: {}", self.describe());
    }

    /// Checks that the partition has a leader if one is promised, and that an operator can otherwise elect the longest log.
    fn check_outcome(mut self) {
        if self.leader().is_none() {
            assert!(!self.is_leader_promised(), "no leader: {}", self.describe());
            let elected = self.world.force_election(&self.logs(), &[]);
            assert!(elected.is_ok() || self.count(NewDisk) == 3, "{elected:?}: {}", self.describe());
        }
        if let Some(leader) = self.leader().filter(|_| self.is_unclean()) {
            let is_longer = |it: &Replica| it.log_end > leader.log_end && !it.missed_election;
            assert!(!self.replicas.iter().any(is_longer), "a shorter log leads: {}", self.describe());
        }
    }

    fn is_leader_promised(&self) -> bool {
        let partition = self.partition();
        let can_lead = |it: &Replica| it.state != NewDisk && partition.is_electable(BrokerId(it.id.into()));
        if self.replicas.iter().any(can_lead) || self.count(Backup) == 3 {
            return true;
        }
        // A replica on a new disk stays offline. The election after a short log waits for it, and so may an undeleted topic.
        let is_blocked = self.count(NewDisk) > 0
            && (self.count(Short) > 0 || self.setup.is_deleted && self.last_member.is_none());
        // If the outage went unnoticed, the first broker to return leaves an ISR that can commit without it.
        let is_eligible = |it: &Replica| {
            matches!(it.state, Clean | Fsynced)
                && it.log_end == COMMITTED
                && !self.setup.outage.fenced.is_empty()
        };
        let is_last_leader_back =
            matches!(self.replicas[self.last_leader].state, Clean | Fsynced | Killed | PowerCut);
        self.setup.has_elr
            && !is_blocked
            && (self.replicas.iter().any(is_eligible)
                || is_last_leader_back
                || self.last_member == Some(Short))
    }

    fn partition(&self) -> &PartitionImage {
        match self.world.image.deleted_topic(self.topic_id) {
            Some(deleted) => &deleted.topic.partitions[0],
            None => &self.world.image.topic_by_id(self.topic_id).unwrap().partitions[0],
        }
    }

    fn is_deleted(&self) -> bool {
        self.world.image.deleted_topic_count() > 0
    }

    fn is_unclean(&self) -> bool {
        self.partition().leader_recovery_state == LeaderRecoveryState::Recovering
    }

    fn leader(&self) -> Option<Replica> {
        self.partition().leader.map(|id| self.replicas[usize::try_from(id.0 - 1).unwrap()])
    }

    fn count(&self, state: State) -> usize {
        self.replicas.iter().filter(|it| it.state == state).count()
    }

    fn logs(&self) -> [Log; 3] {
        self.replicas.map(|it| (it.id.into(), 0, it.log_end))
    }

    fn describe(&self) -> String {
        format!("{:?}\n{:?}\n{:?}", self.setup, self.history, self.partition())
    }
}

fn new_disk(id: u8) -> Uuid {
    Uuid([200 + id; 16])
}

fn setups() -> impl Iterator<Item = Setup> {
    let with =
        |has_elr| OUTAGES.map(|outage| Setup { outage, has_elr, is_deleted: false, is_exhaustive: false });
    // Only eligible leader replicas depend on `min.insync.replicas`, so the first outage would repeat the third.
    with(true).into_iter().chain(with(false).into_iter().skip(1))
}

#[test]
fn replicas_of_a_live_topic_return_in_every_state_and_order() {
    setups().for_each(|setup| Trial::new(setup).explore());
}

#[test]
fn replicas_of_a_deleted_topic_return_in_every_state_and_order() {
    // The slow test below also deletes topics that have no leader.
    let with_leader = setups().filter(|setup| setup.outage.fenced.is_empty());
    with_leader.for_each(|setup| Trial::new(Setup { is_deleted: true, ..setup }).explore());
}

#[test]
#[ignore = "slow; run it after a change to elections"]
fn replicas_return_with_their_stages_interleaved() {
    for is_deleted in [false, true] {
        setups().for_each(|setup| Trial::new(Setup { is_deleted, is_exhaustive: true, ..setup }).explore());
    }
}
