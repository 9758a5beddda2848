//! Rows for three brokers.

use super::{Row, figure};
use crate::admin::Durability;
use crate::compare::{Bench, Settings};
use crate::measure::{self, Cost, End, Span, Victim};
use crate::server::{ClusterServers, System};

/// Rows for load on three healthy brokers.
pub(in crate::compare) const CLUSTER: &[Row] = &[
    Row {
        key: "cluster-produce",
        figures: &[
            figure("three brokers, RF 3, min ISR 2, acks=all, 64 KiB batches: total CPU", "s/GiB", "≤ 3.0"),
            figure("— throughput", "MiB/s", ""),
        ],
        fresh_brokers: true,
        measure: produce,
    },
    Row {
        key: "cluster-latency",
        figures: &[
            figure("10,000 single-record requests/s, 200 partitions, RF 3, page-cache acks: p50", "µs", ""),
            figure("— p99", "µs", "≤ 2,000"),
            figure("— p99.9", "µs", ""),
            figure("— total CPU", "µs/request", ""),
        ],
        fresh_brokers: true,
        measure: latency,
    },
    Row {
        key: "cluster-durable",
        figures: &[
            figure("the same, flushed before the acknowledgement (Ottla's default): p50", "µs", ""),
            figure("— p99", "µs", "≤ 5,000"),
            figure("— p99.9", "µs", ""),
            figure("— total CPU", "µs/request", ""),
        ],
        fresh_brokers: true,
        measure: durable,
    },
    Row {
        key: "cluster-end-to-end",
        figures: &[
            figure("producer to consumer, 50,000 records/s of 100 B, RF 3, acks=all: p50", "µs", ""),
            figure("— p99", "µs", ""),
            figure("— p99.9", "µs", ""),
        ],
        fresh_brokers: true,
        measure: end_to_end,
    },
];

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

fn produce(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let (topic, bytes) = (bench.topic(), bench.settings.cluster_bytes);
    let cost = measure::produce_replicated(bench.cluster(system)?, &topic, bytes)?;
    Ok(vec![cost.cpu_seconds_per_gib(), cost.mib_per_second()])
}

fn latency(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    paced(bench, system, Durability::PageCache)
}

/// Skips Apache Kafka, which cannot keep up when every batch is flushed and is not run that way in practice.
fn durable(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    if system == System::Kafka { Ok(Vec::new()) } else { paced(bench, system, Durability::Flushed) }
}

fn paced(bench: &mut Bench, system: System, durability: Durability) -> anyhow::Result<Vec<f64>> {
    let (topic, span) = (bench.topic(), span(&bench.settings));
    let cost = measure::paced_replicated(bench.cluster(system)?, &topic, durability, span)?;
    let mut figures = percentiles(&cost);
    // The CPU time includes the warm-up.
    let all = (span.duration + span.warm_up).as_secs_f64() / span.duration.as_secs_f64();
    figures.push(cost.cpu_micros_per_request() / all);
    Ok(figures)
}

fn end_to_end(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let (topic, span) = (bench.topic(), span(&bench.settings));
    Ok(percentiles(&measure::end_to_end(bench.cluster(system)?, &topic, span)?))
}

fn span(settings: &Settings) -> Span {
    Span { duration: settings.latency_duration, warm_up: settings.latency_warm_up }
}

fn percentiles(cost: &Cost) -> Vec<f64> {
    [50.0, 99.0, 99.9].map(|percentile| cost.latency_micros(percentile)).to_vec()
}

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
