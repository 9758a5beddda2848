//! Applications over hours and days. One record arrives per second in each partition, so an offset is also its time of arrival.

use super::Cause::*;
use super::State::*;
use super::*;
use crate::clients::{Fetches, Repeats, Skip};
use crate::timeline::{Departure, Direction, Jump, Membership};

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;

/// An application at one moment. By default it has one member that keeps up with one partition.
#[derive(Clone)]
struct World {
    start: i64,
    /// The end stays here once it is reached.
    end_max: i64,
    stable_end: Option<i64>,
    partitions: Vec<Progress>,
    /// The age of a record's timestamp when it arrives, in seconds.
    event_age: i64,
    has_members: bool,
    is_subscribed: bool,
    has_crashed: bool,
    rebalancing_since: Option<i64>,
    retention_ms: Option<i64>,
    retention_bytes: Option<i64>,
    expected_delay: ExpectedDelay,
}

#[derive(Clone, Copy)]
struct Progress {
    committed: Option<i64>,
    /// The end of the consumer's fetches. `None` if the brokers cannot match them.
    fetched: Option<i64>,
    /// Since when it fetches from its committed offset again, every second.
    repeats_since: Option<i64>,
    skip: Option<Skip>,
    is_unassigned: bool,
}

fn at(offset: i64) -> Progress {
    Progress {
        committed: Some(offset),
        fetched: Some(offset),
        repeats_since: None,
        skip: None,
        is_unassigned: false,
    }
}

impl World {
    fn new(now: i64) -> Self {
        Self {
            start: 0,
            end_max: i64::MAX,
            stable_end: None,
            partitions: vec![at(now)],
            event_age: 0,
            has_members: true,
            is_subscribed: true,
            has_crashed: false,
            rebalancing_since: None,
            retention_ms: None,
            retention_bytes: None,
            expected_delay: ExpectedDelay::Unset,
        }
    }

    fn sample(&self, now: i64) -> GroupSample {
        let partition = |(index, it): (i32, &Progress)| PartitionSample {
            index,
            log: Some(self.start..now.min(self.end_max)),
            committed: it.committed,
            owner: (self.has_members && self.is_subscribed && !it.is_unassigned).then_some(0),
            is_unassigned: it.is_unassigned,
            ..PartitionSample::default()
        };
        let topic = TopicSample {
            name: "t".to_owned(),
            is_subscribed: self.is_subscribed || !self.has_members,
            retention_ms: self.retention_ms,
            retention_bytes: self.retention_bytes,
            partitions: (0..).zip(&self.partitions).map(partition).collect(),
            ..TopicSample::default()
        };
        let member = Member {
            poll_interval_ms: 300_000,
            is_awaited: self.rebalancing_since.is_some(),
            ..Member::default()
        };
        GroupSample {
            time_ms: now * 1_000,
            has_members: self.has_members,
            members: Vec::from_iter(self.has_members.then_some(member)),
            expected_delay: self.expected_delay,
            transaction_timeout_ms_max: 900_000,
            topics: vec![topic],
            ..GroupSample::default()
        }
    }

    /// Answers as the partition's leader would. The consumer's fetches last changed `fetched_s_ago`.
    fn inspect(&self, now: i64, question: &Question, fetched_s_ago: i64) -> Inspection {
        let progress = self.partitions[question.partition];
        let end = now.min(self.end_max);
        let unread = |first: i64| Unread {
            first,
            age_ms: (first < end).then_some((now - first + self.event_age) * 1_000),
            end,
            records: end - first,
            is_exact: true,
            overhead: 0.0,
        };
        let repeats = progress.repeats_since.map(|since| u32::try_from(now - since).unwrap()).map(|count| {
            Repeats { offset: progress.committed.unwrap_or(0), count, first_s_ago: count, last_s_ago: 0 }
        });
        let fetches = progress.fetched.filter(|_| question.consumer.is_some()).map(|fetched| Fetches {
            end: Some(fetched),
            furthest: fetched,
            s_ago: fetched_s_ago.try_into().unwrap(),
            is_read_committed: true,
            repeats,
            skip: progress.skip.or(Some(Skip { from: None, to: 0 })),
            ..Fetches::default()
        });
        Inspection {
            stable_end: self.stable_end.or(Some(end)),
            unread: question.count_from.map(unread),
            fetches,
        }
    }
}

