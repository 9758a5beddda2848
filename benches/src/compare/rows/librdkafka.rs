//! Rows with librdkafka as the client. Topics use the broker's defaults: Ottla flushes before it
//! acknowledges, and Apache Kafka does not.

use std::net::SocketAddr;

use super::{Row, figure, with_broker};
use crate::admin::{self, Durability, Topic};
use crate::compare::Bench;
use crate::floor::Mode;
use crate::measure::{self, ClientLoad, ClientReport};
use crate::proc_stat;
use crate::server::System;

const CACHED: (&str, &str) = ("flush.messages", "9223372036854775807");

pub(in crate::compare) const LIBRDKAFKA: &[Row] = &[
    Row {
        key: "rd-produce-one",
        figures: &[
            figure("one broker, acks=1, 1 KiB records, 64 KiB batches: CPU", "s/GiB", "≤ 1.25 × floor"),
            figure("— throughput", "MiB/s", ""),
        ],
        fresh_brokers: false,
        measure: |bench, system| produce(bench, system, Produce { acks: "1", ..Produce::DEFAULT }),
    },
    Row {
        key: "rd-produce-all",
        figures: &[figure("— acks=all: CPU", "s/GiB", "≤ 1.25 × floor"), figure("— throughput", "MiB/s", "")],
        fresh_brokers: false,
        measure: |bench, system| produce(bench, system, Produce::DEFAULT),
    },
    Row {
        key: "rd-produce-cached",
        figures: &[
            figure("— acks=all, page cache: CPU", "s/GiB", "≤ 1.25 × floor"),
            figure("— throughput", "MiB/s", ""),
        ],
        fresh_brokers: false,
        measure: |bench, system| produce(bench, system, Produce { is_cached: true, ..Produce::DEFAULT }),
    },
    Row {
        key: "rd-produce-lz4",
        figures: &[
            figure("— acks=all, lz4: CPU", "s/GiB of records", ""),
            figure("— throughput", "MiB/s", ""),
        ],
        fresh_brokers: false,
        measure: |bench, system| produce(bench, system, Produce { codec: "lz4", ..Produce::DEFAULT }),
    },
    Row {
        key: "rd-produce-many",
        figures: &[
            figure("— acks=all, 200 partitions: CPU", "s/GiB", ""),
            figure("— throughput", "MiB/s", ""),
        ],
        fresh_brokers: false,
        measure: |bench, system| produce(bench, system, Produce { partitions: 200, ..Produce::DEFAULT }),
    },
    Row {
        key: "rd-produce-read",
        figures: &[
            figure("— acks=all, while a group reads it: CPU", "s/GiB", ""),
            figure("— throughput", "MiB/s", ""),
        ],
        fresh_brokers: false,
        measure: |bench, system| produce(bench, system, Produce { is_read: true, ..Produce::DEFAULT }),
    },
    Row {
        key: "rd-consume",
        figures: &[figure("one broker, consume, 1 MiB per fetch: CPU", "s/GiB", "≤ 0.19")],
        fresh_brokers: false,
        measure: consume,
    },
    Row {
        key: "rd-request",
        figures: &[figure("one broker, request of one record, acks=1: CPU", "µs", "≤ 14")],
        fresh_brokers: false,
        measure: |bench, system| single(bench, system, "1"),
    },
    Row {
        key: "rd-request-all",
        figures: &[figure("— acks=all", "µs", "≤ 14")],
        fresh_brokers: false,
        measure: |bench, system| single(bench, system, "all"),
    },
    Row {
        key: "rd-latency",
        figures: &[
            figure(
                "one broker, 10,000 single-record requests/s, acks=all, one connection: p50",
                "µs",
                "≤ 250",
            ),
            figure("— p99", "µs", "≤ 600"),
        ],
        fresh_brokers: false,
        measure: |bench, system| paced(bench, system, false),
    },
    Row {
        key: "rd-latency-cached",
        figures: &[figure("— page cache: p50", "µs", ""), figure("— p99", "µs", "")],
        fresh_brokers: false,
        measure: |bench, system| paced(bench, system, true),
    },
    Row {
        key: "rd-cluster-slow",
        figures: &[
            figure("three brokers, RF 3, min ISR 2, acks=all, 1,000 single-record requests/s: p50", "µs", ""),
            figure("— p99", "µs", "≤ 1,500"),
        ],
        fresh_brokers: true,
        measure: |bench, system| paced_replicated(bench, system, "1000", false),
    },
    Row {
        key: "rd-cluster-slow-cached",
        figures: &[figure("— page cache: p50", "µs", ""), figure("— p99", "µs", "")],
        fresh_brokers: true,
        measure: |bench, system| paced_replicated(bench, system, "1000", true),
    },
    Row {
        key: "rd-cluster-latency",
        figures: &[figure("— 10,000/s: p50", "µs", ""), figure("— p99", "µs", "≤ 5,000")],
        fresh_brokers: true,
        measure: |bench, system| paced_replicated(bench, system, "10000", false),
    },
    Row {
        key: "rd-cluster-latency-cached",
        figures: &[figure("— page cache: p50", "µs", ""), figure("— p99", "µs", "")],
        fresh_brokers: true,
        measure: |bench, system| paced_replicated(bench, system, "10000", true),
    },
    Row {
        key: "rd-cluster-produce",
        figures: &[
            figure("— 64 KiB batches, 6 partitions: total CPU", "s/GiB", "≤ 4"),
            figure("— throughput", "MiB/s", "≥ 200"),
            figure("— disk bytes written per byte produced", "", "≤ 3.3"),
        ],
        fresh_brokers: true,
        measure: |bench, system| produce_replicated(bench, system, false),
    },
    Row {
        key: "rd-cluster-cached",
        figures: &[
            figure("— page cache: total CPU", "s/GiB", ""),
            figure("— throughput", "MiB/s", ""),
            figure("— disk bytes written per byte produced", "", ""),
        ],
        fresh_brokers: true,
        measure: |bench, system| produce_replicated(bench, system, true),
    },
];

