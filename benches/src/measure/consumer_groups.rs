//! Broker cost and convergence time of KIP-848 consumer groups.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, ensure};

use super::{Cost, Target, cost_of};
use crate::admin::{self, Durability, Topic};
use crate::clock;
use crate::connection::Connection;
use crate::consumer_group::ConsumerMember;
use crate::group::wait_for_coordinator;
use crate::load::{Report, latencies, record};
use crate::proc_stat;
use crate::server::{Broker, System};

const LIMIT: Duration = Duration::from_secs(120);
/// Group changes within this interval result in a single assignment.
const ASSIGNMENT_INTERVAL: Duration = Duration::from_secs(1);

/// Members that share connections.
struct Consumers {
    connections: Vec<Connection>,
    /// Members are assigned to connections round-robin.
    members: Vec<ConsumerMember>,
}

impl Consumers {
    fn connect(address: SocketAddr, connections: usize) -> anyhow::Result<Self> {
        let connections = (0..connections).map(|_| Ok(Connection::open(address)?));
        Ok(Self { connections: connections.collect::<anyhow::Result<_>>()?, members: Vec::new() })
    }

    fn join(&mut self, group: &str, topic: &str) -> anyhow::Result<()> {
        let number = self.members.len();
        let at = number % self.connections.len();
        let member_id = format!("member-{number}");
        self.members.push(ConsumerMember::join(&mut self.connections[at], group, &member_id, topic)?);
        Ok(())
    }

    /// Sends one heartbeat per member and `interval`, evenly spread, for about `duration` or until
    /// `is_enough` holds.
    fn beat(
        &mut self,
        interval: Duration,
        duration: Duration,
        mut is_enough: impl FnMut(&[ConsumerMember]) -> bool,
    ) -> anyhow::Result<Report> {
        let started = clock::now();
        let gap = interval.div_f64(self.members.len() as f64);
        let mut report = Report { requests: 0, bytes: 0, elapsed: Duration::ZERO, latencies: latencies()? };
        let mut due = started;
        for at in (0..self.members.len()).cycle() {
            if due - started >= duration || is_enough(&self.members) {
                break;
            }
            std::thread::sleep(due.saturating_duration_since(clock::now()));
            let index = at % self.connections.len();
            self.members[at].beat(&mut self.connections[index])?;
            record(&mut report.latencies, due.elapsed());
            report.requests += 1;
            due += gap;
        }
        report.elapsed = started.elapsed();
        Ok(report)
    }

    /// Heartbeats until all members of one group are at the same epoch and own all `partitions` between them.
    fn settle(&mut self, interval: Duration, partitions: usize) -> anyhow::Result<Duration> {
        let is_settled = |members: &[ConsumerMember]| {
            let epoch = members.first().map(|member| member.epoch);
            members.iter().all(|member| Some(member.epoch) == epoch)
                && members.iter().map(ConsumerMember::partition_count).sum::<usize>() == partitions
        };
        let report = self.beat(interval, LIMIT, is_settled)?;
        ensure!(is_settled(&self.members), "the group is not stable after {LIMIT:?}");
        Ok(report.elapsed)
    }
}

/// Measures broker CPU for idle members, each in its own group and heartbeating at the default five seconds.
///
/// # Errors
/// When a member cannot join or is removed.
pub fn idle_consumers(
    target: Target,
    topic: &str,
    members: usize,
    duration: Duration,
) -> anyhow::Result<Cost> {
    admin::create_usable_topic(target.address, &Topic::new(topic, 1, Durability::PageCache))?;
    wait_for_coordinator(target.address)?;
    let mut consumers = Consumers::connect(target.address, 100)?;
    for number in 0..members {
        consumers.join(&format!("{topic}-{number}"), topic)?;
    }
    // Let each member acknowledge its assignment first.
    consumers.beat(Duration::from_secs(1), Duration::from_secs(1), |_| false)?;
    cost_of(target, || consumers.beat(Duration::from_secs(5), duration, |_| false))
}

/// How a member goes away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberEnd {
    Leaves,
    /// The member goes silent, so its one-second session must expire first.
    Dies,
}

/// Measures the time from one member's departure until the group's other member receives the first record of
/// its partition. Both send heartbeats every 100 ms.
///
/// # Errors
/// When the handover does not complete.
pub fn hand_over(system: System, end: MemberEnd) -> anyhow::Result<Duration> {
    const INTERVAL: Duration = Duration::from_millis(100);
    let broker = Broker::start_with(
        system,
        &[
            "group.consumer.min.session.timeout.ms=1000",
            "group.consumer.session.timeout.ms=1000",
            "group.consumer.min.heartbeat.interval.ms=100",
            "group.consumer.heartbeat.interval.ms=100",
        ],
    )?;
    let (address, topic) = (broker.address(), "handed-over");
    admin::create_usable_topic(address, &Topic::new(topic, 2, Durability::PageCache))?;
    wait_for_coordinator(address)?;
    let mut consumers = Consumers::connect(address, 1)?;
    consumers.join("group", topic)?;
    consumers.join("group", topic)?;
    consumers.settle(INTERVAL, 2)?;
    consumers.beat(INTERVAL, 2 * ASSIGNMENT_INTERVAL, |_| false)?;
    let gone = consumers.members.remove(0);
    let partition = gone.partitions().next().context("a partition")?;
    let ended = clock::now();
    if end == MemberEnd::Leaves {
        gone.leave(&mut consumers.connections[0])?;
    }
    consumers.settle(INTERVAL, 2)?;
    let bytes = admin::fetch_one(&mut consumers.connections[0], topic, partition, 0)?;
    ensure!(bytes > 0, "no record");
    Ok(ended.elapsed())
}

/// The cost of one more member joining a large group.
#[derive(Clone, Copy, Debug)]
pub struct LargeGroupReport {
    /// Time until every member has its target assignment.
    pub until_stable: Duration,
    /// Broker CPU time, minus the cost of the same number of heartbeats before the join.
    pub cpu: Duration,
}

/// Adds a member to a group in which `members` members share `partitions` partitions and heartbeat every 500
/// ms.
///
/// # Errors
/// When the group does not become stable.
pub fn large_group(system: System, members: usize, partitions: usize) -> anyhow::Result<LargeGroupReport> {
    const INTERVAL: Duration = Duration::from_millis(500);
    let broker = Broker::start_with(
        system,
        &["group.consumer.min.heartbeat.interval.ms=500", "group.consumer.heartbeat.interval.ms=500"],
    )?;
    let (address, topic) = (broker.address(), "large");
    admin::create_topic(address, &Topic::new(topic, i32::try_from(partitions)?, Durability::PageCache))?;
    wait_for_coordinator(address)?;
    let mut consumers = Consumers::connect(address, 10)?;
    for _ in 0..members {
        consumers.join("large", topic)?;
    }
    consumers.settle(INTERVAL, partitions)?;
    let cpu = || proc_stat::cpu_time(broker.pid());
    let before = cpu()?;
    let idle = consumers.beat(INTERVAL, 2 * ASSIGNMENT_INTERVAL, |_| false)?;
    let idle_cpu = (cpu()? - before).div_f64(idle.elapsed.as_secs_f64());
    let (joined, before) = (clock::now(), cpu()?);
    consumers.join("large", topic)?;
    consumers.settle(INTERVAL, partitions)?;
    let until_stable = joined.elapsed();
    let cpu = (cpu()? - before).saturating_sub(idle_cpu.mul_f64(until_stable.as_secs_f64()));
    Ok(LargeGroupReport { until_stable, cpu })
}