/// Samples an application for `seconds`, and returns the reports and the jumps.
fn run(step: usize, seconds: i64, adjust: &dyn Fn(i64, &mut World)) -> (Vec<Group>, Vec<Jump>) {
    let mut history = GroupHistory::default();
    let mut last = World::new(0);
    let mut fetched_at = [0; 4];
    let mut committed_at = 0;
    let mut membership = Membership::default();
    let mut departed_at = 0;
    let mut jumps = Vec::new();
    let observe = |now: i64| {
        let mut world = World::new(now);
        adjust(now, &mut world);
        for (index, (new, old)) in world.partitions.iter().zip(&last.partitions).enumerate() {
            fetched_at[index] = if new.fetched == old.fetched { fetched_at[index] } else { now };
            committed_at = if new.committed == old.committed { committed_at } else { now };
        }
        if last.has_members && !world.has_members && now > 0 {
            membership.departures += 1;
            membership.last_departure =
                Some(Departure { is_failure: world.has_crashed, ..Departure::default() });
            departed_at = now;
        }
        membership.departed_ms_ago = (now - departed_at) * 1_000;
        membership.rebalancing_ms = world.rebalancing_since.map(|since| (now - since) * 1_000);
        let committed_ms_ago = Some((now - committed_at) * 1_000);
        let mut sample =
            GroupSample { membership: membership.clone(), committed_ms_ago, ..world.sample(now) };
        for question in history.questions(&sample) {
            let inspection = world.inspect(now, &question, now - fetched_at[question.partition]);
            sample.topics[0].partitions[question.partition].inspection = Some(Box::new(inspection));
        }
        if let Some(detail) = history.wanted_detail(&sample) {
            jumps.extend(history.observe(&sample, detail));
        }
        last = world;
        history.report(&sample)
    };
    ((0..seconds).step_by(step).map(observe).collect(), jumps)
}

/// A finding about the worst partition.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Said {
    Warning(State, Option<Cause>),
    Note(State, Option<Cause>),
}
use Said::{Note, Warning};

/// Returns the findings in their order, which must not depend on how often samples are taken.
fn findings(seconds: i64, adjust: impl Fn(i64, &mut World)) -> Vec<Said> {
    let [often, rarely] = [7, 60].map(|step| {
        let said = |group: &Group| {
            let it = group.partitions.iter().find(|it| it.state <= Waiting || it.cause.is_some())?;
            Some(if it.is_note { Note(it.state, it.cause) } else { Warning(it.state, it.cause) })
        };
        let mut all: Vec<_> = run(step, seconds, &adjust).0.iter().map(said).collect();
        // A finding that comes and goes is listed each time.
        all.dedup();
        all.into_iter().flatten().collect::<Vec<_>>()
    });
    assert_eq!(often, rarely);
    often
}

#[test]
fn old_event_times_and_rare_commits_are_healthy() {
    for (interval, age, has_members) in
        [(30, HOUR, true), (60, HOUR, true), (60, HOUR, false), (300, 0, false), (300, 0, true)]
    {
        let found = findings(3 * HOUR, |now, it| {
            it.partitions[0].committed = Some(now - now % interval);
            it.event_age = age;
            it.has_members = has_members;
        });
        assert_eq!(found, [], "{interval} {age} {has_members}");
    }
}

#[test]
fn a_sink_gets_one_note_until_its_pace_is_known_or_declared() {
    for (expected_delay, expected) in
        [(ExpectedDelay::Unset, &[Note(Waiting, Some(Reads))][..]), (ExpectedDelay::Ms(900_000), &[])]
    {
        let found = findings(DAY, |now, it| {
            it.partitions[0].committed = Some(now - now % 900);
            it.expected_delay = expected_delay;
        });
        assert_eq!(found, expected);
    }
}

