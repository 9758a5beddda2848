//! Many written partitions on one node with few file descriptors: memory, idle CPU, and the time to stop and to recover.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use rustix::process::{Resource, Rlimit, setrlimit};

use crate::admin::{self, Durability, Topic};
use crate::connection::Connection;
use crate::server::{OttlaServer, connect_within, end_on_interrupt, ensure_disk_holds, ottla_binary};
use crate::{clock, measure, proc_stat};

const PARTITIONS_PER_TOPIC: i32 = 2_000;
/// Concurrent clients, so that writes share flushes and reads overlap.
const CONNECTIONS: i32 = 16;
/// Estimated disk space of a partition: its directory, and a block for each file.
const PARTITION_BYTES: u64 = 32 << 10;
/// Time limit for a stop or a restart.
const TIMEOUT: Duration = Duration::from_secs(1_200);
const RETRY_PAUSE: Duration = Duration::from_millis(20);

#[derive(Debug, clap::Args)]
pub(super) struct Partitions {
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(i32).range(1..))]
    partitions: i32,
    /// The broker's soft and hard limit of open files
    #[arg(long, default_value_t = 4_096)]
    descriptors: u64,
    /// Duration of the idle CPU measurement
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..))]
    idle_seconds: u64,
}

impl Partitions {
    /// Prints each figure as soon as it is known, so that a later failure does not lose it.
    pub(super) fn run(self) -> anyhow::Result<()> {
        end_on_interrupt()?;
        ensure_disk_holds(u64::from(self.partitions.unsigned_abs()) * PARTITION_BYTES)?;
        // Any build must run before the limit applies. The broker inherits the limit.
        ottla_binary()?;
        let limit = Rlimit { current: Some(self.descriptors), maximum: Some(self.descriptors) };
        setrlimit(Resource::Nofile, limit).context("failed to limit the open files")?;
        let mut broker = OttlaServer::start()?;
        println!("{} partitions, at most {} descriptors", self.partitions, self.descriptors);

        let topics = self.create_topics(broker.address())?;
        write_all(broker.address(), &topics)?;
        println!("created and written: {:.1} s", broker.started().elapsed().as_secs_f64());
        self.measure_idle(broker.pid())?;
        println!("graceful stop: {:.2} s", broker.stop(TIMEOUT)?.as_secs_f64());
        broker.kill_and_restart()?;
        println!("all readable after the stop: {:.2} s", read_all(&broker, &topics, 0)?.as_secs_f64());

        write_all(broker.address(), &topics)?;
        broker.restart_as_after_power_cut()?;
        let elapsed = read_all(&broker, &topics, 1)?;
        println!("all readable after a simulated power cut: {:.2} s", elapsed.as_secs_f64());
        println!("RSS after the recovery: {} MiB", proc_stat::memory(broker.pid())?.total_kib >> 10);
        Ok(())
    }

    fn create_topics(&self, address: SocketAddr) -> anyhow::Result<Vec<Topic>> {
        let mut topics = Vec::new();
        for first in (0..self.partitions).step_by(PARTITIONS_PER_TOPIC as usize) {
            let count = PARTITIONS_PER_TOPIC.min(self.partitions - first);
            let topic = Topic::new(&format!("written-{first}"), count, Durability::Flushed);
            admin::create_topic(address, &topic)?;
            topics.push(topic);
        }
        Ok(topics)
    }

    fn measure_idle(&self, pid: u32) -> anyhow::Result<()> {
        measure::settle(pid)?;
        let (before, span) = (proc_stat::cpu_time(pid)?, Duration::from_secs(self.idle_seconds));
        std::thread::sleep(span);
        let share = proc_stat::cpu_time(pid)?.saturating_sub(before).div_duration_f64(span);
        println!("idle CPU: {:.2} % of a core", 100.0 * share);
        let memory = proc_stat::memory(pid)?;
        println!("RSS: {} MiB ({} anonymous)", memory.total_kib >> 10, memory.anonymous_kib >> 10);
        Ok(())
    }
}

/// Appends one record to every partition, with acks=all.
fn write_all(address: SocketAddr, topics: &[Topic]) -> anyhow::Result<()> {
    for_each_partition(address, topics, |connection, topic, partition| {
        admin::produce_one(connection, topic, partition, -1)
    })
}

/// Returns the time from the broker's launch until every partition has returned the record at `offset`.
fn read_all(broker: &OttlaServer, topics: &[Topic], offset: i64) -> anyhow::Result<Duration> {
    let (address, pid, deadline) = (broker.address(), broker.pid(), broker.started() + TIMEOUT);
    let pause = || {
        ensure!(proc_stat::is_running(pid), "the broker exited");
        ensure!(clock::now() < deadline, "timed out after {TIMEOUT:?}");
        std::thread::sleep(RETRY_PAUSE);
        Ok(())
    };
    while Connection::open(address).is_err() {
        pause()?;
    }
    for_each_partition(address, topics, |connection, topic, partition| {
        loop {
            let outcome = admin::fetch_one(connection, topic, partition, offset);
            if matches!(outcome, Ok(1..)) {
                return Ok(());
            }
            pause().with_context(|| format!("failed to read {topic}-{partition}: {outcome:?}"))?;
            // After a timeout, the old connection would deliver the late response.
            *connection = connect_within(address, TIMEOUT)?;
        }
    })?;
    Ok(broker.started().elapsed())
}

fn for_each_partition(
    address: SocketAddr,
    topics: &[Topic],
    visit: impl Fn(&mut Connection, &str, i32) -> anyhow::Result<()> + Sync,
) -> anyhow::Result<()> {
    let client = |first: i32| -> anyhow::Result<()> {
        let mut connection = Connection::open(address)?;
        for topic in topics {
            for partition in (first..topic.partitions).step_by(CONNECTIONS as usize) {
                visit(&mut connection, &topic.name, partition)?;
            }
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let clients: Vec<_> = (0..CONNECTIONS).map(|first| scope.spawn(move || client(first))).collect();
        clients.into_iter().try_for_each(|thread| thread.join().map_err(|_| anyhow!("a client panicked"))?)
    })
}
