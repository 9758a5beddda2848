//! Drills for the alerts about share groups.

use std::cell::Cell;
use std::time::Duration;

use client::ShareConsumer;
use client::admin::configs::ResourceKind::{Group, Topic};
use client::share::Acknowledgement::{self, Accept, Reject, Release};
use findings::checks::*;
use tokio::time::sleep;

use super::{Drill, beside};
use crate::clients::connect;

const GROUP: &str = "workers";

/// Answers each job with `verdict`, or not at all. Never returns.
async fn work(verdict: &Cell<Option<Acknowledgement>>) {
    let mut worker =
        ShareConsumer::join(connect(&[1], Duration::from_secs(30)), GROUP, vec!["jobs".to_owned()]);
    loop {
        for job in Box::pin(worker.next(200)).await.unwrap() {
            verdict
                .get()
                .into_iter()
                .for_each(|it| worker.acknowledge(&job.topic, job.partition, job.offset, it));
        }
        worker.commit().await.unwrap();
        sleep(Duration::from_secs(2)).await;
    }
}

async fn start(drill: &Drill, settings: &[(&str, &str)]) {
    drill.start(&[]).await;
    drill.create("jobs", &[1], &[]).await;
    drill.write("jobs", 1).await;
    drill.stay_quiet(1).await;
    drill.set(Group, GROUP, &[settings, &[("share.auto.offset.reset", "earliest")]].concat()).await;
}

pub(super) async fn dead_letters(drill: &Drill) {
    start(drill, &[("errors.deadletterqueue.topic.name", "dlq.jobs"), ("ottla.share.failed.hold.ms", "0")])
        .await;
    drill.create("dlq.jobs", &[1], &[]).await;
    beside(work(&Cell::new(Some(Reject))), drill.fire(7, &[DEAD_LETTER_TOPIC, DEAD_LETTERS_DROPPED], &[]))
        .await;
    drill.set(Topic, "dlq.jobs", &[("errors.deadletterqueue.group.enable", "true")]).await;
    drill.clear(5).await;
}

pub(super) async fn failing_jobs(drill: &Drill) {
    start(drill, &[("share.partition.max.record.locks", "100")]).await;
    let verdict = Cell::new(None);
    let script = async {
        drill.fire(4, &[JOB_LOCKS_EXPIRE, JOBS_DISCARDED], &[]).await;
        drill.expect_finding(JOB_LOCKS_EXPIRE, "was held by client").await;
        drill.expect_finding(JOBS_DISCARDED, "has 1 failed job in jobs-0").await;
        drill.keep_firing(61, &[JOBS_DISCARDED]).await;
        drill.set(Group, GROUP, &[("ottla.share.failed.hold.ms", "0")]).await;
        drill.clear(2).await;

        verdict.set(Some(Release));
        drill.set(Group, GROUP, &[("ottla.share.retry.delay.ms", "3600000")]).await;
        drill.write("jobs", 101).await;
        drill.fire(8, &[QUEUE_WINDOW_FULL], &[]).await;
        drill.expect_finding(QUEUE_WINDOW_FULL, "(100) is at offset 1").await;
        verdict.set(Some(Accept));
        drill.set(Group, GROUP, &[("ottla.share.retry.delay.ms", "0")]).await;
        drill.clear(2).await;
    };
    beside(work(&verdict), script).await;
}

pub(super) async fn backlogs(drill: &Drill) {
    start(
        drill,
        &[("ottla.share.delivery.delay.ms", "2400000"), ("share.partition.max.record.locks", "100")],
    )
    .await;
    let verdict = Cell::new(Some(Accept));
    drill.write("jobs", 150).await;
    beside(work(&verdict), drill.stay_quiet(45)).await;

    drill.set(Group, GROUP, &[("ottla.share.delivery.delay.ms", "0")]).await;
    drill.write("jobs", 3).await;
    drill.fire(30, &[GROUP_STALLED], &[]).await;
    beside(work(&verdict), drill.clear(3)).await;
}
