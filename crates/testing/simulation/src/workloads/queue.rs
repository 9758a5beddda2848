//! A share group with a dead-letter topic, worked by members and by callers that are not members, while an operator redrives its failed
//! jobs. Every record is delivered unless it expires, and is accepted once or listed as failed. Keys stay in order, and each rejected record
//! has its letter.

mod callers;
mod progress;
mod redrives;

use std::collections::BTreeSet;
use std::rc::Rc;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::share::Acknowledgement::{Accept, Reject, Release};
use client::{ClientError, Reader, ReaderOptions, Record, ShareConsumer};
use futures_util::future::join_all;
use tracing::debug;

use super::groups::receive_all;
use super::records::{new_identity, write_and_read};
use super::{FinalCheck, Workload};
use crate::clients::{PRODUCE_VERSION, connect, new_batch, number, produce, produce_request, push};
use crate::history;
use crate::ledger::{Ledger, Policy};
use crate::plan::{Settings, settings};
use crate::random::{millis, one_in, pause, pick};
use crate::world::{DEAD_LETTERS, World, eventually};
use progress::{Position, Progress};

const GROUP: &str = "workers";

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let ledger = world.create_ledger("jobs", Policy::KeepAll, Settings::new()).await;
    world.create_topic(DEAD_LETTERS, 1, settings(&[("errors.deadletterqueue.group.enable", "true")])).await;
    ledger.records_per_key.set(3);
    let order = pick(&["none", "none", "key"]);
    let age_ms_max = pick(&["0", "0", "8000"]);
    let changes = settings(&[
        ("share.auto.offset.reset", "earliest"),
        ("ottla.share.order", order),
        ("ottla.share.retry.delay.ms", pick(&["0", "0", "200"])),
        ("ottla.share.delivery.max.records", pick(&["0", "0", "3"])),
        ("ottla.share.delivery.delay.ms", pick(&["0", "0", "1500"])),
        ("ottla.share.record.max.age.ms", age_ms_max),
        ("share.partition.max.record.locks", pick(&["100", "2000"])),
        ("errors.deadletterqueue.topic.name", DEAD_LETTERS),
        ("errors.deadletterqueue.copy.record.enable", "true"),
    ]);
    let changes = changes.into_iter().map(|(key, value)| (key, Change::Set, Some(value))).collect();
    let changes = [(Resource::new(ResourceKind::Group, GROUP), changes)];
    world.client().retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1).await;
    Box::pin(async move {
        let progress = Progress::default();
        let complete = async {
            write_and_read(&world, &ledger).await;
            if age_ms_max == "0" {
                receive_all(&ledger, GROUP, &progress.received).await;
            } else {
                eventually("expired jobs", async || check_expired(&world, &ledger, &progress).await).await;
            }
            eventually("outcomes", async || redrives::check_outcomes(&world, &ledger, &progress).await).await;
            if order == "key" {
                progress.check_key_order();
            }
            complete_last_job(&world, &ledger, &progress).await;
        };
        tokio::select! {
            _ = join_all([0, 1].map(|_| worker(&world, &ledger, &progress))) => {}
            () = callers::run(&world, &ledger, &progress) => {}
            () = redrives::run(&world, &ledger, &progress) => {}
            () = complete => {}
        }
        Box::pin(
            async move { eventually("dead letters", async || check_letters(&world, &progress).await).await },
        ) as FinalCheck
    })
}

/// Once the faults have ended, the acknowledgement of a new job must succeed.
async fn complete_last_job(world: &World, ledger: &Ledger, progress: &Progress) {
    let (client, first) = (world.client(), world.new_id());
    let is_completed = async || {
        if progress.jobs.borrow().range(first..).any(|(_, job)| job.is_accepted || job.is_rejected) {
            return Ok(());
        }
        let (id, mut batch) = (world.new_id(), new_batch(new_identity(&client).await, 0));
        // A broker whose clock is ahead would find the job expired. A timestamp in the future counts from when the job is read.
        ledger.send(0, id, push(&mut batch, id, id, false, -600_000));
        let request = produce_request(ledger.topic, 0, batch.build());
        client
            .retry(async |cluster| {
                produce(cluster, cluster.leader(ledger.topic, 0).await?, PRODUCE_VERSION, &request).await
            })
            .await;
        Err(format!("none of the jobs from {first} on is completed"))
    };
    eventually("a last job", is_completed).await;
}

async fn worker(world: &World, ledger: &Ledger, progress: &Progress) {
    loop {
        let cluster = connect(&world.plan.brokers, millis(3_000..=8_000));
        let mut member = ShareConsumer::join(cluster, GROUP, vec![ledger.topic.to_owned()]);
        let mut result = Ok(());
        while result.is_ok() && !(world.is_active() && one_in(60)) {
            result = Box::pin(work(world, &mut member, ledger, progress)).await;
        }
        debug!("a worker ends: {result:?}");
        if !one_in(3) {
            drop(member.close().await);
        }
        pause(100..=1_000).await;
    }
}

