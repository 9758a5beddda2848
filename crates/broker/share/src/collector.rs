//! Share groups on the partitions that this broker leads.

use std::collections::BTreeMap;
use std::sync::Arc;

use groups::readable_offsets;
use metric_catalog::Collector;
use metric_catalog::catalog;
use metric_catalog::families::Families;
use timebase::Now;
use tokio::time::Instant;

use crate::share_partitions::Problem;
use crate::{Share, health, jobs};

#[derive(Debug)]
pub(crate) struct ShareCollector(pub(crate) Arc<Share>);

impl Collector for ShareCollector {
    fn collect(&mut self, _: Now, families: &mut Families) {
        if families.has_details() {
            collect_partitions(&self.0, families);
            collect_unfinished_jobs(&self.0, families);
            collect_accounts(&self.0, families);
            collect_failed_jobs(&self.0, families);
            collect_dead_letters(&self.0, families);
        }
    }
}

fn collect_partitions(service: &Share, families: &mut Families) {
    let shares = &service.partitions;
    let (sessions, partitions) = shares.session_counts();
    families.set(catalog::SHARE_SESSIONS, &[], sessions);
    families.set(catalog::SHARE_SESSION_PARTITIONS, &[], partitions);
    for (kind, records) in shares.acknowledgements.iter() {
        families.set(catalog::SHARE_ACKNOWLEDGEMENTS, &[kind], records);
    }
    for (group, partitions) in shares.groups() {
        let (mut in_flight, mut acquired) = (0, 0);
        for partition in partitions {
            let partition_counts = partition.in_flight();
            in_flight += partition_counts.0;
            acquired += partition_counts.1;
            let id = partition.partition.id();
            let labels = [&*group.id, &*id.topic, &*id.partition.to_string()];
            families.set(catalog::SHARE_IN_FLIGHT, &labels, partition_counts.0);
        }
        families.set(catalog::SHARE_IN_FLIGHT, &[&group.id], in_flight);
        families.set(catalog::SHARE_ACQUIRED, &[&group.id], acquired);
        let counters = &group.counters;
        families.set(catalog::SHARE_LOCK_TIMEOUTS, &[&group.id], counters.timed_out.get());
        for (outcome, counter) in [
            ("delivered", &counters.acquired),
            ("redelivered", &counters.redelivered),
            ("acknowledged", &counters.acknowledged),
            ("archived", &counters.archived),
        ] {
            families.set(catalog::SHARE_RECORDS, &[&group.id, outcome], counter.get());
        }
    }
}

fn collect_unfinished_jobs(service: &Share, families: &mut Families) {
    for (group, partitions) in service.partitions.groups() {
        let mut sums = BTreeMap::<_, u64>::new();
        for open in &partitions {
            let Some((window, log)) =
                open.window_status(Instant::now()).zip(readable_offsets(&open.partition))
            else {
                continue;
            };
            for (state, count) in jobs::unfinished(&window, &log, None).named() {
                *sums.entry((&*open.partition.id().topic, state)).or_default() += count;
            }
        }
        for ((topic, state), count) in sums {
            families.set(catalog::SHARE_JOBS, &[&group.id, topic, state], count);
        }
    }
}

fn collect_accounts(service: &Share, families: &mut Families) {
    let statements = health::statements(service);
    let mut sums = BTreeMap::<_, u64>::new();
    for statement in &statements {
        let (group, topic) = (&*statement.key.group_id, &*statement.topic);
        for (outcome, count) in statement.counts.named() {
            *sums.entry([group, topic, outcome]).or_default() += count;
        }
        for problem in &statement.problems {
            let partition = &*statement.key.partition.to_string();
            match problem {
                Problem::FailedJobs { last_offset, .. } => {
                    families.set(catalog::SHARE_LAST_DISCARDED, &[group, topic, partition], *last_offset);
                }
                Problem::LocksExpire { worker } => {
                    families.set(catalog::SHARE_LOCKS_EXPIRE, &[group, topic, partition, worker], true);
                }
                Problem::WindowFull(blockage) => {
                    families.set(catalog::SHARE_WINDOW_HELD, &[group, topic, partition], blockage.offset.0);
                }
            }
        }
    }
    for (labels, count) in sums {
        families.set(catalog::SHARE_JOB_OUTCOMES, &labels, count);
    }
}

fn collect_failed_jobs(service: &Share, families: &mut Families) {
    let image = service.node.image();
    let mut sums = BTreeMap::<_, u64>::new();
    for report in service.partitions.survey.reports(&image, service.node.node_id) {
        let Some(topic) = image.topic_by_id(report.partition().0) else { continue };
        *sums.entry((report.group_id, &*topic.name)).or_default() += report.counts.waiting;
    }
    for ((group, topic), count) in sums {
        families.set(catalog::SHARE_FAILED_JOBS, &[&group, topic], count);
    }
}

fn collect_dead_letters(service: &Share, families: &mut Families) {
    for status in service.dead_letters.status() {
        let labels = [&*status.group_id];
        families.set(catalog::DEAD_LETTERS, &labels, status.written);
        families.set(catalog::DEAD_LETTER_REQUESTS, &labels, status.produce_requests);
        families.set(catalog::DEAD_LETTER_FAILURES, &labels, status.failed_produce_requests);
        families.set(catalog::DEAD_LETTERS_DROPPED, &labels, status.dropped);
        families.set(catalog::DEAD_LETTERS_MISCONFIGURED, &labels, status.problem.is_some());
        if let Some(age) = status.since_last_drop {
            families.set(catalog::DEAD_LETTER_DROP_AGE, &labels, age.as_secs_f64());
        }
    }
}
