//! Rows for three brokers.

use super::{Row, figure};
use crate::compare::Bench;
use crate::measure::{self, End, Victim};
use crate::server::{ClusterServers, System};

/// Rows in which one of three brokers stops and returns.
pub(in crate::compare) const FAILOVER: &[Row] = &[
    Row {
        key: "failover-stop",
        figures: &[figure("controlled shutdown of a leader: time without a leader", "ms", "")],
        fresh_brokers: true,
        measure: controlled_stop,
    },
    Row {
        key: "failover-kill",
        figures: &[figure("kill -9 of a leader: time without a leader", "ms", "")],
        fresh_brokers: true,
        measure: kill,
    },
    Row {
        key: "failover-active",
        figures: &[figure(
            "kill -9 of a leader that is the active controller: time without a leader",
            "ms",
            "",
        )],
        fresh_brokers: true,
        measure: kill_active,
    },
    Row {
        key: "failover-controller",
        figures: &[figure("kill -9 of the active controller to the next topic created", "ms", "")],
        fresh_brokers: true,
        measure: controller,
    },
    Row {
        key: "failover-catch-up",
        figures: &[figure("catch-up of a restarted broker", "MiB/s", "")],
        fresh_brokers: true,
        measure: catch_up,
    },
];

/// Three brokers with thousands of partitions each.
pub(in crate::compare) const PARTITIONS: &[Row] = &[
    Row {
        key: "partitions-few",
        figures: &[
            figure("4,000 partitions on each of three brokers: created and in sync", "s", ""),
            figure("— RSS of a broker", "MiB", ""),
            figure("— CPU of an idle broker", "% of a core", ""),
            figure("— kill -9 of a broker until every partition has a leader", "s", ""),
        ],
        fresh_brokers: true,
        measure: few_partitions,
    },
    Row {
        key: "partitions-many",
        figures: &[
            figure("10,000 partitions on each of three brokers: created and in sync", "s", ""),
            figure("— RSS of a broker", "MiB", ""),
            figure("— CPU of an idle broker", "% of a core", ""),
            figure("— kill -9 of a broker until every partition has a leader", "s", ""),
        ],
        fresh_brokers: true,
        measure: many_partitions,
    },
];

fn controlled_stop(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    without_leader(bench, system, End::Controlled, Victim::LeaderOnly)
}

fn kill(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    without_leader(bench, system, End::Killed, Victim::LeaderOnly)
}

fn kill_active(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    without_leader(bench, system, End::Killed, Victim::ActiveController)
}

fn without_leader(bench: &mut Bench, system: System, end: End, victim: Victim) -> anyhow::Result<Vec<f64>> {
    let topic = bench.topic();
    let gap = measure::time_without_leader(bench.cluster(system)?, &topic, end, victim)?;
    Ok(vec![gap.as_secs_f64() * 1e3])
}

fn controller(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let topic = bench.topic();
    Ok(vec![measure::time_to_new_controller(bench.cluster(system)?, &topic)?.as_secs_f64() * 1e3])
}

fn catch_up(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let (topic, bytes) = (bench.topic(), bench.settings.cluster_bytes);
    Ok(vec![measure::catch_up(bench.cluster(system)?, &topic, bytes)?])
}

fn few_partitions(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    partitions(system, bench.settings.cluster_partitions[0])
}

fn many_partitions(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    partitions(system, bench.settings.cluster_partitions[1])
}

/// Uses fresh brokers, because leftovers from earlier rows would count as memory.
fn partitions(system: System, count: i32) -> anyhow::Result<Vec<f64>> {
    let mut cluster = ClusterServers::start(system)?;
    let report = measure::many_partitions(&mut cluster, count)?;
    Ok(vec![
        report.created.as_secs_f64(),
        report.rss_mib,
        100.0 * report.idle_cpu,
        report.failover.as_secs_f64(),
    ])
}
