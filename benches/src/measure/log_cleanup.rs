//! Compaction and retention. Their start and end are inferred from the broker process's I/O volume.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};

use super::{Span, Target, create_idle_partitions, paced};
use crate::admin::{self, Durability, Topic};
use crate::batch::{self, BatchShape};
use crate::clock;
use crate::connection::{Connection, read_i16};
use crate::frame;
use crate::load::Peer;
use crate::load::paced::PacedLoad;
use crate::proc_stat;
use crate::server::{Broker, System, ensure_disk_holds};

const TOPIC: &str = "compacted";
const BATCH_RECORDS: i32 = 62;
const RECORD_BYTES: usize = 1024;
const KEYS: u64 = 100_000;
const IN_FLIGHT: usize = 8;
const COMPACTION: &[&str] =
    &["log.cleaner.threads=1", "log.cleaner.backoff.ms=500", "log.cleaner.dedupe.buffer.size=134217728"];
const POLL: Duration = Duration::from_millis(10);
/// Minimum I/O per poll that counts as activity. An idle broker, or one serving a few requests, stays below
/// it.
const ACTIVE_BYTES: u64 = 256 << 10;
/// The work is considered finished after this long without activity.
const QUIET: Duration = Duration::from_secs(3);
const LIMIT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, Debug)]
pub struct CompactionReport {
    /// Throughput, based on the size of the compacted log.
    pub mib_per_second: f64,
    pub cpu_seconds_per_gib: f64,
}

/// Compacts a log of `log_bytes`, 1 KiB records with 100,000 keys, with one thread and 128 MiB.
///
/// # Errors
/// When the broker refuses, or does not compact.
pub fn compaction(system: System, log_bytes: u64) -> anyhow::Result<CompactionReport> {
    let broker = Broker::start_with(system, COMPACTION)?;
    fill(broker.address(), log_bytes, KEYS)?;
    let cpu_before = proc_stat::cpu_time(broker.pid())?;
    let mut activity = Activity::new(broker.pid())?;
    admin::alter_topic(broker.address(), TOPIC, "cleanup.policy", "compact")?;
    let started = activity.wait_for_begin()?;
    let ended = activity.wait_for_end()?;
    let cpu = proc_stat::cpu_time(broker.pid())?.saturating_sub(cpu_before);
    let mib = log_bytes as f64 / f64::from(1 << 20);
    Ok(CompactionReport {
        mib_per_second: mib / (ended - started).as_secs_f64(),
        cpu_seconds_per_gib: cpu.as_secs_f64() * 1024.0 / mib,
    })
}

/// Produce p99 latency in microseconds, without and with background work on the broker.
#[derive(Clone, Copy, Debug)]
pub struct DisturbanceReport {
    pub alone: f64,
    pub beside: f64,
}

/// Sends 10,000 single-record requests per second with acks=1 over 16 connections, before and during a
/// compaction.
///
/// # Errors
/// When the broker refuses, or the compaction ends before the load.
pub fn produce_beside_compaction(
    system: System,
    log_bytes: u64,
    span: Span,
) -> anyhow::Result<DisturbanceReport> {
    let broker = Broker::start_with(system, COMPACTION)?;
    let target = Target { address: broker.address(), pid: broker.pid(), peer: Peer::Kafka };
    // Use unique keys, so that compaction rewrites everything and takes longer.
    fill(broker.address(), log_bytes, u64::MAX)?;
    let load = |topic: &str| PacedLoad {
        address: target.address,
        peer: target.peer,
        topic: topic.to_owned(),
        partitions: 16,
        acks: 1,
        shape: BatchShape::single(RECORD_BYTES),
        connections: 16,
        requests_per_second: 10_000,
        duration: span.duration,
        warm_up: span.warm_up,
    };
    // This run also warms up Apache Kafka.
    paced(target, &load("before"), Durability::PageCache)?;
    let alone = paced(target, &load("alone"), Durability::PageCache)?.latency_micros(99.0);
    let mut activity = Activity::new(broker.pid())?;
    admin::alter_topic(broker.address(), TOPIC, "cleanup.policy", "compact")?;
    activity.wait_for_begin()?;
    let beside = paced(target, &load("beside"), Durability::PageCache)?.latency_micros(99.0);
    activity.poll_activity()?;
    std::thread::sleep(POLL);
    ensure!(activity.poll_activity()?, "the compaction ended before the load did: give it a larger log");
    Ok(DisturbanceReport { alone, beside })
}

