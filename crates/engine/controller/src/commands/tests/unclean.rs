//! Unclean elections compare the logs of the replicas.

use model::{BrokerId, ErrorCode, LeaderEpoch, Offset, Uuid};
use protocol::records::metadata::partition_change_record::PartitionChangeRecord;
use protocol::unclean_election::LogEnd;
use timebase::Monotonic;

use super::World;
use crate::commands::alter_configs::{self, ConfigChange, ConfigOperation};
use crate::commands::elect_leaders::{ElectionType, UncleanElection};
use crate::commands::elect_uncleanly;
use crate::commands::reassign_partitions::{self, Reassignment};
use crate::log_survey::{
    LogSurvey, OFFLINE_GRACE_MS, REMOTE_STORAGE_ENABLE, REPORT_TIMEOUT_MS, RemoteEnd, with_log_start,
    with_remote_end,
};
use crate::test_rules::TestRules;

/// A broker, the epoch of its last record, and its end offset.
pub(super) type Log = (i32, i32, i64);

impl World {
    /// Runs the controller's own unclean elections, and returns their number. Brokers without a log in `logs` cannot report.
    pub(super) fn elect_automatically(&mut self, logs: &[Log]) -> usize {
        let mut survey = LogSurvey::default();
        let at_once = self.elect_at(0, &mut survey);
        self.report_all(&mut survey, logs);
        at_once + self.elect_at(OFFLINE_GRACE_MS, &mut survey)
    }

    /// Runs an operator's unclean election. Brokers without a log in `logs` cannot report.
    pub(super) fn force_election(&mut self, logs: &[Log], intact: &[BrokerId]) -> Result<(), ErrorCode> {
        let mut survey = LogSurvey::default();
        let name = &self.image.topics().next().unwrap().name;
        UncleanElection { image: &self.image, now: Monotonic(0), survey: &mut survey, intact }
            .is_undecided(name, 0);
        self.report_all(&mut survey, logs);
        self.force_at(0, &mut survey, intact)
    }

    fn elect_at(&mut self, ms: i64, survey: &mut LogSurvey) -> usize {
        self.run(|image| elect_uncleanly::decide(image, &TestRules, Monotonic(ms), survey))
    }

    fn force_at(&mut self, ms: i64, survey: &mut LogSurvey, intact: &[BrokerId]) -> Result<(), ErrorCode> {
        self.request_at(ms, survey, intact, ElectionType::Unclean)
    }

    fn request_at(
        &mut self,
        ms: i64,
        survey: &mut LogSurvey,
        intact: &[BrokerId],
        election: ElectionType,
    ) -> Result<(), ErrorCode> {
        let partitions = [(self.image.topics().next().unwrap().name.to_string(), 0)];
        let mut results = self.run(|image| {
            UncleanElection { image, now: Monotonic(ms), survey, intact }.decide(
                &TestRules,
                election,
                &partitions,
            )
        });
        results.remove(0).map_err(|error| error.code)
    }

    fn report_all(&self, survey: &mut LogSurvey, logs: &[Log]) {
        for broker in self.image.brokers() {
            match logs.iter().find(|log| log.0 == broker.id.0) {
                Some(log) => self.report(survey, *log),
                None => drop(survey.exchange((broker.id, broker.epoch), None)),
            }
        }
    }

    /// Sends the two heartbeats that fetch the controller's request and answer it.
    fn report(&self, survey: &mut LogSurvey, (id, last_epoch, end_offset): Log) {
        let broker = (BrokerId(id), self.epoch(id));
        let wanted = survey.exchange(broker, Some(&[])).into_iter();
        let reports: Vec<_> = wanted.map(|log| LogEnd { last_epoch, end_offset, ..log }).collect();
        assert_eq!(survey.exchange(broker, Some(&reports)), []);
    }

    fn leader_id(&self) -> Option<i32> {
        self.image.topics().next().unwrap().partitions[0].leader.map(|id| id.0)
    }
}

