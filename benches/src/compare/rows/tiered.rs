//! Rows for tiered storage in a local directory. Apache Kafka ships without a remote storage implementation.

use super::{Row, figure};
use crate::compare::Bench;
use crate::measure::{self, Span};
use crate::server::System;

pub(in crate::compare) const TIERED: &[Row] = &[
    Row {
        key: "tiers",
        figures: &[
            figure("upload to remote storage, 1 KiB records", "MiB/s", ""),
            figure("— CPU", "s/GiB", ""),
            figure("— memory", "MiB", ""),
            figure("first record of a log that is only in remote storage", "ms", ""),
            figure("read from remote storage, 1 MiB per fetch", "MiB/s", ""),
            figure("— CPU", "s/GiB", ""),
            figure("— memory", "MiB", ""),
        ],
        fresh_brokers: true,
        measure: tiers,
    },
    Row {
        key: "beside-copy",
        figures: &[
            figure("produce at 10,000/s, acks=1: p99", "µs", ""),
            figure("— during a 100 MiB/s upload to remote storage", "µs", ""),
            figure("— ratio to the undisturbed run", "", "≤ 1.1"),
        ],
        fresh_brokers: true,
        measure: beside,
    },
];

fn tiers(bench: &mut Bench, _: System) -> anyhow::Result<Vec<f64>> {
    let report = measure::tiered(bench.settings.log_bytes)?;
    let (copy, read) = (report.copy, report.read);
    Ok(vec![
        copy.mib_per_second,
        copy.cpu_seconds_per_gib,
        copy.memory_mib,
        report.first_record.as_secs_f64() * 1e3,
        read.mib_per_second,
        read.cpu_seconds_per_gib,
        read.memory_mib,
    ])
}

fn beside(bench: &mut Bench, _: System) -> anyhow::Result<Vec<f64>> {
    let settings = &bench.settings;
    let span = Span { duration: settings.latency_duration, warm_up: settings.latency_warm_up };
    let report = measure::produce_beside_copy(span)?;
    Ok(vec![report.alone, report.beside, report.beside / report.alone])
}
