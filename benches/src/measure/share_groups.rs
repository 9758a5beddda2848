//! Broker cost and delivery latency of share groups (KIP-932).

use std::time::Duration;

use super::produce::prepare;
use super::{Cost, ProducePlan, Target, cost_of};
use crate::admin::{self, Durability};
use crate::batch::BatchShape;
use crate::group::wait_for_coordinator;
use crate::load::share::{self, Schedule};
use crate::share_group::ShareMember;

const RECORDS_OF_BATCH: i32 = 500;

/// Lets `members` read and accept a cached partition whose batches have 500 records of 100 bytes.
///
/// # Errors
/// When the topic cannot be filled or a member is refused.
pub fn share_throughput(target: Target, topic: &str, members: usize, records: u64) -> anyhow::Result<Cost> {
    let fill = ProducePlan {
        topic: topic.to_owned(),
        partitions: 1,
        durability: Durability::PageCache,
        acks: 1,
        shape: BatchShape::of_records(RECORDS_OF_BATCH, 100),
        connections: 1,
        in_flight: 8,
        // Add spare batches, so that no member waits for the last records.
        requests: records / u64::from(RECORDS_OF_BATCH.unsigned_abs()) + 2 * members as u64,
    };
    prepare(target, topic, fill.partitions, fill.durability)?;
    fill.load(target, fill.requests).run()?;
    let members = join(target, topic, members)?;
    cost_of(target, || share::run(members, records, None))
}

/// Measures delivery latency while `members` wait for records that are produced one by one.
///
/// # Errors
/// When the topic cannot be made or a member is refused.
pub fn share_latency(
    target: Target,
    topic: &str,
    members: usize,
    records_per_second: u64,
    [warm_up, duration]: [Duration; 2],
) -> anyhow::Result<Cost> {
    prepare(target, topic, 1, Durability::PageCache)?;
    let members = join(target, topic, members)?;
    let schedule = Schedule::new(records_per_second, warm_up);
    let count = (records_per_second as f64 * (warm_up + duration).as_secs_f64()) as u64;
    let topic = topic.to_owned();
    cost_of(target, || {
        let producer = std::thread::spawn(move || schedule.produce(target.address, &topic, count));
        // The partition already holds one record.
        let report = share::run(members, count + 1, Some(schedule))?;
        producer.join().map_err(|_| anyhow::anyhow!("the producer panicked"))??;
        Ok(report)
    })
}

fn join(target: Target, topic: &str, members: usize) -> anyhow::Result<Vec<ShareMember>> {
    wait_for_coordinator(target.address)?;
    admin::alter_group(target.address, topic, "share.auto.offset.reset", "earliest")?;
    let members = (0..members as u128).map(|number| ShareMember::join(target.address, topic, number, topic));
    let mut members: Vec<_> = members.collect::<anyhow::Result<_>>()?;
    members.iter_mut().try_for_each(ShareMember::wait_for_assignment)?;
    Ok(members)
}