/// Returns a cluster in which the only in-sync replica, on broker 3, is down, and brokers 1 and 2 are up.
fn leaderless(name: &str) -> World {
    let mut world = World::of(name, &[1, 2, 3]);
    world.silent(&[1, 2]);
    world.silent(&[3]);
    world.catches_up(1);
    world.catches_up(2);
    world
}

#[test]
fn an_operator_elects_the_highest_epoch_and_then_the_longest_log() {
    for (logs, leader) in [
        ([(1, 0, 10), (2, 0, 110)], 2),
        ([(1, 0, 110), (2, 1, 10)], 2),
        ([(1, 1, 10), (2, 0, 110)], 1),
        ([(1, 0, 10), (2, 0, 10)], 1),
    ] {
        let mut world = leaderless("t");
        assert_eq!(world.elect_automatically(&logs), 0);
        world.force_election(&logs, &[]).unwrap();
        assert_eq!(world.leader_id(), Some(leader), "{logs:?}");
    }
}

#[test]
fn an_empty_log_without_an_epoch_outranks_one_whose_records_are_all_deleted() {
    // The end of broker 1's log. Broker 2's was restarted at offset 10.
    for (end, leader) in [(9, 2), (11, 1)] {
        let (mut world, mut survey) = (leaderless("t"), LogSurvey::default());
        world.force_at(0, &mut survey, &[]).unwrap_err();
        for (id, last_epoch, start, end_offset) in [(1, 0, 0, end), (2, -1, 10, 10)] {
            let broker = (BrokerId(id), world.epoch(id));
            let report = LogEnd { last_epoch, end_offset, ..survey.exchange(broker, Some(&[])).remove(0) };
            survey.exchange(broker, Some(&[with_log_start(report, Offset(start))]));
        }
        world.force_at(0, &mut survey, &[]).unwrap();
        assert_eq!(world.leader_id(), Some(leader), "{end}");
    }
}

#[test]
fn of_two_equal_logs_the_one_that_has_missed_a_deletion_does_not_lead() {
    // The start and end of broker 1's log. Broker 2's is 5..10.
    for (first, leader) in [((Some(0), 10), 2), ((Some(5), 10), 1), ((Some(0), 11), 1), ((None, 10), 1)] {
        let (mut world, mut survey) = (leaderless("t"), LogSurvey::default());
        world.force_at(0, &mut survey, &[]).unwrap_err();
        for (id, (start, end_offset)) in [(1, first), (2, (Some(5), 10))] {
            let broker = (BrokerId(id), world.epoch(id));
            let report = LogEnd { last_epoch: 0, end_offset, ..survey.exchange(broker, Some(&[])).remove(0) };
            survey.exchange(broker, Some(&[start.into_iter().map(Offset).fold(report, with_log_start)]));
        }
        world.force_at(0, &mut survey, &[]).unwrap();
        assert_eq!(world.leader_id(), Some(leader), "{first:?}");
    }
}

#[test]
fn a_broker_that_cannot_report_keeps_its_rank_unless_the_other_log_is_empty() {
    for (known, leader) in [((2, 0, 10), 1), ((1, 0, 10), 1), ((1, -1, 0), 2)] {
        let mut world = leaderless("t");
        world.force_election(&[known], &[]).unwrap();
        assert_eq!(world.leader_id(), Some(leader), "{known:?}");
    }
}

#[test]
fn an_election_waits_for_the_report_of_a_running_broker() {
    let (mut world, mut survey) = (leaderless("t"), LogSurvey::default());
    let unavailable = Err(ErrorCode::EligibleLeadersNotAvailable);
    assert_eq!(world.force_at(0, &mut survey, &[]), unavailable);
    world.report(&mut survey, (2, 0, 10));
    assert_eq!(world.force_at(REPORT_TIMEOUT_MS - 1, &mut survey, &[]), unavailable);
    world.force_at(REPORT_TIMEOUT_MS, &mut survey, &[]).unwrap();
    assert_eq!(world.leader_id(), Some(2));
}

