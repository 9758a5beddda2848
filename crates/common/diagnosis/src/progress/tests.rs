//! Applications over hours and days. One record arrives per second, so an offset is also its time of arrival.

use super::State::*;
use super::*;

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;

/// Samples an application for `seconds`. `adjust` gets each time, and the sample of a member that keeps up.
fn run(step: usize, seconds: i64, adjust: &dyn Fn(i64, &mut Sample)) -> Vec<Partition> {
    let (mut history, mut commit) = (None, (None, 0));
    let observe = |now: i64| {
        let mut sample = Sample {
            time_ms: now * 1_000,
            end: now,
            committed: Some(now),
            has_members: true,
            is_subscribed: true,
            ..Sample::default()
        };
        adjust(now, &mut sample);
        if sample.committed != commit.0 {
            commit = (sample.committed, now);
        }
        sample.committed_ms_ago = Some((now - commit.1) * 1_000);
        sample.records = (now - sample.committed.unwrap_or(0).max(sample.start)).max(0);
        sample.age_ms += sample.records * 1_000;
        let history = history.get_or_insert_with(|| History::new(sample));
        history.observe(sample);
        history.report()
    };
    (0..seconds).step_by(step).map(observe).collect()
}

/// Returns the problems in their order, which must not depend on how often samples are taken.
fn problems(seconds: i64, adjust: impl Fn(i64, &mut Sample)) -> Vec<State> {
    let [often, rarely] = [7, 60].map(|step| {
        let mut states: Vec<State> = run(step, seconds, &adjust).iter().map(|it| it.state).collect();
        // A problem that comes and goes is listed each time.
        states.dedup();
        states.retain(|state| state.is_problem());
        states
    });
    assert_eq!(often, rarely);
    often
}

#[test]
fn old_event_times_and_rare_commits_are_healthy() {
    for (interval, age, has_members) in
        [(30, HOUR, true), (60, HOUR, true), (60, HOUR, false), (300, 0, false), (300, HOUR, false)]
    {
        let found = problems(3 * HOUR, |now, it| {
            (it.committed, it.age_ms, it.has_members) =
                (Some(now - now % interval), age * 1_000, has_members);
        });
        assert_eq!(found, [], "{interval} {age} {has_members}");
    }
}

#[test]
fn a_nightly_job_is_healthy_until_it_misses_a_night() {
    for subscribes in [true, false] {
        // It reads a day's records in the day's last hour, on three days.
        let job = |now: i64, it: &mut Sample| {
            let now = now.min(3 * DAY);
            let running = (now % DAY - 23 * HOUR).max(0);
            (it.committed, it.has_members) =
                (Some(now - now % DAY + 24 * running), subscribes && running > 0);
        };
        assert_eq!(problems(4 * DAY, job), []);
        assert_eq!(problems(5 * DAY, job), [Stopped]);
    }
}

#[test]
fn a_service_or_a_crashed_consumer_is_missed() {
    for (stop, has_crashed, expected) in
        [(2 * HOUR, false, &[Stopped][..]), (600, true, &[Stopped]), (600, false, &[])]
    {
        let found = problems(stop + 900, |now, it| {
            (it.committed, it.has_members, it.has_crashed) =
                (Some(now.min(stop)), now <= stop, has_crashed && now > stop);
        });
        assert_eq!(found, expected);
    }
}

#[test]
fn a_consumer_gets_time_to_commit_after_a_transaction_ends() {
    for (commits_at, expected) in [(HOUR + 70, &[Blocked][..]), (DAY, &[Blocked, Stuck])] {
        let found = problems(2 * HOUR, |now, it| {
            let held_until = |time| Some(if now < time { now.min(100) } else { now });
            (it.stable_end, it.committed) = (held_until(HOUR), held_until(commits_at));
        });
        assert_eq!(found, expected);
    }
}

#[test]
fn an_offset_that_stands_still_is_stuck_unless_a_transaction_holds_it() {
    for (stable_end, expected) in
        [(None, Stuck), (Some(100), Blocked), (Some(101), Blocked), (Some(500), Stuck), (Some(50), Stuck)]
    {
        assert_eq!(
            problems(HOUR, |now, it| (it.committed, it.stable_end) = (Some(now.min(100)), stable_end)),
            [expected]
        );
    }
}

#[test]
fn a_slow_group_is_warned_before_it_loses_records() {
    let found = problems(3 * HOUR, |now, it| {
        (it.committed, it.start, it.retention_ms) = (Some(now / 2), (now - HOUR).max(0), Some(HOUR * 1_000));
    });
    assert_eq!(found, [Behind, Expiring, Lost]);
    let found = problems(3 * HOUR, |now, it| {
        (it.committed, it.start, it.has_size_limit) = (Some(now / 2), (now - HOUR).max(0), true);
    });
    assert_eq!(found, [Behind, Expiring, Lost]);
}

#[test]
fn a_loss_is_reported_for_a_day_after_the_group_has_moved_on() {
    let reports = run(60, 2 * DAY, &|now, it| {
        (it.start, it.committed) = (now.min(1_000), Some(if now < HOUR { now.min(10) } else { now }));
    });
    let at = |hour: usize| (reports[hour * 60 - 1].state, reports[hour * 60 - 1].lost);
    assert_eq!([at(1), at(2), at(26)], [(Lost, 990), (Reading, 990), (Reading, 0)]);
}

#[test]
fn a_former_topic_and_a_consumer_without_commits_are_no_problem() {
    let moved = |now: i64, it: &mut Sample| {
        (it.committed, it.start, it.is_subscribed, it.has_members) = (Some(0), now / 2, false, now < HOUR);
    };
    assert_eq!(problems(2 * DAY, moved), []);
    let reports = run(60, HOUR, &|now, it| (it.committed, it.start) = (None, now / 2));
    assert!(reports[1..].iter().all(|it| (it.state, it.lost) == (Uncommitted, 0)));
}