#[test]
fn a_declared_delay_that_is_exceeded_is_a_warning_unless_the_group_is_muted() {
    let stops_committing = |expected_delay| {
        move |now: i64, it: &mut World| {
            it.partitions[0].committed = Some(now.min(100));
            it.expected_delay = expected_delay;
        }
    };
    assert_eq!(findings(900, stops_committing(ExpectedDelay::Ms(900_000))), []);
    assert_eq!(findings(HOUR, stops_committing(ExpectedDelay::Ms(900_000))), [Warning(Stuck, Some(Reads))]);
    let muted = run(60, HOUR, &stops_committing(ExpectedDelay::Muted)).0;
    assert!(muted.iter().all(|group| !group.partitions[0].needs_attention()));
}

#[test]
fn a_retry_topic_is_never_a_warning() {
    let found = findings(DAY, |now, it| it.partitions = vec![at((now - 1_800).max(0)); 2]);
    assert!(!found.is_empty() && found.iter().all(|it| matches!(it, Note(..))), "{found:?}");
}

#[test]
fn partitions_that_take_turns_in_a_backlog_are_reading() {
    // Four records a second, from one partition at a time.
    let found = findings(4 * HOUR, |now, it| {
        let read = 4 * (now - 2 * HOUR).max(0);
        let of_partition =
            |index: i64| at((read / 2_400 * 1_200 + (read % 2_400 - index * 1_200).clamp(0, 1_200)).min(now));
        it.partitions = vec![of_partition(0), of_partition(1)];
        it.has_members = now >= 2 * HOUR;
        it.end_max = 2 * HOUR;
    });
    assert_eq!(found, []);
}

#[test]
fn a_standstill_is_judged_by_the_fetches_and_the_other_partitions() {
    let stalled = |now: i64| at(now.min(600));
    let repeating =
        |now: i64| Progress { fetched: Some(now), repeats_since: (now > 600).then_some(600), ..stalled(now) };
    let reading = |now: i64| Progress { fetched: Some(now), ..stalled(now) };
    let unmatched = |now: i64| Progress { fetched: None, ..stalled(now) };
    let said = |first: &dyn Fn(i64) -> Progress, second: &dyn Fn(i64) -> Progress| {
        findings(HOUR, |now, it| it.partitions = vec![first(now), second(now)])
    };
    assert_eq!(said(&repeating, &at), [Warning(Stuck, Some(Fails))]);
    assert_eq!(said(&repeating, &repeating), [Warning(Stuck, Some(Cause::Repeats))]);
    assert_eq!(said(&stalled, &at), [Warning(Stuck, Some(LeftOut))]);
    assert_eq!(said(&stalled, &stalled), [Warning(Stuck, Some(Halted))]);
    assert_eq!(said(&reading, &reading), [Note(Waiting, Some(Reads))]);
    assert_eq!(said(&unmatched, &at), [Note(Waiting, Some(Unmatched))]);
}

#[test]
fn the_partition_that_stopped_first_keeps_its_evidence_while_its_member_exists() {
    // The second partition fails from 600 on. At 1,500 the consumer stops altogether, and at 3,000 it leaves.
    let (reports, _) = run(60, HOUR, &|now, it| {
        let repeats_since = (601..1_500).contains(&now).then_some(600);
        let failing = Progress { fetched: Some(now.min(1_500)), repeats_since, ..at(now.min(600)) };
        it.partitions = vec![at(now.min(1_500)), failing];
        it.has_members = now < 3_000;
    });
    let worst = |minute: usize| {
        let it = &reports[minute].partitions[0];
        (it.partition, it.cause, it.has_stopped_first, it.evidence_ms_ago.is_some())
    };
    assert_eq!(worst(24), (1, Some(Fails), true, false));
    assert!((25..50).all(|minute| worst(minute) == (1, Some(Fails), true, true)));
    assert_eq!(reports[49].partitions[0].repeats, reports[24].partitions[0].repeats);
    assert_eq!(reports[49].partitions[1].cause, Some(Halted));
    assert!(reports[50].partitions.iter().all(|it| !it.has_stopped_first && it.cause != Some(Fails)));
}