#[test]
fn a_report_expires_when_its_broker_restarts() {
    let (mut world, mut survey) = (leaderless("t"), LogSurvey::default());
    world.force_at(0, &mut survey, &[]).unwrap_err();
    world.report_all(&mut survey, &[(1, 0, 110), (2, 0, 50)]);
    world.restarts(1, None);
    world.catches_up(1);
    world.force_at(0, &mut survey, &[]).unwrap_err();
    world.report_all(&mut survey, &[(1, 0, 10), (2, 0, 50)]);
    world.force_at(0, &mut survey, &[]).unwrap();
    assert_eq!(world.leader_id(), Some(2));
}

#[test]
fn a_topic_that_allows_unclean_elections_gets_the_longest_log() {
    let mut world = leaderless("unclean");
    assert_eq!(world.leader_id(), None);
    assert_eq!(world.elect_automatically(&[(1, 0, 10), (2, 0, 110)]), 1);
    assert_eq!(world.leader_id(), Some(2));
}

#[test]
fn an_automatic_election_gives_offline_replicas_time_to_return() {
    let (mut world, mut survey) = (leaderless("unclean"), LogSurvey::default());
    world.elect_at(0, &mut survey);
    world.report_all(&mut survey, &[(1, 0, 10), (2, 0, 10)]);
    assert_eq!(world.elect_at(OFFLINE_GRACE_MS - 1, &mut survey), 0);
    world.catches_up(3);
    assert_eq!(world.state(), "3/3 isr 3 elr  last ");
}

#[test]
fn the_last_leader_does_not_win_against_a_longer_log() {
    let mut world = World::with_elr("cached-min2", &[1, 2]);
    world.silent(&[2]);
    world.silent(&[1]);
    for id in [2, 1] {
        world.restarts(id, None);
        world.catches_up(id);
    }
    assert_eq!(world.elect_automatically(&[(1, 0, 10), (2, 0, 110)]), 1);
    assert_eq!(world.leader_id(), Some(2));
}

#[test]
fn cancelling_a_move_whose_new_replica_leads_alone_elects_the_longest_old_log() {
    let mut world = World::of("unclean", &[1, 2, 3]);
    let topic_id = world.image.topic("unclean").unwrap().id;
    let (isr, adding_replicas) = (Some(vec![3]), Some(vec![3]));
    let moving = PartitionChangeRecord {
        topic_id,
        partition_id: 0,
        leader: 3,
        isr,
        adding_replicas,
        ..Default::default()
    };
    world.apply(&[moving.into()]);
    let cancel = Reassignment { topic: "unclean".into(), partition: 0, replicas: None, throttle: None };
    world.run(|image| reassign_partitions::decide(image, &TestRules, &[cancel], true)).remove(0).unwrap();
    assert_eq!(world.state(), "none/2 isr  elr  last ");
    world.elect_automatically(&[(1, 0, 10), (2, 0, 110)]);
    assert_eq!(world.state(), "2!/3 isr 2 elr  last ");
}

#[test]
fn no_unclean_election_while_a_complete_replica_locates_its_log() {
    let mut world = World::of("t", &[1, 2]);
    let topic_id = world.image.topic("t").unwrap().id;
    let (isr, directories) = (Some(vec![1]), Some(vec![Uuid::DELETED_DIR, Uuid::UNASSIGNED_DIR]));
    world.apply(&[PartitionChangeRecord {
        topic_id,
        partition_id: 0,
        leader: -1,
        isr,
        directories,
        ..Default::default()
    }
    .into()]);
    assert_eq!(world.force_election(&[], &[]), Err(ErrorCode::EligibleLeadersNotAvailable));
    world.silent(&[1]);
    world.force_election(&[], &[]).unwrap();
    assert_eq!(world.leader_id(), Some(2));
}