#[derive(Clone, Copy)]
struct Produce {
    acks: &'static str,
    codec: &'static str,
    partitions: i32,
    is_cached: bool,
    is_read: bool,
}

impl Produce {
    const DEFAULT: Self =
        Self { acks: "all", codec: "none", partitions: 1, is_cached: false, is_read: false };
}

fn topic(name: &str, partitions: i32, replicas: i16, is_cached: bool) -> Topic {
    let mut configs = vec![("file.delete.delay.ms", "500".to_owned())];
    configs.extend(is_cached.then(|| (CACHED.0, CACHED.1.to_owned())));
    configs.extend((replicas > 1).then(|| ("min.insync.replicas", "2".to_owned())));
    Topic { name: name.to_owned(), partitions, replicas, configs }
}

/// The floor receives the same bytes from our own load generator, because it cannot answer all of
/// librdkafka's requests.
fn produce(bench: &mut Bench, system: System, load: Produce) -> anyhow::Result<Vec<f64>> {
    if system == System::Floor {
        let is_plain = load.codec == "none" && load.partitions == 1 && !load.is_read;
        return if is_plain { super::produce(bench, system) } else { Ok(Vec::new()) };
    }
    let bytes = bench.settings.produce_bytes.to_string();
    bench.with_target(system, Mode::Echo, |target, name| {
        admin::create_usable_topic(target.address, &topic(&name, load.partitions, 1, load.is_cached))?;
        let bootstrap = target.address.to_string();
        let before = proc_stat::cpu_time(target.pid)?;
        let reader = load.is_read.then(|| ClientLoad::start(&["consume", &bootstrap, &name, &name, &bytes]));
        let writer = ClientLoad::start(&["produce", &bootstrap, &name, load.acks, load.codec, &bytes])?;
        let report = writer.finish()?;
        if let Some(reader) = reader {
            reader?.finish()?;
        }
        Ok(of_gib(&report, proc_stat::cpu_time(target.pid)?.saturating_sub(before).as_secs_f64()))
    })
}

