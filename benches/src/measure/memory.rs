//! Resident memory of a broker after traffic, and CPU time of an idle one.

use std::time::Duration;

use super::{FetchPlan, ProducePlan, Target, fetch, produce};
use crate::admin::{self, Durability, Topic};
use crate::batch::BatchShape;
use crate::proc_stat::{self, Memory};
use crate::server::{Broker, System};

/// A broker is idle when it has used less than `IDLE_CPU` in `IDLE_SPAN`; waiting for that ends after `SETTLE_MAX`.
const IDLE_SPAN: Duration = Duration::from_secs(1);
const IDLE_CPU: Duration = Duration::from_millis(100);
const SETTLE_MAX: Duration = Duration::from_secs(60);
/// Partitions of one topic: Apache Kafka refuses 10,000 in one request.
const PARTITIONS_PER_TOPIC: i32 = 2_000;
/// Bytes that a broker receives with fsync, and again as many that it receives and serves, before its memory is read.
const TRAFFIC_BYTES: u64 = 128 << 20;

#[derive(Clone, Copy, Debug)]
pub struct MemoryReport {
    pub after_traffic: Memory,
    pub with_partitions: Memory,
}

/// Measures a new broker after it has served producers and a consumer, and again with `partitions` more, empty partitions.
///
/// # Errors
/// The broker does not start, a load fails, or the partitions are refused.
pub fn memory(system: System, partitions: i32) -> anyhow::Result<MemoryReport> {
    let broker = Broker::start(system)?;
    let target = Target { address: broker.address(), pid: broker.pid(), peer: crate::load::Peer::Kafka };
    send_traffic(target)?;
    settle(broker.pid())?;
    let after_traffic = proc_stat::memory(broker.pid())?;
    create_idle_partitions(target, partitions)?;
    settle(broker.pid())?;
    Ok(MemoryReport { after_traffic, with_partitions: proc_stat::memory(broker.pid())? })
}

fn send_traffic(target: Target) -> anyhow::Result<()> {
    let shape = BatchShape { record_bytes: 1024, batch_bytes: 16 << 10 };
    let produced = ProducePlan {
        topic: "produced".to_owned(),
        partitions: 6,
        durability: Durability::Flushed,
        acks: -1,
        shape,
        connections: 6,
        in_flight: 5,
        requests: TRAFFIC_BYTES / shape.batch_bytes as u64,
    };
    produce(target, &produced)?;
    let fetched = FetchPlan {
        topic: "fetched".to_owned(),
        shape,
        log_bytes: TRAFFIC_BYTES,
        fetch_bytes: 1 << 20,
        connections: 1,
        bytes: TRAFFIC_BYTES,
    };
    fetch(target, &fetched).map(drop)
}

/// Returns the share of a CPU core that a new, idle broker uses during `span`.
///
/// # Errors
/// The broker does not start.
pub fn idle(system: System, span: Duration) -> anyhow::Result<f64> {
    let broker = Broker::start(system)?;
    settle(broker.pid())?;
    let before = proc_stat::cpu_time(broker.pid())?;
    std::thread::sleep(span);
    Ok(proc_stat::cpu_time(broker.pid())?.saturating_sub(before).div_duration_f64(span))
}

/// Waits until the broker has finished the background work that follows a start or a request.
pub(crate) fn settle(pid: u32) -> anyhow::Result<()> {
    for _ in 0..SETTLE_MAX.as_secs() / IDLE_SPAN.as_secs() {
        let before = proc_stat::cpu_time(pid)?;
        std::thread::sleep(IDLE_SPAN);
        if proc_stat::cpu_time(pid)?.saturating_sub(before) < IDLE_CPU {
            break;
        }
    }
    Ok(())
}

/// Creates `partitions` partitions in topics named `idle-…`, and returns the topics.
///
/// # Errors
/// When the broker refuses them.
pub fn create_idle_partitions(target: Target, partitions: i32) -> anyhow::Result<Vec<Topic>> {
    let mut topics = Vec::new();
    let mut left = partitions;
    while left > 0 {
        let partitions = left.min(PARTITIONS_PER_TOPIC);
        let topic = Topic::new(&format!("idle-{left}"), partitions, Durability::PageCache);
        admin::create_topic(target.address, &topic)?;
        topics.push(topic);
        left -= partitions;
    }
    Ok(topics)
}