/// The worked example of `metadata`'s `completeness` module.
#[test]
fn the_longest_log_leads_once_the_last_leader_is_back_from_a_power_cut() {
    let mut world = World::with_elr("cached.min2", &[1, 2, 3]);
    world.silent(&[3]);
    world.silent(&[1, 2]);
    assert_eq!(world.state(), "none/1 isr  elr 1,2 last 1");
    for (id, state) in [(2, "none/1 isr  elr 1 last 1"), (1, "none/1 isr  elr  last 1")] {
        world.restarts(id, None);
        world.catches_up(id);
        assert_eq!(world.state(), state);
    }
    world.elect_automatically(&[(1, 0, 90), (2, 0, 100)]);
    assert_eq!(world.state(), "2!/2 isr 2 elr  last ");
}

/// Like [`leaderless`], for a tiered topic that allows unclean elections. Only broker 1 is up.
fn leaderless_tiered() -> (World, LogSurvey) {
    let mut world = leaderless("unclean");
    world.silent(&[2]);
    let change = ConfigChange {
        name: REMOTE_STORAGE_ENABLE.to_owned(),
        operation: ConfigOperation::Set,
        value: Some("true".to_owned()),
    };
    world.alter(alter_configs::incremental, "unclean", &[change]).unwrap();
    let mut survey = LogSurvey::default();
    assert_eq!(world.elect_at(0, &mut survey), 0);
    (world, survey)
}

/// Reports broker 1's log, and returns whether the controller asks for it again.
fn report_tiered(world: &World, survey: &mut LogSurvey, log: (i32, i64, i64), remote: RemoteEnd) -> bool {
    let (last_epoch, start, end_offset) = log;
    let broker = (BrokerId(1), world.epoch(1));
    let report = LogEnd { last_epoch, end_offset, ..survey.exchange(broker, Some(&[])).remove(0) };
    let report = with_remote_end(with_log_start(report, Offset(start)), remote);
    !survey.exchange(broker, Some(&[report])).is_empty()
}

#[test]
fn a_log_that_lacks_records_of_remote_storage_is_elected_only_with_consent() {
    // The last epoch, start and end of the log. Remote storage ends at offset 100, in epoch 2.
    for (log, needs_consent) in [
        ((-1, 0, 0), true),
        ((2, 0, 99), true),
        ((1, 0, 120), true),
        ((2, 0, 100), false),
        ((3, 0, 50), false),
        ((-1, 100, 100), false),
    ] {
        for is_automatic in [false, true] {
            let (mut world, mut survey) = leaderless_tiered();
            assert!(!report_tiered(&world, &mut survey, log, RemoteEnd::At(LeaderEpoch(2), Offset(100))));
            let is_elected = if is_automatic {
                world.elect_at(REPORT_TIMEOUT_MS, &mut survey) == 1
            } else {
                world.force_at(0, &mut survey, &[]).is_ok()
            };
            assert_eq!(is_elected, !needs_consent, "{log:?}");
            if needs_consent {
                world.request_at(0, &mut survey, &[], ElectionType::UncleanAbandoningRemote).unwrap();
            }
            assert_eq!(world.leader_id(), Some(1));
        }
    }
}

#[test]
fn the_election_in_a_tiered_topic_waits_until_the_end_of_remote_storage_is_known() {
    let (mut world, mut survey) = leaderless_tiered();
    assert_eq!(world.elect_at(2 * REPORT_TIMEOUT_MS, &mut survey), 0);
    assert!(report_tiered(&world, &mut survey, (0, 0, 10), RemoteEnd::Unknown));
    assert_eq!(
        world.force_at(2 * REPORT_TIMEOUT_MS, &mut survey, &[]),
        Err(ErrorCode::EligibleLeadersNotAvailable)
    );
    assert!(!report_tiered(&world, &mut survey, (0, 0, 10), RemoteEnd::Empty));
    assert_eq!(world.elect_at(2 * REPORT_TIMEOUT_MS, &mut survey), 1);
}
