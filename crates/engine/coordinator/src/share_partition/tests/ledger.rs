//! Keeps a ledger of jobs beside the share partition, under workers that accept, release, reject, hang and crash, with redrives,
//! changes of leader and any mix of settings. Callers that are not members send their receipts late and repeatedly. Writes succeed at
//! once; `histories` lets them fail.
//!
//! Each job ends in exactly one outcome, none is delivered early or too old, keys stay in order, and the counts and the stored failed
//! jobs equal the ledger's.

mod callers;
mod failures;

use std::collections::BTreeMap;

use model::Millis;

use super::*;
use crate::share::{Edits, FailedJobs, combine};
use crate::share_partition::{ArchiveCause, Fate, RetryDelay, Tally, holder_id};
use crate::test_rng::TestRng;
use callers::{CALLER, Callers};

const WORKERS: [&str; 3] = ["a", "b", "c"];
const HOUR_MS: i64 = 3_600_000;
const LOCK_DURATION_MS: i64 = 5_000;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Stage {
    Open { not_before_ms: i64 },
    Held { worker: &'static str, until_ms: i64 },
    Ended,
}

#[derive(Debug)]
struct Job {
    key: Option<u64>,
    timestamp_ms: i64,
    deliveries: i16,
    stage: Stage,
    /// Whether it has ended without being accepted or deleted.
    has_failed: bool,
    is_redriven: bool,
    /// The number of the fetch that has last delivered it.
    last_fetch: u64,
}

struct Queue {
    rng: TestRng,
    config: SharePartitionConfig,
    partition: SharePartition,
    start: Instant,
    now_ms: i64,
    /// The first and last offsets of the batches, and whether they are markers.
    log: Vec<(i64, i64, bool)>,
    log_start: i64,
    /// Markers would count among the deleted and waiting records, so a run with them compares neither.
    has_markers: bool,
    jobs: BTreeMap<i64, Job>,
    stored: (Offset, Vec<StateBatch>),
    stored_failures: FailedJobs,
    /// The number of jobs that redrives have made available.
    redriven: u64,
    fetches: u64,
    callers: Callers,
    expected: Tally,
    shown: Tally,
}

impl Queue {
    fn new(seed: u64) -> Self {
        let mut rng = TestRng(seed);
        let mut maybe = || rng.below(2) == 0;
        let config = SharePartitionConfig {
            record_lock_duration_ms: LOCK_DURATION_MS,
            is_dead_lettering: maybe(),
            is_ordered_by_key: maybe(),
            retry_delay: maybe().then_some(RetryDelay { first_ms: 2_000, max_ms: 20_000 }),
            delivery_records_max: maybe().then_some(3),
            delivery_delay_ms: maybe().then_some(7_000),
            age_ms_max: maybe().then_some(60_000),
            delivery_count_limit: 2 + rng.below(4),
            record_locks_max: 5 + rng.below(40),
            is_renewing: true,
        };
        Self {
            has_markers: rng.below(2) == 0,
            partition: SharePartition::load(config.clone(), Offset(0), &[]).0,
            rng,
            config,
            start: Instant::now(),
            now_ms: 0,
            log: Vec::new(),
            log_start: 0,
            jobs: BTreeMap::new(),
            stored: (Offset(0), Vec::new()),
            stored_failures: FailedJobs::default(),
            redriven: 0,
            fetches: 0,
            callers: Callers::default(),
            expected: Tally::default(),
            shown: Tally::default(),
        }
    }

    fn now(&self) -> Instant {
        self.start + Duration::from_millis(self.now_ms.unsigned_abs())
    }

    fn log_end(&self) -> i64 {
        self.log.last().map_or(0, |batch| batch.1 + 1)
    }

    fn produce(&mut self) {
        let first = self.log_end();
        let last = first + self.rng.below(6);
        self.log.push((first, last, false));
        for offset in first..=last {
            let error_ms = [-HOUR_MS, HOUR_MS, -3_000].get(self.rng.below(40usize)).unwrap_or(&0);
            let timestamp_ms = self.now_ms + error_ms;
            let not_before_ms =
                self.config.delivery_delay_ms.map_or(0, |delay| timestamp_ms.min(self.now_ms) + delay);
            let key = (self.rng.below(4) > 0).then(|| self.rng.below(12));
            self.jobs.insert(
                offset,
                Job {
                    key,
                    timestamp_ms,
                    deliveries: 0,
                    stage: Stage::Open { not_before_ms },
                    has_failed: false,
                    is_redriven: false,
                    last_fetch: 0,
                },
            );
        }
        self.log.extend(self.has_markers.then_some((last + 1, last + 1, true)));
    }

    fn fetch(&mut self, worker: &'static str) {
        let records_max = self.config.delivery_records_max.unwrap_or(1 + self.rng.below(20));
        let Some(range) = self.partition.next_read(self.now(), records_max) else { return };
        assert!(range.end.0 - range.start.0 <= 2 * self.config.record_locks_max + 30, "{range:?} is read");
        let read = self.log.iter().filter(|(first, last, _)| *last >= range.start.0 && *first < range.end.0);
        let batches: Vec<_> = read.map(|batch| self.batch(*batch)).collect();
        let is_limited = self.config.delivery_records_max.is_some() || worker == CALLER;
        let mode = if is_limited { AcquireMode::RecordLimit } else { AcquireMode::BatchOptimized };
        let options = AcquireOptions { mode, records_max, batch_size: 500 };
        let fetched = Fetched { fetch_offset: range.start, batches: &batches };
        self.fetches += 1;
        let member_id = if worker == CALLER { holder_id(self.fetches) } else { Arc::from(worker) };
        let (acquired, expiry) = self.partition.acquire(self.now(), &member_id, &options, &fetched);
        self.apply(Vec::from_iter(expiry));
        let offsets: Vec<_> = acquired
            .iter()
            .flat_map(|it| (it.first_offset.0..=it.last_offset.0).zip(std::iter::repeat(it.delivery_count)))
            .collect();
        assert!(!is_limited || offsets.len() <= usize::try_from(records_max).unwrap());
        offsets.into_iter().for_each(|(offset, delivery)| self.deliver(worker, offset, delivery));
    }

    fn batch(&self, (first, last, is_marker): (i64, i64, bool)) -> FetchedBatch {
        let jobs = self.jobs.range(first..=last).map(|(offset, job)| (Offset(*offset), job));
        let ages = jobs.clone().map(|(offset, job)| (offset, (self.now_ms - job.timestamp_ms).max(0)));
        FetchedBatch {
            first_offset: Offset(first),
            last_offset: Offset(last),
            is_skipped: is_marker,
            keys: Some(jobs.map(|(offset, job)| (offset, job.key)).collect()),
            ages_ms: self.config.needs_ages().then(|| ages.collect()),
        }
    }

    fn deliver(&mut self, worker: &'static str, offset: i64, delivery: i16) {
        let job = &self.jobs[&offset];
        assert!(
            matches!(job.stage, Stage::Open { not_before_ms } if not_before_ms <= self.now_ms),
            "{offset} {job:?}"
        );
        assert!(!self.is_too_old(job), "{offset} {job:?}");
        assert_eq!(delivery, job.deliveries + 1, "{offset}");
        let is_before = |other: &Job| other.key == job.key && other.stage != Stage::Ended;
        let is_overtaking = job.key.is_some() && self.jobs.range(..offset).any(|(_, other)| is_before(other));
        assert!(!(self.config.is_ordered_by_key && is_overtaking), "{offset} overtakes a job of its key");
        let is_shared =
            job.key.is_some() && self.held(|_, _| true).iter().any(|other| self.jobs[other].key == job.key);
        assert!(
            !(self.config.is_ordered_by_key && is_shared),
            "another job with the key of {offset} is held"
        );
        if worker == CALLER {
            self.note_receipt(offset, delivery);
        }
        let job = self.jobs.get_mut(&offset).unwrap();
        job.last_fetch = self.fetches;
        job.deliveries = delivery;
        job.stage = Stage::Held { worker, until_ms: self.now_ms + LOCK_DURATION_MS };
    }

    fn is_too_old(&self, job: &Job) -> bool {
        !job.is_redriven && self.config.age_ms_max.is_some_and(|max| self.now_ms - job.timestamp_ms >= max)
    }

    fn held(&self, is_wanted: impl Fn(&str, i64) -> bool) -> Vec<i64> {
        let is_held =
            |job: &Job| matches!(job.stage, Stage::Held { worker, until_ms } if is_wanted(worker, until_ms));
        self.jobs.iter().filter(|(_, job)| is_held(job)).map(|(offset, _)| *offset).collect()
    }

    fn acknowledge(&mut self, worker: &str, offset: i64, kind: AcknowledgeType) {
        self.expect_outcome(offset, kind);
        let effects = self.partition.acknowledge(self.now(), worker, &[ack(offset, offset, kind)]).unwrap();
        self.apply(effects);
    }

    fn expect_outcome(&mut self, offset: i64, kind: AcknowledgeType) {
        match kind {
            AcknowledgeType::Accept => {
                self.jobs.get_mut(&offset).unwrap().stage = Stage::Ended;
                self.expected.accepted += 1;
            }
            AcknowledgeType::Reject => self.archive(offset),
            _ => self.fail(offset),
        }
    }

    fn fail(&mut self, offset: i64) {
        let job = self.jobs.get_mut(&offset).unwrap();
        let delay_ms =
            self.config.retry_delay.map_or(0, |it| (it.first_ms << (job.deliveries - 1)).min(it.max_ms));
        job.stage = Stage::Open { not_before_ms: self.now_ms + delay_ms };
        if job.deliveries == self.config.delivery_count_limit {
            self.archive(offset);
        }
    }

    fn archive(&mut self, offset: i64) {
        let job = self.jobs.get_mut(&offset).unwrap();
        job.stage = Stage::Ended;
        job.has_failed = true;
        *(if self.config.is_dead_lettering {
            &mut self.expected.dead_lettered
        } else {
            &mut self.expected.discarded
        }) += 1;
    }

    fn crash(&mut self, worker: &str) {
        self.held(|holder, _| holder == worker).into_iter().for_each(|offset| self.fail(offset));
        let effects = self.partition.release(self.now(), worker);
        self.apply(effects);
    }

    fn pass(&mut self, ms: i64) {
        self.now_ms += ms;
        for offset in self.held(|_, until_ms| until_ms <= self.now_ms) {
            self.expected.timed_out += 1;
            self.fail(offset);
        }
        let effects = self.partition.expire(self.now());
        self.apply(effects);
    }

    fn delete_records(&mut self) {
        self.log_start =
            (self.partition.start_offset().0 + self.rng.below(60)).clamp(self.log_start, self.log_end());
        for (_, job) in self.jobs.range_mut(..self.log_start).filter(|(_, job)| job.stage != Stage::Ended) {
            job.stage = Stage::Ended;
            self.expected.deleted += 1;
        }
        self.partition.log_start_moved(Offset(self.log_start));
        let write = self.partition.redrive_progress();
        self.apply(Vec::from_iter(write));
    }

    /// The deliveries that workers hold do not count.
    fn change_leader(&mut self) {
        for offset in self.held(|_, _| true) {
            let job = self.jobs.get_mut(&offset).unwrap();
            job.deliveries -= 1;
            job.stage = Stage::Open { not_before_ms: 0 };
        }
        let (partition, effects) = SharePartition::load(self.config.clone(), self.stored.0, &self.stored.1);
        self.partition = partition;
        self.callers.change_leader();
        self.stored_failures = FailedJobs::decode(&self.stored_failures.encode()).unwrap();
        self.partition.restore_redriven(&self.stored_failures.redriven);
        self.partition.restore_delays(self.now(), self.now(), &[]);
        self.partition.log_start_moved(Offset(self.log_start));
        self.apply(effects);
    }

    fn apply(&mut self, mut effects: Vec<Effect>) {
        while let Some(effect) = effects.pop() {
            effects.extend(match effect {
                Effect::Persist(write) => {
                    assert!(write.start_offset >= self.stored.0, "the stored start offset moves back");
                    let edits =
                        Edits { load_id: 1, sequence: 0, at: Millis(self.now_ms), list: write.edits.clone() };
                    self.stored_failures.apply(&Edits::decode(&edits.encode()).unwrap());
                    let batches = self.stored.1.iter().chain(&write.batches).copied();
                    self.stored = (write.start_offset, combine(batches, write.start_offset));
                    self.partition.written(&write, true)
                }
                Effect::DeadLetter(letter) => {
                    self.partition.dead_lettered(&letter, Offset(letter.last_offset.0 + 1))
                }
                Effect::Wake => continue,
            });
        }
        for outcome in self.partition.take_outcomes().collect::<Vec<_>>() {
            self.shown.add(&outcome);
            // The time of an expiry depends on the reads, so the ledger only checks that it is justified.
            if let Fate::DeadLettered(ArchiveCause::Expired) | Fate::Discarded(ArchiveCause::Expired) =
                outcome.fate
            {
                for offset in outcome.offsets {
                    let job = &self.jobs[&offset];
                    assert!(
                        matches!(job.stage, Stage::Open { .. }) && self.is_too_old(job),
                        "{offset} {job:?}"
                    );
                    self.archive(offset);
                    self.expected.expired += 1;
                }
            }
        }
    }

    fn check(&self) {
        self.partition.check();
        self.check_failures();
        assert_eq!(Tally { deleted_end: 0, ..self.shown }, self.expected);
        let status = self.partition.status(self.now());
        assert_eq!(status.in_flight, self.held(|_, _| true).len() as u64);
        let open = self.jobs.range(..status.end.0).filter(|(_, job)| matches!(job.stage, Stage::Open { .. }));
        assert!(self.has_markers || status.waiting + status.delayed == open.count() as u64, "{status:?}");
        assert!(self.stored.1.len() as i64 <= 4 * self.config.record_locks_max + 20, "{:?}", self.stored);
    }

    fn step(&mut self) {
        use AcknowledgeType::{Accept, Reject, Release};
        let worker = WORKERS[self.rng.below(WORKERS.len())];
        match self.rng.below(130) {
            0..12 => self.produce(),
            12..45 => self.fetch(worker),
            // A worker hangs on the jobs that it skips.
            45..80 => {
                for offset in self.held(|holder, _| holder == worker) {
                    if let Some(kind) =
                        [Accept, Accept, Accept, Accept, Release, Release, Reject].get(self.rng.below(8usize))
                    {
                        self.acknowledge(worker, offset, *kind);
                    }
                }
            }
            80..96 => {
                let ms = self.rng.below(2_500);
                self.pass(ms);
            }
            96 | 97 => self.crash(worker),
            98 => self.change_leader(),
            100..110 => self.fetch(CALLER),
            110..126 => self.send_receipts(),
            126..129 => self.redrive(),
            129 => self.change_leader(),
            _ if !self.has_markers => self.delete_records(),
            _ => {}
        }
    }
}

#[test]
fn every_job_has_one_outcome_and_the_counts_are_those_of_the_ledger() {
    let mut total = [0; 10];
    for seed in 1..=200 {
        println!("seed {seed}");
        let mut queue = Queue::new(seed);
        for _ in 0..500 {
            queue.step();
            queue.check();
        }
        // Far less than the hour by which some timestamps are wrong.
        let deadline_ms = queue.now_ms + HOUR_MS / 4;
        while queue.jobs.values().any(|job| job.stage != Stage::Ended) {
            assert!(queue.now_ms < deadline_ms, "jobs are left: {:?}", queue.partition);
            queue.fetch("a");
            queue
                .held(|worker, _| worker == "a")
                .into_iter()
                .for_each(|offset| queue.acknowledge("a", offset, AcknowledgeType::Accept));
            queue.pass(500);
            queue.check();
        }
        let Tally { accepted, dead_lettered, discarded, deleted, expired, timed_out, .. } = queue.shown;
        assert_eq!(accepted + dead_lettered + discarded + deleted, queue.jobs.len() as u64 + queue.redriven);
        let Callers { inherited, repeated, refused, .. } = queue.callers;
        total
            .iter_mut()
            .zip([
                accepted,
                dead_lettered,
                discarded,
                deleted,
                expired,
                timed_out,
                queue.redriven,
                inherited,
                repeated,
                refused,
            ])
            .for_each(|(sum, count)| *sum += count);
    }
    assert!(total.iter().all(|count| *count > 100), "the workload misses an outcome: {total:?}");
}