#[test]
fn partitions_that_stop_together_have_no_first() {
    let (reports, _) = run(60, HOUR, &|now, it| it.partitions = vec![at(now.min(600)); 2]);
    assert_eq!(reports[59].partitions[0].cause, Some(Halted));
    assert!(reports.iter().flat_map(|it| &it.partitions).all(|it| !it.has_stopped_first));
}

#[test]
fn an_unassigned_partition_is_a_warning_once_every_library_would_have_noticed_it() {
    let assigned_at = |time: i64| {
        findings(HOUR, move |now, it| {
            let unassigned = Progress { committed: None, fetched: None, is_unassigned: true, ..at(0) };
            // Its new owner fetches at once, and commits a minute later.
            let assigned = Progress { committed: (now >= time + 60).then_some(now), ..at(now) };
            it.partitions = vec![at(now), if now < time { unassigned } else { assigned }];
            it.event_age = HOUR;
        })
    };
    let note = Note(Unassigned, Some(NoOwner));
    assert_eq!(assigned_at(60), []);
    assert_eq!(assigned_at(600), [note]);
    assert_eq!(assigned_at(DAY), [note, Warning(Unassigned, Some(NoOwner))]);
}

#[test]
fn a_long_rebalance_blames_no_partition_during_it_or_after_it() {
    let found = findings(HOUR, |now, it| {
        it.event_age = HOUR;
        it.rebalancing_since = (600..900).contains(&now).then_some(600);
        it.partitions[0] = at(if (600..960).contains(&now) { 600 } else { now });
    });
    assert_eq!(found, [Warning(Rebalancing, None)]);
}

#[test]
fn a_nightly_job_is_healthy_until_it_misses_a_night() {
    for subscribes in [true, false] {
        // It reads a day's records in the day's last hour, on three days.
        let job = |now: i64, it: &mut World| {
            let now = now.min(3 * DAY);
            let running = (now % DAY - 23 * HOUR).max(0);
            it.partitions[0] = at(now - now % DAY + 24 * running);
            it.has_members = subscribes && running > 0;
        };
        let after_three_nights = findings(4 * DAY, job);
        assert!(
            after_three_nights.len() <= 1 && after_three_nights.iter().all(|it| *it == Note(Stopped, None)),
            "{subscribes}: {after_three_nights:?}"
        );
        assert_eq!(findings(5 * DAY, job)[after_three_nights.len()..], [Note(Stopped, None)]);
    }
}

#[test]
fn a_service_or_a_crashed_consumer_is_missed() {
    for (stop, has_crashed, expected) in [
        (2 * HOUR, false, Warning(Stopped, None)),
        (600, true, Warning(Stopped, None)),
        (600, false, Note(Stopped, None)),
    ] {
        let found = findings(stop + DAY, |now, it| {
            it.partitions = vec![at(now.min(stop)); 3];
            it.has_members = now <= stop;
            it.has_crashed = has_crashed;
        });
        assert_eq!(found, [expected]);
    }
}

#[test]
fn a_group_without_members_keeps_one_partition() {
    let world = World { partitions: vec![at(1); 50], has_members: false, ..World::new(100) };
    let sample = GroupSample { committed_ms_ago: Some(2 * DAY * 1_000), ..world.sample(100) };
    let mut history = GroupHistory::default();
    history.observe(&sample, history.wanted_detail(&sample).unwrap());
    assert!(
        history.bytes() <= GroupHistory::bytes_for(&sample, Detail::Summary) && history.bytes() < 800,
        "{}",
        history.bytes()
    );
    assert!(
        history
            .report(&sample)
            .partitions
            .iter()
            .all(|it| it.state == Stopped && it.is_note && it.records == 99)
    );
}

