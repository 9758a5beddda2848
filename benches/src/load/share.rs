//! Members of a share group read one partition together.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::ensure;

use super::paced::{set_timer_slack, sleep_until};
use super::{Report, join, latencies, record};
use crate::batch::BatchShape;
use crate::clock;
use crate::connection::{Connection, read_i16};
use crate::frame;
use crate::share_group::ShareMember;

/// A schedule for producing single records.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    /// The offset of the first record.
    first_offset: i64,
    first_due: Instant,
    interval: Duration,
    /// Records scheduled before this time are not counted.
    count_from: Instant,
}

impl Schedule {
    /// Returns a schedule that starts now and excludes the first `warm_up` from the results. The partition
    /// must already hold one record.
    #[must_use]
    pub fn new(records_per_second: u64, warm_up: Duration) -> Self {
        let first_due = clock::now() + Duration::from_millis(100);
        let interval = Duration::from_nanos(1_000_000_000 / records_per_second);
        Self { first_offset: 1, first_due, interval, count_from: first_due + warm_up }
    }

    fn due(&self, offset: i64) -> Option<Instant> {
        let number = u32::try_from(offset - self.first_offset).ok()?;
        Some(self.first_due + self.interval * number).filter(|due| *due >= self.count_from)
    }

    /// Produces `count` records of 100 bytes, with acks=1.
    ///
    /// # Errors
    /// When the connection breaks or the partition answers with an error.
    pub fn produce(&self, address: SocketAddr, topic: &str, count: u64) -> anyhow::Result<()> {
        let batch = BatchShape::single(100).build(clock::unix_ms());
        let frame = frame::produce(topic, 1, &batch.bytes)?;
        let error_at = frame::produce_error_at(topic)?;
        let connection = Connection::open(address)?;
        let mut sender = connection.sender()?;
        let answers = std::thread::spawn(move || receive_responses(connection, count, error_at));
        set_timer_slack();
        let mut due = self.first_due;
        for _ in 0..count {
            sleep_until(due);
            sender.send(&frame.bytes)?;
            due += self.interval;
        }
        join(vec![answers])?;
        Ok(())
    }
}

/// Lets `members` read and accept `records` records in total. The report counts records as requests. Its
/// latencies run from a record's time in `schedule` until a member receives it.
///
/// # Errors
/// When a connection breaks or a broker answers with an error.
pub fn run(members: Vec<ShareMember>, records: u64, schedule: Option<Schedule>) -> anyhow::Result<Report> {
    let delivered = Arc::new(AtomicU64::new(0));
    let started = clock::now();
    let threads = members.into_iter().map(|member| {
        let delivered = Arc::clone(&delivered);
        std::thread::spawn(move || read(member, records, &delivered, schedule))
    });
    let report = join(threads.collect())?;
    Ok(Report { elapsed: started.elapsed(), ..report })
}

fn read(
    mut member: ShareMember,
    records: u64,
    delivered: &AtomicU64,
    schedule: Option<Schedule>,
) -> anyhow::Result<Report> {
    let mut report = Report { requests: 0, bytes: 0, elapsed: Duration::ZERO, latencies: latencies()? };
    while delivered.load(Ordering::Relaxed) < records {
        let acquired = member.fetch()?;
        let now = clock::now();
        let mut count = 0;
        for offset in acquired.iter().flat_map(|batch| batch.first_offset..=batch.last_offset) {
            count += 1;
            if let Some(due) = schedule.and_then(|schedule| schedule.due(offset)) {
                record(&mut report.latencies, now.saturating_duration_since(due));
            }
        }
        report.requests += count;
        delivered.fetch_add(count, Ordering::Relaxed);
    }
    member.leave()?;
    Ok(report)
}

fn receive_responses(mut connection: Connection, count: u64, error_at: usize) -> anyhow::Result<Report> {
    for _ in 0..count {
        let code = read_i16(connection.receive()?, error_at);
        ensure!(code == 0, "produce failed with error {code}");
    }
    Ok(Report { requests: 0, bytes: 0, elapsed: Duration::ZERO, latencies: latencies()? })
}
