//! End-to-end latency, from a record's scheduled send time until a consumer receives it.
//!
//! One thread sends batches on schedule to the partitions in turn, and each partition has a long-polling
//! consumer. A partition's batches arrive in order, so both sides can compute when its n-th batch was due,
//! and the records need not carry a timestamp for it.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::ensure;

use super::paced::{set_timer_slack, sleep_until};
use super::{Report, join, latencies, record};
use crate::batch::{Batch, BatchShape};
use crate::clock;
use crate::connection::{Connection, read_i16, read_i32};
use crate::frame::{self, FetchHead};

/// An end-to-end load. Each partition must already hold one record.
#[derive(Clone, Debug)]
pub struct EndToEndLoad {
    pub topic: String,
    /// The leader of each partition.
    pub leaders: Vec<SocketAddr>,
    pub shape: BatchShape,
    pub batches_per_second: u64,
    pub duration: Duration,
    /// Batches that were due earlier than this are not counted.
    pub warm_up: Duration,
}

impl EndToEndLoad {
    /// # Errors
    /// When a connection breaks or a broker answers with an error.
    pub fn run(&self) -> anyhow::Result<Report> {
        let batch = self.shape.build(clock::unix_ms());
        let interval = Duration::from_nanos(1_000_000_000 / self.batches_per_second);
        let rounds = ((self.warm_up + self.duration).as_secs_f64() * self.batches_per_second as f64) as u64
            / self.leaders.len() as u64;
        let started = clock::now() + Duration::from_millis(200);
        let round = interval * u32::try_from(self.leaders.len())?;
        let mut threads = Vec::new();
        let mut senders = Vec::new();
        for (partition, leader) in (0..).zip(&self.leaders) {
            let consumer = Consumer {
                connection: Connection::open(*leader)?,
                topic: self.topic.clone(),
                partition,
                batch: batch.clone(),
                first_due: started + interval * u32::try_from(partition)?,
                interval: round,
                count_from: started + self.warm_up,
            };
            threads.push(std::thread::spawn(move || consumer.run(rounds)));
            let connection = Connection::open(*leader)?;
            senders.push(connection.sender()?);
            let error_at = frame::produce_error_at(&self.topic)?;
            threads.push(std::thread::spawn(move || receive_responses(connection, rounds, error_at)));
        }
        self.send(&mut senders, &batch, started, rounds)?;
        let report = join(threads)?;
        Ok(Report { elapsed: self.duration, ..report })
    }

    fn send(
        &self,
        senders: &mut [Connection],
        batch: &Batch,
        started: Instant,
        rounds: u64,
    ) -> anyhow::Result<()> {
        let mut frame = frame::produce(&self.topic, -1, &batch.bytes)?;
        let interval = Duration::from_nanos(1_000_000_000 / self.batches_per_second);
        set_timer_slack();
        let mut due = started;
        for _ in 0..rounds {
            for (partition, sender) in (0..).zip(senders.iter_mut()) {
                sleep_until(due);
                frame.set_partition(partition);
                sender.send(&frame.bytes)?;
                due += interval;
            }
        }
        Ok(())
    }
}

pub(super) fn receive_responses(
    mut connection: Connection,
    count: u64,
    error_at: usize,
) -> anyhow::Result<Report> {
    for _ in 0..count {
        let code = read_i16(connection.receive()?, error_at);
        ensure!(code == 0, "produce failed with error {code}");
    }
    Ok(Report { requests: 0, bytes: 0, elapsed: Duration::ZERO, latencies: latencies()? })
}

struct Consumer {
    connection: Connection,
    topic: String,
    partition: i32,
    batch: Batch,
    first_due: Instant,
    /// The interval between two batches for this partition.
    interval: Duration,
    count_from: Instant,
}

impl Consumer {
    fn run(mut self, batches: u64) -> anyhow::Result<Report> {
        let mut frame = frame::fetch(&self.topic, 1, 1 << 20)?;
        frame.set_partition(self.partition);
        let at = FetchHead::new(&self.topic)?;
        let mut report = Report { requests: 0, bytes: 0, elapsed: Duration::ZERO, latencies: latencies()? };
        let mut received = 0;
        while received < batches {
            // Offset 0 is the record that proved the topic usable.
            frame.set_fetch_offset(1 + received as i64 * i64::from(self.batch.records));
            self.connection.send(&frame.bytes)?;
            let response = self.connection.receive()?;
            let now = clock::now();
            let code = read_i16(response, at.partition_error_at);
            ensure!(code == 0, "fetch failed with error {code}");
            let records_len = usize::try_from(read_i32(response, at.records_len_at)).unwrap_or(0);
            for _ in 0..records_len / self.batch.bytes.len() {
                let due = self.first_due + self.interval * u32::try_from(received)?;
                received += 1;
                if due >= self.count_from {
                    record(&mut report.latencies, now.saturating_duration_since(due));
                    report.requests += 1;
                    report.bytes += self.batch.bytes.len() as u64;
                }
            }
        }
        Ok(report)
    }
}