/// Produces keyed records: `log_bytes` in closed segments, followed by half a segment.
fn fill(address: SocketAddr, log_bytes: u64, keys: u64) -> anyhow::Result<()> {
    ensure_disk_holds(2 * log_bytes)?;
    let segment_bytes = (log_bytes / 8).clamp(1 << 20, 128 << 20);
    let end = log_bytes + segment_bytes / 2;
    let mut topic = Topic::new(TOPIC, 1, Durability::PageCache);
    topic.configs.push(("segment.bytes", segment_bytes.to_string()));
    topic.configs.push(("min.cleanable.dirty.ratio", "0.01".to_owned()));
    admin::create_topic(address, &topic)?;
    let mut connection = Connection::open(address)?;
    // The first batch is retried until the partition has a leader.
    let error_at = frame::produce_error_at(TOPIC)?;
    let mut sent = 0;
    let mut unanswered = VecDeque::new();
    let mut key = 0;
    let mut started = false;
    while sent < end {
        let batch = batch::keyed(key, BATCH_RECORDS, RECORD_BYTES, clock::unix_ms());
        let frame = frame::produce(TOPIC, 1, &batch.bytes)?;
        connection.send(&frame.bytes)?;
        if !started {
            if read_i16(connection.receive()?, error_at) == 0 {
                started = true;
            } else {
                std::thread::sleep(POLL);
            }
            continue;
        }
        key = (key + BATCH_RECORDS.unsigned_abs() as u64) % keys;
        sent += batch.bytes.len() as u64;
        unanswered.push_back(());
        while unanswered.len() >= IN_FLIGHT || (sent >= end && !unanswered.is_empty()) {
            let code = read_i16(connection.receive()?, error_at);
            ensure!(code == 0, "produce failed with error {code}");
            unanswered.pop_front();
        }
    }
    Ok(())
}

/// Tracks a process's I/O activity.
struct Activity {
    pid: u32,
    bytes: u64,
}

impl Activity {
    fn new(pid: u32) -> anyhow::Result<Self> {
        Ok(Self { pid, bytes: proc_stat::read_and_written(pid)? })
    }

    /// Returns whether there was activity since the last call.
    fn poll_activity(&mut self) -> anyhow::Result<bool> {
        let before = std::mem::replace(&mut self.bytes, proc_stat::read_and_written(self.pid)?);
        Ok(self.bytes.saturating_sub(before) >= ACTIVE_BYTES)
    }

    fn wait_for_begin(&mut self) -> anyhow::Result<Instant> {
        let asked = clock::now();
        loop {
            let looked = clock::now();
            if self.poll_activity()? {
                return Ok(looked);
            }
            ensure!(asked.elapsed() < LIMIT, "compaction did not start");
            std::thread::sleep(POLL);
        }
    }

    /// Waits until the activity ends and returns the time at which it was last seen.
    fn wait_for_end(&mut self) -> anyhow::Result<Instant> {
        let began = clock::now();
        let mut last = began;
        while last.elapsed() < QUIET {
            std::thread::sleep(POLL);
            if self.poll_activity()? {
                last = clock::now();
            }
            ensure!(began.elapsed() < LIMIT, "compaction did not finish");
        }
        Ok(last)
    }
}

/// Number of retention passes measured, at one per second.
const PASSES: u32 = 10;

/// Returns the CPU time of one retention pass over `partitions` single-record partitions: the difference
/// between a broker that checks every second and one that does not check.
///
/// # Errors
/// When the broker refuses the partitions.
pub fn retention_pass(system: System, partitions: i32) -> anyhow::Result<Duration> {
    let often = cpu_of_passes(system, partitions, "log.retention.check.interval.ms=1000")?;
    let never = cpu_of_passes(system, partitions, "log.retention.check.interval.ms=3600000")?;
    Ok(often.saturating_sub(never) / PASSES)
}

fn cpu_of_passes(system: System, partitions: i32, interval: &str) -> anyhow::Result<Duration> {
    let broker = Broker::start_with(system, &[interval, "log.initial.task.delay.ms=1000"])?;
    let target = Target { address: broker.address(), pid: broker.pid(), peer: Peer::Kafka };
    let topics = create_idle_partitions(target, partitions)?;
    let mut connection = Connection::open(broker.address()).context("connecting")?;
    for topic in &topics {
        for partition in 0..topic.partitions {
            admin::produce_one(&mut connection, &topic.name, partition, 1)?;
        }
    }
    // Wait for the background work that follows this load.
    std::thread::sleep(Duration::from_secs(10));
    let before = proc_stat::cpu_time(broker.pid())?;
    std::thread::sleep(Duration::from_secs(1) * PASSES);
    Ok(proc_stat::cpu_time(broker.pid())?.saturating_sub(before))
}