fn consume(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    if system == System::Floor {
        return super::consume(bench, system);
    }
    let bytes = bench.settings.produce_bytes.to_string();
    with_broker(bench, system, |target, name| {
        admin::create_usable_topic(target.address, &topic(&name, 1, 1, false))?;
        let bootstrap = target.address.to_string();
        ClientLoad::start(&["produce", &bootstrap, &name, "all", "none", &bytes])?.finish()?;
        let (report, cpu_seconds) = with_cpu(target.pid, &["consume", &bootstrap, &name, &name, &bytes])?;
        Ok(of_gib(&report, cpu_seconds))
    })
}

fn single(bench: &mut Bench, system: System, acks: &str) -> anyhow::Result<Vec<f64>> {
    let count = bench.settings.small_requests.to_string();
    with_broker(bench, system, |target, name| {
        admin::create_usable_topic(target.address, &topic(&name, 1, 1, false))?;
        let (report, cpu_seconds) =
            with_cpu(target.pid, &["single", &target.address.to_string(), &name, acks, &count])?;
        Ok(vec![cpu_seconds * 1e6 / report.requests as f64])
    })
}

/// Runs a load and also returns the broker's CPU time in seconds.
fn with_cpu(pid: u32, load: &[&str]) -> anyhow::Result<(ClientReport, f64)> {
    let before = proc_stat::cpu_time(pid)?;
    let report = ClientLoad::start(load)?.finish()?;
    Ok((report, proc_stat::cpu_time(pid)?.saturating_sub(before).as_secs_f64()))
}

fn of_gib(report: &ClientReport, cpu_seconds: f64) -> Vec<f64> {
    let mib = report.bytes as f64 / f64::from(1 << 20);
    vec![cpu_seconds * 1024.0 / mib, mib / report.seconds]
}

fn paced(bench: &mut Bench, system: System, is_cached: bool) -> anyhow::Result<Vec<f64>> {
    if system == System::Floor {
        return super::paced(
            bench,
            system,
            if is_cached { Durability::PageCache } else { Durability::Flushed },
            1,
        );
    }
    let seconds = bench.settings.latency_duration.as_secs().to_string();
    bench.with_target(system, Mode::Echo, |target, name| {
        admin::create_usable_topic(target.address, &topic(&name, 1, 1, is_cached))?;
        let bootstrap = target.address.to_string();
        let report = ClientLoad::start(&["paced", &bootstrap, &name, "all", "10000", &seconds])?.finish()?;
        Ok(vec![report.p50, report.p99])
    })
}

/// Creates a topic on three brokers and returns the bootstrap servers and its name.
fn replicated(bench: &mut Bench, system: System, is_cached: bool) -> anyhow::Result<(String, String)> {
    let name = bench.topic();
    let cluster = bench.cluster(system)?;
    measure::create_replicated(cluster, &topic(&name, 6, 3, is_cached))?;
    let addresses: Vec<String> = cluster.addresses().iter().map(SocketAddr::to_string).collect();
    Ok((addresses.join(","), name))
}

fn paced_replicated(
    bench: &mut Bench,
    system: System,
    rate: &str,
    is_cached: bool,
) -> anyhow::Result<Vec<f64>> {
    let (bootstrap, name) = replicated(bench, system, is_cached)?;
    let seconds = bench.settings.latency_duration.as_secs().to_string();
    let report = ClientLoad::start(&["paced", &bootstrap, &name, "all", rate, &seconds])?.finish()?;
    Ok(vec![report.p50, report.p99])
}

fn produce_replicated(bench: &mut Bench, system: System, is_cached: bool) -> anyhow::Result<Vec<f64>> {
    let (bootstrap, name) = replicated(bench, system, is_cached)?;
    let bytes = bench.settings.cluster_bytes.to_string();
    let cluster = bench.cluster(system)?;
    let written =
        |pids: Vec<u32>| pids.into_iter().map(proc_stat::bytes_written).sum::<anyhow::Result<u64>>();
    let (cpu_before, written_before) = (cluster.cpu_time()?, written(cluster.pids())?);
    let report = ClientLoad::start(&["produce", &bootstrap, &name, "all", "none", &bytes])?.finish()?;
    let mut figures = of_gib(&report, cluster.cpu_time()?.saturating_sub(cpu_before).as_secs_f64());
    figures.push((written(cluster.pids())? - written_before) as f64 / report.bytes as f64);
    Ok(figures)
}