async fn work(
    world: &World,
    member: &mut ShareConsumer,
    ledger: &Ledger,
    progress: &Progress,
) -> Result<(), ClientError> {
    let mut acknowledged = Vec::new();
    for record in member.next(pick(&[5, 100])).await? {
        let id = progress.receive(ledger, &record);
        let kind = pick(&[Accept, Accept, Accept, Accept, Accept, Accept, Release, Reject]);
        progress.attempt(id, kind);
        member.acknowledge(&record.topic, record.partition, record.offset, kind);
        acknowledged.push((id, kind));
    }
    // At three jobs per delivery, slow workers would not finish the backlog in the time that is allowed after the faults.
    pause(if world.is_active() { 50..=400 } else { 5..=40 }).await;
    member.commit().await?;
    debug!("a worker has acknowledged {acknowledged:?}");
    acknowledged.into_iter().for_each(|(id, kind)| progress.confirm(id, kind));
    Ok(())
}

/// Returns the position and id of the job of each letter.
async fn letters(world: &World) -> Result<BTreeSet<(Position, Option<u64>)>, String> {
    let read = async {
        let cluster = world.client().cluster();
        let end = offsets::list(&cluster, &[Wanted::new(DEAD_LETTERS, 0, OffsetSpec::Latest)], false)
            .await?
            .remove(0)
            .1?
            .offset;
        let (mut reader, mut letters) = (Reader::new(cluster, ReaderOptions::default()), BTreeSet::new());
        reader.add(DEAD_LETTERS, 0, 0, Some(end));
        while !reader.is_done() {
            for letter in reader.next().await? {
                let position = (header(&letter, "partition"), header(&letter, "offset"));
                let id =
                    letter.headers.iter().find(|(name, _)| *name == "id").and_then(|(_, id)| id.as_deref());
                letters.insert((position, id.map(number)));
            }
        }
        Ok::<_, ClientError>(letters)
    };
    read.await.map_err(|error| error.to_string())
}

/// A job that no worker has received must have a letter. The log must explain one that is missing or names no job.
async fn check_expired(world: &World, ledger: &Ledger, progress: &Progress) -> Result<(), String> {
    let letters = letters(world).await?;
    let lettered: BTreeSet<u64> = letters.iter().filter_map(|(_, id)| *id).collect();
    let received = progress.received.borrow();
    let missing: Vec<u64> =
        ledger.placed_ids().difference(&received).copied().filter(|id| !lettered.contains(id)).collect();
    let dropped_in = |line: &String| {
        let offset = |name| history::field(line, name).parse::<usize>().unwrap();
        offset("last") + 1 - offset("first")
    };
    let dropped: usize = history::lines_with("failed to write dead letters").iter().map(dropped_in).sum();
    let is_copy_failing = !history::lines_with("failed to copy records to a dead-letter queue").is_empty();
    let uncopied = letters.iter().filter(|(_, id)| id.is_none() && is_copy_failing).count();
    if missing.len() > dropped + uncopied {
        Err(format!("the jobs {missing:?} were not received, and have no letter"))
    } else {
        Ok(())
    }
}

async fn check_letters(world: &World, progress: &Progress) -> Result<(), String> {
    let letters = letters(world).await?;
    // Letters are dropped if their topic is unavailable for long, and have no key if the record cannot be read.
    let dropped = history::lines_with("failed to write dead letters");
    let uncopied = history::lines_with("failed to copy records to a dead-letter queue");
    for (id, job) in progress.jobs.borrow().iter().filter(|(_, job)| job.is_rejected) {
        let position = &job.position;
        let offset_in = |line: &str, name| history::field(line, name).parse::<i64>().unwrap();
        let is_of_partition =
            |line: &&String| history::field(line, "partition") == format!("jobs-{}", position.0);
        let may_be_dropped = dropped
            .iter()
            .filter(is_of_partition)
            .any(|line| (offset_in(line, "first")..=offset_in(line, "last")).contains(&position.1));
        let may_lack_key =
            uncopied.iter().filter(is_of_partition).any(|line| offset_in(line, "offset") <= position.1);
        let has_letter =
            letters.contains(&(*position, Some(*id))) || may_lack_key && letters.contains(&(*position, None));
        if !has_letter && !may_be_dropped {
            return Err(format!("job {id} at {position:?} was rejected, and has no letter"));
        }
    }
    Ok(())
}

fn header(letter: &Record, field: &str) -> i64 {
    let name = format!("__dlq.errors.{field}");
    let value = letter.headers.iter().find(|(key, _)| *key == name).and_then(|(_, value)| value.as_deref());
    let number = value.and_then(|value| str::from_utf8(value).ok()?.parse().ok());
    number.unwrap_or_else(|| panic!("a dead letter has {value:?} for {name}"))
}