#[test]
fn a_transaction_is_a_note_within_the_longest_timeout_and_its_consumer_gets_time_to_commit() {
    let blocked = [Note(Blocked, None), Warning(Blocked, None)];
    for (commits_at, after) in [(HOUR + 70, None), (DAY, Some(Stuck))] {
        let found = findings(2 * HOUR, |now, it| {
            let held_until = |time| if now < time { now.min(200) } else { now };
            it.stable_end = Some(held_until(HOUR));
            it.partitions[0] = at(held_until(commits_at));
        });
        assert_eq!(found[..2], blocked);
        assert_eq!(found[2..].last().copied(), after.map(|state| Warning(state, Some(Halted))));
    }
}

#[test]
fn a_slow_group_is_warned_before_it_loses_records() {
    for (retention_ms, retention_bytes) in [(Some(HOUR * 1_000), None), (None, Some(1))] {
        let found = findings(3 * HOUR, |now, it| {
            it.partitions[0] = at(now / 2);
            it.start = (now - HOUR).max(0);
            it.retention_ms = retention_ms;
            it.retention_bytes = retention_bytes;
        });
        assert_eq!(found, [Behind, Expiring, Lost].map(|state| Warning(state, None)));
    }
}

#[test]
fn records_that_were_fetched_are_not_lost() {
    let found = findings(3 * HOUR, |now, it| {
        it.partitions[0].committed = Some(now.min(100));
        it.start = (now - HOUR).max(0);
        it.retention_ms = Some(HOUR * 1_000);
    });
    assert_eq!(found, [Note(Waiting, Some(Reads))]);
}

#[test]
fn a_loss_is_reported_for_a_day_after_the_group_has_moved_on() {
    let (reports, jumps) = run(60, 2 * DAY, &|now, it| {
        it.start = now.min(1_000);
        it.partitions[0] = at(if now < HOUR { now.min(10) } else { now });
    });
    let after =
        |hour: usize| (reports[hour * 60 - 1].partitions[0].state, reports[hour * 60 - 1].partitions[0].lost);
    assert_eq!([after(1), after(2), after(26)], [(Lost, 990), (Reading, 990), (Reading, 0)]);
    assert_eq!(
        jumps.iter().map(|it| (it.direction, it.from, it.to)).collect::<Vec<_>>(),
        [(Direction::Forwards, 10, 1_000)]
    );
}

#[test]
fn a_jump_needs_fetches_that_skip_or_an_offset_that_stays_past_the_end() {
    let jumps = |after: &dyn Fn(i64) -> Progress| {
        let (_, jumps) = run(60, HOUR, &|now, it| {
            it.partitions[0] = if now < 1_000 { at(now.min(100)) } else { after(now) }
        });
        jumps.iter().map(|it| (it.direction, it.from, it.to)).collect::<Vec<_>>()
    };
    assert_eq!(jumps(&at), [], "it has caught up");
    let skip = Some(Skip { from: Some(100), to: 990 });
    assert_eq!(jumps(&|now| Progress { skip, ..at(now) }), [(Direction::Forwards, 100, 990)]);
    assert_eq!(jumps(&|_| at(DAY)), [(Direction::PastEnd, 1_080, DAY)]);
}

#[test]
fn a_former_topic_and_a_consumer_without_commits_are_no_problem() {
    let moved = |now: i64, it: &mut World| {
        it.partitions[0] = at(0);
        it.start = now / 2;
        it.is_subscribed = false;
        it.has_members = now < HOUR;
    };
    assert_eq!(findings(2 * DAY, moved), []);
    let (reports, _) = run(60, HOUR, &|now, it| {
        it.partitions[0].committed = None;
        it.start = now / 2;
    });
    assert!(
        reports[1..]
            .iter()
            .map(|it| &it.partitions[0])
            .all(|it| (it.state, it.cause, it.lost) == (Uncommitted, None, 0))
    );
}
